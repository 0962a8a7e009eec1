//! A controller as a function of the test: what it can ask the nodes, and order the platform that runs them.

use std::future::poll_fn;
use std::net::IpAddr;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;

use rcsim_client::{Program, Shell};
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::{OwnController, Span};
use rcsim_world::{ControllerFunction, PLATFORM_HOST};
use serde_json::Value;

/// How long [`Platform::ask`] waits for a connection and a reply.
const TIMEOUT: Span = Span::from_secs(1);
/// Without a delay, a loop that only asks the platform would stop the virtual time.
const ORDER_TIME: Span = Span::from_millis(1);

/// The world of a [controller](crate::Builder::controller). All its waiting takes virtual time.
#[derive(Clone, Debug)]
pub struct Platform {
    shell: Shell,
}

/// A node as its platform knows it. For its role and its slots, [ask](Platform::ask) it.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Pod {
    /// Its name, which stays when the node is replaced.
    pub name: String,
    /// Its present address.
    pub host: IpAddr,
    /// Its port for clients.
    pub port: u16,
    /// Whether its server process exists. It may still be paused, loading or cut off.
    pub is_alive: bool,
}

impl Platform {
    /// All nodes, in the order of the scenario.
    pub async fn nodes(&self) -> Vec<Pod> {
        let Reply::Bulk(text) = self.send_order("nodes").await else {
            unreachable!("the platform lists its nodes")
        };
        let list: Value = serde_json::from_slice(&text).expect("the list is JSON");
        let pod = |node: &Value| {
            Some(Pod {
                name: node["name"].as_str()?.to_owned(),
                host: node["host"].as_str()?.parse().ok()?,
                port: node["port"].as_u64()?.try_into().ok()?,
                is_alive: node["alive"].as_bool()?,
            })
        };
        list["nodes"].as_array().into_iter().flatten().filter_map(pod).collect()
    }

    /// Sends a command to a node over a new connection. Its words are separated by spaces.
    ///
    /// # Errors
    /// The node's error reply, or why there was no reply within a second. The command may then still have been executed.
    pub async fn ask(&self, node: &Pod, command: &str) -> Result<String, String> {
        let exchange = async {
            let connected = self.shell.connect(&node.host.to_string(), node.port).await;
            let mut connection = connected.map_err(|why| why.to_string())?;
            connection.ask(Command::new(command.split_whitespace())).await.map_err(|why| why.to_string())
        };
        let mut exchange = pin!(exchange);
        let mut timer = pin!(self.shell.sleep_for(TIMEOUT));
        let reply = poll_fn(|context| match exchange.as_mut().poll(context) {
            Poll::Pending => timer.as_mut().poll(context).map(|()| Err("No reply in time".to_owned())),
            ready => ready,
        });
        text_of(reply.await?)
    }

    /// Gives an order, such as `restart n1`, `stop n1`, `crash n1`, `reboot n1`, or such a timeline entry as JSON. It returns at
    /// once, and [`nodes`](Self::nodes) shows the progress.
    ///
    /// # Panics
    /// If the order is invalid. That fails the case.
    pub async fn order(&self, order: &str) {
        if let Err(why) = text_of(self.send_order(order).await) {
            panic!("the platform refuses the order {order:?}: {why}");
        }
    }

    /// Waits for this long.
    pub async fn sleep(&self, span: impl Into<Span>) {
        self.shell.sleep_for(span).await;
    }

    /// The clock, the output that reports show, and connections that stay open, as one with AUTH must.
    pub fn shell(&self) -> &Shell {
        &self.shell
    }

    async fn send_order(&self, order: &str) -> Reply {
        let mut connection =
            self.shell.connect(PLATFORM_HOST, 6379).await.expect("the platform is always there");
        let reply =
            connection.ask(Command::new(["RCSIM", order])).await.expect("the platform always replies");
        self.sleep(ORDER_TIME).await;
        reply
    }
}

/// A string as it is, and the elements of a list on a line each.
fn text_of(reply: Reply) -> Result<String, String> {
    match reply {
        Reply::Error(text) => Err(text.into_owned()),
        Reply::Simple(text) | Reply::Verbatim(text) => Ok(text.into_owned()),
        Reply::Bulk(bytes) => Ok(String::from_utf8_lossy(&bytes).into_owned()),
        Reply::Integer(number) => Ok(number.to_string()),
        Reply::Null | Reply::NullArray => Ok(String::new()),
        Reply::Array(elements) => {
            Ok(elements.into_iter().map(text_of).collect::<Result<Vec<_>, _>>()?.join("\n"))
        }
        other => Ok(other.to_string()),
    }
}

pub(crate) fn own_controller<F: Future<Output = ()> + Send + 'static>(
    function: impl Fn(Platform) -> F + Send + Sync + 'static,
) -> OwnController {
    let function = Arc::new(function);
    let start: ControllerFunction = Box::new(move || {
        let function = Arc::clone(&function);
        Program::new(move |shell| {
            let running = function(Platform { shell });
            Box::pin(async move {
                running.await;
                0
            })
        })
    });
    OwnController(Arc::new(start))
}
