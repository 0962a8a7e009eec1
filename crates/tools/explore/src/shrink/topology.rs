//! Removes nodes. Their names are numbers, so the remaining nodes get new names everywhere.

use rcsim_scenario::Scenario;
use serde_json::Value;

use super::shrink_state::ShrinkState;

/// Removes replicas, then masters, one at a time.
pub(super) fn nodes(bench: &mut ShrinkState<'_>) {
    // Custom names have no numbers to adjust.
    if !bench.scenario().cluster.names.is_empty() {
        return;
    }
    while smaller(bench.scenario()).into_iter().any(|candidate| bench.try_instead(candidate)) {}
}

fn smaller(scenario: &Scenario) -> Vec<Scenario> {
    let masters = scenario.cluster.masters;
    let replicas = scenario.cluster.replicas;
    let without_replica =
        (0..replicas).map(|rank| Fewer { masters, replicas, without: Without::Replica(rank) });
    let removable = if masters > 1 { masters } else { 0 };
    let without_master =
        (0..removable).map(|master| Fewer { masters, replicas, without: Without::Master(master) });
    without_replica.chain(without_master).filter_map(|fewer| fewer.of(scenario)).collect()
}

/// The nodes to remove; counted from 0.
#[derive(Clone, Copy, Debug)]
enum Without {
    /// This master with its replicas.
    Master(u16),
    /// This replica of every master.
    Replica(u16),
}

/// A cluster with fewer nodes.
#[derive(Clone, Copy, Debug)]
struct Fewer {
    masters: u16,
    replicas: u16,
    without: Without,
}

impl Fewer {
    /// The scenario without these nodes, and without everything that refers to them.
    fn of(self, scenario: &Scenario) -> Option<Scenario> {
        let mut value: Value = serde_json::from_str(&scenario.to_json()).ok()?;
        for part in ["timeline", "clients", "expect"] {
            self.rename_members(value.get_mut(part));
        }
        self.rename_members(value.get_mut("cluster").and_then(|cluster| cluster.get_mut("nodes")));
        let text = value.to_string();
        let renamed = rcsim_scenario::parse(&text, "candidate", &rcsim_runner::vocabulary());
        // The node counts are still the old ones, and all new names are within them.
        let mut fewer = renamed.ok()?;
        match self.without {
            Without::Master(_) => fewer.cluster.masters -= 1,
            Without::Replica(_) => fewer.cluster.replicas -= 1,
        }
        Some(fewer)
    }

    /// Renames the nodes in each member of a list or object. Members that refer to a removed node are removed.
    fn rename_members(self, list: Option<&mut Value>) {
        match list {
            Some(Value::Array(members)) => members.retain_mut(|member| self.rename(member)),
            Some(Value::Object(members)) => {
                let old = std::mem::take(members);
                for (name, mut member) in old {
                    let mut name = Value::String(name);
                    if self.rename(&mut name) && self.rename(&mut member) {
                        members.insert(name.as_str().unwrap_or_default().to_owned(), member);
                    }
                }
            }
            _ => {}
        }
    }

    /// Renames the nodes in all texts of a value. Returns `false` if a text refers to a removed node.
    fn rename(self, value: &mut Value) -> bool {
        match value {
            Value::String(text) => match self.renamed(text) {
                Some(renamed) => {
                    *text = renamed;
                    true
                }
                None => false,
            },
            Value::Array(members) => members.iter_mut().all(|member| self.rename(member)),
            Value::Object(members) => members.values_mut().all(|member| self.rename(member)),
            _ => true,
        }
    }

    /// Renames the nodes in a text; `None` if it refers to a removed node.
    fn renamed(self, text: &str) -> Option<String> {
        let is_inner = |c: char| c.is_ascii_alphanumeric() || c == '_';
        let mut renamed = String::new();
        let mut rest = text;
        while let Some(start) = rest.find(is_inner) {
            let end = rest[start..].find(|c| !is_inner(c)).map_or(rest.len(), |length| start + length);
            let word = &rest[start..end];
            renamed.push_str(&rest[..start]);
            match word
                .strip_prefix('n')
                .and_then(|number| number.parse::<u16>().ok())
                .filter(|number| *number > 0)
            {
                Some(number) => renamed.push_str(&format!("n{}", self.number(number - 1)? + 1)),
                None => renamed.push_str(word),
            }
            rest = &rest[end..];
        }
        Some(renamed + rest)
    }

    /// The new number of a node, counted from 0. Additional nodes keep their number.
    fn number(self, node: u16) -> Option<u16> {
        let Fewer { masters, replicas, without } = self;
        if node >= masters * (1 + replicas) {
            return Some(node);
        }
        // The masters come first, then the first replica of each, then the second.
        let master = node % masters;
        let row = node / masters;
        match without {
            Without::Master(gone) if master == gone => None,
            Without::Master(gone) => Some(row * (masters - 1) + master - u16::from(master > gone)),
            Without::Replica(gone) if row == gone + 1 => None,
            Without::Replica(gone) => Some((row - u16::from(row > gone + 1)) * masters + master),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_close_up_when_a_master_goes_with_its_replicas() {
        let fewer = Fewer { masters: 3, replicas: 1, without: Without::Master(1) };
        let text = |text: &str| fewer.renamed(text);
        assert_eq!(text("n1, n3, n4 and {id-of:n6}").as_deref(), Some("n1, n2, n3 and {id-of:n4}"));
        assert_eq!(text("--cluster fix n5"), None);
        assert_eq!(text("c1 names another").as_deref(), Some("c1 names another"));
    }

    #[test]
    fn the_second_replicas_become_the_first() {
        let fewer = Fewer { masters: 3, replicas: 2, without: Without::Replica(0) };
        assert_eq!(fewer.renamed("n3 n7 n9").as_deref(), Some("n3 n4 n6"));
        assert_eq!(fewer.renamed("n4"), None);
    }
}
