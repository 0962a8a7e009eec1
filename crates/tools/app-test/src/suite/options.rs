//! The options that make a test runner print each result at once, and stop at its first failure.

/// The option with which Jest runs one file after the other.
pub(super) const IN_BAND: &str = "--runInBand";

/// What is known of a command from its words.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommandKind {
    /// A test runner that runs the same tests as it was typed to.
    Runner,
    /// A test runner that has got further options, so that it may stop at a failure.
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
        // With `--bail`, Jest would exit although the program hangs.
        ["jest", ..] | ["npx", "jest", ..] if !names.contains(&"--") => {
            (words.len(), &[(IN_BAND, &[IN_BAND, "-i", "--maxWorkers", "-w"])])
        }
        // With `--bail`, it would skip the hooks that close the clients of later files, and so seem to hang.
        ["mocha", ..] | ["npx", "mocha", ..] => (words.len(), &[]),
        _ if names.windows(2).any(|pair| pair == ["-m", "unittest"]) => {
            (words.len(), &[("-v", &["-v", "--verbose", "-q", "--quiet"]), ("-f", &["-f", "--failfast"])])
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
    let added = Vec::from_iter(missing.map(|(option, _)| (*option).to_owned()));
    let is_unchanged = added.iter().all(|option| option == IN_BAND);
    let kind = if is_unchanged { CommandKind::Runner } else { CommandKind::RunnerWithAddedOptions };
    let mut all = words.to_vec();
    all.splice(position..position, added);
    (all, kind)
}
