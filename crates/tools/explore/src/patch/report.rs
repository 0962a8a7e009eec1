//! The coverage of a patch as text, as JSON, and for continuous integration.

use rcsim_process_api::CodeLine;
use rcsim_report::checks::Check;
use rcsim_report::escape::in_line;
use serde::Deserialize;
use serde_json::{Value, json};

use super::{PatchCoverage, PatchedFile};

impl PatchCoverage {
    /// The report for a sweep of this many runs, and a warning at each stretch that never ran. None is a failure.
    pub fn checks(&self, runs: u64) -> Vec<Check> {
        let (code, never_run) = self.counts();
        let report = self.lines(runs).join("\n");
        let warning = (code == 0 || never_run > 0 || self.seeds < runs).then(|| report.clone());
        let mut checks =
            vec![Check { name: "the patch".to_owned(), warning, output: Some(report), ..Check::default() }];
        for file in &self.files {
            checks.extend(file.never_run().into_iter().map(|(line, name)| Check {
                warning: Some(format!("no run reached {name}")),
                name,
                file: Some(file.path.clone()),
                place: Some((line, 1)),
                ..Check::default()
            }));
        }
        checks
    }

    /// The lines of the report of a sweep that has this many runs.
    pub(crate) fn lines(&self, runs: u64) -> Vec<String> {
        let (code, never_run) = self.counts();
        let mut lines = vec![match (code, never_run) {
            (0, _) => "it adds no line with code, so nothing shows whether the runs reached it".to_owned(),
            (_, 0) => format!("all of its lines with code ran: {code}"),
            _ => format!("lines with code that never ran: {never_run} of {code}"),
        }];
        lines.extend(self.files.iter().flat_map(PatchedFile::never_run).map(|(_, name)| format!("  {name}")));
        let without_code: usize = self.files.iter().map(|file| file.without_code.len()).sum();
        if without_code > 0 {
            lines.push(format!(
                "lines without code of their own, such as comments, types and macros: {without_code}"
            ));
        }
        let removals: u64 =
            self.files.iter().filter(|file| file.source.is_some()).map(|file| file.removals).sum();
        if removals > 0 {
            lines.push(format!("not measured, places that only lose lines: {removals}"));
        }
        let others: Vec<_> =
            self.files.iter().filter(|it| it.source.is_none()).map(|it| in_line(&it.path)).collect();
        if !others.is_empty() {
            lines.push(format!("not measured, files without coverage counters: {}", others.join(", ")));
        }
        if self.seeds < runs {
            lines.push(format!(
                "only {} of {runs} seeds were measured; the others ran without this patch file, or in a sweep that was \
                 killed",
                self.seeds
            ));
        }
        lines
    }

    /// The value of the key `patch`, which is also the stored form.
    pub(crate) fn to_json(&self) -> Value {
        let file = |file: &PatchedFile| {
            let line = |(number, line): (&u32, &CodeLine)| json!({ "line": number, "function": line.function, "ran": line.has_run });
            json!({
                "path": file.path,
                "source": file.source.as_ref().map(|path| path.to_string_lossy()),
                "code": file.code.iter().map(line).collect::<Value>(),
                "without_code": file.without_code,
                "removals": file.removals,
            })
        };
        let (code, never_run) = self.counts();
        let files = self.files.iter().map(file).collect::<Value>();
        json!({ "seeds": self.seeds, "lines_with_code": code, "lines_never_run": never_run, "files": files })
    }

    /// The number of lines with code, and of those that never ran.
    fn counts(&self) -> (usize, usize) {
        let lines = || self.files.iter().flat_map(|file| file.code.values());
        (lines().count(), lines().filter(|line| !line.has_run).count())
    }
}

impl PatchedFile {
    /// The first line of each stretch of the patch that never ran, and its name: `src/db.c:42-45 in dbDelete`.
    fn never_run(&self) -> Vec<(u32, String)> {
        let code: Vec<(u32, &CodeLine)> = self.code.iter().map(|(number, line)| (*number, line)).collect();
        let belong_together = |(before, one): &(u32, &CodeLine), (after, other): &(u32, &CodeLine)| {
            one == other && (before + 1..*after).all(|number| self.without_code.contains(&number))
        };
        let describe = |stretch: &[(u32, &CodeLine)]| {
            let (first, line) = stretch[0];
            let (last, _) = stretch[stretch.len() - 1];
            let end = if last > first { format!("-{last}") } else { String::new() };
            (first, format!("{}:{first}{end} in {}", in_line(&self.path), in_line(&line.function)))
        };
        code.chunk_by(belong_together).filter(|stretch| !stretch[0].1.has_run).map(describe).collect()
    }
}

/// The stored form of [`PatchCoverage`].
#[derive(Deserialize)]
pub(super) struct StoredPatch {
    seeds: u64,
    files: Vec<StoredFile>,
}

/// The stored form of a [`PatchedFile`].
#[derive(Deserialize)]
struct StoredFile {
    path: String,
    source: Option<String>,
    code: Vec<StoredLine>,
    without_code: Vec<u32>,
    removals: u32,
}

/// The stored form of a [`CodeLine`], with its line number.
#[derive(Deserialize)]
struct StoredLine {
    line: u32,
    function: String,
    ran: bool,
}

impl From<StoredPatch> for PatchCoverage {
    fn from(stored: StoredPatch) -> PatchCoverage {
        let line = |it: StoredLine| (it.line, CodeLine { function: it.function, has_run: it.ran });
        let file = |it: StoredFile| PatchedFile {
            path: it.path,
            source: it.source.map(Into::into),
            code: it.code.into_iter().map(line).collect(),
            without_code: it.without_code.into_iter().collect(),
            removals: it.removals.into(),
        };
        PatchCoverage { files: stored.files.into_iter().map(file).collect(), seeds: stored.seeds }
    }
}
