//! A gate as a JSON object: that of the patched build's sweep, with the gate's verdict and the further key `gate`.

use rcsim_report::Plain;
use serde_json::{Map, Value, json};

use super::conclusion::{Basis, Change, ChangeKind};
use super::human::GateReport;
use super::mark::{Mark, Side};
use super::pair::Counts;
use super::reproducer::{Reproducer, stop_word};
use crate::binary_record::BinaryRecord;
use crate::json::{seen, to_json};

impl GateReport<'_> {
    /// The complete gate as a JSON object.
    pub fn to_json(&self) -> Value {
        let conclusion = &self.gated.conclusion;
        let changes = |kind| conclusion.of_kind(kind).map(|change| self.change(change)).collect::<Value>();
        let mark = |(mark, counts): (&Mark, &Counts)| json!({ "kind": mark.kind(), "mark": mark.to_string(), "patched": counts.patched, "base": counts.base });
        let errors = conclusion.errors.iter().map(|(side, (runs, error))| {
            let mut object = seen(*runs);
            object["error"] = error.as_str().into();
            (side.word().to_owned(), object)
        });
        let changed_replies = conclusion.changed_replies.values().map(|(runs, first)| {
            let mut object = seen(*runs);
            object["first"] = first.to_json();
            object
        });
        let differences = conclusion.differences.iter().map(|(change, runs, first)| {
            let mut object = seen(*runs);
            let mut details = self.change(change);
            object["kind"] = first.kind().into();
            object["first"] = first.to_json(Side::BOTH.map(Side::word));
            object["command"] = details["commands"]["patched"].take();
            object["scenario"] = details["shrunk"]["scenario"].take();
            object
        });
        let mut object =
            to_json(self.definition, &self.gated.swept, &|seed| (self.of_seed)(seed, Side::Patched));
        object["verdict"] = conclusion.ended.name().into();
        object["exit"] = self.exit_code().into();
        object["gate"] = json!({
            "verdict_text": self.verdict_line(&Plain),
            "baseline": BinaryRecord::list_to_json(&self.definition.baseline),
            "pairs": conclusion.compared,
            "identical": conclusion.identical,
            "failing_on_both": conclusion.failing_on_both,
            "trials": conclusion.trials,
            "settled": conclusion.is_settled,
            "risk_ppm": conclusion.risk_ppm,
            "differences": differences.collect::<Value>(),
            "regressions": changes(ChangeKind::Regression),
            "unconfirmed": changes(ChangeKind::Unconfirmed),
            "cures": changes(ChangeKind::Cure),
            "commands": conclusion.commands,
            "compared_replies": conclusion.compared_replies,
            "changed_replies": changed_replies.collect::<Value>(),
            "errors": errors.collect::<Map<_, _>>(),
            "marks": conclusion.marks.iter().map(mark).collect::<Value>(),
        });
        object
    }

    fn change(&self, change: &Change) -> Value {
        let (basis, counts) = match change.basis {
            Basis::Plan(counts) => ("plan", counts),
            Basis::Sweep(counts) => ("sweep", counts),
        };
        let shrunk = |it: &Reproducer| {
            let scenario = serde_json::from_str::<Value>(&it.scenario.to_json()).ok();
            json!({ "scenario": scenario, "runs": it.runs, "stop": stop_word(it.stop), "counts": it.counts.to_json() })
        };
        let commands = Side::BOTH.map(|side| (side.word().to_owned(), (self.of_change)(change, side).into()));
        json!({
            "kind": change.mark.kind(),
            "mark": change.mark.to_string(),
            "example": change.text(),
            "seed": change.seed.to_string(),
            "run_seed": change.run_seed.to_string(),
            "basis": basis,
            "cut": change.is_cut,
            "counts": counts.to_json(),
            "commands": Map::from_iter(commands),
            "shrunk": change.reproducer.as_ref().filter(|it| it.runs > 0).map(shrunk),
            "divergence": change.reproducer.as_ref().map(|it| it.divergence.join("\n")),
        })
    }
}
