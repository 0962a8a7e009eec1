//! `rcsim rules`: the rules that can be switched off, and their purpose.

use rcsim_explore::ablation::proofs::{PROOFS, why_harmless};
use rcsim_protocol::Rule;
use rcsim_protocol::rule::RuleInfo;
use serde_json::json;

use crate::commands::lookup;
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{RulesArguments, TableFormat};
use crate::output::layout;
use crate::output::terminal::Terminal;

/// Prints all rules, or the details of one.
pub(crate) fn rules(arguments: &RulesArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let shown: Vec<&RuleInfo> = match arguments.rule {
        Some(rule) => vec![rule.describe()],
        None => Rule::ALL.iter().collect(),
    };
    let text = match (arguments.format, arguments.rule) {
        (TableFormat::Json, _) => json(&shown),
        (TableFormat::Human, Some(rule)) => {
            lookup::wrapped(&in_full(rule.describe()), terminal.report_width())
        }
        (TableFormat::Human, None) => {
            overview(&shown, terminal.size().map_or(usize::MAX, |_| terminal.report_width()))
        }
    };
    terminal.result(&text)?;
    Ok(Exit::Done)
}

fn overview(rules: &[&RuleInfo], width: usize) -> String {
    let topic = |rules: &[&RuleInfo]| {
        let rows: Vec<_> = rules.iter().map(|rule| (rule.name.to_owned(), rule.keeps.to_owned())).collect();
        format!("{}\n{}", rules[0].room, layout::two_columns(&rows, "  ", width))
    };
    rules.chunk_by(|one, next| one.room == next.room).map(topic).collect::<Vec<_>>().join("\n")
}

/// All details of a rule.
pub(crate) fn in_full(rule: &RuleInfo) -> String {
    let RuleInfo { name, room, keeps, without, implements, protects, .. } = rule;
    let implements = implements.join(", ");
    let protects = if protects.is_empty() { "none on its own".to_owned() } else { protects.join(", ") };
    format!(
        "{name}: a safeguard, which `--without` can switch off\n{keeps}\n\n\
         Without it:          {without}\n\
         Topic:               {room}\n\
         In the rule book:    {implements}\n\
         Protects invariants: {protects}\n\
         Absence is detected: {}\n\
         See what breaks:     rcsim ablate {name}\n\
         More:                docs/reference/sweeps/ablation.md\n",
        missed(rule.rule)
    )
}

/// The known proof for the rule, or why nothing breaks without it.
fn missed(rule: Rule) -> String {
    if let Some(why) = why_harmless(rule) {
        return format!("nowhere. {why}");
    }
    let proof =
        PROOFS.iter().find(|proof| proof.rules.contains(&rule)).expect("it is missed, or there is a reason");
    let others: Vec<&str> =
        proof.rules.iter().filter(|other| **other != rule).map(|other| other.name()).collect();
    let together = if others.is_empty() {
        String::new()
    } else {
        format!(", if {} is switched off too", others.join(", "))
    };
    format!("by {} in the scenario \"{}\"{together}", proof.by, proof.place)
}

fn json(rules: &[&RuleInfo]) -> String {
    let entry = |rule: &&RuleInfo| {
        json!({
            "name": rule.name,
            "topic": rule.room,
            "room": rule.room,
            "keeps": rule.keeps,
            "without": rule.without,
            "rules": rule.implements,
            "protects": rule.protects,
        })
    };
    let list: Vec<_> = rules.iter().map(entry).collect();
    format!("{:#}\n", serde_json::Value::from(list))
}
