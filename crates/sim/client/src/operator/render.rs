//! Formats nodes and slots for output.
//!
//! Rules: CL-6, CL-7.

use rcsim_protocol::SlotSet;

use super::node::ClusterNode;
use super::single::Single;
use super::tool::Words;

/// Formats slots as ranges: `[0-448],[450]`.
pub(crate) fn slot_list(slots: &SlotSet) -> String {
    let run = |(first, last)| if first == last { format!("[{first}]") } else { format!("[{first}-{last}]") };
    slots.runs().into_iter().map(run).collect::<Vec<_>>().join(",")
}

/// Formats slots as ranges for CLUSTER MIGRATESLOTS: `0-448 450-450`.
pub(crate) fn ranges(slots: &SlotSet) -> String {
    slots.runs().into_iter().map(|(first, last)| format!("{first}-{last}")).collect::<Vec<_>>().join(" ")
}

/// Formats a node with its slots and replicas, indented by this many spaces, without a final newline (CL-6).
pub(crate) fn node(node: &ClusterNode, indent: usize) -> String {
    let margin = " ".repeat(indent);
    let role = if node.is_replica { "S" } else { "M" };
    let mut text = if node.is_dirty && node.replicates.is_some() {
        format!("{margin}S: {} {}", node.id, node.address())
    } else {
        let flags = node.flags.iter().map(String::as_str).filter(|flag| *flag != "myself");
        let flags = flags.collect::<Vec<_>>().join(",");
        let slots = slot_list(node.slots());
        let count = node.slots().len();
        let address = node.address();
        format!("{margin}{role}: {} {address}\n{margin}   slots:{slots} ({count} slots) {flags}", node.id)
    };
    if let Some(master) = &node.replicates {
        text.push_str(&format!("\n{margin}   replicates {master}"));
    } else if node.replicas > 0 {
        text.push_str(&format!("\n{margin}   {} additional replica(s)", node.replicas));
    }
    text
}

/// Formats the number of keys and slots of a master (CL-7).
pub(crate) fn summary(node: &ClusterNode, keys: i64, replicas: usize, words: &Words) -> String {
    let id = node.id.get(..8).unwrap_or(&node.id);
    let address = node.address();
    let slots = node.slots().len();
    format!("{address} ({id}...) -> {keys} keys | {slots} slots | {replicas} {}.\n", words.replicas)
}

/// The average number of keys per slot (of 16384), as a `float` with two decimals (CL-7).
pub(crate) fn keys_per_slot(keys: i64) -> String {
    Single::whole(keys).over(Single::whole(16384)).hundredths()
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::Slot;

    use super::*;
    use crate::operator::listing::{Endpoint, lines};

    fn known(listing: &str) -> ClusterNode {
        let line = lines(listing).next().expect("a line");
        let mut node = ClusterNode::new(line.address.clone());
        node.learn(&line);
        node.holdings = crate::operator::listing::Holdings::read(&line.slots);
        node
    }

    #[test]
    fn cl_6_a_master_and_a_replica() {
        let mut master =
            known("cad1 127.0.0.1:22202@32202 myself,master - 0 0 3 connected 10923-11825 11827\n");
        master.replicas = 1;
        let text = "    M: cad1 127.0.0.1:22202\n       slots:[10923-11825],[11827] (904 slots) master\n       1 additional replica(s)";
        assert_eq!(super::node(&master, 4), text);
        let replica = known("38c2 127.0.0.1:22204@32204 myself,slave cad1 0 0 3 connected\n");
        let text = "S: 38c2 127.0.0.1:22204\n   slots: (0 slots) slave\n   replicates cad1";
        assert_eq!(super::node(&replica, 0), text);
    }

    #[test]
    fn cl_6_one_that_is_to_become_a_replica_shows_no_slots() {
        let mut node = ClusterNode::new(Endpoint { host: "n4".to_owned(), port: 6379, bus_port: 0 });
        (node.id, node.replicates, node.is_dirty) = ("1643".to_owned(), Some("9d03".to_owned()), true);
        assert_eq!(super::node(&node, 0), "S: 1643 n4:6379\n   replicates 9d03");
    }

    #[test]
    fn cl_7_keys_per_slot() {
        for (keys, text) in [(0, "0.00"), (17, "0.00"), (274, "0.02"), (16384, "1.00"), (81920, "5.00")] {
            assert_eq!(keys_per_slot(keys), text, "{keys}");
        }
        let slots: SlotSet = [0, 1, 2, 9].into_iter().filter_map(Slot::new).collect();
        assert_eq!((slot_list(&slots), ranges(&slots)), ("[0-2],[9]".to_owned(), "0-2 9-9".to_owned()));
    }
}
