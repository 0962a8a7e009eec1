//! Transcripts of real servers: commands, replies, and the nodes involved.

use rcsim_protocol::resp::ReplyDecoder;
use rcsim_protocol::resp::line::command_of_line;
use rcsim_protocol::{Command, Reply, RespVersion};

use crate::repository::read;

/// A party of a transcript: its port there, its id there, its name here.
pub(crate) type CastMember = (u16, &'static str, &'static str);

/// Where transcripts 01 to 11 were taken. The last two nodes came later.
pub(crate) const CAST: [CastMember; 8] = [
    (22200, "0f03f9c596ba1f75e1751f03c7e37be47e7b2489", "n1"),
    (22201, "9d035995dd9bb4c54510b081e05a8f91debe8316", "n2"),
    (22202, "cad1970e2f35da1169fe24015193b508a2f916c1", "n3"),
    (22203, "16432c20416b146024e764ef5a54e2bfe6b9afb2", "n5"),
    (22204, "38c234a94f92b9d33fabd4b7fe0d84c900b4c353", "n6"),
    (22205, "ab0d615b76d59baab3643d2864bc3016a9e2d1bf", "n4"),
    (22206, "4cb0da76efe03a32f411536011148f4fb5aec017", "e1"),
    (22207, "b74a9e3f5e502043c409699dbb385980b02409aa", "e2"),
];

/// One piece of a transcript.
#[derive(Clone, Debug)]
pub(crate) enum TranscriptPiece {
    /// `# ...`
    Remark(String),
    /// `> COMMAND` on an open connection, and the reply as it went over the wire.
    Wire { command: String, reply: Reply },
    /// `[who]> COMMAND`: the same, at the node with this port.
    At { port: u16, command: String, reply: Reply },
    /// `$ ...`: something typed into a shell, and what it printed.
    Shell { line: String, output: RecordedOutput },
}

/// What a shell command printed, and its exit status if that is known.
#[derive(Clone, Debug)]
pub(crate) struct RecordedOutput {
    pub(crate) text: String,
    pub(crate) status: Option<i32>,
}

impl TranscriptPiece {
    /// Whether it is a remark that begins so.
    pub(crate) fn is_remark(&self, beginning: &str) -> bool {
        matches!(self, TranscriptPiece::Remark(text) if text.starts_with(beginning))
    }

    /// Whether this was typed into a shell, among other words.
    pub(crate) fn asks_for(&self, words: &str) -> bool {
        matches!(self, TranscriptPiece::Shell { line, .. } if line.contains(words))
    }
}

/// The pieces of a transcript of this repository, by the name of its file.
pub(crate) fn transcript(name: &str) -> Vec<TranscriptPiece> {
    pieces(&read(&format!("tests/data/golden/{name}.txt")))
}

/// All pieces of a transcript, in order.
fn pieces(transcript: &str) -> Vec<TranscriptPiece> {
    let mut pieces = Vec::new();
    let mut lines = transcript.lines();
    while let Some(line) = lines.next() {
        if let Some(command) = line.strip_prefix("> ") {
            let reply = reply_in(lines.next().expect("a command has a reply"));
            pieces.push(TranscriptPiece::Wire { command: command.to_owned(), reply });
        } else if let Some((port, command)) = addressed(line) {
            let reply = reply_in(lines.next().expect("a command has a reply"));
            pieces.push(TranscriptPiece::At { port, command: command.to_owned(), reply });
        } else if let Some(line) = line.strip_prefix("$ ") {
            let output = output_of(&mut lines, line.contains("[pty"));
            pieces.push(TranscriptPiece::Shell { line: line.to_owned(), output });
        } else if line.starts_with('#') {
            pieces.push(TranscriptPiece::Remark(line.to_owned()));
        }
    }
    pieces
}

/// `[31000]> COMMAND`.
fn addressed(line: &str) -> Option<(u16, &str)> {
    let (port, command) = line.strip_prefix('[')?.split_once("]> ")?;
    Some((port.parse().ok()?, command))
}

/// The reply in a quoted string.
fn reply_in(quoted: &str) -> Reply {
    let mut decoder = ReplyDecoder::default();
    decoder.feed(&unquoted(quoted));
    let reply = decoder.decode().unwrap_or_else(|error| panic!("{quoted}: {error}"));
    assert!(decoder.is_empty(), "{quoted}: something follows the reply");
    reply.expect("the reply is whole")
}

/// The lines up to the exit status. A session in a terminal may end with two empty lines, and no status.
fn output_of<'a>(lines: &mut impl Iterator<Item = &'a str>, is_session: bool) -> RecordedOutput {
    let mut output: Vec<&str> = Vec::new();
    for line in lines {
        if let Some(status) = line.strip_prefix("[exit ").and_then(|rest| rest.strip_suffix(']')) {
            let status = Some(status.parse().expect("a number"));
            return RecordedOutput { text: output.join("\n"), status };
        } else if is_session && line.is_empty() && output.last().is_some_and(|last| last.is_empty()) {
            break;
        }
        output.push(line);
    }
    RecordedOutput { text: output.join("\n").trim_end().to_owned(), status: None }
}

/// What went over open connections, each command with its reply; remarks have none.
pub(crate) fn exchanges(transcript: &str) -> Vec<(String, Option<Reply>)> {
    let exchange = |piece| match piece {
        TranscriptPiece::Remark(remark) => Some((remark, None)),
        TranscriptPiece::Wire { command, reply } => Some((command, Some(reply))),
        TranscriptPiece::At { .. } | TranscriptPiece::Shell { .. } => None,
    };
    pieces(transcript).into_iter().filter_map(exchange).collect()
}

/// What a command line printed, without the descriptions if it asks for help: those are rcsim's own.
pub(crate) fn without_descriptions(line: &str, printed: &str) -> String {
    let lines: Vec<&str> = if line.ends_with("CLUSTER HELP") {
        let unnumbered = printed.lines().map(|line| line.split_once(") ").map_or(line, |(_, text)| text));
        unnumbered.filter(|text| !text.starts_with(' ')).collect()
    } else if line.ends_with("--cluster help") {
        printed.lines().take_while(|line| !line.is_empty()).collect()
    } else {
        return printed.to_owned();
    };
    assert!(lines.len() > 20, "{line}: {printed}");
    lines.join("\n")
}

/// A command as a person writes it.
pub(crate) fn words(line: &str) -> Command {
    command_of_line(line.as_bytes()).expect("its quotes match").expect("it has a name")
}

/// A command that was typed into a shell: `redis-cli -p 22200 --no-raw -c GET foo`.
pub(crate) struct Typed {
    pub(crate) port: u16,
    /// `-c`: it goes where it is sent.
    pub(crate) follows: bool,
    pub(crate) command: Command,
}

impl Typed {
    /// None, if it is something else than one command of redis-cli.
    pub(crate) fn parse(line: &str) -> Option<Typed> {
        let rest = line.strip_prefix("redis-cli -p ")?;
        let (port, rest) = rest.split_once(" --no-raw ")?;
        let (follows, rest) = rest.strip_prefix("-c ").map_or((false, rest), |rest| (true, rest));
        Some(Typed { port: port.parse().ok()?, follows, command: words(rest) })
    }
}

/// What redis-cli prints for a reply in a terminal.
pub(crate) fn printed(command: &Command, reply: &Reply) -> String {
    let reply = reply.clone().as_received(RespVersion::Resp2);
    let is_text = command.is(0, "INFO") || ["INFO", "NODES"].iter().any(|name| command.is(1, name));
    match &reply {
        Reply::Bulk(bytes) if is_text => {
            String::from_utf8_lossy(bytes).replace("\r\n", "\n").trim_end().to_owned()
        }
        _ => indented(&reply, 0).trim_end().to_owned(),
    }
}

fn indented(reply: &Reply, column: usize) -> String {
    match reply {
        Reply::Simple(text) => format!("{text}\n"),
        Reply::Error(text) => format!("(error) {text}\n"),
        Reply::Integer(number) => format!("(integer) {number}\n"),
        Reply::Null | Reply::NullArray => "(nil)\n".to_owned(),
        Reply::Bulk(bytes) => format!("\"{}\"\n", bytes.escape_ascii()),
        Reply::Array(items) if items.is_empty() => "(empty array)\n".to_owned(),
        Reply::Array(items) => {
            let width = items.len().to_string().len();
            let item = |(index, item): (usize, &Reply)| {
                let indent = if index == 0 { 0 } else { column };
                let number = format!("{:indent$}{:>width$}) ", "", index + 1);
                number + &indented(item, column + width + 2)
            };
            items.iter().enumerate().map(item).collect()
        }
        newer => panic!("{newer} is not of RESP2"),
    }
}

/// The bytes behind `'+OK\r\n'` or `"..."`.
fn unquoted(text: &str) -> Vec<u8> {
    let quote = text.chars().next().expect("a quoted string");
    let inner = text.strip_prefix(quote).and_then(|text| text.strip_suffix(quote)).expect("a quoted string");
    let mut bytes = Vec::new();
    let mut characters = inner.chars();
    while let Some(character) = characters.next() {
        match character {
            '\\' => bytes.push(match characters.next() {
                Some('r') => b'\r',
                Some('n') => b'\n',
                Some(other @ ('\\' | '\'' | '"')) => other as u8,
                other => panic!("unknown escape {other:?}"),
            }),
            plain => bytes.extend(plain.to_string().bytes()),
        }
    }
    bytes
}
