//! `rcsim lab`: a live cluster in the browser, served by this process to this machine alone.

mod http;
mod server;
mod worker;

use std::sync::atomic::Ordering;
use std::time::Duration;

use rcsim_lab::exercise::Answer;
use rcsim_lab::lab::FIRST;
use rcsim_report::escape::in_line;

use self::server::LabServer;
use self::worker::{Setup, Worker};
use crate::exit::{CommandError, Exit};
use crate::input::arguments::LabArguments;
use crate::input::source::{self, ScenarioSource};
use crate::interrupt;
use crate::output::terminal::Terminal;

/// How long Ctrl-C may wait to be seen.
const PATIENCE: Duration = Duration::from_millis(50);

/// Serves the lab until Ctrl-C.
pub(crate) fn lab(arguments: &LabArguments, terminal: &Terminal) -> Result<Exit, CommandError> {
    if arguments.worker {
        return worker::work();
    }
    let source = match &arguments.scenario {
        Some(name) => source::find(Some(name))?,
        None => ScenarioSource {
            name: FIRST.0.to_owned(),
            text: FIRST.1.to_owned(),
            imported: None,
            defaults: Vec::new(),
            has_binaries: false,
        },
    };
    let (mut scenario, seed) = source::scenario(&source, &arguments.common, terminal)?;
    // With options it is another scenario than the one of this name.
    let is_changed = !arguments.common.set.is_empty() || !arguments.common.without.is_empty();
    if is_changed || seed != scenario.seed.unwrap_or(1) {
        // Its texts describe another run.
        scenario.lesson.clear();
    }
    // The lab keeps the changes in an answer apart from its exercise.
    let text =
        if !is_changed && Answer::saved(&source.text).is_some() { source.text } else { scenario.to_json() };
    let name = if is_changed { String::new() } else { source.name };
    let setup = Setup { start: (name, text, seed), share_url: arguments.share_url.clone() };
    // What the lab cannot show is said here, not only on the page.
    setup.lab().start().map_err(CommandError::Message)?;
    let mut worker = Worker::new(setup);
    let engine = Box::new(move |request: &str, run_ms| worker.answer(request, run_ms));
    let server = LabServer::open(arguments.port, engine).map_err(CommandError::Message)?;
    let url = format!("http://{}/", server.address());
    terminal.result(&format!("the lab is at {}\npress Ctrl-C to stop it\n", in_line(&url)))?;
    let interrupted = interrupt::flag();
    server.serve();
    while !interrupted.load(Ordering::Relaxed) {
        std::thread::sleep(PATIENCE);
    }
    Ok(Exit::Done)
}
