//! The applications as other crates see them: a Rust test drives their hosts, and the runner reads their results.

use std::mem::take;

use rcsim_observe::Receipt;

use super::application::{Application, Tally};
use super::{ProgramFacts, Terminal, Terminals};
use crate::host::Hosts;
use crate::io::{ApplicationHost, HostEvent, Io, StreamId};
use crate::timeline::ClusterContext;

/// The borrowed hosts of applications. Calls for a connection or an application that has ended do nothing.
pub struct ApplicationsHandle<'a> {
    pub(crate) terminals: &'a mut Terminals,
    pub(crate) cx: ClusterContext<'a>,
}

impl ApplicationsHandle<'_> {
    /// Starts an application on the host with this name, and declares that host in the scenario.
    pub fn start(&mut self, name: &str) -> ApplicationHost {
        let index = self.terminals.find_or_add_terminal(name, self.cx.io);
        self.cx.io.scenario.add_host(name);
        self.terminals[index].start_application(&mut self.cx);
        ApplicationHost(index)
    }

    /// Starts to connect to the name or the IP address of a node.
    pub fn connect(&mut self, host: ApplicationHost, to: &str, port: u16) -> StreamId {
        self.call(host, |application, cx| application.connect(to, port, cx))
    }

    /// Writes bytes to a connection.
    pub fn write(&mut self, host: ApplicationHost, stream: StreamId, bytes: &[u8]) {
        self.call(host, |application, cx| application.write(stream, bytes, cx));
    }

    /// Limits the buffers of a new connection, and returns the room for writes in bytes.
    pub fn limit_buffers(&mut self, host: ApplicationHost, stream: StreamId) -> u64 {
        self.call(host, |application, _| application.limit_buffers(stream));
        crate::io::SEND_BUFFER
    }

    /// Notes that the application has read bytes from such a connection.
    pub fn note_read(&mut self, host: ApplicationHost, stream: StreamId, bytes: u64) {
        self.call(host, |application, cx| application.note_read(stream, bytes, cx));
    }

    /// Half-closes a connection.
    pub fn shut_down_writing(&mut self, host: ApplicationHost, stream: StreamId) {
        self.call(host, |application, cx| application.shut_down_writing(stream, cx));
    }

    /// Closes a connection.
    pub fn close(&mut self, host: ApplicationHost, stream: StreamId) {
        self.call(host, |application, cx| application.close(stream, false, cx));
    }

    /// Notes that an application has ended by itself.
    pub fn exit(&mut self, host: ApplicationHost) {
        self.call(host, Application::exit);
    }

    /// Adds a line to the story.
    pub fn add_note(&mut self, host: ApplicationHost, text: &str) {
        self.call(host, |application, cx| application.add_note(text, cx));
    }

    /// Takes the events since the last call, in order.
    pub fn take_events(&mut self) -> Vec<(ApplicationHost, HostEvent)> {
        take(&mut self.cx.io.journal.host_events)
    }

    /// Takes the replies that have reached applications since the last call, in order.
    pub fn take_receipts(&mut self) -> Vec<Receipt> {
        take(&mut self.cx.io.journal.receipts)
    }

    fn call<T>(
        &mut self,
        host: ApplicationHost,
        call: impl FnOnce(&mut Application, &mut ClusterContext<'_>) -> T,
    ) -> T {
        self.terminals[host.0]
            .with_application(&mut self.cx, call)
            .expect("the host is one of this simulation")
    }
}

/// The applications of a run, as they are now.
#[derive(Clone, Copy, Debug)]
pub struct ApplicationsView<'a> {
    pub(crate) terminals: &'a Terminals,
    pub(crate) hosts: &'a Hosts,
    pub(crate) io: &'a Io,
}

impl<'a> ApplicationsView<'a> {
    /// Whether no application has started.
    pub fn is_empty(self) -> bool {
        self.io.directory.applications().is_empty()
    }

    /// Whether [`ApplicationsHandle::take_events`] would return any.
    #[inline]
    pub fn has_events(self) -> bool {
        !self.io.journal.host_events.is_empty()
    }

    /// Whether a terminal has this name, whatever runs there.
    pub fn is_terminal(self, name: &str) -> bool {
        self.terminals.terminals.iter().any(|terminal| self.io.directory.name(terminal.host()) == name)
    }

    /// Whether the writes of real clients, of applications or of a test's own clients are followed.
    pub fn are_writes_followed(self) -> bool {
        self.io.directory.host_of_real_clients().is_some()
            || self.io.directory.has_own_clients()
            || !self.is_empty()
    }

    /// The state of each, in the order of their first start. None is marked as having met a fault.
    pub fn describe(self) -> Vec<rcsim_observe::Application> {
        let describe = |terminal: &Terminal| {
            let mut described = terminal.application()?.describe(self.io);
            described.discarded_files = terminal.discarded_files();
            described.files_read = terminal.files_read();
            described.is_deadlocked = terminal.is_deadlocked();
            Some(described)
        };
        self.used_terminals().filter_map(describe).collect()
    }

    /// The state of the program with this index among those of the run; `None` unless it is a process of `exec`.
    pub fn program_facts(self, index: usize) -> Option<ProgramFacts> {
        self.terminals.terminals.iter().find_map(|terminal| terminal.program_facts(index, self.io))
    }

    /// The requests of each up to `now_ns`, in the same order.
    pub fn tallies(self, now_ns: u64) -> Vec<Tally> {
        self.all().map(|application| application.tally(now_ns, self.hosts, self.io)).collect()
    }

    fn all(self) -> impl Iterator<Item = &'a Application> {
        self.used_terminals().filter_map(Terminal::application)
    }

    fn used_terminals(self) -> impl Iterator<Item = &'a Terminal> {
        let on_host =
            move |host: &_| self.terminals.terminals.iter().find(|terminal| terminal.host() == *host);
        self.io.directory.applications().iter().filter_map(on_host)
    }
}
