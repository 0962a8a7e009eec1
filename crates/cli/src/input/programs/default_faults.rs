//! The random faults of a program whose scenario has none. A first run without any tells how long the program takes.

use std::collections::BTreeSet;

use rcsim_app_test::node_timeout_ms;
use rcsim_observe::{Event, NodeStatus, Summary};
use rcsim_runner::{Keep, Options};
use rcsim_scenario::{Plan, Scenario, Span, When};
use serde_json::{Value, json};

use super::{HOST, RunOptions, quiet, scenario};
use crate::exit::CommandError;
use crate::input::servers;
use crate::input::source::ScenarioSource;
use crate::interrupt;
use crate::output::progress::Spinner;
use crate::output::terminal::Terminal;

/// The faults last this much longer than it takes to notice them, so that no master comes back empty before a failover.
const FAULT_MS: [u64; 2] = [3_000, 9_000];
/// The least time from one's end to the next one, which is enough for a full sync.
const REST_MS: u64 = 18_000;
const LATEST_FIRST_FAULT_MS: u64 = 8_000;
const REQUEST_FAULTS: &str = "request-faults";

/// Keys of a scenario, with their values.
type Keys = Vec<(String, String)>;

pub(super) fn without_file(
    options: RunOptions<'_>,
    terminal: &Terminal,
) -> Result<ScenarioSource, CommandError> {
    let text = json!({ "name": "no faults" }).to_string();
    let mut source = ScenarioSource {
        name: "built in".to_owned(),
        text,
        imported: None,
        defaults: Vec::new(),
        has_binaries: false,
    };
    if let Some((until, keys)) = measure(&source, options, terminal)?.1 {
        let name = "faults that the cluster survives".to_owned();
        let values = [("name", name), ("until", until.to_string())];
        source.defaults.extend(values.map(|(path, value)| (path.to_owned(), value)));
        source.defaults.extend(keys);
    }
    Ok(source)
}

pub(super) fn added_to(
    mut source: ScenarioSource,
    options: RunOptions<'_>,
    terminal: &Terminal,
) -> Result<ScenarioSource, CommandError> {
    if let (calm, Some((until, keys))) = measure(&source, options, terminal)? {
        source.defaults.push(("until".to_owned(), until.max(calm.until).to_string()));
        source.defaults.extend(keys);
    }
    Ok(source)
}

/// Lets `--set request-faults=null` remove that default. A file's own value has to be removed from the file.
pub(super) fn apply_null(set: &mut Keys, source: &ScenarioSource) {
    let is_null =
        set.iter().rfind(|(path, _)| path == REQUEST_FAULTS).is_some_and(|(_, value)| value == "null");
    if is_null && !source.text.contains(REQUEST_FAULTS) {
        set.retain(|(path, _)| path != REQUEST_FAULTS);
    }
}

/// Whether a program can meet a fault or an operator's command. Scripts before its `start` create the cluster.
pub(super) fn has_faults(scenario: &Scenario, start: Span) -> bool {
    scenario.nemesis.is_some()
        || Plan::of(scenario).iter().filter(|entry| entry.checks().is_none()).any(|entry| {
            entry.kind().is_fault()
                || rcsim_runner::disturbs(entry) && !matches!(entry.when, When::At(at) if at < start)
        })
}

/// The scenario without faults and, unless the program fails there, the `until` and the faults for it.
fn measure(
    source: &ScenarioSource,
    (common, servers, program): RunOptions<'_>,
    terminal: &Terminal,
) -> Result<(Scenario, Option<(Span, Keys)>), CommandError> {
    let mut common = common.clone();
    common.set.retain(|(path, _)| path.split('.').next() != Some("nemesis"));
    let (calm, _) = scenario(source, &common, program, &quiet(terminal))?;
    if calm.cluster.is_absent() {
        return Err(CommandError::Message(format!(
            "{} has only a standalone server, and the default faults are those of a cluster; use `rcsim test`",
            source.name
        )));
    }
    if calm.nemesis.is_some() {
        let name = &source.name;
        return Err(CommandError::Message(format!(
            "{name} has random faults of its own; leave out --default-faults"
        )));
    }
    let options = Options { keep: Keep::Story, ..Options::seeded(1) };
    let servers = servers::for_scenario(servers, &calm)?;
    let (run, _) = interrupt::promptly(|go_on| {
        let _spinner = Spinner::new("running the program without faults", terminal);
        rcsim_runner::run_with_servers(&calm, &options, &servers, go_on, &mut ())
    })?;
    if run.expectations.iter().any(|expectation| expectation.held() == Some(false)) {
        terminal.warning("the program fails even without faults, so it gets none");
        return Ok((calm, None));
    }
    let (until, nemesis) = faults(&calm, &run);
    let mut keys = vec![("nemesis".to_owned(), nemesis.to_string())];
    let requests = run.applications.iter().flat_map(|it| it.requests.all());
    let writes = requests.filter(|it| it.has_changed_data.unwrap_or(it.keys().next().is_some())).count();
    keys.extend((writes > 0).then(|| (REQUEST_FAULTS.to_owned(), writes.to_string())));
    Ok((calm, Some((until, keys))))
}

/// Faults that begin while the program runs, one at a time.
fn faults(calm: &Scenario, run: &Summary) -> (Span, Value) {
    let program = run.programs.iter().find(|it| it.terminal == HOST);
    let start_us = program.map_or(0, |it| it.started_ns / 1_000);
    let end_us = program.and_then(|it| it.ended).map_or(calm.until.as_nanos(), |end| end.at_ns) / 1_000;
    let duration_us = end_us.saturating_sub(start_us);
    // Rounded, so that a small change of the program keeps the faults of each seed.
    let lead_us = (1_u64 << (duration_us / 2).max(1).ilog2()).min(LATEST_FIRST_FAULT_MS * 1_000);
    let length_ms = FAULT_MS.map(|ms| ms + node_timeout_ms(calm) * 3 / 2);
    let gap_ms = length_ms[1] + REST_MS;
    let further_faults = duration_us / 1_000 / gap_ms;
    let to_ms = (start_us + 2 * lead_us).div_ceil(1_000) + further_faults * gap_ms + length_ms[1];
    // A master without a replica may come back empty.
    let has_replica = |name: &String| run.nodes.iter().any(|node| node.master.as_ref() == Some(name));
    let ends = u8::from(
        run.nodes
            .iter()
            .all(|node| node.master.is_some() || node.slots.is_empty() || has_replica(&node.name)),
    );
    // The nodes.conf of a new cluster may not have reached the disk yet.
    let loses_power = if calm.cluster.formed { ends } else { 0 };
    let time = |ms| Span::from_millis(ms).to_string();
    let nemesis = json!({
        "from": Span::from_nanos((start_us + lead_us) * 1_000).to_string(),
        "to": time(to_ms),
        "faults": { "crash": ends, "power-off": loses_power, "stop": ends, "pause": 1, "partition": 1 },
        "gap": ([gap_ms; 2].map(time)),
        "length": length_ms.map(time),
        // Few faults must not be wasted on nodes that the program does not use.
        "nodes": if further_faults < 3 { json!(used_masters(run)) } else { json!("all") },
    });
    (Span::from_millis(to_ms.next_multiple_of(gap_ms) + gap_ms), nemesis)
}

/// The masters that got writes in a run without faults, or else all masters.
fn used_masters(run: &Summary) -> Vec<String> {
    let writes = run.records.iter().filter(|record| matches!(record.event, Event::KeysChanged { .. }));
    let written = BTreeSet::from_iter(writes.filter_map(|record| Some(record.place?.index())));
    let masters = run
        .nodes
        .iter()
        .enumerate()
        .filter(|(_, node)| node.master.is_none() && node.role != NodeStatus::Standalone);
    masters
        .filter(|(index, _)| written.is_empty() || written.contains(index))
        .map(|(_, node)| node.name.clone())
        .collect()
}
