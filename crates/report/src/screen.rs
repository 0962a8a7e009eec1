//! Fits any text for users into a terminal: the last step before it is printed.
//!
//! Lines are broken between words only, so a word that is wider than the terminal stays whole. A command is broken as a
//! shell continues lines, and can still be copied.

use textwrap::core::display_width as columns;

/// A line that begins with one of these is a command.
const PROMPTS: [&str; 7] = ["$ ", "rcsim ", "redis-cli ", "valkey-cli ", "docker ", "kubectl ", "cargo "];
/// What a shell needs at the end of a line that continues.
const CONTINUED: &str = " \\";

/// The text in lines of at most `width` columns. It may contain the escape sequences of colours.
pub fn fit(text: &str, width: usize) -> String {
    let line = |line| match columns(line) <= width {
        true => line.to_owned(),
        false => broken(line, width),
    };
    text.split('\n').map(line).collect::<Vec<_>>().join("\n")
}

fn broken(line: &str, width: usize) -> String {
    let text = line.trim_matches(' ');
    let margin = line.len() - line.trim_start_matches(' ').len();
    let shell_words = is_command(text).then(|| words(text, true)).flatten();
    let (end, indent) = match shell_words {
        Some(_) => (CONTINUED, margin + 2),
        None => ("", last_column(line, width / 2).unwrap_or(margin + 4).min(width / 2)),
    };
    let words = shell_words.or_else(|| words(text, false)).unwrap_or_default();
    let (mut lines, mut used) = (" ".repeat(margin), margin);
    for (index, word) in words.iter().enumerate() {
        let bare = word.trim_start_matches(' ');
        let reserved = if index + 1 == words.len() { 0 } else { end.len() };
        if index > 0 && used + columns(word) + reserved > width {
            // A long word gives up its indentation rather than stick out.
            let indent = indent.min(width.saturating_sub(columns(bare) + reserved));
            lines += &format!("{end}\n{:indent$}{bare}", "");
            used = indent + columns(bare);
        } else {
            lines += word;
            used += columns(word);
        }
    }
    lines
}

/// Two blanks in a row separate the columns of a table, and a comment would swallow the backslash.
fn is_command(text: &str) -> bool {
    let text =
        text.strip_prefix('\u{1b}').and_then(|styled| styled.split_once('m')).map_or(text, |(_, text)| text);
    let is_prose = text.starts_with("rcsim ") && text.contains(", ") && !text.contains(" -");
    PROMPTS.iter().any(|prompt| text.starts_with(prompt))
        && !is_prose
        && !text.contains("  ")
        && !text.contains(" # ")
}

/// The words, each with the blanks before it. For a shell, blanks within quotes belong to their word; `None` if a quote
/// is not closed.
fn words(text: &str, is_for_shell: bool) -> Option<Vec<&str>> {
    let (mut words, mut start) = (Vec::new(), 0);
    let (mut quote, mut is_escaped, mut is_in_gap) = (None, false, false);
    for (at, letter) in text.char_indices() {
        let is_blank = letter == ' ' && quote.is_none() && !is_escaped;
        if is_blank && !is_in_gap {
            words.push(&text[std::mem::replace(&mut start, at)..at]);
        }
        is_in_gap = is_blank;
        match letter {
            _ if !is_for_shell || std::mem::take(&mut is_escaped) => {}
            '\\' if quote != Some('\'') => is_escaped = true,
            '\'' | '"' if quote.is_none() => quote = Some(letter),
            _ if quote == Some(letter) => quote = None,
            _ => {}
        }
    }
    words.push(&text[start..]);
    quote.is_none().then_some(words)
}

/// In a row of a table, where its last column within `most` columns begins.
fn last_column(line: &str, most: usize) -> Option<usize> {
    let starts = line.match_indices("  ").flat_map(|(at, _)| [at + 2, at + 3]);
    let is_cell = |at: &usize| {
        line.get(*at..).is_some_and(|rest| !rest.starts_with(' '))
            && line[..*at].ends_with("  ")
            && !line[..*at].trim().is_empty()
    };
    starts.filter(is_cell).map(|at| columns(&line[..at])).take_while(|column| *column <= most).last()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_broken_between_words_and_a_command_stays_one_command() {
        for (line, fitted) in [
            ("short  enough", "short  enough"),
            (
                "  a sentence with cluster-node-timeout in it",
                "  a sentence with\n    cluster-node-timeout\n    in it",
            ),
            ("S1   one vote in each epoch of a master", "S1   one vote in each\n     epoch of a master"),
            ("see /a/path/that/is/wider/than/all", "see\n/a/path/that/is/wider/than/all"),
            ("rcsim run x --set 'a b c' --seed 1", "rcsim run x --set \\\n  'a b c' --seed 1"),
            ("rcsim cannot read the node's file", "rcsim cannot read the\n    node's file"),
        ] {
            assert_eq!(fit(line, 24), fitted);
        }
    }
}
