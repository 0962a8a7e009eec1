//! Answers an option that a command does not have with the way to get what was meant.

use std::ffi::OsString;

use clap::error::{ContextKind, ContextValue, ErrorKind};
use clap::{Command, Error};

/// What to do instead of an option.
struct Hint {
    commands: &'static [&'static str],
    option: &'static str,
    text: &'static str,
}

const HINTS: &[Hint] = &[
    Hint {
        commands: &["run", "explain", "shrink", "pin", "plan", "diff"],
        option: "--seeds",
        text: "this command takes one seed, with --seed; to run many, use `rcsim explore SCENARIO --seeds N`",
    },
    Hint {
        commands: &["shrink", "pin", "plan", "lab", "learn", "serve", "test"],
        option: "--until",
        text: "here the end is part of the scenario: use --set until=TIME",
    },
    Hint {
        commands: &["explain", "shrink", "pin", "lab"],
        option: "--swarm",
        text: "save the faults with `rcsim plan SCENARIO --swarm --seed N -o FILE`, and give that file and the same seed",
    },
    Hint { commands: &["cli"], option: "--until", text: "use --at TIME to choose when redis-cli runs" },
    Hint {
        commands: &["run"],
        option: "--out",
        text: "name the kind of file with --html, --trace or --history, or redirect the report with `> FILE`",
    },
    Hint {
        commands: &[
            "explain", "diff", "check", "doctor", "lookup", "list", "bugs", "rules", "schema", "grade",
        ],
        option: "--out",
        text: "this command prints its result; redirect it with `> FILE`",
    },
    Hint { commands: &["pin"], option: "--out", text: "name the file with --name and --folder" },
    Hint {
        commands: &["shrink", "pin", "plan", "new", "compose", "fuzzer", "nodes"],
        option: "--format",
        text: "the result is a scenario, which is always JSON",
    },
    Hint {
        commands: &["explain", "shrink", "diff", "lab"],
        option: "--html",
        text: "`rcsim run SCENARIO --html FILE` writes a run as a web page",
    },
];

/// Improves the error about an unknown argument. `words` is the whole command line.
pub(super) fn added_to(mut error: Error, root: &Command, words: &[OsString]) -> Error {
    let typed = match error.get(ContextKind::InvalidArg) {
        Some(ContextValue::String(typed)) if error.kind() == ErrorKind::UnknownArgument => typed.clone(),
        _ => return error,
    };
    let command = chosen_command(root, words);
    let takes_program = command.get_arguments().any(|it| it.is_last_set());
    // clap proposes to put an unknown option after `--`, where it would become the user's program.
    if takes_program {
        error.remove(ContextKind::Suggested);
    }
    let hint = if typed.starts_with('-') {
        for_option(root, command, &typed)
    } else {
        takes_program.then(|| "a command that rcsim is to run comes last, after `--`".to_owned())
    };
    if let Some(hint) = hint {
        // An option with a similar name would do something else, and the usage line would show it.
        error.remove(ContextKind::SuggestedArg);
        error.remove(ContextKind::Usage);
        error.insert(ContextKind::Suggested, ContextValue::StyledStrs(vec![hint.into()]));
    }
    error
}

/// The innermost subcommand that the words name.
fn chosen_command<'a>(root: &'a Command, words: &[OsString]) -> &'a Command {
    let own = words.iter().skip(1).take_while(|word| *word != "--");
    own.fold(root, |command, word| command.find_subcommand(word).unwrap_or(command))
}

fn for_option(root: &Command, command: &Command, typed: &str) -> Option<String> {
    let option = if typed == "-o" { "--out" } else { typed };
    let is_meant = |hint: &&Hint| hint.option == option && hint.commands.contains(&command.get_name());
    if let Some(hint) = HINTS.iter().find(is_meant) {
        return Some(hint.text.to_owned());
    }
    if option == "--json" && has_option(command, "--format") {
        return Some("use --format json".to_owned());
    }
    if has_option(command, option) {
        return Some(format!("{option} belongs after the name of the command, `{}`", command.get_name()));
    }
    let owners = root.get_subcommands().filter(|other| has_option(other, option));
    let owners = Vec::from_iter(owners.map(Command::get_name));
    (!owners.is_empty()).then(|| format!("{option} is an option of these commands: {}", owners.join(", ")))
}

fn has_option(command: &Command, option: &str) -> bool {
    let long = option.strip_prefix("--");
    long.is_some() && command.get_arguments().any(|it| it.get_long() == long && !it.is_hide_set())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use clap::CommandFactory;

    use super::*;
    use crate::input::arguments::Arguments;

    fn all_commands(command: &Command) -> Vec<Command> {
        let below = command.get_subcommands().flat_map(all_commands);
        std::iter::once(command.clone()).chain(below).collect()
    }

    #[test]
    fn a_hint_is_only_for_commands_that_lack_its_option() {
        let commands = all_commands(&Arguments::command());
        for hint in HINTS {
            for name in hint.commands {
                let command = commands.iter().find(|it| it.get_name() == *name).expect(name);
                assert!(!has_option(command, hint.option), "{name} has {}", hint.option);
            }
        }
    }

    #[test]
    fn an_option_has_the_same_short_form_in_every_command() {
        let mut shorts = BTreeMap::new();
        for command in all_commands(&Arguments::command()) {
            for option in command.get_arguments() {
                let Some(long) = option.get_long() else { continue };
                let first = *shorts.entry(long.to_owned()).or_insert(option.get_short());
                assert_eq!(option.get_short(), first, "--{long} of {}", command.get_name());
            }
        }
    }

    #[test]
    fn every_command_with_a_report_has_it_as_text_and_as_json() {
        let prints_json_only = ["shrink", "pin", "plan", "new", "schema", "compose", "fuzzer", "nodes"];
        let has_no_report = ["rcsim", "import", "lab", "learn", "cli", "completions", "man"];
        for command in all_commands(&Arguments::command()) {
            let name = command.get_name();
            if prints_json_only.contains(&name) || has_no_report.contains(&name) {
                continue;
            }
            let format = command.get_arguments().find(|it| it.get_long() == Some("format")).expect(name);
            for word in ["text", "json"] {
                assert!(
                    format.get_possible_values().iter().any(|it| it.matches(word, false)),
                    "{name} {word}"
                );
            }
        }
    }
}
