//! `rcsim` without a command: one failover as an introduction, and the commands to try next.

use rcsim_report::brief::{SCREEN_LINES, SCREEN_WIDTH, introduction};
use rcsim_report::table::{Align, table};
use rcsim_report::{Interest, Paint, Style, wrap};
use rcsim_runner::{Keep, Options};

use crate::commands::run;
use crate::exit::{CommandError, Exit};
use crate::input::arguments::RunArguments;
use crate::input::source;
use crate::output::terminal::{Ansi, Terminal};

/// Describes the default scenario up to its crash, where the story begins.
const OPENING: &str = "rcsim simulates Redis Cluster. In this example, redis-cli has joined six nodes into 3 masters and \
                       3 replicas, with a node timeout of 5 s, and a client reads and writes. Now a master is killed.";

const NEXT_STEPS: [[&str; 2]; 6] = [
    ["rcsim run -v", "see the full report of this run, with its set-up"],
    ["rcsim new failover", "write a scenario, and test it with many seeds"],
    ["rcsim learn", "learn gossip and elections, lesson by lesson"],
    ["rcsim lab", "break a live cluster in your browser"],
    ["rcsim test -- pytest", "find failover bugs with your own tests, or any program"],
    ["rcsim --help", "see all commands"],
];

/// Runs the default scenario. With `--quiet` or `--verbose` it prints the report of `rcsim run`.
pub(crate) fn first_run(terminal: &Terminal) -> Result<Exit, CommandError> {
    let arguments = RunArguments::default();
    if terminal.level != Some(Interest::Story) {
        return run::run(&arguments, terminal);
    }
    let (scenario, seed) = source::scenario(&source::find(None)?, &arguments.common, terminal)?;
    let summary =
        rcsim_runner::run_and_judge(&scenario, &Options { keep: Keep::Story, ..Options::seeded(seed) });
    let width = terminal.report_width();
    let rows = NEXT_STEPS.map(|[command, purpose]| vec![format!("  {command}"), purpose.to_owned()]);
    // The opening and the steps each have an empty line, and the steps a heading.
    let room = SCREEN_LINES - wrap(OPENING, SCREEN_WIDTH, "").len() - NEXT_STEPS.len() - 3;
    terminal.result(&format!(
        "{}\n\n{}\n{}\n{}\n",
        wrap(OPENING, width, "").join("\n"),
        introduction(&summary, room, width, &Ansi),
        Ansi.paint(Style::Heading, "what to try next"),
        table(&rows, &[Align::Left; 2]).join("\n")
    ))?;
    Ok(Exit::Judged(summary.verdict))
}
