//! A controller's side of the world: its commands to nodes, and its orders to the platform that runs them.
//!
//! The platform answers at the host name `rcsim`, like the port for orders of `rcsim serve`. It is not on the simulated
//! network, so a controller that is cut off from all nodes can still restart them.

use std::net::{IpAddr, Ipv4Addr};

use rcsim_devices::{ConnId, End};
use rcsim_observe::{Event, Intervention};
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::{ActionKind, Entry, Scenario, Span, Vocabulary, typed_entry};
use serde_json::{Value, json};

use crate::event::WorldEvent;
use crate::io::host_of;
use crate::timeline::ClusterContext;

/// The host name at which a controller gives its orders.
pub const PLATFORM_HOST: &str = "rcsim";
/// An address that is reserved for documentation, so that no scenario needs it.
pub(super) const PLATFORM_IP: IpAddr = IpAddr::V4(Ipv4Addr::new(203, 0, 113, 254));

/// A controller repeats a command for as long as it is refused. Within this time, in ns, a story tells it once.
const REPETITION_NS: u64 = 10_000_000_000;

const ORDERS: &str = "the orders are nodes, stop, crash, restart and reboot, and such an entry as JSON";

/// Notes a command that is about to be sent, if it is an intervention of a controller. One that an experiment withholds is
/// replaced by a command that also replies OK, and does nothing.
pub(super) fn note_command(conn: ConnId, command: &mut Command, cx: &mut ClusterContext<'_>) {
    let io = &mut *cx.io;
    let Some(entry) = io.network.host_of(conn, End::Opener).and_then(|host| io.controllers.entry_on(host))
    else {
        return;
    };
    let Some(node) = io.node_at_end(conn, End::Acceptor) else { return };
    let Some(intervention) = io.as_intervention(command, node, cx.schedule.now().0) else { return };
    let recent = io.controllers.interventions_of(entry).iter().rev();
    let mut recent = recent.take_while(|it| intervention.at_ns - it.at_ns <= REPETITION_NS);
    let is_repeated = recent.any(|it| (&it.node, &it.text) == (&intervention.node, &intervention.text));
    if !io.admit_intervention(entry, intervention) {
        *command = Command::new(["SELECT", "0"]);
    } else if !is_repeated {
        cx.record(Some(node), Event::ProgramAsked { fault: cx.ledger.fault_number(entry) });
    }
}

/// The platform's reply to a command of the controller with this timeline index.
pub(super) fn answer(command: &Command, entry: usize, cx: &mut ClusterContext<'_>) -> Reply {
    if command.is(0, "RCSIM") {
        let line = Vec::from_iter(command.words().skip(1).map(String::from_utf8_lossy)).join(" ");
        return obey(line.trim(), entry, cx).unwrap_or_else(Reply::err);
    }
    // Client libraries send the others when they connect.
    if command.is(0, "HELLO") {
        let protocol = if command.is(1, "3") { 3 } else { 2 };
        let pairs = [("server", Reply::bulk(PLATFORM_HOST)), ("proto", Reply::Integer(protocol))];
        return Reply::Map(pairs.map(|(key, value)| (Reply::bulk(key), value)).into());
    }
    match command.is_any(&["AUTH", "CLIENT", "SELECT"]) {
        true => Reply::ok(),
        false if command.is(0, "PING") => Reply::simple("PONG"),
        false => Reply::err(format_args!("this is no node; send RCSIM and an order; {ORDERS}")),
    }
}

fn obey(line: &str, controller: usize, cx: &mut ClusterContext<'_>) -> Result<Reply, String> {
    if line.eq_ignore_ascii_case("nodes") {
        return Ok(Reply::bulk(describe_nodes(cx).to_string()));
    }
    let entries = read_order(line, controller, cx)?;
    let at_ns = cx.schedule.now().0;
    let intervention = Intervention::new(at_ns, None, entries[0].kind().word().to_owned(), line.to_owned());
    if cx.io.admit_intervention(controller, intervention) {
        cx.io.controllers.orders.push(entries);
        cx.schedule.after(Span::ZERO, WorldEvent::Orders);
    }
    Ok(Reply::ok())
}

/// What a platform knows. For roles and slots, a controller has to ask the nodes.
fn describe_nodes(cx: &ClusterContext<'_>) -> Value {
    let describe = |place| {
        let address = cx.io.addresses.client_address(place);
        json!({
            "name": cx.io.directory.name(host_of(place)),
            "host": address.ip().to_string(),
            "port": address.port(),
            "alive": cx.hosts[place].machine().has_process(),
        })
    };
    json!({ "nodes": cx.io.directory.places().map(describe).collect::<Value>() })
}

/// The timeline entries of an order. They need have no effect, because a controller may repeat itself.
fn read_order(line: &str, controller: usize, cx: &ClusterContext<'_>) -> Result<Vec<Entry>, String> {
    let typed = match line.split_once(' ') {
        Some((word, nodes)) if word.eq_ignore_ascii_case("reboot") => {
            typed_entry(&format!("stop {nodes} for 1ms"))
        }
        _ => typed_entry(line),
    };
    let mut json = typed?.ok_or_else(|| format!("unknown order \"{line}\"; {ORDERS}"))?;

    let io = &*cx.io;
    let is_free =
        |id: &String| io.plan.iter().chain(io.controllers.orders.iter().flatten()).all(|it| it.id != *id);
    let first_number =
        io.controllers.interventions_of(controller).iter().filter(|it| it.node.is_none()).count() + 1;
    json["id"] = (first_number..)
        .map(|number| format!("{}-order-{number}", io.plan[controller].id))
        .find(is_free)
        .into();

    // The rest of the scenario has been read before.
    let cluster = Scenario { cluster: io.scenario.cluster.clone(), ..Scenario::named("order") };
    let vocabulary = Vocabulary { has_binaries: true, ..Vocabulary::default() };
    let entries = cluster.addition_at(Span::from_nanos(cx.schedule.now().0), json, &vocabulary)?;
    let is_allowed =
        |it: &Entry| matches!(it.kind(), ActionKind::Crash | ActionKind::Stop | ActionKind::Restart);
    if !entries.iter().all(is_allowed) {
        return Err(format!("a controller cannot order \"{line}\"; {ORDERS}"));
    }
    Ok(entries.into_iter().map(Entry::optional).collect())
}
