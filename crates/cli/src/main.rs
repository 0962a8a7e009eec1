//! The `rcsim` command: parses arguments, prints results and returns exit codes. The work is done by the other
//! crates.
//!
//! | Module | Contents |
//! |---|---|
//! | [`commands`] | one module for each command |
//! | [`input`] | arguments, scenarios, server binaries and the user's programs |
//! | [`output`] | the terminal, the parts of reports, and output files |
//! | [`exit`] | exit codes, and the errors that end a command |
//! | [`interrupt`] | Ctrl-C, SIGTERM and SIGHUP |
//! | [`background`] | threads that watch a command |
//! | [`file_limit`] | the limit on open files |
//! | [`stopwatch`] | measures real time |

use std::process::ExitCode;

use rcsim_allocator as _;
use rcsim_lab::library;

use crate::commands::{
    ablate, bench, bugs, call, check, compare, diff, doctor, explain, explore, first_run, generated, grade,
    import, lab, learn, list, lookup, model_check, new, plan, rules, run, schema, serve, shrink, test,
    test_client,
};
use crate::exit::{CommandError, Exit};
use crate::input::arguments::{Arguments, CliCommand};
use crate::input::{arguments, compose, secrets, unused_options};
use crate::output::failure;
use crate::output::terminal::Terminal;

mod background;
mod commands;
mod exit;
mod file_limit;
mod input;
mod interrupt;
mod output;
mod stopwatch;

fn main() -> ExitCode {
    #[cfg(target_os = "linux")]
    interrupt::die_with_launcher();
    let (mut arguments, typed) = arguments::parse().unwrap_or_else(|error| failure::refused(&error));
    arguments.command.iter_mut().for_each(compose::complete);
    let terminal = Terminal::new(&arguments);
    interrupt::listen(&terminal);
    unused_options::warn(&arguments, &typed, &terminal);
    failure::guarded(&terminal, || start(&arguments, &terminal)).into()
}

/// Calls the module of the command that the user has typed.
fn start(arguments: &Arguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    // The words after the `--` of `rcsim cli` are for a simulated redis-cli, whose replies have to stay as they are.
    if !matches!(arguments.command, Some(CliCommand::Cli(_))) {
        secrets::hide_typed_passwords()?;
    }
    match &arguments.command {
        None => first_run::first_run(terminal),
        Some(CliCommand::Run(run)) => run::run(run, terminal),
        Some(CliCommand::Explore(explore)) => explore::explore(explore, terminal),
        Some(CliCommand::Test(arguments)) => test::test(arguments, terminal),
        Some(CliCommand::Shrink(shrink)) => shrink::shrink(shrink, terminal),
        Some(CliCommand::Pin(pin)) => shrink::pin(pin, terminal),
        Some(CliCommand::Explain(explain)) => explain::explain(explain, terminal),
        Some(CliCommand::Diff(diff)) => diff::diff(diff, terminal),
        Some(CliCommand::Review(arguments)) => commands::review::review(arguments, terminal),
        Some(CliCommand::Doctor(files)) => doctor::doctor(files, terminal),
        Some(CliCommand::Learn(learn)) => learn::learn(learn, terminal),
        Some(CliCommand::Lab(arguments)) => lab::lab(arguments, terminal),
        Some(CliCommand::Grade(arguments)) => grade::grade(arguments, terminal),
        Some(CliCommand::Serve(serve)) => serve::serve(serve, terminal),
        Some(CliCommand::TestClient(arguments)) => test_client::test_client(arguments, terminal),
        Some(CliCommand::Compare(arguments)) => compare::compare(arguments, terminal),
        Some(CliCommand::Merge(merge)) => explore::merge(merge, terminal),
        Some(CliCommand::New(arguments)) => new::new(arguments, terminal),
        Some(CliCommand::Check(check)) => check::check(check, terminal),
        Some(CliCommand::Import { what }) => import::import(what, terminal),
        Some(CliCommand::Plan(plan)) => plan::plan(plan, terminal),
        Some(CliCommand::Cli(cli)) => call::call(cli, terminal),
        Some(CliCommand::Ablate(arguments)) => ablate::ablate(arguments, terminal),
        Some(CliCommand::ModelCheck(arguments)) => model_check::model_check(arguments, terminal),
        Some(CliCommand::Rules(arguments)) => rules::rules(arguments, terminal),
        Some(CliCommand::Lookup(codes)) => lookup::lookup(codes, terminal),
        Some(CliCommand::List(list)) => list::list(list, terminal),
        Some(CliCommand::Bugs(one)) => bugs::bugs(one, terminal),
        Some(CliCommand::Schema) => schema::schema(terminal),
        Some(CliCommand::Bench(bench)) => bench::bench(bench, terminal),
        Some(CliCommand::Completions { shell }) => generated::completions(*shell, terminal),
        Some(CliCommand::Man { out }) => generated::man(out.as_deref(), terminal),
    }
}
