//! Reads the files of sweeps and comparisons within limits: they may come from others, and may be links to endless devices.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

/// The longest line of a results file, in bytes. The first line of a comparison has all its scenarios.
const LONGEST_LINE: usize = 256 << 20;

/// The text of a definition or a scenario.
pub(crate) fn read_text(path: &Path) -> io::Result<String> {
    let bytes = rcsim_scenario::read_limited(File::open(path)?)?;
    String::from_utf8(bytes).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// The text of a comparison's results, which may have any number of lines.
pub(crate) fn read_results(path: &Path) -> io::Result<String> {
    read_open_results(&File::open(path)?)
}

/// The same for an open file. On Windows, only the handle that has locked a file can read it.
pub(crate) fn read_open_results(file: &File) -> io::Result<String> {
    let mut reader = BufReader::new(file);
    let mut text = String::new();
    let mut line = String::new();
    while read_line(&mut reader, &mut line)? > 0 {
        text.push_str(&line);
        line.clear();
    }
    Ok(text)
}

/// As [`BufRead::read_line`], but refuses a line that is too long.
pub(crate) fn read_line(reader: &mut impl BufRead, line: &mut String) -> io::Result<usize> {
    let mut bytes = Vec::new();
    let length = reader.take(LONGEST_LINE as u64).read_until(b'\n', &mut bytes)?;
    if length == LONGEST_LINE {
        let why = format!(
            "a line exceeds the limit of {} MiB, so rcsim did not write this file",
            LONGEST_LINE >> 20
        );
        return Err(io::Error::new(io::ErrorKind::FileTooLarge, why));
    }
    match str::from_utf8(&bytes) {
        Ok(text) => line.push_str(text),
        // A killed process may have stopped within a character. Readers drop a last line that has no line feed.
        Err(error) if error.error_len().is_none() => line.push_str(&String::from_utf8_lossy(&bytes)),
        Err(error) => return Err(io::Error::new(io::ErrorKind::InvalidData, error)),
    }
    Ok(length)
}
