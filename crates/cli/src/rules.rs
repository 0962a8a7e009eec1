//! `rcsim rules`: the rules that can be switched off, and their purpose.

use rcsim_explore::ablation::proofs::{PROOFS, why_harmless};
use rcsim_protocol::Rule;
use rcsim_protocol::rule::RuleInfo;
use serde_json::json;

use crate::arguments::{RulesArguments, TableFormat};
use crate::exit::{CommandError, Exit};
use crate::terminal::Terminal;

/// Prints all rules, or the details of one.
pub(crate) fn rules(arguments: &RulesArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    let shown: Vec<&RuleInfo> = match arguments.rule {
        Some(rule) => vec![rule.describe()],
        None => Rule::ALL.iter().collect(),
    };
    let text = match (arguments.format, arguments.rule) {
        (TableFormat::Json, _) => json(&shown),
        (TableFormat::Human, Some(rule)) => in_full(rule.describe()),
        (TableFormat::Human, None) => overview(&shown),
    };
    terminal.result(&text)?;
    Ok(Exit::Done)
}

fn overview(rules: &[&RuleInfo]) -> String {
    let width = rules.iter().map(|rule| rule.name.len()).max().unwrap_or(0);
    let mut text = String::new();
    let mut room = "";
    for rule in rules {
        if rule.room != room {
            let gap = if room.is_empty() { "" } else { "\n" };
            text.push_str(&format!("{gap}{}\n", rule.room));
            room = rule.room;
        }
        text.push_str(&format!("  {:<width$}  {}\n", rule.name, rule.keeps));
    }
    text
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
         More:                docs/ablation.md\n",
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
