//! Compares settings and redis.conf with real servers (CF-34, CF-35, CF-43, CF-44).
//!
//! `RCSIM_REAL_SERVERS` lists the servers. `RCSIM_LINES` is the number of generated lines for each, `RCSIM_SEED` their seed.
#![cfg(unix)]

mod generator;
#[path = "../../../../../tests/support/real_server.rs"]
mod real_server;
mod server;

use std::collections::BTreeSet;

use rcsim_protocol::settings::file::{ConfigReader, LineError, LineMeaning, lines};
use rcsim_protocol::settings::{Reason, Release, Releases};
use rcsim_protocol::{Reply, Settings};

use server::{Program, programs, texts};

/// The directives that the comparison sets for the real server.
const OWN: [&str; 3] = ["port", "unixsocket", "dir"];

/// The directives whose values depend on the build of the server, on its machine, or on each other (CF-43).
const NOT_COMPARED: [&str; 6] =
    ["activedefrag", "dir", "mptcp", "repl-mptcp", "array-sparse-kmin", "array-sparse-kmax"];

/// The directives that are really changed to see how CONFIG GET prints them; that has no effect outside of the server.
const PRINTED: [&str; 7] = [
    "cluster-slot-stats-enabled",
    "latency-tracking-info-percentiles",
    "maxmemory-policy",
    "notify-keyspace-events",
    "repl-diskless-load",
    "shutdown-on-sigterm",
    "tls-auth-clients-user",
];

/// The differences of all servers, so that one run shows them all.
#[derive(Default)]
struct Score {
    compared: usize,
    differences: Vec<String>,
}

impl Score {
    fn compare<T: PartialEq + std::fmt::Debug>(&mut self, release: Release, input: &str, real: T, ours: T) {
        self.compared += 1;
        if real != ours {
            self.differences.push(format!("{release}: {input}: real {real:?}, ours {ours:?}"));
        }
    }

    fn finish(self) {
        let summary = format!("{} of {} differ", self.differences.len(), self.compared);
        assert!(
            self.compared > 0 && self.differences.is_empty(),
            "{summary}\n{}",
            self.differences.join("\n")
        );
        println!("{summary}");
    }
}

fn all_names() -> impl Iterator<Item = &'static str> {
    Settings::names().flat_map(|directive| [Some(directive.name), directive.alias]).flatten()
}

fn number(variable: &str, default: u64) -> u64 {
    std::env::var(variable).map_or(default, |text| text.parse().expect("a number"))
}

fn take(reader: &mut ConfigReader, settings: &mut Settings, line: &str) -> Result<LineMeaning, LineError> {
    let line = lines(line).next().expect("it is no comment");
    reader.split(line.text).and_then(|words| reader.take(&words, settings))
}

#[test]
#[ignore = "needs real servers"]
fn against_real_servers_names_and_defaults_are_equal() {
    let mut score = Score::default();
    for program in programs() {
        let release = program.release;
        let mut server = program.start("").expect("it starts");
        let shown: BTreeSet<String> = server.get("*").into_iter().map(|(name, _)| name).collect();
        let mut names: BTreeSet<&str> = all_names().collect();
        names.extend(shown.iter().map(String::as_str));
        let settings = Settings::of_release(release);
        for name in names.into_iter().filter(|name| !OWN.contains(name)) {
            let real = server.get(name).pop().map(|(_, value)| (value, shown.contains(name)));
            let directive = Settings::directive_in(release, name).filter(|it| !it.is_only_in_files());
            let ours = directive.and_then(|it| Some((settings.get(name)?, !it.is_hidden)));
            score.compare(release, name, real, ours);
        }
    }
    score.finish();
}

#[test]
#[ignore = "needs real servers"]
fn against_real_servers_the_output_of_config_get_is_read_as_a_file() {
    let mut score = Score::default();
    for program in programs() {
        let release = program.release;
        let mut pairs = program.start("").expect("it starts").get("*");
        // The real server does not take `replicaof ""` either.
        pairs.retain(|(name, _)| !["replicaof", "slaveof"].contains(&name.as_str()));
        let mut reader = ConfigReader::new(Releases::only(release));
        let mut settings = Settings::default();
        for (name, value) in &pairs {
            let line = format!("{name} \"{value}\"");
            let taken = take(&mut reader, &mut settings, &line).map(|_| settings.get(name));
            score.compare(release, &line, Ok(Some(value.clone())), taken);
        }
    }
    score.finish();
}

#[test]
#[ignore = "needs real servers"]
fn against_real_servers_config_set_takes_and_refuses_the_same_values() {
    let mut score = Score::default();
    for program in programs() {
        let release = program.release;
        let mut server = program.start("").expect("it starts");
        let mut settings = Settings::of_release(release);
        for name in all_names().filter(|name| !NOT_COMPARED.contains(name)) {
            let is_changeable = Settings::directive_in(release, name).is_some();
            let values = generator::values(Settings::directive(name).expect("a row"));
            // A bad second pair keeps the server from applying the first one.
            let other = if name == "hz" { "timeout" } else { "hz" };
            for value in values.iter().take(if is_changeable { usize::MAX } else { 1 }) {
                let real = server.ask(&["CONFIG", "SET", name, value, other, "x"]);
                let ours = settings.change_in(&[(name, value), (other, "x")], release, false);
                let ours = Reply::err(ours.expect_err("x is no number"));
                score.compare(release, &format!("{name} {value:?}"), real, ours);
            }
        }
        for name in PRINTED {
            let Some(directive) = Settings::directive_in(release, name) else { continue };
            for value in generator::values(&directive) {
                if !server.ask(&["CONFIG", "SET", name, &value]).is_error() {
                    let real = server.get(name).pop().map(|(_, value)| value);
                    let ours =
                        settings.change_in(&[(name, &value)], release, false).map(|()| settings.get(name));
                    score.compare(release, &format!("{name} {value:?}"), Ok(real), ours);
                }
            }
        }
    }
    score.finish();
}

#[test]
#[ignore = "needs real servers"]
fn against_real_servers_every_command_can_be_renamed() {
    let mut score = Score::default();
    let listed = |program: &Program| texts(program.start("").expect("it starts").ask(&["COMMAND", "LIST"]));
    let programs = programs();
    // The commands of built-in modules are in capitals, and do not exist yet when the file is read.
    let is_core = |name: &String| !name.contains(|letter: char| letter == '|' || letter.is_uppercase());
    let lists: Vec<BTreeSet<String>> =
        programs.iter().map(|program| listed(program).into_iter().filter(is_core).collect()).collect();
    for (program, own) in programs.iter().zip(&lists) {
        for name in lists.iter().flatten().collect::<BTreeSet<_>>() {
            let releases = Releases::only(program.release);
            let ours = Settings::default().set_in(releases, "rename-command", &format!("{name} x"));
            score.compare(program.release, name, own.contains(name), ours.is_ok());
        }
    }
    score.finish();
}

#[test]
#[ignore = "needs real servers"]
fn against_real_servers_generated_lines_are_taken_and_refused_alike() {
    let mut score = Score::default();
    for program in programs() {
        let mut generator = generator::Lines(number("RCSIM_SEED", 1) * 100 + program.release as u64);
        let lines: Vec<String> = (0..number("RCSIM_LINES", 40)).map(|_| generator.next_line()).collect();
        let mut rest = lines.as_slice();
        while !rest.is_empty() {
            rest = &rest[compare_file(&program, &rest[..rest.len().min(20)], &mut score)..];
        }
    }
    score.finish();
}

/// Compares the lines of a file up to the first one that the real server refuses, and returns their number.
fn compare_file(program: &Program, lines: &[String], score: &mut Score) -> usize {
    let release = program.release;
    let refusal = program.first_refusal(lines);
    let count = refusal.as_ref().map_or(lines.len(), |(index, _)| index + 1);
    let mut reader = ConfigReader::new(Releases::only(release));
    let mut settings = Settings::default();
    for (index, line) in lines[..count].iter().enumerate() {
        let real = refusal.clone().filter(|(refused, _)| *refused == index).map(|(_, reason)| reason);
        let ours = match take(&mut reader, &mut settings, line) {
            Ok(_) | Err(LineError::Refused(Reason::NotSimulated(_))) => None,
            Err(error) => Some(error.to_string()),
        };
        // Redis 8 keeps the lines that it does not understand for modules, and ends when no module takes them.
        let is_deferred =
            real.is_none() && ours.is_some() && Releases::since(Release::Redis80).contains(release);
        let first_word = line.split_whitespace().next().unwrap_or_default().to_ascii_lowercase();
        if is_deferred {
            score.compare(release, line, program.start(line).is_none(), true);
        } else if first_word.contains('.') || first_word.starts_with("vset-") {
            score.compare(release, line, real.is_some(), ours.is_some());
        } else if !NOT_COMPARED.contains(&first_word.as_str()) {
            score.compare(release, line, real, ours);
        }
    }
    count
}
