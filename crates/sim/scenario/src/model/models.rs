//! Names the models behind a run's figures, for the header of a report: the servers' versions and the clients' profiles.

use rcsim_protocol::Version;
use rcsim_protocol::phrases::enumerated;

use super::{Profile, Scenario};

impl Scenario {
    /// The simulated servers: `redis-8 (assumed)`, `redis-7.4; redis-8 on n4`, or `redis-8.8 (on the model redis-8)`.
    pub fn versions_in_words(&self) -> String {
        let cluster = &self.cluster;
        let named = |version: Version| match version == version.model() {
            true => version.to_string(),
            false => format!("{version} (on the model {})", version.name()),
        };
        let assumed = if cluster.assumes_version() { " (assumed)" } else { "" };
        let mut parts = vec![named(cluster.version) + assumed];
        parts.extend(
            cluster
                .nodes
                .iter()
                .filter_map(|node| Some(format!("{} on {}", named(node.version?), node.name))),
        );
        for version in self.timeline.iter().filter_map(|entry| entry.version()) {
            let later = format!("later {}", named(version));
            if !parts.contains(&later) {
                parts.push(later);
            }
        }
        if !cluster.releases.is_empty() {
            parts.push(format!("saved as the nearest model of {}", enumerated(&cluster.releases, "and")));
        }
        parts.join("; ")
    }

    /// The profiles of the clients: `client profile plain`. `None` if there are no clients.
    pub fn profiles_in_words(&self) -> Option<String> {
        let is_used = |profile: &Profile| self.clients.iter().any(|client| client.profile == *profile);
        let used = Profile::ALL.iter().map(|(profile, _)| *profile).filter(is_used);
        let names: Vec<String> = used.map(Profile::in_words).collect();
        let noun = if names.len() == 1 { "profile" } else { "profiles" };
        (!names.is_empty()).then(|| format!("client {noun} {}", enumerated(&names, "and")))
    }

    /// Both, or only the profiles if server binaries take the place of the model.
    pub fn models_in_words(&self, has_binaries: bool) -> String {
        let versions = (!has_binaries).then(|| self.versions_in_words());
        Vec::from_iter(versions.into_iter().chain(self.profiles_in_words())).join(", ")
    }
}

impl Profile {
    /// Its name, with a warning if nobody knows how close it comes to its library.
    pub fn in_words(self) -> String {
        let doubt = if self.is_uncompared() { " (not compared with the library)" } else { "" };
        format!("{}{doubt}", self.word())
    }
}
