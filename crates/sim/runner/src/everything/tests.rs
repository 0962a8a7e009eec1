//! Tests of the plans for binaries and of the aimed faults that ambushes are made of.

use rcsim_engine::Streams;
use rcsim_observe::{FaultLedger, Summary, Verdict};
use rcsim_protocol::Version;
use rcsim_protocol::settings::Release;
use rcsim_scenario::{Action, Argument, ConfigFile, Diagnostics, Predecessor, Scenario, Target, When};

use super::dice::Dice;
use super::draw_in_theme;
use super::script::Script;
use super::setup::Setup;
use super::themes::{BINARY_SHIFTS, Sequence, Theme};
use crate::{Keep, Options};

pub(super) fn parse(text: &str) -> Result<Scenario, Diagnostics> {
    rcsim_scenario::parse(text, "x.json", &crate::vocabulary())
}

/// A master with one replica, and this timeline.
pub(super) fn one_shard(timeline: &str) -> String {
    format!(
        r#"{{ "name": "x", "until": "16s", "timeline": [{timeline}], "process": {{ "save-per-key": "300ms" }},
             "cluster": {{ "masters": 1, "replicas": 1, "settings": {{
                 "enable-debug-command": "yes", "repl-diskless-sync-delay": "0", "repl-ping-replica-period": "1" }} }} }}"#
    )
}

fn run(timeline: &str) -> Summary {
    let scenario = parse(&one_shard(timeline)).unwrap_or_else(|wrong| panic!("{wrong}"));
    assert_eq!(parse(&scenario.to_json()).as_ref(), Ok(&scenario));
    crate::run(&scenario, &Options { keep: Keep::All, ..Options::seeded(1) })
}

pub(super) fn command(at: &str, node: &str, line: &str) -> String {
    let argv = Vec::from_iter(line.split(' '));
    format!(r#"{{ "at": "{at}", "command": {{ "node": "{node}", "argv": {argv:?} }} }}"#)
}

fn fault<'a>(run: &'a Summary, id: &str) -> &'a FaultLedger {
    run.faults.iter().find(|fault| fault.id == id).expect("the entry is there")
}

/// The times of the events with this name, in seconds.
fn seconds_of(run: &Summary, name: &str) -> Vec<u64> {
    run.records
        .iter()
        .filter(|record| record.event.name() == name)
        .map(|record| record.at_ns / 1_000_000_000)
        .collect()
}

fn template(version: Version) -> Scenario {
    let mut template =
        parse(r#"{ "name": "x", "nemesis": { "faults": "everything" } }"#).expect("it is valid");
    template.cluster.set_version(version);
    template
}

/// The recipients and the text of each command.
pub(super) fn commands(plan: &Scenario) -> Vec<(Target, String)> {
    let mut commands = Vec::new();
    for entry in &plan.timeline {
        if let Action::Command { node, argv, .. } = &entry.action {
            commands.push((node.clone(), Vec::from_iter(argv.iter().map(Argument::to_string)).join(" ")));
        }
    }
    commands
}

/// Some plans of a theme, whose timelines only repeat this step.
pub(super) fn repeated(
    version: Version,
    release: Option<Release>,
    theme: &'static Theme,
    step: fn(&mut Script<'_, '_>),
) -> Vec<Scenario> {
    let mut plans = Vec::new();
    for seed in 0..10 {
        let mut choices = Streams::new(seed).stream("everything", &[]);
        let mut dice = Dice::new(&mut choices);
        let (setup, scenario) = Setup::draw(&template(version), Some(theme), release, &mut dice);
        let mut script = Script::new(&setup, &mut dice, scenario);
        (0..100).for_each(|_| step(&mut script));
        plans.push(script.finish());
    }
    plans
}

fn plans(version: Version, release: Release, count: u64) -> Vec<Scenario> {
    let template = template(version);
    (0..count)
        .map(|seed| {
            draw_in_theme(&template, None, Some(release), &mut Streams::new(seed).stream("everything", &[])).1
        })
        .collect()
}

#[test]
#[ignore = "slow"]
fn plans_for_binaries_are_read_back_from_their_files() {
    for &(version, ..) in Version::ALL {
        for plan in plans(version, Release::of(version), 25) {
            let text = plan.to_json();
            assert_eq!(parse(&text).unwrap_or_else(|wrong| panic!("{wrong}")), plan, "{text}");
        }
    }
}

/// Valkey 8.0 is judged as 8.1, but does not start with a value that only 8.1 has.
#[test]
fn a_plan_has_only_values_that_the_release_of_the_binary_takes() {
    let has_value =
        |plan: &Scenario| plan.cluster.settings.iter().any(|(_, value)| value == "flush-before-load");
    assert!(plans(Version::Valkey81, Release::Valkey81, 60).iter().any(has_value));
    assert!(!plans(Version::Valkey81, Release::Valkey80, 60).iter().any(has_value));
}

/// The audit would blame its restart for a failover that an earlier command causes.
#[test]
fn an_audit_waits_for_manual_failovers_to_time_out_only_if_the_plan_has_one() {
    let mut seen = [false; 2];
    for seed in 0..20 {
        for (_, theme) in BINARY_SHIFTS {
            let mut choices = Streams::new(seed).stream("everything", &[]);
            let template = template(Version::Valkey81);
            let (_, plan) = draw_in_theme(&template, Some(*theme), Some(Release::Valkey81), &mut choices);
            let Some(index) = plan.timeline.iter().position(|entry| entry.id.ends_with("-audit")) else {
                continue;
            };
            assert!(theme.sequence == Sequence::Orderly, "{} could get random commands", theme.name);
            let wait = &plan.timeline[index - 1];
            let audit = &plan.timeline[index];
            let waits = matches!(&wait.when, When::Following { after, .. } if after.as_millis() >= 5000);
            let fails_over = commands(&plan).iter().any(|(_, line)| line.contains(" FAILOVER"));
            assert_eq!(waits, fails_over, "seed {seed} of {}", theme.name);
            assert!(
                matches!(&audit.when, When::Following { since, .. } if since.contains(&Predecessor::start_of(&wait.id)))
            );
            assert_eq!(plan.cluster.config_file, ConfigFile::Writable, "it sends CONFIG REWRITE");
            seen[usize::from(waits)] = true;
        }
    }
    assert_eq!(seen, [true; 2]);
}

#[test]
fn a_shift_adds_slots_only_to_masters() {
    let plans =
        repeated(Version::Valkey91, Some(Release::Valkey91), BINARY_SHIFTS[2].1, super::admin::assign_slots);
    let mut sent = Vec::from_iter(plans.iter().flat_map(commands));
    sent.retain(|(_, line)| line.starts_with("CLUSTER ADDSLOTS"));
    assert!(!sent.is_empty());
    for (node, line) in sent {
        assert!(
            matches!(node, Target::Masters | Target::MasterOf(_) | Target::MasterOfNode(_)),
            "{node:?} {line}"
        );
    }
}

#[test]
fn a_reset_hits_one_connection_after_the_skipped_messages_and_ends_its_fault() {
    let run = run(r#"
        { "at": "1100ms", "network": { "between": ["n1", "n2"], "messages": "replication", "count": 1, "skip": 3, "reset": true } },
        { "when": { "since": ["end-of:network-1"] }, "command": { "node": "n1", "argv": ["PING"] } }"#);
    assert_eq!(run.verdict, Verdict::Passed);
    let struck_s = fault(&run, "command-1").executions[0].start_ns / 1_000_000_000;
    assert!((4..=5).contains(&struck_s), "the master sends a PING each second: {struck_s}");
    assert_eq!(seconds_of(&run, "replication-down"), [struck_s]);
    assert_eq!(seconds_of(&run, "partial-resync").len(), 1);
    assert_eq!(seconds_of(&run, "link-down"), [0; 0]);
}

#[test]
fn a_killed_child_fails_its_save_or_its_sync_and_the_server_lives_on() {
    let write = command("1s", "n1", "SET a 1");
    let kill = r#"{ "at": "2100ms", "crash": "n1", "child": true }"#;
    let saving = run(&format!("{write}, {}, {kill}", command("2s", "n1", "BGSAVE")));
    assert_eq!((seconds_of(&saving, "rdb-save-failed"), seconds_of(&saving, "crashed")), (vec![2], vec![]));

    let syncing = run(&format!(
        r#"{write}, {{ "at": "2s", "crash": "n2", "for": "10ms" }},
           {{ "when": {{ "event": "full-resync" }}, "after": "100ms", "crash": "n1", "child": true }}"#
    ));
    assert_eq!(
        (seconds_of(&syncing, "full-resync").len(), seconds_of(&syncing, "replication-up").len()),
        (2, 1)
    );
    assert_eq!(run(kill).verdict, Verdict::Vacuous, "there is no child");
}

#[test]
fn an_aim_is_refused_where_it_would_be_ignored() {
    for (entry, complaint) in [
        (r#""network": { "between": ["n1", "n2"], "drop": "ping", "skip": 1 }"#, "\"count\""),
        (r#""network": { "between": ["n1", "n2"], "messages": "ping", "reset": true }"#, "the whole link"),
        (r#""crash": "n1", "child": true, "for": "1s""#, "a killed child cannot be restarted"),
    ] {
        let wrong = parse(&one_shard(&format!(r#"{{ "at": "1s", {entry} }}"#))).expect_err(entry).to_string();
        assert!(wrong.contains(complaint), "{wrong}");
    }
}
