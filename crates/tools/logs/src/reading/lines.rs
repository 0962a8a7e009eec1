//! The lines of a log, one at a time: logs of a year must not have to fit into memory.

use std::io::{self, BufRead};

use anstream::adapter::strip_str;

/// Longer lines are cut: no server writes such ones, but other files have them.
const LONGEST: usize = 1 << 20;

/// Reading ends at a line of this many bytes, because the source may be endless.
const ENDLESS: usize = 256 << 20;

/// Reads lines of text in UTF-8, with any line ends, without the colours of a terminal.
#[derive(Debug)]
pub(crate) struct Lines<R> {
    source: R,
    bytes: Vec<u8>,
    follows_cr: bool,
}

impl<R: BufRead> Lines<R> {
    /// Checks that the source is not compressed.
    ///
    /// # Errors
    /// The source cannot be read, or is compressed.
    pub(crate) fn new(mut source: R) -> io::Result<Lines<R>> {
        let start = source.fill_buf()?;
        let compressed = |with: &str| {
            let why = format!("it is compressed; unpack it first, with `{with}`");
            Err(io::Error::new(io::ErrorKind::InvalidData, why))
        };
        // A decoder may hand over only the three bytes in which it has looked for a byte order mark.
        match start {
            [0x1f, 0x8b, ..] => compressed("gunzip"),
            [0x28, 0xb5, 0x2f, ..] => compressed("unzstd"),
            [0xfd, b'7', b'z', ..] => compressed("unxz"),
            [b'B', b'Z', b'h', ..] => compressed("bunzip2"),
            _ => Ok(Lines { source, bytes: Vec::new(), follows_cr: false }),
        }
    }

    /// Puts the next line into `line`, without its end. Returns `false` at the end of the source.
    ///
    /// # Errors
    /// The source cannot be read.
    pub(crate) fn next_into(&mut self, line: &mut String) -> io::Result<bool> {
        line.clear();
        self.bytes.clear();
        if !self.read_line()? {
            return Ok(false);
        }
        // The check alone is much faster than the lossy conversion.
        match str::from_utf8(&self.bytes) {
            Ok(text) => line.push_str(text),
            Err(_) => line.push_str(&String::from_utf8_lossy(&self.bytes)),
        }
        if line.contains('\u{1b}') {
            *line = strip_str(line).to_string();
        }
        Ok(true)
    }

    /// Reads up to the next line end: LF, CRLF or CR. Returns `false` if the source has nothing left.
    fn read_line(&mut self) -> io::Result<bool> {
        loop {
            let (has_read, end) = self.read_bytes()?;
            let is_rest_of_crlf = self.follows_cr && self.bytes.is_empty() && end == Some(b'\n');
            self.follows_cr = end == Some(b'\r');
            if !is_rest_of_crlf {
                return Ok(has_read);
            }
        }
    }

    /// Returns whether anything was read, and the byte that ended the line.
    fn read_bytes(&mut self) -> io::Result<(bool, Option<u8>)> {
        let mut read = 0;
        while read <= ENDLESS {
            let buffer = self.source.fill_buf()?;
            if buffer.is_empty() {
                return Ok((!self.bytes.is_empty(), None));
            }
            let position = memchr::memchr2(b'\n', b'\r', buffer);
            let end = position.map(|position| buffer[position]);
            let length = position.unwrap_or(buffer.len());
            self.bytes.extend_from_slice(&buffer[..length.min(LONGEST - self.bytes.len())]);
            self.source.consume(length + usize::from(end.is_some()));
            if end.is_some() {
                return Ok((true, end));
            }
            read += length;
        }
        Err(endless_line())
    }
}

fn endless_line() -> io::Error {
    let why = format!(
        "a line has more than the limit of {} MiB; if log rotation left zero bytes in it, remove them with `tr -d '\\0'`",
        ENDLESS >> 20
    );
    io::Error::new(io::ErrorKind::FileTooLarge, why)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(bytes: &[u8]) -> Vec<String> {
        let mut lines = Lines::new(bytes).expect("it is text");
        let mut all = Vec::new();
        let mut line = String::new();
        while lines.next_into(&mut line).expect("it can be read") {
            all.push(line.clone());
        }
        all
    }

    #[test]
    fn any_line_end_counts_and_colours_do_not() {
        let text = "1:M größer\r\n\u{1b}[31mUnd Ċ\u{1b}[0m\rend";
        let expected = ["1:M größer", "Und Ċ", "end"];
        assert_eq!(lines(text.as_bytes()), expected);
    }

    #[test]
    fn a_long_line_is_cut_and_the_next_one_is_read() {
        let mut bytes = vec![b'x'; 3 * LONGEST];
        bytes.extend(b"\nnext\n");
        let lines = lines(&bytes);
        assert_eq!((lines[0].len(), lines[1].as_str(), lines.len()), (LONGEST, "next", 2));
    }

    #[test]
    fn a_compressed_file_is_refused_with_the_way_out() {
        let error = Lines::new(&[0x1f, 0x8b, 8, 0][..]).expect_err("it is compressed");
        assert!(error.to_string().contains("gunzip"), "{error}");
    }
}
