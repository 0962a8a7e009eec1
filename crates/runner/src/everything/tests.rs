//! Tests of the plans for binaries, of the audit, and of the aimed faults that ambushes are made of.

use rcsim_engine::Streams;
use rcsim_observe::summary::FaultLedger;
use rcsim_observe::{Summary, Verdict};
use rcsim_protocol::Version;
use rcsim_protocol::settings::Release;
use rcsim_scenario::{Action, Argument, ConfigFile, Diagnostics, Scenario, Target, When};

use super::audit::{self, CLEAN, Demand};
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
    template.cluster.version = version;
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
            let (wait, audit) = (&plan.timeline[index - 1], &plan.timeline[index]);
            let waits = matches!(&wait.when, When::Following { after, .. } if after.as_millis() >= 5000);
            let fails_over = commands(&plan).iter().any(|(_, line)| line.contains(" FAILOVER"));
            assert_eq!(waits, fails_over, "seed {seed} of {}", theme.name);
            assert!(matches!(&audit.when, When::Following { since, .. } if since.contains(&wait.id)));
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
    let struck_s = fault(&run, "command-1").started_ns[0] / 1_000_000_000;
    assert!((4..=5).contains(&struck_s), "the master sends a PING each second: {struck_s}");
    assert_eq!(seconds_of(&run, "replication-down"), [struck_s]);
    assert_eq!(seconds_of(&run, "partial-resync").len(), 1);
    assert_eq!(seconds_of(&run, "link-down"), [0; 0]);
}

#[test]
fn a_killed_child_fails_its_save_or_its_sync_and_the_server_lives_on() {
    let (write, kill) =
        (command("1s", "n1", "SET a 1"), r#"{ "at": "2100ms", "crash": "n1", "child": true }"#);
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

/// The output of an audit that follows this entry.
fn audited(entry: &str, demand: Demand, shutdown: &str) -> String {
    let source = audit::source(&["n1", "n2"].map(str::to_owned), 3, demand, shutdown);
    let run = run(&format!(
        r#"{entry}, {{ "at": "2s", "sh": {source:?} }},
           {{ "when": {{ "event": "exited", "nth": 2 }}, "after": "10ms", "restart": "all" }}"#
    ));
    run.programs[0].standard_output()
}

#[test]
fn the_audit_names_what_differs_between_nodes_or_after_the_restart() {
    let write = command("1s", "n1", "SET a 1");
    for (entry, shutdown, expected) in [
        (&write, "SAVE NOW", CLEAN),
        (&write, "NOSAVE NOW", "keys in the slots of n1: 1 before, 0 afterwards"),
        (
            &command("1s", "n1", "DEBUG POPULATE 1"),
            "",
            r#"n2 has other keys or functions than its master: only n1 has the key "key:0""#,
        ),
        (
            &command("1s", "n2", "CONFIG SET cluster-preferred-endpoint-type hostname"),
            "",
            "SLOTS differs between n1 and n2: n1 lists 0 16383 10.0.0.1 6379 n1 10.0.0.2 6379 n2; n2 lists 0 16383 ?",
        ),
    ] {
        let output = audited(entry, Demand::Consistency, shutdown);
        assert!(output.contains(expected), "{output}");
    }
}

#[test]
#[ignore = "slow"]
fn the_audit_lets_a_restart_delete_only_keys_of_foreign_slots_dv_15() {
    // DEBUG POPULATE does not look at the owner of a slot.
    let populate = command("1s", "n1", "DEBUG POPULATE 10");
    let changed = "the restart has changed: n1 has the own data";
    let saved = [command("1100ms", "n1", "SET b 1"), command("1200ms", "n1", "SAVE")].join(", ");
    let library =
        r##"["FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() return 1 end)"]"##;
    let load = format!(r#"{{ "at": "1300ms", "command": {{ "node": "n1", "argv": {library} }} }}"#);
    for (last, shutdown, expected) in [
        (command("1300ms", "n1", "SET b 2"), "SAVE NOW", CLEAN),
        (command("1300ms", "n1", "SET b 2"), "NOSAVE NOW", changed),
        (load, "NOSAVE NOW", changed),
        // No digest covers a key with this name, so only the count shows its loss.
        (command("1300ms", "n1", "SET {b}* 1"), "NOSAVE NOW", "the restart has changed: n1 has the data"),
    ] {
        let source = audit::source(&["n1", "n2"].map(str::to_owned), 3, Demand::Consistency, shutdown);
        let text = format!(
            r#"{{ "name": "x", "until": "16s",
                 "cluster": {{ "masters": 2, "replicas": 0, "version": "redis-8",
                               "nodes": [{{ "name": "n1", "slots": "0-3999" }}, {{ "name": "n2", "slots": "4000-16383" }}],
                               "settings": {{ "enable-debug-command": "yes" }} }},
                 "timeline": [{populate}, {saved}, {last}, {{ "at": "2s", "sh": {source:?} }},
                     {{ "when": {{ "event": "exited", "nth": 2 }}, "after": "10ms", "restart": "all" }}] }}"#
        );
        let scenario = parse(&text).unwrap_or_else(|wrong| panic!("{wrong}"));
        let run = crate::run(&scenario, &Options { keep: Keep::All, ..Options::seeded(1) });
        let output = run.programs[0].standard_output();
        assert!(output.contains(expected), "{output}");
    }
}

/// A line of shell that plants a bug: it edits the replies to the `redis-cli` calls with these arguments.
fn with_wrong_reply(arguments: &str, sed_script: &str) -> String {
    let call = r#"command redis-cli "$@""#;
    let edited = format!("{call} | sed -E '{sed_script}'");
    format!("redis-cli() {{ if test \"$*\" = '{arguments}'; then {edited}; else {call}; fi; }}\n")
}

#[test]
fn the_audit_notices_a_wrong_ping_reply_replication_id_or_aof_state() {
    let info = "-h n2 INFO replication persistence";
    for (arguments, edit, expected) in [
        ("-h n2 PING", "s/PONG/BUSY/", "n2 BUSY"),
        (info, "s/master_replid:/&0/", "n2 has another replication ID than its master"),
        (info, "s/aof_enabled:0/aof_enabled:1/", "the AOF of n2 does not follow appendonly"),
    ] {
        let script = audit::source(&["n1", "n2"].map(str::to_owned), 1, Demand::Health, "");
        let source = format!("{}{script}", with_wrong_reply(arguments, edit));
        let output = run(&format!(r#"{{ "at": "2s", "sh": {source:?} }}"#)).programs[0].standard_output();
        assert!(output.contains(expected), "{output}");
    }
}

#[test]
#[ignore = "slow"]
fn the_audit_notices_a_setting_that_a_rewrite_has_lost() {
    let output = audited_rewrite("CONFIG SET slowlog-max-len 7", "OK");
    assert!(output.contains(r#"n1 has the setting slowlog-max-len "7"; afterwards: "#), "{output}");
    assert_eq!(output.matches("has the setting").count(), 2, "no unchanged setting is in {output}");
}

#[test]
#[ignore = "slow"]
fn the_audit_names_a_lost_password_without_printing_it() {
    let output = audited_rewrite("CONFIG SET masterauth secret\nsecret", "OK");
    assert!(output.contains("n1 has the setting masterauth (hidden)"), "{output}");
    assert!(!output.contains("secret"), "{output}");
}

#[test]
#[ignore = "slow"]
fn the_audit_reports_a_failed_rewrite_unless_the_file_is_read_only() {
    for (cause, expected) in [
        ("Bad file descriptor", "audit: n1 ERR Rewriting config file: Bad file descriptor;"),
        ("Read-only file system", CLEAN),
    ] {
        let output = audited_rewrite("PING", &format!("ERR Rewriting config file: {cause}"));
        assert!(output.contains(expected), "{output}");
    }
}

/// The output of an audit that follows this command to n1, and gets this reply to CONFIG REWRITE from it. The nodes have no
/// redis.conf, so the restart loses every changed setting.
fn audited_rewrite(line: &str, reply: &str) -> String {
    let pretence = with_wrong_reply("-h n1 CONFIG REWRITE", &format!("s/.+/{reply}/"));
    let script = audit::source(&["n1", "n2"].map(str::to_owned), 3, Demand::Consistency, "SAVE NOW");
    let (source, change) = (format!("{pretence}{script}"), command("1s", "n1", line));
    let run = run(&format!(
        r#"{change}, {{ "at": "2s", "sh": {source:?} }},
           {{ "when": {{ "event": "exited", "nth": 2 }}, "after": "10ms", "restart": "all" }}"#
    ));
    run.programs[0].standard_output()
}

#[test]
fn the_audit_names_a_key_with_another_value_and_a_line_on_which_the_tables_disagree() {
    let script = audit::source(&["n1", "n2"].map(str::to_owned), 1, Demand::Health, "");
    let values = [command("1s", "n1", "DEBUG POPULATE 1 k 3"), command("1s", "n2", "DEBUG POPULATE 1 k 4")];
    for (entries, prelude, expected) in [
        (values.join(", "), String::new(), r#"the key "k:0" has another value or TTL"#),
        (
            command("1s", "n1", "PING"),
            with_wrong_reply("-h n2 CLUSTER NODES", "s/0-16383/1-16383/"),
            "n1 lists n1 master - 1 connected 0-16383; n2 lists n1 master - 1 connected 1-16383",
        ),
    ] {
        let source = format!("{prelude}{script}");
        let output =
            run(&format!(r#"{entries}, {{ "at": "2s", "sh": {source:?} }}"#)).programs[0].standard_output();
        assert!(output.contains(expected), "{output}");
    }
}

/// The output of an audit that follows these lines of shell, while n3 replicates n1, and n1 replicates n2.
fn audited_chain(prelude: &str) -> String {
    // n3 hears of the demotion of n1 before the claim of n2, and stays with n1 (X-5).
    let script = audit::source(&["n1", "n2", "n3"].map(str::to_owned), 1, Demand::Health, "");
    let source = format!("{prelude}{script}");
    let takeover = command("1s", "n2", "CLUSTER FAILOVER TAKEOVER");
    let text = format!(
        r#"{{ "name": "x", "until": "30s",
             "cluster": {{ "masters": 1, "replicas": 2, "version": "redis-8",
                           "settings": {{ "enable-debug-command": "yes" }} }},
             "timeline": [
                 {{ "at": "900ms", "network": {{ "between": ["n2", "n3"], "latency": "500ms" }}, "for": "1s" }},
                 {takeover}, {{ "at": "8s", "sh": {source:?} }}] }}"#
    );
    let scenario = parse(&text).unwrap_or_else(|wrong| panic!("{wrong}"));
    let run = crate::run(&scenario, &Options { keep: Keep::All, ..Options::seeded(1) });
    assert_eq!(seconds_of(&run, "reconfigured"), [1], "only n1 follows n2");
    run.programs[0].standard_output()
}

#[test]
fn the_audit_ignores_only_the_epoch_of_a_replica_of_a_replica_so_10() {
    for (rows, expected) in [("/myself/", CLEAN), ("/myself/!", "the node tables differ")] {
        let edit = format!("{rows}s/ [0-9]+ connected$/ 99 connected/");
        let output = audited_chain(&with_wrong_reply("-h n3 CLUSTER NODES", &edit));
        assert!(output.contains(expected), "{output}");
    }
}

#[test]
fn the_audit_allows_only_one_more_shard_for_a_replica_of_a_replica_so_10() {
    let output = audited_chain(&with_wrong_reply("-h n3 CLUSTER SHARDS", "/^slots$/{p;p;}"));
    assert!(output.contains("n3 has 3 shards for 1 masters"), "{output}");
}

#[test]
fn the_audit_allows_a_shard_for_a_replica_whose_master_has_left_it_so_10() {
    let source = audit::source(&["n1", "e1", "e2"].map(str::to_owned), 3, Demand::Health, "");
    let commands = [
        command("1s", "n1", "CLUSTER MEET ip-of:e1 port-of:e1"),
        command("1s", "n1", "CLUSTER MEET ip-of:e2 port-of:e2"),
        command("5s", "e2", "CLUSTER REPLICATE id-of:e1"),
        command("8s", "e1", "CLUSTER REPLICATE id-of:n1"),
    ]
    .join(", ");
    let text = format!(
        r#"{{ "name": "x", "until": "40s",
             "cluster": {{ "masters": 1, "replicas": 0, "extra": 2, "version": "redis-8",
                           "settings": {{ "enable-debug-command": "yes" }} }},
             "timeline": [{commands}, {{ "at": "18s", "sh": {source:?} }}] }}"#
    );
    let scenario = parse(&text).unwrap_or_else(|wrong| panic!("{wrong}"));
    let run = crate::run(&scenario, &Options { keep: Keep::All, ..Options::seeded(1) });
    let output = run.programs[0].standard_output();
    assert!(output.contains(CLEAN), "{output}");
}

/// The output of an audit that follows these lines of shell, while n2 is a master without slots that replicates n3.
fn audited_replicating_master(prelude: &str, shutdown: &str) -> String {
    // The demotion of n1 reaches n2 after n3 has replaced it (X-61).
    let script = audit::source(&["n1", "n2", "n3"].map(str::to_owned), 3, Demand::Health, shutdown);
    let source = format!("{prelude}{script}");
    let commands = [
        command("1s", "n1", "SET k 1"),
        command("20s", "n2", "CLUSTER FAILOVER TAKEOVER"),
        command("22s", "n3", "CLUSTER FAILOVER TAKEOVER"),
    ]
    .join(", ");
    let text = format!(
        r#"{{ "name": "x", "until": "70s",
             "cluster": {{ "masters": 1, "replicas": 2, "version": "redis-8",
                           "settings": {{ "enable-debug-command": "yes", "cluster-node-timeout": "15s" }} }},
             "timeline": [{commands},
                 {{ "at": "19900ms", "for": "3s",
                    "network": {{ "between": ["n1", "n2"], "one-way": true, "latency": "4s" }} }},
                 {{ "at": "45s", "sh": {source:?} }},
                 {{ "when": {{ "event": "exited", "nth": 3 }}, "after": "10ms", "restart": "all" }}] }}"#
    );
    let scenario = parse(&text).unwrap_or_else(|wrong| panic!("{wrong}"));
    let run = crate::run(&scenario, &Options { keep: Keep::All, ..Options::seeded(1) });
    assert_eq!(seconds_of(&run, "promoted"), [20, 22, 24], "the old message promotes n2 again");
    run.programs[0].standard_output()
}

#[test]
#[ignore = "slow"]
fn the_audit_lets_a_restart_empty_a_master_without_slots_that_still_replicates_dv_8() {
    let output = audited_replicating_master("", "SAVE NOW");
    assert!(output.contains(CLEAN), "{output}");
}

#[test]
#[ignore = "slow"]
fn the_audit_notices_wrong_keys_functions_and_other_epochs_beside_a_master_that_still_replicates_dv_8() {
    let wrong_keys = with_wrong_reply("-h n2 DEBUG DIGEST", "s/^/1/");
    let wrong_epoch = with_wrong_reply("-h n1 CLUSTER NODES", "s/ [0-9]* connected 0-/ 77 connected 0-/");
    // Only n3 saves the function.
    let library = r#"$(printf '#!lua name=l\nredis.register_function("f", function() return 1 end)')"#;
    let load = format!("redis-cli -h n3 FUNCTION LOAD \"{library}\" > /dev/null\n");
    let unsaved = format!("{load}redis-cli -h n3 SAVE > /dev/null\n");
    for (prelude, shutdown, expected) in [
        (wrong_keys, "SAVE NOW", "n2 has other keys or functions than its master"),
        (wrong_epoch, "SAVE NOW", "the node tables differ"),
        (unsaved, "NOSAVE NOW", "the restart has changed: n2 has the own data"),
    ] {
        let output = audited_replicating_master(&prelude, shutdown);
        assert!(output.contains(expected), "{output}");
    }
}

#[test]
fn only_a_strict_audit_demands_that_the_cluster_settles() {
    let crash = r#"{ "at": "1s", "crash": "n2" }"#;
    assert!(audited(crash, Demand::Consistency, "").contains(CLEAN));
    assert!(audited(crash, Demand::Health, "").contains("disconnected"));
}
