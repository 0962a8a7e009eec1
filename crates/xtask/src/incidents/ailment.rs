//! Faults that no node table shows. Each is applied to one running node, after the damage to the topology.

use rcsim_engine::Stream;
use serde_json::json;

use super::damage::Patient;
use crate::random::pick;

/// The commands that cause each fault, and whether a repair can still be carried out and its keys counted.
const AILMENTS: [(&[&str], bool); 15] = [
    (&["CONFIG SET maxmemory 1"], true),
    (&["CONFIG SET maxmemory-policy volatile-lru maxmemory 1"], true),
    (&["CONFIG SET maxmemory-policy allkeys-lru maxmemory 1"], true),
    (&["CONFIG SET min-replicas-to-write 3"], true),
    (&[FULL_DISK, "BGSAVE"], true),
    (&[FULL_DISK, "CONFIG SET stop-writes-on-bgsave-error no", "BGSAVE"], true),
    (&["CONFIG SET masteruser nobody masterauth wrong", "CLIENT KILL TYPE master"], true),
    (&["ACL SETUSER default -@write"], true),
    (&["CONFIG SET cluster-preferred-endpoint-type hostname"], true),
    (&["CONFIG SET proto-max-bulk-len 1mb"], true),
    (&["CLIENT PAUSE 3600000 WRITE"], false),
    (&["CLIENT PAUSE 3600000 ALL"], false),
    (&["CONFIG SET maxclients 1"], false),
    (&["CONFIG SET requirepass other"], false),
    (&[FROZEN], false),
];
const FULL_DISK: &str = "the disk is full";
const FROZEN: &str = "the process is stopped";

/// Applies a random fault. Returns whether a repair can be judged.
pub(super) fn afflict(patient: &mut Patient, random: &mut Stream) -> bool {
    let running = patient.running();
    if running.is_empty() {
        return true;
    }
    let node = pick(random, &running);
    let (commands, allows_repair) = pick(random, &AILMENTS);
    for command in commands {
        match *command {
            FULL_DISK => patient.act(json!({ "disk": { "node": node, "full": true } })),
            FROZEN => patient.act(json!({ "pause": node })),
            _ => {
                let reply = patient.ask(&node, command);
                patient.history += &format!("{node}: {command}: {reply}\n");
            }
        }
    }
    patient.wait_ms(1_500);
    allows_repair
}
