//! The row about the files that programs have written, and that end with the run.

use rcsim_observe::{Application, Summary};
use rcsim_protocol::phrases::{counted_with_commas, enumerated};

use crate::answer::AnswerRow;
use crate::escape::in_line;
use crate::paint::Style;

const PATHS_SHOWN: usize = 3;

pub(crate) fn row(run: &Summary) -> Option<AnswerRow> {
    let writers = run.applications.iter().filter(|it| !it.discarded_files.is_empty());
    let lines = Vec::from_iter(writers.flat_map(|application| lines(run, application)));
    (!lines.is_empty()).then_some(AnswerRow { label: "discarded", lines, style: Style::Doubt })
}

fn lines(run: &Summary, Application { name, discarded_files, .. }: &Application) -> Vec<String> {
    let (shown, others) = discarded_files.split_at(discarded_files.len().min(PATHS_SHOWN));
    let mut paths = shown.to_vec();
    paths.extend((!others.is_empty()).then(|| counted_with_commas(others.len() as u64, "more file")));
    let paths = enumerated(&paths, "and");
    let mut lines =
        vec![format!("{name} wrote {}; `run --keep-files FOLDER` saves such files", in_line(&paths))];
    if run.programs.iter().filter(|program| program.terminal == *name).count() > 1 {
        lines.push(format!(
            "they outlive a restart on {name} only if the exec entry has \"persistent\": true"
        ));
    }
    lines
}
