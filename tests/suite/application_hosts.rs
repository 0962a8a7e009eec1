//! The hosts of applications: their byte streams, their faults, and their part of the summary.

use rcsim::internal::{ApplicationHost, HostEvent, Internals, StreamError, StreamId};
use rcsim::prelude::*;
use rcsim_report::{Interest, Plain, RunInfo};

const SECOND: Span = Span::from_secs(1);

/// The host `app`, connected to n1, which owns the key `b`.
struct Bench {
    cluster: Simulation,
    host: ApplicationHost,
    stream: StreamId,
}

fn scenario(timeline: &str) -> Scenario {
    let cluster = r#"{ "settings": { "cluster-node-timeout": "1s" } }"#;
    rcsim::parse(&format!(
        r#"{{ "name": "x", "cluster": {cluster}, "hosts": ["app"], "timeline": [{timeline}] }}"#
    ))
    .unwrap()
}

impl Bench {
    fn new(timeline: &str) -> Bench {
        Bench::of(Simulation::from_scenario(&scenario(timeline), 1))
    }

    fn of(mut cluster: Simulation) -> Bench {
        let host = cluster.add_host("app").unwrap();
        let stream = cluster.with_hosts(|hosts| hosts.connect(host, "n1", 6379));
        let mut bench = Bench { cluster, host, stream };
        assert!(matches!(bench.events(Span::from_millis(10))[..], [HostEvent::Connected { .. }]));
        bench
    }

    fn write(&mut self, text: &str) {
        self.cluster.with_hosts(|hosts| hosts.write(self.host, self.stream, text.as_bytes()));
    }

    fn events(&mut self, time: Span) -> Vec<HostEvent> {
        self.cluster.run_for(time);
        self.cluster.with_hosts(|hosts| hosts.take_events()).into_iter().map(|(_, event)| event).collect()
    }

    /// The bytes that arrive soon after a write, and `<end>` for the end of the stream.
    fn ask(&mut self, text: &str) -> String {
        self.write(text);
        let as_text = |event| match event {
            HostEvent::Data(_, bytes) => String::from_utf8(bytes).unwrap(),
            HostEvent::EndOfStream(_) => "<end>".to_owned(),
            other => panic!("{other:?}"),
        };
        self.events(Span::from_millis(200)).into_iter().map(as_text).collect()
    }

    fn waits(&self) -> Vec<String> {
        let run = self.cluster.summary();
        run.applications[0].waiting.iter().map(|it| it.in_words(&run.names)).collect()
    }

    fn has_met_fault(&self) -> bool {
        self.cluster.summary().applications[0].has_met_fault
    }

    fn assert_reports(&self, parts: &[&str]) {
        let text =
            rcsim_report::human(&self.cluster.summary(), &RunInfo::default(), Some(Interest::Story), &Plain);
        parts.iter().for_each(|part| assert!(text.contains(part), "no {part:?} in\n{text}"));
    }

    fn check_resp(&mut self) {
        assert_eq!([self.ask("*2\r\n$3\r\nGE"), self.ask("T\r\n$1\r\nb\r\n")], ["", "$-1\r\n"]);
        assert!(self.ask("HELLO 3\r\nGET b\r\n").ends_with("_\r\n"));
        assert!(self.ask("HELLO 2\r\nGET b\r\n").ends_with("$-1\r\n"));
        assert_eq!(self.ask("CLIENT REPLY SKIP\r\nINCR b\r\nINCR b\r\n"), ":2\r\n");
        self.ask("SUBSCRIBE one two\r\nPING\r\n");
        assert_eq!(self.waits(), ["a Pub/Sub message from n1"]);
        self.ask("UNSUBSCRIBE\r\nBLPOP {b}list 1\r\n");
        assert_eq!(self.waits(), ["the reply to BLPOP from n1"]);
        self.events(SECOND);
        self.write("PING\r\n");
        self.cluster.with_hosts(|hosts| hosts.shut_down_writing(self.host, self.stream));
        assert_eq!(self.ask("ECHO late\r\n"), "+PONG\r\n<end>");
        assert_eq!((self.waits(), self.cluster.summary().client_failures), (vec![], vec![]));
    }

    /// Two acknowledged writes stay behind on n1, and one whose reply never arrives.
    fn lose_writes(&mut self) -> Summary {
        self.ask("SET {b}safe 1\r\n");
        self.cluster.partition(&["n1", "app"]).unwrap();
        assert_eq!(self.ask("SET {b}waited 1\r\nWAIT 1 10\r\nSADD {b}set x\r\n"), "+OK\r\n:0\r\n:1\r\n");
        self.cluster.cut("n1", "app").unwrap();
        assert_eq!(self.ask("SET {b}unanswered 1\r\n"), "");
        self.events(Span::from_secs(5));
        self.cluster.summary()
    }
}

#[test]
fn a_stream_speaks_both_versions_of_resp_and_can_be_half_closed() {
    Bench::new("").check_resp();
}

#[test]
fn invalid_bytes_get_an_error_after_the_earlier_replies() {
    assert_eq!(
        Bench::new("").ask("PING\r\n*x\r\n"),
        "+PONG\r\n-ERR Protocol error: invalid multibulk length\r\n<end>"
    );
}

#[test]
fn refusal_reset_and_timeout_differ() {
    let mut bench =
        Bench::new(r#"{ "at": "1s", "network": { "between": ["app", "n1"], "reset": true }, "for": "1s" }"#);
    bench.cluster.crash("n5").unwrap();
    let [unknown, refused, silent] = ["db", "n5", "10.9.9.9"]
        .map(|to| bench.cluster.with_hosts(|hosts| hosts.connect(bench.host, to, 6379)));
    let expected = [
        (unknown, StreamError::UnknownHost),
        (refused, StreamError::Refused),
        (bench.stream, StreamError::Reset),
        (silent, StreamError::TimedOut),
    ];
    assert_eq!(
        bench.events(Span::from_secs(128)),
        expected.map(|(stream, error)| HostEvent::Failed(stream, error))
    );
    bench.assert_reports(&["app got \"connection refused\" on n5", "3 of 3 not served"]);
}

#[test]
fn the_owner_learns_of_each_fault_of_its_process() {
    let timeline = r#"{ "at": "1s", "pause": "app", "for": "1s" }, { "at": "6s", "crash": "app", "for": "1s" },
        { "at": "3s", "slow": { "node": "app", "loop": "300ms" }, "for": "1s" }"#;
    assert_eq!(rcsim::parse(&scenario(timeline).to_json()).unwrap(), scenario(timeline));
    let mut bench = Bench::new(timeline);
    bench.write("BLPOP b 1.5\r\n");
    let timed_out = HostEvent::Data(bench.stream, b"*-1\r\n".to_vec());
    let slowed = HostEvent::Slowed(Span::from_millis(300));
    assert_eq!(bench.events(Span::from_secs(3)), [HostEvent::Paused, HostEvent::Resumed, timed_out, slowed]);
    assert_eq!([bench.ask("PING\r\n"), bench.ask("")], ["", "+PONG\r\n"]);
    assert_eq!(
        bench.events(Span::from_secs(4)),
        [HostEvent::Slowed(Span::ZERO), HostEvent::Killed, HostEvent::Restarted]
    );
    assert_eq!(bench.ask("PING\r\n"), "", "the connection has died with the process");
    assert!(bench.has_met_fault() && bench.cluster.faults().iter().all(FaultLedger::fired));
    bench.cluster.with_hosts(|hosts| hosts.exit(bench.host));
    bench.cluster.restart("app").unwrap();
    assert_eq!(bench.events(SECOND), []);
}

#[test]
fn only_acknowledged_writes_are_lost_and_the_report_has_their_cause() {
    let mut bench = Bench::new("");
    bench.cluster.with_hosts(|hosts| hosts.add_note(bench.host, "hello"));
    let run = bench.lose_writes();
    let losses = Vec::from_iter(run.losses.iter().map(|it| (&*it.key, it.replicas, it.cause.word())));
    assert_eq!(losses, [("{b}waited", Some(0), "isolated-master"), ("{b}set", None, "isolated-master")]);
    bench.assert_reports(&[
        "prints \"hello\"",
        "loses 2 writes that n1 has acknowledged",
        "the write of app to the key {b}set (SADD)",
        "WAIT had returned 0 for 1 of",
        "app, for the reply to SET from n1",
    ]);
    let json = rcsim_report::to_json(&run, &Default::default(), 0.0);
    assert_eq!([&json["losses"][0]["client"], &json["applications"][0]["waiting"][0]["node"]], ["app", "n1"]);
    assert_eq!(json["clients"]["unanswered"], 1);
}

#[test]
fn a_confirmed_write_is_not_judged_while_its_shard_is_down_and_is_lost_afterwards() {
    let mut bench = Bench::new(r#"{ "at": "1s", "crash": ["n1", "n4"] }, { "at": "3s", "restart": "n1" }"#);
    assert_eq!(bench.ask("INCR b\r\nINCR b\r\nWAIT 1 0\r\n"), ":1\r\n:2\r\n:1\r\n");
    bench.events(SECOND);
    bench.assert_reports(&["not judged, because an application wrote to slots that no master serves"]);
    bench.events(Span::from_secs(6));
    let run = bench.cluster.summary();
    assert_eq!(Vec::from_iter(run.losses.iter().map(|it| it.replicas)), [Some(1); 2]);
    assert_eq!(run.why_losses_are_unknown(), None);
}

#[test]
fn a_fault_is_met_only_if_it_hinders_a_request() {
    for (node, is_met) in [("n5", false), ("n1", true)] {
        let mut bench = Bench::new(&format!(r#"{{ "at": "1s", "pause": "{node}", "for": "100ms" }}"#));
        bench.write("BLPOP b 2\r\nNONSENSE\r\n");
        bench.events(Span::from_secs(3));
        assert_eq!(bench.has_met_fault(), is_met, "{node}");
        assert_eq!(rcsim::verdict_line(&bench.cluster.summary()).contains("app met no fault"), !is_met);
    }
}

#[test]
fn a_request_to_an_isolated_master_meets_the_fault_although_it_is_served() {
    let mut bench = Bench::new("");
    bench.cluster.partition(&["n1", "app"]).unwrap();
    assert!(!bench.has_met_fault());
    assert_eq!(bench.ask("GET b\r\n"), "$-1\r\n");
    assert!(bench.has_met_fault());
}

/// A node drops a client that leaves more unread than the kernels and its output buffer take.
fn check_slow_reader(mut bench: Bench) {
    bench.ask("CONFIG SET client-output-buffer-limit 'normal 2mb 0 0'\r\nSETRANGE b 499999 x\r\n");
    bench.cluster.with_hosts(|hosts| hosts.limit_buffers(bench.host, bench.stream));
    // Valkey 9 does not count the reply to a GET of such a long string (CM-40).
    let replies = Vec::from_iter((0..20).map(|_| bench.ask("GETRANGE b 0 -1\r\n")));
    assert!(replies.iter().any(|reply| reply.ends_with("<end>")));
    assert!(replies.concat().len() < 5_000_000);
}

#[test]
fn a_slow_reader_overflows_its_output_buffer_cm_40() {
    check_slow_reader(Bench::new(""));
}

/// The names that a scan of 600 returns, if it continues on the replica after its fourth call.
fn scan(version: &str, fill: &str, command: &str, changes_node: bool) -> Vec<String> {
    let text = format!(r#"{{ "name": "x", "cluster": {{ "version": "{version}" }} }}"#);
    let mut bench = Bench::of(Simulation::from_scenario(&rcsim::parse(&text).unwrap(), 1));
    bench.ask(&String::from_iter(
        (0..600).map(|number| format!("{}\r\n", fill.replace('#', &format!("m{number}")))),
    ));
    let mut cursor = "0".to_owned();
    let mut names = Vec::new();
    for call in 0..99 {
        if call == 4 && changes_node {
            bench.stream = bench.cluster.with_hosts(|hosts| hosts.connect(bench.host, "n4", 6379));
            bench.write("READONLY\r\n");
            bench.events(Span::from_millis(10));
        }
        let reply = bench.ask(&format!("{command} {cursor} COUNT 50\r\n"));
        names.extend(reply.lines().filter(|line| line.starts_with('m')).map(str::to_owned));
        cursor = reply.lines().nth(2).unwrap().to_owned();
        if cursor == "0" {
            return names;
        }
    }
    panic!("{command} does not end")
}

#[test]
#[ignore = "slow"]
fn a_cursor_of_another_node_skips_and_repeats_names_dv_74() {
    let counts = |names: Vec<String>| (names.len(), std::collections::BTreeSet::from_iter(names).len());
    for (version, fill, command) in [
        ("redis-7.0", "SADD b #", "SSCAN b"),
        ("redis-7.0", "HSET b # 1", "HSCAN b"),
        ("redis-7.0", "ZADD b 1 #", "ZSCAN b"),
        ("redis-7.0", "SET #{b} 1", "SCAN"),
        ("valkey-8.1", "SET #{b} 1", "SCAN"),
    ] {
        assert_eq!(counts(scan(version, fill, command, false)), (600, 600), "{command}");
        // A third of the 400 remaining names comes before the cursor in the other node's order.
        let (all, distinct) = counts(scan(version, fill, command, true));
        assert!((540..660).contains(&all) && (420..510).contains(&distinct), "{command}: {all}, {distinct}");
    }
    // Few keys share a slot, and only later versions have a table for each.
    let found = |version, changes_node| counts(scan(version, "SET # 1\r\nSET #x 1", "SCAN", changes_node)).1;
    assert!(found("redis-7.0", true) + 30 < found("redis-7.0", false));
    assert!(found("valkey-8.1", true) + 2 >= found("valkey-8.1", false));
}

#[test]
fn an_order_cannot_start_a_program() {
    let order = serde_json::json!({ "exec": ["true"] });
    let error = scenario("").addition_at(SECOND, order, &rcsim_runner::vocabulary()).unwrap_err();
    assert!(error.contains("--allow-exec"), "{error}");
}

#[test]
fn a_host_needs_a_name_that_faults_can_use() {
    let mut cluster = Bench::new("").cluster;
    assert!(["n1", "all", "two words", ""].iter().all(|name| cluster.add_host(name).is_err()));
}

#[test]
#[ignore = "needs server binaries"]
fn binaries_carry_the_same_streams_and_their_losses_are_not_judged() {
    for path in crate::binaries::binaries() {
        let servers = rcsim::binaries::Servers::all(&path).unwrap();
        let start = || Bench::of(Simulation::from_scenario_with(&scenario(""), 1, &servers).unwrap());
        start().check_resp();
        check_slow_reader(start());
        let mut bench = start();
        assert_eq!(bench.lose_writes().losses, []);
        bench.assert_reports(&["not judged, because rcsim does not track the writes of applications"]);
    }
}
