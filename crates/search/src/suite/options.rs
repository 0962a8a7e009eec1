//! The options that make a test runner print each result at once, and stop at its first failure.

/// What is known of a command from its words.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandKind {
    /// A test runner, as it was typed.
    Runner,
    /// A test runner that has got further options.
    RunnerWithAddedOptions,
    /// A script, `npm test`, or any other program.
    Other,
}

/// The command with those options, except where it has its own. A script or `npm test` stays as it is.
/// `variables` are the names of those that it gets.
pub fn with_runner_options(
    words: &[String],
    variables: &[String],
    is_script: bool,
) -> (Vec<String>, CommandKind) {
    let names = Vec::from_iter(words.iter().map(|word| word.rsplit('/').next().unwrap_or_default()));
    // Each option with the beginnings of those that decide the same.
    let (position, options): (_, &[(&str, &[&str])]) = match names[..] {
        ["pytest", ..]
        | [_, "-m", "pytest", ..]
        | ["uv" | "poetry" | "pdm" | "pipenv", "run", "pytest", ..] => (
            if names[0] == "pytest" { 1 } else { 3 },
            // The usual traceback parses the source of each frame, which can take longer than all tests.
            &[("-x", &["-x", "--exitfirst", "--maxfail"]), ("--tb=native", &["--tb"])],
        ),
        ["vitest", ..] | ["npx", "vitest", ..] if !names.contains(&"--") => {
            (words.len(), &[("--reporter=verbose", &["--reporter"]), ("--bail=1", &["--bail"])])
        }
        ["node", ..] if names.contains(&"--test") && variables.iter().all(|it| it != "NODE_OPTIONS") => {
            (1, &[("--test-reporter=tap", &["--test-reporter"])])
        }
        [name, ..] if name.ends_with(".test") && !is_script => {
            (1, &[("-test.v", &["-test.v"]), ("-test.failfast", &["-test.failfast"])])
        }
        _ => return (words.to_vec(), CommandKind::Other),
    };
    let is_given = |start: &&str| words.iter().any(|word| word.starts_with(start));
    let missing = options.iter().filter(|(_, rivals)| !rivals.iter().any(is_given));
    let mut all = words.to_vec();
    all.splice(position..position, missing.map(|(option, _)| (*option).to_owned()));
    let kind =
        if all.len() > words.len() { CommandKind::RunnerWithAddedOptions } else { CommandKind::Runner };
    (all, kind)
}
