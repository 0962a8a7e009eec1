//! Texts as people paste them.

use rcsim_protocol::nodes_conf::SavedNode;
use rcsim_protocol::{Epoch, NodeFlags, Version};

use super::*;

const ONE: &str = "\
1111111111111111111111111111111111111111 10.0.0.1:6379@16379 myself,master - 0 1700000000000 1 connected 0-8191
2222222222222222222222222222222222222222 10.0.0.2:6379@16379 master - 0 1700000000500 2 connected 8192-16383 [5->-1111111111111111111111111111111111111111]
3333333333333333333333333333333333333333 10.0.0.3:6379@16379 slave 1111111111111111111111111111111111111111 0 1700000000900 1 connected
";
const ALONE: &str = "9999999999999999999999999999999999999999 :6379@16379 myself,master - 0 0 0 connected\n";

fn input(text: &str) -> Input {
    let mut input = Input::default();
    input.add("paste", text).unwrap_or_else(|error| panic!("{error}\n{text}"));
    input
}

fn read(text: &str) -> Vec<RecordedView> {
    input(text).views
}

fn each_line(wrap: impl Fn(&str) -> String) -> String {
    ONE.lines().map(wrap).collect()
}

#[test]
fn a_text_may_have_prefixes_prompts_quotes_markup_and_colours() {
    let plain = read(ONE);
    assert_eq!((plain.len(), plain[0].nodes.len()), (1, 3));
    for text in [
        each_line(|line| format!("redis-1  | {line}\r\n")),
        each_line(|line| format!("> {line}\n")),
        each_line(|line| format!("**{line}**\n\n")),
        each_line(|line| format!("node: `{line}`\r")),
        each_line(|line| format!("| {} |\n", line.replace(' ', " | "))),
        each_line(|line| format!("{}<br>", line.replace('>', "&gt;"))),
        each_line(|line| format!("{line} ")),
        format!("127.0.0.1:6379> CLUSTER NODES\n\"{}\"\n127.0.0.1:6379> exit\n", ONE.replace('\n', "\\n")),
        ONE.replace("1111 10.0.0.1", "1111\u{1b}[0m 10.0.0.1").replace(" master ", " **master** "),
        format!("\n\nhello,\n{ONE}\nthanks"),
    ] {
        assert_eq!(read(&text), plain, "{text}");
        assert_eq!(input(&text).notes, Vec::<String>::new());
    }
}

#[test]
fn lines_that_a_terminal_or_an_editor_has_broken_are_joined() {
    let plain = read(ONE);
    for width in 60..155 {
        let parts = ONE.lines().flat_map(|line| line.as_bytes().chunks(width));
        let text: String = parts.map(|part| format!("{}\n", String::from_utf8_lossy(part))).collect();
        assert_eq!(read(&text), plain, "{text}");
    }
    assert_eq!(read(&ONE.replace(" - 0", "\n- 0").replace(" connected 8192", " connected\n8192")), plain);
}

#[test]
fn the_line_after_the_longest_one_is_not_taken_for_its_continuation() {
    let table = ONE.lines().take(2).collect::<Vec<_>>().join("\n");
    let table = table.split(" [").next().expect("a text");
    for next in ["127.0.0.1:6379> dbsize", "1005"] {
        assert_eq!(read(&format!("{table}\n{next}\n"))[0].assigned().len(), 16_384, "{next}");
    }
}

#[test]
fn the_views_of_several_nodes_may_follow_each_other() {
    let other = ONE.replace("myself,master", "master,fail?").replace(" slave", " myself,slave");
    let both = read(&format!("{ONE}vars currentEpoch 7 lastVoteEpoch 6\n{other}"));
    assert_eq!(both.iter().map(|view| view.source).collect::<Vec<_>>(), [Source::File, Source::Nodes]);
    assert_eq!((both[0].current_epoch, both[0].last_vote_epoch), (Epoch(7), Epoch(6)));
    assert_eq!(both[1].current_epoch, Epoch(2), "the greatest that it knows");
    let sizes = |text: String| read(&text).iter().map(|view| view.nodes.len()).collect::<Vec<_>>();
    assert_eq!(sizes(format!("{ALONE}{other}{ALONE}{ONE}{ALONE}")), [1, 3, 1, 3, 1]);
    let rotated: String = other.lines().cycle().skip(1).take(3).map(|line| format!("{line}\n")).collect();
    assert_eq!(sizes(format!("{ALONE}{rotated}{rotated}")), [1, 3, 3]);
    let orphan = ONE.lines().skip(1).map(|line| format!("{line}\n")).collect::<String>();
    let orphan = orphan
        .replacen(" master", " myself,master", 1)
        .replace(&format!("slave {}", "1".repeat(40)), "slave -");
    assert_eq!(sizes(format!("{orphan}{other}")), [2, 3], "the next table begins with a forgotten node");
}

#[test]
fn a_line_with_an_id_that_is_not_used_is_named_and_makes_the_table_partial() {
    let cut = input(&ONE.replace(" 0 1700000000500 2 ", " … "));
    assert!(cut.notes[0].starts_with("line 2 of paste was not used: 2222"), "{:?}", cut.notes);
    assert!(cut.views[0].is_partial);
    let command = input(&format!("{ONE}redis-cli -a secret cluster forget {}\n", "4".repeat(40)));
    assert_eq!(command.notes, ["line 4 of paste was not used; it may have a password"]);
    assert!(!command.views[0].is_partial);
    for text in [format!("$ redis-cli cluster nodes | grep master\n{ONE}"), ONE.replace("0-8191", "0-81 ...")]
    {
        assert!(read(&text)[0].is_partial, "{text}");
    }
}

#[test]
fn a_cluster_without_a_plain_port_is_reached_at_its_tls_port() {
    let view = &read(&ONE.replace(":6379@16379", ":0@16379,,tls-port=6380,shard-id=0"))[0];
    assert!(view.is_tls_only && view.nodes.iter().all(|node| node.port == 6380));
}

#[test]
fn only_the_last_check_counts_and_it_shows_open_slots() {
    let one = "1".repeat(40);
    let three = "3".repeat(40);
    let text = format!(
        ">>> Performing hash slots allocation on 2 nodes...\nM: {three} 10.0.0.3:6379\n   slots:[0-9] (10 slots) master\n\
         >>> Performing Cluster Check (using node 10.0.0.1:6379)\n\
         M: {one} 10.0.0.1:6379\n   slots:[0-8191],[9000] (8193 slots) master\n   1 additional replica(s)\n\
         S: {three} 10.0.0.3:6379\n   slots: (0 slots) slave\n   replicates {one}\n\
         M: {} 10.0.0.2:6379\n   slots:8192-8999 (808 slots) master\n\
         [WARNING] Node 10.0.0.2:6379 has slots in importing state 7,9.\n",
        "2".repeat(40)
    );
    let nodes = &read(&text)[0].nodes;
    assert_eq!(nodes.iter().map(|node| node.slots.len()).collect::<Vec<_>>(), [8193, 0, 808]);
    assert_eq!(nodes[1].master, Some(nodes[0].id));
    let marks: Vec<_> = nodes[2].importing.iter().map(|(slot, from)| (slot.number(), *from)).collect();
    assert_eq!(marks, [(7, nodes[0].id), (9, nodes[0].id)]);
}

#[test]
fn cluster_shards_is_read_in_every_form_that_redis_cli_prints() {
    let one = "1".repeat(40);
    let two = "2".repeat(40);
    let node = |id: &str, role: &str, health: &str| {
        format!(
            "id\n{id}\nport\n7000\nip\n10.0.0.1\nhostname\n\nrole\n{role}\nreplication-offset\n14\nhealth\n{health}\n"
        )
    };
    let raw = format!(
        "slots\n0\n99\n200\n16383\nnodes\n{}{}",
        node(&one, "master", "fail"),
        node(&two, "replica", "loading")
    );
    let list: String = raw.lines().map(|word| format!("   1) \"{word}\"\n")).collect();
    let json = format!(
        r#"[{{"slots":[0,99,200,16383],"nodes":[{{"id":"{one}","port":7000,"ip":"10.0.0.1","role":"master","health":"fail"}},
        {{"id":"{two}","port":7000,"ip":"10.0.0.1","role":"replica","health":"online"}}],"id":"{}"}}]"#,
        "3".repeat(40)
    );
    for text in [raw, list, json] {
        let found = input(&text);
        let [master, replica]: &[SavedNode; 2] = found.views[0].nodes[..].try_into().expect("two nodes");
        assert_eq!(
            (master.slots.len(), master.port, replica.master),
            (16_284, 7000, Some(master.id)),
            "{text}"
        );
        assert!(
            master.flags.any(NodeFlags::FAIL)
                && !replica.flags.any(NodeFlags::FAIL)
                && found.notes.is_empty()
        );
    }
}

#[test]
fn collected_replies_belong_to_the_node_of_their_section() {
    let text = format!(
        "=== rcsim node 10.0.0.9:6379\n{ONE}cluster_state:fail\nredis_version:7.2.4\nvalkey_version:9.0.3\nrole:master\n\
         run_id:{}\n# Keyspace\ndb0:keys=12,expires=0\ncluster-node-timeout\n5000\n\
         === rcsim node 10.0.0.2:6379\nCould not connect to Redis at 10.0.0.2:6379: Connection refused\n",
        "a".repeat(40)
    );
    let found = input(&text);
    let view = &found.views[0];
    let info = &found.views[0].info;
    assert_eq!(view.asked_at, Some(("10.0.0.9".to_owned(), 6379)));
    assert_eq!((info.version, info.keys, info.is_state_ok), (Some(Version::Valkey90), Some(12), Some(false)));
    assert_eq!(info.setting("cluster-node-timeout"), Some("5000"));
    assert_eq!(Vec::from_iter(found.silences), [(("10.0.0.2".to_owned(), 6379), Silence::Refused)]);
    let of_another_node = format!("{ONE}role:slave\n# Keyspace\n");
    assert_eq!(read(&of_another_node)[0].info.keys, None);
}

#[test]
fn a_text_without_nodes_is_refused_with_what_it_is() {
    let error = |text: &str| Input::default().add("paste", text).expect_err(text).to_string();
    for (text, expected) in [
        ("", "the text is empty"),
        ("ERR This instance has cluster support disabled", "not part of a cluster"),
        ("cluster_state:fail\ncluster_slots_assigned:16384", "this is CLUSTER INFO"),
        ("{ \"name\": \"x\" }", "no line describes a node"),
        ("=== rcsim node first\nBUSY Redis is busy", "another node to begin with: this one is busy"),
        ("11… 10.0.0.1:6379 master - 0 0 1 connected", "line 1 is not a whole line"),
    ] {
        assert!(error(text).contains(expected) && error(text).contains("CLUSTER NODES"), "{}", error(text));
    }
    assert!(
        error(&ONE.replace("8192-16383", "8192-99999")).starts_with("line 2: there is no slot 8192-99999")
    );
}

#[test]
fn too_many_nodes_or_lines_are_refused() {
    let line = |number: usize| format!("{number:040x} 10.0.0.1:6379@16379 master - 0 0 1 connected\n");
    let mut input = input(&(1..=MOST_NODES).map(line).collect::<String>());
    assert_eq!(input.add("second", &line(MOST_NODES + 1)), Err(PasteError::TooManyNodes));
    let tables: String =
        (0..=MOST_TABLES).map(|number| line(number).replace("master", "myself,master") + "\n").collect();
    assert_eq!(Input::default().add("paste", &tables), Err(PasteError::TooManyTables));
    assert_eq!(Input::default().add("paste", &"\n".repeat(MOST_LINES + 1)), Err(PasteError::TooManyLines));
}
