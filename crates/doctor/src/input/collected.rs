//! The script of `rcsim doctor --collect`, and the sections of its output: one for each address that it asked.

use rcsim_report::escape::in_line;

use super::Input;
use super::text::{Line, host_and_port};

/// A read-only shell script that asks every node with the user's own redis-cli.
pub const COLLECT_SCRIPT: &str = include_str!("collect.sh");

/// The script prints this before the replies of each node.
const HEADING: &str = "=== rcsim node ";

/// The replies from one address, or a text that does not come from the script.
pub(super) struct Section<'a> {
    pub(super) address: Option<(String, u16)>,
    pub(super) lines: &'a mut [Line],
}

impl Section<'_> {
    /// Records why an address gave no node table.
    pub(super) fn note_silence(&self, input: &mut Input) {
        let Some((host, port)) = &self.address else { return };
        let has = |words: &str| self.lines.iter().any(|line| line.text.contains(words));
        let why = if has("onnection refused") {
            input.refused.push((host.clone(), *port));
            "refused the connection"
        } else if has("LOADING") {
            "is still loading its data: wait until it has finished, and collect again"
        } else if has("NOAUTH") || has("NOPERM") || has("WRONGPASS") {
            "refused the password or the command"
        } else if has("cluster support disabled") {
            "runs without `cluster-enabled yes`"
        } else {
            "returned no CLUSTER NODES output"
        };
        input.notes.push(format!("{}:{port} {why}", in_line(host)));
    }
}

pub(super) fn sections(lines: &mut [Line]) -> Vec<Section<'_>> {
    let section = |lines| {
        let lines: &mut [Line] = lines;
        let address = lines[0].text.trim().strip_prefix(HEADING).and_then(host_and_port);
        Section { address, lines }
    };
    lines.chunk_by_mut(|_, next| !next.text.trim_start().starts_with(HEADING)).map(section).collect()
}
