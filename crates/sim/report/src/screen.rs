//! Fits any text for users into a terminal: the last step before it is printed.
//!
//! Lines are broken between words only, so a word that is wider than the terminal stays whole. A command is broken as a
//! shell continues lines, and can still be copied.

use textwrap::core::display_width as columns;

use crate::shell::CONTINUED;

/// A line is a command if it begins with one of these programs, or has one of these signs outside of backticks.
const PROGRAMS: [&str; 9] =
    ["$", "rcsim", "redis-cli", "valkey-cli", "redis-server", "docker", "kubectl", "cargo", "printf"];
const SHELL_SIGNS: [&str; 5] = [" | redis-cli ", "$(", "$env:", " && ", "; do "];

/// The text in lines of at most `width` columns. It may contain the escape sequences of colours.
pub fn fit(text: &str, width: usize) -> String {
    text.split('\n').map(|line| fit_line(line, width)).collect::<Vec<_>>().join("\n")
}

fn fit_line(line: &str, width: usize) -> String {
    if columns(line) <= width {
        return line.to_owned();
    }
    let text = line.trim_matches(' ');
    let margin = line.len() - line.trim_start_matches(' ').len();
    if !is_command(text) {
        let indent = last_column(line, width / 2).unwrap_or(margin + 4).min(width / 2);
        return filled(&words(text, false).unwrap_or_default(), [margin, indent], "", width);
    }
    // Text after two blanks describes the command.
    let is_whole = |command: &str| words(command, true).is_some();
    let gap = text
        .match_indices("  ")
        .map(|(at, _)| at)
        .find(|at| is_whole(&text[..*at]) && !text[..*at].ends_with([':', ' ']));
    let (command, description) = text.split_at(gap.unwrap_or(text.len()));
    let is_comment = |word: &&str| word.trim_start().starts_with('#');
    let Some(arguments) =
        words(command, true).filter(|words| !words.iter().chain([&description]).any(is_comment))
    else {
        // A break would change the meaning of a comment, or of an open quote.
        return line.to_owned();
    };
    let (end, room) = CONTINUED.map_or(("", usize::MAX), |end| (end, width));
    let command = filled(&arguments, [margin, margin + 2], end, room);
    match words(description.trim_start(), false) {
        Some(words) if gap.is_some() => format!("{command}\n{}", filled(&words, [margin + 4; 2], "", width)),
        _ => command,
    }
}

/// Fills lines with words. `indents` are those of the first line and of the others; `end` ends all lines but the last.
fn filled(words: &[&str], indents: [usize; 2], end: &str, width: usize) -> String {
    let mut lines = String::new();
    let mut used = 0;
    for (index, word) in words.iter().enumerate() {
        let reserved = if index + 1 == words.len() { 0 } else { end.len() };
        if index > 0 && used + columns(word) + reserved <= width {
            lines += word;
            used += columns(word);
            continue;
        }
        if index > 0 {
            lines += &format!("{end}\n");
        }
        let word = word.trim_start_matches(' ');
        // A long word gives up its indentation rather than stick out.
        let indent = indents[index.min(1)].min(width.saturating_sub(columns(word) + reserved));
        lines += &format!("{:indent$}{word}", "");
        used = indent + columns(word);
    }
    lines
}

fn is_command(text: &str) -> bool {
    let text =
        text.strip_prefix('\u{1b}').and_then(|styled| styled.split_once('m')).map_or(text, |(_, text)| text);
    let after_label = text.split_once(": ").map_or("", |(_, rest)| rest.trim_start());
    // A sentence may begin with the name of a program too, but has no option and no path.
    let runs_program = |text: &str| {
        text.split_once(' ').is_some_and(|(first, _)| PROGRAMS.contains(&first))
            && ["$ ", " -", "/", ".json"].iter().any(|sign| text.contains(sign))
            && !text.ends_with('.')
    };
    !text.contains('`')
        && (runs_program(text)
            || runs_program(after_label)
            || SHELL_SIGNS.iter().any(|sign| text.contains(sign)))
}

/// The words, each with the blanks before it. For a shell, blanks within quotes belong to their word; `None` if a quote
/// is not closed.
pub(crate) fn words(text: &str, is_for_shell: bool) -> Option<Vec<&str>> {
    let mut words = Vec::new();
    let mut start = 0;
    let mut quote = None;
    let mut is_escaped = false;
    let mut is_in_gap = false;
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
                "  a sentence with\n    cluster-node-timeout\n      in it",
            ),
            ("S1   one vote in each epoch of a master", "S1   one vote in each\n     epoch of a master"),
            ("see /a/path/that/is/wider/than/all", "see\n/a/path/that/is/wider/than/all"),
            ("rcsim run x --set 'a b c' --seed 1", "rcsim run x --set \\\n  'a b c' --seed 1"),
            ("for a in $(x 'b  c'); do y $a; done", "for a in $(x 'b  c'); \\\n  do y $a; done"),
            ("redis-cli -h n1 PING # is it up?", "redis-cli -h n1 PING # is it up?"),
            ("  rcsim run -q   prints the node's end", "  rcsim run -q\n      prints the node's\n      end"),
            ("rcsim cannot read the node's file", "rcsim cannot read the\n    node's file"),
        ] {
            assert_eq!(fit(line, 24), fitted);
        }
    }
}
