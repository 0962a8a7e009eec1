//! The values that a scenario does not give although they matter in its run, and what reruns with other values showed.

use rcsim_observe::Summary;
use rcsim_observe::assumption::{AssumedValue, RerunFigures, TestedAssumption, TriedEnd};
use rcsim_protocol::phrases::{counted_with_commas, enumerated, with_commas};
use serde_json::{Value, json};

use super::AnswerRow;
use super::json::millis;
use crate::advice::set_options;
use crate::paint::Style;
use crate::time::rounded;

/// The time of the slow end of the range of `disk.fsync`, in ms.
const SLOW_FSYNC_MS: u64 = 10;

pub(super) fn row(run: &Summary) -> Option<AnswerRow> {
    let lines = lines(run);
    (!lines.is_empty()).then_some(AnswerRow { label: "assumed", lines, style: Style::Doubt })
}

/// One line for each value, with its result at each end of its range.
pub fn lines(run: &Summary) -> Vec<String> {
    let line = |tested: &TestedAssumption| {
        let ends = Vec::from_iter(tested.ends.iter().map(|end| end_in_words(end, tested)));
        format!("`{}` is not given; {}", tested.value.key(), ends.join("; "))
    };
    run.impact.assumptions.iter().map(line).collect()
}

fn end_in_words(end: &TriedEnd, tested: &TestedAssumption) -> String {
    let words = &end.words;
    match (&end.failure, end.figures) {
        (Some(failure), _) => {
            let luck = if failure.is_confirmed { "" } else { ", which may be luck" };
            format!("with {words}, {} of {} seeds fail{luck}", failure.failed_seeds, failure.seeds)
        }
        (None, Err(why)) => format!("not tested with {words}, because {why}"),
        (None, Ok(figures)) => match differences(figures, tested.own, tested.value).as_slice() {
            [] => format!("with {words}, downtime and losses are similar"),
            changes => format!("with {words}, {}", enumerated(changes, "and")),
        },
    }
}

/// The figures of a rerun that differ from those of the run.
fn differences(rerun: RerunFigures, own: RerunFigures, value: AssumedValue) -> Vec<String> {
    let times = |new_ns: u64, old_ns: u64| {
        let is_different = new_ns.abs_diff(old_ns) > new_ns.max(old_ns) / 10;
        is_different.then(|| format!("{} instead of {}", rounded(new_ns), rounded(old_ns)))
    };
    let lost = |noun, new: u64, old: u64| {
        (new != old).then(|| {
            format!("the run loses {} instead of {}", counted_with_commas(new, noun), with_commas(old))
        })
    };
    let down = rerun.down_ns.zip(own.down_ns).and_then(|(new_ns, old_ns)| times(new_ns, old_ns));
    let programs =
        if value == AssumedValue::Latency { times(rerun.programs_ns, own.programs_ns) } else { None };
    let changes = [
        programs.map(|times| format!("the programs take {times}")),
        match rerun.is_still_down && !own.is_still_down {
            true => Some("slots stay down".to_owned()),
            false => down.map(|times| format!("slots are down for {times}")),
        },
        lost("key", rerun.lost_keys, own.lost_keys),
        lost("write", rerun.lost_writes, own.lost_writes),
    ];
    changes.into_iter().flatten().collect()
}

/// For a value that decides the verdict: both outcomes as a clause, and the next step.
pub(crate) fn refutation(value: AssumedValue, run: &Summary) -> Option<(String, String)> {
    let tested = run.impact.assumptions.iter().find(|it| it.value == value)?;
    let (end, failure) = tested.refutation()?;
    let key = value.key();
    let usual = if value == AssumedValue::Data { "without data" } else { "with the default" };
    Some((
        format!(
            "the result depends on `{key}`, which the scenario does not give: the run passes {usual}; with {}, {}",
            end.words, failure.happened
        ),
        format!(
            "set `{key}` in the scenario: {}; to see the failure, add {}",
            tested.how_to_measure,
            set_options(&end.overrides)
        ),
    ))
}

/// The value of the key `assumptions`.
pub(super) fn json(run: &Summary) -> Value {
    let end = |end: &TriedEnd| {
        let figures = end.figures.ok();
        let failure = end.failure.as_ref();
        json!({
            "set": end.overrides.iter().map(|(path, value)| format!("{path}={value}")).collect::<Value>(),
            "not_tested": end.figures.err(),
            "down_ms": figures.and_then(|it| it.down_ns).map(millis),
            "lost_writes": figures.map(|it| it.lost_writes),
            "lost_keys": figures.map(|it| it.lost_keys),
            "programs_ms": figures.map(|it| millis(it.programs_ns)),
            "failure": failure.map(|it| json!({
                "text": it.happened,
                "seeds": it.seeds,
                "failed_seeds": it.failed_seeds,
                "confirmed": it.is_confirmed,
            })),
        })
    };
    let tested = |it: &TestedAssumption| json!({ "key": it.value.key(), "decides": it.refutation().is_some(), "ends": it.ends.iter().map(end).collect::<Value>() });
    run.impact.assumptions.iter().map(tested).collect()
}

/// The value of the key `slower_disk`, which repeats the slow end of `disk.fsync`; `null` if that was not tried.
pub(super) fn slower_disk_json(run: &Summary) -> Value {
    let disk = run.impact.assumptions.iter().find(|it| it.value == AssumedValue::Fsync);
    let Some(figures) = disk.and_then(|it| it.ends.last()).map(|end| end.figures.ok()) else {
        return Value::Null;
    };
    json!({
        "fsync_ms": millis(SLOW_FSYNC_MS * 1_000_000),
        "down_ms": figures.and_then(|it| it.down_ns).map(millis),
        "still_down": figures.map(|it| it.is_still_down),
    })
}
