//! Parses the reply of CLUSTER NODES: one line per node.
//!
//! Rules: CL-4. An incomplete text is parsed as far as possible and never causes a panic.

use rcsim_protocol::words::leading_integer;
use rcsim_protocol::{SLOT_COUNT, Slot, SlotSet};

/// One line of CLUSTER NODES.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct NodesLine<'a> {
    pub(crate) id: &'a str,
    pub(crate) address: Endpoint,
    /// The address as printed: `ip:port@cport`.
    pub(crate) address_text: &'a str,
    pub(crate) flags: Vec<&'a str>,
    /// The master's id, or `-`.
    pub(crate) master: &'a str,
    pub(crate) link_state: &'a str,
    /// Ranges, single slots, and migrating or importing slots in brackets.
    pub(crate) slots: Vec<&'a str>,
}

/// The address of a node.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Endpoint {
    pub(crate) host: String,
    pub(crate) port: u16,
    /// 0 while unknown.
    pub(crate) bus_port: u16,
}

impl Endpoint {
    /// Parses `host:port`, ignoring `@bus-port` and anything after it; `None` without a colon.
    pub(crate) fn read(text: &str) -> Option<Endpoint> {
        let (address, bus_port) = text.rsplit_once('@').unwrap_or((text, ""));
        let (host, port) = address.rsplit_once(':')?;
        Some(Endpoint { host: host.to_owned(), port: port_in(port), bus_port: port_in(bus_port) })
    }
}

/// The slots that a node owns, and those that are migrating or importing.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Holdings {
    pub(crate) slots: SlotSet,
    /// Migrating slots, with the id of the target.
    pub(crate) migrating: Vec<(Slot, String)>,
    /// Importing slots, with the id of the source.
    pub(crate) importing: Vec<(Slot, String)>,
}

impl Holdings {
    pub(crate) fn read(words: &[&str]) -> Holdings {
        let mut holdings = Holdings::default();
        for word in words {
            let open = word.strip_prefix('[').map(|word| word.trim_end_matches(']'));
            let [to, from] = ["->-", "-<-"].map(|arrow| open.and_then(|open| open.split_once(arrow)));
            if let Some((slot, other)) = to.or(from) {
                let list = if to.is_some() { &mut holdings.migrating } else { &mut holdings.importing };
                list.extend(slot_in(slot).map(|slot| (slot, other.to_owned())));
            } else if open.is_none() {
                let (first, last) = word.split_once('-').unwrap_or((word, word));
                if let (Some(first), Some(last)) = (slot_in(first), slot_in(last)) {
                    holdings.slots.insert_range(first, last);
                }
            }
        }
        holdings
    }
}

/// Parses the lines. Missing fields are empty; a line without an address is skipped.
pub(crate) fn lines(listing: &str) -> impl Iterator<Item = NodesLine<'_>> {
    listing.split_inclusive('\n').filter_map(|line| line.strip_suffix('\n')).filter_map(line_in)
}

fn line_in(line: &str) -> Option<NodesLine<'_>> {
    let mut words = line.split(' ');
    let mut next = || words.next().unwrap_or_default();
    let id = next();
    let address_text = next();
    let flags = next();
    let master = next();
    let _ping_sent = next();
    let _pong_received = next();
    let _epoch = next();
    let link_state = next();
    let slots = words.filter(|word| !word.is_empty()).collect();
    let address = Endpoint::read(address_text)?;
    let flags = flags.split(',').collect();
    Some(NodesLine { id, address, address_text, flags, master, link_state, slots })
}

/// The integer at the beginning of a text, as C's `atoi` parses it; 0 if there is none.
pub(crate) fn number_in(text: &str) -> i64 {
    leading_integer(text.trim_start()).max(-i64::MAX)
}

/// The port at the beginning of a text; 0 if there is none.
pub(crate) fn port_in(text: &str) -> u16 {
    u16::try_from(number_in(text)).unwrap_or(0)
}

fn slot_in(text: &str) -> Option<Slot> {
    let number = text.parse().ok().filter(|number| *number < SLOT_COUNT)?;
    Slot::new(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cl_4_a_line_of_a_real_server() {
        let listing = "9d03 127.0.0.1:22201@32201,n2 myself,master - 0 1795348667000 12 connected 4 7-8 [9->-cad1] [3-<-0f03]\n\
                       ab0d 127.0.0.1:22205@32205 slave,fail? 0f03 0 1795348667057 11 disconnected\n";
        let [mine, other] = &lines(listing).collect::<Vec<_>>()[..] else { panic!("two lines") };
        assert_eq!((mine.id, mine.master, mine.link_state), ("9d03", "-", "connected"));
        assert_eq!(mine.address, Endpoint { host: "127.0.0.1".to_owned(), port: 22201, bus_port: 32201 });
        assert_eq!(mine.flags, ["myself", "master"]);
        let slot = |number| Slot::new(number).expect("a slot");
        let holdings = Holdings::read(&mine.slots);
        assert_eq!(holdings.slots, [4, 7, 8].map(slot).into_iter().collect());
        assert_eq!(holdings.migrating, [(slot(9), "cad1".to_owned())]);
        assert_eq!(holdings.importing, [(slot(3), "0f03".to_owned())]);
        assert_eq!((&other.flags[..], other.link_state), (&["slave", "fail?"][..], "disconnected"));
        assert!(other.slots.is_empty());
    }

    #[test]
    fn what_is_no_listing_is_read_as_far_as_it_is_one() {
        for text in ["", "\n", "x", "x y\n", "a :0@0 m\n", "a b:c@d e f g h i j k [l->- [ ] - 99999 5-3 -1\n"]
        {
            for line in lines(text) {
                assert_eq!(Holdings::read(&line.slots).slots.len(), 0, "{text:?}");
            }
        }
    }

    #[test]
    fn numbers_are_read_as_c_reads_them() {
        for (text, expected) in [("12", 12), (" -3x", -3), ("+4", 4), ("x", 0), ("", 0), ("6379,n1", 6379)] {
            assert_eq!(number_in(text), expected, "{text:?}");
        }
    }
}
