//! The bus messages of a run in the lab: their contents, their fate, and how a timeline entry can hit one of them.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_observe::{EventKind, MessageReceipt, MessageStep, Names, Packet, Place, Record, Summary};
use rcsim_protocol::bus::{Body, Message};
use rcsim_protocol::phrases::{agreeing, enumerated};
use rcsim_protocol::{NodeFlags, NodeIx};
use rcsim_report::sentence;
use rcsim_scenario::{Action, Scenario, Span, When};
use serde_json::{Value, json};

use crate::frames::millis;
use crate::lesson::gossip::OpenedGossip;

/// The most messages that are kept, at about 400 bytes each.
const MOST: usize = 200_000;
const MS: u64 = 1_000_000;

/// The messages in the order of sending. A message's index is its number for the page.
#[derive(Debug, Default)]
pub(crate) struct MessageLog {
    messages: Vec<LoggedMessage>,
    /// The numbers of those that have not been read, by allocation and receiver. Its order must not be used.
    unread: BTreeMap<(usize, Place), usize>,
}

#[derive(Debug)]
struct LoggedMessage {
    packet: Packet,
    message: Arc<Message>,
    gossip: Vec<(NodeIx, NodeFlags)>,
    receipt: Option<MessageReceipt>,
}

impl MessageLog {
    pub(crate) fn add(&mut self, steps: &[MessageStep]) {
        for step in steps.iter().cloned() {
            match step {
                MessageStep::Sent { .. } if self.messages.len() == MOST => {}
                MessageStep::Sent { message, gossip, packet } => {
                    self.unread.insert((Arc::as_ptr(&message).addr(), packet.to), self.messages.len());
                    self.messages.push(LoggedMessage { packet, message, gossip, receipt: None });
                }
                MessageStep::Read(receipt) => {
                    if let Some(number) =
                        self.unread.remove(&(Arc::as_ptr(&receipt.message).addr(), receipt.place))
                    {
                        self.messages[number].receipt = Some(receipt);
                    }
                }
            }
        }
    }

    /// The time in ns from which messages are missing.
    pub(crate) fn full_since_ns(&self) -> Option<u64> {
        self.messages.get(MOST - 1).map(|last| last.packet.sent_ns)
    }

    /// The messages that are sent or in flight in a period, as the page's `Packet`.
    pub(crate) fn period(&self, from_ns: u64, until_ns: u64) -> Value {
        let sent = self.messages.iter().enumerate().take_while(|(_, it)| it.packet.sent_ns <= until_ns);
        let shown = sent.filter_map(|(number, LoggedMessage { packet, receipt, .. })| {
            let read_ns = receipt.as_ref().map(|receipt| receipt.at_ns);
            (read_ns.or(packet.arrives_ns).unwrap_or(packet.sent_ns) >= from_ns).then(|| {
                let [sent, read, due] = [Some(packet.sent_ns), read_ns, packet.arrives_ns]
                    .map(|at_ns| at_ns.map(|it| millis(it as i64)));
                json!([sent, read, packet.from.0, packet.to.0, packet.kind.name(), due, number])
            })
        });
        shown.collect()
    }

    /// The messages that are sent at an instant.
    pub(crate) fn sent_at(&self, at_ns: u64) -> impl Iterator<Item = Packet> {
        let first = self.messages.partition_point(|it| it.packet.sent_ns < at_ns);
        self.messages[first..].iter().map(|it| it.packet).take_while(move |it| it.sent_ns == at_ns)
    }

    /// One message, opened.
    pub(crate) fn open(&self, number: usize, scenario: &Scenario, run: &Summary) -> Result<Value, String> {
        let logged = self.messages.get(number).ok_or_else(|| format!("this run has no message {number}"))?;
        let names = Names { now_ns: Some(logged.packet.sent_ns), ..run.names.clone() };
        let gossip = logged.gossip.iter().map(|(node, flags)| json!([names.node(*node), opinion(*flags)]));
        Ok(json!({
            "fields": fields(&logged.message, &names),
            "gossip": gossip.collect::<Value>(),
            "changes": logged.receipt.as_ref().map(|receipt| changes(receipt, run)),
            "aim": self.aim(number, scenario),
        }))
    }

    /// The message with gossip that caused an event, if one did.
    pub(crate) fn gossip_behind(&self, record: &Record, run: &Summary) -> Option<OpenedGossip> {
        let (logged, receipt) = self.messages.iter().rev().find_map(|logged| {
            let receipt = logged.receipt.as_ref()?;
            // The record is later than the receipt if the node has waited for its disk.
            let is_there = record.place == Some(receipt.place) && receipt.at_ns <= record.at_ns;
            (is_there && receipt.events.contains(&record.event)).then_some((logged, receipt))
        })?;
        if logged.gossip.is_empty() {
            return None;
        }
        let Packet { from, to, kind, sent_ns, .. } = logged.packet;
        let names = Names { now_ns: Some(sent_ns), ..run.names.clone() };
        let receiver = names.place(to);
        // The receiver's bookkeeping would distract from the news.
        let mut receipt = receipt.clone();
        receipt.events.retain(|event| event.kind() != EventKind::ConfigSaved);
        let sender = fields(&logged.message, &names).into_iter().take(1);
        let gossip = gossip_in_words(&logged.gossip, &names).into_iter().map(|words| ("gossip", words));
        let effects =
            changes(&receipt, run).into_iter().map(|change| ("effect", format!("{receiver} {change}")));
        Some(OpenedGossip {
            title: format!("The {} from {} to {receiver}", kind.name().to_uppercase(), names.place(from)),
            rows: sender.chain(gossip).chain(effects).collect(),
        })
    }

    /// The start and the `skip` of a network fault that hits just this message.
    ///
    /// An exercise is judged on other seeds too, where times differ. There a rare message is counted from the
    /// timeline's last action, as in "the first vote from n2 to n4 after the crash".
    fn aim(&self, number: usize, scenario: &Scenario) -> Value {
        let LoggedMessage { packet, message, .. } = &self.messages[number];
        let start_ns = if scenario.exercise.is_some() && message.heartbeat().is_none() {
            let actions = scenario.timeline.iter().filter(|it| !matches!(it.action, Action::Messages { .. }));
            let times = actions.filter_map(|it| if let When::At(at) = it.when { Some(at) } else { None });
            times.map(Span::as_nanos).filter(|at_ns| *at_ns < packet.sent_ns).max().unwrap_or(0)
        } else {
            packet.sent_ns.saturating_sub(1)
        };
        let start_ms = start_ns / MS;
        let earlier = self.messages[..number]
            .iter()
            .rev()
            .map(|it| it.packet)
            .take_while(|it| it.sent_ns >= start_ms * MS);
        let skip =
            earlier.filter(|it| (it.from, it.to, it.kind) == (packet.from, packet.to, packet.kind)).count();
        json!({ "at": start_ms, "skip": skip })
    }
}

/// The header and the body, as pairs of a label and a value.
fn fields(Message { header, body }: &Message, names: &Names) -> Vec<(&'static str, String)> {
    if header.is_short {
        return Vec::new();
    }
    let role = match header.master {
        Some(master) => format!("a replica of {}", names.node(master)),
        None if header.flags.any(NodeFlags::MASTER) => format!("a master with {} slots", header.slots.len()),
        None => "a replica".to_owned(),
    };
    let mut fields = vec![
        ("sender", format!("{}, {role}", names.node(header.sender))),
        ("current epoch", header.current_epoch.to_string()),
        ("config epoch", header.config_epoch.to_string()),
    ];
    match body {
        Body::Fail(node) => fields.push(("failed node", names.node(*node))),
        Body::Update(update) => {
            let owner = names.node(update.node);
            let slots = update.slots.len();
            let epoch = update.config_epoch;
            fields.push(("owner", format!("{owner} has {slots} slots, with config epoch {epoch}")));
        }
        _ => {}
    }
    fields
}

/// A clause for each opinion in a message's gossip, such as `n2 and n5 are healthy`.
fn gossip_in_words(gossip: &[(NodeIx, NodeFlags)], names: &Names) -> Vec<String> {
    let mut nodes_by_opinion: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for (node, flags) in gossip {
        nodes_by_opinion.entry(opinion(*flags)).or_default().push(names.node(*node));
    }
    let clauses = nodes_by_opinion.iter().map(|(opinion, nodes)| {
        format!("{} {} {opinion}", enumerated(nodes, "and"), agreeing(nodes.len(), "is", "are"))
    });
    clauses.collect()
}

fn opinion(flags: NodeFlags) -> &'static str {
    match flags {
        flags if flags.any(NodeFlags::FAIL) => "FAIL",
        flags if flags.any(NodeFlags::PFAIL) => "PFAIL",
        _ => "healthy",
    }
}

/// What the receiver does, as sentences without their subject.
fn changes(
    MessageReceipt { at_ns, events, epochs: [old, new], .. }: &MessageReceipt,
    run: &Summary,
) -> Vec<String> {
    let names = Names { now_ns: Some(*at_ns), ..run.names.clone() };
    let told = events.iter().map(|event| {
        let said = sentence(event, &names, &run.faults);
        format!("{}{}{}", said.predicate(false), if said.why.is_empty() { "" } else { ": " }, said.why)
    });
    (old != new)
        .then(|| format!("raises its current epoch from {old} to {new}"))
        .into_iter()
        .chain(told)
        .collect()
}
