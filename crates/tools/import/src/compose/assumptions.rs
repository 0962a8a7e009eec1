//! Conditions that rcsim cannot check, and without which Docker forms no cluster. Conditions on the user's machine are
//! noted, and repeated below the verdict. A guess about an unknown image is refused until the user confirms it.

use std::collections::BTreeSet;
use std::net::IpAddr;

use rcsim_protocol::Gather;
use rcsim_scenario::{TextRange, code};

use super::container::{Container, Project};
use super::health::Health;
use super::image::{self, ImageKind};
use super::interpolate::Lookup;
use super::script::MACHINE;
use super::startup::data_folder;
use super::{Import, mounts, network};

/// The variable with which a user confirms guesses about unknown images.
const CONFIRMATION: &str = "RCSIM_ASSUME";
/// A master that has run without a cluster reports `cluster_state:fail` for up to this long after the creation.
const LONGEST_REJOIN_DELAY_MS: u64 = 5_000;

impl Import<'_> {
    /// Records a guess about the service at this place. It counts only if the chosen cluster has a node there.
    pub(super) fn guess(&mut self, place: TextRange, condition: String) {
        self.guesses.push((place, condition));
    }

    /// Refuses the guesses, unless the user has confirmed them or the import has failed for a certain reason.
    pub(super) fn refuse_guesses(&mut self) {
        if self.guesses.is_empty()
            || self.diagnostics.has_errors()
            || self.value(CONFIRMATION).is_some_and(|it| it == "yes")
        {
            return;
        }
        for (place, condition) in std::mem::take(&mut self.guesses) {
            let help = format!("if that holds, set {CONFIRMATION}=yes in your environment or in .env");
            self.error(code::NOT_SIMULATED, place, format!("the result would rest on a guess: {condition}"))
                .help(help);
        }
    }
}

impl Project<'_> {
    pub(super) fn note_assumptions(&self, import: &mut Import<'_>) {
        self.note_guesses(import);
        self.note_machine_addresses(import);
        self.note_dynamic_addresses(import);
        self.note_images_and_owners(import);
        self.note_race(import);
        self.note_short_health_checks(import);
    }

    /// Turns the guesses about the chosen cluster into conditions, each once, and drops the other guesses.
    fn note_guesses(&self, import: &mut Import<'_>) {
        for (place, condition) in std::mem::take(&mut import.guesses) {
            let is_chosen =
                self.nodes.iter().any(|node| self.containers[node.container].service.place == place);
            if is_chosen && !import.conditions.contains(&condition) {
                import.assume(condition.clone());
                import.guesses.push((place, condition));
            }
        }
    }

    fn note_machine_addresses(&self, import: &mut Import<'_>) {
        let is_defined = |container: &Container<'_>| container.service.extra_hosts.contains_key(MACHINE.0);
        for address in
            self.machine_addresses().into_iter().filter(|address| !network::is_gateway(self.file, *address))
        {
            let text = address.to_string();
            let condition = if text != MACHINE.1 || self.spells_out(MACHINE.1) {
                format!(
                    "{text} is assumed to be an address of your machine; on a machine without it the \
                     nodes cannot reach each other, and no cluster forms"
                )
            } else if !self.nodes.iter().all(|node| is_defined(&self.containers[node.container])) {
                format!(
                    "{0} is assumed to resolve, as in Docker Desktop; on Linux it does not, and no \
                     cluster forms without extra_hosts: [\"{0}:host-gateway\"]",
                    MACHINE.0
                )
            } else {
                continue;
            };
            import.assume(condition);
        }
    }

    /// Whether a setting, a script or a variable has this address as it is, and not a name for it.
    fn spells_out(&self, address: &str) -> bool {
        let has_it = |container: &Container<'_>| {
            container.script_with_files().contains(address)
                || container.start.environment.iter().any(|(_, value)| value.contains(address))
        };
        self.nodes.iter().any(|node| node.configured.settings.cluster_announce_ip == address)
            || self.containers.iter().any(has_it)
    }

    /// Notes a script that spells out an address which Docker gives out in the order in which containers start.
    fn note_dynamic_addresses(&self, import: &mut Import<'_>) {
        for container in self.containers.iter().filter(|container| container.rehearsal.forms_a_cluster()) {
            let text = container.script_with_files();
            let lines = text.lines().filter(|line| !line.trim_start().starts_with('#'));
            let written: BTreeSet<&str> = lines
                .flat_map(|line| line.split(|letter: char| !letter.is_ascii_digit() && letter != '.'))
                .gather();
            let hosts: BTreeSet<String> =
                container.calls().flat_map(|call| call.addresses()).map(|(host, _)| host).gather();
            let is_dynamic = |address: IpAddr| {
                network::is_in_networks(self.file, address) && !network::is_fixed(self.file, address)
            };
            if let Some(host) = hosts
                .iter()
                .find(|host| written.contains(host.as_str()) && host.parse().is_ok_and(is_dynamic))
            {
                import.assume(format!("{} names the address {host}, which no service has as its ipv4_address; rcsim gives out addresses in the \
                     order of the file, and Docker may give out others",
                    container.service.name
                ));
            }
        }
    }

    fn note_images_and_owners(&self, import: &mut Import<'_>) {
        self.note_restart_policies(import);
        for node in &self.nodes {
            let Container { service, start, .. } = &self.containers[node.container];
            let is_bitnami =
                matches!(image::kind(&start.image).0, ImageKind::Bitnami | ImageKind::BitnamiServer);
            if is_bitnami && start.image.trim_start_matches("docker.io/").starts_with("bitnami/") {
                import.note(format!(
                    "Docker may be unable to pull {}: Bitnami moved its images to bitnamilegacy/",
                    start.image
                ));
            }
            if let Some(version) = start.version {
                note_version(&start.image, version, import);
            }
            if start.mounts.iter().any(mounts::Mount::is_on_windows) {
                import.assume(
                    "a mount begins with a drive letter, so your machine is assumed to run Windows; Docker \
                 on Linux refuses such a path"
                        .to_owned(),
                );
            }
            let is_root = |user: &String| ["root", "0"].contains(&user.split(':').next().unwrap_or_default());
            let is_unprivileged = service.user.as_ref().map_or(is_bitnami, |user| !is_root(user));
            let data = data_folder(node);
            let log = &node.configured.settings.logfile;
            // The entrypoint of the official images hands over only the working directory.
            let is_closed = |path: &String| {
                is_unprivileged || (start.is_unprivileged && !path.starts_with(&start.folder))
            };
            // A caller that lists no folders cannot tell that one is missing.
            let is_missing = |path: &String| {
                import.surroundings.list(".").is_some()
                    && mounts::host_folder(&start.mounts, path)
                        .is_some_and(|folder| !import.surroundings.exists(folder))
            };
            if [rcsim_shell::absolute(&data, log), data]
                .iter()
                .any(|path| is_closed(path) && is_missing(path))
            {
                import.assume(
                    "the mounted folders for data and logs are assumed to be writable; on Linux Docker \
                 creates a missing folder as root, and a server that runs as another user exits with \
                 \"Permission denied\""
                        .to_owned(),
                );
            }
        }
    }

    /// Notes a health check that waits for the cluster state, and may give up before the state changes.
    fn note_short_health_checks(&self, import: &mut Import<'_>) {
        for Container { service, health, .. } in &self.containers {
            let (Some(check), Health::Checked(text, _)) = (&service.health, health) else { continue };
            if text.contains("cluster_state") && check.longest_ms() <= LONGEST_REJOIN_DELAY_MS {
                import.assume(format!(
                    "the health check of {} gives the cluster only {} ms to come up; here all nodes run from time 0, and \
                     with Docker the result depends on when they start",
                    service.name,
                    check.longest_ms()
                ));
            }
        }
    }

    /// Notes a creator that tries once, at once, while Docker may still be starting the nodes.
    fn note_race(&self, import: &mut Import<'_>) {
        for container in &self.containers {
            let service = container.service;
            let rehearsal = &container.rehearsal;
            let retries =
                ["until ", "while "].iter().any(|word| container.script_with_files().contains(word));
            let waits =
                retries || rehearsal.slept_ms > 0 || !service.waits_for.is_empty() || service.restart != "no";
            if !waits && rehearsal.calls.first().is_some_and(|call| call.created().is_some()) {
                import.note(format!(
                    "{} does not wait for the nodes; here they are up in time, and with Docker they may not be",
                    service.name
                ));
            }
        }
    }
}

/// Says how an image's version was chosen, unless its tag leaves no doubt.
fn note_version(image: &str, version: rcsim_protocol::Version, import: &mut Import<'_>) {
    if image::kind(image).1.starts_with("sha256") {
        import.assume(format!(
            "an image that is named only by its digest is assumed to be {version}; --set cluster.version=... chooses \
             another version"
        ));
    } else if version.is_newest() && super::release::is_floating(image) {
        import.assume(format!("{image} is taken for {version}, the newest release that rcsim knows"));
    }
    if !version.is_known() {
        version.stand_in_warning().into_iter().for_each(|warning| import.assume(warning));
    }
    if image::is_valkey_7(image) {
        import.note(format!("{image} is a fork of Redis 7.2, and is simulated as {version}"));
    }
}
