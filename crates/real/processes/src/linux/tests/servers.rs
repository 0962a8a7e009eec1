//! Tests with the servers whose paths are in RCSIM_BINARIES, separated by `:`.

use std::sync::{Arc, LazyLock};

use rcsim_process_api::{Binary, BinaryProcess, Exit, Input, Query};

use super::host::{Hosts, MS, ip_of, launch};

static BINARIES: LazyLock<Vec<Arc<dyn Binary>>> = LazyLock::new(|| {
    let paths = std::env::var_os("RCSIM_BINARIES").expect("RCSIM_BINARIES names server binaries");
    std::env::split_paths(&paths).map(|path| crate::open(&path).unwrap()).collect()
});

fn start(binary: &Arc<dyn Binary>, count: usize, arguments: &str) -> Hosts {
    println!("{}", binary.identity().path);
    let mut hosts = Hosts::default();
    let arguments = format!("--protected-mode no --enable-debug-command yes {arguments}");
    (0..count).for_each(|host| hosts.add(binary.start(launch(host, &arguments)).unwrap()));
    hosts.run_for(100 * MS).unwrap();
    hosts
}

fn text(process: &dyn BinaryProcess, query: Query<'_>) -> String {
    String::from_utf8_lossy(&process.query(query).unwrap_or_else(|| panic!("{query:?} has no answer")))
        .into_owned()
}

#[test]
#[ignore = "needs server binaries"]
fn binary_saves_in_a_child_replicates_and_shuts_down() {
    for binary in &*BINARIES {
        for diskless in ["no", "yes"] {
            let arguments =
                format!("--appendonly yes --repl-diskless-sync {diskless} --repl-diskless-sync-delay 0");
            let mut hosts = start(binary, 2, &arguments);
            assert_eq!(hosts.call(0, "PING"), "+PONG", "{}", hosts.all[0].log);
            assert_eq!(hosts.call(0, "DEBUG POPULATE 2000 key 100"), "+OK");
            assert_eq!(hosts.call(1, "REPLICAOF n0 6379"), "+OK");
            hosts.run_for(2000 * MS).unwrap();
            assert_eq!(hosts.call(1, "DBSIZE"), ":2000", "{}{}", hosts.all[0].log, hosts.all[1].log);
            let replica =
                text(&*hosts.all[0].process, Query::Info { section: "replication", fields: &["slave0"] });
            assert!(replica.starts_with("slave0:ip=10.0.0.2,port=6379,state=online"), "{replica}");
            assert_eq!(hosts.all[0].disk.file("/data/dump.rdb").is_some(), diskless == "no");
            hosts.push(0, Input::Terminate);
            hosts.run_for(2000 * MS).unwrap();
            assert_eq!(hosts.all[0].exit, Some(Exit::Status(0)), "{}", hosts.all[0].log);
        }
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_cannot_restart_itself() {
    for binary in &*BINARIES {
        let mut hosts = start(binary, 1, "");
        hosts.send(0, "DEBUG RESTART");
        assert!(hosts.run_for(100 * MS).unwrap_err().to_string().contains("DEBUG RESTART"));
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_answers_every_query() {
    for binary in &*BINARIES {
        let mut hosts = start(binary, 1, "--cluster-enabled yes");
        hosts.call(0, "CLUSTER ADDSLOTSRANGE 0 16383");
        hosts.run_for(2500 * MS).unwrap();
        assert_eq!(hosts.call(0, "SET foo some-value"), "+OK");
        let id = hosts.call(0, "CLUSTER MYID")[5..].to_owned();
        let process = &*hosts.all[0].process;
        let table = text(process, Query::NodeTable);
        assert!(table.starts_with(&id) && table.ends_with("connected 0-16383\n"), "{table}");
        assert_eq!(text(process, Query::NodeFlags), format!("{id} 3\n"));
        let info = Query::Info { section: "replication", fields: &["role", "unknown", "connected_slaves"] };
        assert_eq!(text(process, info), "role:master\nconnected_slaves:0\n");
        assert_eq!(text(process, Query::KeyCounts { first: 0, last: 16383 }), "12182 1\n");
        assert!(text(process, Query::Snapshot).contains("some-value"));
        assert_eq!(text(process, Query::WritesPaused), "0");
        hosts.call(0, "CLIENT PAUSE 1000 WRITE");
        assert_eq!(text(&*hosts.all[0].process, Query::WritesPaused), "1");
        assert_eq!(hosts.all[0].disk.file("/data/snapshot.rdb"), None);
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_shows_the_flags_of_every_node_in_a_busy_heap() {
    for binary in &*BINARIES {
        let mut hosts = start(binary, 6, "--cluster-enabled yes --cluster-node-timeout 1000");
        (1..6).for_each(|host| drop(hosts.call(0, &format!("CLUSTER MEET {} 6379", ip_of(host)))));
        hosts.run_for(2000 * MS).unwrap();
        for host in &hosts.all {
            let flags = text(&*host.process, Query::NodeFlags);
            let mut numbers: Vec<&str> = flags.lines().map(|line| &line[41..]).collect();
            numbers.sort_unstable();
            // 2 is a master, and 3 the master that answers.
            assert_eq!(numbers, ["2", "2", "2", "2", "2", "3"], "{flags}");
        }
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_runs_the_same_with_and_without_queries() {
    fn ask_everything(process: &dyn BinaryProcess) {
        let sections = ["replication", "persistence", "stats", "keyspace"];
        let infos = sections.map(|section| Query::Info { section, fields: &["role"] });
        for query in [Query::NodeFlags, Query::NodeTable, Query::WritesPaused].into_iter().chain(infos) {
            process.query(query);
        }
    }
    for binary in &*BINARIES {
        let [plain, observed] = [None, Some(ask_everything as fn(&dyn BinaryProcess))].map(|observer| {
            // With the fifth node the node table grows, so that a lookup would advance its rehashing.
            let mut hosts = start(binary, 6, "--cluster-enabled yes --cluster-node-timeout 1000");
            hosts.observer = observer;
            (1..6).for_each(|host| drop(hosts.call(0, &format!("CLUSTER MEET {} 6379", ip_of(host)))));
            hosts.run_for(2000 * MS).unwrap();
            assert_eq!(text(&*hosts.all[5].process, Query::NodeTable).lines().count(), 6);
            hosts.transcript
        });
        assert_eq!(plain.iter().zip(&observed).find(|(left, right)| left != right), None);
        assert_eq!(plain.len(), observed.len());
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_prints_the_same_whole_crash_report_twice() {
    for binary in &*BINARIES {
        for (command, signal) in [("DEBUG SEGFAULT", libc::SIGSEGV), ("DEBUG ASSERT", libc::SIGABRT)] {
            let [first, second] = [(); 2].map(|()| {
                let mut hosts = start(binary, 1, "");
                hosts.send(0, command);
                hosts.run_for(5000 * MS).unwrap();
                hosts.all.remove(0)
            });
            assert!(
                first.log.contains("debugCommand") && first.log.contains("BUG REPORT END"),
                "{}",
                first.log
            );
            assert_eq!(first.exit, Some(Exit::Signal(signal)));
            assert_eq!(first.log.lines().zip(second.log.lines()).find(|(left, right)| left != right), None);
        }
    }
}

#[test]
#[ignore = "needs server binaries"]
fn binary_becomes_busy_in_an_endless_script() {
    for binary in &*BINARIES {
        for script in ["while true do end", "while true do redis.call('get', 'a') end"] {
            let mut hosts = start(binary, 1, "");
            let client = hosts.send(0, &format!("EVAL \"{script}\" 0"));
            hosts.run_for(4900 * MS).unwrap();
            assert!(!hosts.all[0].log.contains("Slow script"));
            let waiting = hosts.send(0, "PING");
            hosts.run_for(2000 * MS).unwrap();
            assert!(hosts.reply(waiting).starts_with("-BUSY"), "{}", hosts.all[0].log);
            hosts.send(0, "SCRIPT KILL");
            hosts.run_for(3000 * MS).unwrap();
            assert!(hosts.reply(client).contains("killed"), "{}", hosts.reply(client));
        }
    }
}
