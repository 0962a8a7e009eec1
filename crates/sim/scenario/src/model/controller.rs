//! The programs that look after a cluster: those of background `exec` entries, and the function of a Rust test.

use std::any::Any;
use std::fmt;
use std::sync::Arc;

use super::{Action, Entry, Scenario, Span, When};

/// A controller that is a function of a Rust test. The world knows its type.
#[derive(Clone)]
pub struct OwnController(pub Arc<dyn Any + Send + Sync>);

impl OwnController {
    /// The name of its host, and the ID of the entry that starts it.
    pub const NAME: &str = "controller";
}

impl fmt::Debug for OwnController {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("OwnController")
    }
}

impl PartialEq for OwnController {
    fn eq(&self, other: &OwnController) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl Eq for OwnController {}

impl Entry {
    /// The host of its program, if that runs in the background and may therefore be a controller.
    pub fn controller_host(&self) -> Option<&str> {
        match &self.action {
            Action::Exec { terminal, is_background: true, .. } => Some(terminal),
            _ => None,
        }
    }
}

impl Scenario {
    /// Starts this controller at time 0. Like a program, it has a timeline entry, so that faults and reports can name it.
    pub fn set_controller(&mut self, controller: OwnController) {
        let name = || OwnController::NAME.to_owned();
        let action = Action::Exec {
            words: vec![name()],
            terminal: name(),
            variables: Vec::new(),
            exit: 0,
            prints: Vec::new(),
            is_background: true,
            is_persistent: false,
        };
        self.timeline.retain(|entry| entry.id != OwnController::NAME);
        self.timeline.insert(0, Entry::new(name(), When::At(Span::ZERO), action));
        self.controller = Some(controller);
    }

    /// The function that this entry starts in place of a program.
    pub fn controller_of(&self, entry: &Entry) -> Option<&OwnController> {
        if entry.id == OwnController::NAME { self.controller.as_ref() } else { None }
    }

    /// The hosts of its controllers.
    pub fn controller_hosts(&self) -> Vec<String> {
        self.timeline.iter().filter_map(Entry::controller_host).map(str::to_owned).collect()
    }

    /// Takes the code of a Rust test from the scenario that this one was written from, because no file has it.
    pub fn with_code_of(self, original: &Scenario) -> Scenario {
        Scenario {
            election_hooks: original.election_hooks.clone(),
            controller: original.controller.clone(),
            ..self
        }
    }
}
