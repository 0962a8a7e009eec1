//! The layout of the help: it begins with what a command is, `rcsim --help` lists the commands in groups, and all fits
//! into the terminal.

use std::ffi::OsString;
use std::fmt::Write;

use anstyle::Style;
use clap::builder::{PathBufValueParser, StyledStr, TypedValueParser, ValueParser};
use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Command, CommandFactory, FromArgMatches};
use rcsim_report::long_line::command_lines;
use rcsim_report::wrap;

use super::Arguments;
use super::headings::with_headings;
use super::hints;
use super::values::with_home;

/// The width of help that does not go to a terminal, in characters.
const PIPE_WIDTH: usize = 100;

/// Each group with its commands, in the order of the help.
const GROUPS: [(&str, &[&str]); 7] = [
    ("Test failover, and trace a failure from its seed", &["run", "explore", "explain", "shrink"]),
    ("Learn gossip and elections", &["learn", "lab", "grade"]),
    ("Check your own cluster", &["review", "new", "check", "compare", "cli"]),
    ("Test your own code", &["test", "serve", "test-client"]),
    ("Real clusters", &["doctor", "import"]),
    ("Reference", &["lookup", "list", "bugs", "rules", "schema"]),
    ("Advanced", &["diff", "plan", "pin", "merge", "model-check", "ablate", "bench", "completions", "man"]),
];

const SUBCOMMAND_LAYOUT: &str = "{about}\n\n{before-help}{usage-heading} {usage}\n\n{all-args}{after-help}";

/// Parses the arguments of this process, and lists the long names of the command's options that were typed. A request
/// for help is an error, as in clap.
pub(crate) fn parse() -> Result<(Arguments, Vec<String>), clap::Error> {
    let words = Vec::from_iter(std::env::args_os());
    // Laying out the help of all commands takes longer than a short run, so that is done only if it is needed.
    let mut plain = Arguments::command();
    for word in words.iter().skip(1).take_while(|word| *word != "--") {
        if let Some(name) = plain.find_subcommand(word).map(|command| command.get_name().to_owned()) {
            plain = plain.mut_subcommand(name, with_lenient_arguments);
        }
    }
    parse_with(plain, &words).or_else(|_| {
        let columns = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
        let width = columns.or_else(|| Some(terminal_size::terminal_size_of(std::io::stdout())?.0.0.into()));
        parse_with(command(width.filter(|width| *width > 0).unwrap_or(PIPE_WIDTH)), &words)
    })
}

fn parse_with(mut command: Command, words: &[OsString]) -> Result<(Arguments, Vec<String>), clap::Error> {
    let matches =
        command.try_get_matches_from_mut(words).map_err(|error| hints::added_to(error, &command, words))?;
    let arguments = Arguments::from_arg_matches(&matches).map_err(|error| error.format(&mut command))?;
    Ok((arguments, typed_options(&command, &matches)))
}

fn typed_options(command: &Command, matches: &ArgMatches) -> Vec<String> {
    if let Some((name, matches)) = matches.subcommand() {
        return typed_options(command.find_subcommand(name).expect("it was parsed"), matches);
    }
    let is_typed = |option: &&Arg| {
        matches.ids().any(|id| {
            id == option.get_id() && matches.value_source(id.as_str()) == Some(ValueSource::CommandLine)
        })
    };
    let own = command.get_arguments().filter(|option| !option.is_global_set());
    own.filter(is_typed).filter_map(Arg::get_long).map(str::to_owned).collect()
}

fn command(width: usize) -> Command {
    let command = with_headings(Arguments::command())
        .mut_subcommands(|command| command.help_template(SUBCOMMAND_LAYOUT));
    let layout = format!(
        "{{about}}\n\n{{usage-heading}} {{usage}}\n\n{}{{before-help}}{}\n{{options}}{{after-help}}",
        grouped_commands(&command, width),
        heading("Options")
    );
    completed(with_lenient_arguments(command.help_template(layout)), width)
}

/// Gives a command and all below it what they have in common.
fn completed(mut command: Command, width: usize) -> Command {
    let flowing = |text: &StyledStr| text.to_string().replace('\n', " ");
    if let Some(about) = command.get_about().map(flowing) {
        command = command.about(about);
    }
    if let Some(exit_codes) = command.get_after_help().map(flowing) {
        command = command.after_help(exit_codes);
    }
    if let Some(text) = command.get_before_long_help().map(|text| examples(&text.to_string(), width)) {
        command = command.before_long_help(text);
    }
    if let Some(text) = command.get_after_long_help().map(|text| examples(&text.to_string(), width)) {
        command = command.after_long_help(text);
    }
    command.term_width(width).mut_subcommands(|command| completed(command, width))
}

fn with_lenient_arguments(command: Command) -> Command {
    command.mut_args(lenient).mut_subcommands(with_lenient_arguments)
}

/// Words may be in any case, and paths may begin with `~/`.
fn lenient(argument: Arg) -> Arg {
    if argument.get_value_parser().type_id() == ValueParser::path_buf().type_id() {
        return argument
            .value_parser(PathBufValueParser::new().map(with_home))
            .value_hint(clap::ValueHint::AnyPath);
    }
    let has_words = argument.get_action().takes_values() && !argument.get_possible_values().is_empty();
    argument.ignore_case(has_words)
}

/// Examples with their comments beside them if all fit, and otherwise above them.
fn examples(text: &str, width: usize) -> String {
    if text.lines().all(|line| line.chars().count() < width) {
        return text.to_owned();
    }
    let lines = |line: &str| {
        let Some(example) = line.strip_prefix("  ") else { return vec![line.to_owned()] };
        let (command, comment) = example.split_once("  ").unwrap_or((example, ""));
        let comment = Some(comment.trim()).filter(|comment| !comment.is_empty());
        let comment =
            comment.map(|comment| wrap(&format!("  # {comment}"), width - 1, "  # ")).unwrap_or_default();
        [comment, command_lines(command, "  ", width - 1), vec![String::new()]].concat()
    };
    let mut lines: Vec<String> = text.lines().flat_map(lines).collect();
    // An example ends with an empty line, and a remark after it begins with one.
    lines.dedup();
    lines.join("\n").trim_end().to_owned()
}

/// clap lists all commands under one heading, so the groups are written into the layout as text.
fn grouped_commands(root: &Command, width: usize) -> String {
    let longest = root.get_subcommands().map(|command| command.get_name().len()).max().unwrap_or(0);
    let mut text = String::new();
    let bold = Style::new().bold();
    let indent = " ".repeat(longest + 4);
    for (group, names) in GROUPS {
        writeln!(text, "{}", heading(group)).expect("text");
        for name in names {
            let about = root.find_subcommand(name).and_then(Command::get_about);
            let about =
                about.unwrap_or_else(|| panic!("the group {group} lists {name}, which is no command"));
            let about = wrap(&format!("{indent}{about}"), width, &indent).join("\n");
            writeln!(text, "  {bold}{name:<longest$}{bold:#}  {}", about.trim_start()).expect("text");
        }
        text.push('\n');
    }
    text + &crate::output::layout::paragraph(
        "`rcsim help COMMAND` shows the options of a command, with examples.",
        width,
    ) + "\n"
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
    fn no_help_is_wider_than_the_terminal() {
        fn assert_fits(command: &mut Command, width: usize) {
            let help = format!("{}{}", command.render_help(), command.render_long_help());
            let wide: Vec<&str> = help.lines().filter(|line| line.chars().count() > width).collect();
            assert!(wide.is_empty(), "{}: {wide:#?}", command.get_name());
            command.get_subcommands_mut().for_each(|command| assert_fits(command, width));
        }
        assert_fits(&mut command(80), 80);
    }
}
