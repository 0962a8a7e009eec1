//! Each story is told twice. Something is always wrong with slot 0, but the second time the events concern slot 1, and
//! must explain nothing.
//!
//! The masters are the nodes 0, 1 and 2, at the epochs 1, 2 and 3, with the replicas 3, 4 and 5. Both slots begin at node 0.

mod stray_keys;

use rcsim_observe::reason::BindCause::{
    Claim, Command, Migration, OwnerDemoted, OwnerForgotten, Promotion, Update,
};
use rcsim_observe::reason::SlotMark::{Importing, Migrating};

use crate::testing::*;

struct Story {
    bench: CheckBench,
    /// The slot of the events.
    slot: u16,
}

/// What explains the violations of an invariant, sorted, with `?` for nothing.
fn tell(version: Version, slot: u16, id: &str, events: &dyn Fn(&mut Story)) -> String {
    let mut story = Story { bench: CheckBench::of_version(3, 3, version), slot };
    story.bench.advance(20 * SECOND);
    events(&mut story);
    story.bench.world_event(Event::Healed);
    story.bench.advance(120 * SECOND);
    story.bench.finish();
    let known = story.bench.known(id).into_iter().map(|it| it.unwrap_or("?"));
    let names: std::collections::BTreeSet<&str> = known.chain(story.bench.exempted(id)).collect();
    Vec::from_iter(names).join(" ")
}

#[track_caller]
fn explains_in(version: Version, name: &str, ids: &[&str], events: &dyn Fn(&mut Story)) {
    for id in ids {
        assert_eq!([0, 1].map(|slot| tell(version, slot, id, events)), [name, "?"], "{id}");
    }
}

#[track_caller]
fn explains(name: &str, ids: &[&str], events: &dyn Fn(&mut Story)) {
    explains_in(Version::Redis70, name, ids, events);
}

/// The events leave slot 0 in a circle between the nodes 0 and 1. They explain that until a node takes the slot again.
#[track_caller]
fn explains_circle(version: Version, name: &str, events: &dyn Fn(&mut Story)) {
    let circle = |it: &mut Story| events(it.believes(0, 1));
    explains_in(version, name, &["L1", "L11", "L12"], &circle);
    let again = |it: &mut Story| {
        circle(it);
        it.moves(2, (0, 1), (2, 9), Promotion);
    };
    assert_eq!(tell(version, 0, "L11", &again), "?");
}

impl Story {
    fn view(&mut self, place: u32) -> &mut FakeNode {
        &mut self.bench.world.places[place as usize].node
    }

    /// Sets the owner of slot 0 in a view, without an event.
    fn believes(&mut self, place: u32, owner: u32) -> &mut Story {
        self.believes_of(0, place, owner)
    }

    fn believes_of(&mut self, slot: u16, place: u32, owner: u32) -> &mut Story {
        let view = self.view(place);
        let slot = Slot::new(slot).expect("a slot");
        view.peers.values_mut().for_each(|peer| _ = peer.slots.remove(slot));
        view.owners[slot.index()] =
            view.peers.get_mut(&node(owner)).map(|peer| peer.slots.insert(slot)).map(|_| node(owner));
        self
    }

    fn all_believe(&mut self, owner: u32) -> &mut Story {
        (0..6).fold(self, |story, place| story.believes(place, owner))
    }

    fn at(&mut self, place: u32, event: Event) -> &mut Story {
        self.bench.advance(MS);
        self.bench.event(place, event);
        self
    }

    /// For an event without a slot: it happens only the first time.
    fn only_once(&mut self, place: u32, event: Event, otherwise: Event) -> &mut Story {
        self.at(place, if self.slot == 0 { event } else { otherwise })
    }

    fn restarts(&mut self, place: u32) -> &mut Story {
        self.at(place, Event::Started { node: node(place), fresh: false })
    }

    /// Each owner is a node and its epoch. A packet without a higher epoch wins by the flag of SO-3.
    fn moved(&self, from: (u32, u64), to: (u32, u64), cause: BindCause) -> Event {
        slots_moved(moved_slots([self.slot]), from, to, cause, to.1 == from.1)
    }

    fn moves(&mut self, place: u32, from: (u32, u64), to: (u32, u64), cause: BindCause) -> &mut Story {
        self.at(place, self.moved(from, to, cause))
    }

    /// An ordinary migration from node 0 to node 1.
    fn migrates(&mut self) -> &mut Story {
        self.opens(1, Importing).opens(0, Migrating).closes(1, Importing, CloseCause::Given);
        self.moves(1, (0, 1), (1, 4), Command)
            .at(1, Event::ConfigSaved { fsync: false })
            .closes(0, Migrating, CloseCause::Given)
            .moves(0, (0, 1), (1, 4), Command)
    }

    fn opens(&mut self, place: u32, mark: SlotMark) -> &mut Story {
        let slot = Slot::new(self.slot).expect("a slot");
        let cause = if place < 3 { OpenCause::Command } else { OpenCause::Replicated };
        self.at(place, Event::SlotOpened { slot, mark, other: node(0), cause })
    }

    fn closes(&mut self, place: u32, mark: SlotMark, cause: CloseCause) -> &mut Story {
        let slot = Slot::new(self.slot).expect("a slot");
        self.at(place, Event::SlotClosed { slot, mark, other: node(0), cause })
    }

    fn takes_epoch(&mut self, place: u32, epoch: u64, cause: EpochCause) -> &mut Story {
        self.at(place, Event::ConfigEpochChanged { epoch: Epoch(epoch), cause })
    }

    /// The replica of a master takes over what it knows of that master's slots.
    fn fails_over(&mut self, master: u32) -> &mut Story {
        self.bench.world.take_over(master + 3, master, Epoch(9));
        self.at(master, Event::Crashed).at(master + 3, promoted(PromotionCause::Election, master, 9))
    }

    /// A node takes a slot from its owner and loses it again, without deleting the keys.
    fn borrows(&mut self, slot: u16, place: u32, owner: u32) {
        self.at(place, slots_moved(moved_slots([slot]), (owner, 9), (place, 10), Command, false));
        self.at(place, slots_moved(moved_slots([slot]), (place, 10), (owner, 11), Claim, false));
    }

    fn has_key(&mut self, place: u32) -> &mut Story {
        self.view(place).keys.insert(Slot::FIRST, 1);
        self
    }
}

#[test]
fn dv_69_no_flag_explains_the_loss_of_an_own_slot_after_the_fix() {
    let theft = |it: &mut Story| _ = it.believes(0, 1).moves(0, (0, 1), (1, 1), Claim);
    assert_eq!([Version::Redis70, Version::Redis74].map(|it| tell(it, 0, "L11", &theft)), ["SL-01", "?"]);
}

#[test]
fn so_3_a_stale_flag_steals_a_slot() {
    explains_circle(Version::Redis70, "SL-01", &|it| _ = it.moves(0, (0, 1), (1, 1), Claim));
    for (id, place) in [("S8", 2), ("S13", 0)] {
        explains("SL-01", &[id], &|it| {
            it.moves(2, (0, 1), (1, 2), Claim).slot = 0;
            it.bench.advance(MS);
            it.bench.turn(
                Some(Place(place)),
                vec![it.moved((0, 1), (1, 1), Claim), Event::KeysDropped { keys: 1 }],
            );
        });
    }
}

#[test]
fn pk_27_an_update_reverts_a_move_only_after_a_packet_without_slots() {
    let reverts = |it: &mut Story, packet: Event| {
        it.migrates().takes_epoch(0, 9, EpochCause::Bump).at(0, packet);
        it.at(2, Event::StaleClaim { sender: node(1), owner: node(0), answered: true });
        it.moves(1, (1, 4), (0, 9), Update);
    };
    let update = Event::StaleClaim { sender: node(2), owner: node(1), answered: true };
    explains_circle(Version::Redis70, "X-37", &|it| reverts(it, update.clone()));
    for id in ["L1", "L11", "L12"] {
        // The target's replica repeats the import, and is no second operator.
        let events = |it: &mut Story| reverts(it.believes(0, 1).opens(4, Importing), Event::StateOk);
        assert_eq!(tell(Version::Valkey81, 0, id, &events), "?");
    }
}

#[test]
fn dv_58_a_granted_slot_falls_back_to_its_source() {
    let events = |it: &mut Story| {
        let slots = moved_slots([it.slot]);
        let stage = SlotMigrationStage::Granted;
        it.at(
            0,
            Event::SlotMigration { mark: Migrating, other: node(1), slots, count: 1, first: it.slot, stage },
        );
        it.moves(1, (0, 1), (1, 4), Migration).moves(0, (0, 5), (1, 4), Claim);
        it.moves(1, (1, 4), (0, 5), Claim);
    };
    explains_circle(Version::Valkey90, "X-34", &events);
    let accepts = |it: &mut Story| {
        it.bench
            .world
            .everywhere(|view| [0, 1].into_iter().for_each(|it| view.set_epoch(node(it), Epoch(5))));
        events(it);
    };
    assert_eq!([Version::Valkey90, Version::Redis8].map(|it| tell(it, 0, "S8", &accepts)), ["", "?"]);
}

#[test]
fn mig_8_an_assignment_by_hand_fails() {
    explains_circle(Version::Redis70, "SL-04", &|it| _ = it.moves(0, (0, 1), (1, 2), Command));
    explains_circle(Version::Redis70, "SL-04", &|it| {
        it.moves(1, (0, 1), (1, 2), Command).moves(0, (0, 5), (1, 2), Command);
        it.moves(1, (1, 2), (0, 5), Claim);
    });
    explains_circle(Version::Redis8, "SL-04", &|it| {
        it.moves(0, (0, 1), (1, 2), Command)
            .moves(1, (0, 1), (1, 2), Command)
            .at(1, Event::Crashed)
            .restarts(1);
    });
    for end in [Event::Crashed, Event::PoweredOff] {
        explains_circle(Version::Redis8, "SL-04", &|it| {
            it.bench.world.places[1].config_unsynced = false;
            it.moves(1, (0, 1), (1, 2), Command).at(1, end.clone());
            it.moves(0, (0, 1), (1, 2), Command).restarts(1);
        });
    }
    explains("SL-04", &["L1"], &|it| {
        it.bench.world.everywhere(|view| view.set_epoch(node(0), Epoch(5)));
        it.believes(1, 1).moves(1, (0, 5), (1, 2), Command);
    });
    assert_eq!(
        tell(Version::Redis70, 0, "L11", &|it| _ = it.believes(0, 1).migrates()),
        "?",
        "a finished migration"
    );
}

#[test]
fn cl_28_only_two_masters_are_two_operators() {
    let imports = |it: &mut Story, rival| {
        _ = it.opens(rival, Importing).opens(1, Importing).moves(0, (0, 1), (1, 2), Command)
    };
    explains_circle(Version::Valkey91, "X-16", &|it| imports(it, 2));
    explains_circle(Version::Valkey91, "SL-04", &|it| imports(it, 4));
}

#[test]
fn nc_9_a_power_loss_takes_a_slot() {
    explains_circle(Version::Redis70, "X-6", &|it| {
        _ = it.only_once(0, Event::PoweredOff, Event::Crashed).restarts(0)
    });
    explains_circle(Version::Redis70, "MI-09", &|it| _ = it.migrates().at(1, Event::PoweredOff).restarts(1));
    explains("X-6", &["S7"], &|it| {
        _ = it.only_once(1, Event::PoweredOff, Event::Crashed).believes(1, 3).restarts(1)
    });
}

#[test]
fn nc_9_a_damaged_file_explains_only_the_slots_that_it_had_wrong() {
    // The file of a place gives a slot to a wrong owner. Another slot gets one at the next start, without a power loss.
    let cases =
        [("L1", 0, [1, 1]), ("L11", 0, [1, 1]), ("L12", 0, [1, 1]), ("L2", 1, [5, 5]), ("S7", 1, [3, 4])];
    for (name, version) in CheckBench::TEARS {
        for (id, place, [in_file, later]) in cases.into_iter().filter(|it| (name, it.0) != ("X-38", "S7")) {
            let events = |it: &mut Story, (damaged, other): (u16, u16)| {
                it.at(5, Event::Crashed).view(place).set_epoch(node(5), Epoch(9));
                it.view(place).state_ok = id != "L2";
                it.bench.tear(place, name);
                it.believes_of(damaged, place, in_file).restarts(place).at(place, Event::Crashed);
                (damaged != other).then(|| it.believes_of(other, place, later));
                it.restarts(place);
            };
            let told = [(0, 0), (0, 1), (1, 0)].map(|slots| tell(version, 0, id, &|it| events(it, slots)));
            let both = format!("? {name}");
            assert_eq!(told, [name, &both, &both], "{id}");
        }
    }
}

#[test]
fn dv_23_a_successor_misses_an_assignment_unless_it_had_to_get_it() {
    let events = |it: &mut Story| _ = it.believes(0, 1).believes(1, 1).migrates().fails_over(1);
    explains("MI-02", &["L11"], &events);
    assert_eq!(tell(Version::Valkey91, 0, "L11", &events), "?");
}

#[test]
fn nc_5_an_owner_vanishes_with_its_own_slots() {
    let events = |it: &mut Story| {
        it.believes(0, NOBODY).moves(0, (0, 1), (1, 2), Claim).view(2).release_slots();
        it.bench.rename(2, 9);
        it.at(2, Event::Started { node: node(9), fresh: true });
    };
    assert_eq!(tell(Version::Redis70, 0, "L11", &events), "? NC-02");
    let after_a_rival = |it: &mut Story| {
        it.believes(0, NOBODY).moves(1, (0, 1), (1, 2), Claim).moves(1, (1, 2), (0, 3), Claim);
        it.view(1).release_slots();
        it.bench.rename(0, 9);
        it.at(0, Event::Started { node: node(9), fresh: true });
    };
    assert!(tell(Version::Redis70, 0, "L11", &after_a_rival).contains("NC-02"));
}

#[test]
fn cm_13_only_its_owner_can_delete_a_slot() {
    let deletes = |it: &mut Story, place| {
        _ = it.believes(0, NOBODY).restarts(0).moves(place, (0, 1), (NOBODY, 0), Command)
    };
    explains("deleted-slot", &["L11"], &|it| deletes(it, 0));
    explains("SL-08", &["L1"], &|it| deletes(it, 0));
    assert_eq!(tell(Version::Redis70, 0, "L11", &|it| deletes(it, 2)), "?");
}

#[test]
fn el_18_a_promotion_that_nobody_heard_has_not_happened() {
    let events = |it: &mut Story| {
        it.at(0, Event::Crashed).view(3).move_slots(0, 3, Epoch(9));
        it.believes(3, 0)
            .moves(3, (0, 1), (3, 9), Promotion)
            .at(3, promoted(PromotionCause::Election, 0, 9))
            .restarts(3);
    };
    explains("unannounced-promotion", &["L11"], &events);
    let heard = |it: &mut Story| {
        events(it);
        it.moves(1, (0, 1), (3, 9), Claim);
    };
    assert_eq!(tell(Version::Redis70, 0, "L11", &heard), "?");
}

#[test]
fn pk_16_a_view_cannot_learn_an_owner() {
    let unassigns = |it: &mut Story, cause| _ = it.believes(1, NOBODY).moves(1, (0, 1), (NOBODY, 0), cause);
    let is_dead = |it: &mut Story, cause| {
        unassigns(it.at(0, Event::Crashed), cause);
        it.slot = 0;
        it.moves(2, (1, 2), (0, 3), Claim);
    };
    for (cause, name) in [(OwnerDemoted, "SL-03"), (OwnerForgotten, "HS-04")] {
        let told = [0, 1].map(|slot| tell(Version::Redis70, slot, "L1", &|it| is_dead(it, cause)));
        assert_eq!(told, [name, "silent-owner"]);
        assert_eq!(tell(Version::Redis70, 0, "L1", &|it| unassigns(it, cause)), "?", "the owner runs");
    }
    assert_eq!(
        tell(Version::Redis70, 0, "L1", &|it| is_dead(it, Claim)),
        "?",
        "the view had heard the dead owner"
    );
    explains("MI-01", &["L1", "L2"], &|it| {
        it.believes(1, NOBODY).opens(1, Importing).view(1).importing.insert(Slot::FIRST, node(0));
        it.view(1).state_ok = false;
    });
}

#[test]
fn ep_6_a_dead_owner_keeps_a_slot_at_its_rivals_epoch() {
    let kept = |it: &mut Story| {
        it.bench
            .world
            .everywhere(|view| [0, 1].into_iter().for_each(|it| view.set_epoch(node(it), Epoch(7))));
        it.believes(1, 1).takes_epoch(1, 7, EpochCause::Election).at(0, Event::Crashed);
    };
    let wins = |it: &mut Story| {
        it.at(1, repointed(0, ReconfigureCause::Command));
        it.at(1, Event::ElectionWon { epoch: Epoch(7 + u64::from(it.slot)), votes: 2, needed: 2 });
    };
    let ties = |it: &mut Story| _ = it.takes_epoch(0, 7 + u64::from(it.slot), EpochCause::Bump);
    for (name, cause) in [("X-1", &wins as &dyn Fn(&mut Story)), ("EP-01", &ties)] {
        explains(name, &["L1"], &|it| {
            cause(it.believes(0, NOBODY).restarts(0));
            kept(it);
        });
    }
}

#[test]
fn dv_8_a_demotion_explains_only_the_nodes_that_it_names() {
    explains_in(Version::Valkey90, "SL-10", &["S7"], &|it| {
        it.view(2).follow(node(0), node(3));
        it.only_once(2, role_seen(0, Some(3)), role_seen(1, Some(4)));
    });
    explains_in(Version::Redis8, "EP-09", &["S8"], &|it| {
        let demotion = role_seen(0, Some(3 + u32::from(it.slot)));
        it.bench.turn(Some(Place(2)), vec![it.moved((0, 1), (3, 9), Claim), demotion]);
    });
}

#[test]
fn pk_7_a_demotion_by_an_own_packet_explains_nothing_after_a_promotion() {
    explains_in(Version::Redis8, "SL-10", &["S7"], &|it| {
        it.at(0, role_seen(0, Some(3)));
        it.only_once(0, Event::StateOk, promoted(PromotionCause::Update, 3, 1));
        it.view(0).follow(node(0), node(3));
    });
}

#[test]
fn mig_10_one_end_of_a_migration_loses_its_mark() {
    fn half_open(it: &mut Story) -> &mut Story {
        it.view(0).migrating.insert(Slot::FIRST, node(1));
        let slot = std::mem::take(&mut it.slot);
        it.opens(1, Importing).opens(0, Migrating).slot = slot;
        it
    }
    explains("MI-09", &["L11"], &|it| {
        half_open(it)
            .only_once(1, Event::StateOk, Event::ConfigSaved { fsync: true })
            .at(1, Event::PoweredOff)
            .restarts(1);
    });
    explains("MI-01", &["L11"], &|it| _ = half_open(it).closes(1, Importing, CloseCause::Demoted));
    explains("both-marks", &["L11"], &|it| {
        let slot = Slot::new(it.slot).expect("a slot");
        half_open(it).restarts(1).view(1).migrating.insert(slot, node(2));
    });
    explains("both-marks", &["L11"], &|it| {
        _ = half_open(it).restarts(1).closes(1, Migrating, CloseCause::Given)
    });
    explains_in(Version::Valkey91, "dissolved-shard", &["L11"], &|it| {
        half_open(it).closes(1, Importing, CloseCause::Demoted).view(1).follow(node(1), node(2));
    });
    let fails_over = |it: &mut Story| _ = half_open(it).fails_over(1);
    assert_eq!(
        [Version::Redis70, Version::Valkey91].map(|it| tell(it, 0, "L11", &fails_over)),
        ["MI-01", "?"]
    );
    assert_eq!(
        tell(Version::Redis70, 0, "L11", &|it| _ = half_open(it).closes(1, Importing, CloseCause::Stable)),
        ""
    );
}

#[test]
fn bt_7_keys_that_came_back_open_a_slot() {
    let events = |it: &mut Story| {
        let slot = Slot::FIRST;
        let cause = OpenCause::KeysFound;
        it.at(1, Event::SlotOpened { slot, mark: Importing, other: node(0), cause });
        it.view(1).importing.insert(Slot::FIRST, node(0));
    };
    assert_eq!([Version::Redis70, Version::Valkey91].map(|it| tell(it, 0, "L11", &events)), ["BT-7", "?"]);
}

#[test]
fn bt_7_found_keys_explain_no_mark_that_the_same_node_has_lost() {
    let events = |it: &mut Story| {
        let slot = Slot::new(std::mem::take(&mut it.slot)).expect("a slot");
        it.opens(1, Importing).opens(0, Migrating).view(0).migrating.insert(Slot::FIRST, node(1));
        it.restarts(1).view(1).importing.insert(slot, node(0));
        it.at(1, Event::SlotOpened { slot, mark: Importing, other: node(0), cause: OpenCause::KeysFound });
    };
    assert_eq!([0, 1].map(|slot| tell(Version::Redis70, slot, "L11", &events)), ["BT-7", "? BT-7"]);
}

#[test]
fn sl_04_explains_two_claimants_that_yield_to_each_other_at_once_only_if_both_were_told_to() {
    let events = |it: &mut Story, cause: BindCause| {
        it.moves(1, (0, 1), (1, 4), Command).moves(0, (0, 1), (1, 4), Command);
        it.bench.event(1, it.moved((1, 4), (0, 1), cause));
    };
    explains_circle(Version::Redis70, "SL-04", &|it| events(it, Command));
    assert_eq!(tell(Version::Redis70, 0, "L11", &|it| events(it.believes(0, 1), Claim)), "?");
}

#[test]
fn sl_04_explains_a_slot_that_is_handed_back_to_its_old_owner_only_if_that_was_down_already() {
    let events = |it: &mut Story, dies_first: bool| {
        it.all_believe(1).believes(1, 0);
        if dies_first {
            it.bench.crash(0);
        }
        it.moves(1, (0, 1), (1, 4), Command).moves(2, (0, 1), (1, 4), Claim).moves(
            1,
            (1, 4),
            (0, 1),
            Command,
        );
        if !dies_first {
            it.bench.advance(MS);
            it.bench.crash(0);
        }
    };
    let known = |slot, dies_first| tell(Version::Redis70, slot, "L1", &|it| events(it, dies_first));
    assert_eq!(known(0, true), "SL-04");
    for known in [known(1, true), known(0, false)] {
        assert!(known.starts_with('?') && !known.contains("SL-04"), "{known}");
    }
}

#[test]
fn ep_09_explains_a_kept_owner_only_if_its_epoch_fell_below_that_of_the_claim() {
    let events = |it: &mut Story, before: u64, remembered: u64, cause: EpochCause| {
        it.all_believe(1).believes(2, 0).view(2).set_epoch(node(0), Epoch(remembered));
        it.takes_epoch(0, before, EpochCause::Collision).takes_epoch(0, 1, cause);
        it.moves(1, (0, 1), (1, 2), Promotion).moves(0, (0, 1), (1, 2), Claim);
    };
    let late = EpochCause::LateMessage;
    explains_in(Version::Redis8, "EP-09", &["L1"], &|it| events(it, 9, 9, late));
    for (before, remembered, cause) in [(1, 9, late), (9, 1, late), (9, 9, EpochCause::Update)] {
        let known = tell(Version::Redis8, 0, "L1", &|it| events(it, before, remembered, cause));
        assert_eq!(known, "?", "{before} {remembered} {cause:?}");
    }
}
