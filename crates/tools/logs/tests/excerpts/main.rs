//! Short logs as people share them: what they state, whose lines they are, and what cannot be told from them.

mod clocks;
mod forks;
mod losses;
mod missing_logs;
mod nights;
mod recoveries;
mod several_logs;
mod sync_loops;
mod times;
mod wrapped;

use rcsim_logs::{Certainty, IncidentExplanation, LoggedIncident, Window, answer, read, report, scenario};
use rcsim_runner::vocabulary;

/// A text in which `@MM:SS.mmm` stands for a time, and `<a>` to `<c>` for node IDs.
fn expanded(text: &str) -> String {
    let ids = [("<a>", "1a"), ("<b>", "2b"), ("<c>", "3c")];
    let text = ids.iter().fold(text.to_owned(), |text, (mark, pair)| text.replace(mark, &pair.repeat(20)));
    let lines = text.split('\n').map(|line| line.trim_start().replace('@', "04 May 2025 17:"));
    lines.collect::<Vec<_>>().join("\n")
}

struct Answer {
    night: LoggedIncident,
    explanation: IncidentExplanation,
    text: String,
}

/// The answer to some files. Its scenario must be valid.
#[track_caller]
fn of_files(files: &[(&str, &str)]) -> Answer {
    let logs = files.iter().flat_map(|(name, text)| {
        read(name, expanded(text).as_bytes(), Window::default()).expect("it is a log")
    });
    let night = LoggedIncident::of(logs.collect());
    let explanation = IncidentExplanation::of(&night, None);
    let (scenario, _) = scenario(&night, &explanation);
    if let Err(diagnostics) = rcsim_scenario::parse(&scenario.to_json(), "night.json", &vocabulary()) {
        panic!("{diagnostics}\n{files:?}");
    }
    let text = report(&night, &explanation, &[]);
    Answer { night, explanation, text }
}

#[track_caller]
fn of(text: &str) -> Answer {
    of_files(&[("db.log", text)])
}

impl Answer {
    #[track_caller]
    fn says(&self, part: &str) -> &Answer {
        assert!(self.text.contains(part), "no {part:?} in:\n{}", self.text);
        self
    }

    #[track_caller]
    fn omits(&self, part: &str) -> &Answer {
        assert!(!self.text.contains(part), "{part:?} in:\n{}", self.text);
        self
    }

    #[track_caller]
    fn has_faults(&self, expected: &[(&str, Certainty)]) -> &Answer {
        let found: Vec<_> =
            self.explanation.faults.iter().map(|fault| (fault.kind.word(), fault.certainty)).collect();
        assert_eq!(found, expected, "{}", self.text);
        self
    }

    #[track_caller]
    fn has_logs(&self, expected: &[&str]) -> &Answer {
        let members = self.night.members.iter().filter(|member| member.log.is_some());
        assert_eq!(members.map(|member| member.name.as_str()).collect::<Vec<_>>(), expected, "{}", self.text);
        self
    }
}

// ---- what the logs state ----------------------------------------------------------------------------------------

const RESTART_AS_NEW: &str = "
    1:C @00:00.000 # oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
    1:M @00:00.004 * Node configuration loaded, I'm <a>
    1:M @00:02.020 # Cluster state changed: ok
    1:signal-handler (1746371100) Received SIGTERM scheduling shutdown...
    1:M @05:00.300 # Redis is now ready to exit, bye bye...
    Starting the server with the default settings
    1:C @05:09.000 # WARNING Memory overcommit must be enabled!
    1:C @05:09.000 # oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
    1:M @05:09.003 * No cluster configuration found, I'm <b>";

#[test]
fn a_restart_without_nodes_conf_is_a_new_identity_and_an_empty_disk() {
    let answer = of(RESTART_AS_NEW);
    answer.has_logs(&["db"]).has_faults(&[("stop", Certainty::Said), ("restart", Certainty::Said)]);
    answer.says("17:05:00.000  db was stopped").says("SIGTERM");
    answer.says("db restarted without nodes.conf").says("2b2b2b2b instead of 1a1a1a1a");
    assert!(scenario(&answer.night, &answer.explanation).0.to_json().contains(r#""disk": "empty""#));
    assert_eq!(answer::to_json(&answer.night, &answer.explanation)["faults"][1]["is_new_identity"], true);
}

#[test]
fn a_server_without_a_start_banner_restarts_too() {
    of("880:M 04 May 17:00:00.000 * Node configuration loaded, I'm <a>
        880:M 04 May 17:00:02.000 # Cluster state changed: ok
        951:M 04 May 17:09:00.000 * No cluster configuration found, I'm <b>
        951:M 04 May 17:09:00.001 # Server started, Redis version 3.2.9")
    .says("redis 3.2.9, from 04 May 17:00:00.000")
    .says("db restarted without nodes.conf");
}

#[test]
fn a_manual_failover_is_told_with_its_result() {
    let request = "40:S @10:00.000 * Manual failover user request accepted (user request from 'id=3').\n";
    of(&format!("{request}40:S @10:05.020 # Manual failover timed out."))
        .says("the manual failover to db timed out")
        .omits("made db the master");
    of(&format!("{request}40:S @10:00.020 * Failover election won: I'm the new primary."))
        .says("made db the master");
    of(request).says("rcsim found no result").omits("made db the master");
    of("41:M @10:00.000 # Manual failover requested by replica <b>.\n41:M @10:05.000 # Manual failover timed out.")
        .says("the manual failover to node-2b2b2b2b timed out");
}

#[test]
fn single_lines_are_told_as_they_stand_and_no_fault_is_inferred() {
    for (line, sentence) in [
        (
            "M # Client id=9 addr=192.0.2.8:4 flags=S db=0 cmd=psync scheduled to be closed ASAP for overcoming of output buffer limits.",
            "a replica whose output buffer overflowed",
        ),
        (
            "M # Client id=9 addr=192.0.2.8:4 flags=P db=0 closed for overcoming of output buffer limits.",
            "Pub/Sub client",
        ),
        ("S * Migrating to orphaned primary <b> (db-2) in shard <c>", "db migrated to node-2b2b2b2b"),
        ("S # Failover election won: I'm the new master.", "db won the election"),
        (
            "S # Currently unable to failover: Disconnected from master for longer than allowed.",
            "cluster-replica-validity-factor",
        ),
        (
            "M # Failover auth denied to <b>: already voted for epoch 12",
            "denied its vote to node-2b2b2b2b: it had already voted in epoch 12",
        ),
        ("S # Unable to AUTH to MASTER: -WRONGPASS invalid username-password pair", "wrong password"),
        ("S # Unexpected reply to PSYNC from primary: -NOAUTH Authentication required.", "masterauth"),
        (
            "S # Error reply to PING from master: '-LOADING Redis is loading the dataset in memory'",
            "still loading",
        ),
        (
            "S # Error condition on socket for SYNC: No route to host",
            "could not connect to its master: No route to host",
        ),
        (
            "M * Unable to partial resync with slave 192.0.2.8:7001 for lack of backlog (Slave request was: 5).",
            "not in its backlog",
        ),
        ("M # Can't save in background: fork: Cannot allocate memory", "could not fork"),
        ("M # Unrecoverable error: corrupted cluster config file.", "nodes.conf is corrupt"),
        ("M # Cluster state changed: fail", "why db reported the cluster as down"),
        ("M # Cluster is currently down: I am part of a minority partition.", "no majority of the masters"),
        ("S # Connection with master lost.", "why replication failed at db"),
        ("S # Error condition on socket for SYNC: Connection refused", "why replication failed at db"),
        ("M # A line of a server from the future", "the meaning of 1 warning"),
    ] {
        let (role, message) = line.split_at(1);
        of(&format!("5:{role} @00:00.000{message}"))
            .says(sentence)
            .has_faults(&[])
            .omits("what rcsim infers");
    }
}

#[test]
fn a_lost_election_is_told_with_its_votes() {
    of("5:S @00:00.000 * Starting a failover election for epoch 9.
        5:S @00:01.000 * Needed quorum: 3. Number of votes received so far: 1
        5:S @00:30.000 * Currently unable to failover: Failover attempt expired.
        5:S @01:00.000 * Starting a failover election for epoch 10.")
    .says("epoch 9, and had not won it by 17:00:30.000, with 1 of the 3 votes needed")
    .says("epoch 10; rcsim found no result");
}

#[test]
fn a_crash_is_told_with_its_cause_and_that_of_a_child_is_none_of_the_server() {
    let report = "=== REDIS BUG REPORT START: Cut & paste starting from here ===";
    let crash = |role: &str| {
        format!(
            "700:M @00:00.000 * Background saving started by pid 701\n{report}\n{role} @00:01.000 # Redis 7.2.4 crashed by signal: 11, si_code: 1\nEIP:\n{role} @00:01.000 # Accessing address: 0x8"
        )
    };
    of(&crash("700:M"))
        .has_logs(&["db"])
        .has_faults(&[("crash", Certainty::Said)])
        .says("signal 11")
        .omits("does not know");
    of(&crash("701:C")).has_faults(&[]).says("child process");
    of("700:M @00:00.000 # Out Of Memory allocating 4096 bytes!").says("db crashed").says("out of memory");
}

#[test]
fn a_shutdown_that_fails_and_a_second_process_end_nothing() {
    of("700:M @00:00.000 # User requested shutdown...
        700:M @00:00.010 # Errors trying to shut down the server. Check the logs for more information.")
    .has_faults(&[])
    .says("kept running");
    of("700:M @00:00.000 # Cluster state changed: ok
        800:C @03:00.000 # oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
        800:M @03:00.002 # Sorry, the cluster configuration file nodes.conf is already used by a different Redis Cluster node.
        700:M @04:00.000 * Background saving started by pid 900")
    .has_logs(&["db"])
    .has_faults(&[])
    .says("another process was using its nodes.conf");
}

#[test]
fn passwords_and_control_characters_are_not_repeated() {
    of("5:S @00:00.000 # Error reply to PING from master: '-ERR unknown\u{7} command `AUTH`, with args beginning with: `made-up`'")
        .says("unknown command")
        .omits("made-up");
}

// ---- what rcsim infers -------------------------------------------------------------------------------------------

#[test]
fn a_new_valkey_node_that_is_alone_has_no_fault() {
    let answer =
        of("3:M @00:00.000 * Valkey version=9.0.1, bits=64, commit=00000000, modified=0, pid=3, just started
        3:M @00:00.005 * No cluster configuration found, I'm <a>
        3:M @00:02.080 # Cluster is currently down: I am part of a minority partition.
        3:M @00:40.000 * Cluster state changed: ok");
    answer.has_faults(&[]).says("no fault").omits("node timeout");
}

#[test]
fn a_replica_that_is_refused_and_hears_fail_has_a_master_that_is_down() {
    for subject in ["<a>", "1a1a1a1a1a1a...", "<a> (db-0)"] {
        of(&format!(
            "9:S @00:00.000 * Connecting to MASTER 198.51.100.4:7000
            9:S @00:00.002 # Error condition on socket for SYNC: Connection refused
            9:S @00:11.000 * FAIL message received from <b> about {subject}
            9:S @00:11.001 # Cluster state changed: fail"
        ))
        .has_faults(&[("crash", Certainty::Likely)])
        .says("node-1a1a1a1a was down")
        .omits("cut off");
    }
    of("9:S @00:11.000 * FAIL message received from XXX about YYY\n9:S @00:11.001 # Cluster state changed: fail")
        .has_faults(&[])
        .says("marked another node as FAIL");
}

#[test]
fn a_log_is_not_given_the_id_that_another_log_happens_to_name() {
    of_files(&[
        ("a.log", "500:M @00:20.000 * Marking node <c> as failing (quorum reached)."),
        ("b.log", "600:M @00:00.000 * DB saved on disk\n600:M @01:00.000 * DB saved on disk"),
    ])
    .has_faults(&[("unreachable", Certainty::Unsure)])
    .says("why node-3c3c3c3c did not answer");
}

#[test]
fn a_master_that_finds_itself_replaced_may_have_stood_still() {
    of("900:M @00:00.000 * Background saving started by pid 901
        900:M @00:50.000 # Cluster state changed: fail
        900:M @00:50.200 # Configuration change detected. Reconfiguring myself as a replica of <b>")
    .has_faults(&[("pause", Certainty::Unsure)])
    .says("master, later replica")
    .says("or the network cut the node off");
}

#[test]
fn messages_that_reach_a_node_late_are_no_wrong_clock() {
    let log = |pid: u32, second: u32| {
        format!("{pid}:M @00:{second}.000 * FAIL message received from <a> about <b>
            {pid}:M @00:{second}.001 * FAIL message received from <a> about <c>
            {pid}:M @01:{second}.000 * Clear FAIL state for node <b>: is reachable again and nobody is serving its slots after some time.")
    };
    of_files(&[("a.log", &log(500, 10)), ("b.log", &log(600, 17))]).omits("its clock");
}

#[test]
fn a_valkey_replica_that_is_reset_was_not_cut_off() {
    of_files(&[
        ("a.log", "500:M @00:00.000 * Node configuration loaded, I'm <a>
            500:M @09:00.040 * PONG contains mismatching sender ID. About node <b> () in shard <c> added 9 ms ago
            500:M @09:00.040 * Marking node <b> () as failing (quorum reached)."),
        ("b.log", "600:S @00:00.000 * Node configuration loaded, I'm <b>
            600:S @00:00.100 * Cluster state changed: ok
            600:S @09:00.000 * Moving myself to a new shard <c>.
            600:M @09:00.001 # Cluster is currently down: I am part of a minority partition."),
    ])
    .has_faults(&[])
    .says("b left its shard");
}

// ---- whose lines they are ---------------------------------------------------------------------------------------

#[test]
fn nodes_in_one_text_are_told_apart_by_prefix_heading_or_pid() {
    let [one, two, three] = [
        "M @00:00.000 # Connection with replica 192.0.2.8:6379 lost.",
        "S @00:00.010 # Connection with master lost.",
        "M @00:02.000 * Replica 192.0.2.8:6379 asks for synchronization",
    ];
    for (text, names) in [
        (format!("east - 1:{one}\nwest - 1:{two}\neast - 1:{three}"), ["east", "west"]),
        (format!("east.log:1:{one}\nwest.log:1:{two}\neast.log:1:{three}"), ["east", "west"]),
        (
            format!("May  4 17:00:00 east redis[1]: 1:{one}\nMay  4 17:00:00 west redis[1]: 1:{two}"),
            ["east", "west"],
        ),
        (format!("31:{one}\n32:{two}\n31:{three}"), ["pid-31", "pid-32"]),
        (
            format!("Master log:\n```\n1:{one}\n1:{three}\n```\n**Slave**\n```text\n1:{two}\n```"),
            ["master", "slave"],
        ),
        (format!("$ kubectl logs db-0\n1:{one}\n$ kubectl logs db-1\n1:{two}"), ["db-0", "db-1"]),
        (
            format!("==> east.log <==\n1:{one}\n==> west.log <==\n1:{two}\n==> east.log <==\n1:{three}"),
            ["east", "west"],
        ),
        (format!("db-0:\nI0504 log.go:16] 1:{one}\ndb-1:\nI0504 log.go:16] 1:{two}"), ["db-0", "db-1"]),
        (format!("1:{one}\n1:{three}\n1:{two}"), ["pid-1", "pid-1-2"]),
    ] {
        of(&text).has_logs(&names).has_faults(&[]);
    }
}

#[test]
fn nodes_that_start_one_after_the_other_are_no_restarts() {
    let start = |pid: u32, second: u32, port: u16, id: &str| {
        format!(
            "{pid}:C @00:0{second}.000 # oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
            {pid}:M @00:0{second}.002 * No cluster configuration found, I'm {id}
            {pid}:M @00:0{second}.003 * Running mode=cluster, port={port}.\n"
        )
    };
    of(&(start(20, 1, 7000, "<a>") + &start(21, 2, 7001, "<b>")))
        .has_logs(&["port-7000", "port-7001"])
        .has_faults(&[]);
    of(&(start(1, 1, 6379, "<a>") + &start(1, 2, 6379, "<b>")))
        .has_faults(&[])
        .says("are different nodes, or one");
}

#[test]
fn one_process_stays_one_node_across_prose_and_a_fork_into_the_background() {
    of("4410:C @00:00.000 # oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
        4411:M @00:00.004 * Node configuration loaded, I'm <a>
        4420:C @01:00.000 * DB saved on disk
        A little later:
        4411:M @02:00.000 # Cluster state changed: ok")
    .has_logs(&["db"])
    .has_faults(&[]);
}

#[test]
fn a_child_without_a_role_and_a_quoted_log_are_no_other_nodes() {
    of("[300] @00:00.000 * Background saving started by pid 301
        [301] @00:04.000 * DB saved on disk
        [300] @00:04.100 * Background saving terminated with success")
    .has_logs(&["db"]);
    let log = "1:S @00:00.000 # Connection with master lost.\n1:S @00:20.000 # Cluster state changed: fail\n";
    of(&format!("{log}You wrote:\n{log}")).has_logs(&["db"]);
}

#[test]
fn messages_without_a_date_are_refused_as_such() {
    let text = "09:30:00.100 notice redis[77]: Cluster state changed: fail";
    let error = read("db.log", text.as_bytes(), Window::default()).expect_err("it has no date");
    assert!(error.to_string().contains("cannot tell what happened"), "{error}");
}

#[test]
fn files_that_are_numbered_are_no_rotated_parts() {
    let line = "1:M @00:00.000 # Cluster state changed: ok";
    of_files(&[("10.0.0.1.log", line), ("10.0.0.2.log", line)]).has_logs(&["n10-0-0-1", "n10-0-0-2"]);
}

#[test]
fn lines_of_several_nodes_with_one_pid_are_called_mixed() {
    of("1:M @00:00.000 # Cluster state changed: fail\n1:S @00:00.300 # Cluster state changed: fail")
        .has_faults(&[])
        .says("are all from one node");
}

#[test]
fn line_ends_joined_lines_and_reversed_order_change_nothing() {
    let lines = [
        "6:S @00:00.000 # Connection with master lost.",
        "6:S @00:19.000 # Starting a failover election for epoch 4.",
        "6:S @00:19.010 # Failover election won: I'm the new master.",
        "6:M @00:19.020 # Cluster state changed: ok",
    ];
    let expected = of(&lines.join("\n"));
    expected.says("won the election for epoch 4");
    for end in ["\r", "\r\n", "\n\n", " ", "<br>", "\\n"] {
        assert_eq!(of(&lines.join(end)).text, expected.text, "{end:?}");
    }
    assert_eq!(of(&lines.into_iter().rev().collect::<Vec<_>>().join("\n")).text, expected.text);
}

/// Pieces of the logs of real servers, cut at fixed places and put together in several ways.
#[test]
#[ignore = "slow"]
fn any_excerpt_gives_a_valid_scenario_and_no_sure_guess() {
    let data = std::path::Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/data");
    let sorted = |folder: &std::path::Path| {
        let mut paths: Vec<_> =
            folder.read_dir().expect("a folder").map(|file| file.expect("a file").path()).collect();
        paths.sort();
        paths
    };
    for incident in sorted(&data) {
        let logs: Vec<String> =
            sorted(&incident).iter().map(|file| std::fs::read_to_string(file).expect("text")).collect();
        for cut in 0..24 {
            let piece = |number: usize| {
                let lines: Vec<&str> = logs[(cut + number * (1 + cut / 8)) % logs.len()].lines().collect();
                let from = (cut * 7 + number) % lines.len();
                format!(
                    "Node {number}:\n```\n{}\n```\n",
                    lines[from..lines.len().min(from + 2 + cut % 13)].join("\n")
                )
            };
            let answer = of(&(0..=cut % 4).map(piece).collect::<String>());
            let mut likely =
                answer.explanation.faults.iter().filter(|fault| fault.certainty == Certainty::Likely);
            assert!(likely.all(|fault| fault.kind.word() == "crash"), "{}", answer.text);
        }
    }
}

#[test]
fn a_process_that_has_only_just_started_does_not_show_its_role() {
    let start = format!("5:M @00:00.000 * Node configuration loaded, I'm {}", "1".repeat(40));
    of("5:M @00:00.000 # Unrecoverable error: corrupted cluster config file.").says("role unknown");
    of(&format!("{start}\n5:M @00:00.002 * Ready to accept connections")).says("role unknown");
    of(&format!("{start}\n5:M @00:02.000 * Cluster state changed: ok")).omits("role unknown");
}

#[test]
fn logs_that_name_more_than_5000_nodes_are_refused() {
    let line = |id: u32| {
        format!("1:M 04 May 2025 17:00:00.000 * Marking node {id:040x} as failing (quorum reached).\n")
    };
    let count = |nodes: u32| {
        let text: String = (1..=nodes).map(line).collect();
        rcsim_logs::check_node_count(&read("a.log", text.as_bytes(), Window::default()).expect("it is a log"))
    };
    assert!(count(5_000).is_ok());
    assert!(matches!(count(5_001), Err(rcsim_logs::LogError::TooManyNodes)));
}

#[test]
fn the_same_event_on_two_nodes_is_joined_only_if_each_node_keeps_its_order() {
    let replica = "1:S @00:03.000 * Marking node <a> as failing (quorum reached).";
    let late = "1:M @00:04.300 * Marking node <a> as failing (quorum reached).";
    of_files(&[("r.log", replica), ("m.log", late)]).says("as FAIL (the last of them at 17:00:04.300)");
    let refusing = format!("1:M @00:04.200 # Failover auth denied to <b>: its master is up\n{late}");
    of_files(&[("r.log", replica), ("m.log", &refusing)])
        .says("17:00:03.000  r marked node-1a1a1a1a as FAIL\n")
        .says("17:00:04.300  m marked node-1a1a1a1a as FAIL\n");
}

#[test]
fn a_node_whose_fail_took_the_cluster_down_is_a_master_in_the_scenario() {
    let failed = "9f".repeat(20);
    let answer = of(&format!(
        "7:S @00:01.000 * FAIL message received from <a> about <b>
         7:S @00:21.000 * FAIL message received from <c> about {failed}
         7:S @00:21.000 # Cluster state changed: fail"
    ));
    let (scenario, _) = scenario(&answer.night, &answer.explanation);
    let masters = &scenario.node_names()[..usize::from(scenario.cluster.masters)];
    assert!(masters.contains(&"node-9f9f9f9f".to_owned()), "{masters:?}");
}

#[test]
fn a_master_without_an_address_or_a_route_is_explained() {
    of("1:S @00:01.000 * Connecting to MASTER ?:7000
        1:S @00:01.000 # Unable to connect to MASTER: Invalid argument")
    .says("it has no IP address for its master");
    of("1:S @00:01.000 * Connecting to MASTER 192.0.2.7:7000
        1:S @00:04.000 # Error condition on socket for SYNC: No route to host")
    .says("have a new address");
}

#[test]
fn lines_with_numbers_before_the_time_of_a_wrapper_are_one_log() {
    of("208 I0504 17:00:01.000000 14:S Starting a failover election for epoch 11.
        209 I0504 17:00:01.200000 14:S Failover election won: I'm the new master.")
    .says("the log of 1 node")
    .says("won the election for epoch 11");
}

#[test]
fn a_candidate_replicates_the_node_that_failed_before_its_election_in_the_scenario() {
    let answer = of("7:M @00:01.000 * FAIL message received from <a> about <c>
        7:M @00:01.800 # Failover auth granted to <b> for epoch 9");
    let (_, assumed) = scenario(&answer.night, &answer.explanation);
    assert!(
        assumed.iter().any(|it| it.starts_with("node-2b2b2b2b is a replica of node-3c3c3c3c")),
        "{assumed:?}"
    );
}

#[test]
fn parts_that_may_be_of_one_node_are_not_counted_as_several_for_sure() {
    of("1:S @00:01.000 # Connection with master lost.
        # twenty seconds later
        1:S @00:21.000 # Cluster state changed: fail")
    .says("the logs of at most 2 nodes");
}

#[test]
fn a_stated_event_does_not_take_a_guessed_id_for_sure() {
    let saw = "1:M @00:09.000 * Marking node <a> as failing (quorum reached).";
    let quiet = "1:M @00:01.000 # Cluster state changed: ok";
    of_files(&[("x.log", saw), ("y.log", saw), ("z.log", quiet)])
        .says("marked node-1a1a1a1a (perhaps z) as FAIL");
}

#[test]
fn a_replica_that_starts_before_its_master_shows_no_crash() {
    let master = "7:C @00:00.500 # oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
        7:M @00:00.500 * Node configuration loaded, I'm <a>
        7:M @00:02.500 # Cluster state changed: ok";
    let replica = "8:C @00:00.000 # oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo
        8:M @00:00.000 * Node configuration loaded, I'm <b>
        8:S @00:00.001 * Connecting to MASTER 10.0.0.1:6379
        8:S @00:00.002 # Error condition on socket for SYNC: Connection refused
        8:S @00:00.003 - Connection with Node <a> at 10.0.0.1:16379 failed: Connection refused";
    let answer = of_files(&[("n1.log", master), ("n2.log", replica)]);
    assert!(answer.says("replica of n1").explanation.faults.is_empty(), "{}", answer.text);
}

#[test]
fn failed_starts_under_one_syslog_name_are_of_one_node() {
    for (failure, sentence) in [
        ("Sorry, the cluster configuration file nodes.conf is already used", "db failed to start"),
        ("Unrecoverable error: corrupted cluster config file.", "db could not start"),
    ] {
        let text = format!(
            "Jun  7 08:00:00 web redis[500]: Fatal: can't update cluster config file.
            Jun  7 08:00:00 web redis[510]: {failure}
            Jun  7 08:00:01 web redis[520]: {failure}"
        );
        of(&text).has_logs(&["db"]).says("db crashed").says(sentence);
        assert_eq!(of(&text.replace("web redis[520]", "app redis[520]")).night.members.len(), 2);
    }
}
