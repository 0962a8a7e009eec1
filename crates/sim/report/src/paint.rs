//! Styles for text: the report marks the kind of text, and the caller decides about colours.
//!
//! Colour never carries information alone: every styled text also has a symbol or a word.

/// The kind of a piece of text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Style {
    /// Section titles and names of options.
    Heading,
    /// Less important text: times, reasons, counts.
    Dim,
    /// A fault.
    Fault,
    /// An improvement.
    Up,
    /// A deterioration.
    Down,
    /// A violation or a bad verdict.
    Bad,
    /// A satisfied expectation or a good verdict.
    Good,
    /// An undecided result.
    Doubt,
}

/// Applies a style to text.
pub trait Paint {
    /// Returns the styled text, without changing its content.
    fn paint(&self, style: Style, text: &str) -> String;
}

/// No styles.
#[derive(Clone, Copy, Debug, Default)]
pub struct Plain;

impl Paint for Plain {
    fn paint(&self, _style: Style, text: &str) -> String {
        text.to_owned()
    }
}
