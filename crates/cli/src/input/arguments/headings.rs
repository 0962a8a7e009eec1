//! Sorts the options of each command under headings. Those that no heading lists are the command's own, and come first.
//!
//! One table serves all commands, because clap's `next_help_heading` would also apply to the fields after a flattened
//! struct, and would order the headings by their declaration.

use clap::{Arg, ArgAction, Command};

const PROGRAM: &str = "Your program";
const COMPOSE: &str = "Compose";

/// Each heading with the long names of its options, both in the order of the help.
const HEADINGS: [(&str, &[&str]); 10] = [
    ("Scenario", &["set", "until", "swarm", "without", "keep-passwords"]),
    ("Output", &["format", "out", "force", "html", "trace", "history", "requests"]),
    ("Verdict", &["known-weaknesses", "require-judged", "twice"]),
    (PROGRAM, &["port", "env", "keep-files", "default-faults", "allow-exec"]),
    ("Server binaries", &["server", "other-server", "logs", "debug-at", "include-bug"]),
    ("Testing a patch", &["baseline", "require-same", "fail-fast", "shrink-runs", "patch"]),
    ("Long sweeps", &["resume", "resume-if-same", "shard"]),
    ("Exhaustive search", &["exhaustive", "depth", "runs"]),
    (COMPOSE, &["file", "profile", "create", "cluster"]),
    ("Global", &["verbose", "quiet", "color", "help"]),
];

/// Gives headings to the options of this command and of all below it.
pub(super) fn with_headings(root: Command) -> Command {
    // clap's own flag cannot have a heading.
    let help = Arg::new("help").short('h').long("help").action(ArgAction::Help).global(true);
    sorted(root.disable_help_flag(true).arg(help.help("Print help: a summary with -h, and all with --help")))
}

fn sorted(mut command: Command) -> Command {
    let name = command.get_name().to_owned();
    // The `--port` of other commands is a real one.
    let takes_program = command.get_arguments().any(|it| it.get_long() == Some("allow-exec"));
    let takes_binary = command.get_arguments().any(|it| it.get_long() == Some("server"));
    for (heading, options) in HEADINGS.into_iter().filter(|(heading, _)| takes_program || *heading != PROGRAM)
    {
        for (position, long) in options.iter().enumerate() {
            let option = command.get_arguments().find(|it| it.get_long() == Some(long));
            // The runs of `shrink` belong to no exhaustive search.
            let Some(option) = option else {
                continue;
            };
            if (name.as_str(), *long) == ("shrink", "runs") {
                continue;
            }
            // Commands share their scenario options, and keep accepting those that they have no use for.
            let is_useless =
                (name == "learn" && heading == COMPOSE) || (*long == "include-bug" && !takes_binary);
            let id = option.get_id().clone();
            let is_hidden = option.is_hide_set() || is_useless;
            // This also moves the option to the end, which puts the headings in order.
            command =
                command.mut_arg(id, |it| it.help_heading(heading).display_order(position).hide(is_hidden));
        }
    }
    command.mut_subcommands(sorted)
}
