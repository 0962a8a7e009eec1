//! Makes the search without a scenario draw its tests for the server binary that runs them.
//!
//! Drills demand the exact replies of one version, and some themes need commands that others lack. The version is added as
//! a `--set` option, so every printed command repeats its run, also with another binary or with the model.

use rcsim_protocol::{Change, Series, Version};

use crate::arguments::CliCommand;
use crate::{library, servers};

const VERSION_PATH: &str = "cluster.version";

/// Adds the version of the binary that all nodes run, unless the command line names a scenario or versions of its own.
pub(crate) fn complete(command: &mut CliCommand) {
    let (scenario, common, choices) = match command {
        CliCommand::Run(it) => (it.scenario.as_deref(), &mut it.common, &it.servers.choices),
        CliCommand::Explore(it) if it.resume.is_none() => {
            (it.scenario.as_deref().or(Some(library::EVERYTHING)), &mut it.common, &it.servers.choices)
        }
        CliCommand::Shrink(it) => (Some(&*it.scenario), &mut it.common, &it.servers.choices),
        CliCommand::Pin(it) => (Some(&*it.scenario), &mut it.common, &it.servers.choices),
        CliCommand::Explain(it) => (Some(&*it.scenario), &mut it.common, &it.servers.choices),
        CliCommand::Diff(it) => (Some(&*it.scenario), &mut it.common, &it.servers.choices),
        CliCommand::Cli(it) => (Some(&*it.scenario), &mut it.common, &it.servers.choices),
        _ => return,
    };
    let is_search = scenario == Some(library::EVERYTHING);
    let names_versions = common
        .set
        .iter()
        .any(|(path, _)| [VERSION_PATH, "cluster", "nemesis.versions", "nemesis"].contains(&&**path));
    let [choice] = choices.as_slice() else { return };
    if !is_search || names_versions || choice.nodes.is_some() {
        return;
    }
    // The command itself reports a binary that cannot be opened.
    let Ok(binary) = servers::open(&choice.path) else { return };
    let version = drawn_for(Series::of_server(&binary.identity().product, &binary.identity().release));
    if version != Version::default() {
        common.set.push((VERSION_PATH.to_owned(), version.name().to_owned()));
    }
}

/// The closest version whose themes a release can run. Redis 8 has atomic slot migration only since 8.4 (DV-24).
fn drawn_for(series: Series) -> Version {
    let closest = series.version();
    match closest.has(Change::TargetsFetchSlots) && !series.has(Change::TargetsFetchSlots) {
        true => Version::Redis74,
        false => closest,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tests_are_drawn_for_the_closest_version_whose_commands_the_release_has() {
        let releases = [("Redis", "8.0.2"), ("Redis", "8.4.0"), ("Valkey", "8.0.1"), ("Valkey", "9.1.0")];
        let drawn = releases.map(|(product, release)| drawn_for(Series::of_server(product, release)));
        assert_eq!(drawn, [Version::Redis74, Version::Redis8, Version::Valkey81, Version::Valkey91]);
    }
}
