//! The nodes on the bench: a cluster that has stood for long, newcomers, strangers.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};

use rcsim_node::boot::{FormedMember, FormedTable};
use rcsim_node::{Boot, ConnectionId, Formed, LongRunning, Node};
use rcsim_protocol::bus::Header;
use rcsim_protocol::{Epoch, NodeAddress, NodeFlags, NodeId, Offset, ReplicationId, Settings, SlotSet};

use super::telling::slots;
use super::{Mood, NodeBench, PORT, Party, REPLICAS, Random};

impl NodeBench {
    /// A cluster that has stood for long: masters n1 … with slots as redis-cli splits them, then their replicas.
    pub(crate) fn formed(&mut self, masters: u16, replicas: u16, settings: &Settings, real: &[&str]) {
        let scenario = rcsim_scenario::Cluster { masters, replicas, ..rcsim_scenario::Cluster::default() };
        let members = scenario.members();
        for member in &members {
            self.add_party(&member.name);
        }
        let epoch = Epoch(members.len() as u64);
        let index = |name: &str| members.iter().position(|member| member.name == name).expect("a member");
        for (party, member) in members.iter().enumerate() {
            let header = &mut self.parties[party].header;
            header.current_epoch = epoch;
            header.config_epoch = Epoch(party as u64 + 1);
            header.offset = Offset(280);
            if let rcsim_scenario::MemberRole::Master(ranges) = &member.role {
                header.slots = slots(ranges);
            }
        }
        for (party, member) in members.iter().enumerate() {
            if let rcsim_scenario::MemberRole::Replica(master) = &member.role {
                self.follow(party, index(master));
            }
        }
        let table = FormedTable::from(self.table());
        for name in real {
            self.start_formed(index(name), table.clone(), settings);
        }
        for name in real {
            self.connect_formed(index(name));
        }
    }

    /// A new node that knows no other; real at once.
    pub(crate) fn newcomer(&mut self, name: &str, settings: &Settings) {
        let party = self.add_party(name);
        let boot = Boot {
            key_clock_ms: None,
            behaviour: rcsim_protocol::Behaviour::default(),
            settings: settings.clone(),
            port: PORT,
            cport: PORT + 10_000,
            config: None,
            files: rcsim_node::Files::new(),
        };
        let (node, effects) = self.lend(party, |out| Node::boot(boot, out));
        let node = node.expect("there is no file to be corrupt");
        self.parties[party].header.sender = node.me();
        self.parties[party].node = Some(node);
        self.apply(party, effects);
    }

    /// A puppet that no real node knows yet; a master without slots.
    pub(crate) fn stranger(&mut self, name: &str) {
        self.add_party(name);
    }

    fn add_party(&mut self, name: &str) -> usize {
        let number = self.parties.len() as u8 + 1;
        let id = NodeId::from_bytes([b'a' + number - 1; 40]);
        let address = NodeAddress::new(IpAddr::V4(Ipv4Addr::new(10, 0, 0, number)), PORT);
        let header = Header {
            sender: self.registry.node(id),
            // The IP is not announced: receivers take the socket's (WR-2).
            address: self.registry.address(NodeAddress { ip: None, ..address }),
            current_epoch: Epoch::ZERO,
            config_epoch: Epoch::ZERO,
            offset: Offset(0),
            slots: SlotSet::empty(),
            master: None,
            flags: NodeFlags::MYSELF | NodeFlags::MASTER,
            cluster_failed: false,
            paused: false,
            force_ack: false,
            extensions: false,
            is_short: false,
        };
        let place = self.registry.address(address);
        let dice = Random(u64::from(number));
        let name = name.to_owned();
        self.parties.push(Party { name, mood: Mood::Answers, header, address, place, node: None, dice });
        self.parties.len() - 1
    }

    /// From now on this party's messages say that it is a replica; it tells its master's epoch and slots (WR-16).
    pub(crate) fn follow(&mut self, party: usize, master: usize) {
        let told = self.parties[master].header.clone();
        let header = &mut self.parties[party].header;
        header.flags = NodeFlags::MYSELF | NodeFlags::SLAVE;
        header.master = Some(told.sender);
        header.config_epoch = told.config_epoch;
        header.slots = told.slots;
    }

    fn table(&self) -> Vec<FormedMember> {
        let member = |party: &Party| FormedMember {
            names: None,
            id: party.header.sender,
            address: party.address,
            master: party.header.master,
            version: rcsim_protocol::Version::Redis70,
            shard: self.registry.id(party.header.master.unwrap_or(party.header.sender)),
            config_epoch: party.header.config_epoch,
            slots: if party.header.master.is_some() { SlotSet::empty() } else { party.header.slots.clone() },
            pong_age_ms: 0,
        };
        self.parties.iter().map(member).collect()
    }

    fn start_formed(&mut self, party: usize, table: FormedTable, settings: &Settings) {
        let header = &self.parties[party].header;
        let process = LongRunning {
            behaviour: rcsim_protocol::Behaviour::default(),
            settings: settings.clone(),
            port: PORT,
            cport: PORT + 10_000,
            offset: header.offset,
            replication_id: ReplicationId([7; 5]),
        };
        let formed = Formed { process, me: header.sender, table, current_epoch: header.current_epoch };
        let master = header.master;
        let (mut node, effects) = self.lend(party, |out| Node::formed(formed, out));
        for (index, other) in self.parties.iter().enumerate() {
            let socket = SocketAddr::new(other.address.literal_ip().expect("it has one"), PORT);
            if master == Some(other.header.sender) {
                node.boot_with_master_link_up(socket);
            } else if other.header.master == Some(self.parties[party].header.sender) {
                node.boot_with_synced_replica(ConnectionId(REPLICAS + index as u32), socket, PORT);
            }
        }
        self.parties[party].node = Some(node);
        self.apply(party, effects);
    }

    /// Both links of a real node with all others.
    fn connect_formed(&mut self, party: usize) {
        let now_ms = self.now_ms;
        for other in (0..self.parties.len()).filter(|other| *other != party) {
            let peer = self.parties[other].header.sender;
            let ips = [&self.parties[other], &self.parties[party]]
                .map(|party| party.address.literal_ip().expect("it has one"));
            for inbound in [false, true] {
                let node = self.parties[party].node.as_mut().expect("it is real");
                let link = node.add_established_link_at_boot(peer, ips[0], ips[1], inbound, now_ms);
                let ends = if inbound { &mut self.inbound } else { &mut self.outbound };
                ends.insert((party, other), link);
                self.ends.insert((party, link), (other, None));
            }
        }
        // The other end has its name by now if it is a real node, too.
        for other in (0..party).filter(|other| self.parties[*other].node.is_some()) {
            for (mine, theirs) in [(other, party), (party, other)] {
                let out = self.outbound[&(mine, theirs)];
                let into = self.inbound[&(theirs, mine)];
                self.ends.insert((mine, out), (theirs, Some(into)));
                self.ends.insert((theirs, into), (mine, Some(out)));
            }
        }
    }
}
