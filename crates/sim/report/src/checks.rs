//! Results as services for continuous integration show them: checks, and their GitHub annotations.

use crate::escape::in_lines;

/// What a [`Check`] takes from the report of a run or a search.
#[derive(Clone, Debug)]
pub struct CheckSummary {
    /// The verdict line, with all concerns.
    pub line: String,
    /// Whether a pass deserves a warning.
    pub has_concerns: bool,
    /// The report's own verdict line, and the rows below it.
    pub answer: Vec<String>,
    /// The whole report.
    pub report: String,
}

/// Something that was tested.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Check {
    /// Its name, such as `seed 7`.
    pub name: String,
    /// What an annotation shows instead of the name, which JUnit needs to be the same in every run.
    pub title: Option<String>,
    /// The file that it is about, if there is one.
    pub file: Option<String>,
    /// The line and the column in the file, from 1 on.
    pub place: Option<(u32, u32)>,
    /// Why it failed, if it did.
    pub failure: Option<FailedCheck>,
    /// A line about damage in a check that passed, such as lost writes.
    pub warning: Option<String>,
    /// The figures of a check that passed, in several lines, for JUnit. They replace the warning there.
    pub output: Option<String>,
    /// Why it was not judged, if it was not.
    pub skipped: Option<String>,
    /// The server binaries that were tested, each with its release and hash.
    pub servers: Vec<String>,
}

/// Why something failed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct FailedCheck {
    /// Its kind, in a word, such as a verdict.
    pub kind: String,
    /// What is wrong, in a line.
    pub message: String,
    /// All that is known, in several lines.
    pub details: String,
}

/// A GitHub workflow command for each failure, warning and skipped check, which GitHub shows beside the file.
pub fn annotations(checks: &[Check]) -> String {
    checks.iter().filter_map(annotation).collect()
}

fn annotation(check: &Check) -> Option<String> {
    let (level, kind, message) = match &check.failure {
        Some(FailedCheck { kind, message, details }) => match details.trim_end() {
            "" => ("error", kind.as_str(), message.clone()),
            details => ("error", kind.as_str(), format!("{message}\n{details}")),
        },
        None => match &check.skipped {
            Some(why) => ("notice", "not judged", why.clone()),
            None => ("warning", "passed", check.warning.clone()?),
        },
    };
    let mut properties = Vec::new();
    properties.extend(check.file.as_ref().map(|file| format!("file={}", property(file))));
    properties.extend(check.place.map(|(line, column)| format!("line={line},col={column}")));
    let title = check.title.as_ref().unwrap_or(&check.name);
    properties.push(format!("title={}", property(&format!("{kind}: {title}"))));
    Some(format!("::{level} {}::{}\n", properties.join(","), data(&message)))
}

/// The text of a workflow command, which is one line.
fn data(text: &str) -> String {
    in_lines(text).replace('%', "%25").replace('\n', "%0A")
}

fn property(text: &str) -> String {
    data(text).replace(':', "%3A").replace(',', "%2C")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn checks() -> [Check; 2] {
        let failure = FailedCheck {
            kind: "violated".into(),
            message: "n1 <lost> 5 %".into(),
            details: "first & last\n\u{1b}[2J\u{ffff}".into(),
        };
        let failed = Check {
            name: "seed 2".into(),
            file: Some("a,b.json".into()),
            place: Some((3, 4)),
            failure: Some(failure),
            ..Check::default()
        };
        [Check { name: "seed 1".into(), ..Check::default() }, failed]
    }

    #[test]
    fn what_was_not_judged_is_skipped() {
        let check = [Check { name: "L1".into(), skipped: Some("a < b".into()), ..Check::default() }];
        assert_eq!(annotations(&check), "::notice title=not judged%3A L1::a < b\n");
    }

    #[test]
    fn an_annotation_is_one_line_whatever_the_text() {
        assert_eq!(
            annotations(&checks()),
            "::error file=a%2Cb.json,line=3,col=4,title=violated%3A seed 2::n1 <lost> 5 %25%0Afirst & last%0A\\u001b[2J\\uffff\n"
        );
    }
}
