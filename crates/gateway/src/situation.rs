//! Situations: what happens to real clusters and their clients must survive, as steps of orders.
//!
//! `catalogue` has the situations, and `script` and `orders` the means to write them. The client suite, the strategies of
//! the packages and [`BackgroundGateway::situation`] all play the same steps.

mod catalogue;
mod orders;
mod script;

use std::time::Duration;

use rcsim_observe::EventKind;
use rcsim_protocol::Reply;
use rcsim_scenario::nearest;
use serde_json::{Value, json};

use crate::order::{Goal, Order};
use crate::{BackgroundGateway, Gateway, OrderError};
use script::Script;

/// The key whose shard a situation hits, unless an order names another.
const DEFAULT_KEY: &str = "b";

/// Something that happens to the shard of a key, or to the whole cluster. Afterwards the cluster is whole again, so
/// situations can follow each other.
#[derive(Debug)]
#[non_exhaustive]
pub struct Situation {
    /// Its name in orders and on the command line, such as `master-crashes`.
    pub name: &'static str,
    /// What happens, in a line.
    pub description: &'static str,
    /// The addresses that the client is to be given.
    pub seeds: Seeds,
    /// Whether the client is to be created after the first step instead of before it.
    pub starts_before_client: bool,
    /// What a client must do to meet it at all.
    pub needs: Needs,
    /// Whether its fault must end before a replica takes over.
    is_brief: bool,
    write: fn(&mut Script) -> Result<(), String>,
}

/// The startup nodes of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Seeds {
    /// All masters, beginning with that of the key.
    Masters,
    /// Only the master of the key.
    OneMaster,
    /// The port that the order `seed` opens. A client that lacks it may be left without any valid address.
    SeedPort,
    /// Only a replica of the key's master.
    OneReplica,
}

/// The traffic that meets a situation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Needs {
    /// Any, also a subscription.
    Nothing,
    /// Commands with keys.
    Requests,
    /// Commands that change keys.
    Writes,
    /// Subscriptions with SSUBSCRIBE.
    ShardChannels,
}

/// A part of a situation. The client is used after each.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Step {
    /// What happens, as a sentence.
    pub says: String,
    /// The orders that make it happen.
    pub orders: Vec<String>,
    /// What the cluster offers afterwards.
    pub service: Service,
    /// What a client can notice.
    pub symptom: Symptom,
}

/// What a cluster offers after a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Service {
    /// All slots have been served throughout, so a client need not show any error.
    Seamless,
    /// All slots are served again. Requests may fail until the client has noticed.
    Full,
    /// The shard of the key may not answer; the others do.
    Partial,
    /// No request needs to succeed.
    None,
}

/// What a client can notice of a step.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Symptom {
    /// Closed connections, redirects, or nothing because all is well.
    Usual,
    /// Connections stay open and get no answer, so only a timeout helps.
    Silence,
    /// No connection succeeds, and no failover can end that.
    LongOutage,
    /// A node answers, but its view of the cluster is out of date, or its address now leads to another node.
    StaleNode,
    /// The keys of the key's slot are on two shards.
    OpenSlot,
    /// The next commands get the error with this code.
    Error(&'static str),
    /// The next write is executed, and its connection is closed before the reply.
    LostReply,
    /// A node has left the cluster, but still answers.
    EmptyNode,
    /// The last stage of a long outage: the other shards are back, but not that of the key.
    OutageStage,
    /// Connections are closed, and attempts to connect get no answer.
    NoConnect,
    /// Connections are closed while they are not in use, as by a server's `timeout`.
    IdleClose,
    /// Nothing, but the client is to stay unused for longer than its timeout, and then to use only the key's slot.
    Idle,
}

impl Situation {
    /// All situations, the simplest first.
    pub fn all() -> &'static [Situation] {
        catalogue::ALL
    }

    /// The situation with this name.
    ///
    /// # Errors
    /// A line that suggests a similar name.
    pub fn named(name: &str) -> Result<&'static Situation, String> {
        Situation::all().iter().find(|it| it.name.eq_ignore_ascii_case(name)).ok_or_else(|| {
            let next_step = match nearest(name, Situation::all().iter().map(|it| it.name)) {
                Some(similar) => format!("did you mean \"{similar}\"?"),
                None => "`rcsim test-client --list` shows them".to_owned(),
            };
            format!("there is no situation \"{name}\"; {next_step}")
        })
    }

    /// The real time for which an application has to live with each order of a step, before the next may fast-forward.
    fn holds(&self, step: &Step, node_timeout: Duration) -> Vec<Duration> {
        let failover = node_timeout * 3 / 2;
        let at_end = match (step.service, step.symptom) {
            (_, Symptom::LongOutage) => node_timeout * 2,
            (Service::Partial | Service::None, _) if !self.is_brief => failover,
            (Service::Partial | Service::None, _) | (_, Symptom::OpenSlot) => node_timeout / 2,
            _ => Duration::ZERO,
        };
        let before = |next: &String| match Order::parse(next) {
            Ok(Order::Until { goal, .. }) if goal == Goal::Event(EventKind::Promoted.name()) => failover,
            _ => Duration::ZERO,
        };
        step.orders.iter().skip(1).map(before).chain([at_end]).collect()
    }
}

impl Service {
    const WORDS: [(Service, &str); 4] = [
        (Service::Seamless, "seamless"),
        (Service::Full, "full"),
        (Service::Partial, "partial"),
        (Service::None, "none"),
    ];

    fn word(self) -> &'static str {
        Service::WORDS.iter().find(|(service, _)| *service == self).expect("each has a word").1
    }
}

impl Gateway {
    /// The steps of a situation for the cluster as it is now, and for the shard of `key`. Nothing happens until their
    /// orders are [given](Gateway::order).
    ///
    /// # Errors
    /// What this cluster lacks for it, such as a replica.
    pub fn steps(&self, situation: &Situation, key: &str) -> Result<Vec<Step>, String> {
        let written = Script::new(self, key).and_then(|mut script| {
            (situation.write)(&mut script)?;
            Ok(script.into_steps())
        });
        written.map_err(|why| format!("{} does not apply: {why}", situation.name))
    }

    /// The reply to the order `situation NAME [KEY]`.
    pub(crate) fn steps_reply(&self, name: &str, key: Option<&str>) -> Reply {
        let reply = Situation::named(name).and_then(|situation| {
            let step_json = |step: Step| {
                let holds = situation.holds(&step, self.node_timeout());
let holds: Value = holds.iter().map(|it| it.as_millis() as u64).collect();
                json!({ "says": step.says, "orders": step.orders, "service": step.service.word(), "holds_ms": holds })
            };
            let steps = self.steps(situation, key.unwrap_or(DEFAULT_KEY))?;
            Ok(json!({ "steps": steps.into_iter().map(step_json).collect::<Value>() }))
        });
        reply.map_or_else(Reply::err, |reply| Reply::bulk(reply.to_string()))
    }
}

/// The reply to the order `situations`.
pub(crate) fn list_reply() -> Reply {
    let entry = |it: &Situation| json!({ "name": it.name, "description": it.description, "needs_seed_port": it.seeds == Seeds::SeedPort });
    Reply::bulk(Situation::all().iter().map(entry).collect::<Value>().to_string())
}

impl BackgroundGateway {
    /// Plays a [`Situation`] on the shard of `key`. After each step it calls `use_client` with what has happened, and with
    /// what the cluster offers now.
    ///
    /// ```
    /// use rcsim_gateway::{Gateway, Service};
    ///
    /// let cluster = Gateway::spawn()?;
    /// cluster.situation("master-crashes", "order", |says, service| {
    ///     // Here your client places an order, which has to succeed in the end unless the service is reduced.
    ///     println!("{says}: {}", if service == Service::Partial { "it may fail" } else { "it must work" });
    /// })?;
    /// # Ok::<(), Box<dyn std::error::Error>>(())
    /// ```
    ///
    /// # Errors
    /// [`OrderError::Refused`] if there is no such situation, or the cluster lacks something for it.
    pub fn situation(
        &self,
        name: &str,
        key: &str,
        mut use_client: impl FnMut(&str, Service),
    ) -> Result<(), OrderError> {
        let reply = self.order(&format!("situation {name} {key}"))?;
        let reply: Value = serde_json::from_str(&reply).map_err(std::io::Error::from)?;
        for step in reply["steps"].as_array().into_iter().flatten() {
            for order in step["orders"].as_array().into_iter().flatten().filter_map(Value::as_str) {
                self.order(order)?;
            }
            let service = Service::WORDS.iter().find(|(_, word)| step["service"] == *word);
            use_client(step["says"].as_str().unwrap_or_default(), service.expect("a word of its own").0);
        }
        Ok(())
    }
}
