//! Fits text into the width of a terminal.

use std::borrow::Cow;

use textwrap::{Options, WordSplitter};

use crate::escape::in_line;
use crate::narration::{StoryLine, aligned};
use crate::paint::{Paint, Plain, Style};
use crate::sentence::{Symbol, WhyKind};
use crate::table::display_width;
use crate::time::stamp;

/// Wraps a line between words. A word is never divided, not even at a hyphen, because it may be an option, a path or a
/// key that the reader copies. The second and later lines begin with `indent`. A width of `usize::MAX` keeps the line as
/// it is.
pub fn wrap(line: &str, width: usize, indent: &str) -> Vec<String> {
    if display_width(line) <= width {
        return vec![line.to_owned()];
    }
    let options = Options::new(width).word_splitter(WordSplitter::NoHyphenation).break_words(false);
    textwrap::wrap(line, options.subsequent_indent(indent)).into_iter().map(Cow::into_owned).collect()
}

/// Wraps the lines of a report. A continuation is indented more than its line.
pub fn wrap_all(lines: impl IntoIterator<Item = String>, width: usize) -> Vec<String> {
    let wrap_line = |line: String| {
        let indent = " ".repeat(line.len() - line.trim_start_matches(' ').len() + 4);
        wrap(&in_line(&line), width, &indent)
    };
    lines.into_iter().flat_map(wrap_line).collect()
}

/// Formats each line of a story. If they all fit into this width, their columns are aligned. Otherwise each is a
/// sentence that is wrapped behind its time.
pub fn fitted(lines: &[StoryLine], digits: usize, paint: &dyn Paint, width: usize) -> Vec<Vec<String>> {
    let fits = |line: &String| display_width(line.trim_end()) <= width;
    if aligned(lines, digits, &Plain).iter().all(fits) {
        return aligned(lines, digits, paint).into_iter().map(|line| vec![line]).collect();
    }
    lines.iter().map(|line| sentence(line, digits, paint, width)).collect()
}

/// A heading with the meaning of the symbols that these lines have.
pub fn legend(title: &str, lines: &[StoryLine], paint: &dyn Paint) -> String {
    legend_of(title, |symbol| lines.iter().any(|line| line.sentence.symbol == *symbol), paint)
}

/// The heading of a story whose lines are printed as they happen. Violations are not among such lines.
pub fn live_legend(paint: &dyn Paint) -> String {
    legend_of("story", |symbol| *symbol != Symbol::Violation, paint)
}

fn legend_of(title: &str, is_used: impl Fn(&Symbol) -> bool, paint: &dyn Paint) -> String {
    let symbols = [Symbol::Fault, Symbol::Down, Symbol::Up, Symbol::Violation, Symbol::Rest];
    let used = symbols.into_iter().filter(is_used);
    let meanings: Vec<String> =
        used.map(|symbol| format!("{} {}", symbol.text(), symbol.meaning())).collect();
    format!("{} (T+ virtual time, {})", paint.paint(Style::Heading, title), meanings.join(", "))
}

fn sentence(line: &StoryLine, digits: usize, paint: &dyn Paint, width: usize) -> Vec<String> {
    let time = stamp(line.at_ns, digits);
    let symbol = line.sentence.symbol;
    let head = format!(" {time} {}  ", symbol.text());
    let said = in_line(&line.clause()).trim_end().to_owned();
    let why = in_line(&line.why()).into_owned();
    let (sign, why) = match line.sentence.why_kind {
        _ if why.is_empty() => ("", why),
        // Only the period, or the repetitions.
        _ if line.sentence.why.is_empty() => (if line.again == 0 { "; " } else { ": " }, why),
        WhyKind::Fault | WhyKind::Program => (" ", format!("[{why}]")),
        WhyKind::Source => (" ", why),
        WhyKind::Circumstance => (", ", why),
        WhyKind::Reason => (": ", why),
    };
    let indent = " ".repeat(display_width(&head));
    // Without the head, so that a long first word stays behind it.
    let lines = wrap(&format!("{said}{sign}{why}"), width.saturating_sub(indent.len()), "");
    // The reason is painted differently. Wrapping only changes blanks, so the other characters are counted.
    let solid = |text: &str| text.chars().filter(|letter| *letter != ' ').count();
    let mut left = solid(&said) + sign.trim_end().len();
    let painted = lines.iter().enumerate().map(|(index, line)| {
        let mut end = line.len();
        for (at, letter) in line.char_indices().filter(|(_, letter)| *letter != ' ') {
            if left == 0 {
                end = at;
                break;
            }
            left -= 1;
            end = at + letter.len_utf8();
        }
        let start = match index {
            0 => format!(
                " {} {}  ",
                paint.paint(Style::Dim, &time),
                paint.paint(symbol.style(), symbol.text())
            ),
            _ => indent.clone(),
        };
        let part = |style: Style, text: &str| match text.is_empty() {
            true => String::new(),
            false => paint.paint(style, text),
        };
        format!("{start}{}{}", part(symbol.style(), &line[..end]), part(Style::Dim, &line[end..]))
    });
    painted.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::narration::narrate;
    use crate::{Interest, example};

    fn story(width: usize) -> Vec<String> {
        let lines = narrate(&example::records(), &example::names(), &example::faults(), Interest::Story);
        fitted(&lines, 2, &Plain, width).concat()
    }

    #[test]
    fn a_story_is_a_table_if_that_fits_and_sentences_otherwise() {
        let table = story(usize::MAX);
        let widest = table.iter().map(|line| line.trim_end().chars().count()).max().expect("lines");
        assert_eq!(story(widest), table);
        for width in [40, 60, 80, widest - 1] {
            let lines = story(width);
            assert!(lines.iter().all(|line| line.chars().count() <= width), "{lines:#?}");
            assert!(lines.len() >= table.len(), "{width}");
        }
        let words = |lines: &[String]| {
            let text = lines.join(" ").replace([':', ',', '[', ']'], "");
            text.split_whitespace().map(str::to_owned).collect::<Vec<_>>()
        };
        assert_eq!(words(&story(40)), words(&table), "nothing is left out");
    }

    #[test]
    fn a_name_may_be_wider_than_the_screen() {
        let mut lines = narrate(&example::records(), &example::names(), &example::faults(), Interest::Story);
        lines[0].who = vec!["w".repeat(90)];
        for width in [1, 40, 100] {
            assert!(fitted(&lines, 2, &Plain, width)[0][0].contains(&lines[0].who[0]), "{width}");
        }
    }

    /// Shows where a style begins and ends.
    struct Brackets;

    impl Paint for Brackets {
        fn paint(&self, style: Style, text: &str) -> String {
            if style == Style::Dim { format!("<{text}>") } else { text.to_owned() }
        }
    }

    #[test]
    fn only_the_reason_and_the_time_are_dim() {
        let lines = narrate(&example::records(), &example::names(), &example::faults(), Interest::Story);
        // What is neither good nor bad is dim as a whole.
        let told: Vec<_> =
            lines.into_iter().filter(|line| line.sentence.symbol.style() != Style::Dim).collect();
        for line in fitted(&told, 2, &Brackets, 50).concat() {
            assert!(line.matches('<').count() <= 2 && !line.contains("<>"), "{line}");
        }
    }

    #[test]
    fn options_stay_whole() {
        let text = "the setting cluster-node-timeout and redis-cli";
        assert_eq!(wrap(text, 24, "  "), ["the setting", "  cluster-node-timeout", "  and redis-cli"]);
        assert_eq!(wrap(text, usize::MAX, ""), [text]);
    }
}
