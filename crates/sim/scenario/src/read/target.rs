//! Reads targets and resolves their names.

use super::{Reading, did_you_mean};
use crate::code;
use crate::model::Target;
use crate::source::TreeNode;
use crate::table::{Allowed, ValueKind};
use crate::words::{self, TARGET_WORDS};

/// A target as a file writes it, where every name is that of a node; `None` if the text is no target.
pub fn parse_target(text: &str) -> Option<Target> {
    words::target(text).ok()
}

impl<'a> Reading<'a> {
    /// One target, or a list of them.
    pub(crate) fn target(&mut self, node: &TreeNode, kind: &ValueKind) -> Option<Target> {
        let mut members = self.targets(node, kind)?;
        match members.len() {
            1 => members.pop(),
            _ => Some(Target::List(members)),
        }
    }

    /// The members of a target that may be a list.
    pub(crate) fn targets(&mut self, node: &TreeNode, kind: &ValueKind) -> Option<Vec<Target>> {
        let nodes = if node.text().is_some() { std::slice::from_ref(node) } else { node.elements() };
        let read: Vec<_> = nodes.iter().map(|element| self.one_target(element, kind)).collect();
        let flat =
            |target| if let Target::List(nodes_of_zone) = target { nodes_of_zone } else { vec![target] };
        let members: Vec<_> =
            read.into_iter().collect::<Option<Vec<_>>>()?.into_iter().flat_map(flat).collect();
        Some(members).filter(|members| !members.is_empty())
    }

    fn one_target(&mut self, node: &TreeNode, kind: &ValueKind) -> Option<Target> {
        let target = self.resolve_zones(node, words::target(node.text()?).ok()?)?;
        let target = self.named(target);
        self.check_known(node, &target);
        if let ValueKind::Target(allowed) = kind {
            self.check_allowed(node, &target, *allowed);
        }
        Some(target)
    }

    /// Converts names of clients and terminals.
    fn named(&self, target: Target) -> Target {
        match target {
            Target::Node(name) if self.clients.contains(&name) => Target::Client(name),
            Target::Node(name) if self.terminals.contains(&name) => Target::Terminal(name),
            // The host of a real server is that of a terminal.
            Target::Node(name) if self.is_real_server(&name) => Target::Terminal(name),
            other => other,
        }
    }

    /// Whether the name is left to a real server. It is resolved when its entry acts.
    fn is_real_server(&self, name: &str) -> bool {
        let is_taken =
            [&self.node_names, &self.clients, &self.terminals].iter().any(|names| names.contains(name));
        self.vocabulary.real_servers && is_real_server_name(name) && !is_taken
    }

    fn is_application(&self, target: &Target) -> bool {
        match target {
            Target::Terminal(name) => self.application_hosts.contains(name),
            other => *other == Target::Sender,
        }
    }

    fn check_known(&mut self, place: &TreeNode, target: &Target) {
        match target {
            Target::Node(name) if self.is_real_server(name) => (),
            Target::Node(name) => self.check_node(place, name, true),
            Target::TargetsOf(id) => self.check_entry_id(place, id),
            Target::MasterOfNode(inner) => self.check_known(place, inner),
            Target::ReplicaOf(inner) | Target::ReplicasOf(inner) => {
                self.check_known(place, inner);
                self.check_replicas(place);
            }
            Target::OneOf(inner) | Target::Expendable(inner) => self.check_known(place, inner),
            Target::List(members) => members.iter().for_each(|member| self.check_known(place, member)),
            Target::Replicas => self.check_replicas(place),
            _ => (),
        }
    }

    fn check_replicas(&mut self, place: &TreeNode) {
        if !self.has_replicas {
            let message = "this cluster has no replicas".to_owned();
            self.diagnostics.warning(code::NO_SUCH_REPLICA, place.place, message).at(&place.pointer);
        }
    }

    /// A node must have this name; in a target it could be a client's or a target word too.
    pub(crate) fn check_node(&mut self, place: &TreeNode, name: &str, in_target: bool) {
        let is_unknown = !self.node_names.contains(name) && !self.diagnostics.is_full();
        let Some(nodes) = self.nodes.as_ref() else { return };
        if !is_unknown {
            return;
        }
        let named = self.clients.iter().chain(&self.terminals).map(String::as_str);
        let words = TARGET_WORDS.iter().map(|(word, _)| *word).chain(named);
        let others: Vec<&str> = if in_target { words.collect() } else { Vec::new() };
        let help = match in_target && is_real_server_name(name) {
            true => "real servers take part only in `rcsim serve --bus`".to_owned(),
            false => names_help(name, nodes, &others),
        };
        let kind = if in_target { "node or client" } else { "node" };
        let message = format!("there is no {kind} \"{name}\"");
        self.diagnostics.error(code::UNKNOWN_NAME, place.place, message).at(&place.pointer).help(help);
    }

    /// A client must have this name.
    pub(crate) fn check_client(&mut self, node: &TreeNode) {
        let Some(name) =
            node.text().filter(|name| !self.clients.contains(*name) && !self.diagnostics.is_full())
        else {
            return;
        };
        let message = format!("there is no client \"{name}\"");
        let help = did_you_mean(name, self.clients.iter().map(String::as_str), "no client has this name");
        self.diagnostics.error(code::UNKNOWN_NAME, node.place, message).at(&node.pointer).help(help);
    }

    fn check_allowed(&mut self, place: &TreeNode, target: &Target, allowed: Allowed) {
        let (message, help) = match innermost(target) {
            Target::Terminal(name) if self.is_real_server(name) => {
                // Network faults and triggers may name it.
                if allowed.rest || self.entry.is_none() {
                    return;
                }
                let help = "kill or signal its process yourself";
                (format!("\"{name}\" is a real server, so only network faults can be applied to it"), help)
            }
            Target::Client(name) if !allowed.clients || !matches!(target, Target::Client(_)) => {
                let help = "a client can be paused, partitioned and cut off";
                (format!("the client \"{name}\" is not allowed here: expected a node"), help)
            }
            sender @ Target::Sender if !self.entry.is_some_and(|entry| entry.has_request) => {
                let help = "name the host, or wait for a request with \"when\": { \"command\": … }";
                (format!("\"{sender}\" is not allowed here: no request triggers this entry"), help)
            }
            host if self.is_application(host) => {
                if allowed.applications && target == host {
                    return;
                }
                let help = "an application can be crashed, stopped, restarted, paused, slowed, partitioned, cut off, and given \
                     a wrong clock";
                (format!("the application \"{host}\" is not allowed here: expected a node"), help)
            }
            Target::Terminal(name) if !allowed.terminals || !matches!(target, Target::Terminal(_)) => {
                let help = "a terminal can be crashed, paused, partitioned and cut off";
                (format!("the terminal \"{name}\" is not allowed here: expected a node"), help)
            }
            Target::Rest if !allowed.rest => {
                let help = "\"*\" means all other hosts, and only in a partition, a cut or a network fault; for all \
                 nodes write \"all\"";
                ("\"*\" is not allowed here".to_owned(), help)
            }
            Target::It if !self.entry.is_some_and(|entry| entry.is_triggered) => {
                let help = "only an entry with \"when\" has a triggering event";
                ("\"it\" is not allowed here: no event triggers this entry".to_owned(), help)
            }
            _ => return,
        };
        self.diagnostics.error(code::WRONG_TARGET, place.place, message).at(&place.pointer).help(help);
    }
}

/// The help for a name that no node has: the nearest one, or, where only the number is wrong, all of them.
pub(super) fn names_help(name: &str, nodes: &[String], others: &[&str]) -> String {
    let last = |letter: char| nodes.iter().rfind(|node| node.starts_with(letter));
    if nodes.first().is_some_and(|first| first != "n1") {
        let all = format!("the nodes are {}", nodes.join(", "));
        return did_you_mean(name, nodes.iter().map(String::as_str).chain(others.iter().copied()), &all);
    }
    let mut all = format!("the nodes are n1 to {}", last('n').map_or("n1", String::as_str));
    if let Some(extra) = last('e') {
        all = format!("{all} and e1 to {extra}");
    }
    let is_number = name.strip_prefix(['n', 'e', 'c']).is_some_and(|rest| rest.parse::<u32>().is_ok());
    let known = nodes.iter().map(String::as_str).chain(others.iter().copied());
    if is_number { all } else { did_you_mean(name, known, &all) }
}

/// `real-8000`, or `real-10-0-0-2-8000` for a second server with that port.
fn is_real_server_name(name: &str) -> bool {
    name.starts_with("real-") && name.rsplit('-').next().is_some_and(|port| port.parse::<u16>().is_ok())
}

/// The target inside `master-of:`, `replica-of:` and the like.
fn innermost(target: &Target) -> &Target {
    match target {
        Target::MasterOfNode(inner)
        | Target::ReplicaOf(inner)
        | Target::ReplicasOf(inner)
        | Target::OneOf(inner)
        | Target::Expendable(inner) => innermost(inner),
        other => other,
    }
}
