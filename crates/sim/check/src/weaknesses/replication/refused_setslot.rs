//! Why a Valkey replica refuses a CLUSTER SETSLOT from its master (S28).

use rcsim_observe::{Event, NodeView, Place, Record};
use rcsim_protocol::{NodeFlags, NodeIx};

use crate::facts::past_events::is_end;
use crate::facts::time_limits::SECOND_NS;
use crate::weaknesses::detector::{Mark, Scene, Violation};

/// A Valkey replica checks the node that a replicated SETSLOT names against its own table. That table may lag its
/// master's, or be newer than the command.
pub(super) fn unknown_migration_partner(violation: &Violation, scene: Scene<'_>) -> Option<Mark> {
    let record = violation.detail::<Record>()?;
    let Event::ReplicationError { master, command, error, .. } = &record.event else { return None };
    let replica = scene.world.node(record.place?)?;
    let (source, master) = scene.find_running((*master)?)?;
    let has_flag = |view: &dyn NodeView, node, flag| view.peer(node).is_some_and(|peer| peer.flags.any(flag));
    let is_refused = |node: NodeIx| match error.rsplit_once(" node ") {
        // This error names no node.
        Some((_, "is not a master")) => has_flag(replica, node, NodeFlags::SLAVE),
        Some((_, id)) => {
            id == scene.world.id(node).to_string()
                && !has_flag(replica, node, NodeFlags::MASTER | NodeFlags::SLAVE)
        }
        None => false,
    };
    let masters = master.table().into_iter().filter(|node| has_flag(master, *node, NodeFlags::MASTER));
    let sent_ns = earliest_sending_ns(record, source, scene)?;
    let demoted = scene.records_since(source, sent_ns).filter_map(|it| match it.event {
        Event::RoleSeen { node, is_master: false, was_master: true, .. } => Some(node),
        _ => None,
    });
    (command.eq_ignore_ascii_case("cluster|setslot") && masters.chain(demoted).any(is_refused))
        .then(|| Mark::of(record))
}

/// The earliest time at which a master can have sent the command of a replica's error. A link that is up is assumed to lag
/// by at most `repl-timeout`. A new link also brings what the replica has missed, but nothing from before its snapshot.
fn earliest_sending_ns(error: &Record, master: Place, scene: Scene<'_>) -> Option<u64> {
    let replica = error.place?;
    let lag_ns = SECOND_NS.saturating_mul(scene.world.node(replica)?.settings().repl_timeout.unsigned_abs());
    let has_new_link = scene
        .records_since(replica, error.at_ns.saturating_sub(lag_ns))
        .any(|it| matches!(it.event, Event::ReplicationUp { .. }));
    let is_loss = |event: &Event| is_end(event) || matches!(event, Event::ReplicationDown { .. });
    let linked_ns =
        if has_new_link { scene.newest(replica, is_loss).map_or(0, |it| it.at_ns) } else { error.at_ns };
    let snapshot = scene.records(replica).find_map(|sync| {
        let Event::ReplicationUp { full: true, offset, .. } = sync.event else { return None };
        scene.records_until(master, sync.at_ns).find(|it| it.event == Event::FullResync { offset })
    });
    Some(linked_ns.saturating_sub(lag_ns).max(snapshot.map_or(0, |it| it.at_ns)))
}

#[cfg(test)]
mod tests {
    use crate::testing::*;

    #[test]
    fn a_refused_setslot_is_exempt_only_for_the_master_that_the_replica_lacks() {
        let unknown = |number| format!("ERR Unknown node {}", FakeWorld::new(1, 0).id(node(number)));
        let no_master = || "ERR Target node is not a master".to_owned();
        // The flags with which the replica knows the third master, if it does.
        for (flags, error, count) in [
            (None, unknown(2), 1),
            (None, unknown(1), 0),
            (None, no_master(), 0),
            (None, "syntax error".to_owned(), 0),
            (Some(NodeFlags::SLAVE), no_master(), 1),
            (Some(NodeFlags::SLAVE), unknown(2), 0),
            (Some(NodeFlags::MASTER), no_master(), 0),
        ] {
            let mut bench = CheckBench::new(3, 3);
            let view = &mut bench.world.places[3].node;
            match flags {
                Some(flags) => view.peer_mut(node(2)).flags = flags,
                None => _ = view.peers.remove(&node(2)),
            }
            let master = Some(node(0));
            let command = "cluster|setslot".into();
            bench.event(
                3,
                Event::ReplicationError { master, command, slot: None, error: error.as_str().into() },
            );
            assert_eq!(
                (bench.exempted("S28").len(), bench.known("S28").len()),
                (count, 1 - count),
                "{error}"
            );
        }
    }

    #[test]
    fn a_demotion_exempts_a_refused_setslot_only_if_the_command_can_be_older() {
        fn is_exempt(history: &str, text: &str) -> bool {
            let mut bench = CheckBench::new(3, 3);
            bench.world.places[3].node.settings.repl_timeout = 5;
            for step in history.split(' ') {
                bench.advance(MS);
                match step {
                    "demotion" | "demotion-unseen-by-replica" => {
                        for place in [0, 3] {
                            let view = &mut bench.world.places[place as usize].node;
                            view.lead(node(5));
                            if place == 0 || step == "demotion" {
                                view.follow(node(2), node(5));
                                bench.event(place, role_seen(2, Some(5)));
                            }
                        }
                    }
                    "snapshot" => bench.event(0, Event::FullResync { offset: Offset(1) }),
                    "other-snapshot" => bench.event(0, Event::FullResync { offset: Offset(2) }),
                    "load" => bench.event(3, full_sync(0, 1)),
                    "cut" => bench.event(3, Event::ReplicationDown { why: ReplicationDown::Lost }),
                    "resync" => {
                        bench.event(
                            3,
                            Event::ReplicationUp { master: node(0), full: false, offset: Offset(1) },
                        );
                    }
                    "wait" => bench.advance(6 * SECOND),
                    _ => panic!("unknown step {step}"),
                }
            }
            let master = Some(node(0));
            let command = "cluster|setslot".into();
            bench.event(3, Event::ReplicationError { master, command, slot: None, error: text.into() });
            assert_eq!(bench.exempted("S28").len() + bench.known("S28").len(), 1, "{history}");
            bench.known("S28").is_empty()
        }
        for (history, expected) in [
            ("demotion", true),
            ("demotion-unseen-by-replica", false),
            ("demotion wait", false),
            ("snapshot demotion other-snapshot wait load", true),
            ("snapshot demotion load wait", false),
            ("demotion snapshot load", false),
            ("cut demotion wait resync", true),
            ("demotion wait cut resync", false),
        ] {
            assert_eq!(is_exempt(history, "Target node is not a master"), expected, "{history}");
        }
        assert!(!is_exempt("demotion", "syntax error"));
    }
}
