//! Turns the bytes of a user's file into text: UTF-8, or UTF-16 with a byte order mark.

use std::io::Read;

use encoding_rs_io::DecodeReaderBytesBuilder;

const ZERO_BYTES: &str = "its first line has zero bytes, so it is not UTF-8; if it is UTF-16 without a byte order mark, \
                          convert it with `iconv -f UTF-16LE -t UTF-8`, or with UTF-16BE";

/// The source in UTF-8, without its byte order mark. Invalid bytes stay, so that the caller can name or replace them.
pub(crate) fn decoding(source: impl Read) -> impl Read {
    DecodeReaderBytesBuilder::new().utf8_passthru(true).strip_bom(true).build(source)
}

/// The text of a file, or the reason why it is none.
pub(crate) fn exact(bytes: &[u8]) -> Result<String, String> {
    String::from_utf8(decoded(bytes)?).map(with_line_feeds).map_err(|error| {
        let (valid, rest) = error.as_bytes().split_at(error.utf8_error().valid_up_to());
        let line = 1 + valid.iter().filter(|byte| **byte == b'\n').count();
        format!(
            "line {line} has the byte 0x{:02x}, which is not UTF-8; the file may be in an older encoding such as \
             Windows-1252: save it as UTF-8",
            rest[0]
        )
    })
}

/// Like [`exact`], but replaces the bytes that are not UTF-8.
pub(crate) fn lossy(bytes: &[u8]) -> Result<String, String> {
    Ok(with_line_feeds(String::from_utf8_lossy(&decoded(bytes)?).into_owned()))
}

fn decoded(bytes: &[u8]) -> Result<Vec<u8>, String> {
    let mut utf8 = Vec::new();
    decoding(bytes).read_to_end(&mut utf8).expect("bytes in memory can be read");
    // Zero bytes are valid UTF-8, but the reader's error about them would not name the cause.
    let mut first_line = utf8.iter().take_while(|byte| **byte != b'\n');
    if first_line.any(|byte| *byte == 0) { Err(ZERO_BYTES.to_owned()) } else { Ok(utf8) }
}

/// Old programs end lines with a carriage return alone.
fn with_line_feeds(text: String) -> String {
    if text.contains('\n') { text } else { text.replace('\r', "\n") }
}
