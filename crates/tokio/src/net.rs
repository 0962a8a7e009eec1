//! Byte streams from a host to the nodes, over the simulated network.

use std::cell::RefCell;
use std::collections::{BTreeMap, VecDeque};
use std::future::poll_fn;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{self, Poll, Waker};

use rcsim::Simulation;
use rcsim::internal::{ApplicationHost, HostEvent, Internals, StreamError, StreamId};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

use crate::context::Context;

/// The cluster learns of reads in steps of this many bytes, which a receive buffer has room for.
const REPORTED_READS: u64 = 32 << 10;

/// A connection to a node, in place of tokio's `TcpStream`. Dropping it closes it. Its buffers are those of Linux.
#[derive(Debug)]
pub struct TcpStream {
    id: StreamId,
    socket: Arc<Socket>,
    is_shut_down: bool,
}

impl TcpStream {
    /// Connects the calling host to a node. `node` is its name, such as `n1`, or its IP address.
    ///
    /// # Errors
    /// `ConnectionRefused`, `TimedOut`, or `NotFound` for an unknown name. Another kind if the caller is not a host.
    pub async fn connect(node: &str, port: u16) -> io::Result<TcpStream> {
        let stream = TcpStream::open(node, port)?;
        poll_fn(|task| {
            let mut state = stream.socket.state();
            match state.end {
                _ if state.local.is_some() => Poll::Ready(Ok(())),
                Some(End::Failed(ErrorKind::NotFound)) => {
                    let text = format!("the simulated network has no host {node:?}; use the name of a node");
                    Poll::Ready(Err(io::Error::new(ErrorKind::NotFound, text)))
                }
                Some(end) => Poll::Ready(Err(end.write_error())),
                None => state.wait(task),
            }
        })
        .await?;
        Ok(stream)
    }

    /// The address that the node sees, as in CLIENT LIST.
    ///
    /// # Errors
    /// None so far; the signature is that of tokio.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        self.socket.state().local.ok_or_else(|| ErrorKind::NotConnected.into())
    }

    fn open(node: &str, port: u16) -> io::Result<TcpStream> {
        let running = Context::current().and_then(|context| Some((context.running_host.get()?, context)));
        let (host, context) =
            running.ok_or_else(|| io::Error::other("only a host of a `Sim` can connect to a node"))?;
        let id = context.cluster().with_hosts(|hosts| hosts.connect(host, node, port));
        let room = context.cluster().with_hosts(|hosts| hosts.limit_buffers(host, id));
        let socket =
            Arc::new(Socket { host, state: Mutex::new(SocketState { room, ..SocketState::default() }) });
        context.sockets.open.borrow_mut().insert(id, Arc::clone(&socket));
        Ok(TcpStream { id, socket, is_shut_down: false })
    }

    fn send(&self, send: impl FnOnce(&mut Simulation, ApplicationHost)) -> io::Result<()> {
        if let Some(end) = self.socket.state().end {
            return Err(end.write_error());
        }
        let context = Context::current()
            .ok_or_else(|| io::Error::other("a stream works only on its simulation's thread"))?;
        send(&mut context.cluster(), self.socket.host);
        Ok(())
    }
}

impl AsyncRead for TcpStream {
    fn poll_read(
        self: Pin<&mut Self>,
        task: &mut task::Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let mut state = self.socket.state();
        match state.end {
            _ if !state.unread.is_empty() || buffer.remaining() == 0 => {
                let count = state.unread.len().min(buffer.remaining());
                buffer.put_slice(&state.unread.make_contiguous()[..count]);
                state.unread.drain(..count);
                state.unreported += count as u64;
                if state.unreported >= REPORTED_READS
                    && let Some(context) = Context::current()
                {
                    let bytes = std::mem::take(&mut state.unreported);
                    context.sockets.reads.borrow_mut().push((self.socket.host, self.id, bytes));
                }
                Poll::Ready(Ok(()))
            }
            Some(End::Closed) => Poll::Ready(Ok(())),
            Some(End::Failed(kind)) => Poll::Ready(Err(kind.into())),
            None => state.wait(task),
        }
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(
        self: Pin<&mut Self>,
        task: &mut task::Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        if self.is_shut_down {
            return Poll::Ready(Err(ErrorKind::BrokenPipe.into()));
        }
        let mut state = self.socket.state();
        if state.room == 0 && state.end.is_none() && !bytes.is_empty() {
            state.writer = Some(task.waker().clone());
            return Poll::Pending;
        }
        let bytes = &bytes[..state.room.min(bytes.len() as u64) as usize];
        state.room -= bytes.len() as u64;
        drop(state);
        Poll::Ready(
            self.send(|cluster, host| cluster.with_hosts(|hosts| hosts.write(host, self.id, bytes)))
                .map(|()| bytes.len()),
        )
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut task::Context<'_>) -> Poll<io::Result<()>> {
        Poll::Ready(Ok(()))
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, _: &mut task::Context<'_>) -> Poll<io::Result<()>> {
        if std::mem::replace(&mut self.is_shut_down, true) || self.socket.state().end.is_some() {
            return Poll::Ready(Ok(()));
        }
        Poll::Ready(
            self.send(|cluster, host| cluster.with_hosts(|hosts| hosts.shut_down_writing(host, self.id))),
        )
    }
}

impl Drop for TcpStream {
    fn drop(&mut self) {
        // The cluster may be lent out just now.
        if self.socket.state().end.is_none()
            && let Some(context) = Context::current()
        {
            context.sockets.dropped.borrow_mut().push(self.id);
        }
    }
}

/// The state of a stream. It has a lock only because client libraries demand streams that are `Send`.
#[derive(Debug)]
struct Socket {
    host: ApplicationHost,
    state: Mutex<SocketState>,
}

#[derive(Debug, Default)]
struct SocketState {
    /// Known once it is connected.
    local: Option<SocketAddr>,
    unread: VecDeque<u8>,
    end: Option<End>,
    reader: Option<Waker>,
    writer: Option<Waker>,
    /// The bytes that the send buffer still takes.
    room: u64,
    /// The bytes that were read, and that the cluster does not know of.
    unreported: u64,
}

#[derive(Clone, Copy, Debug)]
enum End {
    Closed,
    Failed(ErrorKind),
}

impl End {
    fn of(error: StreamError) -> End {
        End::Failed(match error {
            StreamError::UnknownHost => ErrorKind::NotFound,
            StreamError::Refused => ErrorKind::ConnectionRefused,
            StreamError::TimedOut => ErrorKind::TimedOut,
            _ => ErrorKind::ConnectionReset,
        })
    }

    fn write_error(self) -> io::Error {
        match self {
            End::Closed => ErrorKind::BrokenPipe.into(),
            End::Failed(kind) => kind.into(),
        }
    }
}

impl Socket {
    fn state(&self) -> MutexGuard<'_, SocketState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl SocketState {
    fn wait<T>(&mut self, task: &task::Context<'_>) -> Poll<T> {
        self.reader = Some(task.waker().clone());
        Poll::Pending
    }
}

/// The sockets of all hosts.
#[derive(Default)]
pub(crate) struct Sockets {
    open: RefCell<BTreeMap<StreamId, Arc<Socket>>>,
    dropped: RefCell<Vec<StreamId>>,
    reads: RefCell<Vec<(ApplicationHost, StreamId, u64)>>,
}

impl Sockets {
    /// Passes an event to its stream, if it is about one.
    pub(crate) fn receive(&self, event: HostEvent) {
        match event {
            HostEvent::Connected { stream, local, .. } => self.update(stream, |it| it.local = Some(local)),
            HostEvent::Data(stream, bytes) => self.update(stream, |it| it.unread.extend(bytes)),
            HostEvent::Writable(stream, room) => self.update(stream, |it| it.room = room),
            HostEvent::EndOfStream(stream) => self.update(stream, |it| it.end = Some(End::Closed)),
            HostEvent::Failed(stream, error) => self.update(stream, |it| it.end = Some(End::of(error))),
            _ => {}
        }
    }

    /// Tells the cluster what the hosts have read and dropped.
    pub(crate) fn report_to(&self, cluster: &mut Simulation) {
        self.reads
            .take()
            .into_iter()
            .for_each(|(host, id, bytes)| cluster.with_hosts(|hosts| hosts.note_read(host, id, bytes)));
        while let Some(id) = self.dropped.borrow_mut().pop() {
            if let Some(socket) = self.open.borrow_mut().remove(&id) {
                cluster.with_hosts(|hosts| hosts.close(socket.host, id));
            }
        }
    }

    /// Ends the streams of a host that is gone, so that its destructors cannot reach the nodes.
    pub(crate) fn abort(&self, host: ApplicationHost) {
        let ids =
            Vec::from_iter(self.open.borrow().iter().filter(|(_, it)| it.host == host).map(|(id, _)| *id));
        for id in ids {
            self.update(id, |it| it.end = Some(End::Failed(ErrorKind::ConnectionAborted)));
        }
    }

    fn update(&self, id: StreamId, change: impl FnOnce(&mut SocketState)) {
        let Some(socket) = self.open.borrow().get(&id).cloned() else { return };
        let mut state = socket.state();
        change(&mut state);
        if state.end.is_some() {
            self.open.borrow_mut().remove(&id);
        }
        let tasks = [state.reader.take(), state.writer.take()];
        drop(state);
        tasks.into_iter().flatten().for_each(Waker::wake);
    }
}
