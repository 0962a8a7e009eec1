//! A repair as a scenario: the recorded cluster, with the steps as entries of its timeline.

use rcsim_scenario::{Action, Address, CommandLine, DiskContents, Scenario, Script, Span, Target};

use crate::advice::Adviser;
use crate::case::cases;
use crate::cluster_state::ClusterState;
use crate::commands::numbers;
use crate::recorded_scenario::{Endpoint, assumptions, endpoints, entry, scenario, settling_time};
use crate::repair::Repair;
use crate::step::{Call, Step};

/// The time before the first step, in which the defect can be seen.
const BEFORE: Span = Span::from_secs(3);
/// The terminal of the person who repairs.
const TERMINAL: &str = "operator";

/// The scenario of the repair with this number, in the most harmless case that fits the input. It has no keys.
pub(crate) fn repair_scenario(state: &ClusterState, repair: &Repair, number: usize) -> Scenario {
    let case = &cases(state)[0];
    let mut scenario = scenario(state, case);
    scenario.name = format!("repair {number}: {}", Adviser(state).title(repair));
    scenario.description = Some(assumptions(state, case));
    let endpoints = endpoints(state);
    let address = |node: usize| (endpoints[node].ip.to_string(), endpoints[node].port, endpoints[node].cport);
    let mut at = BEFORE;
    for step in &repair.steps {
        let actions: Vec<Action> = match step {
            Step::Reconnect => vec![Action::Heal],
            Step::Start(nodes) => {
                let start = |node: &usize| Action::Restart {
                    who: Target::Node(state.name(*node).to_owned()),
                    disk: DiskContents::Kept,
                    address: Address::Same,
                };
                case.silent_nodes_run
                    .then_some(Action::Heal)
                    .into_iter()
                    .chain(nodes.iter().map(start))
                    .collect()
            }
            _ => {
                step.calls(state, &address).into_iter().filter_map(|call| action(call, &endpoints)).collect()
            }
        };
        for action in actions {
            scenario.timeline.push(entry(format!("step-{}", scenario.timeline.len() + 1), at, action));
        }
        at += step.pause(state);
    }
    scenario.until = at + settling_time(state);
    scenario
}

/// `None` for MIGRATE, because there are no keys to move.
fn action(call: Call, endpoints: &[Endpoint]) -> Option<Action> {
    let host = |node: usize| format!("-h {} -p {}", endpoints[node].ip, endpoints[node].port);
    let cli = |start: String, words: Vec<String>, typed: Vec<String>| {
        let words: Vec<String> = start.split(' ').map(str::to_owned).chain(words).collect();
        let line = CommandLine::from_words(&words);
        Action::Cli { line, terminal: TERMINAL.to_owned(), typed, exit: None, prints: Vec::new() }
    };
    Some(match call {
        Call::Command(node, words) => cli(host(node), words, Vec::new()),
        Call::AddSlots(node, slots) => {
            let ends = slots.runs().into_iter().flat_map(|(first, last)| [first, last]);
            let ends = ends.map(|slot| slot.number().to_string()).collect();
            cli(format!("{} CLUSTER ADDSLOTSRANGE", host(node)), ends, Vec::new())
        }
        Call::SetSlots(node, slots, words) => {
            let text = format!(
                "printf 'CLUSTER SETSLOT %s {words}\\n' {} | redis-cli {}",
                numbers(&slots),
                host(node)
            );
            let script = Script::new(&text).expect("the script has only numbers, an ID and an address");
            Action::Script { script, terminal: TERMINAL.to_owned(), exit: None, prints: Vec::new() }
        }
        Call::Migrate(..) => return None,
        Call::Manager(words, confirms) => {
            cli("--cluster".to_owned(), words, vec!["yes".to_owned(); if confirms { 3 } else { 0 }])
        }
    })
}
