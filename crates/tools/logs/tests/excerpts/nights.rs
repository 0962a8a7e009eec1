//! Logs of real servers that were broken on purpose, cut to the lines that tell of it, and the faults that explain them.

use std::fs;
use std::path::PathBuf;

use rcsim_logs::{
    Certainty, IncidentExplanation, Log, LogError, LoggedIncident, Window, comparison, read, report, scenario,
};
use rcsim_runner::{Options, run, vocabulary};

/// The logs of an incident, in the order of their names.
pub(super) fn logs(incident: &str) -> Vec<(String, String)> {
    let folder = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/data").join(incident);
    let mut files: Vec<PathBuf> =
        fs::read_dir(folder).expect("there are data").map(|file| file.expect("a file").path()).collect();
    files.sort();
    let text = |file: &PathBuf| fs::read_to_string(file).expect("it is text");
    files.iter().map(|file| (file.display().to_string(), text(file))).collect()
}

fn parsed(files: &[(String, String)]) -> Vec<Log> {
    let read = |(name, text): &(String, String)| read(name, text.as_bytes(), Window::default());
    files.iter().flat_map(|file| read(file).expect("it is a log")).collect()
}

/// The faults of a night: what, where, and when.
fn faults(night: &LoggedIncident, timeout_ms: Option<i64>) -> Vec<(&'static str, Vec<String>, i64)> {
    let explanation = IncidentExplanation::of(night, timeout_ms);
    let names = |nodes: &[usize]| {
        let mut names: Vec<String> = nodes.iter().map(|node| night.members[*node].name.clone()).collect();
        names.sort();
        names
    };
    explanation.faults.iter().map(|fault| (fault.kind.word(), names(&fault.nodes), fault.at_ms)).collect()
}

/// Checks that an incident is explained by these faults, each with its nodes and its time after the first one.
#[track_caller]
fn explains(incident: &str, timeout_ms: Option<i64>, expected: &[(&str, &str, i64)]) {
    let found = faults(&LoggedIncident::of(parsed(&logs(incident))), timeout_ms);
    let kinds: Vec<(&str, String)> = found.iter().map(|(kind, nodes, _)| (*kind, nodes.join(" "))).collect();
    let wanted: Vec<(&str, String)> =
        expected.iter().map(|(kind, nodes, _)| (*kind, (*nodes).to_owned())).collect();
    assert_eq!(kinds, wanted);
    for ((_, _, at_ms), (_, _, after_ms)) in found.iter().zip(expected) {
        let off_ms = at_ms - found[0].2 - after_ms;
        assert!(off_ms.abs() < 1_000, "{found:?}");
    }
}

#[test]
fn a_log_that_breaks_off_while_others_lose_their_connections_is_a_crash() {
    explains("crash", None, &[("crash", "n1", 0)]);
}

/// `node-6e3bc74b` is n6, the replica of n3, but the only address without a node is that of n5 or n2.
#[test]
fn a_role_that_follows_only_from_the_last_free_address_is_a_guess() {
    let answer = |chosen: [usize; 3]| {
        let all = logs("crash");
        let night = LoggedIncident::of(parsed(&chosen.map(|number| all[number - 1].clone())));
        report(&night, &IncidentExplanation::of(&night, None), &[])
    };
    let text = answer([1, 2, 4]);
    assert!(text.contains("node-6e3bc74b  role unknown; perhaps replica of n2"), "{text}");
    assert!(text.contains("  replica of n1, later master"), "{text}");
    let text = answer([1, 4, 5]);
    assert!(text.contains("node-6e3bc74b  role unknown; perhaps master"), "{text}");
    assert!(text.contains("replica, perhaps of node-6e3bc74b"), "{text}");
}

#[test]
fn planned_restarts_are_told_by_the_servers_themselves() {
    let node = |node, after_ms| [("stop", node, after_ms), ("restart", node, after_ms + 2_400)];
    let all = [node("cache1", 0), node("cache2", 3_300), node("cache3", 6_400)].concat();
    explains("planned-restarts", None, &all);
}

#[test]
fn a_process_that_writes_nothing_while_it_is_missed_stood_still() {
    explains("pause", Some(2_000), &[("pause", "n6", 0)]);
}

#[test]
fn a_script_that_runs_for_too_long_is_named() {
    let night = LoggedIncident::of(parsed(&logs("script")));
    let explanation = IncidentExplanation::of(&night, None);
    let [fault] = &explanation.faults[..] else { panic!("{:?}", explanation.faults) };
    assert_eq!((fault.kind.word(), fault.certainty), ("pause", Certainty::Said));
}

#[test]
fn nodes_that_go_on_without_the_majority_were_cut_off() {
    explains("partition", Some(2_000), &[("partition", "db-2 db-7 db-8 db-9", 0)]);
}

#[test]
fn a_wrong_clock_is_set_right_by_what_several_nodes_saw() {
    let night = LoggedIncident::of(parsed(&logs("partition")));
    let ahead: Vec<(&str, i64)> =
        night.members.iter().map(|member| (member.name.as_str(), member.clock.ahead_ms)).collect();
    for (name, ahead_ms) in ahead {
        let expected = if name == "db-4" { -1_200 } else { 0 };
        assert!((ahead_ms - expected).abs() < 300, "{name} is {ahead_ms} ms ahead");
    }
}

#[test]
fn failovers_full_disks_and_lost_masters_are_told_apart() {
    explains("failover", None, &[("failover", "node6", 0)]);
    explains("disk", None, &[("disk", "n3", 0)]);
    explains("link", None, &[("replication-cut", "n6384", 0)]);
}

#[test]
fn without_the_log_of_the_node_the_answer_is_unsure_and_says_what_else_fits() {
    let files: Vec<_> = logs("crash").into_iter().filter(|(name, _)| !name.ends_with("n1.log")).collect();
    let explanation = IncidentExplanation::of(&LoggedIncident::of(parsed(&files)), None);
    let [fault] = &explanation.faults[..] else { panic!("{:?}", explanation.faults) };
    assert_eq!((fault.kind.word(), fault.certainty), ("crash", Certainty::Unsure));
    assert!(!fault.or.is_empty());
}

#[test]
fn one_file_with_all_nodes_and_rotated_files_tell_the_same() {
    let files = logs("crash");
    let expected = faults(&LoggedIncident::of(parsed(&files)), None);
    let line = |name: &str, line: &str| {
        let name = name.rsplit('/').next().unwrap_or_default().trim_end_matches(".log");
        format!("{name}  | {line}\r\n")
    };
    // Docker does not keep the order of lines that are written at the same time.
    let lines = files.iter().flat_map(|(name, text)| {
        let mut lines: Vec<String> = text.lines().map(|text| line(name, text)).collect();
        lines.swap(0, 1);
        lines
    });
    let all: String = lines.collect();
    let together = LoggedIncident::of(parsed(&[("all.log".to_owned(), all)]));
    assert_eq!(faults(&together, None), expected);

    let halves = files.iter().flat_map(|(name, text)| {
        let lines: Vec<&str> = text.split_inclusive('\n').collect();
        let (first, second) = lines.split_at(lines.len() / 2);
        [(format!("{name}.1"), first.concat()), (name.clone(), second.concat())]
    });
    let rotated = LoggedIncident::of(parsed(&halves.collect::<Vec<_>>()));
    assert_eq!(faults(&rotated, None), expected);
}

#[test]
fn log_and_simulation_agree_on_the_promotion() {
    let night = LoggedIncident::of(parsed(&logs("crash")));
    let (written, _) = scenario(&night, &IncidentExplanation::of(&night, None));
    let read = rcsim_scenario::parse(&written.to_json(), "night.json", &vocabulary());
    let read = read.unwrap_or_else(|diagnostics| panic!("{diagnostics}"));
    assert_eq!(read, written);
    let summary = run(&read, &Options::seeded(1));
    let pairs = comparison::compare(&read.log, &summary);
    let promotions: Vec<_> = pairs.iter().filter(|pair| pair.event == "promoted").collect();
    let [promotion] = promotions[..] else { panic!("{pairs:?}") };
    assert_eq!(promotion.node.as_deref(), Some("n4"));
    let (Some(log_ms), Some(run_ms)) = (promotion.log_ms, promotion.run_ms) else { panic!("{pairs:?}") };
    assert!(log_ms.abs_diff(run_ms) < 2_500, "{pairs:?}");
}

#[test]
fn every_incident_becomes_a_scenario_that_can_be_run() {
    for incident in ["crash", "planned-restarts", "pause", "script", "partition", "failover", "disk", "link"]
    {
        let night = LoggedIncident::of(parsed(&logs(incident)));
        let explanation = IncidentExplanation::of(&night, None);
        let (scenario, assumed) = scenario(&night, &explanation);
        let read = rcsim_scenario::parse(&scenario.to_json(), incident, &vocabulary());
        assert!(read.is_ok(), "{incident}: {read:?}");
        assert!(report(&night, &explanation, &assumed).contains("what the logs state"), "{incident}");
    }
}

#[test]
fn what_is_no_log_is_refused_with_what_to_bring() {
    let refused = |text: &str| read("x", text.as_bytes(), Window::default()).expect_err("it is no log");
    let error =
        refused("07c37dfeb235213a872192d90877d0cd55635b91 10.0.0.1:6379@16379 myself,master - 0 0 1\n");
    assert!(error.to_string().contains("rcsim doctor"), "{error}");
    let error = refused("GET / HTTP/1.1\n");
    assert!(matches!(&error, LogError::NoLog { found } if found.contains("GET /")), "{error}");
    assert!(error.to_string().contains("redis-server"), "{error}");
}

/// The partitions of a night: its sides, the main one last, and when it began and was over after the first one began.
#[track_caller]
fn partitions(incident: &str) -> Vec<(Vec<String>, i64, i64)> {
    let night = LoggedIncident::of(parsed(&logs(incident)));
    let faults = IncidentExplanation::of(&night, Some(2_000)).faults;
    let side = |side: &Vec<usize>| {
        side.iter().map(|node| night.members[*node].name.as_str()).collect::<Vec<_>>().join(" ")
    };
    let partition = |fault: &rcsim_logs::Fault| {
        assert_eq!(fault.kind.word(), "partition", "{fault:?}");
        let until_ms = fault.until_ms.expect("it was over");
        (fault.sides.iter().map(side).collect(), fault.at_ms - faults[0].at_ms, until_ms - faults[0].at_ms)
    };
    faults.iter().map(partition).collect()
}

/// Checks the partitions of an incident: the sides, and the beginning and the end of each.
#[track_caller]
fn are_partitions(incident: &str, sides: &[&str], times_ms: &[(i64, i64)]) {
    let found = partitions(incident);
    assert_eq!(found.len(), times_ms.len(), "{found:?}");
    for ((found_sides, from_ms, until_ms), (expected_from_ms, expected_until_ms)) in
        found.iter().zip(times_ms)
    {
        assert_eq!(found_sides, sides);
        let off_ms = (from_ms - expected_from_ms).abs().max((until_ms - expected_until_ms).abs());
        assert!(off_ms < 1_500, "{found:?}");
    }
}

#[test]
fn a_network_in_three_parts_is_not_three_processes_that_stand_still() {
    are_partitions("three-ways", &["n1 n4", "n2 n5", "n3 n6"], &[(0, 6_160)]);
    // Only the masters must have been apart.
    let [fault] = &IncidentExplanation::of(&LoggedIncident::of(parsed(&logs("three-ways"))), None).faults[..]
    else {
        panic!()
    };
    assert_eq!(fault.certainty, Certainty::Unsure);
    assert!(!fault.or.is_empty());
}

#[test]
fn a_partition_ends_when_nodes_hear_of_each_other_and_not_when_fail_is_taken_off_a_master() {
    are_partitions("two-partitions", &["n2 n5", "n1 n3 n4 n6"], &[(0, 4_050), (8_202, 12_700)]);
    are_partitions("short-partition", &["n1 n4", "n2 n3 n5 n6"], &[(0, 3_481)]);
}

#[test]
fn two_masters_without_replicas_are_the_main_side() {
    are_partitions("majority-cut-off", &["n3 n4 n5 n6", "n1 n2"], &[(0, 4_916), (9_283, 14_052)]);
}

#[test]
fn a_replica_that_says_nothing_on_its_return_stood_still() {
    explains("sleeping-replica", Some(2_000), &[("pause", "n4", 0)]);
}

#[test]
fn a_partition_in_three_parts_becomes_one_in_the_scenario() {
    let night = LoggedIncident::of(parsed(&logs("three-ways")));
    let (scenario, _) = scenario(&night, &IncidentExplanation::of(&night, Some(2_000)));
    let [entry] = &scenario.timeline[..] else { panic!("{:?}", scenario.timeline) };
    let rcsim_scenario::Action::Partition { groups, .. } = &entry.action else { panic!("{entry:?}") };
    assert_eq!(groups.len(), 3);
}
