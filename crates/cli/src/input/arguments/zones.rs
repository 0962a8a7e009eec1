//! The option `--zone`, which places nodes by their names.

use clap::Args;
use rcsim_protocol::phrases::enumerated;
use rcsim_scenario::{Cluster, is_name};

use super::values::assignment;
use crate::exit::CommandError;

/// An error lists at most so many nodes.
const NODES_LISTED: usize = 12;

#[derive(Clone, Debug, Default, Args)]
pub(crate) struct ZoneArguments {
    /// The nodes of a zone, by name or IP address, such as a=cache-0,cache-3; repeat it for each zone
    #[arg(long, value_name = "ZONE=NODES", value_parser = assignment)]
    pub(crate) zone: Vec<(String, String)>,
}

impl ZoneArguments {
    /// Puts each node into its zone. Either all nodes get one, or none.
    pub(crate) fn apply(&self, cluster: &mut Cluster) -> Result<(), CommandError> {
        if self.zone.is_empty() {
            return Ok(());
        }
        let error = |message: String| Err(CommandError::Message(format!("--zone: {message}")));
        let names =
            Vec::from_iter(cluster.members().into_iter().take(cluster.size() as usize).map(|it| it.name));
        let address_of = |name: &str| Some(cluster.node(name)?.address?.to_string());

        let mut zones: Vec<Option<&String>> = vec![None; names.len()];
        for (zone, nodes) in &self.zone {
            if !is_name(zone) {
                return error(format!(
                    "\"{zone}\" is no name; use a letter, and then letters, digits, - and _"
                ));
            }
            for word in nodes.split(',').map(str::trim) {
                let is_meant = |name: &String| name == word || address_of(name).is_some_and(|it| it == word);
                if !names.iter().any(is_meant) {
                    return error(format!("there is no node \"{word}\"; the nodes are {}", listed(&names)));
                }
                for (name, place) in names.iter().zip(&mut zones).filter(|(name, _)| is_meant(name)) {
                    if let Some(other) = place.replace(zone).filter(|other| *other != zone) {
                        return error(format!("{name} is in both {other} and {zone}; keep one"));
                    }
                }
            }
        }

        let missing = Vec::from_iter(
            names.iter().zip(&zones).filter(|(_, zone)| zone.is_none()).map(|it| it.0.clone()),
        );
        if !missing.is_empty() {
            return error(format!("every node needs a zone; add {}", listed(&missing)));
        }
        cluster.zones = None;
        for (name, zone) in names.iter().zip(zones.into_iter().flatten()) {
            cluster.set_zone(name, zone.clone());
        }
        Ok(())
    }
}

fn listed(names: &[String]) -> String {
    let mut words = Vec::from_iter(names.iter().take(NODES_LISTED).cloned());
    words.extend((names.len() > NODES_LISTED).then(|| format!("{} more", names.len() - NODES_LISTED)));
    enumerated(&words, "and")
}
