//! The published ports of a service.

use std::net::IpAddr;

use rcsim_scenario::{TreeNode, code};

use super::{Import, plain};

/// A port of the machine that leads to one of a container.
pub(super) struct Port {
    /// The only address of the machine at which it is open, if there is one.
    pub(super) address: Option<IpAddr>,
    pub(super) published: u16,
    pub(super) target: u16,
    /// Whether Docker chooses the published port from a range.
    pub(super) is_from_range: bool,
}

/// Reads `ports`.
pub(super) fn read(service: &TreeNode, import: &mut Import<'_>) -> Vec<Port> {
    let mut ports = Vec::new();
    for node in service.get("ports").map(TreeNode::elements).unwrap_or_default() {
        let text = match node.get("target").and_then(plain) {
            Some(target) => {
                let text = |key: &str| node.get(key).and_then(plain);
                let published = text("published").map_or(String::new(), |it| format!("{it}:"));
                text("host_ip").map_or(String::new(), |it| format!("{it}:")) + &published + &target
            }
            None => plain(node).unwrap_or_default(),
        };
        match parse(&text) {
            Some(parsed) => ports.extend(parsed),
            None => {
                let message = format!("cannot read \"{text}\" as a published port");
                import.error(code::NOT_COMPOSE, node.place, message).help("it is one such as \"7001:6379\"");
            }
        }
    }
    ports
}

/// `7001:6379`, `127.0.0.1:7001:6379`, `7000-7005:7000-7005/tcp`. A port alone is published at one that Docker chooses.
fn parse(text: &str) -> Option<Vec<Port>> {
    let text = text.split('/').next().unwrap_or_default();
    let (rest, target) = text.rsplit_once(':').unwrap_or(("", text));
    let target = range(target)?;
    if rest.is_empty() {
        return Some(Vec::new());
    }
    let (address, published) = rest.rsplit_once(':').map_or((None, rest), |(ip, port)| (Some(ip), port));
    let address = match address.map(|ip| ip.trim_matches(['[', ']'])) {
        None | Some("") => None,
        Some(ip) => Some(ip.parse::<IpAddr>().ok()?).filter(|ip| !ip.is_unspecified()),
    };
    if published.is_empty() || published == "0" {
        return Some(Vec::new());
    }
    let published = range(published)?;
    if published.len() != target.len() && target.len() != 1 {
        return None;
    }
    let is_from_range = published.len() > target.len();
    let pairs = published.zip(target);
    Some(pairs.map(|(published, target)| Port { address, published, target, is_from_range }).collect())
}

fn range(text: &str) -> Option<std::ops::RangeInclusive<u16>> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let first = first.trim().parse().ok()?;
    let last = last.trim().parse().ok()?;
    (first > 0 && first <= last).then_some(first..=last)
}
