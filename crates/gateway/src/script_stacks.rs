//! Keeps the stacks of Lua scripts that wait, so that a long script of a real client does not stall the other nodes.

use std::any::Any;
use std::cell::RefCell;
use std::sync::Weak;

use rcsim::internal::StackStore;

/// A stack with its ticket.
type Waiting = (Weak<()>, Box<dyn Any>);

thread_local! {
    /// A stack belongs to the thread that made it. A gateway that moves to another thread replays its scripts.
    static WAITING: RefCell<Vec<Waiting>> = const { RefCell::new(Vec::new()) };
}

pub(crate) const STORE: StackStore = StackStore { keep, take };

fn keep(ticket: Weak<()>, stack: Box<dyn Any>) {
    WAITING.with_borrow_mut(|waiting| {
        waiting.retain(|(ticket, _)| ticket.strong_count() > 0);
        waiting.push((ticket, stack));
    });
}

fn take(ticket: &Weak<()>) -> Option<Box<dyn Any>> {
    let found = WAITING.try_with(|waiting| {
        let mut waiting = waiting.borrow_mut();
        let index = waiting.iter().position(|(other, _)| other.ptr_eq(ticket))?;
        Some(waiting.swap_remove(index).1)
    });
    found.ok().flatten()
}
