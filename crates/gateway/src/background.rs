//! A gateway in a thread of its own, for tests that use a real client library.

use std::fmt;
use std::io::{self, Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;

use rcsim::Simulation;
use rcsim_protocol::resp::ReplyDecoder;
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::{Distribution, Scenario, Span};
use serde_json::Value;

use crate::{Gateway, GatewayError, LostWrite, NodeActivity, OrderError, Pace, Warning};

/// The one-way latency between the nodes of the default cluster. Its clients are on this machine, and find a write on a
/// replica as soon as if the servers were there, too.
const LATENCY: Span = Span::from_micros(50);

/// The cluster that clients get by default: three masters with a replica each, and a short node timeout.
pub fn default_cluster() -> Scenario {
    let mut scenario = Scenario::named("a cluster for real clients");
    scenario.cluster.settings.push(("cluster-node-timeout".to_owned(), "5000".to_owned()));
    scenario.network.latency = Distribution::Constant(LATENCY);
    scenario
}

/// A simulated cluster for real clients that runs in the background until it is dropped.
///
/// If the test panics, it prints the report of the cluster.
pub struct BackgroundGateway {
    nodes: Vec<(String, SocketAddr)>,
    order_port: SocketAddr,
    is_stopped: Arc<AtomicBool>,
    /// `None` once it has ended.
    thread: Option<JoinHandle<Result<Ended, GatewayError>>>,
}

/// The cluster after its gateway has ended, and the story of its real clients.
type Ended = (Simulation, Vec<String>);

impl Gateway {
    /// Starts [`default_cluster`] in the background, at free ports.
    ///
    /// ```
    /// use std::io::{Read, Write};
    /// use std::net::TcpStream;
    ///
    /// use rcsim_gateway::Gateway;
    ///
    /// let cluster = Gateway::spawn()?;
    /// let mut socket = TcpStream::connect(cluster.addresses()[0])?;   // here your client library
    /// socket.write_all(b"PING\r\n")?;
    /// let mut reply = [0; 7];
    /// socket.read_exact(&mut reply)?;
    /// assert_eq!(&reply, b"+PONG\r\n");
    ///
    /// cluster.order("crash master-of:{order}")?;
    /// cluster.order("until promoted")?;   // a failover, in no time
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// As [`Gateway::open`].
    pub fn spawn() -> Result<BackgroundGateway, GatewayError> {
        Gateway::open(&default_cluster(), 1, 0, Pace::times(1))?.into_background()
    }

    /// Continues in a thread of its own, as soon as clients can use the cluster.
    ///
    /// # Errors
    /// The operating system cannot poll the sockets.
    ///
    /// # Panics
    /// If the operating system cannot start a thread.
    pub fn into_background(mut self) -> Result<BackgroundGateway, GatewayError> {
        while !self.is_ready() {
            self.turn()?;
        }
        let nodes = self.node_addresses();
        let order_port = self.order_address();
        let is_stopped = Arc::new(AtomicBool::new(false));
        let stop = Arc::clone(&is_stopped);
        let thread = std::thread::Builder::new().name("rcsim-gateway".to_owned()).spawn(move || {
            while !stop.load(Ordering::Relaxed) {
                self.turn()?;
            }
            let story = self.story();
            Ok((self.into_simulation(), story))
        });
        let thread = thread.expect("the operating system starts a thread");
        Ok(BackgroundGateway { nodes, order_port, is_stopped, thread: Some(thread) })
    }
}

impl BackgroundGateway {
    /// The present addresses of all nodes. One is enough for a client that fetches the map of the cluster.
    pub fn addresses(&self) -> Vec<SocketAddr> {
        self.node_addresses().into_iter().map(|(_, address)| address).collect()
    }

    /// The same as URLs: `redis://127.0.0.1:7000`.
    pub fn urls(&self) -> Vec<String> {
        self.addresses().iter().map(|address| format!("redis://{address}")).collect()
    }

    /// The nodes by name as they were at the start. [`BackgroundGateway::node_addresses`] follows their changes.
    pub fn nodes(&self) -> &[(String, SocketAddr)] {
        &self.nodes
    }

    /// The nodes that have not been removed, with their present addresses.
    pub fn node_addresses(&self) -> Vec<(String, SocketAddr)> {
        let read = |node: &Value| {
            let address = SocketAddr::new(self.order_port.ip(), node["port"].as_u64()?.try_into().ok()?);
            Some((node["name"].as_str()?.to_owned(), address))
        };
        // If the gateway has ended, no address leads anywhere, and the next order says why.
        self.ask_for_list("nodes", "/nodes", &read).unwrap_or_else(|_| self.nodes.clone())
    }

    /// Gives an `RCSIM` order, such as `crash n1`, `until promoted` or `advance 20s` (`docs/reference/serve/serve.md`), and returns the
    /// answer.
    ///
    /// # Errors
    /// [`OrderError::Refused`] with what is wrong with the order.
    pub fn order(&self, order: &str) -> Result<String, OrderError> {
        let mut socket = TcpStream::connect(self.order_port)?;
        let mut request = Vec::new();
        Command::new(["RCSIM", order]).write_resp(&mut request);
        socket.write_all(&request)?;
        let mut decoder = ReplyDecoder::default();
        let mut bytes = [0; 4096];
        loop {
            let invalid = |error| io::Error::new(io::ErrorKind::InvalidData, error);
            match decoder.decode().map_err(invalid)? {
                Some(Reply::Error(why)) => {
                    let why = why.into_owned();
                    return Err(OrderError::Refused { order: order.to_owned(), why });
                }
                Some(reply) => return Ok(reply.to_string()),
                None => match socket.read(&mut bytes)? {
                    0 => return Err(io::Error::from(io::ErrorKind::UnexpectedEof).into()),
                    length => decoder.feed(&bytes[..length]),
                },
            }
        }
    }

    /// The writes that clients saw acknowledged and that are gone: see [`Gateway::lost_writes`].
    ///
    /// # Errors
    /// [`OrderError::Refused`] if rcsim cannot tell.
    pub fn lost_writes(&self) -> Result<Vec<LostWrite>, OrderError> {
        self.ask_for_list("lost-writes", "", &LostWrite::from_json)
    }

    /// What real clients have done at each node: see [`Gateway::activity`].
    ///
    /// # Errors
    /// The gateway does not answer.
    pub fn activity(&self) -> Result<Vec<NodeActivity>, OrderError> {
        self.ask_for_list("activity", "", &NodeActivity::from_json)
    }

    /// The reasons not to trust the test: see [`Gateway::warnings`].
    ///
    /// # Errors
    /// The gateway does not answer.
    pub fn warnings(&self) -> Result<Vec<Warning>, OrderError> {
        self.ask_for_list("warnings", "", &Warning::from_json)
    }

    /// Gives an order whose reply has a list at this JSON pointer, and reads the elements.
    fn ask_for_list<T>(
        &self,
        order: &str,
        pointer: &str,
        read: &dyn Fn(&Value) -> Option<T>,
    ) -> Result<Vec<T>, OrderError> {
        let json: Value = serde_json::from_str(&self.order(order)?).map_err(io::Error::from)?;
        let list =
            json.pointer(pointer).and_then(Value::as_array).and_then(|list| list.iter().map(read).collect());
        Ok(list.ok_or(io::Error::from(io::ErrorKind::InvalidData))?)
    }

    /// Ends the gateway and returns the cluster, to judge it or to look at its events.
    ///
    /// # Errors
    /// The gateway has ended before, because the operating system could not poll its sockets.
    ///
    /// # Panics
    /// If the thread of the gateway has panicked.
    pub fn stop(mut self) -> Result<Simulation, GatewayError> {
        let ended = self.end().expect("it runs until now");
        ended.unwrap_or_else(|panic| std::panic::resume_unwind(panic)).map(|(simulation, _)| simulation)
    }

    fn end(&mut self) -> Option<std::thread::Result<Result<Ended, GatewayError>>> {
        self.is_stopped.store(true, Ordering::Relaxed);
        // The connection wakes the thread, which may sleep until a socket is ready.
        let _wake = TcpStream::connect(self.order_port);
        self.thread.take().map(JoinHandle::join)
    }
}

impl fmt::Debug for BackgroundGateway {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("BackgroundGateway").field("nodes", &self.nodes).finish_non_exhaustive()
    }
}

impl Drop for BackgroundGateway {
    fn drop(&mut self) {
        if let Some(Ok(Ok((simulation, story)))) = self.end() {
            if std::thread::panicking() && !story.is_empty() {
                eprintln!("the cluster and its real clients:\n{}", story.join("\n"));
            }
            // During a panic it prints its report as it is dropped.
            drop(simulation.reporting_panics(std::thread::panicking()));
        }
    }
}
