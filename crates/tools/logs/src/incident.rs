//! The cluster as its logs show it: members, their roles and masters at any time, on one common clock.

mod member;

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::{Gather, SharedSort};

use crate::clocks;
use crate::identity::{OwnIds, owners};
use crate::reading::id::LoggedId;
use crate::reading::line::LoggedRole;
use crate::reading::log::{Log, TimedStatement};
use crate::reading::notice::Effect;
use crate::reading::said::LogStatement;
use crate::reading::speaker::without_rotation;
use crate::reading::time::{has_year, shift_into_year};
use crate::reading::unique_names::UniqueNames;
use crate::reading::zone;
use crate::syncs;
pub use member::IncidentMember;

/// A replica connects to a new master, and plans an election after a FAIL, within this time.
const REACTION_MS: i64 = 1_500;
/// A replica that was refused tries again, and sends its sync request, within this time.
const FIRST_SYNC_MS: i64 = 2_000;
/// A master that refuses connections is marked FAIL within this time, with any usual node timeout.
const FAIL_MS: i64 = 120_000;

/// A replica's master from a time on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Following {
    from_ms: i64,
    /// Whether it may have had this master before, too.
    is_old: bool,
    replica: usize,
    master: usize,
}

/// All that the logs of one cluster say.
#[derive(Clone, Debug, Default)]
pub struct LoggedIncident {
    /// The nodes: those with a log first.
    pub members: Vec<IncidentMember>,
    /// The master of each node, by its own log or by that of others.
    masters: Vec<Following>,
    /// Each replica and master that belong together without any guess at an address.
    sure_pairs: BTreeSet<(usize, usize)>,
    /// Ports that the logs name with several hosts.
    shared_ports: BTreeSet<String>,
    /// The member with each node ID.
    by_id: BTreeMap<LoggedId, usize>,
    span_ms: (i64, i64),
    /// The time, member and index of each statement that a replication connection was lost or refused, in order.
    broken_connections: Vec<(i64, usize, usize)>,
}

impl LoggedIncident {
    /// Puts the logs together.
    pub fn of(mut logs: Vec<Log>) -> LoggedIncident {
        zone::convert_to_common(&mut logs);
        let written = logs.iter().filter(|log| log.lines > 0);
        if let Some(dated_ms) = written.map(Log::first_ms).find(|at_ms| has_year(*at_ms)) {
            let undated = logs.iter_mut().filter(|log| !has_year(log.first_ms()));
            undated.for_each(|log| log.shift(shift_into_year(log.first_ms(), dated_ms)));
        }
        let mut owned = owners(logs);
        let clocks = clocks::align(&mut owned);
        let mut members: Vec<IncidentMember> = owned
            .into_iter()
            .zip(clocks)
            .map(|((ids, log), clock)| IncidentMember {
                ids,
                log: Some(log),
                clock,
                ..IncidentMember::default()
            })
            .collect();
        let known: BTreeSet<LoggedId> = members.iter().flat_map(|member| member.ids.all.clone()).gather();
        let mentioned =
            members.iter().flat_map(IncidentMember::moments).flat_map(|moment| moment.said.others());
        let strangers: BTreeSet<LoggedId> = mentioned.filter(|id| !known.contains(id)).gather();
        let stranger = |id| IncidentMember {
            ids: OwnIds { all: vec![id], is_guessed: false },
            ..IncidentMember::default()
        };
        members.extend(strangers.into_iter().map(stranger));
        let ids = members
            .iter()
            .enumerate()
            .rev()
            .flat_map(|(index, it)| it.ids.all.iter().map(move |id| (*id, index)));
        let written =
            || members.iter().filter_map(|member| member.log.as_ref()).filter(|log| !log.activity.is_empty());
        let span_ms =
            (written().map(Log::first_ms).min().unwrap_or(0), written().map(Log::last_ms).max().unwrap_or(0));
        let mut incident =
            LoggedIncident { by_id: ids.gather(), span_ms, members, ..LoggedIncident::default() };
        incident.note_addresses();
        incident.match_syncs();
        let guessed_address = incident.match_last_address();
        incident.add_refusing_masters();
        incident.add_reconnecting_replicas();
        name(&mut incident.members);
        incident.note_masters(guessed_address.as_ref());
        incident.note_broken_connections();
        incident
    }

    /// The name of the node with an ID. If it is a guess whose ID that is, the ID comes first.
    pub(crate) fn name_of(&self, id: LoggedId) -> String {
        match self.member(id).map(|member| &self.members[member]) {
            None => "another node".to_owned(),
            Some(member) if member.ids.is_guessed => format!("node-{} (perhaps {})", id.short(), member.name),
            Some(member) => member.name.clone(),
        }
    }

    /// The member with this id.
    pub fn member(&self, id: LoggedId) -> Option<usize> {
        self.by_id.get(&id).copied()
    }

    /// The member at this address, if only one can be meant.
    pub fn at_address(&self, address: &str) -> Option<usize> {
        let (host, port) = address.rsplit_once(':').filter(|(host, _)| !host.is_empty())?;
        let has = |wanted: &str| {
            let mut found =
                (0..self.members.len()).filter(|index| self.members[*index].addresses.contains(wanted));
            match (found.next(), found.next()) {
                (Some(only), None) => Some(only),
                _ => None,
            }
        };
        // The port alone is enough if no other host is known to use it. Most hosts use the default port.
        let is_local = ["127.0.0.1", "::1", "localhost"].contains(&host);
        let is_telling = is_local || port != "6379" && !self.shared_ports.contains(port);
        has(address).or_else(|| if is_telling { has(&format!(":{port}")) } else { None })
    }

    /// The master that a member followed at a time, or was about to follow.
    pub fn master_of(&self, member: usize, at_ms: i64) -> Option<usize> {
        let mut own = self.masters.iter().filter(|following| following.replica == member);
        let before = own.clone().rfind(|following| following.from_ms <= at_ms);
        before.or_else(|| own.next().filter(|first| first.is_old)).map(|following| following.master)
    }

    /// Whether [`LoggedIncident::master_of`] rests on a guess at whose an address is.
    pub(crate) fn is_master_guessed(&self, member: usize, at_ms: i64) -> bool {
        self.master_of(member, at_ms).is_some_and(|master| !self.sure_pairs.contains(&(member, master)))
    }

    /// Whether [`LoggedIncident::is_master`] rests on a guess at whose an address is.
    pub(crate) fn is_role_guessed(&self, member: usize) -> bool {
        self.members[member].log.is_none()
            && self.is_master(member, i64::MAX).is_some()
            && !self.sure_pairs.iter().any(|(replica, master)| *replica == member || *master == member)
    }

    /// Whether one of two members replicated from the other at a time.
    pub(crate) fn are_partners(&self, one: usize, other: usize, at_ms: i64) -> bool {
        self.master_of(one, at_ms) == Some(other) || self.master_of(other, at_ms) == Some(one)
    }

    /// Whether a member was a master at a time; `None` if nothing tells.
    pub fn is_master(&self, member: usize, at_ms: i64) -> Option<bool> {
        let log = self.members[member].log.as_ref().filter(|log| !log.hides_its_role());
        let roles = log.map(|log| log.roles.as_slice()).unwrap_or_default();
        let own = roles.iter().rfind(|(from_ms, _)| *from_ms <= at_ms).or(roles.first());
        if let Some((_, role)) = own {
            return Some(*role == LoggedRole::Master);
        }
        // A node without a log: it follows others, or others follow it.
        let told =
            self.masters.iter().filter(|following| [following.replica, following.master].contains(&member));
        let before = told.clone().rfind(|following| following.from_ms <= at_ms);
        before
            .or(told.clone().next().filter(|first| first.is_old))
            .map(|following| following.master == member)
    }

    /// The first and the last time in all logs.
    pub fn span_ms(&self) -> (i64, i64) {
        self.span_ms
    }

    /// The version of the server that most logs name last.
    pub fn version(&self) -> Option<&str> {
        let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
        for member in &self.members {
            let last = member.moments().iter().rev().find_map(|moment| match &moment.said {
                LogStatement::Version(version) => Some(version.as_str()),
                _ => None,
            });
            *counts.entry(last.unwrap_or_default()).or_default() += 1;
        }
        counts.remove("");
        counts.into_iter().max_by_key(|(_, count)| *count).map(|(version, _)| version)
    }

    /// The statements in a period that a replication connection was lost or refused, each with its member.
    pub(crate) fn broken_connections(
        &self,
        from_ms: i64,
        to_ms: i64,
    ) -> impl Iterator<Item = (usize, &TimedStatement)> {
        let later = &self.broken_connections
            [self.broken_connections.partition_point(|(at_ms, ..)| *at_ms < from_ms)..];
        let inside = later.iter().take_while(move |(at_ms, ..)| *at_ms <= to_ms);
        inside.map(|(_, member, index)| (*member, &self.members[*member].moments()[*index]))
    }

    fn note_broken_connections(&mut self) {
        for (member, own) in self.members.iter().enumerate() {
            for (index, moment) in own.moments().iter().enumerate() {
                if matches!(
                    moment.said,
                    LogStatement::MasterLost | LogStatement::Refused | LogStatement::ReplicaLost(_)
                ) {
                    self.broken_connections.push((moment.at_ms, member, index));
                }
            }
        }
        self.broken_connections.shared_sort();
    }

    fn note_addresses(&mut self) {
        let names: Vec<(LoggedId, String)> = self
            .members
            .iter()
            .filter_map(|member| member.log.as_ref())
            .flat_map(|log| log.names.iter().map(|(id, name)| (*id, name.clone())))
            .chain(self.members.iter().flat_map(told_addresses))
            .collect();
        for member in &mut self.members {
            let called =
                names.iter().filter(|(id, _)| member.ids.all.contains(id)).map(|(_, name)| name.clone());
            let mut addresses: BTreeSet<String> = called.gather();
            let mut ports = BTreeSet::new();
            let mut ips = BTreeSet::new();
            for moment in member.moments() {
                match &moment.said {
                    LogStatement::Port(port) => {
                        ports.insert(*port);
                    }
                    LogStatement::OwnIp(ip) => {
                        ips.insert(ip.clone());
                    }
                    _ => {}
                }
            }
            if let Some(log) =
                member.log.as_ref().filter(|log| ports.is_empty() && !log.name.contains("pid-"))
            {
                // Many people call their logs after the ports.
                let digits =
                    without_rotation(&log.name).rsplit(|letter: char| !letter.is_ascii_digit()).next();
                ports.extend(
                    digits.filter(|digits| digits.len() >= 4).and_then(|digits| digits.parse::<u16>().ok()),
                );
            }
            addresses.extend(ports.iter().map(|port| format!(":{port}")));
            addresses.extend(ips.iter().flat_map(|ip| ports.iter().map(move |port| format!("{ip}:{port}"))));
            let streams = member.moments().iter().filter_map(|moment| match &moment.said {
                LogStatement::OwnStream(stream) => Some(stream.clone()),
                _ => None,
            });
            member.streams = streams.collect();
            member.addresses = addresses;
        }
        let own = self.members.iter().flat_map(|member| &member.addresses);
        let all: BTreeSet<&String> = own.chain(self.members.iter().flat_map(peer_addresses)).gather();
        let mut ports = BTreeSet::new();
        let with_host =
            all.iter().filter_map(|address| address.rsplit_once(':')).filter(|(host, _)| !host.is_empty());
        self.shared_ports =
            with_host.filter(|(_, port)| !ports.insert(*port)).map(|(_, port)| port.to_owned()).collect();
    }

    /// Gives a replica and its master the addresses by which they call each other in the lines of one sync request.
    fn match_syncs(&mut self) {
        for (member, address) in syncs::addresses(&self.members) {
            if self.at_address(&address).is_none() && !self.members[member].has_address() {
                self.members[member].addresses.insert(address);
            }
        }
    }

    /// One node without an address, and one address without a node, probably belong together. Returns that address, which
    /// may also be that of a node whose ID no log mentions.
    fn match_last_address(&mut self) -> Option<String> {
        let told = self.members.iter().flat_map(peer_addresses);
        let open: BTreeSet<String> =
            told.filter(|address| self.at_address(address).is_none()).cloned().gather();
        let logs = self.members.iter().filter(|member| member.log.is_some()).count();
        let mut bare = self.members.iter_mut().filter(|member| !member.has_address());
        if let (Some(member), None) = (bare.next(), bare.next())
            && open.len() == 1
            && logs >= 3
            && peer_addresses(member).all(|address| !open.contains(address))
        {
            member.addresses = open;
            return member.addresses.first().cloned();
        }
        None
    }

    /// Gives a member to each address at which a replica was refused: the only node that it saw fail meanwhile, or a new one.
    fn add_refusing_masters(&mut self) {
        for replica in 0..self.members.len() {
            let member = &self.members[replica];
            let refusals = member.moments().iter().filter(|moment| moment.said == LogStatement::Refused);
            // A replica that starts a moment before its master is refused too, and that master's log may be here.
            let has_unplaced_log = self
                .members
                .iter()
                .enumerate()
                .any(|(index, other)| index != replica && other.log.is_some() && !other.has_address());
            let is_early = |at_ms: i64| {
                member.said_near(at_ms, REACTION_MS, |said| *said == LogStatement::Starting)
                    && member
                        .between(at_ms, at_ms + FIRST_SYNC_MS)
                        .iter()
                        .any(|later| later.said == LogStatement::AsksForStream)
            };
            let refusals = refusals.filter(|moment| !(has_unplaced_log && is_early(moment.last_ms)));
            let refusals = refusals.filter_map(|moment| {
                let meanwhile = member.between(moment.at_ms, moment.at_ms + FAIL_MS).iter();
                let meanwhile = meanwhile.take_while(|later| {
                    !matches!(later.said, LogStatement::Synced(_)) && !later.said.changes_role()
                });
                let failed: BTreeSet<LoggedId> = meanwhile.filter_map(|later| later.said.failed()).gather();
                let only = match failed.first() {
                    Some(id) if failed.len() == 1 => self.member(*id),
                    _ => None,
                };
                Some((member.master_address(moment.at_ms)?.to_owned(), only))
            });
            let mut refusals: Vec<(String, Option<usize>)> = refusals.collect();
            refusals.shared_sort_by_key(|(_, failed)| failed.is_none());
            for (address, failed) in refusals {
                if self.at_address(&address).is_some() || !address.contains(':') {
                    continue;
                }
                let master =
                    failed.filter(|failed| !self.members[*failed].has_address()).unwrap_or_else(|| {
                        self.members.push(IncidentMember::default());
                        self.members.len() - 1
                    });
                self.members[master].addresses.insert(address);
            }
        }
    }

    /// Gives a member to each address from which a replica reconnected, unless a known node may be that replica.
    fn add_reconnecting_replicas(&mut self) {
        let may_be_it = |member: &IncidentMember| {
            let mut later = member.moments().iter().skip(1);
            let has_lost_link =
                later.any(|moment| matches!(moment.said, LogStatement::MasterLost | LogStatement::Starting));
            !member.has_address() && (member.is_poorly_known() || has_lost_link)
        };
        if self.members.iter().any(may_be_it) {
            return;
        }
        let reconnections = self
            .members
            .iter()
            .flat_map(|member| member.moments().iter().filter_map(|moment| member.reconnection(moment)));
        let addresses: BTreeSet<String> = reconnections.map(|(address, _)| address.to_owned()).gather();
        for address in addresses {
            if address.contains(':') && self.at_address(&address).is_none() {
                self.members
                    .push(IncidentMember { addresses: [address].into(), ..IncidentMember::default() });
            }
        }
    }

    fn note_masters(&mut self, guessed_address: Option<&String>) {
        let mut masters = Vec::new();
        let mut sure_pairs = BTreeSet::new();
        let by_stream =
            |stream: &String| self.members.iter().position(|member| member.streams.contains(stream));
        for (index, member) in self.members.iter().enumerate() {
            for TimedStatement { at_ms, said, .. } in member.moments() {
                let (replica, master) = match said {
                    LogStatement::Reconfigured(master)
                    | LogStatement::Migrating(master)
                    | LogStatement::OldMaster(master) => (Some(index), self.member(*master)),
                    LogStatement::Connecting(address) => (Some(index), self.at_address(address)),
                    LogStatement::MasterStream(stream) => (Some(index), by_stream(stream)),
                    LogStatement::ReplicaOf(replica, master) => (self.member(*replica), self.member(*master)),
                    LogStatement::HandoverRequested(replica) => (self.member(*replica), Some(index)),
                    LogStatement::ReplicaAsks(address) => (self.at_address(address), Some(index)),
                    LogStatement::ElectionScheduled(_) => {
                        (Some(index), failed_master(member, *at_ms).and_then(|id| self.member(id)))
                    }
                    _ => continue,
                };
                let is_change = |said: &LogStatement| {
                    matches!(
                        said,
                        LogStatement::Reconfigured(_)
                            | LogStatement::Migrating(_)
                            | LogStatement::ReplicaOf(..)
                    ) || said.has_effect(Effect::ChangesRole)
                };
                let is_old = !is_change(said)
                    && !matches!(said, LogStatement::ReplicaAsks(_))
                    && !member.between(*at_ms - REACTION_MS, *at_ms).iter().any(|moment| {
                        !matches!(moment.said, LogStatement::ReplicaOf(..)) && is_change(&moment.said)
                    });
                let is_guessed = match said {
                    LogStatement::Connecting(address) | LogStatement::ReplicaAsks(address) => {
                        Some(address) == guessed_address
                    }
                    _ => false,
                };
                if let Some((replica, master)) =
                    replica.zip(master).filter(|(replica, master)| replica != master)
                {
                    masters.push(Following { from_ms: *at_ms, is_old, replica, master });
                    if !is_guessed {
                        sure_pairs.insert((replica, master));
                    }
                }
            }
        }
        masters.shared_sort();
        masters.dedup_by_key(|following| (following.replica, following.master));
        self.masters = masters;
        self.sure_pairs = sure_pairs;
    }
}

/// The master of a replica that plans an election: the only node that it saw fail just before.
fn failed_master(member: &IncidentMember, at_ms: i64) -> Option<LoggedId> {
    let before = member.between(at_ms - REACTION_MS, at_ms).iter();
    let is_manual = before.clone().any(|moment| matches!(moment.said, LogStatement::FailoverRequested(_)));
    let failed: BTreeSet<LoggedId> = before.filter_map(|moment| moment.said.failed()).gather();
    if failed.len() == 1 && !is_manual { failed.first().copied() } else { None }
}

/// The addresses of a member's masters and replicas.
fn peer_addresses(member: &IncidentMember) -> impl Iterator<Item = &String> {
    member.moments().iter().filter_map(|moment| match &moment.said {
        LogStatement::Connecting(address) | LogStatement::ReplicaAsks(address) => Some(address),
        _ => None,
    })
}

/// The addresses that a member's log gives to the IDs of other nodes.
fn told_addresses(member: &IncidentMember) -> impl Iterator<Item = (LoggedId, String)> {
    member.moments().iter().enumerate().filter_map(|(index, moment)| match &moment.said {
        LogStatement::Moved(id, address) => Some((*id, address.clone())),
        LogStatement::Reconfigured(id) | LogStatement::Migrating(id) => {
            let next = member.moments()[index + 1..].iter();
            let mut next =
                next.take_while(|next| next.at_ms - moment.at_ms < REACTION_MS && !next.said.changes_role());
            next.find_map(|next| match &next.said {
                LogStatement::Connecting(address) => Some((*id, address.clone())),
                _ => None,
            })
        }
        _ => None,
    })
}

/// Names as people gave them to their files; nodes without a log are called by their ids.
fn name(members: &mut [IncidentMember]) {
    let paths: Vec<String> = members
        .iter()
        .map(|member| member.log.as_ref().map_or(String::new(), |log| without_rotation(&log.name).to_owned()))
        .collect();
    let parts: Vec<Vec<&str>> = paths.iter().map(|path| path.rsplit(['/', '\\']).collect()).collect();
    // Where all files are called alike, their folders differ.
    let with_log = || parts.iter().filter(|parts| !parts[0].is_empty());
    let depth = (0..3).find(|depth| {
        let names: BTreeSet<Option<&&str>> = with_log().map(|parts| parts.get(*depth)).gather();
        names.len() == with_log().count()
    });
    let mut taken = UniqueNames::default();
    for (member, parts) in members.iter_mut().zip(&parts) {
        let id = member.ids.all.last().map(|id| format!("node-{}", id.short()));
        let file = parts.get(depth.unwrap_or(0)).copied().unwrap_or(parts[0]);
        let name = match member.log {
            Some(_) if file == "-" => "stdin".to_owned(),
            Some(_) => valid(file),
            None => id.unwrap_or_else(|| {
                valid(&format!("node-{}", member.addresses.first().map_or("", String::as_str)))
            }),
        };
        member.name = taken.take(name);
    }
}

/// The text as a name that a scenario may have.
fn valid(text: &str) -> String {
    const WORDS: [&str; 7] = ["one", "minority", "majority", "masters", "replicas", "all", "it"];
    let letter = |letter: char| if letter.is_ascii_alphanumeric() || letter == '_' { letter } else { '-' };
    let name: String = text.chars().take(40).map(letter).collect();
    let name = name.trim_matches('-');
    match name.starts_with(|letter: char| letter.is_ascii_alphabetic()) && !WORDS.contains(&name) {
        true => name.to_owned(),
        false => format!("n{name}"),
    }
}
