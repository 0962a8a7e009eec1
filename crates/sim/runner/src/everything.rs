//! The nemesis `everything`: draws a timeline of faults and operator commands from a seed. Unless the user gives a cluster,
//! it first draws one, with its settings and clients.
//!
//! The timeline is a series of *episodes*, such as a crash, a manual failover or a slot move. Three choices make rare
//! states common. Each scenario uses only a few kinds of episodes, of one theme (swarm testing). Most episodes hit one shard. And an
//! episode often starts at an event that the episode before it causes, at the node where the event happens.
//!
//! The generator never looks at the rules that are switched off. A test checks that drawn scenarios pass the same
//! checks as a file.
//!
//! | Module | Contents |
//! |---|---|
//! | [`dice`], [`themes`] | random values of the usual forms, and the ranges from which scenarios are drawn |
//! | [`setup`], [`given_cluster`], [`busy_slots`] | a drawn cluster and the user's, and the slots that their clients write to |
//! | [`crossed`], [`features`], [`other_keys`], [`examination`] | plans that fit any cluster, what they add to one, and their end |
//! | [`actions`] | actions and expectations with the defaults of a file |
//! | [`script`] | the timeline under construction, and the choice of victims |
//! | [`episodes`] | the table of all episodes, and their sequence |
//! | [`faults`], [`operations`], [`slot_moves`], [`atomic_moves`], [`races`], [`redirects`] | the episodes |
//! | [`commands`] | random commands from the table of a server binary, on top of a drawn scenario |
//! | [`drills`] | an episode of procedures and faults with known outcomes |
//! | [`shifts`], [`audit`] | episodes that fill a run with commands and small faults, and the check at their end |
//! | [`admin`], [`tunables`] | single commands of an operator, and the settings that plans vary |
//! | [`slips`], [`ambushes`] | additions to any episode: a mistake in its commands, and a fault on one of its messages |
//! | [`steering`], [`own_meet`], [`unlogged_buffer`] | keep plans for binaries from known bugs of real servers |

mod actions;
mod admin;
mod ambushes;
mod atomic_moves;
mod audit;
mod busy_slots;
mod commands;
mod crossed;
mod dice;
mod drills;
mod episodes;
mod examination;
mod faults;
mod features;
mod given_cluster;
mod known_settings;
mod operations;
mod other_keys;
mod own_meet;
mod races;
mod redirects;
mod script;
mod setup;
mod shifts;
mod slips;
mod slot_moves;
mod steering;
#[cfg(test)]
mod tests;
mod themes;
mod tunables;
mod unlogged_buffer;

use rcsim_protocol::settings::Release;
use rcsim_scenario::{Expectation, LostWrites, Scenario};

use crate::random_fault::Choices;
pub(crate) use commands::{CommandTable, draw_with_commands};
use dice::Dice;
pub(crate) use known_settings::drop_unknown_settings;
use script::Script;
use setup::Setup;
pub use steering::Steering;
use themes::Theme;

/// What a drawn scenario expects if it has only orderly operations.
pub(crate) const ORDERLY_EXPECTATIONS: [Expectation; 2] =
    [Expectation::LostAcknowledgedWrites(LostWrites::NONE), Expectation::Linearizable(true)];

/// Draws a scenario. The version, settings, missing rules and limits of `template` are kept, and so are the
/// versions of its nemesis. If it [gives a cluster](Scenario::gives_cluster), only the timeline is drawn.
pub fn draw_everything(template: &Scenario, choices: &mut dyn Choices) -> Scenario {
    draw_in_theme(template, None, None, choices).1
}

/// Draws a scenario of this theme, or of a random one. With the release of a server binary, it uses settings and commands
/// that the model lacks, and puts more into each run.
fn draw_in_theme(
    template: &Scenario,
    theme: Option<&'static Theme>,
    release: Option<Release>,
    choices: &mut dyn Choices,
) -> (Setup, Scenario) {
    let mut dice = Dice::new(choices);
    let (setup, mut scenario) = Setup::draw(template, theme, release, &mut dice);
    scenario.set_end(template.end());
    scenario.generated = true;
    let mut script = Script::new(&setup, &mut dice, scenario);
    episodes::draw(&mut script);
    let mut drawn = script.finish();
    own_meet::avoid(&mut drawn, &setup.steering);
    let given = &template.cluster.settings;
    drawn.cluster.settings.retain(|(name, _)| given.iter().all(|(other, _)| other != name));
    drawn.cluster.settings.extend(given.iter().cloned());
    if !setup.is_given(unlogged_buffer::PREAMBLE) && setup.given.is_none() {
        unlogged_buffer::avoid(&mut drawn, &setup.steering);
    }
    crate::controller_faults::add_to_drawn_plan(&mut drawn, template, dice.choices());
    (setup, drawn)
}
