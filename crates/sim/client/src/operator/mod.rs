//! `redis-cli` and `valkey-cli`, with their cluster managers, as programs inside the simulation.
//!
//! They use ordinary commands like the original, so faults can strike between any two of them, and the program can be
//! killed half way. The output is that of the tool that is installed with the server. Rules: CL-1 … CL-44.
//!
//! | Module | Contents |
//! |---|---|
//! | `tool` | the tools of the versions: their words, and what they do differently |
//! | `arguments`, `environment`, `help` | options, environment variables, usage and error texts |
//! | `terminal` | input and output |
//! | `plain`, `reply_text` | single commands and sessions, and the format of replies |
//! | `manager` | the cluster manager: its nodes, connections and requests |
//! | `listing`, `node`, `signature`, `render` | CLUSTER NODES: parsing, storing, comparing and printing it |
//! | `allocation`, `slot_moves`, `single` | which node gets which slots, with the same rounding as redis-cli |
//! | `anti_affinity` | keeps the nodes of a new shard on different hosts |
//! | `create`, `check`, `reshard`, `membership` | the subcommands |
//! | `fix_open_slot`, `fix_coverage`, `move_slot`, `move_ranges` | repairs, and moving slots |
//!
//! The manager never sees the true state of a node; it believes the replies.

mod allocation;
mod anti_affinity;
mod arguments;
mod check;
mod create;
mod environment;
mod fix_coverage;
mod fix_open_slot;
mod help;
mod listing;
mod manager;
mod membership;
mod move_ranges;
mod move_slot;
mod node;
mod plain;
mod render;
mod reply_text;
mod reshard;
mod signature;
mod single;
mod slot_moves;
mod terminal;
mod tool;
mod uri;

pub use self::environment::CliEnvironment;

use std::pin::Pin;

use rcsim_protocol::version::ServerFamily;

use self::arguments::{CliMode, ImmediateExit, Invocation, Subcommand, first_address, parse};
use self::manager::{Manager, Reported};
use self::plain::PlainClient;
use self::terminal::CliTerminal;
use self::tool::Tool;
use crate::program::{Outlet, Program, Shell};

/// redis-cli with these arguments and empty standard input. The arguments may begin with the name of the program.
///
/// The tool is that of the server which the arguments name first. `valkey-cli` is always a tool of Valkey.
pub fn redis_cli(arguments: &[String]) -> Program {
    redis_cli_at_terminal(arguments, &[])
}

/// redis-cli at a terminal, where these lines are typed when it prompts for input. They are echoed.
pub fn redis_cli_at_terminal(arguments: &[String], typed: &[String]) -> Program {
    let arguments = arguments.to_vec();
    let typed = typed.to_vec();
    Program::new(move |shell| {
        let arguments = arguments.clone();
        let terminal = CliTerminal::new(shell, &typed);
        Box::pin(async move { run(&arguments, &CliEnvironment::default(), terminal).await })
    })
}

/// Runs redis-cli as a step of another program, with this environment and this text on its standard input. Returns its
/// exit status. The future is boxed, because otherwise the caller's crate would compile all of redis-cli again.
pub fn redis_cli_piped<'a>(
    shell: &Shell,
    arguments: &'a [String],
    environment: &'a CliEnvironment,
    input: &str,
) -> Pin<Box<dyn Future<Output = i32> + Send + 'a>> {
    Box::pin(run(arguments, environment, CliTerminal::piped(shell.clone(), input)))
}

/// The first option among these arguments that the simulated redis-cli does not have.
pub fn unsupported_option(arguments: &[String]) -> Option<&str> {
    // The tools after 7.0 have these three.
    let is_missing = |word: &&str| help::ABSENT.contains(word) || ["-4", "-6", "-t"].contains(word);
    arguments.iter().map(String::as_str).find(is_missing)
}

async fn run(arguments: &[String], environment: &CliEnvironment, terminal: CliTerminal) -> i32 {
    let (name, arguments) = without_name(arguments);
    let version = match environment.version() {
        Some(version) => version,
        None => {
            let (host, port) = first_address(arguments);
            terminal.shell().installed_version(&host, port).await
        }
    };
    let tool = if environment.is_before_7_0() { Tool::before_7_0() } else { Tool::named(name, version) };
    let mut invocation = match parse(arguments, tool) {
        Ok(invocation) => invocation,
        Err(ImmediateExit { outlet, text, status }) => {
            match outlet {
                Outlet::Out => terminal.shell().print(&text),
                Outlet::Err => terminal.shell().print_error(&text),
            }
            return status;
        }
    };
    if invocation.plain.password.is_some() && !invocation.plain.hides_warning {
        terminal.shell().print_error(help::PASSWORD_WARNING);
    }
    environment.complete(&mut invocation, tool);
    let Invocation { plain, cluster, task } = invocation;
    match task {
        CliMode::Command(words) => PlainClient::new(terminal, tool, plain).command(words).await,
        CliMode::Session => PlainClient::new(terminal, tool, plain).session().await,
        CliMode::ClusterOptions(subcommand, words) => {
            let mut manager = Manager::new(terminal, tool, plain, cluster);
            i32::from(manage(&mut manager, subcommand, &words).await.is_err())
        }
    }
}

/// The arguments behind the name of the program, which may be missing, or written twice.
fn without_name(mut arguments: &[String]) -> (Option<ServerFamily>, &[String]) {
    let mut name = None;
    while let Some((family, rest)) =
        arguments.split_first().and_then(|(first, rest)| Some((ServerFamily::of_tool(first)?, rest)))
    {
        (name, arguments) = (Some(family), rest);
    }
    (name, arguments)
}

async fn manage(manager: &mut Manager, subcommand: Subcommand, words: &[String]) -> Result<(), Reported> {
    match subcommand {
        Subcommand::Create => manager.create(words).await,
        Subcommand::Check => manager.check(words).await,
        Subcommand::Info => manager.info(words).await,
        Subcommand::Fix => {
            manager.mends = true;
            manager.check(words).await
        }
        Subcommand::Reshard => manager.reshard(words).await,
        Subcommand::Rebalance => manager.rebalance(words).await,
        Subcommand::AddNode => manager.add_node(words).await,
        Subcommand::DelNode => manager.del_node(words).await,
        Subcommand::Call => manager.call(words).await,
        Subcommand::SetTimeout => manager.set_timeout(words).await,
        Subcommand::Help => {
            manager.terminal.print(&help::cluster(&manager.tool));
            // redis-cli prints nothing here either.
            Err(Reported)
        }
    }
}
