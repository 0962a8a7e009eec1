//! `differential --bus`: random packets of the cluster bus and CLUSTER commands for a real server and for a simulated node,
//! which must have the same view after each of them, and must have sent the same messages.
//!
//! | module | contents |
//! |---|---|
//! | `members` | the other nodes of the cluster, with their ids and listeners |
//! | `steps` | random packets and commands |
//! | `server` | the real server, and sockets in place of the other nodes |
//! | `node` | the simulated node, and links in place of the other nodes |
//! | `belief` | what is compared: the node table, epochs, slots, state, votes, nodes.conf, and what was sent |
//! | `nature` | differences that cannot be avoided, and are not compared |
//!
//! Both get the same bytes, and the node uses the server's clock. Their timers have different phases, so only what still
//! differs after some ticks counts as a difference.

mod belief;
mod members;
mod nature;
mod node;
mod server;
mod steps;

use std::collections::{BTreeMap, BTreeSet};

use rcsim_engine::Streams;
use rcsim_protocol::{Command, Reply};

use members::{Members, TestedRole};
use node::SimulatedNode;
use server::LiveServer;
use steps::{BusStep, Steps};

use super::real::ServerProgram;

/// The number of steps that are printed before a difference.
const LAST: usize = 20;
/// A master serves after two seconds, and knows that one tick later.
const UNTIL_IT_SERVES_MS: u64 = 2_300;
/// Some ticks of the timer.
const SOME_TICKS_MS: u64 = 230;
/// How often a sequence is played before its difference counts. The timers of the two have different phases, so one may
/// have opened a link again when a packet comes and the other not yet.
const ATTEMPTS: u32 = 3;
/// How many times both sides are given some ticks to reach the same view.
const PATIENCE: u32 = 4;
/// The same if only a link is missing: both sides may pause for a twentieth of the node timeout between two attempts
/// (DV-52), which is long here.
const PATIENCE_FOR_LINKS: u32 = 25;

/// A link between the tested node and a member, by the side that opened it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Way {
    /// It opened the link to the member.
    Outbound(usize),
    /// The member opened the link.
    Inbound(usize),
}

/// One of the two compared sides.
trait ComparedSide {
    /// Time passes.
    fn wait(&mut self, now_ms: i64);
    /// Packets arrive on links, all in one turn of the event loop.
    fn receive(&mut self, packets: &[(Way, Vec<u8>)]) -> Result<(), String>;
    /// Answers a command. An error means that the process has ended.
    fn ask(&mut self, command: &Command) -> Result<Reply, String>;
    /// How many links there are.
    fn links(&mut self) -> BTreeMap<Way, usize>;
    /// The compared messages that it has sent since the last call, each with its link.
    fn sent(&mut self) -> Vec<(Way, String)>;
    /// The nodes.conf on its disk.
    fn nodes_conf(&self) -> String;
}

/// Compares `count` sequences of `length` steps; fails if something differs.
pub(super) fn compare(program: &ServerProgram, first: u64, count: u64, length: u32) -> Result<(), String> {
    let (mut steps, mut differences, mut sent) = (0, 0, BTreeMap::<String, u64>::new());
    for seed in first..first + count {
        let mut sides = BusSides::new(program, seed)?;
        let mut done = sides.play(seed, length);
        for _ in 1..ATTEMPTS {
            if done.is_err() {
                sides = BusSides::new(program, seed)?;
                done = sides.play(seed, length);
            }
        }
        steps += sides.steps;
        for message in &sides.sent {
            *sent.entry(belief::kind_of(message).to_owned()).or_default() += 1;
        }
        if let Err(difference) = done {
            println!("seed {seed}: {difference}\n");
            differences += 1;
        }
    }
    let sent: Vec<String> = sent.iter().map(|(kind, count)| format!("{count} {kind}")).collect();
    println!("{steps} steps of {count} sequences were compared; sent were {}", sent.join(", "));
    if differences == 0 { Ok(()) } else { Err(format!("{differences} sequences ended with a difference")) }
}

/// A real server and a simulated node in the same cluster.
struct BusSides {
    server: LiveServer,
    node: SimulatedNode,
    members: Members,
    steps: u32,
    /// What both have sent.
    sent: Vec<String>,
    trail: Vec<String>,
}

impl BusSides {
    /// A master, or a replica for every third seed.
    fn new(program: &ServerProgram, seed: u64) -> Result<BusSides, String> {
        let role = if seed.is_multiple_of(3) { TestedRole::Replica } else { TestedRole::Master };
        let (members, listeners) = Members::new(role, program.version)?;
        let mut server = LiveServer::start(program, &members, listeners)?;
        let node = SimulatedNode::start(&members, server.address(), program.version, server.now_ms()?);
        let mut sides = BusSides { server, node, members, steps: 0, sent: Vec::new(), trail: Vec::new() };
        sides.pass(UNTIL_IT_SERVES_MS)?;
        let links = sides.server.links();
        sides.agree(&links)?;
        Ok(sides)
    }

    fn play(&mut self, seed: u64, length: u32) -> Result<(), String> {
        let mut steps = Steps::new(&Streams::new(seed));
        for _ in 0..length {
            let links = self.server.links();
            let epoch = belief::current_epoch(&mut self.server)?;
            let (text, step) = steps.next(&self.members, &links, epoch);
            self.trail.push(text);
            let last = self.trail.len().saturating_sub(LAST);
            let tell = |trail: &[String], text: String| format!("{}\n{text}", trail[last..].join("\n"));
            self.node.events();
            self.take(&step).map_err(|text| tell(&self.trail, text))?;
            self.steps += 1;
            match (self.server.has_ended(), self.node.ended()) {
                (false, None) => {
                    if let Err(text) = self.agree(&links) {
                        let events = self.node.events();
                        return Err(tell(&self.trail, format!("{text}\nevents in the node:{events}")));
                    }
                    let now = self.server.links();
                    // The timer reopens the links, so that the next step finds them.
                    if links.keys().any(|way| !now.contains_key(way)) {
                        self.pass(SOME_TICKS_MS)?;
                    }
                }
                (true, Some(_)) => return Ok(()),
                (true, None) if belief::is_fatal(&mut self.node)? => return Ok(()),
                (true, None) => return Err(tell(&self.trail, "only the server has ended".to_owned())),
                (false, Some(why)) => {
                    return Err(tell(&self.trail, format!("only the node has ended: {why:?}")));
                }
            }
        }
        Ok(())
    }

    /// The same step for both.
    fn take(&mut self, step: &BusStep) -> Result<(), String> {
        let now_ms = self.server.now_ms()?;
        self.node.wait(now_ms);
        match step {
            BusStep::Packets(packets) => {
                if packets.len() > 1 {
                    // Keeping the server busy takes time, in which no timer may open a link.
                    self.pass(SOME_TICKS_MS)?;
                }
                self.server.receive(packets)?;
                self.node.receive(packets)
            }
            BusStep::Command(command) => {
                let theirs = self.server.ask(command);
                // It may have waited for the end of a pause, which comes with a tick of the timer.
                if let Ok(answered_ms) = self.server.now_ms() {
                    let ticks_ms =
                        if answered_ms - now_ms > SOME_TICKS_MS as i64 { SOME_TICKS_MS } else { 0 };
                    self.pass(ticks_ms)?;
                }
                match (self.node.ask(command), theirs) {
                    (Ok(ours), Ok(theirs)) if ours != theirs => {
                        Err(format!("the node:   {ours}\nthe server: {theirs}"))
                    }
                    // The timer begins the election.
                    (Ok(_), Ok(_)) if command.is(1, "failover") => self.pass(SOME_TICKS_MS),
                    // After each step the caller checks whether one side has ended.
                    _ => Ok(()),
                }
            }
            BusStep::Time => self.pass(SOME_TICKS_MS),
        }
    }

    /// Time passes for both.
    fn pass(&mut self, span_ms: u64) -> Result<(), String> {
        std::thread::sleep(std::time::Duration::from_millis(span_ms));
        let now_ms = self.server.now_ms()?;
        self.server.wait(now_ms);
        self.node.wait(now_ms);
        Ok(())
    }

    /// Checks that both have the same view and have sent the same, at the latest after some ticks. `before` are the links
    /// before the step.
    fn agree(&mut self, before: &BTreeMap<Way, usize>) -> Result<(), String> {
        let (mut theirs, mut ours) = (Vec::new(), Vec::new());
        let mut opened = BTreeSet::new();
        let mut difference = None;
        for round in 0..PATIENCE_FOR_LINKS {
            if round >= PATIENCE && difference.is_some() {
                break;
            }
            theirs.extend(self.server.sent());
            ours.extend(self.node.sent());
            for links in [self.server.links(), self.node.links()] {
                opened.extend(nature::opened(before, &links));
            }
            let beliefs = (belief::of(&mut self.node)?, belief::of(&mut self.server)?);
            let [ours, theirs] = [&ours, &theirs].map(|sent| nature::comparable(sent, &opened));
            difference = belief::difference("believes", &beliefs.0, &beliefs.1)
                .or_else(|| belief::difference("has sent", &ours, &theirs));
            if difference.is_none() && self.server.links() == self.node.links() {
                self.sent.extend(theirs);
                return Ok(());
            }
            self.pass(SOME_TICKS_MS)?;
        }
        let links = || {
            format!(
                "the links of the node: {:?}\nof the server: {:?}",
                self.node.links(),
                self.server.links()
            )
        };
        Err(difference.unwrap_or_else(links))
    }
}
