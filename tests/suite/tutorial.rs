//! The tutorial's cluster (`scenarios/lessons/tutorial.json`): every step prints what real processes printed.
//!
//! The transcript is `tests/data/golden/13_tutorial.txt`. Before the comparison both sides lose what differs between
//! any two runs: ids become the addresses of their nodes, counts of keys and messages and times go, and what redis-cli
//! lists in the order of the ids is sorted.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use rcsim_observe::summary::ProgramRun;

use crate::committed::{RUNS, SCENARIOS};
use crate::repository::read;

const LESSON: &str = "lessons/tutorial";
const TRANSCRIPT: &str = "tests/data/golden/13_tutorial.txt";
const COMPOSE: &str = "scenarios/tutorial/docker-compose.yml";

/// One command with what it printed.
#[derive(Debug)]
struct TutorialStep {
    command: String,
    text: String,
    exit: i32,
}

static REAL: LazyLock<Vec<TutorialStep>> = LazyLock::new(|| real_steps(&read(TRANSCRIPT)));

/// The steps of the transcript; the script of the creator stands there as `CREATOR`.
fn real_steps(transcript: &str) -> Vec<TutorialStep> {
    let mut steps = Vec::new();
    for piece in transcript.split("\n$ ").skip(1) {
        let (command, rest) = piece.split_once('\n').expect("a command has a line");
        let (text, exit) = rest.split_once("[exit ").expect("every step ends with its status");
        let exit = exit.split(']').next().and_then(|exit| exit.parse().ok()).expect("a status");
        let text = text.lines().filter(|line| !line.starts_with("[typed] ")).map(|line| format!("{line}\n"));
        steps.push(TutorialStep { command: command.to_owned(), text: text.collect(), exit });
    }
    steps
}

/// The steps of the simulated tutorial.
fn simulated_steps() -> Vec<TutorialStep> {
    let index = SCENARIOS.iter().position(|committed| committed.name == LESSON).expect("the lesson is there");
    let step = |run: &ProgramRun| TutorialStep {
        command: if run.line.starts_with("sh ") { "sh -c CREATOR".to_owned() } else { run.line.clone() },
        text: run.standard_output() + &standard_error(run),
        exit: run.ended.expect("every program of the lesson ends").status,
    };
    RUNS[index].programs.iter().map(step).collect()
}

fn standard_error(run: &ProgramRun) -> String {
    run.output.iter().filter(|said| said.is_error).map(|said| said.text.as_str()).collect()
}

// ---- what is compared -------------------------------------------------------------------------------------

/// The address of every id that a transcript shows.
struct NodeNames(BTreeMap<String, String>);

impl NodeNames {
    fn of(steps: &[TutorialStep]) -> NodeNames {
        let mut names = BTreeMap::new();
        for line in steps.iter().flat_map(|step| step.text.lines()) {
            let line = line.trim_start();
            let line = line.strip_prefix("M: ").or_else(|| line.strip_prefix("S: ")).unwrap_or(line);
            if let Some((id, rest)) = line.split_once(' ').filter(|(id, _)| is_id(id)) {
                let host = rest.split([':', ' ']).next().unwrap_or_default();
                names.insert(id.to_owned(), address(host));
            }
        }
        NodeNames(names)
    }

    /// The text with names for ids, whole ones and those that are cut to eight digits.
    fn put(&self, text: &str) -> String {
        let mut text = text.to_owned();
        for (id, name) in &self.0 {
            text = text.replace(id, name).replace(&format!("({}...)", &id[..8]), &format!("({name}...)"));
        }
        text
    }
}

fn is_id(word: &str) -> bool {
    word.len() == 40 && word.bytes().all(|byte| byte.is_ascii_hexdigit())
}

/// `redis-node-1` has the address 172.19.0.2, and so on.
fn address(host: &str) -> String {
    match host.strip_prefix("redis-node-").and_then(|number| number.parse::<u32>().ok()) {
        Some(number) => format!("<172.19.0.{}>", number + 1),
        None => format!("<{host}>"),
    }
}

/// The text without what differs between any two runs.
fn settled(text: &str, names: &NodeNames) -> String {
    let text = names.put(text);
    let mut blocks: Vec<(Kind, String)> = Vec::new();
    for line in text.lines().filter(|line| !line.starts_with("cluster_stats_messages_")) {
        let line = masked(line);
        let kind = Kind::of(&line);
        match blocks.last_mut() {
            Some((last, block)) if kind == Kind::Rest && last.takes(&line) => {
                block.push('\n');
                block.push_str(&line);
            }
            Some((Kind::Waiting, _)) if line.bytes().all(|byte| byte == b'.') => (),
            _ => blocks.push((kind, line)),
        }
    }
    for run in blocks.chunk_by_mut(|one, other| one.0 == other.0 && one.0.is_sorted()) {
        run.sort();
    }
    blocks.into_iter().map(|(_, block)| block + "\n").collect()
}

/// What a line begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    /// A node of a listing; lines that are indented more belong to it.
    Node,
    /// A line of CLUSTER NODES.
    Listed,
    /// A line of an overview of masters.
    Overview,
    /// A slot that moves, or is to move.
    Slot,
    /// Slots that move in a rebalance, with the line of marks below.
    Slots,
    /// Dots follow, as many as seconds pass.
    Waiting,
    Rest,
}

impl Kind {
    fn of(line: &str) -> Kind {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            ["M:" | "S:", ..] => Kind::Node,
            [_, address, ..] if address.contains("@16379") => Kind::Listed,
            [_, _, "->", ..] => Kind::Overview,
            ["Moving", "slot", ..] => Kind::Slot,
            ["Moving", _, "slots", ..] => Kind::Slots,
            ["Waiting", "for", "the", "cluster", ..] => Kind::Waiting,
            _ => Kind::Rest,
        }
    }

    /// Whether its lines stand in the order of ids, or of something else that chance decides.
    fn is_sorted(self) -> bool {
        !matches!(self, Kind::Waiting | Kind::Rest)
    }

    /// Whether this line belongs to the one before.
    fn takes(self, line: &str) -> bool {
        match self {
            Kind::Node => line.starts_with("   ") && !line.trim_start().starts_with("Moving"),
            Kind::Slots => line.starts_with('#'),
            _ => false,
        }
    }
}

/// A line without counts of keys, times, and dots for keys that moved.
fn masked(line: &str) -> String {
    let words: Vec<&str> = line.split(' ').collect();
    if Kind::of(line) == Kind::Listed {
        let times =
            |(index, word): (usize, &&str)| if matches!(index, 4 | 5) { "-" } else { *word }.to_owned();
        return words.iter().enumerate().map(times).collect::<Vec<_>>().join(" ");
    }
    if Kind::of(line) == Kind::Slot {
        return line.trim_end_matches('.').to_owned();
    }
    let masked = words.iter().enumerate().map(|(index, word)| match words.get(index + 1) {
        Some(&"keys") => "N",
        _ => *word,
    });
    masked.collect::<Vec<_>>().join(" ")
}

// ---- tests ------------------------------------------------------------------------------------------------

#[test]
#[ignore = "slow"]
fn every_step_of_the_tutorial_prints_what_redis_prints() {
    let simulated = simulated_steps();
    let real_names = NodeNames::of(&REAL);
    let names = NodeNames::of(&simulated);
    assert!(REAL.len() >= 20, "the transcript holds the whole tutorial");
    for (real, step) in REAL.iter().zip(&simulated) {
        let command = names.put(&step.command);
        assert_eq!(command, real_names.put(&real.command), "the lesson takes the steps of the transcript");
        let text = settled(&step.text, &names);
        let expected = settled(&real.text, &real_names);
        assert!(text == expected, "{command}\n--- Redis\n{expected}--- rcsim\n{text}---");
        assert_eq!(step.exit, real.exit, "{command}");
    }
    assert_eq!(simulated.len(), REAL.len(), "no step is missing");
}

/// What is compared is still enough to see a difference.
#[test]
fn what_is_settled_still_tells_who_owns_what() {
    let check = REAL.iter().rev().find(|step| step.command.contains("--cluster check"));
    let names = NodeNames::of(&REAL);
    let text = settled(&check.expect("the transcript ends with a check").text, &names);
    for part in [
        "M: <172.19.0.2> redis-node-1:6379\n",
        "slots:[1365-5460] (4096 slots) master\n",
        "replicates <172.19.0.8>\n",
    ] {
        assert!(text.contains(part), "{part} in {text}");
    }
}

/// The lesson is the cluster of the compose file, and its script is the one of the file.
#[test]
fn the_lesson_is_the_cluster_of_the_compose_file() {
    use rcsim_import::compose::{Surroundings, import_compose};
    struct Repository;
    impl Surroundings for Repository {
        fn read(&self, path: &str) -> Result<String, String> {
            match path.trim_start_matches("./") {
                path if path == ".env" || path.contains("override") => Err("there is none".to_owned()),
                path => Ok(read(&format!("scenarios/tutorial/{path}"))),
            }
        }
        fn variable(&self, _: &str) -> Option<String> {
            None
        }
    }
    let (imported, diagnostics) = import_compose(&read(COMPOSE), COMPOSE, &Repository);
    let imported = imported.unwrap_or_else(|| panic!("{diagnostics}")).scenario;
    let lesson = &SCENARIOS.iter().find(|committed| committed.name == LESSON).expect("the lesson").scenario;
    assert_eq!(lesson.cluster.settings, imported.cluster.settings);
    assert_eq!(lesson.cluster.nodes[..6], imported.cluster.nodes);
    let steps = |action: &rcsim_scenario::Action| match action {
        rcsim_scenario::Action::Script { script, .. } => script
            .to_string()
            .split_whitespace()
            .filter(|word| !word.starts_with("#!"))
            .map(str::to_owned)
            .collect::<Vec<_>>(),
        other => panic!("the first entry is the creator's script, not {other:?}"),
    };
    assert_eq!(steps(&lesson.timeline[0].action), steps(&imported.timeline[0].action));
}
