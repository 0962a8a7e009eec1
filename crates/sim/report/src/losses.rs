//! Reports lost writes: grouped for users, one by one for programs.

use litemap::LiteMap;
use rcsim_observe::summary::Millis;
use rcsim_observe::{Loss, LossCause, Place, Receipt, Summary};
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::counted_with_commas;
use serde_json::{Value, json};

use crate::human::left_out;
use crate::time::{millis_json, second_digits, stamp};

/// Lines for each cause and acknowledging node: how many writes, the period, and the last one. Of more than `most` such
/// groups, the smallest are only counted.
pub(crate) fn lines(losses: &[Loss], summary: &Summary, digits: usize, most: usize) -> Vec<String> {
    let mut groups: LiteMap<(LossCause, Option<Place>), Vec<&Loss>> = LiteMap::new();
    for loss in losses {
        groups.entry((loss.cause, loss.acknowledged_by)).or_default().push(loss);
    }
    let group = |((cause, by), losses): (&(LossCause, Option<Place>), &Vec<&Loss>)| {
        group_lines(*cause, *by, losses, summary, digits)
    };
    let mut shown: Vec<_> = groups.iter().collect();
    if shown.len() > most {
        shown.shared_sort_by_key(|(_, losses)| std::cmp::Reverse(losses.len()));
    }
    shown.into_iter().take(most).flat_map(group).chain(left_out(groups.len().saturating_sub(most))).collect()
}

fn group_lines(
    cause: LossCause,
    by: Option<Place>,
    losses: &[&Loss],
    run: &Summary,
    digits: usize,
) -> Vec<String> {
    let names = &run.names;
    let (Some(first), Some(last)) = (losses.first(), losses.last()) else { return Vec::new() };
    let by = by.map_or("an unknown node".to_owned(), |place| names.place(place));
    let from = stamp(first.acknowledged_ns, digits);
    let to = stamp(last.acknowledged_ns, digits);
    let when = if losses.len() == 1 { format!("it at {from}") } else { format!("them from {from} to {to}") };
    let owner = names.place(last.owner);
    let fate = match last.is_removal {
        true => format!("was undone on {owner}"),
        // An application may have written the key again since.
        false if run.application(last.client).is_some() => {
            format!("was missing on {owner} at {}", stamp(last.noticed_ns.max(last.acknowledged_ns), digits))
        }
        false => format!("is missing on {owner}"),
    };
    let harm = if last.is_late_write() { "overwritten" } else { "lost" };
    let mut lines = vec![
        format!("{} {harm}: {by} acknowledged {when}", counted_with_commas(losses.len() as u64, "write")),
        format!("    cause: {} ({})", cause.sentence(), cause.word()),
        format!("    example: {} {fate}", described(last, run)),
    ];
    lines.extend(wait_replies(losses).map(|line| format!("    {line}")));
    lines
}

/// A lost write in words: `the write to the key app:14 (SET, value 68)`.
pub fn described(loss: &Loss, run: &Summary) -> String {
    if let Some(application) = run.application(loss.client) {
        return format!("the write of {} to the key {} ({})", application.name, loss.key, command(loss));
    }
    let field = loss.field.as_ref().map(|field| format!(", field {field}")).unwrap_or_default();
    format!("the write to the key {} ({}{field}, value {})", loss.key, loss.command, loss.value)
}

/// The first write that an application has lost, which its author will look for in the code.
pub(crate) fn of_application(run: &Summary) -> Option<String> {
    let loss = run.losses.iter().find(|loss| run.application(loss.client).is_some())?;
    let at = stamp(loss.noticed_ns, second_digits(run));
    Some(format!("{} was missing on {} at {at}", described(loss, run), run.names.place(loss.owner)))
}

/// The command as users write it. The ledger has those of applications as `xgroup|create`.
fn command(loss: &Loss) -> String {
    loss.command.replace('|', " ").to_ascii_uppercase()
}

/// What WAIT had returned for these writes, as sentences.
pub fn wait_replies(losses: &[&Loss]) -> impl Iterator<Item = String> {
    let waited = waited(losses);
    let refused = losses.iter().filter(|loss| loss.replicas == Some(0)).count();
    let waited = (waited > 0).then(|| format!("WAIT had confirmed {waited} of these writes on a replica"));
    waited
        .into_iter()
        .chain((refused > 0).then(|| format!("WAIT had returned 0 for {refused} of these writes")))
}

/// The number of these writes that WAIT had confirmed on a replica.
fn waited(losses: &[&Loss]) -> usize {
    losses.iter().filter(|loss| loss.replicas.is_some_and(|replicas| replicas > 0)).count()
}

pub(crate) fn json(loss: &Loss, run: &Summary) -> Value {
    let names = &run.names;
    let mut json = json!({
        "client": names.client(loss.client),
        "key": &*loss.key,
        "command": command(loss),
        "value": (run.application(loss.client).is_none() && loss.client != Receipt::OWN_CLIENT).then_some(loss.value),
        "acknowledged_by": loss.acknowledged_by.map(|place| names.place(place)),
        "acknowledged_ms": millis_json(Millis::from_ns(loss.acknowledged_ns)),
        "replicas": loss.replicas,
        "owner": names.place(loss.owner),
        "noticed_ms": millis_json(Millis::from_ns(loss.noticed_ns)),
        "cause": loss.cause.word(),
        "remedies": loss.remedies,
    });
    if let Some(field) = &loss.field {
        json["field"] = Value::from(&**field);
    }
    json
}
