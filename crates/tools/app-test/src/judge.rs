//! The outcome of one injection.
//!
//! The recorded requests and the data decide whether there is a bug. What the program prints is quoted, and can move a
//! finding between the outcomes that are no bugs. It excuses a bug only if an idle program has printed a failed test.
//!
//! | Module | Contents |
//! |---|---|
//! | `rules` | the table of rules, and the walk through it; **begin here** |
//! | `facts` | the facts that the rules ask for, each with the evidence that a finding shows |
//! | `record`, `attempts` | the requests of a run; which of them have failed, and which were sent again |
//! | `baseline` | what is usual, according to the run without faults |
//! | `errors`, `resumption`, `subscriptions` | errors that are ignored or go on; work that does not resume |
//! | `key_lives`, `repeats` | keys that lose their TTL; writes that run twice |
//! | `endings` | tests that end before their fault, and commands that outlive their tests |
//! | `client_defaults` | the weaknesses that most clients have unless they are configured |
//! | `losses`, `expiries`, `replicas`, `messages`, `delays` | what Redis does not guarantee |
//! | `output` | the only part that reads what the program has printed |
//! | `finding`, `names` | the lines of a finding; its ID and its cause |

mod attempts;
mod baseline;
mod client_defaults;
mod delays;
mod endings;
mod errors;
mod expiries;
mod facts;
mod finding;
mod former_ids;
mod key_lives;
mod losses;
mod messages;
mod names;
mod output;
mod record;
mod repeats;
mod replicas;
mod resumption;
mod rules;
mod subscriptions;
#[cfg(test)]
pub(crate) mod tests;

use rcsim_scenario::Scenario;

use crate::{Ending, InjectionResult, Observed, Search};
pub(crate) use baseline::Baseline;
use facts::Facts;
pub(crate) use names::{LONGEST_ID_MESSAGE, failed_checks};
use record::Record;
pub(crate) use rules::{LEFT_OPEN, NEVER_ENDS, NOTHING_TO_COPE, RAN_TWICE};

/// Makes a control run; `None` if it could not be judged.
pub(crate) type Control<'a> = &'a mut dyn FnMut(&Scenario) -> Option<Observed>;

impl Search {
    /// Judges the run of an injection. Some rules need a `control` run.
    pub(crate) fn judge(&self, run: &Observed, control: Control<'_>) -> InjectionResult {
        let Some(record) = Record::of(self, run) else {
            return match run.ending {
                Ending::Passed => InjectionResult::NotMet,
                _ => InjectionResult::Error("it failed before any fault".to_owned()),
            };
        };
        let mut facts = Facts::new(&record, control);
        match rules::deciding_rule(&mut |fact| facts.evidence(fact).is_some()) {
            Some(rule) => InjectionResult::Failed(Box::new(finding::failure(rule, &record, &mut facts))),
            None if run.has_met_faults() => InjectionResult::Passed,
            None => InjectionResult::NotMet,
        }
    }
}
