//! What the reply to an order can wait for.

use std::fmt;
use std::str::FromStr;

use rcsim_observe::event_names;
use rcsim_scenario::{Edge, State, nearest};

/// What a client can wait for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Goal {
    /// An event with this name happens, or has happened since the last fault.
    Event(&'static str),
    /// The cluster is in this state.
    State(State),
    /// The timeline entry with this id has ended.
    End {
        id: String,
        /// The exit status that its program must have, if it has one.
        status: i32,
        /// Whether the reply is the program's output instead of OK.
        wants_output: bool,
    },
}

impl FromStr for Goal {
    type Err = String;

    fn from_str(word: &str) -> Result<Goal, String> {
        if let (Edge::End, id) = Edge::split(word) {
            return Ok(Goal::End { id: id.to_owned(), status: 0, wants_output: true });
        }
        let word = word.to_ascii_lowercase();
        let event = || event_names().iter().find(|name| **name == word).map(|name| Goal::Event(name));
        State::from_word(&word).map(Goal::State).or_else(event).ok_or_else(|| {
            let states = State::ALL.iter().map(|(_, word)| *word);
            let known: Vec<&str> = states.chain(event_names().iter().copied()).collect();
            match nearest(&word, known) {
                Some(similar) => {
                    format!("there is no event or state \"{word}\"; did you mean \"{similar}\"?")
                }
                None => {
                    format!("there is no event or state \"{word}\"; `rcsim list events` shows the events")
                }
            }
        })
    }
}

impl fmt::Display for Goal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Goal::Event(name) => f.write_str(name),
            Goal::State(state) => f.write_str(state.word()),
            Goal::End { id, .. } => write!(f, "{}{id}", Edge::End.prefix()),
        }
    }
}

impl Goal {
    /// Its name in a sentence.
    pub(crate) fn phrase(&self) -> String {
        if let Goal::End { id, .. } = self { format!("the end of {id}") } else { self.to_string() }
    }
}
