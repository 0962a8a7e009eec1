//! The real process IDs of a server and its children, in memory that the server cannot reach.
//!
//! The ID of a forked child arrives through shared memory, so it is only a claim. It is accepted if Linux confirms that
//! the process is a child of rcsim (all forks use CLONE_PARENT) and belongs to the server's process group. An ID cannot
//! be reused before its process is reaped, and the server is reaped last, so the group's ID stays its own too.
//!
//! Signals go to single processes, never to a group.

use rcsim_preload::channel::SLOTS;

/// A number that `kill` takes for one process. With 0 it would signal a group, and with -1 everything.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ProcessId(i32);

impl ProcessId {
    pub(super) fn new(number: u32) -> Option<Self> {
        i32::try_from(number).ok().filter(|&id| id > 1).map(Self)
    }

    pub(super) fn get(self) -> i32 {
        self.0
    }
}

/// The state of a child that has not been reaped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ChildState {
    Alive,
    Exited(i32),
    Signalled(i32),
}

/// The calls that concern other processes. Tests replace them, so that a broken guard sends no signal.
pub(super) trait OperatingSystem {
    /// `None` if the process is not a child of this one.
    fn child_state(&self, id: ProcessId) -> Option<ChildState>;
    fn group_of(&self, id: ProcessId) -> Option<ProcessId>;
    fn all_processes(&self) -> Vec<ProcessId>;
    /// Sends SIGKILL to a child, and waits for its end without reaping it.
    fn kill(&mut self, id: ProcessId);
    /// Sends a child the signal that asks for the stack of its loop.
    fn interrupt(&mut self, id: ProcessId);
    fn reap(&mut self, id: ProcessId);
    /// Moves a child to a process group, and returns whether that has worked.
    fn set_group(&mut self, id: ProcessId, group: ProcessId) -> bool;
}

#[derive(Debug)]
pub(super) struct Family<S> {
    system: S,
    /// The first process, whose ID is that of the group. If `execve` replaces it, it stays unreaped until the end.
    leader: ProcessId,
    /// By slot. All are `None` once the server is reaped.
    ids: [Option<ProcessId>; SLOTS],
}

impl<S: OperatingSystem> Family<S> {
    /// `server` must be a new child that leads a process group.
    pub(super) fn new(system: S, server: ProcessId) -> Self {
        let mut ids = [None; SLOTS];
        ids[0] = Some(server);
        Self { system, leader: server, ids }
    }

    pub(super) fn group(&self) -> ProcessId {
        self.leader
    }

    /// Kills the process in a slot, and gives the slot to a new child in the same group.
    pub(super) fn replace(&mut self, slot: usize, new: ProcessId) {
        self.kill(slot);
        if let Some(old) = self.ids[slot].replace(new).filter(|&id| id != self.leader && self.is_member(id)) {
            self.system.reap(old);
        }
    }

    pub(super) fn id(&self, slot: usize) -> Option<ProcessId> {
        self.ids[slot]
    }

    /// `None` if the slot is empty, or if the program that embeds rcsim has reaped the process.
    pub(super) fn state(&self, slot: usize) -> Option<ChildState> {
        self.system.child_state(self.ids[slot]?)
    }

    /// Puts a forked child into an empty slot, and returns whether the claim was true.
    pub(super) fn adopt(&mut self, slot: usize, claim: u32) -> bool {
        let id = ProcessId::new(claim).filter(|&id| self.ids[slot].is_none() && self.is_unknown_member(id));
        self.ids[slot] = self.ids[slot].or(id);
        id.is_some()
    }

    /// Moves a forked child to the group of another family, or to a new one. `None` if the claim is false.
    pub(super) fn give_away(&mut self, claim: u32, group: Option<ProcessId>) -> Option<ProcessId> {
        let id = ProcessId::new(claim).filter(|&id| self.is_unknown_member(id))?;
        self.system.set_group(id, group.unwrap_or(id)).then_some(id)
    }

    /// Kills the process in a slot, which keeps its ID and its slot.
    pub(super) fn kill(&mut self, slot: usize) {
        // If SIGCHLD is ignored, Linux reaps children by itself, so the ID is checked once more.
        if let Some(id) = self.ids[slot].filter(|&id| self.is_member(id)) {
            self.system.kill(id);
        }
    }

    /// Asks the process in a slot for the stack of its loop.
    pub(super) fn interrupt(&mut self, slot: usize) {
        if let Some(id) = self.ids[slot].filter(|&id| self.is_member(id)) {
            self.system.interrupt(id);
        }
    }

    /// Kills and reaps the process in a slot. The server takes all adopted children with it.
    pub(super) fn remove(&mut self, slot: usize) {
        if slot == 0 {
            (1..SLOTS).for_each(|child| self.remove(child));
        }
        self.kill(slot);
        if let Some(id) = self.ids[slot].filter(|&id| self.is_member(id)) {
            self.system.reap(id);
        }
        if slot == 0 && self.ids[0] != Some(self.leader) && self.is_member(self.leader) {
            self.system.reap(self.leader);
        }
        self.ids[slot] = None;
    }

    /// Kills and reaps the children that have no slot. This looks at every process of the machine, so it is slow.
    pub(super) fn remove_strays(&mut self) {
        for id in self.system.all_processes() {
            if self.is_unknown_member(id) {
                self.system.kill(id);
                self.system.reap(id);
            }
        }
    }

    fn is_unknown_member(&self, id: ProcessId) -> bool {
        id != self.leader && !self.ids.contains(&Some(id)) && self.is_member(id)
    }

    fn is_member(&self, id: ProcessId) -> bool {
        self.ids[0].is_some()
            && (id == self.leader || self.system.group_of(id) == Some(self.leader))
            && self.system.child_state(id).is_some()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SERVER: i32 = 100;
    const CHILDREN: [i32; 2] = [101, 102];
    /// A child of rcsim in another simulation.
    const OTHER_SERVER: i32 = 200;
    /// In the server's group, but not a child of rcsim.
    const GUEST: i32 = 300;
    const STRANGER: i32 = 400;

    /// A process table that only records signals.
    struct Fake {
        /// The ID, the group, and whether the process is a child of rcsim.
        processes: Vec<(i32, i32, bool)>,
        killed: Vec<i32>,
    }

    impl OperatingSystem for Fake {
        fn child_state(&self, id: ProcessId) -> Option<ChildState> {
            // Like `waitpid`, this takes 0 and negative numbers for "any child".
            let is_child = id.0 <= 0 || self.processes.iter().any(|it| it.0 == id.0 && it.2);
            is_child.then_some(ChildState::Alive)
        }

        fn group_of(&self, id: ProcessId) -> Option<ProcessId> {
            self.processes.iter().find(|it| it.0 == id.0).map(|it| ProcessId(it.1))
        }

        fn all_processes(&self) -> Vec<ProcessId> {
            self.processes.iter().map(|it| ProcessId(it.0)).collect()
        }

        fn kill(&mut self, id: ProcessId) {
            self.killed.push(id.0);
        }

        fn interrupt(&mut self, id: ProcessId) {
            self.kill(id);
        }

        fn set_group(&mut self, id: ProcessId, group: ProcessId) -> bool {
            self.processes.iter_mut().find(|it| it.0 == id.0).map(|it| it.1 = group.0).is_some()
        }

        fn reap(&mut self, id: ProcessId) {
            self.processes.retain(|it| it.0 != id.0);
        }
    }

    fn family() -> Family<Fake> {
        let mut processes = vec![(1, 1, false), (GUEST, SERVER, false), (STRANGER, STRANGER, false)];
        processes.extend([(SERVER, SERVER, true), (OTHER_SERVER, OTHER_SERVER, true)]);
        processes.extend(CHILDREN.map(|id| (id, SERVER, true)));
        Family::new(Fake { processes, killed: Vec::new() }, ProcessId(SERVER))
    }

    #[test]
    fn no_number_that_means_several_processes_is_a_process_id() {
        assert_eq!([-1, 0, 1, -SERVER, i32::MIN].map(|id| ProcessId::new(id as u32)), [None; 5]);
    }

    #[test]
    fn a_false_claim_gets_no_slot_and_no_signal() {
        let mut family = family();
        assert!(family.adopt(1, CHILDREN[0] as u32));
        for claim in [-1, 0, 1, -SERVER, i32::MIN, SERVER, CHILDREN[0], OTHER_SERVER, GUEST, STRANGER, 999] {
            assert!(!family.adopt(2, claim as u32), "{claim}");
            assert_eq!(family.give_away(claim as u32, None), None);
            family.remove(2);
        }
        assert!(!family.adopt(0, CHILDREN[1] as u32) && !family.adopt(1, CHILDREN[1] as u32));
        family.remove(0);
        assert_eq!(family.system.killed, [CHILDREN[0], SERVER]);
    }

    #[test]
    fn an_id_that_was_reaped_and_reused_gets_no_signal() {
        let mut family = family();
        assert!(family.adopt(1, CHILDREN[0] as u32) && family.adopt(2, CHILDREN[1] as u32));
        family.remove(1);
        // Somebody else reaps the second child. Both IDs go to new servers.
        family.system.reap(ProcessId(CHILDREN[1]));
        family.system.processes.extend(CHILDREN.map(|id| (id, id, true)));
        family.interrupt(2);
        family.remove(0);
        // So does the ID of the server, which then forks.
        family.system.processes.extend([(SERVER, SERVER, true), (103, SERVER, true)]);
        assert!(!family.adopt(1, 103) && !family.adopt(0, SERVER as u32));
        family.remove_strays();
        family.remove(0);
        assert_eq!(family.system.killed, [CHILDREN[0], SERVER]);
    }

    #[test]
    fn the_search_for_strays_kills_only_children_of_the_server() {
        let mut family = family();
        family.remove_strays();
        assert_eq!(family.system.killed, CHILDREN);
    }
}
