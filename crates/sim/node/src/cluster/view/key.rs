//! A node's record as a part of the key of a state. `stepwise/key.rs` says why no pattern here has `..`.

use rcsim_protocol::NodeIx;

use super::{NodeRow, Peer, PeerDetails, View};
use crate::cluster::link::{LinkId, Links};
use crate::cluster::stepwise::KeyPart;

impl View {
    /// All that a decision can read about a node in the table.
    pub(crate) fn record_key(&self, node: NodeIx, links: &Links) -> Vec<KeyPart> {
        let View {
            rows,
            inbound,
            reports,
            // Read below through `peer` and `pong_received`; the rest of a pulse is derived from the record.
            peers: _,
            pulses: _,
            // In the caller's part of the key.
            me: _,
            order: _,
            // Derived from the records.
            has_hostnames: _,
            unsettled: _,
            // Only invalidates caches.
            topology: _,
            // Only shortens a search.
            demoted_reporters: _,
        } = self;
        // Marks and card are derived from the record.
        let NodeRow { address, flags, marks: _, card: _ } = rows[node.index()];
        let peer = self.peer(node);
        let Peer { data_received, ping_sent, config_epoch, repl_offset, slots, link, master, details: _ } =
            peer;
        let PeerDetails {
            // Only assertions read it.
            has_stale_replica: _,
            ctime,
            inbound_lost_time,
            meet_sent,
            dial_time,
            fail_time,
            voted_time,
            ballot,
            orphaned_time,
            replicas,
            hostname,
            client_ip,
            names,
        } = peer.details();
        let numbers = [
            i64::from(flags.0),
            self.pong_received(node),
            *data_received,
            *ping_sent,
            repl_offset.0,
            link_key(*link, links),
            link_key(inbound[node.index()], links),
            *ctime,
            *inbound_lost_time,
            *meet_sent,
            *dial_time,
            *fail_time,
            *voted_time,
            *ballot as i64,
            *orphaned_time,
            replicas.len() as i64,
        ];
        let mut parts: Vec<KeyPart> = numbers.into_iter().map(KeyPart::Number).collect();
        parts.extend([KeyPart::Address(address), KeyPart::ConfigEpoch(*config_epoch)]);
        parts.extend([KeyPart::Slots(slots.runs()), KeyPart::Member(*master), KeyPart::Shard(*client_ip)]);
        parts.extend(replicas.iter().map(|replica| KeyPart::Member(Some(*replica))));
        for (reporter, time) in reports.about(node) {
            parts.extend([KeyPart::Member(Some(reporter)), KeyPart::Number(time)]);
        }
        if hostname.is_some() || names.is_some() {
            parts.push(KeyPart::text((hostname, names)));
        }
        parts
    }
}

/// Whether a link knows extensions, or -1 if there is no link. The other fields of an established link never change.
fn link_key(link: Option<LinkId>, links: &Links) -> i64 {
    link.and_then(|id| links.get(id)).map_or(-1, |link| i64::from(link.knows_extensions))
}
