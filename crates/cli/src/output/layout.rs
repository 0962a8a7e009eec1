//! Fits lists and help into the width of a terminal.

use rcsim_report::table::{Align, display_width, pad};
use rcsim_report::wrap;

/// A text begins below its name if it would have fewer characters beside it.
const NARROWEST_TEXT: usize = 36;

/// Names with their texts beside them, or below them if there is no room.
pub(crate) fn two_columns(rows: &[(String, String)], indent: &str, width: usize) -> String {
    let column = rows.iter().map(|(name, _)| indent.len() + display_width(name) + 2).max().unwrap_or(0);
    let is_beside = column + NARROWEST_TEXT <= width;
    let lines = |(name, text): &(String, String)| {
        let name = format!("{indent}{name}");
        match is_beside {
            true => wrap(&(pad(&name, column, Align::Left) + text), width, &" ".repeat(column)),
            false => {
                [vec![name], wrap(&format!("{indent}    {text}"), width, &format!("{indent}    "))].concat()
            }
        }
    };
    rows.iter().flat_map(lines).map(|line| line + "\n").collect()
}

/// A wrapped sentence, with a line feed.
pub(crate) fn paragraph(text: &str, width: usize) -> String {
    wrap(text, width, "").join("\n") + "\n"
}
