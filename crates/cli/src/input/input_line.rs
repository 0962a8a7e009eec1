//! Reads one line of standard input, within a limit.

use std::io::{self, BufRead, Read};

/// The longest line, in bytes.
const LONGEST: usize = 16 << 20;

/// The next line with its line feed; `None` at the end of the input. Invalid UTF-8 is replaced.
///
/// # Errors
/// The input cannot be read, or the line is too long; then the rest of that line is still unread.
pub(crate) fn read(input: &mut impl BufRead) -> io::Result<Option<String>> {
    let mut line = Vec::new();
    input.take(LONGEST as u64).read_until(b'\n', &mut line)?;
    if line.len() == LONGEST && !line.ends_with(b"\n") {
        let why = format!("an input line exceeds the limit of {} MiB", LONGEST >> 20);
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, why));
    }
    Ok((!line.is_empty()).then(|| String::from_utf8_lossy(&line).into_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_endless_line_is_refused_and_invalid_bytes_do_not_end_the_input() {
        let mut input = io::BufReader::new(b"\xff\nq\n".chain(io::repeat(0)));
        assert_eq!(read(&mut input).ok(), Some(Some("\u{fffd}\n".to_owned())));
        assert_eq!(read(&mut input).ok(), Some(Some("q\n".to_owned())));
        assert_eq!(read(&mut input).map_err(|error| error.kind()), Err(io::ErrorKind::FileTooLarge));
    }
}
