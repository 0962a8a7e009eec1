//! Replies that are injected, and the lost replies of any write.

use std::io::Read;

use super::stage::Stage;

#[test]
fn an_injected_reply_takes_the_place_of_a_command_with_keys() {
    let stage = Stage::new();
    stage.play(&["inject-reply n1 2 -TRYAGAIN two  blanks"]);
    assert_eq!(stage.client("n3").ask("INCR a"), "1");
    let mut n1 = stage.client("n1");
    let error = "-TRYAGAIN two  blanks";
    assert_eq!(
        n1.ask_all(&["PING", "INCR b", "ECHO x", "INCR b", "INCR b"]),
        ["PONG", error, "x", error, "1"]
    );
    assert_eq!(stage.activity("n1").errors.into_iter().collect::<Vec<_>>(), [("TRYAGAIN".to_owned(), 2)]);

    stage.play(&[r#"{ "when": { "command": "GET", "key": "b", "nth": 2 }, "reply": ":7" }"#]);
    assert_eq!(n1.ask_all(&["GET b", "EXISTS b", "GET b", "GET b"]), ["1", "1", "7", "1"]);

    stage.play(&[r"inject-reply n1 1 %1\r\n+a\r\n_"]);
    n1.send(&["GET b"]);
    let mut bytes = [0; 11];
    n1.socket.read_exact(&mut bytes).expect("the reply comes");
    assert_eq!(&bytes, b"%1\r\n+a\r\n_\r\n", "RESP3 is not converted for this client");
    for wrong in ["inject-reply n1 1 TRYAGAIN", r"inject-reply n1 1 +a\r\n+b", "inject-reply n1 1 *2"] {
        stage.assert_refused(wrong, "is not one reply in RESP");
    }
    stage.assert_refused("inject-reply n1 many +OK", "a whole number");
    stage.play(&["inject-reply n1 5 +OK", "inject-reply n1 0 +OK"]);
    assert_eq!(n1.ask("GET b"), "1", "a count of 0 withdraws the others");
}

#[test]
fn an_injected_reply_aborts_a_transaction_and_uses_up_asking() {
    let stage = Stage::new();
    let mut n1 = stage.client("n1");
    stage.play(&["inject-reply n1 1 -LOADING x"]);
    let replies = n1.ask_all(&["MULTI", "INCR b", "INCR b", "EXEC", "EXISTS b"]);
    assert!(
        replies[..3] == ["OK", "-LOADING x", "QUEUED"] && replies[3].starts_with("-EXECABORT"),
        "{replies:?}"
    );
    stage.play(&[r#"{ "when": { "command": "EXEC" }, "reply": "-CLUSTERDOWN x" }"#]);
    assert_eq!(n1.ask_all(&["MULTI", "INCR b", "EXEC", "EXISTS b"]), ["OK", "QUEUED", "-CLUSTERDOWN x", "0"]);

    stage.play(&["move-slot 3300 n2 half", "inject-reply n2 1 -TRYAGAIN x"]);
    let replies = stage.client("n2").ask_all(&["ASKING", "INCR b", "INCR b", "ASKING", "INCR b"]);
    assert!(
        replies[1] == "-TRYAGAIN x" && replies[2].starts_with("-MOVED") && replies[4] == "1",
        "{replies:?}"
    );
}

#[test]
fn any_write_loses_its_reply_once_it_is_executed() {
    let stage = Stage::new();
    let harmless =
        ["GET {b}x", "INCR {b}other", "BLPOP {b}x 0.01", "MULTI", "GET {b}x", "EXEC", "INCRBY {b}x no"];
    for write in [&["INCRBY {b}x 1"][..], &["EVAL return 1 {b}x"], &["MULTI", "GET {b}y", "DEL {b}x", "EXEC"]]
    {
        let mut n1 = stage.client("n1");
        stage.play(&["lose-reply * {b}x"]);
        assert!(!n1.ask_all(&harmless).contains(&"closed".to_owned()), "{write:?}");
        assert_eq!(n1.ask_all(write).iter().position(|reply| reply == "closed"), Some(write.len() - 1));
    }
    // It has been blocked since before the order.
    let mut blocked = stage.client("n1");
    blocked.send(&["BLPOP {b}queue 0"]);
    stage.play(&["lose-reply *", r#"{ "command": { "node": "n1", "argv": ["RPUSH", "{b}queue", "job"] } }"#]);
    assert_eq!((blocked.read_reply(), stage.activity("n1").lost_replies), (None, 4));
}
