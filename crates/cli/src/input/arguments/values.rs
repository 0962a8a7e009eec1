//! Reads the values of options as people type them. All commands share these functions.

use std::convert::Infallible;
use std::path::PathBuf;

use rcsim_observe::event_names;
use rcsim_protocol::{Rule, Version};
use rcsim_scenario::{Span, alternatives, nearest, whole_path};

pub(super) fn seed(text: &str) -> Result<u64, String> {
    let digits = text.replace('_', "");
    let number = match digits.strip_prefix("0x").or_else(|| digits.strip_prefix("0X")) {
        Some(hex) if !hex.starts_with('+') => u64::from_str_radix(hex, 16),
        _ if digits.starts_with('+') => "".parse(),
        _ => digits.parse(),
    };
    number.map_err(|_| "a seed is a 64-bit number, decimal or with 0x, such as 7 or 0x51ed_270b".to_owned())
}

/// A name as the lists have it: in lower case, and with hyphens.
fn plain(name: &str) -> String {
    name.trim().to_ascii_lowercase().replace('_', "-")
}

pub(super) fn rule(name: &str) -> Result<Rule, String> {
    let unknown = || {
        let unknown = rcsim_scenario::unknown_rule(name);
        format!("{}; {}", unknown.message, unknown.help)
    };
    Rule::named(&plain(name)).ok_or_else(unknown)
}

pub(super) fn event(name: &str) -> Result<String, String> {
    let name = plain(name);
    let names = event_names();
    if names.contains(&name.as_str()) {
        return Ok(name);
    }
    Err(match nearest(&name, names.iter().copied()) {
        Some(near) => format!("there is no such event; did you mean {near}?"),
        None => "there is no such event; `rcsim list events --all` lists them".to_owned(),
    })
}

/// A version, with a warning if it only stands in for the release that was named.
pub(super) fn version(name: &str) -> Result<(Version, Option<String>), String> {
    let known =
        || format!("the simulated versions are {}", alternatives(Version::ALL.iter().map(|row| row.1)));
    let version = Version::typed_or_stand_in(name).ok_or_else(known)?;
    Ok((version, version.stand_in_warning()))
}

/// A finding such as `S11` or `L4 as EL-05`, with its codes in the case that reports use.
pub(super) fn finding(text: &str) -> Result<String, Infallible> {
    let codes = rcsim_runner::vocabulary();
    let code = |word: &str| {
        let word = word.strip_prefix("W-").or(word.strip_prefix("w-")).unwrap_or(word);
        let known =
            codes.findings.iter().chain((codes.weaknesses)()).find(|code| code.eq_ignore_ascii_case(word));
        known.map(|code| (*code).to_owned())
    };
    Ok(text
        .split(' ')
        .map(|word| code(word).unwrap_or_else(|| word.to_owned()))
        .collect::<Vec<_>>()
        .join(" "))
}

/// `PATH=VALUE`, with the whole path.
pub(super) fn assignment(text: &str) -> Result<(String, String), String> {
    let (path, value) = text.split_once('=').ok_or("expected PATH=VALUE, such as until=90s")?;
    let value = if path.ends_with(' ') { value.trim_start() } else { value };
    Ok((whole_path(path), value.to_owned()))
}

/// The values of one `--vary`. A comma within quotes or brackets belongs to its value.
pub(crate) fn listed_values(text: &str) -> Vec<String> {
    let mut depth = 0_usize;
    let mut is_quoted = false;
    let mut is_escaped = false;
    let separates = |letter: char| {
        match letter {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = is_quoted,
            '"' => is_quoted = !is_quoted,
            '[' | '{' if !is_quoted => depth += 1,
            ']' | '}' if !is_quoted => depth = depth.saturating_sub(1),
            _ => {}
        }
        letter == ',' && depth == 0 && !is_quoted
    };
    text.split(separates).map(|value| value.trim().to_owned()).collect()
}

/// A duration as in a scenario.
pub(super) fn span(text: &str) -> Result<Span, String> {
    text.parse().and_then(rcsim_scenario::limited_duration).map_err(|error| error.to_string())
}

/// A duration, or a number of milliseconds as in redis.conf.
pub(super) fn node_timeout(text: &str) -> Result<Span, String> {
    match text.parse() {
        Ok(100..) => span(&format!("{text}ms")),
        Ok(0..100_u64) | Err(_) => span(text),
    }
}

/// A duration, or a number of seconds.
pub(super) fn whole_seconds(text: &str) -> Result<u32, String> {
    let nanos = text.parse().map(Span::from_secs).or_else(|_| span(text))?.as_nanos();
    let seconds =
        u32::try_from(nanos / 1_000_000_000).ok().filter(|it| *it > 0 && nanos % 1_000_000_000 == 0);
    seconds.ok_or_else(|| "give a whole number of seconds, at least 1".to_owned())
}

/// Replaces `~/` by the home folder. A shell does not do that behind `=` or a comma.
pub(super) fn with_home(path: PathBuf) -> PathBuf {
    match (path.strip_prefix("~"), std::env::home_dir()) {
        (Ok(rest), Some(home)) => home.join(rest),
        _ => path,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn seeds_are_decimal_or_hexadecimal_with_underscores() {
        assert_eq!(seed("1_000"), Ok(1000));
        assert_eq!(seed("0x51ed_270b"), Ok(0x51ed_270b));
        assert_eq!(seed("18446744073709551615"), Ok(u64::MAX));
        for text in ["", "-1", "+1", "0x", "0x+1", "18446744073709551616", "seven"] {
            assert!(seed(text).is_err(), "{text}");
        }
    }

    #[test]
    fn the_values_of_a_comparison_may_be_lists_and_objects() {
        assert_eq!(listed_values("1s, 2 s,"), ["1s", "2 s", ""]);
        let values = [r#"["n1","n2"]"#, r#""a,\"b""#, r#"{ "x": "}", "y": 1 }"#];
        assert_eq!(listed_values(&values.join(",")), values);
    }

    #[test]
    fn names_and_times_are_read_in_their_usual_spellings() {
        assert_eq!(
            (rule("One_Vote_Per_Epoch"), event("Vote_Denied")),
            (rule("one-vote-per-epoch"), Ok("vote-denied".into()))
        );
        assert_eq!(finding("l4 as w-el-05").as_deref(), Ok("L4 as EL-05"));
        assert_eq!(["15000", "15 s"].map(node_timeout), [Ok(Span::from_secs(15)), Ok(Span::from_secs(15))]);
        assert!(node_timeout("15").is_err() && whole_seconds("1.5s").is_err());
        assert_eq!(["120", "2m"].map(whole_seconds), [Ok(120), Ok(120)]);
    }
}
