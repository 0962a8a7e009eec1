//! Computes the configuration signature of a node: a text with all owners and their slots.
//!
//! Rules: CL-5. Two nodes agree if their signatures are equal. Migrating and importing slots are ignored.

use rcsim_protocol::SharedSort;

use super::listing::lines;

/// The signature of a CLUSTER NODES reply.
pub(crate) fn signature(listing: &str) -> String {
    let owner = |line: super::listing::NodesLine<'_>| {
        let mut slots: Vec<&str> = line.slots.into_iter().filter(|slots| !slots.starts_with('[')).collect();
        slots.shared_sort();
        (!slots.is_empty()).then(|| format!("{}:{}", line.id, slots.join(",")))
    };
    let mut owners: Vec<String> = lines(listing).filter_map(owner).collect();
    owners.shared_sort();
    owners.join("|")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cl_5_order_replicas_and_open_slots_do_not_count() {
        let one = "b 10.0.0.2:6379@16379 master - 0 0 2 connected 7-9 5\n\
                   a 10.0.0.1:6379@16379 myself,master - 0 0 1 connected 0-4 [5->-b]\n\
                   c 10.0.0.3:6379@16379 slave a 0 0 1 connected\n";
        let other = "a 10.0.0.1:6379@16379 master - 0 5 1 connected 0-4\n\
                     b 10.0.0.2:6379@16379 myself,master - 0 0 9 disconnected 5 7-9\n";
        assert_eq!(signature(one), "a:0-4|b:5,7-9");
        assert_eq!(signature(other), signature(one));
        assert_ne!(signature(&other.replace(" 5 ", " 6 ")), signature(one));
    }
}
