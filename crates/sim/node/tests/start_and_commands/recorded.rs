//! Replies of real servers: those of 7.0.15, and what later versions answer to the same commands.

use rcsim_protocol::{Command, Reply, RespVersion, Version};

use super::data::{attach_replica, master_as, stream};

/// The commands of a recording, each with the reply of a server of this version. `later` has, behind a line with each
/// version, the replies that are not those of 7.0.15.
pub(super) fn replies(
    first: &'static str,
    later: &'static str,
    version: Version,
) -> Vec<(&'static str, &'static str)> {
    let mut own = pairs(part_of(later, version)).into_iter().peekable();
    let replies = pairs(first).into_iter().map(|(command, reply)| {
        let differs = own.next_if(|(other, _)| *other == command);
        (command, differs.map_or(reply, |(_, reply)| reply))
    });
    let replies = replies.collect();
    assert_eq!(own.next(), None, "each reply of {version} is to a command that was asked");
    replies
}

/// The name under which recordings have the replies of a version. The two newest models have the commands on keys of their
/// predecessors.
pub(super) fn recorded_name(version: Version) -> &'static str {
    match version {
        Version::Redis812 => Version::Redis8.name(),
        Version::Valkey92 => Version::Valkey91.name(),
        _ => version.name(),
    }
}

/// A reply as a recording has it: that of a HELP subcommand without the descriptions, which are indented.
pub(super) fn without_descriptions(command: &Command, mut reply: Reply) -> Reply {
    if let Reply::Array(lines) = &mut reply
        && command.is(1, "help")
    {
        lines.retain(|line| !line.to_string().starts_with(' '));
    }
    reply
}

fn part_of(later: &'static str, version: Version) -> &'static str {
    let mut parts = later.split("== ").skip(1).filter_map(|part| part.split_once('\n'));
    parts.find(|(name, _)| Version::named(name) == Some(version)).map_or("", |(_, part)| part)
}

fn pairs(text: &'static str) -> Vec<(&'static str, &'static str)> {
    let lines: Vec<&str> = text.lines().filter(|line| !line.starts_with('#')).collect();
    let (pairs, rest) = lines.as_chunks::<2>();
    assert!(rest.is_empty(), "each command has a reply");
    pairs.iter().map(|[command, reply]| (command.strip_prefix("> ").expect("a command"), *reply)).collect()
}

/// With TIME in the place of a time near the present.
fn without_times(text: &str, now_ms: i64) -> String {
    let is_near = |word: &str| word.parse::<i64>().is_ok_and(|ms| ms.abs_diff(now_ms) < 1_000_000);
    text.split(' ').map(|word| if is_near(word) { "TIME" } else { word }).collect::<Vec<_>>().join(" ")
}

/// With `_` in the place of the measured times of HOTKEYS GET, whose fields end in their unit.
fn without_measurements(reply: &str) -> String {
    let words: Vec<&str> = reply.split(' ').collect();
    let is_measured =
        |index: usize| index > 0 && ["-ms", "-us"].iter().any(|it| words[index - 1].ends_with(it));
    (0..words.len())
        .map(|index| if is_measured(index) { "_" } else { words[index] })
        .collect::<Vec<_>>()
        .join(" ")
}

/// Plays a recording in which each command is followed by lines `versions: reply | replication stream | keyspace events`.
pub(super) fn assert_replies_stream_and_events(recording: &str, version: Version) {
    let mut node = master_as(version);
    let replica = attach_replica(&mut node);
    let subscriber = node.connect(5);
    node.ask("CONFIG SET notify-keyspace-events EA repl-ping-replica-period 1000");
    if version >= Version::Valkey90 {
        node.ask("CONFIG SET lazyfree-lazy-expire yes");
    }
    node.ask_as(subscriber, "PSUBSCRIBE __keyevent*");
    let mut command = "";
    let mut compared = 0;
    for line in recording.lines().filter(|line| !line.starts_with('#')) {
        let Some((versions, expected)) = line.strip_prefix("  ").and_then(|line| line.split_once(':')) else {
            command = line;
            continue;
        };
        if versions != "all" && !versions.split(' ').any(|name| name == recorded_name(version)) {
            continue;
        }
        let reply = if command == "sleep" {
            node.tick_after(600);
            String::new()
        } else {
            node.ask(command).as_received(RespVersion::Resp2).to_string()
        };
        let reply = if command == "HOTKEYS GET" { without_measurements(&reply) } else { reply };
        let streamed = stream(&node, replica)
            .into_iter()
            .filter(|it| it != "SELECT 0" && !it.eq_ignore_ascii_case("ping"));
        let streamed: Vec<String> = streamed.map(|it| without_times(&it, node.now_ms)).collect();
        let event = |message: &Reply| match message {
            Reply::Push(parts) => parts[2].to_string().replace("__keyevent@0__:", ""),
            other => panic!("{other} is no message"),
        };
        let events: Vec<String> = node.replies_to(subscriber).iter().map(event).collect();
        let all = format!(" {} | {} | {}", reply.trim_end(), streamed.join(", "), events.join(" "));
        assert_eq!(all.trim_end_matches([' ', '|']), expected, "{version}, number {compared}: {command}");
        compared += 1;
    }
    assert!(compared > 30, "{compared}");
}
