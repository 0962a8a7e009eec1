//! `maxmemory`: which keys are evicted, what is propagated, and what is refused (EV-1 … EV-8). Compared with a server of 7.0.15.

use rcsim_node::{DiskStep, Effect};
use rcsim_observe::Event;
use rcsim_protocol::{Reply, Settings};

use super::commands::error;
use super::following::{from_master, stream};
use super::support::Bench;

const OOM: &str = "OOM command not allowed when used memory > 'maxmemory'.";
/// The keys of each test.
const KEYS: i64 = 200;

/// A master with keys `k0`, `k1` …, which were used a second after each other. Keys with an odd number expire, those with
/// a greater number sooner.
fn master(pairs: &[(&str, &str)]) -> Bench {
    let mut settings = Settings { save: Vec::new(), ..Settings::default() };
    pairs.iter().for_each(|(name, value)| settings.set(name, value).expect("a legal value"));
    let mut node = Bench::boot(settings, None).expect("a new node").serving();
    for index in 0..KEYS {
        node.tick_after(1_000);
        let life = if index % 2 == 1 { format!(" EX {}", 1_000_000 - 10 * index) } else { String::new() };
        node.ask(&format!("SET k{index} {:0100}{life}", 0));
    }
    node
}

/// Takes this number of keys away by lowering the limit, and says which are left.
fn left_of(node: &mut Bench, evicted: i64) -> Vec<i64> {
    let used: u64 = node.info("used_memory").parse().expect("a number");
    let each = 72 + 100 + 4;
    let limit = used - each * evicted as u64;
    node.ask(&format!("CONFIG SET maxmemory {limit}"));
    let told = |effect: &Effect| matches!(effect, Effect::Event(Event::KeyEvicted { .. }));
    let count = node.effects.iter().filter(|effect| told(effect)).count() as i64;
    assert_eq!(node.info("evicted_keys"), count.to_string());
    let is_left = |index: &i64| node.node.observed().value(format!("k{index}").as_bytes()).is_some();
    let left: Vec<i64> = (0..KEYS).filter(is_left).collect();
    assert_eq!(left.len() as i64, KEYS - count);
    assert!((evicted..evicted + 3).contains(&count), "{count}: keys with short names need less");
    left
}

/// The average number of the keys that are gone.
fn average_gone(left: &[i64]) -> i64 {
    let gone: Vec<i64> = (0..KEYS).filter(|index| !left.contains(index)).collect();
    gone.iter().sum::<i64>() / gone.len() as i64
}

#[test]
fn ev_2_ev_3_each_policy_chooses_its_own_keys() {
    for (policy, range, expiring_only) in [
        ("allkeys-lru", 0..60, false),
        ("volatile-lru", 0..60, true),
        ("volatile-ttl", 140..200, true),
        ("allkeys-random", 70..130, false),
        ("volatile-random", 70..130, true),
    ] {
        let mut node = master(&[("maxmemory-policy", policy)]);
        let left = left_of(&mut node, 50);
        let average = average_gone(&left);
        assert!(range.contains(&average), "{policy}: {average}");
        let lasting = left.iter().filter(|index| *index % 2 == 0).count() as i64;
        assert_eq!(lasting == KEYS / 2, expiring_only, "{policy}");
    }
}

#[test]
fn ev_2_reading_saves_a_key_under_lru_and_not_under_lrm() {
    for (policy, range) in [("allkeys-lru", 100..160), ("allkeys-lrm", 0..60)] {
        let mut node = master(&[("maxmemory-policy", policy)]);
        node.tick_after(1_000);
        (0..100).for_each(|index| _ = node.ask(&format!("GET k{index}")));
        let average = average_gone(&left_of(&mut node, 30));
        assert!(range.contains(&average), "{policy}: {average}");
    }
}

#[test]
fn ev_3_more_samples_choose_better() {
    let average = |samples| {
        let mut node = master(&[("maxmemory-policy", "allkeys-lru"), ("maxmemory-samples", samples)]);
        average_gone(&left_of(&mut node, 50))
    };
    let few = average("1");
    let all = average("1000");
    assert!(all <= 26 && few > all + 10, "{few} {all}");
}

#[test]
fn ev_5_rarely_used_keys_go_first_under_an_lfu_policy() {
    for policy in ["allkeys-lfu", "volatile-lfu"] {
        let mut node =
            master(&[("maxmemory-policy", policy), ("lfu-log-factor", "1"), ("lfu-decay-time", "0")]);
        assert_eq!(node.ask("OBJECT FREQ k0"), Reply::Integer(5));
        for _ in 0..100 {
            (0..KEYS / 2).for_each(|index| drop(node.ask(&format!("GET k{index}"))));
        }
        let Reply::Integer(frequency) = node.ask("OBJECT FREQ k0") else { panic!("a number") };
        assert!((10..30).contains(&frequency), "{frequency}");
        assert_eq!(node.ask("SET k0 1"), Reply::ok());
        let Reply::Integer(after) = node.ask("OBJECT FREQ k0") else { panic!("a number") };
        assert!((frequency..=frequency + 1).contains(&after), "a new value keeps it");
        let left = left_of(&mut node, 30);
        assert!(
            left.iter().take_while(|index| **index < KEYS / 2).count() as i64 == KEYS / 2,
            "{policy}: {left:?}"
        );
    }
}

#[test]
fn ev_5_a_frequency_falls_with_the_minutes() {
    let mut node = master(&[("maxmemory-policy", "allkeys-lfu"), ("lfu-decay-time", "2")]);
    node.ask("SET fresh 1");
    node.tick_after(5 * 60_000);
    assert_eq!(node.ask("OBJECT FREQ fresh"), Reply::Integer(3));
    node.tick_after(60 * 60_000);
    assert_eq!(node.ask("OBJECT FREQ fresh"), Reply::Integer(0));
}

#[test]
fn ev_1_what_needs_memory_is_refused_when_nothing_is_left_to_evict() {
    for policy in ["noeviction", "volatile-lru"] {
        let mut node = master(&[("maxmemory-policy", policy)]);
        node.ask("CONFIG SET maxmemory 1");
        let evicts = policy != "noeviction";
        assert!(node.told(&Event::MaxmemoryReached { limit: 1, evicts }), "{policy}");
        assert_eq!(node.ask("DBSIZE"), Reply::Integer(if evicts { KEYS / 2 } else { KEYS }));
        assert_eq!(node.ask("SET new 1"), error(OOM));
        assert_eq!(node.ask("DEL k0"), Reply::Integer(1), "it needs none");
        for queued in ["GET k2", "UNWATCH", "MULTI"] {
            node.ask("MULTI");
            assert_eq!(node.ask(queued), error(OOM), "{queued}");
            assert!(node.ask("EXEC").is_error());
        }
        node.ask("MULTI");
        assert_eq!(node.ask("DISCARD"), Reply::ok());
    }
}

#[test]
fn ev_6_replicas_and_the_log_are_told_of_each_key_before_the_command_that_needs_its_room() {
    for (lazy, name) in [("no", "DEL"), ("yes", "UNLINK")] {
        let pairs =
            [("maxmemory-policy", "allkeys-random"), ("lazyfree-lazy-eviction", lazy), ("appendonly", "yes")];
        let mut settings = Settings { save: Vec::new(), ..Settings::default() };
        pairs.iter().for_each(|(name, value)| settings.set(name, value).expect("a legal value"));
        let mut node = Bench::boot(settings, None).expect("a new node");
        node.serve_disk(None);
        node.try_ask("CLUSTER ADDSLOTSRANGE 0 16383");
        node.serve_disk(None);
        node.tick_after(100);
        node.tick_after(2_100);
        node.serve_disk(None);
        for command in ["SET old 1", "CONFIG SET maxmemory 1500080"] {
            node.try_ask(command);
            node.serve_disk(None);
        }
        assert!(node.node.observed().value(b"old").is_some(), "it fits");
        node.try_ask("SET next 1");
        node.serve_disk(None);
        node.try_ask("SET last 1");
        let steps = node.serve_disk(None);
        let bytes: Vec<u8> = steps
            .iter()
            .flat_map(|step| match step {
                DiskStep::Append { bytes, .. } => bytes.to_vec(),
                _ => Vec::new(),
            })
            .collect();
        let text = String::from_utf8(bytes).expect("text");
        let gone = text.find(name);
        let set = text.find("last");
        assert!(gone.is_some() && gone < set, "{text}");
    }
}

#[test]
fn ev_1_ev_8_a_replica_heeds_the_limit_only_if_it_is_told_to() {
    let mut replica = Bench::formed(5);
    replica.ask("CONFIG SET maxmemory 1 maxmemory-policy allkeys-lru");
    from_master(&mut replica, stream(&["SET bar 1"]));
    assert_eq!(replica.ask("DBSIZE"), Reply::Integer(1));
    replica.ask("CONFIG SET replica-ignore-maxmemory no");
    assert_eq!(replica.ask("DBSIZE"), Reply::Integer(0), "it is evicted before the next command");
    assert_eq!(replica.info("evicted_keys"), "1");
    let before: u64 = replica.info("slave_repl_offset").parse().expect("a number");
    from_master(&mut replica, stream(&["SET bar 2", "MULTI", "SET bar 3", "EXEC", "DEL bar"]));
    assert_eq!(replica.ask("DBSIZE"), Reply::Integer(0), "there is no memory for them");
    assert!(
        replica.info("slave_repl_offset").parse::<u64>().expect("a number") > before,
        "and yet it goes on"
    );
    replica.ask("CONFIG SET maxmemory 0");
    from_master(&mut replica, stream(&["SET bar 4"]));
    assert_eq!(replica.ask("DBSIZE"), Reply::Integer(1));
}
