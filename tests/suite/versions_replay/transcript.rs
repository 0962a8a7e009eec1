//! The transcripts of later servers: what was asked of which node, and what came back.
//!
//! | lines | meaning |
//! |---|---|
//! | `$ redis-cli -p PORT …` | what was typed, with what it printed, up to `[exit n]` |
//! | `[who]> COMMAND` | a command, with its reply: `:` begins a number, `-` an error, `*` an array |
//! | `  source replica  ID …` | how a node sees itself, as CLUSTER NODES shows it |
//! | `== node on port PORT` | its nodes.conf |

use rcsim_protocol::{Reply, RespVersion};

/// One piece of a transcript.
#[derive(Clone, Debug)]
pub(super) enum Step {
    Remark(String),
    Typed { line: String, text: String },
    Asked { who: String, command: String, reply: String },
    Seen { who: String, line: String },
    File { port: u16, text: String },
}

pub(super) fn steps(transcript: &str) -> Vec<Step> {
    let mut steps = Vec::new();
    let mut lines = transcript.lines().peekable();
    while let Some(line) = lines.next() {
        if let Some(line) = line.strip_prefix("$ ") {
            let text: Vec<&str> = lines.by_ref().take_while(|line| !line.starts_with("[exit ")).collect();
            steps.push(Step::Typed { line: line.to_owned(), text: text.join("\n") });
        } else if let Some((who, command)) = line.strip_prefix('[').and_then(|line| line.split_once("]> ")) {
            let mut reply = Vec::new();
            while let Some(line) = lines.next_if(|line| !begins_a_step(line)) {
                reply.push(line);
            }
            let who = who.to_owned();
            let command = command.to_owned();
            steps.push(Step::Asked { who, command, reply: reply.join("\n") });
        } else if let Some(port) = line.strip_prefix("== node on port ") {
            let mut text = Vec::new();
            while let Some(line) = lines.next_if(|line| !line.starts_with("== ") && !line.is_empty()) {
                text.push(line);
            }
            steps.push(Step::File { port: port.parse().expect("a port"), text: text.join("\n") });
        } else if let Some((who, line)) = seen(line) {
            steps.push(Step::Seen { who: who.to_owned(), line: line.to_owned() });
        } else if line.starts_with('#') {
            steps.push(Step::Remark(line.to_owned()));
        }
    }
    steps
}

fn begins_a_step(line: &str) -> bool {
    line.is_empty() || line.starts_with(['[', '#', '$']) || line.starts_with("== ") || seen(line).is_some()
}

/// `  source          ID …`
fn seen(line: &str) -> Option<(&str, &str)> {
    let (who, line) = line.strip_prefix("  ")?.split_at_checked(16)?;
    let who = who.trim_end();
    ["source", "source replica", "target", "target replica"].contains(&who).then_some((who, line))
}

/// A reply as the transcripts write it.
pub(super) fn written(reply: &Reply) -> String {
    let mut lines = Vec::new();
    write(&reply.clone().as_received(RespVersion::Resp2), 0, &mut lines);
    lines.join("\n")
}

fn write(reply: &Reply, depth: usize, lines: &mut Vec<String>) {
    let indent = "  ".repeat(depth);
    let text = match reply {
        Reply::Simple(text) => text.to_string(),
        Reply::Error(text) => format!("-{text}"),
        Reply::Integer(number) => format!(":{number}"),
        Reply::Bulk(bytes) => String::from_utf8_lossy(bytes).replace("\r\n", "\n").trim_end().to_owned(),
        Reply::Array(items) => {
            lines.push(format!("{indent}*{}", items.len()));
            return items.iter().for_each(|item| write(item, depth + 1, lines));
        }
        Reply::Null | Reply::NullArray => "nil".to_owned(),
        newer => panic!("{newer} is not of RESP2"),
    };
    lines.push(format!("{indent}{text}"));
}
