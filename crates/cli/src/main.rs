//! The `rcsim` command: parses arguments, prints results and returns exit codes. The work is done by the other
//! crates.
//!
//! | Module | Contents |
//! |---|---|
//! | [`arguments`] | the command line arguments and their help |
//! | [`run`], [`explore`], [`gate`], [`call`], [`new`], [`check`], [`plan`], [`lookup`], [`list`], [`rules`], [`bugs`], [`shrink`], [`explain`], [`diff`], [`ablate`], [`learn`], [`lab`], [`grade`], [`serve`], [`mod@test`], [`test_client`], [`schema`], [`import`], [`bench`], [`generated`] | the commands |
//! | [`first_run`] | `rcsim` without a command |
//! | [`source`], [`library`] | finds scenarios: files, standard input, embedded scenarios |
//! | [`header`], [`reproduction`] | the first and the last part of a report: the options, and the command that repeats the run |
//! | [`servers`], [`log_folder`], [`debugger`], [`patch`] | server binaries: `--server`, `--logs`, `--debug-at` and `--patch` |
//! | [`programs`], [`program_inputs`] | the user's own programs: `-- PROGRAM` and `--allow-exec`; their files and secrets |
//! | [`checks`] | results for continuous integration |
//! | [`faults`] | the documentation of all faults |
//! | [`terminal`] | all output of the command |
//! | [`layout`] | fits lists and help into the width of a terminal |
//! | [`destination`], [`used_files`] | output files, and the files that they must not replace |
//! | [`unused_options`] | warnings about options that have no effect |
//! | [`input_line`] | lines of standard input |
//! | [`interrupt`] | Ctrl-C, SIGTERM and SIGHUP |
//! | [`exit`], [`failure`] | exit codes; the printing of errors and panics |
//! | [`progress`] | the progress of a sweep |
//! | [`stopwatch`] | measures real time |

use std::process::ExitCode;

use rcsim_lab::library;

use crate::arguments::{Arguments, CliCommand};
use crate::exit::{CommandError, Exit};
use crate::terminal::Terminal;

mod ablate;
mod advice;
mod arguments;
mod bench;
mod bugs;
mod build_tools;
mod call;
mod check;
mod checks;
mod compare;
mod compose;
mod debugger;
mod destination;
mod diff;
mod doctor;
mod evidence;
mod exhaustive;
mod exit;
mod explain;
mod explore;
mod failure;
mod faults;
mod file_limit;
mod first_run;
mod gate;
mod generated;
mod grade;
mod header;
mod import;
mod input_line;
mod interrupt;
mod kept_files;
mod lab;
mod layout;
mod learn;
mod list;
mod log_folder;
mod logs;
mod lookup;
mod model_check;
mod new;
mod observers;
mod patch;
mod plan;
mod program_inputs;
mod programs;
mod progress;
mod reproduction;
mod rules;
mod run;
mod schema;
mod serve;
mod servers;
mod short_report;
mod shrink;
mod source;
mod stopwatch;
mod sweep_page;
mod terminal;
mod test;
mod test_client;
mod unused_options;
mod used_files;

/// Faster than that of the system for small objects, and it asks for huge pages, which large clusters need.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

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

fn start(arguments: &Arguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    match &arguments.command {
        None => first_run::first_run(terminal),
        Some(CliCommand::Run(run)) => run::run(run, terminal),
        Some(CliCommand::Explore(explore)) => explore::explore(explore, terminal),
        Some(CliCommand::Test(arguments)) => test::test(arguments, terminal),
        Some(CliCommand::Shrink(shrink)) => shrink::shrink(shrink, terminal),
        Some(CliCommand::Pin(pin)) => shrink::pin(pin, terminal),
        Some(CliCommand::Explain(explain)) => explain::explain(explain, terminal),
        Some(CliCommand::Diff(diff)) => diff::diff(diff, terminal),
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
