//! When the append-only file is synced (AO-5 … AO-9), and which clients wait for that (DV-28).

use rcsim_node::{DiskAnswer, DiskRequest, DiskStep, DiskWaiter, Effect, Input};
use rcsim_protocol::{Settings, Version};

use super::support::Bench;

/// A master with an append-only file and these settings, which serves all slots.
fn master(pairs: &[(&str, &str)]) -> Bench {
    master_of(Version::Redis70, pairs)
}

fn master_of(version: Version, pairs: &[(&str, &str)]) -> Bench {
    let mut settings = Settings { save: Vec::new(), ..Settings::default() };
    for (name, value) in [("appendonly", "yes")].iter().chain(pairs) {
        settings.set(name, value).expect("a legal value");
    }
    let mut node = Bench::boot_as(version, settings);
    node.finish_loading();
    node.serve_disk(None);
    node.input_and_serve("CLUSTER ADDSLOTSRANGE 0 16383");
    node.tick_after(100);
    node.tick_after(2_100);
    node.serve_disk(None);
    node
}

impl Bench {
    /// Asks, and lets the disk do what it is asked for; says what that was.
    fn input_and_serve(&mut self, command: &str) -> Vec<DiskStep> {
        self.try_ask(command);
        self.serve_disk(None)
    }
}

/// Whether the increment is appended to, and whether it is synced.
fn done(steps: &[DiskStep]) -> (bool, bool) {
    let increment = |file: &str| file.ends_with(".incr.aof");
    let appends = |step: &DiskStep| matches!(step, DiskStep::Append { file, .. } if increment(file));
    let syncs = |step: &DiskStep| matches!(step, DiskStep::Fsync { file } if increment(file));
    (steps.iter().any(appends), steps.iter().any(syncs))
}

#[test]
fn ao_8_what_another_policy_left_unsynced_is_synced_in_the_next_turn() {
    for before in ["no", "everysec"] {
        let mut node = master(&[("appendfsync", before)]);
        // The first write of a second brings the fsync of that second.
        node.input_and_serve("SET a 1");
        assert_eq!(done(&node.input_and_serve("SET a 2")), (true, false), "{before}");
        let steps = node.input_and_serve("CONFIG SET appendfsync always");
        assert_eq!(done(&steps), (false, true), "{before}");
        assert_eq!(done(&node.input_and_serve("GET a")), (false, false), "{before}: nothing is left to do");
    }
}

/// The request of the last effects that is waited for so.
fn request(node: &Bench, is_wanted: fn(DiskWaiter) -> bool) -> Option<DiskRequest> {
    node.effects.iter().find_map(|effect| match effect {
        Effect::Disk(request) if is_wanted(request.wait) => Some(request.clone()),
        _ => None,
    })
}

#[test]
fn ao_8_ao_9_what_was_written_during_a_rewrite_is_synced_behind_it() {
    let mut node = master(&[("appendfsync", "always"), ("no-appendfsync-on-rewrite", "yes")]);
    assert_eq!(done(&node.input_and_serve("SET a 1")), (true, true));
    node.try_ask("BGREWRITEAOF");
    let mut child = None;
    while child.is_none() {
        child = request(&node, |wait| matches!(wait, DiskWaiter::Child { .. }));
        if let Some(DiskRequest { job, .. }) = request(&node, |wait| wait == DiskWaiter::Process) {
            node.input(Input::Disk(DiskAnswer { job, result: Ok(()) }));
        }
    }
    assert_eq!(done(&node.input_and_serve("SET a 2")), (true, false), "there is a child");
    let job = child.expect("it is there").job;
    node.input(Input::Disk(DiskAnswer { job, result: Ok(()) }));
    let mut steps = node.serve_disk(None);
    for _ in 0..3 {
        node.tick_after(100);
        steps.extend(node.serve_disk(None));
    }
    assert_eq!(node.info("aof_rewrite_in_progress"), "0");
    assert!(done(&steps).1, "{steps:?}");
    node.tick_after(100);
    assert_eq!(done(&node.serve_disk(None)), (false, false));
}

#[test]
fn dv_28_waitaof_is_answered_when_the_write_is_on_the_disk() {
    for (version, policy, waits) in [
        (Version::Redis8, "everysec", true),
        (Version::Redis8, "always", false),
        (Version::Redis8, "no", true),
        // DV-154.
        (Version::Valkey91, "everysec", false),
        (Version::Valkey91, "no", true),
    ] {
        let mut node = master_of(version, &[("appendfsync", policy)]);
        // The first write of a second brings the fsync of that second, so the next one has to wait.
        node.input_and_serve("SET a 1");
        node.input_and_serve("SET a 2");
        let mut replies: Vec<String> =
            node.try_ask("WAITAOF 1 0 0").iter().map(ToString::to_string).collect();
        assert_eq!(replies.is_empty(), waits, "{policy}");
        for _ in 0..15 {
            node.serve_disk(None);
            node.tick_after(100);
            replies.extend(node.replies().iter().map(ToString::to_string));
        }
        let expected: &[&str] = if policy == "no" { &[] } else { &["[1 0]"] };
        assert_eq!(replies, expected, "{policy}");
    }
}
