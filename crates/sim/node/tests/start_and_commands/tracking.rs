//! Clients that cache keys are told when these change (CM-35). What is expected was seen on a real server.

use rcsim_node::ConnectionId;

use super::support::Bench;

/// A node with a client that speaks RESP3, and one that changes keys.
fn node() -> (Bench, ConnectionId, ConnectionId) {
    let mut node = Bench::formed(0);
    let reader = node.connect(2);
    let writer = node.connect(3);
    node.ask_as(reader, "HELLO 3");
    (node, reader, writer)
}

/// All that a client is told by one command of another, or of itself.
fn told(node: &mut Bench, who: ConnectionId, by: ConnectionId, command: &str) -> Vec<String> {
    node.try_ask_as(by, command);
    node.replies_to(who).iter().map(ToString::to_string).collect()
}

#[test]
fn a_client_is_told_once_of_a_key_that_it_has_read() {
    let (mut node, reader, writer) = node();
    node.ask_as(reader, "CLIENT TRACKING ON");
    node.ask_as(reader, "MGET {bar}a {bar}b");
    assert_eq!(node.info("tracking_total_keys"), "2");
    let mut heard = |command| told(&mut node, reader, writer, command);
    assert_eq!(heard("MSET {bar}a 1 {bar}b 2"), ["[invalidate [{bar}a]]", "[invalidate [{bar}b]]"]);
    assert!(heard("SET {bar}a 2").is_empty());
    for read in ["GET {bar}a", "EXISTS {bar}a", "TOUCH {bar}a", "WATCH {bar}a"] {
        node.ask_as(reader, read);
        let heard = told(&mut node, reader, writer, "SET {bar}a 3");
        assert_eq!(heard.len(), usize::from(!read.starts_with("WATCH")), "{read}");
    }
    node.ask_as(reader, "GET {bar}a");
    assert_eq!(told(&mut node, reader, writer, "FLUSHALL"), ["[invalidate (nil)]"]);
}

#[test]
fn a_client_hears_of_its_own_changes_behind_the_reply_unless_it_does_not_want_to() {
    let (mut node, reader, _) = node();
    node.ask_as(reader, "CLIENT TRACKING ON");
    node.ask_as(reader, "GET bar");
    let mut heard = |command| told(&mut node, reader, reader, command);
    assert_eq!(heard("SET bar 1"), ["OK", "[invalidate [bar]]"]);
    heard("GET bar");
    for command in ["MULTI", "SET bar 2", "GET bar", "SET bar 3"] {
        heard(command);
    }
    assert_eq!(heard("EXEC"), ["[OK 2 OK]", "[invalidate [bar]]", "[invalidate [bar]]"]);
    heard("CLIENT TRACKING ON NOLOOP");
    heard("GET bar");
    assert_eq!(heard("SET bar 1"), ["OK"]);
    assert_eq!(heard("FLUSHALL"), ["OK", "[invalidate (nil)]"]);
}

#[test]
fn keys_that_expire_and_keys_of_scripts_are_told_too() {
    let (mut node, reader, writer) = node();
    node.ask_as(reader, "CLIENT TRACKING ON");
    node.ask_as(writer, "SET bar 1 PX 10");
    node.ask_as(reader, "GET bar");
    node.tick_after(100);
    assert_eq!(node.replies_to(reader).len(), 1);
    // What a script was called with counts, not what it reads.
    node.ask_as(reader, "EVAL return(redis.call('get','{bar}b')) 1 {bar}a");
    let heard = told(&mut node, reader, writer, "MSET {bar}a 1 {bar}b 1");
    assert_eq!(heard, ["[invalidate [{bar}a]]"]);
    node.ask_as(reader, "EVAL return(redis.call('ping')) 1 {bar}a");
    assert!(told(&mut node, reader, writer, "SET {bar}a 1").is_empty());
}

#[test]
fn a_broadcast_comes_once_a_turn_for_each_prefix() {
    let (mut node, reader, writer) = node();
    node.ask_as(reader, "CLIENT TRACKING ON BCAST PREFIX {bar}a PREFIX {bar}b");
    let heard = told(&mut node, reader, writer, "MSET {bar}b 1 {bar}a2 1 {bar}a1 1 {bar}a2 2 {bar}c 1");
    assert_eq!(heard, ["[invalidate [{bar}a1 {bar}a2]]", "[invalidate [{bar}b]]"]);
    assert_eq!(node.info("tracking_total_prefixes"), "2");
    node.ask_as(reader, "CLIENT TRACKING OFF");
    node.ask_as(reader, "CLIENT TRACKING ON BCAST NOLOOP");
    assert_eq!(told(&mut node, reader, reader, "SET bar 1"), ["OK"]);
    assert_eq!(told(&mut node, reader, writer, "SET bar 1"), ["[invalidate [bar]]"]);
}

#[test]
fn a_subscriber_is_told_in_the_place_of_a_client_until_it_is_gone() {
    let (mut node, reader, writer) = node();
    let subscriber = node.connect(4);
    let id = node.ask_as(subscriber, "CLIENT ID").to_string();
    node.try_ask_as(subscriber, "SUBSCRIBE __redis__:invalidate");
    node.ask_as(reader, &format!("CLIENT TRACKING ON REDIRECT {id}"));
    assert_eq!(node.ask_as(reader, "CLIENT GETREDIR").to_string(), id);
    node.ask_as(reader, "GET bar");
    let heard = told(&mut node, subscriber, writer, "SET bar 1");
    assert_eq!(heard, ["[message __redis__:invalidate [bar]]"]);
    node.ask_as(reader, "GET bar");
    node.ask_as(writer, &format!("CLIENT KILL ID {id}"));
    let heard = told(&mut node, reader, writer, "SET bar 1");
    assert_eq!(heard, [format!("[tracking-redir-broken {id}]")]);
    let info = node.ask_as(reader, "CLIENT TRACKINGINFO").to_string();
    assert!(info.contains("broken_redirect"), "{info}");
    let line = node.ask_as(reader, "CLIENT INFO").to_string();
    assert!(line.contains(" flags=tR ") && line.contains(&format!(" redir={id} ")), "{line}");
}

#[test]
fn options_decide_what_is_remembered() {
    let (mut node, reader, writer) = node();
    let mut is_told = |first: &[&str]| {
        first.iter().for_each(|command| _ = node.ask_as(reader, command));
        !told(&mut node, reader, writer, "SET bar 1").is_empty()
    };
    assert!(!is_told(&["CLIENT TRACKING ON OPTIN", "GET bar"]));
    assert!(is_told(&["CLIENT CACHING YES", "CLIENT ID", "GET bar"]));
    assert!(!is_told(&["CLIENT CACHING YES", "PING", "GET bar"]));
    assert!(is_told(&["CLIENT CACHING YES", "MULTI", "PING", "GET bar", "EXEC"]));
    assert!(is_told(&["CLIENT TRACKING OFF", "CLIENT TRACKING ON OPTOUT", "GET bar"]));
    assert!(!is_told(&["CLIENT CACHING NO", "GET bar"]));
    assert!(!is_told(&["GET bar", "RESET"]));
}

#[test]
fn with_too_many_keys_some_are_given_up() {
    let (mut node, reader, writer) = node();
    node.ask_as(reader, "CLIENT TRACKING ON");
    node.ask_as(reader, "MGET {bar}1 {bar}2 {bar}3 {bar}4 {bar}5");
    node.ask_as(writer, "CONFIG SET tracking-table-max-keys 3");
    assert_eq!(told(&mut node, reader, writer, "PING").len(), 2);
    assert_eq!((node.info("tracking_total_keys"), node.info("tracking_clients")), ("3".into(), "1".into()));
}

#[test]
fn wrong_options_are_refused_as_by_a_real_server() {
    let (mut node, reader, _) = node();
    let switched =
        "before disabling tracking for this client, and then re-enabling it with a different mode.";
    let overlap = "Prefixes for a single client must not overlap.";
    let expected = [
        ("TRACKING maybe", "syntax error".to_owned()),
        ("TRACKING ON PREFIX a", "PREFIX option requires BCAST mode to be enabled".into()),
        ("TRACKING ON OPTIN OPTOUT", "You can't specify both OPTIN mode and OPTOUT mode".into()),
        ("TRACKING ON BCAST OPTIN", "OPTIN and OPTOUT are not compatible with BCAST".into()),
        ("TRACKING ON REDIRECT 999", "The client ID you want redirect to does not exist".into()),
        (
            "TRACKING ON BCAST PREFIX ab PREFIX a",
            format!("Prefix 'ab' overlaps with another provided prefix 'a'. {overlap}"),
        ),
        (
            "CACHING YES",
            "CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled"
                .into(),
        ),
    ];
    for (command, error) in expected {
        assert_eq!(node.ask_as(reader, &format!("CLIENT {command}")).to_string(), format!("-ERR {error}"));
    }
    node.ask_as(reader, "CLIENT TRACKING ON OPTIN");
    let refused = node.ask_as(reader, "CLIENT TRACKING ON OPTOUT").to_string();
    assert_eq!(refused, format!("-ERR You can't switch OPTIN/OPTOUT mode {switched}"));
    let refused = node.ask_as(reader, "CLIENT TRACKING ON BCAST").to_string();
    assert_eq!(refused, format!("-ERR You can't switch BCAST mode on/off {switched}"));
    let refused = node.ask_as(reader, "CLIENT CACHING NO").to_string();
    assert_eq!(refused, "-ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.");
}

/// As on a running 7.0.15.
#[test]
fn cm_35_groups_and_counters_of_a_stream_invalidate_nothing() {
    let mut node = super::data::master();
    let reader = node.connect(5);
    ["HELLO 3", "CLIENT TRACKING ON"].into_iter().for_each(|command| _ = node.ask_as(reader, command));
    for (command, messages) in [
        ("XGROUP CREATE s g $ MKSTREAM", 1),
        ("XGROUP CREATE s h $", 0),
        ("XSETID s 5", 0),
        ("XADD s 6 a 1", 1),
    ] {
        node.ask_as(reader, "XLEN s");
        node.ask(command);
        assert_eq!(node.replies_to(reader).len(), messages, "{command}");
    }
}
