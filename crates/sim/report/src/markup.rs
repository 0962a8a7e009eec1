//! What pages share: their frame, text from users inside HTML, and colours.

use crate::escape::in_line;
use crate::secrets::outgoing;

/// The colours of all pages as CSS variables, for light and dark screens.
pub const COLORS: &str = include_str!("colors.css");

/// If a page forgets to escape a text, that can still neither run a script nor load anything.
const POLICY: &str = "default-src 'none'; style-src 'unsafe-inline'; base-uri 'none'; form-action 'none'";

/// A whole page that loads nothing and runs no script. `title` is plain text, `style` is CSS that may use [`COLORS`],
/// and `content` is HTML.
pub fn document(title: &str, style: &str, content: &str) -> String {
    format!(
        "{}<title>{}</title>\n<style>\n{COLORS}{style}</style>\n</head>\n\
         <body>\n<main>\n{content}</main>\n</body>\n</html>\n",
        beginning(),
        text(title)
    )
}

/// The text with which every [`document`] begins.
pub fn beginning() -> String {
    format!(
        "<!doctype html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n\
         <meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n\
         <meta http-equiv=\"Content-Security-Policy\" content=\"{POLICY}\">\n"
    )
}

/// Text for an element or a quoted attribute of HTML. Control characters are [escaped](crate::escape), and secrets
/// are masked.
pub fn text(text: &str) -> String {
    let mut escaped = String::with_capacity(text.len() + 8);
    for letter in in_line(&outgoing::text(text)).chars() {
        match letter {
            '&' => escaped.push_str("&amp;"),
            '<' => escaped.push_str("&lt;"),
            '>' => escaped.push_str("&gt;"),
            '"' => escaped.push_str("&quot;"),
            '\'' => escaped.push_str("&#39;"),
            letter => escaped.push(letter),
        }
    }
    escaped
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_document_has_its_policy_before_any_text_from_users() {
        let page = document("</title>", "", "");
        let (head, _) = page.split_once("<title>&lt;/title&gt;</title>").expect("the title is escaped");
        assert!(head.contains("\"Content-Security-Policy\" content=\"default-src 'none';"), "{head}");
    }

    #[test]
    fn text_ends_neither_its_element_nor_its_attribute() {
        assert_eq!(text("<b title=\"x\">'&'\u{202e}"), r"&lt;b title=&quot;x&quot;&gt;&#39;&amp;&#39;\u202e");
    }

    #[test]
    fn text_can_be_read_on_all_grounds() {
        let (light, dark) = COLORS.split_once("@media").expect("colours for light and dark");
        for scheme in [light, dark] {
            let color = |name: &str| {
                let value = scheme.split(&format!("--{name}: #")).nth(1).expect("a colour");
                let digits: String = value.chars().take_while(char::is_ascii_hexdigit).collect();
                let wide =
                    if digits.len() == 3 { digits.chars().flat_map(|it| [it, it]).collect() } else { digits };
                luminance(u32::from_str_radix(&wide, 16).expect("a colour has hexadecimal digits"))
            };
            let shards = (0..8).map(|shard| format!("s{shard}"));
            let inks = ["ink", "soft", "accent", "good", "warn", "bad", "fault"].map(str::to_owned);
            for ink in inks.into_iter().chain(shards) {
                for ground in ["card", "paper"] {
                    let one = color(&ink);
                    let other = color(ground);
                    let contrast = (one.max(other) + 0.05) / (one.min(other) + 0.05);
                    // WCAG 2.2, 1.4.3, level AA.
                    assert!(contrast >= 4.5, "--{ink} on --{ground}: {contrast:.2}");
                }
            }
        }
    }

    /// The relative luminance of WCAG 2.2.
    #[allow(
        clippy::disallowed_methods,
        reason = "platforms differ in the last bit of a power, which no contrast here depends on"
    )]
    fn luminance(color: u32) -> f64 {
        let part = |shift: u32| {
            let value = f64::from(color >> shift & 0xff) / 255.0;
            if value <= 0.04045 { value / 12.92 } else { ((value + 0.055) / 1.055).powf(2.4) }
        };
        0.2126 * part(16) + 0.7152 * part(8) + 0.0722 * part(0)
    }
}
