//! CLIENT SETINFO and CLIENT CAPA of later versions. Their values only appear in CLIENT LIST and CLIENT INFO.
//!
//! Rules: DV-75. Texts were compared with running servers.

use rcsim_protocol::{Command, Reply};

use crate::input::ConnectionId;
use crate::server::Server;
use crate::text::arguments::{argument_for_error, text, word};

/// The values that a client has set with CLIENT SETINFO and CLIENT CAPA.
#[derive(Clone, Debug, Default)]
pub(crate) struct LibraryInfo {
    /// `lib-name` and `lib-ver`.
    pub(crate) library: [String; 2],
    /// CLIENT CAPA redirect: the client can follow the redirections of a standalone server.
    pub(crate) follows: bool,
}

impl Server {
    pub(crate) fn client_setinfo(&mut self, connection: ConnectionId, command: &Command) -> Option<Reply> {
        let session = self.clients.session_mut(connection)?;
        let option = argument_for_error(command, 2);
        let Some(index) = ["lib-name", "lib-ver"].iter().position(|known| command.is(2, known)) else {
            return Some(Reply::err(format_args!("Unrecognized option '{option}'")));
        };
        if !word(command, 3).iter().all(|letter| (b'!'..=b'~').contains(letter)) {
            let text = format!("{option} cannot contain spaces, newlines or special characters.");
            return Some(Reply::err(text));
        }
        session.claims.library[index] = text(command, 3);
        Some(Reply::ok())
    }

    /// CLIENT CAPA: unknown capabilities are ignored.
    pub(crate) fn client_capa(&mut self, connection: ConnectionId, command: &Command) -> Option<Reply> {
        let claims = &mut self.clients.session_mut(connection)?.claims;
        claims.follows |= (2..command.len()).any(|index| command.is(index, "redirect"));
        Some(Reply::ok())
    }
}
