//! Random commands from the command table of a server binary, on top of a drawn scenario (`docs/reference/binaries/random-commands.md`).
//!
//! They have their own random stream, so another command table leaves the nodes, faults and operator commands of a seed as
//! they are.
//!
//! | Module | Contents |
//! |---|---|
//! | [`table`] | the commands of a binary, with the grammar of their arguments |
//! | [`menu`] | the commands that are left out, and those that one scenario uses |
//! | [`keys`] | the pool of keys, and the commands that fill them |
//! | [`arguments`] | one command, drawn from its grammar |
//! | [`bursts`] | the commands that one connection gets at once: transactions, scripts, blocking commands |
//! | [`traffic`] | when, and to which nodes, the bursts are sent |
//! | [`themes`], [`troubles`] | the themes that exist only for these commands, and some of their episodes |

mod arguments;
mod bursts;
mod keys;
mod menu;
mod table;
#[cfg(test)]
mod tests;
mod themes;
mod traffic;
pub(super) mod troubles;

use rcsim_protocol::Change;
use rcsim_protocol::settings::Release;
use rcsim_scenario::{Action, Argument, Scenario, Span};

use super::dice::Dice;
use super::draw_in_theme;
use super::themes::Sequence;
use crate::random_fault::Choices;
use arguments::Writer;
use menu::Menu;
pub(crate) use table::CommandTable;
pub(super) use themes::move_with_keys;
use themes::{Oracle, THEMES};
use traffic::{Traffic, has_restart, restart_forgets_database};

/// Settings that change how commands store, delete and propagate keys. Each is used in one scenario of four.
const SETTINGS: &[&[(&str, &str)]] = &[
    &[
        ("hash-max-listpack-entries", "2"),
        ("zset-max-listpack-entries", "2"),
        ("set-max-intset-entries", "2"),
    ],
    &[("list-max-listpack-size", "2"), ("list-compress-depth", "1")],
    &[("stream-node-max-entries", "2")],
    &[("lazyfree-lazy-expire", "yes"), ("lazyfree-lazy-server-del", "yes")],
    &[("notify-keyspace-events", "AKE")],
];

/// Draws a scenario like [`super::draw_everything`], and in most cases adds random commands, which come from `own`.
pub(crate) fn draw_with_commands(
    template: &Scenario,
    choices: &mut dyn Choices,
    release: Release,
    table: &CommandTable,
    own: &mut dyn Choices,
) -> Scenario {
    let dice = &mut Dice::new(own);
    let is_standard =
        template.cluster.settings.is_empty() && template.nemesis.iter().all(|it| it.versions.is_empty());
    let mut themes = THEMES.to_vec();
    themes.retain(|(_, (theme, _))| is_standard || !theme.needs_standard_setup);
    let (theme, oracle) = dice.one_in(3).then(|| dice.pick_weighted(&themes)).unzip();
    let (setup, mut scenario) = draw_in_theme(template, theme, Some(release), choices);
    // An orderly theme knows which keys and replies to expect, and so does the examination of a crossed plan.
    if theme.is_none() || template.gives_cluster() {
        if matches!(setup.theme.sequence, Sequence::Orderly | Sequence::Crossed) || dice.one_in(3) {
            return scenario;
        }
        scenario.name += ", with random commands";
    }
    let has_databases = setup.version.has(Change::DatabasesAreCounted)
        && setup.versions.is_empty()
        && dice.one_in(3)
        && !(setup.steering.avoids("imported-database") && migrates_slots(&scenario))
        && !(has_restart(&scenario) && restart_forgets_database(&scenario, &setup));
    adapt(&mut scenario, has_databases, dice);
    let menu = Menu::draw(table, &setup, dice);
    let writer = Writer::new(menu, setup.busy, has_databases, dice);
    Traffic::new(&setup, writer, &mut scenario).add(oracle.unwrap_or(Oracle::Replicas));
    scenario
}

/// Whether the timeline has an atomic slot migration of Valkey.
fn migrates_slots(scenario: &Scenario) -> bool {
    let word = Argument::from_text("MIGRATESLOTS");
    scenario
        .timeline
        .iter()
        .any(|entry| matches!(&entry.action, Action::Command { argv, .. } if argv.contains(&word)))
}

fn adapt(scenario: &mut Scenario, has_databases: bool, dice: &mut Dice<'_>) {
    let mut drawn = Vec::new();
    for group in SETTINGS {
        if dice.one_in(4) {
            drawn.extend_from_slice(group);
        }
    }
    let needed = [("enable-debug-command", "local")]
        .into_iter()
        .chain(has_databases.then_some(("cluster-databases", "2")));
    for (name, value) in needed.chain(drawn) {
        if scenario.cluster.settings.iter().all(|(other, _)| other != name) {
            scenario.cluster.settings.push((name.to_owned(), value.to_owned()));
        }
    }
    // These times were drawn for the few keys of the clients.
    for time in [&mut scenario.process.save_per_key, &mut scenario.process.load_per_key] {
        if *time >= Span::from_millis(1) {
            *time = Span::from_micros(time.as_nanos() / 16_000);
        }
    }
}
