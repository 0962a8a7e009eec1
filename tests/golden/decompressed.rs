//! Makes RDB data comparable with a real server's, which compresses the same strings to other bytes.

use rcsim_formats::rdb::expand;

/// A snapshot or a DUMP payload as it is with `rdbcompression no`, but without its checksum.
///
/// A compressed string is recognised by its marker, and by expanding to exactly the length that it announces.
pub(crate) fn decompressed(data: &[u8]) -> Vec<u8> {
    let mut plain = Vec::new();
    let mut rest = &data[..data.len().saturating_sub(8)];
    while let Some((&byte, after)) = rest.split_first() {
        let string = if byte == 0xc3 { compressed_string(after) } else { None };
        let (bytes, after) = string.unwrap_or((vec![byte], after));
        plain.extend(bytes);
        rest = after;
    }
    plain
}

/// The string after a marker, with its encoded length in front, and the bytes after it.
fn compressed_string(bytes: &[u8]) -> Option<(Vec<u8>, &[u8])> {
    let (packed_length, from_length) = length(bytes)?;
    let (plain_length, from_data) = length(from_length)?;
    let (packed, rest) = from_data.split_at_checked(packed_length)?;
    let string = expand(packed, plain_length).filter(|string| !string.is_empty())?;
    Some(([&from_length[..from_length.len() - from_data.len()], &string].concat(), rest))
}

fn length(bytes: &[u8]) -> Option<(usize, &[u8])> {
    match *bytes {
        [short @ 0..0x40, ..] => Some((short.into(), &bytes[1..])),
        [high @ 0x40..0x80, low, ..] => Some((u16::from_be_bytes([high & 0x3f, low]).into(), &bytes[2..])),
        [0x80, a, b, c, d, ..] => Some((u32::from_be_bytes([a, b, c, d]) as usize, &bytes[5..])),
        _ => None,
    }
}
