//! COMMAND: what the node tells of its commands is what the server of its version tells of them.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::{Reply, Version};

use super::support::Bench;

/// What a server told: a line for each command and each subcommand.
const CAPTURED: &str = include_str!("../data/commands-7.0.15.txt");
/// The lines that later versions add or replace, each after its versions.
const CAPTURED_LATER: &str = include_str!("../data/commands-later.txt");

/// The lines of what COMMAND tells of one command and its subcommands, in the form of the captured ones.
fn lines(reply: &Reply, lines: &mut Vec<String>) {
    let Reply::Array(parts) = reply else { panic!("{reply}") };
    let words = |part: &Reply| part.to_string().trim_matches(['[', ']']).to_owned();
    let uses = match &parts[8] {
        Reply::Set(places) => match places.first() {
            Some(Reply::Map(pairs)) => {
                let flags = pairs.iter().find(|(name, _)| *name == Reply::bulk("flags"));
                flags.map(|(_, flags)| words(flags)).unwrap_or_default()
            }
            _ => String::new(),
        },
        other => panic!("{other}"),
    };
    let shown: Vec<String> = (0..8).map(|part| words(&parts[part])).collect();
    lines.push(format!("{}|{uses}", shown.join("|").replacen('|', " ", usize::from(shown[0].contains('|')))));
    if let Reply::Set(subcommands) = &parts[9] {
        subcommands.iter().for_each(|subcommand| self::lines(subcommand, lines));
    }
}

/// The captured line of each command and subcommand of a version, by its name, such as `config get`.
pub(super) fn captured(version: Version) -> BTreeMap<&'static str, &'static str> {
    let later = CAPTURED_LATER.lines().filter_map(|line| line.split_once(": "));
    let later = later.filter(|(versions, _)| {
        versions
            .split(' ')
            .any(|name| name == super::recorded::recorded_name(version) || name == version.name())
    });
    let lines = CAPTURED.lines().filter(|line| !line.starts_with('#')).chain(later.map(|(_, line)| line));
    lines.map(|line| (line.split('|').next().expect("a name"), line)).collect()
}

#[test]
fn dv_90_every_command_is_declared_as_in_the_server_of_the_version() {
    for (version, ..) in Version::ALL {
        let Reply::Array(all) = Bench::formed_as(0, *version).ask("COMMAND") else { panic!("an array") };
        let mut declared = Vec::new();
        all.iter().for_each(|command| lines(command, &mut declared));
        let declared: BTreeSet<&str> = declared.iter().map(String::as_str).collect();
        let captured: BTreeSet<&str> = captured(*version).into_values().collect();
        let differing: Vec<_> = declared.symmetric_difference(&captured).collect();
        assert!(differing.is_empty(), "{version}: {differing:#?}");
    }
}

#[test]
fn cm_1_command_answers_what_libraries_ask() {
    let mut node = Bench::formed(0);
    let Reply::Integer(count) = node.ask("COMMAND COUNT") else { panic!("a number") };
    let Reply::Array(all) = node.ask("COMMAND INFO") else { panic!("an array") };
    assert_eq!(all.len() as i64, count);
    let mut shown = |command: &str| node.ask(command).to_string();
    assert_eq!(shown("COMMAND INFO nope get|x"), "[(nil) (nil)]");
    assert_eq!(shown("COMMAND GETKEYS mset a 1 b 2"), "[a b]");
    assert_eq!(shown("COMMAND GETKEYSANDFLAGS set a b"), "[[a [OW update]]]");
    assert_eq!(shown("COMMAND GETKEYSANDFLAGS set a b get"), "[[a [RW access update]]]");
    let lmove = shown("COMMAND INFO lmove");
    assert!(lmove.contains("flags=[RW access delete] begin_search=type=index spec=index=1"), "{lmove}");
    assert!(lmove.contains("flags=[RW insert] begin_search=type=index spec=index=2"), "{lmove}");
    assert!(shown("COMMAND INFO set").contains("notes=With GET, the caller also sees the old value"));
    assert_eq!(shown("COMMAND GETKEYS ping x"), "-ERR The command has no key arguments");
    assert_eq!(shown("COMMAND GETKEYS config get"), "-ERR The command has no key arguments");
    assert_eq!(shown("COMMAND GETKEYS nope x"), "-ERR Invalid command specified");
    assert_eq!(shown("COMMAND GETKEYS config nope x"), "-ERR Invalid command specified");
    assert_eq!(shown("COMMAND GETKEYS get a b"), "-ERR Invalid number of arguments specified for command");
    assert_eq!(shown("COMMAND LIST FILTERBY ACLCAT transaction"), "[discard exec multi unwatch watch]");
    assert_eq!(shown("COMMAND LIST FILTERBY PATTERN ex*"), "[exec exists expire expireat expiretime]");
    assert_eq!(shown("COMMAND LIST FILTERBY PATTERN object*g"), "[object|encoding]");
    assert!(shown("COMMAND LIST").contains(" object|encoding "), "subcommands are listed too");
    assert_eq!(shown("COMMAND LIST x"), "-ERR syntax error");
    assert!(shown("COMMAND DOCS config|get").contains("since=2.0.0 group=server"));
}

#[test]
fn cm_1_every_command_is_found_in_any_case_and_documented() {
    for (version, ..) in Version::ALL {
        let mut node = Bench::formed_as(0, *version);
        let Reply::Array(all) = node.ask("COMMAND LIST") else { panic!("an array") };
        for name in all.iter().map(ToString::to_string) {
            let info = node.ask(&format!("COMMAND INFO {}", name.to_ascii_uppercase())).to_string();
            assert!(info.starts_with(&format!("[[{name} ")), "{info}");
            let docs = node.ask(&format!("COMMAND DOCS {name}")).to_string();
            assert!(docs.contains("summary="), "{docs}");
        }
    }
    let mut node = Bench::formed(0);
    for unknown in ["ge", "gett", "an-overlong-name-that-no-command-has"] {
        assert_eq!(node.ask(&format!("COMMAND INFO {unknown}")).to_string(), "[(nil)]");
    }
}

#[test]
fn cm_1_subcommands_are_found_and_counted_with_the_name_before_them() {
    let mut node = Bench::formed(0);
    for (line, refused) in [
        ("CLUSTER", "wrong number of arguments for 'cluster' command"),
        ("cluster info x", "wrong number of arguments for 'cluster|info' command"),
        ("cluster nope x", "unknown subcommand 'nope'. Try CLUSTER HELP."),
    ] {
        assert_eq!(node.ask(line).to_string(), format!("-ERR {refused}"), "{line}");
    }
}
