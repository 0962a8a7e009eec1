//! Shortens commands and replies, so that a request takes a few hundred bytes of the record, whatever its size.

use std::sync::Arc;

use rcsim_observe::request::CUT_MARK;
use rcsim_protocol::key_hash::digest;
use rcsim_protocol::{Command, Reply};

/// In bytes. A key is mostly shorter, and a value that is cut keeps less.
const LONGEST_KEY: usize = 200;
const LONGEST_VALUE: usize = 80;
/// A command or a reply ends with the first part that takes it beyond this many bytes.
const ROOM: usize = 240;

/// The beginning of a command, with a bit for each of its words that is a key.
pub(super) fn of_command(command: &Command) -> (Command, u32) {
    let key_words = rcsim_node::key_words_of(command);
    if command.resp_len() <= 2 * LONGEST_VALUE as u64 {
        return (command.clone(), key_words);
    }
    let mut kept = Vec::new();
    let mut bytes = 0;
    for (index, whole) in (0..u32::BITS - 1).zip(command.words()) {
        let mut word = cut(whole, if key_words >> index & 1 == 1 { LONGEST_KEY } else { LONGEST_VALUE });
        // The scripts of a library often begin alike.
        if index == 1 && word != whole && (command.is(0, "EVAL") || command.is(0, "EVAL_RO")) {
            word.extend(format!(" (digest {:08x})", digest(whole) as u32).bytes());
        }
        bytes += word.len();
        kept.push(word);
        if bytes > ROOM {
            break;
        }
    }
    let key_words = key_words & !(u32::MAX << kept.len());
    kept.extend((kept.len() < command.len()).then(|| CUT_MARK.into()));
    (Command::new(kept), key_words)
}

pub(super) fn of_key(key: &Arc<[u8]>) -> Arc<[u8]> {
    if key.len() <= LONGEST_KEY { key.clone() } else { cut(key, LONGEST_KEY).into() }
}

pub(super) fn of_reply(reply: &Reply) -> Reply {
    within(reply, &mut { ROOM })
}

fn within(reply: &Reply, room: &mut usize) -> Reply {
    *room = room.saturating_sub(size_of::<Reply>());
    let text = |text: &str, most| String::from_utf8_lossy(&cut(text.as_bytes(), most)).into_owned();
    match reply {
        Reply::Bulk(bytes) => {
            *room = room.saturating_sub(bytes.len().min(LONGEST_VALUE));
            Reply::Bulk(cut(bytes, LONGEST_VALUE))
        }
        Reply::Verbatim(all) => Reply::verbatim(text(all, LONGEST_VALUE)),
        Reply::Simple(all) if all.len() > ROOM => Reply::simple(text(all, ROOM)),
        Reply::Error(all) if all.len() > ROOM => Reply::error(text(all, ROOM)),
        Reply::Array(items) => Reply::Array(first_items(&mut items.iter(), room)),
        Reply::Set(items) => Reply::Set(first_items(&mut items.iter(), room)),
        Reply::Push(items) => Reply::Push(first_items(&mut items.iter(), room)),
        // A simulated node makes a map even for a client that gets it as a flat list.
        Reply::Map(pairs) => {
            Reply::Array(first_items(&mut pairs.iter().flat_map(|(key, value)| [key, value]), room))
        }
        _ => reply.clone(),
    }
}

fn first_items(items: &mut dyn Iterator<Item = &Reply>, room: &mut usize) -> Vec<Reply> {
    let mut kept = Vec::new();
    for item in items {
        if *room == 0 {
            kept.push(Reply::simple(CUT_MARK));
            break;
        }
        kept.push(within(item, room));
    }
    kept.shrink_to_fit();
    kept
}

fn cut(bytes: &[u8], most: usize) -> Vec<u8> {
    if bytes.len() <= most {
        return bytes.to_vec();
    }
    // The cut must not fall inside a UTF-8 character.
    let end = (most - 3..=most).rfind(|at| bytes[*at] & 0xC0 != 0x80).unwrap_or(most);
    [&bytes[..end], CUT_MARK.as_bytes()].concat()
}
