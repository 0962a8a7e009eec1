//! The harms of a run as clauses of the verdict, and how to prevent or accept each.

use rcsim_observe::{LastingOutage, Place, RunHarm, Summary};
use rcsim_protocol::phrases::{agreeing, counted, counted_with_commas, enumerated};
use serde_json::{Value, json};

use crate::narration::named;
use crate::time::rounded;

/// The advised `at-least` is no longer, in ms, so that it holds for other seeds too.
const ADVISED_OUTAGE_MS: u64 = 10_000;

/// The line of a scenario that accepts these harms and weaknesses.
pub fn accept_line(names: &[&str]) -> String {
    format!(r#""accept": ["{}"]"#, names.join(r#"", ""#))
}

/// The names that a scenario has to accept for this run to pass, unless it has also failed for another reason.
pub fn names_to_accept(run: &Summary) -> Vec<&'static str> {
    let weaknesses = run.findings.iter().filter(|it| it.facts.is_lasting).filter_map(|it| it.known_as);
    let mut names = Vec::new();
    for name in run.judgement().harms().map(RunHarm::name).chain(weaknesses) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    names
}

/// The step for an outage already says how to expect it.
pub(super) fn step_to_accept(run: &Summary) -> Option<String> {
    let has_other = run.judgement().harms().any(|harm| !matches!(harm, RunHarm::Outage(_)));
    has_other.then(|| {
        format!("if you can live with that, add {} to the scenario", accept_line(&names_to_accept(run)))
    })
}

/// What the verdict of a pass says about the harms that the scenario accepts.
pub(super) fn accepted(run: &Summary) -> Option<String> {
    let names = Vec::from_iter(run.judgement().accepted.iter().map(RunHarm::name));
    (!names.is_empty())
        .then(|| format!("the scenario accepts {} ({})", counted(names.len(), "harm"), names.join(", ")))
}

/// Whether the clause of a harm already has the number of all lost writes.
pub(super) fn names_every_lost_write(run: &Summary) -> bool {
    let lost = run.losses.len() as u64;
    run.judgement().harms().any(|harm| matches!(harm, RunHarm::LostData { writes, .. } if *writes == lost))
}

/// The harms of a run, for JSON.
pub(crate) fn to_json(run: &Summary) -> Value {
    let one = |harm: &RunHarm, is_accepted: bool| json!({ "name": harm.name(), "accepted": is_accepted });
    let accepted = run.judgement().accepted.iter().map(|harm| one(harm, true));
    run.judgement().harms().map(|harm| one(harm, false)).chain(accepted).collect()
}

/// The clause and the next step.
pub(super) fn in_words(harm: &RunHarm, run: &Summary) -> (String, String) {
    let nodes = |places: &[Place], one, many| {
        format!("{} {}", named(places, &run.names), agreeing(places.len(), one, many))
    };
    let (clause, step) = match harm {
        RunHarm::Outage(outage) => return lasting_outage(outage),
        RunHarm::FailedOperation(index) => (
            crate::failed_operations::in_words(&run.impact.failed_operations[*index], run),
            "correct the entry by what it has printed; if it is meant to fail, give it its `reply` or `exit`",
        ),
        RunHarm::OpenSlot => {
            let count = run.impact.open_slots.len();
            let clause =
                format!("{} {} half moved at the end", counted(count, "slot"), agreeing(count, "is", "are"));
            (clause, "let the timeline run `redis-cli --cluster fix` after the fault")
        }
        RunHarm::FailingClient => {
            let names =
                run.impact.failing_clients.iter().map(|it| run.names.clients[it.client as usize].clone());
            let clients = enumerated(&Vec::from_iter(names), "and");
            let error =
                run.impact.failing_clients.first().map(|it| format!(" ({})", it.why)).unwrap_or_default();
            let clause = format!("requests of {clients} still fail at the end{error}");
            (clause, "check the client's options, and whether it reconnects and refreshes its slot map")
        }
        RunHarm::StoppedNode(places) => (
            nodes(places, "has stopped by itself, and is down", "have stopped by themselves, and are down"),
            "see in the story why the process exited",
        ),
        RunHarm::LoneNode(places) => (
            nodes(
                places,
                "still runs, but no other node knows it",
                "still run, but no other node knows them",
            ),
            "let the timeline add such a node again, or stop or reset it",
        ),
        RunHarm::UnlinkedReplica(places) => (
            nodes(places, "has no link to its master at the end", "have no link to their masters at the end"),
            "check `masterauth`, the nodes' versions, and the limits of a full sync",
        ),
        RunHarm::LostData { writes, keys } => (
            lost_data(*writes, *keys),
            "let a master keep its data across a restart, or limit the loss with `lost-acknowledged-writes`",
        ),
    };
    (clause, step.to_owned())
}

fn lost_data(writes: u64, keys: u64) -> String {
    let was = |count: u64| agreeing(count as usize, "was", "were");
    let of_keys = format!("{} of the data set {} lost", counted_with_commas(keys, "key"), was(keys));
    let of_writes = format!(
        "{} {} lost, and not just because replication is asynchronous",
        counted_with_commas(writes, "acknowledged write"),
        was(writes)
    );
    let clauses = [(keys > 0).then_some(of_keys), (writes > 0).then_some(of_writes)];
    Vec::from_iter(clauses.into_iter().flatten()).join("; ")
}

fn lasting_outage(outage: &LastingOutage) -> (String, String) {
    let length_ns = outage.until_ns - outage.from_ns;
    let length = rounded(length_ns);
    let clause = match (outage.is_of_writes, outage.is_healed) {
        (false, false) => format!("slots are still down at the end, after {length}"),
        (true, false) => format!("slots still accept no writes at the end, after {length}"),
        (false, true) => format!("slots were down for {length}, until rcsim itself ended the faults"),
        (true, true) => format!("slots accepted no writes for {length}, until rcsim itself ended the faults"),
    };
    let least = match (length_ns / 1_000_000).min(ADVISED_OUTAGE_MS) {
        ms @ ..1_000 => format!("{}ms", ms.max(1)),
        ms => format!("{}s", ms / 1_000),
    };
    let writes = if outage.is_of_writes { r#", "writes": true"# } else { "" };
    (
        format!("{clause}, and the scenario does not expect that"),
        format!(
            r#"if that outage is intended, expect {{ "longest-outage": {{ "at-least": "{least}" }}{writes} }}"#
        ),
    )
}
