//! Decodes files in UTF-8 and UTF-16, with or without a byte order mark.

/// The byte order mark, which is not part of the text.
pub const BYTE_ORDER_MARK: char = '\u{feff}';

/// Why bytes cannot be decoded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum NotText {
    /// An invalid UTF-8 byte, usually from an older encoding.
    #[error(
        "line {line} has the byte 0x{byte:02x}, which is not UTF-8; the file may be in an older encoding \
         such as Windows-1252: save it as UTF-8"
    )]
    ForeignByte {
        /// The line, from 1.
        line: usize,
        /// The byte.
        byte: u8,
    },
    /// Incomplete UTF-16.
    #[error("it begins as UTF-16, but the rest is not valid UTF-16; save it as UTF-8")]
    BrokenUtf16,
    /// UTF-32 is not supported.
    #[error("it is UTF-32; save it as UTF-8")]
    Utf32,
}

/// The text of a file, without its byte order mark.
///
/// # Errors
/// It is in another encoding than UTF-8 or UTF-16, or in none.
pub fn decode(bytes: &[u8]) -> Result<String, NotText> {
    let text = characters(bytes)?;
    // Old programs end lines with a carriage return alone.
    Ok(if text.contains('\n') { text } else { text.replace('\r', "\n") })
}

fn characters(bytes: &[u8]) -> Result<String, NotText> {
    match bytes {
        [0xff, 0xfe, 0, 0, ..] | [0, 0, 0xfe, 0xff, ..] => Err(NotText::Utf32),
        [0xff, 0xfe, rest @ ..] => utf16(rest, u16::from_le_bytes),
        [0xfe, 0xff, rest @ ..] => utf16(rest, u16::from_be_bytes),
        // Without a mark, the zeros reveal UTF-16: the first character is always below U+0100.
        [1..=255, 0, 1..=255, 0, ..] => utf16(bytes, u16::from_le_bytes),
        [0, 1..=255, 0, 1..=255, ..] => utf16(bytes, u16::from_be_bytes),
        _ => utf8(bytes),
    }
}

fn utf8(bytes: &[u8]) -> Result<String, NotText> {
    match std::str::from_utf8(bytes) {
        Ok(text) => Ok(without_mark(text).to_owned()),
        Err(error) => {
            let (good, rest) = bytes.split_at(error.valid_up_to());
            let line = 1 + good.iter().filter(|byte| **byte == b'\n').count();
            Err(NotText::ForeignByte { line, byte: rest[0] })
        }
    }
}

fn utf16(bytes: &[u8], unit: fn([u8; 2]) -> u16) -> Result<String, NotText> {
    let (pairs, rest) = bytes.as_chunks::<2>();
    if !rest.is_empty() {
        return Err(NotText::BrokenUtf16);
    }
    let units: Vec<u16> = pairs.iter().map(|pair| unit(*pair)).collect();
    String::from_utf16(&units).map_err(|_| NotText::BrokenUtf16)
}

/// A text without the byte order mark that it may begin with.
pub fn without_mark(text: &str) -> &str {
    text.strip_prefix(BYTE_ORDER_MARK).unwrap_or(text)
}

#[cfg(test)]
mod tests {
    use super::*;

    const TEXT: &str = "{ \"name\": \"größer 🦀\" }\r\n";

    fn encoded(mark: bool, bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
        let mark = mark.then_some(0xfeff);
        mark.into_iter().chain(TEXT.encode_utf16()).flat_map(bytes).collect()
    }

    #[test]
    fn a_file_is_the_same_text_however_it_was_saved() {
        let marked = format!("{BYTE_ORDER_MARK}{TEXT}");
        for bytes in [
            TEXT.as_bytes().to_vec(),
            marked.into_bytes(),
            encoded(true, u16::to_le_bytes),
            encoded(true, u16::to_be_bytes),
            encoded(false, u16::to_le_bytes),
            encoded(false, u16::to_be_bytes),
        ] {
            assert_eq!(decode(&bytes).as_deref(), Ok(TEXT), "{bytes:x?}");
        }
        assert_eq!(decode(b"").as_deref(), Ok(""));
        assert_eq!(decode(b"a: 1\rb: 2\r").as_deref(), Ok("a: 1\nb: 2\n"));
    }

    #[test]
    fn what_is_no_text_is_told_with_its_place() {
        assert_eq!(
            decode(b"{\n \"name\": \"gr\xf6\xdfer\""),
            Err(NotText::ForeignByte { line: 2, byte: 0xf6 })
        );
        let mut cut = encoded(true, u16::to_le_bytes);
        cut.pop();
        assert_eq!(decode(&cut), Err(NotText::BrokenUtf16));
        assert_eq!(decode(b"\xff\xfe\0\0{\0\0\0"), Err(NotText::Utf32));
    }
}
