//! Finds the outputs of nodes in texts as people paste them, and names the lines that it could not use.

mod cluster_check;
mod cluster_shards;
mod collected;
mod node_lines;
mod prefixes;
mod server_info;
mod short_ids;
mod text;
mod view_bounds;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use rcsim_protocol::NodeId;
use rcsim_protocol::passwords::may_have_password;
use rcsim_protocol::phrases::{agreeing, counted};
use rcsim_report::escape::in_line;
use thiserror::Error;

pub use collected::COLLECT_SCRIPT;
pub(crate) use collected::Silence;
pub(crate) use server_info::ServerInfo;

use crate::view::{RecordedView, Source, names_only_listed_masters};
use crate::words::listed;
use text::Line;

/// The most lines in one text: twice the tables of all nodes of a cluster of 1,000.
const MOST_LINES: usize = 2_000_000;
/// The most nodes in all texts, dead ones included.
const MOST_NODES: usize = 5_000;
/// The most nodes that may give a table. Each table is held against all nodes, even if it has only one line.
const MOST_TABLES: usize = 1_500;
/// More unused lines than this are given by their numbers only.
const QUOTED_LINES: usize = 3;
/// Unused lines are quoted up to this many characters.
const QUOTED_WIDTH: usize = 100;

/// A text that says nothing usable about a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
pub enum PasteError {
    /// No line has a known form.
    #[error(
        "{found}; paste the output of `redis-cli CLUSTER NODES`, `CLUSTER SHARDS` or `--cluster check`, or a nodes.conf; \
         `rcsim doctor --collect` prints a script that gathers all that is needed"
    )]
    NoNodes {
        /// The text's real content, as far as it is recognised.
        found: String,
    },
    /// A line has the form, but an impossible value.
    #[error("line {line}: {why}; correct the line, or paste the output again")]
    Damaged {
        /// The number of the line, from 1.
        line: usize,
        /// The impossible value.
        why: String,
    },
    /// The text has too many lines.
    #[error("it has more than the limit of {MOST_LINES} lines; paste only the output of the nodes")]
    TooManyLines,
    /// The texts list too many nodes.
    #[error("the input lists more than the limit of {MOST_NODES} nodes; leave out the lines of dead ones")]
    TooManyNodes,
    /// Too many nodes have given a table.
    #[error(
        "the input has the tables of more than the limit of {MOST_TABLES} nodes; paste those of the masters"
    )]
    TooManyTables,
}

/// The views and side information of all texts.
#[derive(Clone, Debug, Default)]
pub struct Input {
    pub(crate) views: Vec<RecordedView>,
    /// The addresses at which the collect script got no node table.
    pub(crate) silences: BTreeMap<(String, u16), Silence>,
    /// The INFO replies that cannot be attributed to a node.
    pub(crate) loose_infos: Vec<ServerInfo>,
    /// Sentences about parts of the input that were not used.
    pub(crate) notes: Vec<String>,
    /// The errors of redis-cli or a server that are no part of a check's result, such as a refused write. The collect
    /// script's failures to connect are among the silences instead.
    pub(crate) tool_errors: Vec<String>,
    /// The IDs that the texts have only in a shortened form, with their first digits. The rest is made up.
    pub(crate) short_ids: BTreeMap<NodeId, String>,
    /// The nodes of all views.
    ids: BTreeSet<NodeId>,
    /// The nodes that have given a view.
    viewers: BTreeSet<NodeId>,
}

impl Input {
    /// Adds a text with the outputs of one or several nodes; `name` is its file name.
    ///
    /// # Errors
    /// [`PasteError`], if the text lists no node or is too large, or if a line has an impossible value.
    pub fn add(&mut self, name: &str, text: &str) -> Result<(), PasteError> {
        let mut lines = text::lines(text, MOST_LINES).ok_or(PasteError::TooManyLines)?;
        prefixes::remove(&mut lines);
        self.short_ids.extend(short_ids::complete(&mut lines, &self.ids));
        let before = self.views.len();
        let mut first_silence = None;
        let mut unattributed = Vec::new();
        for section in collected::sections(&mut lines) {
            let views = read_views(section.lines)?;
            let is_collected = section.is_collected();
            first_silence = first_silence.or((is_collected && views.is_empty()).then(|| section.silence()));
            if views.iter().all(|view| view.info == ServerInfo::default()) {
                if !is_collected {
                    self.loose_infos.extend(ServerInfo::read_several(section.lines));
                } else if !views.is_empty() && ServerInfo::read(section.lines).is_master.is_some() {
                    unattributed.push(section.lines[0].number.to_string());
                }
            }
            if !is_collected {
                self.tool_errors.extend(server_error(section.lines));
            }
            if !is_collected || !views.is_empty() {
                self.tool_errors.extend(tool_errors(section.lines));
            }
            self.ids.extend(views.iter().flat_map(|view| &view.nodes).map(|line| line.id));
            if self.ids.len() > MOST_NODES {
                return Err(PasteError::TooManyNodes);
            }
            self.viewers.extend(views.iter().filter_map(|view| Some(view.me()?.id)));
            if self.viewers.len() > MOST_TABLES {
                return Err(PasteError::TooManyTables);
            }
            if let Some(address) = section.address.clone()
                && views.is_empty()
            {
                self.silences.insert(address, section.silence());
            }
            let asked_at = if views.len() == 1 { section.address } else { None };
            self.views
                .extend(views.into_iter().map(|view| RecordedView { asked_at: asked_at.clone(), ..view }));
        }
        if self.views.len() == before {
            let found = match first_silence {
                Some(
                    silence @ (Silence::NoReply | Silence::Loading | Silence::Busy | Silence::TooManyClients),
                ) => {
                    format!(
                        "the collect script needs another node to begin with: this one {}",
                        silence.text()
                    )
                }
                _ => instead(&lines),
            };
            return Err(PasteError::NoNodes { found });
        }
        self.notes.extend(unused_lines(&in_line(name), &lines));
        self.notes.extend(unused_fields(&in_line(name), &lines, &unattributed));
        Ok(())
    }
}

/// The views in some lines. Node tables are preferred, because they show more than the summaries do.
fn read_views(lines: &mut [Line]) -> Result<Vec<RecordedView>, PasteError> {
    let mut views = view_bounds::views(node_lines::records(lines)?);
    let check = cluster_check::view(lines);
    let shards = cluster_shards::view(lines);
    let breaks_off =
        lines.windows(2).any(|pair| pair[0].is_used && !pair[1].is_used && pair[1].is_start_of_an_id());
    let has_lost_lines = breaks_off
        || lines.iter().any(|line| (!line.is_used && line.resembles_a_node()) || line.filters_the_table());
    let info = ServerInfo::read(lines);
    if let [view] = &mut views[..]
        && view.source == Source::Nodes
        && view.me().is_some_and(|me| info.fits(me))
    {
        // A replica of an old release can name a master that is not in its table; CLUSTER INFO tells that from a cut.
        let listed = view.nodes.len() + view.handshakes.len();
        view.is_partial = match info.known_nodes {
            Some(known) if known == listed => view.is_partial && names_only_listed_masters(&view.nodes),
            known => view.is_partial || known > Some(listed),
        };
        view.current_epoch = view.current_epoch.max(info.current_epoch);
        view.shards =
            Arc::new(info.field("rcsim_offsets").map(cluster_shards::collected_offsets).unwrap_or_default());
        view.info = info;
    }
    views.extend(check.into_iter().chain(shards));
    for view in &mut views {
        view.is_partial |= has_lost_lines;
    }
    Ok(views)
}

fn tool_errors(lines: &[Line]) -> impl Iterator<Item = String> {
    let is_result = |text: &str| text.contains("agree about") || text.contains("Not all 16384");
    lines.iter().filter(move |line| !is_result(&line.text)).filter_map(|line| {
        let start = line.text.find("[ERR]").or_else(|| line.text.find("Could not connect to"))?;
        let error: String = line.text[start..].trim_end().chars().take(QUOTED_WIDTH).collect();
        Some(in_line(&error).into_owned())
    })
}

/// The code of a pasted reply with which a server refused a command. The rest of it may quote the command.
fn server_error(lines: &[Line]) -> Option<String> {
    const CODES: [&str; 10] = [
        "MISCONF",
        "OOM",
        "NOREPLICAS",
        "CLUSTERDOWN",
        "READONLY",
        "LOADING",
        "MASTERDOWN",
        "BUSY",
        "NOPERM",
        "TRYAGAIN",
    ];
    let mut words = lines.iter().flat_map(|line| line.text.split([' ', '-', '"']));
    words.find(|word| CODES.contains(word)).map(str::to_owned)
}

/// Names the lines that have a node id, or look like a node's line, and were not used.
fn unused_lines(name: &str, lines: &[Line]) -> Vec<String> {
    let unused: Vec<&Line> =
        lines.iter().filter(|line| !line.is_used && (line.has_id() || line.resembles_a_node())).collect();
    let quote = |line: &&Line| {
        let text: String = line.text.trim().chars().take(QUOTED_WIDTH).collect();
        // A pasted command may have a password among its options.
        match may_have_password(&line.text) {
            true => format!("line {} of {name} was not used; it may have a password", line.number),
            false => format!("line {} of {name} was not used: {}", line.number, in_line(&text)),
        }
    };
    let mut notes: Vec<String> = unused.iter().take(QUOTED_LINES).map(quote).collect();
    let mut rest: Vec<String> =
        unused.iter().skip(QUOTED_LINES).map(|line| line.number.to_string()).collect();
    rest.dedup();
    if !rest.is_empty() {
        notes.push(format!("more lines of {name} with node ids were not used: {}", rest.join(", ")));
    }
    notes
}

/// Mentions the replies other than node tables that were not used. They are not quoted, because a prefix may be any text.
/// `unattributed` has the first lines of the collect script's sections whose INFO does not fit their node table.
fn unused_fields(name: &str, lines: &[Line], unattributed: &[String]) -> Vec<String> {
    let mut notes = Vec::new();
    let hidden: Vec<&Line> = lines.iter().filter(|line| !line.is_used && line.hides_a_field()).collect();
    if let Some(first) = hidden.first() {
        notes.push(format!(
            "doctor has skipped {} of {name} with other text before a field of INFO, beginning at line {}; remove that \
             text, or pass the output unchanged",
            counted(hidden.len(), "line"),
            first.number
        ));
    }
    if !unattributed.is_empty() {
        notes.push(format!(
            "the INFO after {} {} of {name} was not used: it does not belong to exactly one node table. Collect again, \
             and pass the output unchanged",
            agreeing(unattributed.len(), "line", "lines"),
            listed(unattributed)
        ));
    }
    notes
}

/// Describes a text that lists no node.
fn instead(lines: &[Line]) -> String {
    let has = |words: &str| lines.iter().any(|line| line.text.contains(words));
    if let Some(line) = lines.iter().find(|line| !line.is_used && line.resembles_a_node()) {
        return format!(
            "line {} is not a whole line of CLUSTER NODES: it needs the id, ip:port, flags, master, two \
             times, epoch and link state",
            line.number
        );
    }
    let found = if lines.iter().all(|line| line.text.trim().is_empty()) {
        "the text is empty"
    } else if has("cluster support disabled") {
        "this server is not part of a cluster: it runs without `cluster-enabled yes`"
    } else if has("Waiting for the cluster to join") {
        "this is the plan of `--cluster create`, not the state of the nodes. If it waits for ever, check that the nodes \
         reach each other's bus port (the client port + 10000) at the addresses that it lists"
    } else if has("NOAUTH") || has("NOPERM") || has("WRONGPASS") {
        "the server has refused the command: log in first, with `redis-cli --user … --pass …`"
    } else if has("cluster_state:") {
        "this is CLUSTER INFO, which does not list the nodes of the cluster"
    } else if has("onnection refused") || has("Could not connect") {
        "redis-cli did not reach the server"
    } else {
        "no line describes a node"
    };
    found.to_owned()
}

#[cfg(test)]
mod tests;
