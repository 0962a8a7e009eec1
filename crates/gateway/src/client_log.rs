//! The connections and error replies of real clients, as lines for the story and as counts.

use std::collections::VecDeque;

use rcsim::Received;
use rcsim_observe::Place;
use rcsim_protocol::{Command, Reply};
use rcsim_report::{Interest, StoryLine, Symbol};

use crate::activity::NodeActivity;
use crate::gateway::CLIENTS_NAME;

/// The number of lines that are kept; the oldest go first.
const MAX_LINES: usize = 10_000;
/// A line counts as a repetition of one of this many earlier lines, if at most this time lies between them.
const RECENT_LINES: usize = 32;
const AGAIN_NS: u64 = 1_000_000_000;

/// The connections of all real clients since the last reset, and the lines about them.
#[derive(Debug, Default)]
pub(crate) struct ClientLog {
    /// Indexed by the number of the simulated connection.
    connections: Vec<LoggedConnection>,
    lines: VecDeque<StoryLine>,
    /// Indexed by place.
    activity: Vec<NodeActivity>,
}

#[derive(Clone, Debug, Default)]
struct LoggedConnection {
    /// The place of its node, whose name is in [`ClientLog::activity`].
    place: u32,
    /// The replies and messages that were passed on to the client.
    replies: u64,
    /// The client has closed its side while it waited. Later replies are not counted, because it has most likely timed out.
    has_left: bool,
}

impl ClientLog {
    /// Notes that a client has dialled a node.
    pub(crate) fn add_connection(&mut self, connection: u32, place: Place, node: &str) {
        let index = connection as usize;
        self.connections.resize(self.connections.len().max(index + 1), LoggedConnection::default());
        self.connections[index].place = place.0;
        self.activity.resize(self.activity.len().max(place.index() + 1), NodeActivity::default());
        node.clone_into(&mut self.activity[place.index()].node);
        self.activity[place.index()].connections += 1;
    }

    /// Notes the commands that a client has sent to its node.
    pub(crate) fn note_commands(&mut self, connection: u32, commands: &[Command]) {
        let place = self.place_of(connection);
        self.activity[place.index()].count_commands(commands);
    }

    /// Notes that a fault has lost a reply.
    pub(crate) fn note_lost_reply(&mut self, connection: u32) {
        let place = self.place_of(connection);
        self.activity[place.index()].lost_replies += 1;
    }

    /// The counts for a node, without its name and its open connections.
    pub(crate) fn activity(&self, place: Place) -> NodeActivity {
        self.activity.get(place.index()).cloned().unwrap_or_default()
    }

    /// The node that a connection of a real client leads to.
    pub(crate) fn place_of(&self, connection: u32) -> Place {
        Place(self.connections[connection as usize].place)
    }

    /// Notes that a client has closed its side of a connection before all replies had arrived.
    pub(crate) fn note_left(&mut self, connection: u32) {
        self.connections.get_mut(connection as usize).into_iter().for_each(|it| it.has_left = true);
    }

    /// The name of the node that a connection leads to.
    pub(crate) fn node_of(&self, connection: u32) -> &str {
        &self.activity[self.place_of(connection).index()].node
    }

    /// The number of replies and messages that the client has got on a connection.
    pub(crate) fn reply_count(&self, connection: u32) -> u64 {
        self.connections.get(connection as usize).map_or(0, |it| it.replies)
    }

    /// Notes what is passed on to a client.
    pub(crate) fn note(&mut self, received: &Received, at_ns: u64) {
        let Some(LoggedConnection { place, replies, has_left }) =
            self.connections.get_mut(received.connection() as usize)
        else {
            return;
        };
        *replies += u64::from(matches!(received, Received::Reply(..)) && !*has_left);
        let activity = &mut self.activity[*place as usize];
        if let Received::Reply(_, Reply::Error(text)) = received {
            activity.count_error(text);
        }
        let node = &activity.node;
        let mut is_redirection = false;
        let (symbol, what, why) = match received {
            Received::Opened(_) => (Symbol::Rest, format!("connect to {node}"), String::new()),
            Received::Refused(_) => (Symbol::Down, format!("cannot connect to {node}"), String::new()),
            Received::Closed(_) => (Symbol::Down, format!("lose a connection to {node}"), String::new()),
            // Libraries try optional CLIENT subcommands on every connection, and ignore the error.
            Received::Reply(_, Reply::Error(text)) if !text.ends_with("Try CLIENT HELP.") => {
                let (code, rest) = text.split_once(' ').unwrap_or((text, ""));
                is_redirection = matches!(code, "MOVED" | "ASK");
                (Symbol::Down, format!("get the error {code} from {node}"), rest.to_owned())
            }
            Received::Reply(..) => return,
        };
        self.add(client_line(at_ns, symbol, what, why), is_redirection);
    }

    /// Adds a line, or counts it as a repetition.
    pub(crate) fn add_line(&mut self, line: StoryLine) {
        self.add(line, false);
    }

    /// Redirections that differ only in their slot are repetitions too.
    fn add(&mut self, line: StoryLine, is_redirection: bool) {
        let is_same = |other: &&mut StoryLine| {
            other.sentence.rest == line.sentence.rest
                && (is_redirection || other.sentence.why == line.sentence.why)
                && other.last_ns + AGAIN_NS >= line.at_ns
        };
        if let Some(earlier) = self.lines.iter_mut().rev().take(RECENT_LINES).find(is_same) {
            (earlier.again, earlier.last_ns) = (earlier.again + 1, line.at_ns);
            return;
        }
        if self.lines.len() == MAX_LINES {
            self.lines.pop_front();
        }
        self.lines.push_back(line);
    }

    /// The lines, in order of time.
    pub(crate) fn lines(&self) -> impl Iterator<Item = StoryLine> {
        self.lines.iter().cloned()
    }
}

/// A line of the story about the real clients. `what` begins with a verb in the plural.
pub(crate) fn client_line(at_ns: u64, symbol: Symbol, what: String, why: String) -> StoryLine {
    let sentence = rcsim_report::sentence::say(symbol, Interest::Story, "", what, why);
    StoryLine { at_ns, last_ns: at_ns, who: vec![CLIENTS_NAME.to_owned()], sentence, again: 0 }
}
