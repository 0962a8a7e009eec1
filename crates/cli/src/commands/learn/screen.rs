//! Fits paragraphs to the terminal: their width, and how many of them can be read at once.

use crate::output::terminal::{Terminal, visible};

/// The width of texts that do not go to a terminal.
const PLAIN_WIDTH: usize = 88;
/// Longer lines of running text are hard to read.
const WIDEST_TEXT: usize = 100;
/// Narrower terminals get lines of this width all the same.
const NARROWEST: usize = 40;
/// Rows for the prompt: an empty one, what can be typed, and the prompt itself.
const PROMPT_ROWS: usize = 3;
const FEWEST_ROWS: usize = 6;

/// Lines that belong together.
pub(super) type Paragraph = Vec<String>;

/// The size of the terminal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Screen {
    /// The width of tables and events.
    pub(super) width: usize,
    pub(super) text_width: usize,
    /// How many rows can be read at once; `None` if the output does not go to a terminal.
    rows: Option<usize>,
}

impl Screen {
    /// The present size: the reader may change it at any time.
    pub(super) fn of(terminal: &Terminal) -> Screen {
        match terminal.size() {
            Some((width, rows)) => Screen::sized(width, rows),
            None => Screen { width: terminal.report_width(), text_width: PLAIN_WIDTH, rows: None },
        }
    }

    pub(super) fn sized(width: usize, rows: usize) -> Screen {
        let width = width.max(NARROWEST);
        let rows = Some(rows.saturating_sub(PROMPT_ROWS).max(FEWEST_ROWS));
        Screen { width, text_width: width.min(WIDEST_TEXT), rows }
    }

    /// Divides paragraphs into those that fit on the screen, and the rest. A paragraph is cut only if it is longer than a
    /// screen.
    pub(super) fn cut(&self, mut paragraphs: Vec<Paragraph>) -> (Vec<Paragraph>, Vec<Paragraph>) {
        paragraphs.retain(|paragraph| !paragraph.is_empty());
        let Some(rows) = self.rows else { return (paragraphs, Vec::new()) };
        let mut used = 0;
        let mut fitting = 0;
        for paragraph in &paragraphs {
            let next = used + usize::from(fitting > 0) + self.height(paragraph);
            if next > rows {
                break;
            }
            (used, fitting) = (next, fitting + 1);
        }
        let mut rest = paragraphs.split_off(fitting);
        // A title stays with what follows.
        while !rest.is_empty()
            && paragraphs.len() > 1
            && paragraphs.last().is_some_and(|last| last.len() == 1)
        {
            rest.splice(0..0, paragraphs.pop());
            used -= 2;
        }
        let left = rows.saturating_sub(used + usize::from(!paragraphs.is_empty()));
        let is_too_long = rest.first().is_some_and(|first| self.height(first) > rows);
        if is_too_long && (paragraphs.is_empty() || left >= FEWEST_ROWS) {
            let mut height = 0;
            let mut count = 0;
            for line in &rest[0] {
                height += self.height(std::slice::from_ref(line));
                if height > left {
                    break;
                }
                count += 1;
            }
            let later = rest[0].split_off(count.max(1));
            paragraphs.push(std::mem::replace(&mut rest[0], later));
            rest.retain(|paragraph| !paragraph.is_empty());
        }
        (paragraphs, rest)
    }

    /// The rows of these lines. Commands are never wrapped by us, so that they can be copied, and may need several.
    fn height(&self, lines: &[String]) -> usize {
        lines.iter().map(|line| visible(line).div_ceil(self.width).max(1)).sum()
    }
}

/// The paragraphs as text, with an empty line between them.
pub(super) fn text(paragraphs: &[Paragraph]) -> String {
    let paragraphs = paragraphs.iter().filter(|paragraph| !paragraph.is_empty());
    paragraphs.map(|paragraph| format!("{}\n", paragraph.join("\n"))).collect::<Vec<_>>().join("\n")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paragraphs(heights: &[usize]) -> Vec<Paragraph> {
        heights.iter().map(|height| (1..=*height).map(|line| format!("{line}")).collect()).collect()
    }

    fn cut(rows: usize, heights: &[usize]) -> (Vec<usize>, Vec<usize>) {
        let (shown, rest) = Screen::sized(80, rows + PROMPT_ROWS).cut(paragraphs(heights));
        let heights = |paragraphs: Vec<Paragraph>| paragraphs.iter().map(Vec::len).collect();
        (heights(shown), heights(rest))
    }

    #[test]
    fn screens_are_cut_between_paragraphs() {
        assert_eq!(cut(10, &[1, 4, 3]), (vec![1, 4, 3], vec![]), "with empty lines these are ten rows");
        assert_eq!(cut(10, &[1, 4, 4]), (vec![1, 4], vec![4]));
        assert_eq!(cut(10, &[5, 1, 4]), (vec![5], vec![1, 4]), "a title is not left behind");
    }

    #[test]
    fn a_paragraph_longer_than_a_screen_is_cut() {
        assert_eq!(cut(10, &[25]), (vec![10], vec![15]));
        assert_eq!(cut(10, &[2, 25]), (vec![2, 7], vec![18]));
        assert_eq!(cut(10, &[7, 25]), (vec![7], vec![25]), "two lines of it would be too few");
        let mut rest = paragraphs(&[1, 30, 4, 1, 1, 12, 2]);
        let mut screens = 0;
        while !rest.is_empty() {
            let (shown, later) = Screen::sized(80, 10 + PROMPT_ROWS).cut(rest);
            assert!(text(&shown).lines().count() <= 10 && !shown.is_empty());
            (rest, screens) = (later, screens + 1);
        }
        assert!(screens < 10, "{screens}");
    }

    #[test]
    fn without_a_terminal_nothing_is_cut() {
        let all = paragraphs(&[100, 100]);
        let screen = Screen { width: usize::MAX, text_width: PLAIN_WIDTH, rows: None };
        assert_eq!(screen.cut(all.clone()), (all, Vec::new()));
    }

    #[test]
    fn a_long_command_needs_several_rows() {
        let screen = Screen::sized(60, 24);
        assert_eq!(screen.height(&["x".repeat(61), String::new(), "y".to_owned()]), 4);
    }
}
