//! The table of client sessions. A command looks up its own session many times, so the last position is cached.

use super::Session;
use crate::input::ConnectionId;

/// All client sessions, by connection ID.
#[derive(Clone, Debug, Default)]
pub(super) struct Sessions {
    /// The connection IDs, sorted. A new connection usually has the highest ID.
    connections: Vec<ConnectionId>,
    /// The sessions, in the order of `connections`. They are boxed because they are large, and shift when a client
    /// leaves.
    #[expect(clippy::vec_box, reason = "only the pointers are to move")]
    sessions: Vec<Box<Session>>,
    /// The index of the last mutable lookup; only a hint, because entries shift.
    last: usize,
}

impl Sessions {
    pub(super) fn len(&self) -> usize {
        self.sessions.len()
    }

    /// Iterates over all sessions, in order of connection ID.
    pub(super) fn iter(&self) -> impl Iterator<Item = (&ConnectionId, &Session)> {
        self.connections.iter().zip(self.sessions.iter().map(Box::as_ref))
    }

    #[inline]
    pub(super) fn get(&self, connection: &ConnectionId) -> Option<&Session> {
        self.sessions.get(self.find_index(connection).ok()?).map(Box::as_ref)
    }

    #[inline]
    pub(super) fn get_mut(&mut self, connection: &ConnectionId) -> Option<&mut Session> {
        self.last = self.find_index(connection).ok()?;
        self.sessions.get_mut(self.last).map(Box::as_mut)
    }

    pub(super) fn insert(&mut self, connection: ConnectionId, session: Session) {
        match self.find_index(&connection) {
            Ok(place) => *self.sessions[place] = session,
            Err(place) => {
                self.connections.insert(place, connection);
                self.sessions.insert(place, Box::new(session));
            }
        }
    }

    pub(super) fn remove(&mut self, connection: &ConnectionId) {
        if let Ok(place) = self.find_index(connection) {
            self.connections.remove(place);
            self.sessions.remove(place);
        }
    }

    /// Returns the index of a connection's session, or `Err` with the index at which to insert it.
    #[inline]
    fn find_index(&self, connection: &ConnectionId) -> Result<usize, usize> {
        if self.connections.get(self.last) == Some(connection) {
            Ok(self.last)
        } else {
            self.binary_search_index(connection)
        }
    }

    #[inline(never)]
    fn binary_search_index(&self, connection: &ConnectionId) -> Result<usize, usize> {
        self.connections.binary_search(connection)
    }

    pub(super) fn assert_bookkeeping(&self) {
        assert_eq!(self.connections.len(), self.sessions.len(), "the number of sessions");
        assert!(self.connections.is_sorted_by(|one, next| one < next), "the order of {:?}", self.connections);
    }
}
