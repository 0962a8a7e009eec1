//! Real clients that ask for a snapshot, as `redis-cli --rdb` does (RP-33).

use std::io::{BufRead, BufReader, Read};

use super::{TestClient, eventually, with_client};

/// The line in front of the snapshot, after SYNC with these options of REPLCONF, and the connection.
fn sync(port: u16, options: &[&str]) -> (String, BufReader<std::net::TcpStream>) {
    let mut client = TestClient::connect(port).expect("n1 listens");
    for option in options {
        assert_eq!(client.ask(&format!("REPLCONF {option}")), "OK");
    }
    client.send(&["SYNC"]);
    let mut reader = BufReader::new(client.socket);
    let mut lines = reader.by_ref().lines().map(|line| line.expect("the gateway writes"));
    (lines.find(|line| !line.is_empty()).expect("a snapshot is announced"), reader)
}

fn contains(bytes: &[u8], text: &str) -> bool {
    bytes.windows(text.len()).any(|window| window == text.as_bytes())
}

#[test]
fn rp_33_a_client_that_wants_only_a_snapshot_gets_it_and_is_closed() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        n1.ask("CONFIG SET rdbcompression no");
        n1.ask("SETRANGE {b}large 12000000 x");
        n1.ask_words(&["FUNCTION", "LOAD", "#!lua name=shelf\nredis.register_function('f', function() end)"]);
        for (filter, has_keys) in [("capa psync2", true), ("rdb-filter-only functions", false)] {
            let (line, mut rest) = sync(ports[0], &["capa eof", "rdb-only 1", filter]);
            let mut bytes = Vec::new();
            rest.read_to_end(&mut bytes).expect("the node closes the connection");
            let mark = line.strip_prefix("$EOF:").expect("the transfer is diskless");
            assert!(bytes.starts_with(b"REDIS0013") && bytes.ends_with(mark.as_bytes()));
            assert!(contains(&bytes, "name=shelf"));
            assert_eq!((contains(&bytes, "{b}large"), bytes.len() > 12_000_000), (has_keys, has_keys));
        }
        assert!(n1.has_info("connected_slaves:1"));
    });
}

#[test]
fn rp_33_a_plain_sync_gets_a_file_and_then_the_stream_without_acknowledging_it() {
    with_client(|ports| {
        let mut n1 = TestClient::connect(ports[0]).expect("n1 listens");
        let (line, mut rest) = sync(ports[0], &[]);
        let mut file = vec![0; line[1..].parse().expect("the length of the file")];
        rest.read_exact(&mut file).expect("the file comes");
        assert!(file.starts_with(b"REDIS0013"));
        n1.ask("RCSIM ADVANCE 70s");
        n1.ask("SET {b}later 1");
        assert!(rest.by_ref().lines().any(|line| line.expect("the stream flows") == "{b}later"));
        drop(rest);
        eventually("it is no replica any more", || n1.has_info("connected_slaves:1"));
    });
}
