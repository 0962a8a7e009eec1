//! The layout of the help: it begins with what a command is, and `rcsim --help` lists the commands in groups.

use std::fmt::Write;

use anstyle::Style;
use clap::{Command, CommandFactory, FromArgMatches};

use super::Arguments;

/// Each group with its commands, in the order of the help.
const GROUPS: [(&str, &[&str]); 6] = [
    ("Learn", &["learn", "lab"]),
    ("Simulate", &["run", "explain", "serve", "test-client", "cli", "check"]),
    ("Search", &["explore", "shrink", "compare", "diff", "model-check"]),
    ("Real clusters", &["doctor", "import"]),
    ("Reference", &["lookup", "list", "bugs", "rules", "schema"]),
    ("Advanced", &["plan", "pin", "merge", "ablate", "bench", "completions", "man"]),
];

const SUBCOMMAND_LAYOUT: &str = "{about}\n\n{before-help}{usage-heading} {usage}\n\n{all-args}{after-help}";

/// Parses the arguments of this process. A request for help is an error, as in clap.
pub(crate) fn parse() -> Result<Arguments, clap::Error> {
    let mut command = command();
    let matches = command.try_get_matches_from_mut(std::env::args_os())?;
    Arguments::from_arg_matches(&matches).map_err(|error| error.format(&mut command))
}

fn command() -> Command {
    let command = Arguments::command().mut_subcommands(|command| command.help_template(SUBCOMMAND_LAYOUT));
    let layout = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{}{{before-help}}{}\n{{options}}{{after-help}}",
        grouped_commands(&command),
        heading("Options")
    );
    command.help_template(layout)
}

/// clap lists all commands under one heading, so the groups are written into the layout as text.
fn grouped_commands(root: &Command) -> String {
    let width = root.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let (mut text, bold) = (String::new(), Style::new().bold());
    for (group, names) in GROUPS {
        writeln!(text, "{}", heading(group)).expect("text");
        for name in names {
            let about = root.find_subcommand(name).and_then(Command::get_about);
            let about =
                about.unwrap_or_else(|| panic!("the group {group} lists {name}, which is no command"));
            writeln!(text, "  {bold}{name:<width$}{bold:#}  {about}").expect("text");
        }
        text.push('\n');
    }
    text + "`rcsim help COMMAND` shows the options of a command, with examples.\n\n"
}

fn heading(title: &str) -> String {
    let style = Style::new().bold().underline();
    format!("{style}{title}:{style:#}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_is_in_exactly_one_group() {
        let root = Arguments::command();
        let mut commands: Vec<&str> = root.get_subcommands().map(Command::get_name).collect();
        let mut grouped: Vec<&str> = GROUPS.iter().flat_map(|(_, names)| names.iter().copied()).collect();
        commands.sort_unstable();
        grouped.sort_unstable();
        assert_eq!(grouped, commands);
    }

    #[test]
    fn the_list_of_commands_fits_into_100_columns() {
        let help = command().render_help().to_string();
        let commands = help.split("Options:").next().expect("a first part");
        let wide: Vec<&str> = commands.lines().filter(|line| line.chars().count() > 100).collect();
        assert!(commands.contains("Advanced:") && wide.is_empty(), "{wide:#?}");
    }
}
