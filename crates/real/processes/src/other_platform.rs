//! Refuses users' programs on a platform that has no simulated kernel.

use std::sync::Arc;

use rcsim_process_api::{BinaryError, BinaryProcess, Dependency, Invocation, Launcher, OutputWatcher};

const CAUSE: &str =
    "programs run in virtual time only with a build of rcsim for Linux on x86-64 or arm64 with glibc";

#[derive(Debug, Default)]
pub(crate) struct Programs;

impl Launcher for Programs {
    fn start(&self, _: Invocation) -> Result<Box<dyn BinaryProcess>, BinaryError> {
        Err(crate::needs_serve(CAUSE))
    }

    fn with_branches(&self) -> Arc<dyn Launcher> {
        Arc::new(Programs)
    }

    fn with_watcher(&self, _: OutputWatcher) -> Arc<dyn Launcher> {
        Arc::new(Programs)
    }

    fn with_reporters(&self, _: rcsim_process_api::Reporters) -> Arc<dyn Launcher> {
        Arc::new(Programs)
    }

    fn dependencies(&self) -> Vec<Dependency> {
        Vec::new()
    }

    fn digest(&self, _: &Dependency) -> u64 {
        0
    }
}

pub(crate) fn check(_: &[String]) -> Result<(), BinaryError> {
    Err(crate::needs_serve(CAUSE))
}
