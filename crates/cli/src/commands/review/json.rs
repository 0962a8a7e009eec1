//! A review as JSON, which `docs/reference/review.md` describes.

use serde_json::{Value, json};

use super::{Review, report};
use rcsim_explore::review::changes::AdvisedChange;
use rcsim_explore::review::situations::SituationKind;
use rcsim_explore::review::trials::{Risk, Standing};

pub(super) fn of(review: &Review<'_>) -> Value {
    let with_command = |risk: &Risk| {
        let mut object = of_risk(risk);
        object["cause"] = report::cause(&risk.worst().run).into();
        object["repeat"] = review.command(risk).into();
        object
    };
    let advice = review.advice.as_ref().map(|advice| {
        json!({
            "changes": Vec::from_iter(advice.changes.iter().map(of_change)),
            "risks": Vec::from_iter(advice.risks.iter().map(of_risk)),
            "repeat": review.command_with(advice),
        })
    });
    let search = &review.search;
    json!({
        "cluster": review.cluster.description(),
        "exit-code": review.verdict().exit_code(),
        "assumed": review.cluster.assumed,
        "risks": Vec::from_iter(review.risks.iter().map(with_command)),
        "search": { "runs": search.trials.len(), "failed-runs": search.harmed_runs(), "repeat": review.command(search) },
        "advice": advice,
    })
}

fn of_change(change: &AdvisedChange) -> Value {
    let set = Vec::from_iter(change.overrides.iter().map(|(path, value)| format!("{path}={value}")));
    json!({ "steps": change.steps(), "set": set, "against": change.against, "price": change.price })
}

fn of_risk(risk: &Risk) -> Value {
    let worst = risk.worst();
    let figures = worst.figures;
    let standing = match worst.standing {
        Standing::Unharmed => "unharmed",
        Standing::Accepted => "accepted",
        Standing::Undecided => "undecided",
        Standing::Harmed => "harmed",
    };
    json!({
        "name": risk.situation.name,
        "title": risk.situation.scenario.name,
        "everyday": risk.situation.kind == SituationKind::Everyday,
        "standing": standing,
        "runs": risk.trials.len(),
        "harmed-runs": risk.harmed_runs(),
        "seed": worst.run.seed.to_string(),
        "harms": report::harms(&worst.run),
        "down-ms": figures.down_ns / 1_000_000,
        "stays-down": figures.stays_down,
        "clients-ms": figures.unserved_ns / 1_000_000,
        "clients-keep-failing": figures.keeps_failing,
        "lost-writes": figures.lost_writes,
        "lost-keys": figures.lost_keys,
    })
}
