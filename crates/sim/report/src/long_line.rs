//! Divides a command or a piece of JSON that is too wide, so that it can still be copied. Unlike
//! [`screen::fit`](crate::screen::fit), it need not guess what a line is.

use crate::screen::words;
use crate::shell::CONTINUED;

/// The lines of a shell command, each but the last with a backslash at its end. All begin with `indent`, and the later
/// ones with two more blanks. On Windows it stays one line.
pub fn command_lines(command: &str, indent: &str, width: usize) -> Vec<String> {
    CONTINUED.map_or_else(|| vec![format!("{indent}{command}")], |mark| divided(command, indent, width, mark))
}

/// The lines of a text in which blanks only matter between quotes, such as JSON.
pub fn json_lines(text: &str, indent: &str, width: usize) -> Vec<String> {
    divided(text, indent, width, "")
}

fn divided(text: &str, indent: &str, width: usize, mark: &str) -> Vec<String> {
    let length = |text: &str| text.chars().count();
    let words = words(text, true).unwrap_or(vec![text]);
    let mut lines = Vec::new();
    let mut line = format!("{indent}{}", words[0]);
    for (index, word) in words.iter().enumerate().skip(1) {
        let end = if index + 1 == words.len() { 0 } else { mark.len() };
        if length(&line) + length(word) + end > width {
            lines.push(std::mem::replace(&mut line, format!("{indent} ")) + mark);
        }
        line += word;
    }
    lines.push(line);
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_command_is_divided_only_where_the_shell_joins_it_again() {
        let command = r#"sed 's/a \' x\ y "b \" c" end"#;
        assert_eq!(command_lines(command, "", 80), [command]);
        let lines = ["sed \\", r"  's/a \' \", r"  x\ y \", r#"  "b \" c" \"#, "  end"];
        assert_eq!(command_lines(command, "", 1), lines);
        assert_eq!(command_lines("rcsim run my.json", " ", 17), [" rcsim run \\", "   my.json"]);
    }
}
