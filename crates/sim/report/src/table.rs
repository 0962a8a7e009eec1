//! Formats tables with aligned columns.

use std::borrow::Cow;

pub use textwrap::core::display_width;

use crate::escape::in_line;

/// The alignment of a column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Align {
    /// Left-aligned, for text.
    Left,
    /// Right-aligned, for numbers.
    Right,
}

/// Formats rows as lines without line feed. Columns are as wide as their widest cell and separated by two blanks.
/// Control characters are [escaped](crate::escape).
pub fn table(rows: &[Vec<String>], align: &[Align]) -> Vec<String> {
    let rows: Vec<Vec<Cow<'_, str>>> =
        rows.iter().map(|row| row.iter().map(|cell| in_line(cell)).collect()).collect();
    let width = |column: usize| {
        rows.iter().filter_map(|row| row.get(column)).map(|cell| display_width(cell)).max().unwrap_or(0)
    };
    let widths: Vec<usize> = (0..align.len()).map(width).collect();
    rows.iter().map(|row| line(row, &widths, align)).collect()
}

/// Like [`table`], but if the table is wider than `width`, its columns are spread over several tables below each other.
/// Each of them begins with the first column.
pub fn table_within(rows: &[Vec<String>], align: &[Align], width: usize) -> Vec<String> {
    let widest = |columns: &[usize]| {
        let lines = table(&chosen(rows, columns), &vec![Align::Left; columns.len()]);
        lines.iter().map(|line| display_width(line)).max().unwrap_or(0)
    };
    let mut groups = vec![vec![0]];
    for column in 1..align.len() {
        let last = groups.last_mut().expect("there is a group");
        last.push(column);
        if last.len() > 2 && widest(last) > width {
            last.pop();
            groups.push(vec![0, column]);
        }
    }
    let tables = groups.iter().map(|columns| {
        let align: Vec<Align> = columns.iter().map(|column| align[*column]).collect();
        table(&chosen(rows, columns), &align)
    });
    tables.collect::<Vec<_>>().join(&String::new())
}

/// These columns of the rows. A row may end before the last column.
fn chosen(rows: &[Vec<String>], columns: &[usize]) -> Vec<Vec<String>> {
    let row = |row: &Vec<String>| columns.iter().map_while(|column| row.get(*column).cloned()).collect();
    rows.iter().map(row).collect()
}

fn line(row: &[Cow<'_, str>], widths: &[usize], align: &[Align]) -> String {
    let columns = row.iter().zip(widths).zip(align);
    let cells: Vec<String> = columns.map(|((cell, width), align)| pad(cell, *width, *align)).collect();
    cells.join("  ").trim_end().to_owned()
}

/// Pads text to a number of columns on a terminal.
pub fn pad(text: &str, width: usize, align: Align) -> String {
    // `{:width$}` only supports widths up to 65535, but a cell may contain the whole output of a program.
    let blanks = " ".repeat(width.saturating_sub(display_width(text)));
    match align {
        Align::Left => format!("{text}{blanks}"),
        Align::Right => format!("{blanks}{text}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn columns_are_as_wide_as_their_widest_cell_counted_in_characters() {
        let rows = [vec!["✓".to_owned(), "7".to_owned()], vec!["ab".to_owned(), "1024".to_owned()]];
        assert_eq!(table(&rows, &[Align::Left, Align::Right]), ["✓      7", "ab  1024"]);
    }

    #[test]
    fn a_wide_character_takes_two_columns_and_a_combining_one_none() {
        let rows =
            [["東京", "1"], ["e\u{301}", "2"], ["abc", "3"]].map(|row| row.map(str::to_owned).to_vec());
        assert_eq!(table(&rows, &[Align::Left; 2]), ["東京  1", "e\u{301}     2", "abc   3"]);
    }

    #[test]
    fn a_row_stays_one_line_whatever_its_cells_hold() {
        let rows = [vec!["a\nb".to_owned(), "7".to_owned()], vec!["abcde".to_owned(), "8".to_owned()]];
        assert_eq!(table(&rows, &[Align::Left, Align::Right]), [r"a\nb   7", "abcde  8"]);
    }

    #[test]
    fn a_wide_table_is_continued_below() {
        let rows = [["", "n1", "n2", "n3"], ["n1", "·", "FAIL", "ok"]];
        let rows = rows.map(|row| row.map(str::to_owned).to_vec());
        let align = [Align::Left; 4];
        assert_eq!(table_within(&rows, &align, 16), table(&rows, &align));
        assert_eq!(table_within(&rows, &align, 12), ["    n1  n2", "n1  ·   FAIL", "", "    n3", "n1  ok"]);
        assert_eq!(table_within(&rows, &align, 1).len(), 8, "a column stays whole");
    }

    #[test]
    fn a_cell_may_be_very_long() {
        let rows = [vec!["x".repeat(70_000), "7".to_owned()], vec!["y".to_owned(), "8".to_owned()]];
        let lines = table(&rows, &[Align::Left, Align::Left]);
        assert_eq!(lines.iter().map(String::len).collect::<Vec<_>>(), [70_003, 70_003]);
    }
}
