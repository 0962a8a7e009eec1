//! The rule book (`docs/rules/`), embedded so that an installed rcsim can print a rule.
//!
//! A rule is a list item that begins with its anchor; its further lines are indented.

use std::sync::LazyLock;

macro_rules! chapters {
    ($($file:literal)*) => { &[$(($file, include_str!(concat!("../../../../../docs/rules/", $file)))),*] };
}

/// The file name and the text of each chapter.
const CHAPTERS: &[(&str, &str)] = chapters! {
    "01-clocks-and-event-loop.md"
    "02-view.md"
    "03-wire-format.md"
    "04-handshake-and-cron.md"
    "05-gossip.md"
    "06-packets.md"
    "07-failure-detection.md"
    "08-cluster-state.md"
    "09-epochs.md"
    "10-election.md"
    "11-manual-failover.md"
    "12-replica-migration.md"
    "13-slot-ownership.md"
    "14-migration-and-redirection.md"
    "15-replication.md"
    "16-persistence-and-startup.md"
    "17-commands.md"
    "18-configuration.md"
    "19-redis-cli.md"
    "20-later-versions.md"
    "21-timelines-and-losses.md"
    "22-documentation-and-server.md"
};

/// The start of a rule, up to its ID.
const RULE_START: &str = "\n* <a id=\"";

/// The book's notation. A printed rule is followed by the explanation of each mark that it uses.
const NOTATION: [(&str, &str); 2] = [
    ("seen on a real server", "The real server was Redis 7.0.15, unless the rule is about another version."),
    ("SPEC≠IMPL", "SPEC≠IMPL means that the server differs from its public specification."),
];

/// A rule of the rule book.
#[derive(Clone, Copy)]
pub(super) struct BookRule {
    pub(super) id: &'static str,
    file: &'static str,
    /// The title of its chapter.
    topic: &'static str,
    /// The Markdown from the rule's text up to the next rule.
    markdown: &'static str,
}

/// All rules, in the order of the book.
pub(super) fn rules() -> impl Iterator<Item = BookRule> {
    CHAPTERS.iter().flat_map(|&(file, text)| {
        let topic = text.lines().next().unwrap_or_default().trim_start_matches("# ");
        text.split(RULE_START).skip(1).filter_map(move |item| {
            let (id, rest) = item.split_once("\"></a>**")?;
            Some(BookRule { id, file, topic, markdown: rest.split_once("**")?.1 })
        })
    })
}

/// The rule with this ID, in any case. A point of a rule, such as `EL-14.5`, gives the whole rule.
pub(super) fn find(code: &str) -> Option<BookRule> {
    static RULES: LazyLock<Vec<BookRule>> = LazyLock::new(|| rules().collect());
    let id = match code.split_once('.') {
        Some((id, point)) if point.parse::<u8>().is_ok() => id,
        _ => code,
    };
    RULES.iter().find(|rule| rule.id.eq_ignore_ascii_case(id)).copied()
}

impl BookRule {
    /// The rule as plain text, with its notation and its page.
    pub(super) fn describe(&self) -> String {
        let BookRule { id, file, topic, .. } = self;
        let text = self.text();
        let marks = NOTATION.iter().filter(|(mark, _)| text.contains(mark)).map(|(_, meaning)| *meaning);
        let notes: String = marks.map(|note| format!("Note:  {note}\n")).collect();
        format!(
            "{id}: a rule of the rule book, about Redis 7.0.15 unless it names another version\n{text}\n\n\
             {notes}Topic: {topic}\nMore:  docs/rules/{file}#{id}\n"
        )
    }

    /// The end of a Markdown link to the rule.
    pub(super) fn link(&self) -> String {
        format!("{}#{})", self.file, self.id)
    }

    pub(super) fn text(&self) -> String {
        let is_part = |line: &&str| line.is_empty() || line.starts_with(' ');
        let lines: Vec<String> = self.markdown.lines().take_while(is_part).map(without_markup).collect();
        lines.join("\n").trim().to_owned()
    }
}

/// Replaces each link by its text, and removes bold marks outside of code.
pub(super) fn without_markup(line: &str) -> String {
    let mut plain = String::new();
    let mut rest = line;
    while let Some((before, after)) = rest.split_once("](")
        && let Some((head, label)) = before.rsplit_once('[')
        && let Some((_, tail)) = after.split_once(')')
    {
        plain.extend([head, label]);
        rest = tail;
    }
    plain.push_str(rest);
    let unbold =
        |(index, part): (usize, &str)| if index % 2 == 0 { part.replace("**", "") } else { part.into() };
    plain.split('`').enumerate().map(unbold).collect::<Vec<String>>().join("`")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_rule_has_a_text_without_links() {
        let anchors: usize = CHAPTERS.iter().map(|(_, text)| text.matches("<a id=").count()).sum();
        assert_eq!(rules().count(), anchors);
        for rule in rules() {
            let text = rule.text();
            assert!(
                !text.is_empty() && !text.contains(".md#") && !text.contains("](#"),
                "{}: {text}",
                rule.id
            );
        }
    }

    #[test]
    fn a_rule_has_its_numbered_points_and_ends_before_the_next_heading() {
        let markdown = " Checks, see [GS-4](05-gossip.md#GS-4) [seen on a real server]:\n  \
                        1. **No** `*** x`.\n\n## Next\n  more";
        let rule = BookRule { id: "EL-14", file: "f.md", topic: "Election", markdown };
        assert_eq!(rule.text(), "Checks, see GS-4 [seen on a real server]:\n  1. No `*** x`.");
        let text = rule.describe();
        assert!(text.contains("Note:  The real server") && !text.contains("SPEC≠IMPL"), "{text}");
    }
}
