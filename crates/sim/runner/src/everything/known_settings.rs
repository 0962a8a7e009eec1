//! Leaves the drawn settings out that a binary does not know. Its version does not tell: a build between two releases
//! has only some of the later one's settings.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use rcsim_engine::Nanos;
use rcsim_scenario::Scenario;
use rcsim_world::{Binary, ServerError, Servers};

use crate::run::check_servers;

type Setting = (String, String);

/// How a server refuses an unknown name or choice. Any other failure may be a bug, which the run must show.
const REFUSALS: [&str; 2] = ["Bad directive", "must be one of"];

/// Removes such settings from a plan, except those of its template, which the user has chosen.
pub(crate) fn drop_unknown_settings(plan: &mut Scenario, template: &Scenario, binary: &Arc<dyn Binary>) {
    static BY_HASH: Mutex<BTreeMap<String, BTreeMap<Setting, bool>>> = Mutex::new(BTreeMap::new());
    let mut by_hash = BY_HASH.lock().unwrap_or_else(PoisonError::into_inner);
    let known = by_hash.entry(binary.identity().sha256.clone()).or_default();
    let settings = &mut plan.cluster.settings;
    let new = Vec::from_iter(settings.iter().filter(|it| !known.contains_key(*it)).cloned());
    let knows_all = new.is_empty() || knows(binary, new.clone());
    known.extend(new.into_iter().map(|it| (it.clone(), knows_all || knows(binary, vec![it]))));
    settings.retain(|it| known[it] || template.cluster.settings.iter().any(|(name, _)| *name == it.0));
}

/// Starts a process that is part of no run.
fn knows(binary: &Arc<dyn Binary>, settings: Vec<Setting>) -> bool {
    let mut scenario = Scenario::named("the known settings");
    let cluster = &mut scenario.cluster;
    (cluster.masters, cluster.replicas, cluster.formed, cluster.settings) = (1, 0, false, settings);
    cluster.set_version(rcsim_world::closest_version(&**binary));
    let servers = Servers::default().on_all_nodes(Arc::clone(binary));
    let started = rcsim_world::start_with_servers(&scenario, 1, None, &servers).and_then(|mut engine| {
        engine.run_until(Nanos(200_000_000));
        check_servers(engine.world())
    });
    let Err(ServerError::Failed { log, .. }) = started else { return true };
    !log.iter().any(|line| REFUSALS.iter().any(|refusal| line.contains(refusal)))
}
