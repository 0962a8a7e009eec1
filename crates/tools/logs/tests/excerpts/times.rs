//! Real logs with other timestamps: offsets, summer time, and clocks that are wrong or were set.

use jiff::SignedDuration;
use jiff::civil::{DateTime, date};
use rcsim_logs::{Certainty, answer};

use super::nights::logs;
use super::{Answer, of, of_files};

const HOUR: SignedDuration = SignedDuration::from_hours(1);
const PLAIN: &str = "%d %b %Y %T%.3f";
/// When summer time ends and begins in Berlin, in UTC.
const AUTUMN: DateTime = date(2026, 10, 25).at(1, 0, 0, 0);
const SPRING: DateTime = date(2026, 3, 29).at(1, 0, 0, 0);

/// The answer to the logs of an incident. `stamp` gets the name of a file and the time of a line, and writes it anew.
fn restamped(incident: &str, stamp: impl Fn(&str, DateTime) -> String) -> Answer {
    let mut files = Vec::new();
    for (path, text) in logs(incident) {
        let name = path.rsplit(['/', '\\']).next().expect("it has a name").to_owned();
        let line = |line: &str| {
            let (head, rest) = line.split_once(' ').expect("it has a head");
            let (time, message) = rest.split_at("22 Dec 2026 21:48:59.971".len());
            let time = DateTime::strptime(PLAIN, time).expect("it has a time");
            // Only a pid that containers do not share shows that two lines are of one process.
            format!("700{head} {}{message}\n", stamp(&name, time))
        };
        let text: String = text.lines().map(line).collect();
        files.push((name, text));
    }
    of_files(&borrowed(&files))
}

fn borrowed(files: &[(String, String)]) -> Vec<(&str, &str)> {
    files.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect()
}

/// The logs of a crash in Berlin, where the clocks change this many seconds after 21:49:00 of the original.
fn crash_in_berlin(change: DateTime, second: i8, has_offsets: bool) -> Answer {
    restamped("crash", |_, time| {
        let utc = change + time.duration_since(date(2026, 12, 22).at(21, 49, second, 0));
        let is_summer = (utc < change) == (change == AUTUMN);
        let hours = if is_summer { 2 } else { 1 };
        let local = utc + HOUR * hours;
        match has_offsets {
            true => format!("{local:.3}+0{hours}:00"),
            false => local.strftime(PLAIN).to_string(),
        }
    })
}

fn likely_faults(answer: &Answer) -> usize {
    answer.explanation.faults.iter().filter(|fault| fault.certainty == Certainty::Likely).count()
}

#[test]
fn with_offsets_summer_time_changes_nothing_but_the_times() {
    let original = restamped("crash", |_, time| time.strftime(PLAIN).to_string());
    for (change, zone) in [(AUTUMN, "UTC+01"), (SPRING, "UTC+02")] {
        for second in [1, 5, 10, 11] {
            let answer = crash_in_berlin(change, second, true);
            answer.has_faults(&[("crash", Certainty::Likely)]).omits("cannot tell").omits("clock seems");
            answer.says(&format!("its times are converted to {zone}"));
            assert_eq!(answer.explanation.timeout_ms, original.explanation.timeout_ms);
        }
    }
}

#[test]
fn logs_in_different_zones_need_no_shared_event_if_they_have_offsets() {
    let line = |time: &str| format!("900:M {time} # Cluster state changed: fail");
    let berlin = line("2026-07-01T14:00:00.000+02:00");
    let delhi = line("2026-07-01T17:30:01.000+05:30");
    let unix = line("1782907202000");
    of_files(&[("a.log", &berlin), ("b.log", &berlin), ("c.log", &delhi), ("d.log", &unix)])
        .says("from 01 Jul 2026 14:00:00.000 to 01 Jul 2026 14:00:02.000");
}

#[test]
fn a_signal_has_its_true_time_if_the_log_has_offsets() {
    of("900:M 2026-07-01T09:00:00.000+02:00 * Cluster state changed: ok
        900:signal-handler (1782907200) Received SIGTERM scheduling shutdown...
        900:M 2026-07-01T14:00:00.100+02:00 # Valkey is now ready to exit, bye bye...")
    .says("14:00:00.000  db was stopped");
}

#[test]
fn without_offsets_a_repeated_hour_adds_no_fault_and_none_is_likely() {
    for second in [1, 5] {
        crash_in_berlin(AUTUMN, second, false)
            .has_faults(&[("crash", Certainty::Unsure)])
            .says("whether summer time ended in the log of n2");
    }
}

#[test]
fn without_offsets_no_fault_near_a_skipped_hour_is_likely() {
    for second in [5, 10, 11] {
        let answer = crash_in_berlin(SPRING, second, false);
        answer.says("whether an hour passed between 29 Mar 2026 01:59:5");
        assert_eq!(likely_faults(&answer), 0, "{}", answer.text);
    }
}

#[test]
fn a_repeated_hour_in_a_quiet_part_of_a_log_changes_nothing() {
    of("900:M 24 Oct 2026 12:00:00.000 * Node configuration loaded, I'm <a>
        900:M 25 Oct 2026 02:58:00.000 * Background saving terminated with success
        900:M 25 Oct 2026 02:03:00.000 * Background saving terminated with success
        900:M 27 Oct 2026 12:00:00.000 # Redis is now ready to exit, bye bye...")
    .says("from 24 Oct 2026 12:00:00.000 to 27 Oct 2026 12:00:00.000")
    .omits("cannot tell");
}

#[test]
fn a_clock_that_is_set_back_after_a_start_is_no_restart() {
    of("900:M @10:00.000 * Node configuration loaded, I'm <a>
        900:M @10:02.000 # Cluster state changed: ok
        900:M @08:00.000 * Background saving terminated with success")
    .has_faults(&[])
    .says("their timestamps go back by 122 s (db.log, line 3)");
}

#[test]
fn one_full_sync_shows_a_wrong_clock() {
    let answer = restamped("wrong-clock", |_, time| time.strftime(PLAIN).to_string());
    answer.has_faults(&[("crash", Certainty::Likely), ("restart", Certainty::Said)]);
    answer.says("its clock seems 40.003s behind").says("11:33:40.867  n1 crashed").omits("contradict");
}

#[test]
fn one_partial_resync_with_a_new_master_shows_a_wrong_clock() {
    let old = "900:M @01:00.000 # Configuration change detected. Reconfiguring myself as a replica of <b>
        900:S @01:00.010 * Trying a partial resynchronization (request <c>:9).
        900:S @01:00.012 * MASTER <-> REPLICA sync: Master accepted a Partial Resynchronization.";
    let new = "901:M @00:00.000 * Node configuration loaded, I'm <b>
        901:M @01:20.000 # Setting secondary replication ID to <c>, valid up to offset: 9. New replication ID is <a>
        901:M @01:30.010 * Replica 192.0.2.1:6379 asks for synchronization
        901:M @01:30.010 * Partial resynchronization request from 192.0.2.1:6379 accepted. Sending 0 bytes";
    of_files(&[("new.log", new), ("old.log", old)]).says("old.log  its clock seems 30.000s behind");
    // A second replica's request may as well be the one.
    let second = new.lines().skip(2).collect::<Vec<_>>().join("\n").replace("01:30", "01:50");
    of_files(&[("new.log", &format!("{new}\n{second}")), ("old.log", old)])
        .omits("clock seems")
        .says("old synced with new at 04 May 2025 17:01:00.010, but new logged no sync request then");
}

#[test]
fn the_full_syncs_of_two_replicas_show_the_wrong_clock_of_their_master() {
    let master = "900:M @01:00.000 * Replica 192.0.2.2:6379 asks for synchronization
        900:M @01:00.000 * Replication backlog created, my new replication IDs are '<a>' and '0'
        900:M @01:02.000 * Replica 192.0.2.3:6379 asks for synchronization";
    let replica = |time: &str| {
        format!(
            "901:S @{time} * Partial resynchronization not possible (no cached master)
            901:S @01:45.000 * Full resync from master: <a>:0"
        )
    };
    let answer = |second: &str| {
        of_files(&[("m.log", master), ("r.log", &replica("01:40.000")), ("s.log", &replica(second))])
    };
    answer("01:42.000").says("m.log  its clock seems 40.000s behind");
    answer("01:44.000").omits("clock seems");
}

#[test]
fn a_master_that_a_replica_syncs_with_later_is_not_likely_to_have_crashed() {
    let master = "900:M @00:00.000 * Running mode=cluster, port=7000.
        900:M @00:01.000 * Replica 127.0.0.1:7001 asks for synchronization";
    // Its clock is five minutes ahead, and it started a moment before its master.
    let replica = "901:M @04:59.900 * Running mode=cluster, port=7001.
        901:S @04:59.950 * Connecting to MASTER 127.0.0.1:7000
        901:S @04:59.951 # Error condition on socket for SYNC: Connection refused
        901:S @05:01.000 * Trying a partial resynchronization (request <a>:9).
        901:S @05:01.002 * MASTER <-> REPLICA sync: Master accepted a Partial Resynchronization.";
    let answer = of_files(&[("m.log", master), ("r.log", replica)]);
    assert_eq!(likely_faults(&answer), 0, "{}", answer.text);
    answer.says("r synced with m at 04 May 2025 17:05:01.000, but the log of that master ends at");
}

#[test]
fn a_vote_before_its_request_shows_a_wrong_clock_and_a_late_one_does_not() {
    let candidate = "901:M @00:00.000 * Node configuration loaded, I'm <b>
        901:S @01:00.000 # Starting a failover election for epoch 7.";
    let answer = |time: &str| {
        let voter = format!("902:M @{time} # Failover auth granted to <b> for epoch 7");
        of_files(&[("candidate.log", candidate), ("voter.log", &voter)])
    };
    answer("00:40.000").says("its clock seems 20.000s behind");
    answer("01:20.000").omits("clock seems");
}

#[test]
fn no_fault_is_likely_if_no_offset_between_two_clocks_fits() {
    // After its crash, n1 returns and syncs with n4. Their first sync shows that their clocks agreed at that time.
    let answer = |second: u8| {
        let mut files = logs("crash");
        files[0].1 += "20:M 22 Dec 2026 21:49:30.000 * Configuration loaded
            20:M 22 Dec 2026 21:49:30.001 * Node configuration loaded, I'm 8a710dc3b37cf71b9d68292585370cfe2236f046
            20:S 22 Dec 2026 21:49:30.100 * Partial resynchronization not possible (no cached master)
            20:S 22 Dec 2026 21:49:30.110 * Full resync from master: <a>:9";
        files[3].1 += &format!(
            "12:M 22 Dec 2026 21:49:14.300 # Setting secondary replication ID to <b>. New replication ID is <a>
            12:M 22 Dec 2026 21:49:{second}.100 * Replica 127.0.0.1:7000 asks for synchronization"
        );
        of_files(&borrowed(&files))
    };
    answer(30).has_faults(&[("crash", Certainty::Likely), ("restart", Certainty::Said)]).omits("contradict");
    answer(50)
        .has_faults(&[("crash", Certainty::Unsure), ("restart", Certainty::Said)])
        .says("contradict each other in time: n1 synced with n4 at 22 Dec 2026 21:49:30.100");
}

#[test]
fn a_new_node_is_listed_with_the_role_that_it_got_when_the_cluster_was_created() {
    let files = logs("creation");
    let files = borrowed(&files);
    let created = of_files(&files);
    created.says("replica of n1, later master").omits("11:35:53.361  n2 reported the cluster as down");
    assert_eq!(answer::to_json(&created.night, &created.explanation)["nodes"][2]["role"], "replica");

    // The same holds if real trouble comes before the node has its master.
    let troubled = format!("{}9962:M 2027-01-05T11:35:53.500+00:00 # Background saving error\n", files[0].1);
    of_files(&[("n1.log", &troubled), ("n6.log", files[2].1)]).says("replica of n1, later master");
}
