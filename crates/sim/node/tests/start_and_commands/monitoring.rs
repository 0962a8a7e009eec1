//! SLOWLOG, LATENCY, MEMORY, MONITOR, and what INFO tells monitoring.

use rcsim_protocol::{Allowance, Reply, Settings};

use super::commands::error;
use super::data::master;
use super::support::Bench;

#[test]
fn the_slow_log_has_what_took_longer_than_the_setting_allows() {
    let mut node = master();
    node.ask("SET a 1");
    node.ask("DEBUG SLEEP 0.0099");
    assert_eq!(node.ask("SLOWLOG LEN"), Reply::Integer(0), "the limit is 10 ms");
    node.ask("DEBUG SLEEP 0.01");
    let at_s = node.now_ms / 1000;
    let entry = |id: i64, micros: i64, words: &[&str]| {
        let words = Reply::Array(words.iter().map(Reply::bulk).collect());
        let numbers = [id, at_s, micros].map(Reply::Integer);
        let client = [words, Reply::bulk("127.0.0.1:40000"), Reply::bulk("")];
        Reply::Array(numbers.into_iter().chain(client).collect())
    };
    let slept = entry(0, 10_000, &["DEBUG", "SLEEP", "0.01"]);
    assert_eq!(node.ask("SLOWLOG GET"), Reply::Array(vec![slept.clone()]));
    node.ask("CONFIG SET slowlog-log-slower-than 0 slowlog-max-len 2");
    // Each is added when it has run, so it does not see itself.
    let set = entry(1, 0, &["CONFIG", "SET", "slowlog-log-slower-than", "0", "slowlog-max-len", "2"]);
    assert_eq!(node.ask("SLOWLOG GET -1"), Reply::Array(vec![set, slept]));
    assert_eq!(node.ask("SLOWLOG GET 1"), Reply::Array(vec![entry(2, 0, &["SLOWLOG", "GET", "-1"])]));
    node.ask("CONFIG SET slowlog-log-slower-than -1");
    assert_eq!((node.ask("SLOWLOG RESET"), node.ask("SLOWLOG LEN")), (Reply::ok(), Reply::Integer(0)));
    let range = "ERR count should be greater than or equal to -1";
    assert_eq!((node.ask("SLOWLOG GET -2"), node.ask("SLOWLOG GET x")), (error(range), error(range)));
    let form = "ERR unknown subcommand or wrong number of arguments for 'GET'. Try SLOWLOG HELP.";
    assert_eq!(node.ask("SLOWLOG GET 1 2"), error(form));
}

#[test]
fn the_latency_monitor_keeps_what_is_longer_than_its_threshold() {
    let mut node = master();
    node.ask("DEBUG SLEEP 0.2");
    assert_eq!(node.ask("LATENCY LATEST"), Reply::Array(Vec::new()), "it is off");
    node.ask("CONFIG SET latency-monitor-threshold 50");
    ["0.2", "0.1", "0.01"].iter().for_each(|span| _ = node.ask(&format!("DEBUG SLEEP {span}")));
    let first_s = node.now_ms / 1000;
    node.now_ms += 1000;
    node.ask("DEBUG SLEEP 0.1");
    assert_eq!(node.ask("LATENCY LATEST").to_string(), format!("[[command {} 100 200]]", first_s + 1));
    let history = format!("[[{first_s} 200] [{} 100]]", first_s + 1);
    assert_eq!(node.ask("LATENCY HISTORY command").to_string(), history);
    assert_eq!(node.ask("LATENCY HISTORY fork"), Reply::Array(Vec::new()));
    assert_eq!(
        (node.ask("LATENCY RESET fork"), node.ask("LATENCY RESET")),
        (Reply::Integer(0), Reply::Integer(1))
    );
    assert_eq!(node.ask("LATENCY LATEST"), Reply::Array(Vec::new()));
}

#[test]
fn info_and_histograms_tell_how_long_commands_took() {
    let mut node = master();
    node.ask("CONFIG RESETSTAT");
    ["PING", "PING", "DEBUG SLEEP 0.1"].iter().for_each(|command| _ = node.ask(command));
    let histogram = node.ask("LATENCY HISTOGRAM ping debug nope").to_string();
    assert_eq!(histogram, "debug=calls=1 histogram_usec=135266=1   ping=calls=2 histogram_usec=1=2   ");
    let calls = node.ask("INFO commandstats").to_string();
    assert!(calls.contains("cmdstat_debug:calls=1,usec=100000,usec_per_call=100000.00,rejected"), "{calls}");
    let stats = node.ask("INFO latencystats").to_string();
    assert!(stats.contains("latency_percentiles_usec_ping:p50=0.001,p99=0.001,p99.9=0.001\r\n"), "{stats}");
    assert!(stats.contains("latency_percentiles_usec_debug:p50=100139.007,"), "{stats}");
    node.ask("CONFIG SET latency-tracking no");
    assert_eq!(node.ask("INFO latencystats").to_string(), "# Latencystats\r\n");
}

#[test]
fn network_traffic_is_counted_in_bytes_of_the_protocol() {
    let mut node = master();
    node.ask("CONFIG RESETSTAT");
    let before = node.info("total_net_input_bytes");
    let sent = node.info("total_net_output_bytes");
    let number = |text: String| text.parse::<u64>().expect("a number");
    let before = number(before);
    let sent = number(sent);
    node.ask("SET a 1");
    let input = number(node.info("total_net_input_bytes")) - before;
    // SET has 27 bytes, and `*2 $4 INFO $3 all` 23, which is asked twice.
    assert!(input > 27 && input < 200, "{input}");
    assert!(number(node.info("total_net_output_bytes")) > sent + 5);
}

#[test]
fn memory_grows_with_keys_and_its_peak_stays() {
    let mut node = master();
    let usage = |node: &mut Bench, key: &str| node.ask(&format!("MEMORY USAGE {key}"));
    node.ask("SET a 1");
    node.ask(&format!("SET b {}", "x".repeat(1000)));
    let (Reply::Integer(small), Reply::Integer(large)) = (usage(&mut node, "a"), usage(&mut node, "b"))
    else {
        panic!("both are there");
    };
    assert!(small > 2 && large == small + 999, "{small} {large}");
    assert_eq!(usage(&mut node, "c"), Reply::Null);
    assert_eq!(node.ask("MEMORY USAGE a SAMPLES 5"), Reply::Integer(small));
    assert_eq!(node.ask("MEMORY USAGE a SAMPLES -1"), error("ERR syntax error"));
    let used: u64 = node.info("used_memory").parse().expect("a number");
    node.tick_after(100);
    node.ask("DEL b");
    assert_eq!(node.info("used_memory_peak"), used.to_string());
    assert_eq!(node.info("used_memory"), (used - large as u64).to_string());
    let stats = node.ask("MEMORY STATS").to_string();
    assert!(stats.contains(&format!("peak.allocated={used} ")) && stats.contains("keys.count=1 "), "{stats}");
    assert!(stats.contains("db.0=overhead.hashtable.main="), "{stats}");
    assert!(stats.contains("peak.percentage=99.") && stats.contains("dataset.percentage="), "{stats}");
    assert_eq!(node.ask("MEMORY PURGE"), Reply::ok());
}

#[test]
fn classes_of_key_events_are_shown_as_a_server_shows_them() {
    let mut node = master();
    for (set, shown) in [
        ("KEA", "AKE"),
        ("Am", "Am"),
        ("KEAmn", "AKEm"),
        ("KEg$lshzxetd", "AKE"),
        ("KEn", "nKE"),
        ("Emtd", "tdEm"),
    ] {
        assert_eq!(node.ask(&format!("CONFIG SET notify-keyspace-events {set}")), Reply::ok());
        let expected = format!("notify-keyspace-events={shown} ");
        assert_eq!(node.ask("CONFIG GET notify-keyspace-events").to_string(), expected, "{set}");
    }
    let refused = "ERR CONFIG SET failed (possibly related to argument 'notify-keyspace-events') - Invalid event class \
                   character. Use 'Ag$lshzxeKEtmdn'.";
    assert_eq!(node.ask("CONFIG SET notify-keyspace-events Kxy"), error(refused));
}

#[test]
fn a_monitor_sees_what_runs_and_has_no_business_with_the_data() {
    let mut node = master();
    let monitor = node.connect(2);
    assert_eq!(node.ask_as(monitor, "MONITOR"), Reply::ok());
    let seen = |node: &mut Bench, command: &str| {
        node.ask(command);
        let lines: Vec<String> = node.replies_to(monitor).iter().map(ToString::to_string).collect();
        lines.iter().filter_map(|line| Some(line.split_once("] ")?.1.to_owned())).collect::<Vec<_>>()
    };
    assert_eq!(seen(&mut node, "SET a 1"), [r#""SET" "a" "1""#]);
    assert_eq!((seen(&mut node, "GET"), seen(&mut node, "CONFIG GET port")), (Vec::new(), Vec::new()));
    node.ask("MULTI");
    node.ask("GET a");
    assert_eq!(seen(&mut node, "EXEC"), [r#""GET" "a""#, r#""EXEC""#]);
    assert_eq!(node.ask_as(monitor, "GET a"), error("ERR Replica can't interact with the keyspace"));
    assert_eq!(node.ask_as(monitor, "RESET"), Reply::simple("RESET"));
    assert_eq!(node.ask_as(monitor, "GET a").to_string(), "1");
    assert_eq!(seen(&mut node, "PING"), [""; 0]);
}

#[test]
fn cf_39_modules_are_loaded_only_if_the_settings_allow_it_and_there_are_none() {
    let mut node = master();
    assert_eq!(node.ask("MODULE LIST"), Reply::Array(Vec::new()));
    let refused = node.ask("MODULE LOAD /a.so").to_string();
    assert!(
        refused.starts_with("-ERR MODULE command not allowed. If the enable-module-command option"),
        "{refused}"
    );

    let settings = Settings { enable_module_command: Allowance::Yes, ..Settings::default() };
    let mut node = Bench::boot(settings, None).expect("a new node");
    let missing = error("ERR Error loading the extension. Please check the server logs.");
    assert_eq!(node.ask("MODULE LOAD /a.so"), missing);
    assert_eq!(
        node.ask("MODULE UNLOAD a"),
        error("ERR Error unloading module: no such module with that name")
    );
}

#[test]
fn latency_doctor_and_graph_describe_the_samples() {
    let mut node = master();
    assert!(node.ask("LATENCY DOCTOR").to_string().starts_with("The latency monitor is off."));
    assert_eq!(node.ask("LATENCY GRAPH command"), Reply::err("No samples available for event 'command'"));
    node.ask("CONFIG SET latency-monitor-threshold 10");
    node.ask("DEBUG SLEEP 0.6");
    node.now_ms += 2000;
    node.ask("DEBUG SLEEP 0.02");
    let summary = "command: samples 2, min 20 ms, mean 310 ms, max 600 ms, max since reset 600 ms\n";
    assert!(node.ask("LATENCY DOCTOR").to_string().contains(summary));
    let bars = format!("     2 s ago    600 ms {}\n     0 s ago     20 ms ##\n", "#".repeat(60));
    assert_eq!(node.ask("LATENCY GRAPH command"), Reply::verbatim(format!("{summary}{bars}")));
}

#[test]
fn lolwut_and_pfselftest_answer_as_on_a_server() {
    let mut node = master();
    assert_eq!(node.ask("LOLWUT"), Reply::verbatim("Redis ver. 7.0.15\n"));
    assert_eq!(node.ask("LOLWUT VERSION x"), Reply::err("value is not an integer or out of range"));
    assert_eq!(node.ask("PFSELFTEST"), Reply::ok());
}
