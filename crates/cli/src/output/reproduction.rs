//! Creates the command that repeats a run, for copying into a shell.

use std::path::Path;

use rcsim_explore::compare::{Comparison, Variant};
use rcsim_explore::gate::Side;
use rcsim_explore::{Folder, Method, SweepDefinition, VERSION};
use rcsim_report::shell;
use rcsim_runner::{KnownWeaknesses, Servers};
use rcsim_scenario::{Scenario, Span};

use crate::input::arguments::{
    BuildArguments, CompareArguments, ExploreArguments, KnownWeaknessMode, ProgramArguments, RunArguments,
    ScenarioArguments, ServerArguments,
};
use crate::input::{programs, secrets, source};
use crate::library;

/// The command that repeats the run with this seed, without options that only affect the output.
pub(crate) fn of_run(arguments: &RunArguments, seed: u64) -> String {
    let mut words = vec!["rcsim".to_owned(), "run".to_owned()];
    words.extend(scenario(arguments.scenario.as_deref()));
    words.extend(["--seed".to_owned(), seed.to_string()]);
    words.extend(changes(&arguments.common));
    words.extend(arguments.servers.words());
    if let Some(until) = arguments.until {
        words.extend(["--until".to_owned(), until.to_string()]);
    }
    if arguments.twice {
        words.push("--twice".to_owned());
    }
    words.extend(arguments.swarm.then(|| "--swarm".to_owned()));
    words.extend(known_weaknesses(arguments.known_weaknesses));
    words.extend(arguments.require_judged.then(|| "--require-judged".to_owned()));
    words.extend(arguments.program.to_words());
    shell::command(&words)
}

/// Like [`of_run`]. With a `planner`, the run has the plan that the seed draws for those other servers.
pub(crate) fn of_planned_run(
    arguments: &RunArguments,
    planner: Option<&ServerArguments>,
    seed: u64,
) -> String {
    let Some(planner) = planner else { return of_run(arguments, seed) };
    of_piped_plan(arguments, planner, Vec::new(), seed)
}

/// The commands that print a plan, and run it with the changes of `set`.
fn of_piped_plan(
    arguments: &RunArguments,
    planner: &ServerArguments,
    set: Vec<(String, String)>,
    seed: u64,
) -> String {
    let mut words = vec!["rcsim".to_owned(), "plan".to_owned()];
    words.extend(scenario(arguments.scenario.as_deref()));
    words.extend(changes(&arguments.common));
    words.extend(planner.words());
    words.extend(arguments.program.to_words());
    let run = RunArguments {
        scenario: Some("-".to_owned()),
        common: ScenarioArguments { set, ..ScenarioArguments::default() },
        program: ProgramArguments {
            allow_exec: arguments.program.allow_exec || !arguments.program.words.is_empty(),
            words: secrets::words_to_give_again(&arguments.program.words),
            ..ProgramArguments::default()
        },
        ..arguments.clone()
    };
    format!("{} | {}", with_seed(&words, seed), of_run(&run, seed))
}

/// The command that runs a compose file and creates the cluster that its user creates by hand.
pub(crate) fn with_creation(arguments: &RunArguments) -> String {
    let mut words = vec!["rcsim".to_owned(), "run".to_owned()];
    words.extend(scenario(arguments.scenario.as_deref()));
    words.extend(changes(&arguments.common));
    words.extend(arguments.servers.words());
    words.push("--create".to_owned());
    words.extend(arguments.program.to_words());
    shell::command(&words)
}

/// The command that opens the run in the lab. Where the lab has no such option, it needs the scenario that the page of the run
/// saves as `lab.json`.
pub(crate) fn in_the_lab(arguments: &RunArguments, seed: u64) -> String {
    let name = arguments.scenario.as_deref().map_or(library::DEFAULT, source::to_repeat);
    let is_known = name != "-" && arguments.until.is_none() && !arguments.swarm;
    let name = if is_known { name } else { "lab.json" };
    let mut words = ["rcsim", "lab", name, "--seed", &seed.to_string()].map(str::to_owned).to_vec();
    words.extend(is_known.then(|| changes(&arguments.common)).into_iter().flatten());
    shell::command(&words)
}

/// The command that repeats a comparison, without options that only affect the output.
pub(crate) fn of_comparison(arguments: &CompareArguments, first_seed: u64) -> String {
    let mut words = vec!["rcsim".to_owned(), "compare".to_owned()];
    words.extend(scenario(Some(&arguments.scenario)));
    for (path, values) in &arguments.vary {
        words.extend(["--vary".to_owned(), format!("{path}={values}")]);
    }
    words.extend(["--seed".to_owned(), first_seed.to_string()]);
    words.extend(["--seeds".to_owned(), arguments.seeds.to_string()]);
    words.extend(arguments.until.iter().flat_map(|until| ["--until".to_owned(), until.to_string()]));
    words.extend(arguments.shard.iter().flat_map(|shard| ["--shard".to_owned(), shard.to_string()]));
    words.extend(changes(&arguments.common));
    words.extend(arguments.servers.words());
    words.extend(known_weaknesses(arguments.known_weaknesses));
    words.extend(arguments.program.to_words());
    shell::command(&words)
}

/// The command that shows one run of a comparison. `opened` has the servers of each variant.
pub(crate) fn of_compared(
    arguments: &CompareArguments,
    comparison: &Comparison,
    opened: &[Servers],
    variant: &Variant,
    seed: u64,
) -> String {
    let options = |variant: &Variant| {
        let (common, mut servers) = arguments.of_variant(&variant.values);
        servers.choices.retain(|choice| variant.binaries.iter().any(|used| used.nodes == choice.nodes));
        (common, servers)
    };
    let (common, servers) = options(variant);
    let (_, planner) = options(&comparison.variants[0]);
    let has_foreign_plan = variant.scenario.draws_everything() && planner.choices != servers.choices;
    let run = RunArguments {
        scenario: Some(arguments.scenario.clone()),
        program: arguments.program.clone(),
        common,
        servers,
        until: arguments.until,
        known_weaknesses: arguments.known_weaknesses,
        ..RunArguments::default()
    };
    // If no plan can be drawn, the plain command shows that error.
    let Ok(Some((until, end))) = comparison.extension(variant, seed, &opened[0]) else {
        return of_planned_run(&run, has_foreign_plan.then_some(&planner), seed);
    };
    let set = vec![("until".to_owned(), until.to_string()), ("end".to_owned(), end.word().to_owned())];
    let planner = if has_foreign_plan { &planner } else { &run.servers };
    of_piped_plan(&run, planner, set, seed)
}

/// The words of the command that runs one seed of a sweep, without the seed. They are stored, so they name no binary.
pub(crate) fn of_one_seed(arguments: &ExploreArguments) -> Vec<String> {
    let mut words = vec!["rcsim".to_owned(), "run".to_owned()];
    words.extend(scenario(arguments.scenario_name()));
    words.extend(changes(&arguments.common));
    words.extend(arguments.until.iter().flat_map(|until| ["--until".to_owned(), until.to_string()]));
    words.extend(arguments.swarm.then(|| "--swarm".to_owned()));
    words.extend(known_weaknesses(arguments.known_weaknesses));
    words.extend(arguments.require_judged.then(|| "--require-judged".to_owned()));
    words.extend(arguments.program.to_words());
    words
}

/// Like [`of_one_seed`], but the command reads the scenario that the folder has stored.
pub(crate) fn of_stored_scenario(description: &SweepDefinition, folder: &Path) -> Vec<String> {
    let words = of_stored_file(description, &Folder::common_scenario_path(folder));
    if description.method == Method::Swarm { with_options(&words, &["--swarm".to_owned()]) } else { words }
}

/// The command that repeats a seed of a sweep. The plans of a guided search are only available in the folder, and
/// another version of rcsim may have drawn other plans than this one would.
pub(crate) fn of_seed(
    description: &SweepDefinition,
    servers: &ServerArguments,
    folder: Option<&Path>,
    seed: u64,
) -> String {
    let is_guided = description.method == Method::Guided;
    match folder.map(|folder| folder.join(format!("failures/seed-{seed}.json"))) {
        Some(kept) if (is_guided || description.version != VERSION) && kept.is_file() => {
            shell::command(&with_options(&of_stored_file(description, &kept), &servers.words()))
        }
        Some(_) if is_guided => {
            format!("# run {seed} cannot be repeated: the guided search has not stored its plan")
        }
        _ => with_seed(&with_options(&description.command, &servers.words()), seed),
    }
}

/// The command that runs the plan of one seed of a gate on one side, with a seed that may be another.
pub(crate) fn of_plan(
    description: &SweepDefinition,
    builds: &BuildArguments,
    side: Side,
    seed: u64,
    run_seed: u64,
    plan: Option<&Scenario>,
) -> String {
    let servers = builds.of(side);
    if run_seed == seed && !description.scenario.draws_everything() {
        return of_seed(description, &servers, None, seed);
    }
    let run = ["rcsim", "run", "-"].map(str::to_owned).to_vec();
    let servers =
        for_nodes_of(&servers, &description.scenario, plan.unwrap_or(&description.scenario)).words();
    format!("{} | {}", of_drawing(description, builds, seed), with_seed(&[run, servers].concat(), run_seed))
}

/// Like [`of_plan`], but runs the gate on both sides. It reads the plan from `file`, if there are both.
pub(crate) fn of_pair(
    description: &SweepDefinition,
    builds: &BuildArguments,
    seed: u64,
    run_seed: u64,
    plan: Option<&Scenario>,
    file: Option<&Path>,
) -> String {
    let original = &description.scenario;
    let servers = for_nodes_of(&builds.servers, original, plan.unwrap_or(original));
    let binaries = BuildArguments { servers, baseline: builds.baseline.clone() }.words();
    let gate = |name: &str, seed: u64| {
        let start = ["rcsim", "explore", name].map(str::to_owned).to_vec();
        format!("{} --seeds 1", with_seed(&[start, binaries.clone()].concat(), seed))
    };
    match file.zip(plan) {
        // Shrinking may have changed the seed.
        Some((file, plan)) => gate(&file.display().to_string(), plan.seed.unwrap_or(run_seed)),
        None => format!("{} | {}", of_drawing(description, builds, seed), gate("-", run_seed)),
    }
}

/// The command that runs a file with this scenario, which was made from `original` and may have fewer nodes.
pub(crate) fn of_file(
    file: &Path,
    scenario: &Scenario,
    original: &Scenario,
    servers: &ServerArguments,
) -> String {
    let words = ["rcsim".to_owned(), "run".to_owned(), file.display().to_string()];
    shell::command(
        &[words.to_vec(), for_nodes_of(servers, original, scenario).words(), permission(scenario)].concat(),
    )
}

/// The command that repeats a whole sweep. `binaries` are the options that name them.
pub(crate) fn of_sweep(description: &SweepDefinition, binaries: &[String]) -> String {
    let mut words = with_options(&description.command, binaries);
    words[1] = "explore".to_owned();
    words.extend(description.requires_same.then(|| "--require-same".to_owned()));
    let seeds = description.seeds;
    let range =
        ["--seed".to_owned(), seeds.first().to_string(), "--seeds".to_owned(), seeds.count().to_string()];
    shell::command(&with_options(&words, &range))
}

/// The command that resumes the sweep in a folder.
pub(crate) fn of_resuming(description: &SweepDefinition, folder: &Path, binaries: &[String]) -> String {
    if secrets::masks_program_of(&description.scenario) {
        let mut options =
            ["--out", &folder.display().to_string(), "--resume-if-same"].map(str::to_owned).to_vec();
        options.extend(description.shard.iter().flat_map(|shard| ["--shard".to_owned(), shard.to_string()]));
        return of_sweep(description, &[binaries, &options].concat());
    }
    let words = ["rcsim", "explore", "--resume", &folder.display().to_string()].map(str::to_owned);
    shell::command(&[words.as_slice(), binaries, &permission(&description.scenario)].concat())
}

/// The words that run a file in the folder of a sweep, with the options that a scenario cannot contain.
fn of_stored_file(description: &SweepDefinition, file: &Path) -> Vec<String> {
    let mut words = vec!["rcsim".to_owned(), "run".to_owned()];
    words.extend(scenario(Some(&file.display().to_string())));
    if let Some(until_ns) = description.until_ns {
        words.extend(["--until".to_owned(), Span::from_nanos(until_ns).to_string()]);
    }
    if description.known_weaknesses == KnownWeaknesses::Fail {
        words.extend(known_weaknesses(KnownWeaknessMode::Fail));
    }
    words.extend(description.requires_judged.then(|| "--require-judged".to_owned()));
    words.extend(permission(&description.scenario));
    words
}

/// The command that prints the plan of one seed of a gate.
fn of_drawing(description: &SweepDefinition, builds: &BuildArguments, seed: u64) -> String {
    let mut draw = [description.command.clone(), builds.words()].concat();
    draw[1] = "plan".to_owned();
    draw.retain(|word| word != "--require-judged");
    with_seed(&draw, seed)
}

/// Leaves out the binaries of nodes that `derived` does not have, because `rcsim run` would refuse them.
fn for_nodes_of(servers: &ServerArguments, original: &Scenario, derived: &Scenario) -> ServerArguments {
    let named = original.node_names();
    let left = derived.node_names();
    let is_missing = |node: &String| named.contains(node) && !left.contains(node);
    let mut servers = servers.clone();
    servers.choices.retain(|choice| !choice.nodes.as_ref().is_some_and(is_missing));
    servers
}

/// The command with this seed.
fn with_seed(words: &[String], seed: u64) -> String {
    shell::command(&with_options(words, &["--seed".to_owned(), seed.to_string()]))
}

/// Adds options to a command, before its `-- PROGRAM` if it has one.
fn with_options(words: &[String], options: &[String]) -> Vec<String> {
    let (own, program) = words.split_at(words.iter().position(|word| word == "--").unwrap_or(words.len()));
    [own, options, program].concat()
}

/// The last words of a command that runs a saved file with this scenario.
fn permission(scenario: &Scenario) -> Vec<String> {
    let words = secrets::words_to_give_again(&programs::words_on_host(scenario));
    ProgramArguments { allow_exec: scenario.runs_programs(), words, ..ProgramArguments::default() }.to_words()
}

fn scenario(name: Option<&str>) -> Option<String> {
    // A name that begins with a dash would be read as an option.
    let is_like_option = |name: &str| name.starts_with('-') && name != "-";
    name.map(source::to_repeat)
        .map(|name| if is_like_option(name) { format!("./{name}") } else { name.to_owned() })
}

/// The options that change the scenario.
fn changes(common: &ScenarioArguments) -> Vec<String> {
    let mut words = Vec::new();
    for (path, value) in &common.set {
        words.extend(["--set".to_owned(), format!("{path}={value}")]);
    }
    if !common.without.is_empty() {
        let names: Vec<&str> = common.without.iter().map(|rule| rule.name()).collect();
        words.extend(["--without".to_owned(), names.join(",")]);
    }
    if !common.include_bug.is_empty() {
        words.extend(["--include-bug".to_owned(), common.include_bug.join(",")]);
    }
    for file in &common.compose.files {
        words.extend(["-f".to_owned(), file.clone()]);
    }
    for profile in &common.compose.profile {
        words.extend(["--profile".to_owned(), profile.clone()]);
    }
    words.extend(common.compose.keeps_passwords.then(|| "--keep-passwords".to_owned()));
    if let Some(service) = &common.compose.cluster {
        words.extend(["--cluster".to_owned(), service.clone()]);
    }
    words.extend(common.compose.create.then(|| "--create".to_owned()));
    words
}

fn known_weaknesses(known: KnownWeaknessMode) -> Vec<String> {
    match known {
        KnownWeaknessMode::Allow => Vec::new(),
        KnownWeaknessMode::Fail => vec!["--known-weaknesses".to_owned(), "fail".to_owned()],
    }
}

/// The original command line, with the one environment variable that affects it.
pub(crate) fn as_typed() -> String {
    let mut words = vec!["rcsim".to_owned()];
    words.extend(std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()));
    let seed = std::env::var("RCSIM_SEED").map(|seed| ("RCSIM_SEED", seed));
    shell::with_variables(seed.ok().as_slice(), &words)
}

#[cfg(test)]
mod tests {
    use rcsim_explore::Seeds;
    use rcsim_protocol::Rule;

    use super::*;
    use crate::input::arguments::ServerChoice;

    #[test]
    fn a_pair_is_repeated_by_a_gate_with_one_seed() {
        let definition = SweepDefinition {
            version: String::new(),
            command: ["rcsim", "run", "my.json"].map(str::to_owned).to_vec(),
            scenario: Scenario::named("x"),
            seeds: Seeds::new(1, 10).expect("the range is valid"),
            shard: None,
            method: Method::Plain,
            known_weaknesses: KnownWeaknesses::Allow,
            requires_judged: false,
            until_ns: None,
            requires_same: false,
            binaries: Vec::new(),
            baseline: Vec::new(),
        };
        let choice = |path: &str| ServerChoice { nodes: None, path: path.to_owned() };
        let servers = ServerArguments { choices: vec![choice("./patched")] };
        let builds = BuildArguments { servers, baseline: Some(choice("./base")) };
        let shrunk = Scenario { seed: Some(2), ..Scenario::named("x") };
        assert_eq!(
            of_pair(&definition, &builds, 7, 8, Some(&shrunk), Some(Path::new("small.json"))),
            "rcsim explore small.json --server ./patched --baseline ./base --seed 2 --seeds 1"
        );
        let expected = concat!(
            "rcsim plan my.json --server ./patched --baseline ./base --seed 7 | ",
            "rcsim explore - --server ./patched --baseline ./base --seed 8 --seeds 1"
        );
        assert_eq!(of_pair(&definition, &builds, 7, 8, None, None), expected);
    }

    #[test]
    fn everything_that_decides_the_run_is_in_it_and_survives_a_shell() {
        let set = vec![("timeline.0.at".to_owned(), "\"it's\"".to_owned())];
        let arguments = RunArguments {
            scenario: Some("my file.json".to_owned()),
            common: ScenarioArguments {
                set,
                without: vec![Rule::DataAge, Rule::FailEnds],
                ..ScenarioArguments::default()
            },
            until: Some(rcsim_scenario::Span::from_secs(45)),
            twice: true,
            ..RunArguments::default()
        };
        let expected = concat!(
            r#"rcsim run 'my file.json' --seed 7 --set 'timeline.0.at="it'\''s"' "#,
            "--without data-age,fail-ends --until 45s --twice"
        );
        assert_eq!(of_run(&arguments, 7), expected);
        assert_eq!(of_run(&RunArguments::default(), 1), "rcsim run --seed 1");
        assert_eq!(in_the_lab(&arguments, 7), "rcsim lab lab.json --seed 7", "the lab has no --until");
        let whole = in_the_lab(&RunArguments { until: None, ..arguments }, 7);
        assert!(
            whole.starts_with("rcsim lab 'my file.json' --seed 7 --set ") && whole.ends_with(",fail-ends")
        );
    }
}
