//! The process that simulates for the lab's server: `rcsim lab --worker`.
//!
//! A request can come from any shared link, and one simulated command can take any time and any memory. So the server
//! simulates nothing itself. It replaces a worker that takes too long or dies, and answers with an error.
//!
//! The worker reads one line of JSON with its [`Setup`], and then one for each request. It answers each with one line.

use std::io::{self, BufRead, BufReader, Read, Write};
use std::process::{Child, Command, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

use rcsim_lab::{Lab, Library};
use serde_json::json;

use super::server::in_background;
use crate::exit::{CommandError, Exit};
use crate::library;
use crate::stopwatch::Stopwatch;

/// The time that a worker gets, after that for the run, to end the run by itself and to write its answer.
const GRACE: Duration = Duration::from_secs(5);
/// The address space of a worker in bytes: as much as the lab has as WebAssembly.
const MEMORY: u64 = 4 << 30;

/// What a lab begins with.
pub(super) struct Setup {
    /// As in [`Library`].
    pub(super) start: (String, String, u64),
    pub(super) share_url: Option<String>,
}

impl Setup {
    pub(super) fn lab(&self) -> Lab {
        let embedded = library::ALL.iter().map(|scenario| (scenario.name, scenario.text)).collect();
        Lab::new(Library { start: self.start.clone(), embedded }).sharing_at(self.share_url.clone())
    }
}

/// The server's side of the worker.
pub(super) struct Worker {
    setup: Setup,
    /// The process and its answers; `None` before the first request, and after a failed one.
    running: Option<(Child, Receiver<String>)>,
}

impl Worker {
    pub(super) fn new(setup: Setup) -> Worker {
        Worker { setup, running: None }
    }

    /// Answers a request, for whose run `run_ms` are left.
    pub(super) fn answer(&mut self, request: &str, run_ms: u64) -> String {
        self.ask(request, run_ms).unwrap_or_else(|error| json!({ "error": error }).to_string())
    }

    fn ask(&mut self, request: &str, run_ms: u64) -> Result<String, String> {
        let started = self.running.take().map_or_else(|| self.start(), Ok);
        let (mut child, answers) = started
            .map_err(|error| format!("the lab cannot start its simulator: {error}; restart `rcsim lab`"))?;
        // If the worker is dead, there is no answer either.
        _ = send(&mut child, &json!([request, run_ms]));
        let failure = match answers.recv_timeout(Duration::from_millis(run_ms) + GRACE) {
            Ok(answer) => {
                self.running = Some((child, answers));
                return Ok(answer);
            }
            Err(failure) => failure,
        };
        _ = child.kill();
        let mut said = String::new();
        _ = child.stderr.take().map(|mut errors| errors.read_to_string(&mut said));
        let status = child.wait().map_or_else(|error| error.to_string(), |status| status.to_string());
        Err(match failure {
            RecvTimeoutError::Timeout => {
                "this run takes too long for the lab: use fewer nodes, lighter commands or a shorter run"
                    .to_owned()
            }
            RecvTimeoutError::Disconnected if said.contains("memory allocation") => format!(
                "this run needs more memory than the lab has, which is at most {} GiB: use less data or a shorter run",
                MEMORY >> 30
            ),
            RecvTimeoutError::Disconnected => {
                format!("the simulator has ended ({status}); `rcsim run` shows more. {}", said.trim())
            }
        })
    }

    fn start(&self) -> io::Result<(Child, Receiver<String>)> {
        let mut command = Command::new(std::env::current_exe()?);
        // For the kernel, the parent would be the thread of one connection.
        command.args(["lab", "--worker"]).env_remove("RCSIM_DIE_WITH_PARENT");
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        let mut output = BufReader::new(child.stdout.take().expect("it is piped"));
        let (sender, answers) = channel();
        in_background(move || {
            let mut line = String::new();
            // A line without its end is from a worker that has died.
            while output.read_line(&mut line).is_ok() && line.pop() == Some('\n') {
                _ = sender.send(std::mem::take(&mut line));
            }
        });
        send(&mut child, &json!([self.setup.start, self.setup.share_url]))?;
        Ok((child, answers))
    }
}

fn send(child: &mut Child, value: &serde_json::Value) -> io::Result<()> {
    child.stdin.as_mut().expect("it is piped").write_all(format!("{value}\n").as_bytes())
}

/// The worker's side. The process ends with its standard input, even during a run, so it never outlives the server.
pub(super) fn work() -> Result<Exit, CommandError> {
    #[cfg(unix)]
    limit_memory();
    #[cfg(windows)]
    drop(rcsim_processes::limit_own_memory(MEMORY));
    let (sender, lines) = channel();
    in_background(move || {
        io::stdin().lines().map_while(Result::ok).for_each(|line| _ = sender.send(line));
        std::process::exit(Exit::Done.code().into());
    });
    let misused =
        |_| CommandError::Message("--worker is only for `rcsim lab` itself; leave it out".to_owned());
    let (start, share_url) = serde_json::from_str(&lines.recv().unwrap_or_default()).map_err(misused)?;
    let mut lab = Setup { start, share_url }.lab();
    for line in lines {
        let (request, run_ms): (String, f64) = serde_json::from_str(&line).map_err(misused)?;
        let watch = Stopwatch::start();
        let answer = lab.answer(&request, &|| watch.millis() < run_ms);
        if writeln!(io::stdout(), "{answer}").is_err() {
            break;
        }
    }
    Ok(Exit::Done)
}

/// Makes an allocation beyond [`MEMORY`] abort this process, without a core file. Not every system enforces the limit.
#[cfg(unix)]
fn limit_memory() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    for (resource, most) in [(Resource::As, MEMORY), (Resource::Core, 0)] {
        let limit = getrlimit(resource);
        _ = setrlimit(
            resource,
            Rlimit { current: Some(limit.current.map_or(most, |it| it.min(most))), ..limit },
        );
    }
}
