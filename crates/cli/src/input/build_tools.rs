//! Keeps compilers outside the simulation, where they run once instead of for each seed.

use std::path::Path;

use rcsim_report::shell::quoted;

/// If a program's command line compiles, fails with the line that runs only the result under rcsim.
pub(crate) fn check(words: &[String]) -> Result<(), String> {
    if let Some(plugin) = cargo_plugin(words) {
        return Err(format!(
            "cargo compiles, which must happen outside the simulation, and `cargo {plugin}` cannot start its programs \
             inside; use `cargo test` or `cargo run` instead, or `rcsim test --real-time`"
        ));
    }
    let own = std::env::args_os().map(|word| word.to_string_lossy().into_owned());
    // The tools start tests in the folder of their package.
    let absolute = |word: String| match std::path::absolute(&word) {
        Ok(path) if word.contains(['.', '/']) && path.exists() => path.display().to_string(),
        _ => word,
    };
    let own = Vec::from_iter(own.take_while(|word| word != "--").map(absolute).chain(["--".to_owned()]));
    match replacement(&own, words) {
        Some(line) => {
            Err(format!("{} compiles, which must happen outside the simulation; run:\n{line}", words[0]))
        }
        None => Ok(()),
    }
}

/// The subcommand of cargo, unless it is one that passes its programs to the runner of `--config`. With any other, the
/// advised line would run them on the real machine.
fn cargo_plugin(words: &[String]) -> Option<&str> {
    let (tool, rest) = words.split_first()?;
    if Path::new(tool).file_name()? != "cargo" {
        return None;
    }
    let mut rest = rest.iter().map(String::as_str);
    while let Some(word) = rest.next() {
        if ["--color", "--config", "-C", "-Z"].contains(&word) {
            rest.next();
        } else if !word.starts_with(['+', '-']) {
            return Some(word).filter(|word| !["test", "t", "run", "r", "bench"].contains(word));
        }
    }
    None
}

fn replacement(own: &[String], words: &[String]) -> Option<String> {
    let line = |words: &[String]| Vec::from_iter(words.iter().map(|word| quoted(word))).join(" ");
    let (tool, rest) = words.split_first()?;
    let whole = match Path::new(tool).file_name()?.to_str()? {
        "cargo" => {
            let runner = format!(
                "target.{}-unknown-linux-gnu.runner={}",
                std::env::consts::ARCH,
                serde_json::json!(own)
            );
            let (tool, rest) = words.split_at(1 + rest.iter().take_while(|it| it.starts_with('+')).count());
            format!("{} --config {} {}", line(tool), quoted(&runner), line(rest))
        }
        // `-work` keeps the binary, which the command that repeats a run names.
        "go" if rest.first().is_some_and(|it| it == "test" || it == "run") => format!(
            "CGO_ENABLED=1 {} -work -ldflags=-linkmode=external -exec {} {}",
            line(&words[..2]),
            quoted(&line(own)),
            line(&words[2..])
        ),
        "mvn" | "mvnw" if !rest.iter().any(|it| it == "-o" || it == "--offline") => {
            // Maven downloads a part of its test runner only when it runs tests, so it gets a tag that no test has.
            let prepare = "test -Dgroups=java.lang.Void -DfailIfNoTests=false";
            format!("{0} {prepare} && {1} {0} --offline {2}", quoted(tool), line(own), line(rest))
        }
        _ => return None,
    };
    Some(whole.trim_end().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_subcommand_that_obeys_the_runner_gets_a_line_to_run() {
        for (command, has_line) in [
            ("cargo test nextest", true),
            ("cargo +stable --color never run", true),
            ("cargo nextest run", false),
            ("/bin/cargo -q llvm-cov test", false),
        ] {
            let error = check(&Vec::from_iter(command.split(' ').map(str::to_owned))).unwrap_err();
            assert_eq!(error.contains("runner="), has_line, "{error}");
        }
    }
}
