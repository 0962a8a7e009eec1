//! Each check against two mock servers, the master n1 and its replica n2, with a planted bug.

use std::collections::VecDeque;

use rcsim_observe::Place;
use rcsim_observe::audit::AuditCheck::*;
use rcsim_protocol::{Epoch, Slot, key_slot};

use super::*;
use crate::program::{ProgramEffect, ProgramInput};

/// A part of a call such as `new n2 PING` (`old` before the shutdown), a text in its reply, and the replacement.
type Edit<'a> = (&'a str, &'a str, &'a str);

/// Lists are in parentheses, with `|` between all tokens. `<1>` is the ID of n1.
fn sound_reply(node: &str, command: &str) -> &'static str {
    match (node, command) {
        ("n1", "CLUSTER NODES") => {
            "<1> :0@0 myself,master - 0 0 7 connected 0-9999\n<2> :0@0 slave <1> 0 0 7 connected\n"
        }
        (_, "CLUSTER NODES") => {
            "<1> :0@0 master - 0 0 7 connected 0-9999\n<2> :0@0 myself,slave <1> 0 0 7 connected\n"
        }
        ("n1", "INFO replication persistence") => "role:master\nmaster_replid:r1\naof_enabled:0",
        (_, "INFO replication persistence") => {
            "role:slave\nmaster_link_status:up\nmaster_replid:r1\naof_enabled:0\nloading:0\n\
             rdb_bgsave_in_progress:0\naof_rewrite_scheduled:0"
        }
        ("n1", "ROLE") => "(|master|0|(|)|)",
        (_, "ROLE") => "(|slave|10.0.0.1|6379|connected|0|)",
        (_, "PING") => "+PONG",
        (_, "CLUSTER SLOTS") => "(|(|0|9999|<1>|<2>|<3>|)|)",
        (_, "CLUSTER SHARDS") => "(|(|slots|x|)|)",
        (_, "DEBUG DIGEST") => "+all",
        (_, "KEYS *") => "(|b|)",
        (_, "DEBUG DIGEST-VALUE b") => "(|+value|)",
        (_, "DBSIZE") => "1",
        (_, "FUNCTION LIST WITHCODE") => "(|(|library_name|l|library_code|code|)|)",
        (_, "CONFIG GET appendonly") => "(|appendonly|no|)",
        (_, "CONFIG GET *") => "(|masterauth|secret|loglevel|notice|replicaof|host|)",
        (_, "CLIENT KILL TYPE normal" | "CONFIG REWRITE" | "SHUTDOWN") => "+OK",
        _ => panic!("the mock does not know {command}"),
    }
}

fn parse(tokens: &mut dyn Iterator<Item = &str>) -> Option<Reply> {
    Some(match tokens.next()? {
        "(" => Reply::Array(std::iter::from_fn(|| parse(tokens)).collect()),
        ")" => return None,
        text if text.starts_with('+') => Reply::simple(text[1..].to_owned()),
        text if text.starts_with('-') => Reply::error(text[1..].to_owned()),
        text => text.parse().map_or(Reply::bulk(text), Reply::Integer),
    })
}

/// The flaws of both halves. The program is forked in every pause.
fn audit(edits: &[Edit<'_>]) -> Vec<Flaw> {
    let node = |number: u8| AuditedNode {
        place: Place(number.into()),
        name: format!("n{number}"),
        address: ([10, 0, 0, number], 6379).into(),
        password: String::new(),
    };
    let nodes = vec![node(1), node(2)];
    let mut program =
        Audit { nodes, rounds: 2, shutdown: Some("SHUTDOWN"), rewrites_config: true }.into_program();
    let mut inputs = VecDeque::from([ProgramInput::Start]);
    let mut hosts = Vec::new();
    let mut now_ns = 0;
    let mut reports = Vec::new();
    let mut wake_ns = 0;
    while !program.is_over() {
        let input = inputs.pop_front().unwrap_or_else(|| {
            (now_ns, program) = (wake_ns, program.clone());
            ProgramInput::Wake
        });
        let mut effects = Vec::new();
        program.handle(now_ns, input, &mut |_| 0, &mut effects);
        reports.extend(program.take_audit_reports());
        for effect in effects {
            match effect {
                ProgramEffect::Connect { conn, host, .. } => {
                    hosts.push(host);
                    inputs.push_back(ProgramInput::Connected(conn, [0; 4].into()));
                }
                ProgramEffect::Send { conn, command } => {
                    let line = Vec::from_iter(command.words().map(String::from_utf8_lossy)).join(" ");
                    let age = if reports.is_empty() { "old" } else { "new" };
                    let host = &hosts[conn as usize];
                    let call = format!("at {now_ns} {age} {host} {line}");
                    let edits = edits.iter().filter(|(part, ..)| call.contains(part));
                    let text =
                        edits.fold(sound_reply(host, &line).to_owned(), |text, it| text.replace(it.1, it.2));
                    let text = ["1", "2", "3"]
                        .iter()
                        .fold(text, |text, it| text.replace(&format!("<{it}>"), &it.repeat(40)));
                    inputs
                        .push_back(ProgramInput::Reply(conn, parse(&mut text.split('|')).expect("a reply")));
                }
                ProgramEffect::Wake { at_ns } => wake_ns = at_ns,
                _ => {}
            }
        }
    }
    assert_eq!(reports.len(), 2);
    reports.into_iter().flat_map(|report| report.flaws).collect()
}

fn assert_finds(cases: &[(Edit<'_>, AuditCheck, &[u32])]) {
    for (edit, check, nodes) in cases {
        let first = audit(&[*edit]).into_iter().next().map(|flaw| (flaw.check, flaw.places));
        assert_eq!(first, Some((*check, nodes.iter().copied().map(Place).collect())), "{edit:?}");
    }
}

fn checks(edits: &[Edit<'_>]) -> Vec<AuditCheck> {
    audit(edits).iter().map(|flaw| flaw.check).collect()
}

#[test]
fn harmless_and_passing_differences_are_no_flaws() {
    for edit in [
        ("n2 CLUSTER SLOTS", "<2>|<3>", "<3>|<2>"),
        ("CLUSTER NODES", "slave", "slave,nofailover"),
        ("new n1 CONFIG GET", "host", "other"),
        ("at 0 old n2", "+all", "+other"),
        ("REWRITE", "+OK", "-ERR The server is running without a config file"),
    ] {
        assert_eq!(checks(&[edit]), [], "{edit:?}");
    }
}

#[test]
fn each_sign_of_an_unsettled_cluster_is_found() {
    assert_finds(&[
        (("n2 CLUSTER NODES", "<1> :", "-ERR"), NoTable, &[2]),
        (("n1 CLUSTER NODES", "<2>", "<3>"), UnknownNode, &[1]),
        (("n1 CLUSTER NODES", "slave", "slave,fail"), UnhealthyNode, &[2, 1]),
        (("n1 CLUSTER NODES", "slave", "slave,fail?"), UnhealthyNode, &[2, 1]),
        (("n1 CLUSTER NODES", "slave", "slave,noaddr"), UnhealthyNode, &[2, 1]),
        (("n1 CLUSTER NODES", "slave", "handshake"), UnhealthyNode, &[2, 1]),
        (("new n1", "connected\n", "disconnected\n"), UnhealthyNode, &[2, 1]),
        (("n1", "slave <1>", "slave <3>"), TablesDiffer, &[2, 1]),
        (("n2", "0-9999", "1-9999"), TablesDiffer, &[1, 2]),
        (("n1", "0-9999", "0-9999 [5->-<2>]"), TablesDiffer, &[1, 2]),
        (("n2", "7 connected 0", "6 connected 0"), EpochsDiffer(Epoch(6)), &[1, 2]),
        (("n2", "status:up", "status:down"), LinkDown, &[2]),
    ]);
}

#[test]
fn each_inconsistency_is_found() {
    assert_finds(&[
        (("n2", "progress:0", "progress:1"), StuckPersistence, &[2]),
        (("n2", "scheduled:0", "scheduled:1"), StuckPersistence, &[2]),
        (("new n2", "loading:0", "loading:1"), StuckPersistence, &[2]),
        (("n2", "+PONG", "-BUSY"), CommandFailed, &[2]),
        (("DIGEST", "+all", "-ERR"), CommandFailed, &[1]),
        (("n2 CLUSTER SLOTS", "<1>|<2>", "<2>|<1>"), SlotsDiffer, &[2, 1]),
        (("n2", "(|slots|x|)|", ""), MissingShards, &[2]),
        (("n2", "slots|x", "slots|x|)|(|slots|y"), SurplusShards(1), &[2]),
        (("n2", "+all", "+other"), KeysDiffer, &[2, 1]),
        (("n2", "|code", "|other"), FunctionsDiffer, &[2, 1]),
        (("n2", "replid:r1", "replid:r2"), ReplicationIdsDiffer, &[2, 1]),
        (("n2", "aof_enabled:0", "aof_enabled:1"), WrongAofState, &[2]),
        (("n1", "appendonly|no", "appendonly|yes"), WrongAofState, &[1]),
        (("n2 CONFIG", "+OK", "-ERR Rewriting config file: Permission denied"), RewriteFailed, &[2]),
    ]);
}

#[test]
fn each_change_by_the_restart_is_found() {
    assert_finds(&[
        (("new", "0-9999", "1-9999"), TableChanged, &[1]),
        (("new", "<2>", "<3>"), TableChanged, &[2]),
        (("new", "7 connected", "8 connected"), EpochChanged, &[1]),
        (("old n1", "role:master", "role:slave"), RoleChanged, &[1]),
        (("new", "+all", "+other"), KeysChanged, &[1]),
        (("new", "|code", "|other"), FunctionsChanged, &[1]),
        (("new", "notice", "debug"), SettingChanged, &[1]),
    ]);
}

#[test]
fn a_flaw_names_its_slot_and_key_but_no_password() {
    for part in ["n2", "new"] {
        let flaw = audit(&[(part, "+all", "+other"), (part, "+value", "+other")]).remove(0);
        assert_eq!((flaw.slot, flaw.key), (Some(key_slot(b"b")), Some(b"b".to_vec())));
        assert_eq!(audit(&[(part, "0-9999", "0-9998")])[0].slot, Slot::new(9999));
    }
    assert_eq!(audit(&[("new", "secret", "")])[0].text, r#"n1 has changed masterauth from (hidden) to """#);
}

#[test]
fn flaws_that_may_have_a_known_cause_hide_no_others() {
    let foreign_key = ("old n1 DBSIZE", "1", "2");
    let digest = ("new", "+all", "+other");
    assert_eq!(checks(&[foreign_key, digest]), [ForeignKeysLost]);
    assert_eq!(checks(&[foreign_key, digest, ("new", "+value", "+other")]), [KeysChanged]);
    assert_eq!(
        checks(&[foreign_key, digest, ("new", "|code", "|other")]),
        [ForeignKeysLost, FunctionsChanged]
    );
    let epoch = ("old n2", "7 connected\n", "9 connected\n");
    assert_eq!(
        checks(&[epoch, ("old n2", ":r1", ":r2"), digest]),
        [EpochsDiffer(Epoch(7)), ReplicationIdsDiffer, KeysChanged]
    );
    assert_eq!(checks(&[("old n1", "role:master", "role:slave"), digest]), [RoleChanged, KeysChanged]);
}
