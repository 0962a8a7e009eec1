//! The server binaries of a run in reports: their releases and hashes, and their crashes.

use rcsim_observe::summary::Millis;
use rcsim_observe::{BinaryReport, Crash, Finding, Names, Unjudged, UsedBinary};
use serde_json::{Value, json};

use crate::narration::named;
use crate::time::millis_json;

/// Number of hexadecimal digits of a hash in text; JSON has all.
const HASH_DIGITS: usize = 12;
/// Number of functions of a stack that are shown without details.
const FRAMES_SHOWN: usize = 8;

/// A binary in a few words: `Valkey 9.1.0 (sha256 3fa4c1d20b7e)`.
pub fn identity(binary: &UsedBinary) -> String {
    let hash: String = binary.sha256.chars().take(HASH_DIGITS).collect();
    format!("{} {} (sha256 {hash})", binary.product, binary.release)
}

/// One line for each binary and each note.
pub fn lines(report: &BinaryReport, names: &Names) -> Vec<String> {
    let binary = |binary: &UsedBinary| {
        let nodes = named(&binary.places, names);
        let version = binary.judged_as.name();
        format!("{nodes}: {}, {}, checked by the rules of {version}", identity(binary), binary.path)
    };
    let mut lines: Vec<String> = report.binaries.iter().map(binary).collect();
    lines.extend(report.notes.iter().cloned());
    lines
}

/// The server's own report on the crash behind a finding; empty for other findings.
pub(crate) fn crash_lines(report: &BinaryReport, finding: &Finding, has_details: bool) -> Vec<String> {
    let signature = finding.facts.crash.as_ref();
    let is_meant = |crash: &&Crash| {
        crash.at_ns == finding.at_ns
            && finding.places == [crash.place]
            && signature == Some(&crash.report.signature)
    };
    let Some(Crash { report, .. }) = report.crashes.iter().find(is_meant) else { return Vec::new() };
    let mut lines: Vec<String> = report.lines.iter().map(|line| format!("its log: {line}")).collect();
    if !report.stack.is_empty() {
        let shown = if has_details { report.stack.len() } else { report.stack.len().min(FRAMES_SHOWN) };
        let more = if shown < report.stack.len() { " < …" } else { "" };
        lines.push(format!("its stack: {}{more}", report.stack[..shown].join(" < ")));
    }
    lines
}

/// The value of the key `servers`.
pub fn json(report: &BinaryReport, names: &Names) -> Value {
    let binary = |binary: &UsedBinary| {
        json!({
            "product": binary.product,
            "release": binary.release,
            "sha256": binary.sha256,
            "path": binary.path,
            "judged_as": binary.judged_as.name(),
            "nodes": binary.places.iter().map(|place| names.place(*place)).collect::<Vec<_>>(),
        })
    };
    let crash = |crash: &Crash| {
        json!({
            "node": names.place(crash.place),
            "at_ms": millis_json(Millis::from_ns(crash.at_ns)),
            "signature": crash.report.signature,
            "stack": crash.report.stack,
            "log": crash.report.lines,
        })
    };
    let unjudged = |all: &[Unjudged]| -> Value {
        all.iter().map(|it| json!({ "id": it.id, "title": it.title, "reason": it.reason })).collect()
    };
    json!({
        "binaries": report.binaries.iter().map(binary).collect::<Value>(),
        "crashes": report.crashes.iter().map(crash).collect::<Value>(),
        "unjudged_invariants": unjudged(&report.unjudged_invariants),
        "unjudged_expectations": unjudged(&report.unjudged_expectations),
        "notes": report.notes,
    })
}

#[cfg(test)]
mod tests {
    use rcsim_observe::{CrashReport, Place, Summary};
    use rcsim_protocol::Version;

    use super::*;
    use crate::{Plain, RunInfo, case_of, example, human, to_json};

    /// A run in which n2 crashes with a control character in its report, and S14 cannot be judged.
    fn crashed_run() -> (Summary, BinaryReport) {
        let mut run = example::with_unjudged("S14:hidden");
        let mut crash = CrashReport::new("assertion 'a == 1' at db.c:42");
        crash.lines = vec!["==> db.c:42 \u{1b}[2J".to_owned()];
        crash.stack = vec!["dbDelete".to_owned(), "call".to_owned()];
        let mut finding = example::summary().findings.remove(0);
        (finding.id, finding.places) = ("S21".to_owned(), vec![Place(1)]);
        finding.attribution = None;
        finding.facts.crash = Some(crash.signature.clone());
        let mut binary = UsedBinary::new("./server", "Valkey", "9.9.9", &"ab".repeat(32), Version::Redis70);
        binary.places = vec![Place(0), Place(1)];
        let mut report = BinaryReport::default();
        report.binaries.push(binary);
        report.crashes.push(Crash::new(finding.at_ns, Place(1), crash));
        report.unjudged_invariants.push(Unjudged::new("S14", "name", "hidden"));
        run.findings = vec![finding];
        (run, report)
    }

    #[test]
    fn even_the_shortest_report_has_the_binary_the_crash_and_the_unjudged_invariants() {
        let (run, binaries) = crashed_run();
        let text = human(&run, &RunInfo { binaries, ..RunInfo::default() }, None, &Plain);
        for wanted in [
            "Valkey 9.9.9 (sha256 abababababab), ./server",
            "its log: ==> db.c:42 \\u001b[2J",
            "its stack: dbDelete < call",
            "\"name\", because hidden",
        ] {
            assert_eq!(text.matches(wanted).count(), 1, "{wanted} in {text}");
        }
    }

    #[test]
    fn json_has_the_key_servers_only_for_binaries() {
        let (run, binaries) = crashed_run();
        let object = to_json(&run, &binaries, 0.0);
        assert_eq!(object["servers"]["binaries"][0]["sha256"], "ab".repeat(32));
        assert_eq!(object["servers"]["crashes"][0]["node"], "n2");
        assert_eq!(object["servers"]["unjudged_invariants"][0]["id"], "S14");
        assert_eq!(to_json(&run, &BinaryReport::default(), 0.0).get("servers"), None);
    }

    #[test]
    fn crashes_are_similar_only_at_the_same_source_line() {
        let (run, _) = crashed_run();
        assert_eq!(case_of(&run, &run.findings[0]), "N crashed: assertion 'a == 1' at db.c:42.");
    }
}
