//! Turns events, outputs and replies into items that can be matched with those of another run.

use rcsim_observe::binaries::Exchange;
use rcsim_observe::{Names, Record, Summary};
use rcsim_protocol::Reply;
use rcsim_protocol::bus::MessageKind;
use rcsim_protocol::passwords::may_have_password;
use rcsim_report::ndjson::record_to_json;
use rcsim_runner::{Act, ServerOutput};

use super::replies::{gist, name_of};

/// The fields of events that any shift of timing changes.
const MEASURES: [&str; 10] =
    ["_ms", "_s", "offset", "bytes", "size", "keys", "received", "digest", "checksum", "cut"];

/// What it means if the other run has no such item.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Weight {
    /// The runs take different courses.
    Course,
    /// They differ, but no server or simulated client notices.
    Remark,
    /// The same as `Course`, but only until the timing differs, because jitter regroups and reorders data.
    Data,
    /// Nothing: a server picks the receivers and the gossip of its heartbeats at random.
    Heartbeat,
}

/// One thing that happened in a run.
#[derive(Clone, Debug)]
pub(super) struct Item {
    pub(super) at_ns: i64,
    pub(super) node: String,
    pub(super) weight: Weight,
    /// Its kind, in words that are the same in every run: `fsync of nodes.conf`.
    pub(super) subject: String,
    /// The details that jitter does not change.
    pub(super) key: String,
    /// The remaining details.
    pub(super) rest: String,
    /// A clause that follows the node's name.
    pub(super) text: String,
}

impl Item {
    pub(super) fn of_event(record: &Record, run: &Summary, names: &mut Names) -> Item {
        let mut key = String::new();
        let mut rest = String::new();
        for (name, value) in record_to_json(record, run).as_object().into_iter().flatten() {
            let part = if MEASURES.iter().any(|it| name.ends_with(it)) { &mut rest } else { &mut key };
            part.extend([value.to_string(), " ".to_owned()]);
        }
        names.now_ns = Some(record.at_ns);
        let said = rcsim_report::sentence(&record.event, names, &run.faults);
        let why = if said.why.is_empty() { String::new() } else { format!(": {}", said.why) };
        let text = said.predicate(said.subjects.len() > 1) + &why;
        let node = record.place.map_or_else(|| said.subjects.join(", "), |place| run.names.place(place));
        let subject = format!("event {}", record.event.name());
        Item { at_ns: record.at_ns as i64, node, weight: Weight::Course, subject, key, rest, text }
    }

    /// The reply by its time and its error code; `replies` compares the contents.
    pub(super) fn of_exchange(exchange: &Exchange) -> Option<Item> {
        let (at_ns, reply) = exchange.reply.as_ref()?;
        let name = name_of(&exchange.command);
        let key = gist(reply);
        let node = exchange.node.clone();
        let subject = format!("reply to {name}");
        let text = format!("replies to {name}: {key}");
        Some(Item {
            at_ns: *at_ns as i64,
            node,
            weight: Weight::Remark,
            subject,
            key,
            rest: String::new(),
            text,
        })
    }

    /// `None` for a part of the log that is no message, such as the logo.
    pub(super) fn of_output(output: &ServerOutput, run: &Summary) -> Option<Item> {
        let mut key = String::new();
        let mut rest = String::new();
        let mut quote = |bytes: &[u8]| {
            key = bytes.escape_ascii().to_string();
            match may_have_password(&String::from_utf8_lossy(bytes)) {
                true => format!("{} bytes that may hold a password", bytes.len()),
                false => key.replace("\\r\\n", " "),
            }
        };
        let (weight, subject, text) = match &output.act {
            Act::Log(bytes) => {
                let line = String::from_utf8_lossy(bytes);
                let message = message_of(line.lines().next()?)?;
                (
                    Weight::Remark,
                    format!("log line \"{}\"", without_numbers(message)),
                    format!("logs: {message}"),
                )
            }
            Act::Packet { kind, to, length, digest, new_claim } => {
                (key, rest) = (format!("{to} {new_claim:?}"), digest.to_string());
                let name = kind.map_or("unknown".to_owned(), |kind| kind.name().to_ascii_uppercase());
                let text = format!("sends {name} to {to}, {length} bytes");
                match (kind, new_claim) {
                    (_, Some((epoch, _))) => {
                        let subject = "announcement of a role, an epoch or slots".to_owned();
                        (Weight::Course, subject, format!("{text}, with a new claim in config epoch {epoch}"))
                    }
                    (Some(MessageKind::Ping | MessageKind::Pong), _) => (Weight::Heartbeat, name, text),
                    _ => (Weight::Course, format!("{name} packet"), text),
                }
            }
            Act::Send(to, _, bytes) => (
                Weight::Data,
                "data for another server".to_owned(),
                format!("sends to {to}: {}", quote(bytes)),
            ),
            Act::Reply(reply) => {
                let text =
                    if describes_build(reply) { "its statistics".to_owned() } else { reply.to_string() };
                (Weight::Data, "reply to a client".to_owned(), format!("replies: {}", quote(text.as_bytes())))
            }
            Act::Close => (Weight::Data, "end of a connection".to_owned(), "closes a connection".to_owned()),
            Act::Write(path, bytes) => (
                Weight::Data,
                format!("write to {}", without_numbers(path)),
                format!("writes to {path}: {}", quote(bytes)),
            ),
            Act::File(call, path) => (
                Weight::Course,
                format!("{call} of {}", without_numbers(path)),
                format!("calls {call} on {path}"),
            ),
        };
        Some(Item {
            at_ns: output.at_ns,
            node: run.names.place(output.place),
            weight,
            subject,
            key,
            rest,
            text,
        })
    }
}

/// Whether it is the text of INFO or CLIENT LIST, which have the sizes of buffers and structs.
pub(super) fn describes_build(reply: &Reply) -> bool {
    let text = reply.to_string();
    text.starts_with("# ") || text.contains(" tot-mem=")
}

/// The message of a line such as `7:M 01 Jan 2024 00:00:00.000 * Ready`.
fn message_of(line: &str) -> Option<&str> {
    line.split_once(':')?.0.parse::<u32>().ok()?;
    line.splitn(7, ' ').nth(6)
}

/// Has `#` for each word with a digit. Logs are full of sizes, addresses and commit hashes.
fn without_numbers(text: &str) -> String {
    let is_gap = |letter: char| !letter.is_ascii_alphanumeric();
    let mask = |part| match str::contains(part, |letter: char| letter.is_ascii_digit()) {
        true => ["#", part.trim_start_matches(|letter| !is_gap(letter))],
        false => [part, ""],
    };
    text.split_inclusive(is_gap).flat_map(mask).collect()
}
