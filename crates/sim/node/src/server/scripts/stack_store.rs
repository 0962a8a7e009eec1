//! A store outside of the simulation for the stacks of suspended scripts. See decision 019.

use std::any::Any;
use std::sync::{Arc, Weak};

use crate::server::Server;

/// Keeps the stacks of waiting scripts. A stack cannot be cloned or sent to another thread, so a node cannot own one.
/// Without a store a script is replayed after each wait, which gives the same replies but takes real time.
#[derive(Clone, Copy, Debug)]
pub struct StackStore {
    /// Keeps a stack under a ticket. The stack may be dropped once the ticket has no owner.
    pub keep: fn(Weak<()>, Box<dyn Any>),
    /// Returns the stack of a ticket, if the store still has it.
    pub take: fn(&Weak<()>) -> Option<Box<dyn Any>>,
}

impl Server {
    /// Lets long scripts wait without being replayed.
    pub(crate) fn use_stack_store(&mut self, store: StackStore) {
        self.scripts.stacks = Some(store);
    }
}

/// The key under which a script's stack is stored. A cloned ticket is empty, so the cloned script is replayed.
#[derive(Debug, Default)]
pub(super) struct StackTicket(Option<(Arc<()>, StackStore)>);

impl StackTicket {
    #[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a web page runs no scripts"))]
    pub(super) fn keep(&mut self, store: StackStore, stack: Box<dyn Any>) {
        let (ticket, _) = self.0.insert((Arc::new(()), store));
        (store.keep)(Arc::downgrade(ticket), stack);
    }

    pub(super) fn take(&mut self) -> Option<Box<dyn Any>> {
        let (ticket, store) = self.0.take()?;
        (store.take)(&Arc::downgrade(&ticket))
    }
}

impl Clone for StackTicket {
    fn clone(&self) -> StackTicket {
        StackTicket(None)
    }
}

impl Drop for StackTicket {
    fn drop(&mut self) {
        self.take();
    }
}
