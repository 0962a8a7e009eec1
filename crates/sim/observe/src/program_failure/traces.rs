//! Reads the exceptions of Python, JavaScript and Java, and the panics of Go and Rust.

use super::{ProgramFailure, indentation, trimmed};

const TRACEBACK: &str = "Traceback (most recent call last):";
/// Parts of the frames that are not in the user's code.
const LIBRARIES: &[&str] = &[
    "-packages/",
    "/lib/python",
    "/Lib/",
    "<frozen ",
    "node_modules/",
    "node:",
    "/pkg/mod/",
    "/src/runtime/",
    "/src/testing/",
    "java.base/",
    "org.junit.",
    "org.assertj.",
    "redis.clients.",
    "io.lettuce.",
    "org.redisson.",
];

/// The last exception or panic.
pub(super) fn last_in(lines: &[&str]) -> Option<ProgramFailure> {
    // An exception that is indented further is a part of another one.
    let depth = lines.iter().filter(|it| thrown(it).is_some()).map(|it| indentation(it)).min();
    let python = python(lines);
    let from = python.as_ref().map_or(0, |it| it.span.end);
    let other = (from..lines.len()).rev().find_map(|at| {
        let line = lines[at];
        let message = if Some(indentation(line)) == depth { thrown(line) } else { None };
        let panic = (line.starts_with("panic: ") || line.starts_with("fatal error: ")).then_some(line);
        rust(lines, at).or_else(|| Some(with_frames(message.or(panic)?, lines, at)))
    });
    other.or(python)
}

/// The last line that reports an `AssertionError`, also after words such as "Unhandled rejection".
pub(super) fn last_assertion_in(lines: &[&str]) -> Option<ProgramFailure> {
    (0..lines.len()).rev().find_map(|at| {
        let message = &lines[at][lines[at].find("AssertionError")?..];
        exception_at_start(message).map(|_| with_frames(message, lines, at))
    })
}

/// The class in `a.SomeError: text`, `SomeError [CODE]: text` or `SomeError`.
pub(super) fn exception_at_start(line: &str) -> Option<&str> {
    let end = line.find(|it: char| !it.is_alphanumeric() && !"._$".contains(it)).unwrap_or(line.len());
    let (name, rest) = line.split_at(end);
    let is_class = name.rsplit('.').next()?.starts_with(char::is_uppercase)
        && ["Error", "Exception", "ComparisonFailure", "ErrorReply"].iter().any(|it| name.ends_with(it));
    (is_class && (rest.is_empty() || rest.starts_with(':') || rest.starts_with(" ["))).then_some(name)
}

pub(super) fn is_own(frame: &str) -> bool {
    let frame = with_slashes(frame);
    !LIBRARIES.iter().any(|it| frame.contains(it))
}

/// The `file:line` at the start of a text.
pub(super) fn place_at_start(text: &str) -> Option<String> {
    let text = with_slashes(text.trim_start().trim_start_matches("file://"));
    let is_drive = |at: usize| at <= "/C".len() && text[at..].starts_with(":/");
    let (colon, _) = text.match_indices(':').find(|(at, _)| !is_drive(*at))?;
    let file = &text[..colon];
    let rest = &text[colon + 1..];
    let number: u32 = rest.split([':', ')', ' ']).next()?.parse().ok()?;
    file.contains(['.', '/', '[']).then(|| format!("{file}:{number}"))
}

/// The place of the first frame in the user's code, or else of the first frame.
pub(super) fn place_among(frames: &[&str]) -> Option<String> {
    let place = |frame: &&str| match frame.trim() {
        frame if frame.contains('(') => place_at_start(frame.split_once('(')?.1),
        frame if frame.starts_with('❯') => place_at_start(frame.rsplit(' ').next()?),
        frame => place_at_start(frame.trim_start_matches("at ").trim_start_matches("async ")),
    };
    frames.iter().filter(|it| is_own(it)).chain(frames).find_map(place)
}

/// A message in the line `at`, with the innermost frame first below it.
pub(super) fn with_frames(message: &str, lines: &[&str], at: usize) -> ProgramFailure {
    let is_frame = |line: &&str| {
        ["at ", "❯ "].iter().any(|it| line.trim_start().starts_with(it))
            || line.starts_with('\t') && line.contains(".go:")
            || line.ends_with(')') && line.contains(".java:")
    };
    let below = &lines[at + 1..];
    let text = below[..below.iter().position(is_frame).unwrap_or(0)].iter().copied();
    let causes = below.iter().copied().filter(|it| it.starts_with("Caused by: ") || it.contains("[cause]: "));
    // Node.js prints the place, the source line, a caret and an empty line first, and its version last.
    let caret = (at.saturating_sub(3)..at).find(|it| lines[*it].trim_start().starts_with('^'));
    let start = caret.map_or(at, |caret| caret.saturating_sub(2));
    let length =
        below.iter().rposition(|it| is_frame(it) || it.starts_with("Node.js v")).map_or(0, |it| it + 1);
    ProgramFailure {
        place: place_among(&Vec::from_iter(below.iter().copied().filter(is_frame))),
        details: trimmed(&mut text.take_while(|it| !it.starts_with("goroutine ")).chain(causes)),
        span: start..at + 1 + length,
        ..ProgramFailure::saying(message)
    }
}

/// A finding is named after its file, and must have the same name on Windows.
fn with_slashes(path: &str) -> String {
    path.replace('\\', "/")
}

/// The line from the exception's class on, if it reports one.
fn thrown(line: &str) -> Option<&str> {
    let line = line.trim_start().trim_start_matches("=> ");
    if let Some(rest) = line.strip_prefix("Exception in thread \"") {
        return Some(rest.split_once("\" ")?.1);
    }
    // Node.js puts an error without a stack between brackets.
    let line =
        line.strip_prefix('[').and_then(|it| it.trim_end_matches(" {").strip_suffix(']')).unwrap_or(line);
    exception_at_start(line).map(|_| line)
}

fn python(lines: &[&str]) -> Option<ProgramFailure> {
    let start_before = |end: usize| lines[..end].iter().rposition(|line| *line == TRACEBACK);
    let mut start = start_before(lines.len())?;
    // Destructors fail while the interpreter exits, after the exception that counts.
    while start > 0 && lines[start - 1].starts_with("Exception ignored") {
        start = start_before(start)?;
    }
    let at = (start + 1..lines.len()).find(|at| !lines[*at].is_empty() && indentation(lines[*at]) == 0)?;
    let frames = (start..at).rev().filter(|at| lines[*at].starts_with("  File \""));
    let frame = frames.clone().filter(|at| is_own(lines[*at])).chain(frames).next();
    let place = frame.and_then(|at| {
        let (file, rest) = lines[at].split_once('"')?.1.split_once("\", line ")?;
        Some(format!("{}:{}", with_slashes(file), rest.split(',').next()?))
    });
    let source = frame.map(|at| lines[at + 1]).filter(|line| indentation(line) > 2);
    while start >= 2
        && lines[start - 2].contains("above exception")
        && let Some(cause) = start_before(start)
    {
        start = cause;
    }
    // What follows may be the rest of the message, or other output, and so stays outside of the span.
    let details = trimmed(&mut source.into_iter());
    Some(ProgramFailure { place, details, span: start..at + 1, ..ProgramFailure::saying(lines[at]) })
}

pub(super) fn rust(lines: &[&str], at: usize) -> Option<ProgramFailure> {
    // nextest indents what a test has printed.
    let place =
        place_at_start(lines[at].trim_start().strip_prefix("thread '")?.split_once(" panicked at ")?.1);
    let is_text = |it: &&str| !it.is_empty() && !it.starts_with("note: ") && *it != "stack backtrace:";
    let mut details = trimmed(&mut lines[at + 1..].iter().map(|it| it.trim_start()).take_while(is_text));
    let span = at..at + 1 + details.len();
    let message = if details.is_empty() { lines[at].to_owned() } else { details.remove(0) };
    Some(ProgramFailure { place, details, span, ..ProgramFailure::saying(&message) })
}
