//! Nodes that real clients see under an IPv6 address.

use super::stage::Stage;

#[test]
fn clients_see_mapped_addresses_until_heal() {
    let stage = Stage::new();
    stage.assert_refused("announce-ipv6 n1", "usage: announce-ipv6");
    if let Err(why) = stage.0.order("announce-ipv6") {
        return assert!(why.to_string().contains("needs IPv6"), "{why}");
    }
    let mut n1 = stage.client("n1");
    let port = |node| stage.address(node).port();
    stage.play(&["move-slot 3300 n2 half"]);
    assert_eq!(n1.ask("GET a"), format!("-MOVED 15495 ::ffff:127.0.0.1:{}", port("n3")));
    assert_eq!(n1.ask("GET b"), format!("-ASK 3300 ::ffff:127.0.0.1:{}", port("n2")));
    for hello in ["HELLO 2", "HELLO 3"] {
        n1.ask(hello);
        for reply in n1.ask_all(&["CLUSTER SLOTS", "CLUSTER SHARDS", "CLUSTER NODES"]) {
            let mapped = reply.matches("::ffff:127.0.0.1").count();
            assert!(mapped >= 6 && mapped == reply.matches("127.0.0.1").count(), "{reply}");
        }
    }
    let data = format!("{} 127.0.0.1:7000@17000", "a".repeat(40));
    assert_eq!(n1.ask_words(&["ECHO", &data]), data);
    for end in ["heal", "reset"] {
        stage.play(&["announce-ipv6", end]);
        assert!(!stage.client("n1").ask("CLUSTER SLOTS").contains("::ffff"), "{end}");
    }
    stage.play(&["announce localhost"]);
    stage.assert_refused("announce-ipv6", "listen on 127.0.0.1 and announce it");
}
