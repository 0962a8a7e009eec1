//! A run behind a trait object, so that the code that clones and drops it is compiled here alone.
//!
//! Derived `Clone` and drop code is compiled anew in each crate that uses it, and that of a run covers the whole model.
//! Without the box, every crate that owns a [`Simulation`](crate::Simulation) would pay for it, a user's tests included.

use std::ops::{Deref, DerefMut};

use rcsim_runner::JudgedRun;

pub(crate) struct BoxedRun(Box<dyn Run>);

trait Run: Send {
    fn get(&self) -> &JudgedRun;
    fn get_mut(&mut self) -> &mut JudgedRun;
    fn fork(&self) -> BoxedRun;
}

impl BoxedRun {
    /// Not inlined, because the caller would then compile the methods of the trait object.
    #[inline(never)]
    pub(crate) fn new(run: JudgedRun) -> BoxedRun {
        BoxedRun(Box::new(run))
    }
}

impl Run for JudgedRun {
    fn get(&self) -> &JudgedRun {
        self
    }

    fn get_mut(&mut self) -> &mut JudgedRun {
        self
    }

    fn fork(&self) -> BoxedRun {
        BoxedRun::new(self.clone())
    }
}

impl Clone for BoxedRun {
    fn clone(&self) -> BoxedRun {
        self.0.fork()
    }
}

impl Deref for BoxedRun {
    type Target = JudgedRun;

    fn deref(&self) -> &JudgedRun {
        self.0.get()
    }
}

impl DerefMut for BoxedRun {
    fn deref_mut(&mut self) -> &mut JudgedRun {
        self.0.get_mut()
    }
}
