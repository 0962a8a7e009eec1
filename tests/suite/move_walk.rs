//! A walk over the move of one slot: every quarter of a millisecond the source, the target or the operator dies; then
//! redis-cli looks at what is left, mends it, and looks again.
//!
//! Rules: MIG-1 to MIG-10, MG-5, CL-23, W-MI-01, W-MI-02, W-MI-05. Keeps: the table in `tests/golden` says what comes of
//! each moment, and `docs/reference/scenarios/slot-migration.md` sums it up; the death of the operator, or of a node that is back before it is
//! replaced, costs no key.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use std::sync::LazyLock;

use rcsim::prelude::*;
use rcsim_scenario::Distribution;

use crate::repository::hold_golden;

const TABLE: &str = "tests/golden/slot-move-walk.md";
const HEAD: &str = "\
# What remains of a move that is interrupted

Written by `tests/suite/move_walk.rs` (`RCSIM_BLESS=1 scripts/test.sh move_walk`); `docs/reference/scenarios/slot-migration.md` explains it. Moments in
a row with the same end are one line; two lines with the same first column differ in the messages that were under way.
";

/// A segment takes this long, always: the moments of all runs are the same.
const LATENCY: Span = Span::from_micros(500);
const STEP: Span = Span::from_micros(250);
/// How long a dead master is away if a replica is to take over, and if there is none.
const LONG: Span = Span::from_secs(12);
const SHORT: Span = Span::from_millis(300);

const MOVE: &str = "--cluster reshard n3 --cluster-from {id-of:n1} --cluster-to {id-of:n2} --cluster-slots 1 --cluster-pipeline 1 --cluster-yes";

/// Keys of slot 0, the first that redis-cli takes from n1.
static KEYS: LazyLock<Vec<String>> = LazyLock::new(|| {
    let tag =
        (0..).map(|number: u32| format!("{{{number}}}")).find(|tag| key_slot(tag.as_bytes()).number() == 0);
    let tag = tag.expect("every slot has a tag");
    (1..=3).map(|number| format!("{tag}:{number}")).collect()
});

/// Which process dies, and for how long.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Death {
    Operator,
    Source,
    SourceForLong,
    Target,
    TargetForLong,
}

impl Death {
    const ALL: [Death; 5] =
        [Death::Operator, Death::Source, Death::SourceForLong, Death::Target, Death::TargetForLong];

    fn node(self) -> Option<(&'static str, Span)> {
        match self {
            Death::Operator => None,
            Death::Source => Some(("n1", SHORT)),
            Death::SourceForLong => Some(("n1", LONG)),
            Death::Target => Some(("n2", SHORT)),
            Death::TargetForLong => Some(("n2", LONG)),
        }
    }

    const fn title(self) -> &'static str {
        match self {
            Death::Operator => "The operator dies",
            Death::Source => "The source dies and is back at once",
            Death::SourceForLong => "The source dies and its replica takes over",
            Death::Target => "The target dies and is back at once",
            Death::TargetForLong => "The target dies and its replica takes over",
        }
    }
}

/// How far the move has come.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct MoveStage(String);

/// What a client gets of the three keys.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
struct Meanwhile {
    /// It is told that they are not there.
    hidden: usize,
    /// The client is redirected in a loop and gets no answer.
    stuck: usize,
}

/// What is left of a move, and what redis-cli makes of it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Aftermath {
    /// What a client gets of the keys before any repair.
    meanwhile: Meanwhile,
    /// What `check` complains of.
    check: Vec<String>,
    /// What `fix` does.
    fix: Vec<String>,
    /// Whether `check` is content afterwards.
    mended: bool,
    /// Whether it took `--cluster-replace`.
    forced: bool,
    /// Keys that no client gets any more.
    lost: usize,
    /// Keys that lie at a master to which no client is sent.
    stranded: usize,
    /// Invariants that were broken, with the names of the weaknesses.
    findings: BTreeSet<String>,
}

/// The cluster with its keys, right before the move.
fn cluster() -> Simulation {
    let mut cluster = Simulation::builder()
        .version(Version::Redis70)
        .setting("cluster-node-timeout", "1000")
        .setting("appendonly", "yes")
        .setting("appendfsync", "always")
        .latency(Distribution::Constant(LATENCY))
        .seed(1)
        .build()
        .expect("the settings are legal");
    for key in KEYS.iter() {
        let set = cluster.cli(&format!("-c -h n1 SET {key} value"), Span::from_secs(5)).expect("no quotes");
        assert_eq!(set.shown(), "OK\n");
    }
    cluster.run_for(Span::from_secs(2));
    let line = CommandLine::new(MOVE).expect("no quotes");
    let terminal = "operator".to_owned();
    cluster.act(Action::Cli { terminal, line, typed: Vec::new(), exit: None, prints: Vec::new() });
    cluster
}

fn is_open(world: &dyn WorldView) -> bool {
    world.node(Place(1)).is_some_and(|node| !node.importing().is_empty())
}

/// The moment at which the first mark is on its way, and the one at which the move is over.
fn bounds(cluster: &Simulation) -> (Span, Span) {
    let mut cluster = cluster.clone();
    assert!(cluster.run_until(Span::from_secs(10), is_open), "the slot is opened");
    let first = cluster.now();
    let run = |cluster: &Simulation| cluster.programs().last().expect("it was started").clone();
    while run(&cluster).ended.is_none() {
        cluster.run_for(Span::from_millis(1));
    }
    let end = run(&cluster).ended.expect("it has ended");
    assert_eq!(end.status, 0, "{}", run(&cluster).shown());
    let first_sent = first.as_nanos() - LATENCY.as_nanos();
    (Span::from_nanos(first_sent), Span::from_nanos(end.at_ns))
}

fn keys_at(world: &dyn WorldView, place: Place) -> usize {
    KEYS.iter().filter(|key| world.value(place, key.as_bytes()).is_some()).count()
}

fn stage(world: &dyn WorldView) -> MoveStage {
    let node = |place: u32| world.node(Place(place)).expect("all nodes run before somebody dies");
    let slot = Slot::new(0).expect("it is a slot");
    let source = node(0);
    let target = node(1);
    let other = node(2);
    let owner_is_target = |it: &dyn NodeView| it.owner(slot) == Some(target.me());
    let text = match (!target.importing().is_empty(), !source.migrating().is_empty()) {
        _ if owner_is_target(other) && owner_is_target(source) => {
            "the slot is the target's, and all masters know".to_owned()
        }
        _ if owner_is_target(source) => "the slot is the target's, and the source knows".to_owned(),
        _ if owner_is_target(target) => "the slot is the target's, and nobody else knows".to_owned(),
        (false, false) => "nothing is done yet".to_owned(),
        (true, false) => "the target imports".to_owned(),
        _ => match (keys_at(world, Place(0)), keys_at(world, Place(1))) {
            (3, 0) => "the source migrates as well".to_owned(),
            (0, _) => "all keys have moved".to_owned(),
            (left, arrived) if left + arrived == 3 => format!("{arrived} of 3 keys moved"),
            (_, arrived) => format!("key {arrived} is on both sides"),
        },
    };
    MoveStage(text)
}

/// Calls redis-cli, which may be asked whether it is sure.
fn call(cluster: &mut Simulation, line: &str) -> (String, i32) {
    let line = CommandLine::new(line).expect("no quotes");
    let number = cluster.programs().len();
    let terminal = format!("desk-{number}");
    cluster.act(Action::Cli {
        terminal,
        line,
        typed: vec!["yes".to_owned()],
        exit: None,
        prints: Vec::new(),
    });
    for _ in 0..120 {
        if let Some(end) = cluster.programs()[number].ended {
            return (cluster.programs()[number].shown(), end.status);
        }
        cluster.run_for(Span::from_secs(1));
    }
    panic!("redis-cli does not come to an end: {}", cluster.programs()[number].shown());
}

/// Addresses by the names of their nodes, without what differs from run to run.
fn plain(text: &str) -> String {
    (1..=6)
        .fold(text.to_owned(), |text, node| text.replace(&format!("10.0.0.{node}:6379"), &format!("n{node}")))
}

/// Lines of redis-cli that begin so, without what makes them stand out.
fn lines_with(text: &str, starts: &[&str]) -> Vec<String> {
    let is_meant = |line: &&str| starts.iter().any(|start| line.starts_with(start));
    let marks = ["[ERR] ", "[WARNING] ", ">>> ", "*** "];
    let bare = |line: &str| marks.iter().fold(line, |line, mark| line.trim_start_matches(mark)).to_owned();
    let ends = [' ', '.', ':'];
    let mut lines: Vec<String> =
        text.lines().filter(is_meant).map(|line| plain(bare(line).trim_end_matches(ends))).collect();
    lines.dedup();
    lines
}

/// What `check` complains of; which slots are open is said twice.
fn complaints(text: &str) -> Vec<String> {
    let lines = lines_with(text, &["[ERR]", "[WARNING]"]);
    lines.into_iter().filter(|line| !line.starts_with("The following slots are open")).collect()
}

/// What `fix` does.
fn deeds(text: &str) -> Vec<String> {
    let starts = [
        ">>> Case",
        ">>> Covering",
        ">>> Setting",
        "*** Configuring",
        "*** Found 1",
        "*** Replacing",
        "*** Target key",
        "*** Value check",
        "[ERR] Can't",
        "[ERR] Sorry",
    ];
    lines_with(text, &starts)
}

/// Asks for all keys as `redis-cli -c` does, aside: the cluster does not notice.
fn ask(cluster: &Simulation) -> Meanwhile {
    let mut meanwhile = Meanwhile::default();
    for key in KEYS.iter() {
        let mut aside = cluster.clone();
        let get = aside.cli(&format!("-c -h n3 GET {key}"), Span::from_secs(2)).expect("no quotes");
        match get.ended {
            Some(_) if get.shown() == "value\n" => {}
            Some(_) if get.shown() == "\n" => meanwhile.hidden += 1,
            Some(_) => panic!("a client gets {:?}", get.shown()),
            None => meanwhile.stuck += 1,
        }
    }
    meanwhile
}

fn aftermath(mut cluster: Simulation, death: Death) -> Aftermath {
    match death.node() {
        None => drop(cluster.act(Action::Crash(Target::Terminal("operator".to_owned())))),
        Some((node, missed_for)) => {
            cluster.crash(node).expect("it is a node");
            cluster.run_for(missed_for);
            cluster.restart(node).expect("it is a node");
        }
    }
    cluster.run_for(Span::from_secs(15));
    let meanwhile = ask(&cluster);
    let (check, _) = call(&mut cluster, "--cluster check n3");
    let (fix, _) = call(&mut cluster, "--cluster fix n3");
    cluster.run_for(Span::from_secs(5));
    let is_whole = |cluster: &mut Simulation| {
        let (text, status) = call(cluster, "--cluster check n3");
        status == 0 && complaints(&text).is_empty()
    };
    let mended = is_whole(&mut cluster);
    if !mended {
        call(&mut cluster, "--cluster fix n3 --cluster-replace");
        cluster.run_for(Span::from_secs(5));
    }
    let forced = !mended && is_whole(&mut cluster);
    let is_there = |key: &&String| {
        let get = cluster.cli(&format!("-c -h n3 GET {key}"), Span::from_secs(60)).expect("no quotes");
        get.shown() == "value\n"
    };
    let got = KEYS.iter().filter(is_there).count();
    let slot = Slot::new(0).expect("it is a slot");
    let look = cluster.look();
    let masters = (0..6).map(Place).filter(|place| {
        look.node(*place).is_some_and(|node| {
            node.owner(slot) != Some(node.me()) && node.peer(node.me()).is_some_and(|me| me.master.is_none())
        })
    });
    let stranded = masters.map(|place| keys_at(&look, place)).sum();
    drop(look);
    let outcome = cluster.finish();
    for finding in &outcome.findings {
        assert!(finding.known_as.is_some(), "{death:?}: {} {}", finding.id, finding.text);
    }
    let name = |finding: &Finding| {
        let known = finding.known_as.unwrap_or_default();
        format!("{} (W-{known})", finding.id)
    };
    Aftermath {
        meanwhile,
        check: complaints(&check),
        fix: deeds(&fix),
        mended: mended || forced,
        forced,
        lost: KEYS.len() - got,
        stranded,
        findings: outcome.findings.iter().map(name).collect(),
    }
}

/// Every moment with what came of it, in order.
type Walk = BTreeMap<Death, Vec<(Span, MoveStage, Aftermath)>>;

static WALK: LazyLock<Walk> = LazyLock::new(|| {
    let mut cluster = cluster();
    let (begin, end) = bounds(&cluster);
    let mut walk = Walk::new();
    cluster.run_for(Span::from_nanos(begin.as_nanos() - cluster.now().as_nanos()));
    while cluster.now() <= end {
        let stage = stage(&cluster.look());
        for death in Death::ALL {
            let after = aftermath(cluster.clone(), death);
            walk.entry(death).or_default().push((cluster.now(), stage.clone(), after));
        }
        cluster.run_for(STEP);
    }
    walk
});

/// The table: moments in a row with the same stage and the same end are one line.
fn table(walk: &Walk) -> String {
    let mut text = String::new();
    for (death, moments) in walk {
        let _ = writeln!(text, "\n## {}\n", death.title());
        text.push_str(
            "| Then | A client gets | `check` says | `fix` does | Afterwards |\n|---|---|---|---|---|\n",
        );
        let mut lines: Vec<(&MoveStage, &Aftermath)> = Vec::new();
        for (_, stage, after) in moments {
            if lines.last() != Some(&(stage, after)) {
                lines.push((stage, after));
            }
        }
        for (stage, after) in lines {
            let MoveStage(stage) = stage;
            let _ = writeln!(
                text,
                "| {stage} | {} | {} | {} | {} |",
                gets(after.meanwhile),
                list(&after.check),
                list(&after.fix),
                told(after)
            );
        }
    }
    text
}

fn list(lines: &[String]) -> String {
    let quoted: Vec<String> = lines.iter().map(|line| format!("`{line}`")).collect();
    if quoted.is_empty() { "nothing".to_owned() } else { quoted.join("<br>") }
}

fn gets(meanwhile: Meanwhile) -> String {
    let Meanwhile { hidden, stuck } = meanwhile;
    let of = |count: usize, text: &str| (count > 0).then(|| format!("{count} of 3 keys {text}"));
    let parts = [of(hidden, "seem not to be there"), of(stuck, "lead it round in circles")];
    let parts: Vec<String> = parts.into_iter().flatten().collect();
    if parts.is_empty() { "all keys".to_owned() } else { parts.join("; ") }
}

fn told(after: &Aftermath) -> String {
    let state = match (after.mended, after.forced) {
        (true, false) => "whole",
        (true, true) => "whole after a second `fix` with `--cluster-replace`",
        (false, _) => "**not mended**",
    };
    let mut parts = vec![state.to_owned()];
    parts.extend((after.lost > 0).then(|| format!("**{} of 3 keys lost**", after.lost)));
    parts.extend((after.stranded > 0).then(|| format!("{} keys where nobody looks", after.stranded)));
    parts.extend(after.findings.iter().cloned());
    parts.join("; ")
}

#[test]
#[ignore = "slow"]
fn the_table_of_the_walk_says_what_comes_of_every_moment() {
    hold_golden(TABLE, &format!("{HEAD}{}", table(&WALK)));
}

#[test]
#[ignore = "slow"]
fn the_walk_meets_every_stage_of_a_move() {
    let stages: BTreeSet<&str> =
        WALK[&Death::Operator].iter().map(|(_, MoveStage(stage), _)| stage.as_str()).collect();
    let expected = [
        "nothing is done yet",
        "the target imports",
        "the source migrates as well",
        "key 1 is on both sides",
        "1 of 3 keys moved",
        "key 2 is on both sides",
        "2 of 3 keys moved",
        "key 3 is on both sides",
        "all keys have moved",
        "the slot is the target's, and nobody else knows",
        "the slot is the target's, and all masters know",
    ];
    for stage in expected {
        assert!(stages.contains(stage), "{stage:?} is not among {stages:?}");
    }
}

#[test]
#[ignore = "long"]
fn cl_23_what_a_dead_operator_leaves_fix_mends_without_a_loss() {
    for (at, stage, after) in &WALK[&Death::Operator] {
        assert!(after.mended && after.lost == 0 && after.stranded == 0, "{at} {stage:?}: {after:?}");
    }
}

#[test]
#[ignore = "slow"]
fn mig_10_a_node_that_is_back_at_once_costs_no_key() {
    for death in [Death::Source, Death::Target] {
        for (at, stage, after) in &WALK[&death] {
            assert!(after.mended && after.lost == 0, "{death:?} {at} {stage:?}: {after:?}");
        }
    }
}

#[test]
#[ignore = "slow"]
fn mig_10_keys_are_out_of_sight_after_a_failover_only() {
    for (death, moments) in WALK.iter() {
        let hidden: usize = moments.iter().map(|(_, _, after)| after.meanwhile.hidden).sum();
        let stuck: usize = moments.iter().map(|(_, _, after)| after.meanwhile.stuck).sum();
        let source = *death == Death::SourceForLong;
        let target = *death == Death::TargetForLong;
        assert_eq!((hidden > 0, stuck > 0), (source, target), "{death:?}");
    }
}
