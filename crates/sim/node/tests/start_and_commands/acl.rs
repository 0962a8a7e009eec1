//! Users and what they may do, compared with what a real server said (CM-36).

use std::collections::BTreeMap;

use rcsim_node::{ConnectionId, Files};
use rcsim_observe::Event;
use rcsim_observe::reason::ExitCause;
use rcsim_protocol::{Command, Reply, RespVersion, Settings};

use super::recorded::without_descriptions;
use super::support::Bench;

const TRANSCRIPT: &str = include_str!("../../../../../tests/data/golden/acl.txt");

/// The words of a line; those with blanks stand in quotes.
fn words(line: &str) -> Vec<String> {
    let mut words = Vec::new();
    for (index, part) in line.split(" '").enumerate() {
        match part.split_once('\'').filter(|_| index > 0 && line.contains(" '")) {
            Some((quoted, rest)) => {
                words.push(quoted.to_owned());
                words.extend(rest.split_whitespace().map(ToOwned::to_owned));
            }
            None => words.extend(part.split_whitespace().map(ToOwned::to_owned)),
        }
    }
    words
}

/// A reply without the order of single commands, which is that of a hash table in Redis.
fn comparable(command: &[String], reply: &str) -> Vec<String> {
    let is_unordered = ["list", "getuser"].contains(&command[1].as_str()) && command[0] == "acl";
    let mut words: Vec<String> = reply.split(' ').map(ToOwned::to_owned).collect();
    if is_unordered {
        words.iter_mut().for_each(|word| *word = word.trim_matches(['[', ']', '(', ')']).to_owned());
        words.sort();
    }
    words
}

/// The first five fields of each entry: the others are about the time and the client.
fn first_fields(log: Reply) -> Reply {
    let Reply::Array(entries) = log else { return log };
    let first = |entry: Reply| match entry.as_received(RespVersion::Resp2) {
        Reply::Array(fields) => Reply::Array(fields.into_iter().take(10).collect()),
        other => other,
    };
    Reply::Array(entries.into_iter().map(first).collect())
}

#[test]
fn replies_are_those_of_a_real_server() {
    let mut node = Bench::formed(0);
    let mut clients: BTreeMap<&str, ConnectionId> = BTreeMap::new();
    let mut lines = TRANSCRIPT.lines();
    let mut compared = 0;
    let mut differences = Vec::new();
    while let Some((who, line)) = lines.next().and_then(|line| line.split_once("> ")) {
        let next = ConnectionId(clients.len() as u32 + 2);
        let client = *clients.entry(who).or_insert(next);
        if client == next {
            node.connect(next.0);
        }
        let command = words(line);
        let expected = lines.next().expect("a reply");
        let reply = node.ask_command_as(client, Command::new(&command));
        let reply = without_descriptions(&Command::new(&command), reply);
        let reply = if line == "acl log" { first_fields(reply) } else { reply };
        let reply = reply.as_received(RespVersion::Resp2).to_string();
        let padded = [command.clone(), vec![String::new()]].concat();
        if comparable(&padded, &reply) != comparable(&padded, expected) {
            differences.push(format!("{who}> {line}\n  the node:   {reply}\n  the server: {expected}"));
        }
        compared += 1;
    }
    assert!(differences.is_empty(), "{}", differences.join("\n"));
    assert_eq!(compared * 2, TRANSCRIPT.lines().count(), "every command is compared");
}

#[test]
fn connections_end_with_their_user_and_with_its_right_to_listen() {
    let mut node = Bench::formed(0);
    node.ask("ACL SETUSER v on nopass allkeys allcommands &a* &b");
    let listener = node.connect(2);
    let waiting = node.connect(3);
    let plain = node.connect(4);
    for client in [listener, waiting, plain] {
        node.ask_as(client, "AUTH v x");
    }
    node.try_ask_as(listener, "PSUBSCRIBE a*");
    assert_eq!(node.try_ask_as(waiting, "BLPOP bar 0"), None);
    let connected = |node: &mut Bench| node.info("connected_clients");
    node.ask("ACL SETUSER v resetchannels &a* &c resetkeys");
    assert_eq!(connected(&mut node), "4");
    node.ask("ACL SETUSER v resetchannels &a1");
    assert_eq!(connected(&mut node), "3");
    // What waits already is not looked at again.
    node.ask("RPUSH bar 1");
    assert_eq!(node.replies_to(waiting).len(), 1);
    assert_eq!(node.ask_as(plain, "ACL DELUSER v"), Reply::Integer(1));
    assert_eq!(connected(&mut node), "1");
}

#[test]
fn passwords_are_made_from_the_random_numbers_of_the_node() {
    let passwords = || {
        let mut node = Bench::formed(0);
        ["ACL GENPASS", "ACL GENPASS 5", "ACL GENPASS 4096"].map(|command| node.ask(command).to_string())
    };
    assert_eq!(passwords(), passwords());
    assert_eq!(passwords().map(|password| password.len()), [64, 2, 1024]);
}

#[test]
fn users_of_the_configuration_are_there_at_the_start() {
    let mut settings = Settings::default();
    settings.set("user", "bob on >x ~* +@all -@dangerous\ndefault on >dd ~* &* +@all").expect("any text");
    let mut node = Bench::boot_at(22176, settings, None).expect("a new node");
    assert_eq!(node.ask("PING").to_string(), "-NOAUTH Authentication required.");
    assert_eq!(node.ask("AUTH dd"), Reply::ok());
    let expected = "[user bob on #2d711642b726b04401627ca9fbac32f5c8530fb1903cc4db02258717921a4881 ~* resetchannels +@all \
                    -@dangerous user default on sanitize-payload \
                    #9b7ecc6eeb83abf9ade10fe38865df4499be3568dcc507ae2ec3b44989cb0093 ~* &* +@all]";
    assert_eq!(node.ask("ACL LIST").to_string(), expected);
}

#[test]
fn a_process_ends_if_it_cannot_understand_a_user() {
    for user in ["bob +nope", "bob on\nbob off", "bob on (+get ~a"] {
        let mut settings = Settings::default();
        settings.set("user", user).expect("any text");
        let node = Bench::boot_at(22176, settings, None).expect("its nodes.conf is fine");
        assert!(node.told(&Event::Exited { why: ExitCause::UsersCorrupt }), "{user}");
    }
}

#[test]
fn a_file_keeps_users_until_the_next_start() {
    let mut settings = Settings::default();
    settings.set("aclfile", "users.acl").expect("any text");
    let mut node = Bench::boot_at(22176, settings.clone(), None).expect("a new node");
    node.ask("ACL SETUSER bob on >x ~a* +get");
    assert_eq!(node.try_ask("ACL SAVE"), None, "the process waits for its disk");
    node.serve_disk(None);
    assert_eq!(node.replies(), [Reply::ok()]);
    let bob = node.connect(2);
    node.ask_as(bob, "AUTH bob x");
    node.ask("ACL SETUSER carl on nopass");
    assert_eq!(node.ask("ACL LOAD"), Reply::ok());
    assert_eq!(
        (node.ask("ACL USERS").to_string(), node.info("connected_clients")),
        ("[bob default]".into(), "1".into())
    );
    let text = "user bob on +nope\nuser q on\nuser q off\nfoo\nuser r on ~* ~a\n";
    let files = Files::from([("users.acl".to_owned(), text.as_bytes().to_vec())]);
    let node = Bench::boot_loading(settings.clone(), "", files);
    assert!(node.told(&Event::Exited { why: ExitCause::UsersCorrupt }));
    let expected = "users.acl:1: Error in applying operation '+nope': Unknown command or category name in ACL. WARNING: Duplicate \
                    user 'q' found on line 3. users.acl:4 should start with user keyword followed by the username. \
                    users.acl:5: Adding a pattern after the * pattern (or the 'allkeys' flag) is not valid and does not have any \
                    effect. Try 'resetkeys' to start with an empty list of patterns. WARNING: ACL errors detected, no change to \
                    the previously active ACL rules was performed";
    assert_eq!(node.node.observed().acl_load_error(), Some(expected));
    let text = "user bob on nopass ~* +@all\n";
    let files = Files::from([("users.acl".to_owned(), text.as_bytes().to_vec())]);
    let mut node = Bench::boot_loading(settings, "", files);
    assert_eq!(node.ask("ACL USERS").to_string(), "[bob default]");
}
