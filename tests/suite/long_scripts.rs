//! Lua scripts that take time (CM-32, CM-39). The replies are those of real servers.

use rcsim::prelude::*;

const ENDLESS: &str = "while true do end";
/// Waits for ARGV[1] ms by the clock of the node.
const WAIT: &str = "local function now() local t = redis.call('time') return t[1] * 1000 + t[2] / 1000 end \
                    local start = now() while now() - start < tonumber(ARGV[1]) do end return math.random(1e6)";

/// A cluster with two connections to n1: [`CALLER`] and [`OTHER`].
struct Bench {
    cluster: Simulation,
    client: ExternalClient,
}

const CALLER: u32 = 0;
const OTHER: u32 = 1;

impl Bench {
    fn new(version: &str, threshold: &str) -> Bench {
        let settings =
            format!(r#"{{ "busy-reply-threshold": "{threshold}", "cluster-node-timeout": "2s" }}"#);
        let text =
            format!(r#"{{ "name": "x", "cluster": {{ "version": "{version}", "settings": {settings} }} }}"#);
        let mut cluster = Simulation::from_scenario(&rcsim::parse(&text).expect("a valid scenario"), 1);
        let client = cluster.add_external_client("shop");
        assert_eq!([0; 2].map(|_| cluster.open(client, "n1").expect("there is an n1")), [CALLER, OTHER]);
        let mut bench = Bench { cluster, client };
        bench.replies(20);
        bench
    }

    fn send(&mut self, connection: u32, words: &[&str]) {
        self.cluster.send(self.client, connection, Command::new(words));
    }

    /// The replies of the next ms, on both connections.
    fn replies(&mut self, ms: u64) -> Vec<String> {
        self.cluster.run_for(Span::from_millis(ms));
        let text = |received| match received {
            Received::Reply(_, reply) => Some(reply.to_string()),
            Received::Closed(_) => Some("closed".to_owned()),
            Received::Opened(_) | Received::Refused(_) => None,
        };
        self.cluster.received(self.client).into_iter().filter_map(text).collect()
    }

    /// Sends a command on the other connection, and returns all replies that follow.
    fn ask(&mut self, line: &str) -> String {
        self.send(OTHER, &line.split(' ').collect::<Vec<_>>());
        self.replies(20).join(" | ")
    }

    /// Starts a script, which has not ended after 50 ms.
    fn start(&mut self, script: &str, argument: &str) {
        self.send(CALLER, &["EVAL", script, "1", "{b}key", argument]);
        assert_eq!(self.replies(50), [""; 0], "{script}");
    }

    fn assert_no_finding(self) {
        let findings = self.cluster.finish().findings;
        assert!(findings.is_empty(), "{findings:?}");
    }
}

#[test]
#[ignore = "slow"]
fn cm_32_time_passes_in_a_script_and_other_clients_wait() {
    let mut bench = Bench::new("redis-7.0", "5s");
    bench.start(WAIT, "1000");
    bench.send(OTHER, &["PING"]);
    assert_eq!(bench.replies(940), [""; 0]);
    assert_eq!(bench.replies(30).len(), 2);
    assert_eq!(bench.ask("SLOWLOG LEN"), "1");
    bench.assert_no_finding();
}

#[test]
#[ignore = "slow"]
fn cm_32_in_later_versions_the_clock_of_a_script_stands_until_the_node_is_busy() {
    let mut bench = Bench::new("valkey-9.1", "500ms");
    bench.start(WAIT, "100");
    assert_eq!([bench.replies(440).len(), bench.replies(40).len()], [0, 1]);
    bench.start("while os.clock() < 0.2 do end", "");
    assert_eq!([bench.replies(140).len(), bench.replies(30).len()], [0, 1]);
}

#[test]
#[ignore = "slow"]
fn cm_39_a_script_cannot_catch_its_kill() {
    let mut bench = Bench::new("redis-7.0", "10ms");
    for script in [
        ENDLESS,
        "while true do redis.pcall('get', KEYS[1]) end",
        "while true do pcall(function() while true do end end) end",
        "while true do xpcall(function() while true do end end, function() end) end",
        "while true do coroutine.resume(coroutine.create(function() while true do end end)) end",
        "while true do load(function() while true do end end) end",
    ] {
        bench.start(script, "");
        let busy = "-BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.";
        assert_eq!([bench.ask("PING"), bench.ask("FUNCTION KILL"), bench.ask("SHUTDOWN")], [busy; 3]);
        let replies = bench.ask("SCRIPT KILL");
        assert!(
            replies.contains("OK") && replies.contains("-ERR Script killed by user with SCRIPT KILL..."),
            "{script}: {replies}"
        );
        assert!(bench.ask("SCRIPT KILL").starts_with("-NOTBUSY"));
    }
}

#[test]
#[ignore = "slow"]
fn cm_39_a_node_answers_busy_and_accepts_a_kill_until_its_script_ends() {
    let mut bench = Bench::new("redis-7.0", "300ms");
    // The script's last slice begins after about 305 ms.
    bench.start(WAIT, "450");
    assert_eq!(bench.replies(350), [""; 0]);
    assert!(bench.ask("PING").starts_with("-BUSY"));
    let mut killed = Bench { cluster: bench.cluster.fork().expect("no program runs"), client: bench.client };
    assert!(bench.replies(50).concat().parse::<u32>().is_ok());
    assert_eq!(bench.ask("PING"), "PONG");
    assert_eq!(killed.ask("SCRIPT KILL"), "OK");
    assert!(killed.replies(50).concat().starts_with("-ERR Script killed by user"));
}

#[test]
fn cm_39_a_function_is_shown_and_killed_and_its_transaction_continues() {
    let mut bench = Bench::new("valkey-9.0", "10ms");
    let library = format!("#!lua name=shelf\nredis.register_function('spin', function() {ENDLESS} end)");
    for words in
        [&["FUNCTION", "LOAD", &library][..], &["MULTI"], &["FCALL", "spin", "0"], &["ECHO", "after"]]
    {
        bench.send(CALLER, words);
    }
    bench.send(CALLER, &["EXEC"]);
    assert_eq!(bench.replies(50), ["shelf", "OK", "QUEUED", "QUEUED"]);
    assert!(bench.ask("FUNCTION STATS").contains("spin"));
    assert!(bench.ask("SCRIPT KILL").contains("only call FUNCTION KILL"));
    let replies = bench.ask("FUNCTION KILL");
    assert!(replies.contains("killed by user with FUNCTION KILL.") && replies.contains("after"), "{replies}");
}

#[test]
fn cm_39_after_a_write_only_shutdown_nosave_ends_a_script_and_the_replica_gets_nothing() {
    let mut bench = Bench::new("redis-7.0", "10ms");
    bench.start("redis.call('set', KEYS[1], 1) while true do end", "");
    assert!(bench.ask("SCRIPT KILL").starts_with("-UNKILLABLE"));
    assert_eq!(bench.ask("SHUTDOWN NOSAVE"), "closed | closed");
    let keys = bench.cluster.command("n4", ["DBSIZE"]).expect("there is an n4");
    assert_eq!(keys, Some(Reply::Integer(0)));
}

#[test]
#[ignore = "long"]
fn cm_39_a_silent_script_causes_a_failover_and_a_busy_one_does_not() {
    for (threshold, promotions) in [("0ms", Some(&1)), ("100ms", None)] {
        let mut bench = Bench::new("redis-7.0", threshold);
        bench.start(WAIT, "8000");
        assert_eq!(bench.replies(12_000).len(), 1);
        assert_eq!(bench.cluster.event_counts().get("promoted"), promotions, "threshold {threshold}");
        bench.assert_no_finding();
    }
}

#[test]
#[ignore = "slow"]
fn cm_39_a_replica_applies_its_stream_only_after_its_script() {
    let mut bench = Bench::new("redis-7.0", "10ms");
    let reader = bench.cluster.open(bench.client, "n4").expect("there is an n4");
    bench.replies(20);
    let script = format!("local function wait() {WAIT} end wait() return redis.call('exists', KEYS[1])");
    bench.send(reader, &["READONLY"]);
    bench.send(reader, &["EVAL_RO", &script, "1", "{b}key", "300"]);
    bench.send(reader, &["EXISTS", "{b}key"]);
    assert_eq!([bench.replies(100).concat(), bench.ask("SET {b}key 1")], ["OK", "OK"]);
    assert_eq!(bench.replies(300), ["0", "0"]);
    bench.send(reader, &["EXISTS", "{b}key"]);
    assert_eq!(bench.replies(20), ["1"]);
}

#[test]
#[ignore = "slow"]
fn a_fork_in_the_middle_of_a_script_runs_as_its_original() {
    let mut bench = Bench::new("redis-7.0", "10ms");
    bench.start("local sum = 0 for i = 1, 40000 do sum = sum + math.random(redis.call('incr', KEYS[1])) end return sum", "");
    let fork = Bench { cluster: bench.cluster.fork().expect("no program runs"), client: bench.client };
    let [first, second] =
        [bench, fork].map(|mut it| (it.replies(200), it.ask("GET {b}key"), it.cluster.fingerprint()));
    assert_eq!((first.0.len(), first.1.as_str()), (1, "40000"));
    assert_eq!(first, second);
}

#[test]
#[ignore = "long"]
fn cm_32_a_script_ends_with_an_error_that_names_the_limit_of_its_memory() {
    let large = "local s = string.rep('x', 2^20) local t = {} for i = 1, 600 do t[i] = s end";
    for (script, limit) in [
        (format!("{large} return t"), "a reply of more than 512 MiB"),
        (format!("{large} return redis.call('rpush', KEYS[1], unpack(t))"), "a command of more than 512 MiB"),
        (format!("{large} return cmsgpack.pack(t)"), "MessagePack of more than 512 MiB"),
        (format!("{large} while true do redis.call('set', KEYS[1], s) end"), "writes take more than 512 MiB"),
    ] {
        let mut bench = Bench::new("redis-7.0", "5s");
        bench.send(CALLER, &["EVAL", &format!("redis.set_repl(redis.REPL_NONE) {script}"), "1", "{b}key"]);
        let replies = bench.replies(4000).concat();
        assert!(replies.contains(limit), "{script}: {replies:.200}");
    }
}
