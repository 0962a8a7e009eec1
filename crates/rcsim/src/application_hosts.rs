//! The hosts of applications: code of the test that talks to the nodes over byte streams. `rcsim-tokio` is built on them.

use rcsim_scenario::{Span, Target};
use rcsim_world::{ApplicationHost, ApplicationsHandle, HostEvent, StreamId};

use crate::Simulation;

/// A host cannot have this name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "a host cannot be named {name:?}: use a word such as \"worker-1\" that is no node, no client and no target like \"all\""
)]
pub struct HostNameError {
    name: String,
}

#[doc(hidden)]
impl Simulation {
    /// Starts an application on the host with this name, or starts it again. Faults can name the host, and the summary
    /// lists it among the clients, with its lost writes and failed requests. A partition that is already active does not
    /// apply to a new host, unless the scenario has it among its `hosts`.
    ///
    /// ```
    /// use rcsim::{HostEvent, prelude::*};
    ///
    /// let mut cluster = Simulation::builder().build()?;
    /// let shop = cluster.add_host("shop")?;
    /// let stream = cluster.host_connect(shop, "n1", 6379);
    /// cluster.host_write(shop, stream, b"PING\r\n");
    /// cluster.run_for(Span::from_millis(50));
    /// let pong = HostEvent::Data(stream, b"+PONG\r\n".to_vec());
    /// assert_eq!(cluster.take_host_events().pop(), Some((shop, pong)));
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// A scenario could not refer to a host of this name.
    pub fn add_host(&mut self, name: &str) -> Result<ApplicationHost, HostNameError> {
        let is_client = self.run.world().scenario().clients.iter().any(|client| client.name == name);
        let is_word = rcsim_scenario::is_name(name)
            && matches!(rcsim_scenario::parse_target(name), Some(Target::Node(_)));
        if !is_word || is_client || self.place(name).is_ok() {
            return Err(HostNameError { name: name.to_owned() });
        }
        Ok(self.with_hosts(|hosts| hosts.start(name)))
    }

    /// Starts to connect to the name or the IP address of a node. [`HostEvent::Connected`] or [`HostEvent::Failed`] follows.
    pub fn host_connect(&mut self, host: ApplicationHost, to: &str, port: u16) -> StreamId {
        self.with_hosts(|hosts| hosts.connect(host, to, port))
    }

    /// Writes RESP in pieces of any size. Bytes wait until the connection is established, and are dropped if it has ended.
    pub fn host_write(&mut self, host: ApplicationHost, stream: StreamId, bytes: &[u8]) {
        self.with_hosts(|hosts| hosts.write(host, stream, bytes));
    }

    /// Gives a new connection the buffers of Linux, and returns the room for writes in bytes. The caller counts that
    /// down until the next `HostEvent::Writable`, and reports what the application reads with [`Self::host_read`].
    pub fn host_limit_buffers(&mut self, host: ApplicationHost, stream: StreamId) -> u64 {
        self.with_hosts(|hosts| hosts.limit_buffers(host, stream))
    }

    /// Notes that the application has read bytes from such a connection. Unread replies fill the node's output buffer.
    pub fn host_read(&mut self, host: ApplicationHost, stream: StreamId, bytes: u64) {
        self.with_hosts(|hosts| hosts.note_read(host, stream, bytes));
    }

    /// Half-closes a connection. The node sends the replies that are ready, and then closes its side.
    pub fn host_shut_down(&mut self, host: ApplicationHost, stream: StreamId) {
        self.with_hosts(|hosts| hosts.shut_down_writing(host, stream));
    }

    /// Closes a connection. Its overdue requests count as failed.
    pub fn host_close(&mut self, host: ApplicationHost, stream: StreamId) {
        self.with_hosts(|hosts| hosts.close(host, stream));
    }

    /// Closes all connections of an application that has ended by itself. No `restart` starts it again.
    pub fn host_exit(&mut self, host: ApplicationHost) {
        self.with_hosts(|hosts| hosts.exit(host));
    }

    /// Adds a line of the application to the story, and to the fingerprint.
    pub fn host_note(&mut self, host: ApplicationHost, text: &str) {
        self.with_hosts(|hosts| hosts.add_note(host, text));
    }

    /// The events of all hosts since the last call, in order.
    pub fn take_host_events(&mut self) -> Vec<(ApplicationHost, HostEvent)> {
        self.with_hosts(|hosts| hosts.take_events())
    }

    /// Lets time pass until a host has an event, but no longer than `limit`. Returns whether one has.
    pub fn run_until_host_event(&mut self, limit: impl Into<Span>) -> bool {
        let end_ns = self.run.now_ns().saturating_add(limit.into().as_nanos());
        !self.advance(end_ns, &mut |run| run.world().applications().has_events())
    }

    /// For `rcsim-tokio`: the Unix time in ms that a host's clock shows at virtual time 0.
    #[doc(hidden)]
    pub fn start_unix_ms(&self) -> i64 {
        self.run.world().start_unix_ms()
    }

    fn with_hosts<T>(&mut self, call: impl FnOnce(&mut ApplicationsHandle<'_>) -> T) -> T {
        self.run.act(|world, schedule| call(&mut world.application_hosts(schedule)))
    }
}
