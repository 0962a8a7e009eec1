//! The work of an operator as a program inside the simulation. It only sends commands, so it works on binaries too.

use rcsim::prelude::{Connection, Program, Shell};
use rcsim_protocol::{Command, Reply, Slot, SlotSet, key_slot};
use rcsim_scenario::Span;

use crate::announcement::bus_port;

/// The number of keys in one MIGRATE, and its timeout in ms, as with `redis-cli --cluster reshard`.
const KEYS_PER_MIGRATE: usize = 10;
const MIGRATE_TIMEOUT_MS: &str = "60000";
/// The time for which a reply, or a change that spreads by gossip, is awaited.
const REPLY_LIMIT: Span = Span::from_secs(120);
const WAIT_LIMIT: Span = Span::from_secs(60);
/// The pauses between two looks at such a change grow from the first to the second.
const PAUSES: [Span; 2] = [Span::from_millis(1), Span::from_millis(200)];

/// How to reach a node.
#[derive(Clone, Debug)]
pub(crate) struct Endpoint {
    pub(crate) name: String,
    pub(crate) port: u16,
    pub(crate) password: String,
}

/// Something for the operator to do.
#[derive(Clone, Debug)]
pub(crate) enum Job {
    /// Sends a command to each node in turn, until one refuses it.
    Send { nodes: Vec<Endpoint>, words: Vec<String> },
    /// Sends CLUSTER FAILOVER in these words to a replica, and waits until it is a master.
    FailOver { replica: Endpoint, words: Vec<String> },
    /// Moves a slot with its keys, or stops after half of them.
    MoveSlot { slot: Slot, from: Endpoint, to: Endpoint, stops_halfway: bool },
    /// Introduces empty nodes to the `members` and to each other. Each comes with the name of its master, if any.
    Join { nodes: Vec<(Endpoint, Option<String>)>, members: Vec<Endpoint> },
    /// Spreads the slots of a master over its heirs, if there is one. Then the `members` forget these node IDs.
    Leave { master: Option<(Endpoint, Vec<Endpoint>)>, ids: Vec<String>, members: Vec<Endpoint> },
}

impl Job {
    /// The program exits with 1 after it has printed why the job has failed.
    pub(crate) fn into_program(self) -> Program {
        Program::new(move |shell| {
            let job = self.clone();
            Box::pin(async move {
                job.run(&shell).await.map_err(|why| shell.print_error(&format!("{why}\n"))).map_or(1, |()| 0)
            })
        })
    }

    async fn run(self, shell: &Shell) -> Result<(), String> {
        match self {
            Job::Send { nodes, words } => {
                for mut node in Session::open_all(shell, nodes).await? {
                    node.send(Command::new(&words)).await.map_err(without_arguments)?;
                }
                Ok(())
            }
            Job::FailOver { replica, words } => {
                let mut node = Session::open(shell, replica).await?;
                let mut wait = Wait::new(shell);
                node.send(Command::new(&words)).await?;
                while !node.text(&["INFO", "replication"]).await?.contains("role:master") {
                    wait.pause(&format!("{} has not been promoted", node.node.name)).await?;
                }
                Ok(())
            }
            Job::MoveSlot { slot, from, to, stops_halfway } => {
                let mut source = Session::open(shell, from).await?;
                let mut target = Session::open(shell, to).await?;
                migrate_slot(slot, &mut source, &mut target, stops_halfway).await
            }
            Job::Join { nodes, members } => {
                let mut members = Session::open_all(shell, members).await?;
                for (node, master) in nodes {
                    let joined = join(shell, node, master, &mut members).await?;
                    members.push(joined);
                }
                Ok(())
            }
            Job::Leave { master, ids, members } => {
                let mut members = Session::open_all(shell, members).await?;
                if let Some((master, heirs)) = master {
                    let mut source = Session::open(shell, master).await?;
                    let heirs = Session::open_all(shell, heirs).await?;
                    give_away_slots(shell, &mut source, heirs).await?;
                    for member in &mut members {
                        member.await_slots_gone(shell, &source.id, &SlotSet::empty()).await?;
                    }
                }
                forget(&ids, &mut members).await
            }
        }
    }
}

/// Error replies quote arguments, which may be passwords, and the story keeps a job's error.
fn without_arguments(error: String) -> String {
    match error.find(" '").zip(error.rfind('\'')) {
        Some((first, last)) => format!("{} …{}", &error[..first], &error[last + 1..]),
        None => error,
    }
}

/// Moves a slot with its keys, in the steps of `redis-cli --cluster reshard`. It can continue a move that was stopped.
async fn migrate_slot(
    slot: Slot,
    source: &mut Session,
    target: &mut Session,
    stops_halfway: bool,
) -> Result<(), String> {
    let slot = &slot.to_string();
    let source_id = &source.id.clone();
    let target_id = &target.id.clone();
    target.ask(&["CLUSTER", "SETSLOT", slot, "IMPORTING", source_id]).await?;
    source.ask(&["CLUSTER", "SETSLOT", slot, "MIGRATING", target_id]).await?;
    if stops_halfway {
        let count: usize = source.text(&["CLUSTER", "COUNTKEYSINSLOT", slot]).await?.parse().unwrap_or(0);
        return migrate_keys(slot, count.div_ceil(2), source, target).await;
    }
    migrate_keys(slot, usize::MAX, source, target).await?;
    target.ask(&["CLUSTER", "SETSLOT", slot, "NODE", target_id]).await?;
    // A source that has given away its last slot may be a replica by now, which refuses this. Or its replicas have followed
    // the slot, and cannot acknowledge it. Either way it learns the new owner from gossip.
    match source.ask(&["CLUSTER", "SETSLOT", slot, "NODE", target_id]).await {
        Err(why) if !why.contains("SETSLOT only with") && !why.contains("NOREPLICAS") => Err(why),
        _ => Ok(()),
    }
}

/// Moves at most this many keys of a slot.
async fn migrate_keys(
    slot: &str,
    mut most: usize,
    source: &mut Session,
    target: &mut Session,
) -> Result<(), String> {
    let ip = target.connection.peer().to_string();
    let port = target.node.port.to_string();
    let password = target.node.password.as_str();
    let auth = if password.is_empty() { Vec::new() } else { vec!["AUTH", password] };
    let head = [vec!["MIGRATE", &ip, &port, "", "0", MIGRATE_TIMEOUT_MS], auth, vec!["KEYS"]].concat();
    loop {
        let keys =
            source.keys(&["CLUSTER", "GETKEYSINSLOT", slot, &most.min(KEYS_PER_MIGRATE).to_string()]).await?;
        if keys.is_empty() {
            return Ok(());
        }
        most = most.saturating_sub(keys.len());
        let migrate =
            Command::new(head.iter().map(|word| word.as_bytes()).chain(keys.iter().map(Vec::as_slice)));
        source.send(migrate).await?;
    }
}

/// Gives each heir an equal share of the source's slots.
async fn give_away_slots(shell: &Shell, source: &mut Session, mut heirs: Vec<Session>) -> Result<(), String> {
    let slots: Vec<Slot> = source.slots_of(&source.id.clone()).await?.iter().collect();
    let shares: Vec<&[Slot]> = slots.chunks(slots.len().div_ceil(heirs.len()).max(1)).collect();
    // A write to an empty slot would be lost between the look at the keys and the change of the owner.
    source.ask(&["CLIENT", "PAUSE", MIGRATE_TIMEOUT_MS, "WRITE"]).await?;
    let with_keys = give_away_empty_slots(shell, source, &mut heirs, &shares).await;
    source.ask(&["CLIENT", "UNPAUSE"]).await?;
    let with_keys = with_keys?;
    for (heir, share) in heirs.iter_mut().zip(shares) {
        for slot in share.iter().filter(|slot| with_keys.contains(**slot)) {
            migrate_slot(*slot, source, heir, false).await?;
        }
    }
    Ok(())
}

/// Moves the slots without keys as ranges, which is much cheaper than one by one. Returns the other slots.
async fn give_away_empty_slots(
    shell: &Shell,
    source: &mut Session,
    heirs: &mut [Session],
    shares: &[&[Slot]],
) -> Result<SlotSet, String> {
    let keyspace = source.text(&["INFO", "keyspace"]).await?;
    if keyspace.lines().any(|line| line.starts_with("db") && !line.starts_with("db0:")) {
        return Err(format!("{} has keys outside of database 0, which rcsim cannot move", source.node.name));
    }
    let mut with_keys = SlotSet::empty();
    source.keys(&["KEYS", "*"]).await?.iter().for_each(|key| _ = with_keys.insert(key_slot(key)));
    for (heir, share) in heirs.iter_mut().zip(shares) {
        let empty: Vec<Slot> = share.iter().copied().filter(|slot| !with_keys.contains(*slot)).collect();
        heir.claim(&empty, &source.id).await?;
    }
    source.await_slots_gone(shell, &source.id.clone(), &with_keys).await?;
    Ok(with_keys)
}

/// Makes an empty node a member, and waits until it and all others agree about that.
async fn join(
    shell: &Shell,
    node: Endpoint,
    master: Option<String>,
    members: &mut [Session],
) -> Result<Session, String> {
    let mut wait = Wait::new(shell);
    let mut new = loop {
        match Session::open(shell, node.clone()).await {
            Ok(session) => break session,
            Err(why) => wait.pause(&why).await?,
        }
    };
    for member in members.iter_mut() {
        let ip = member.connection.peer().to_string();
        let port = member.node.port;
        new.ask(&["CLUSTER", "MEET", &ip, &port.to_string(), &bus_port(port).to_string()]).await?;
    }
    for member in members.iter_mut() {
        while new.line_of(&member.id).await?.is_empty() || member.line_of(&new.id).await?.is_empty() {
            wait.pause(&format!("{} and {} do not know each other", node.name, member.node.name)).await?;
        }
    }
    if let Some(master) =
        members.iter().find(|it| Some(&it.node.name) == master.as_ref()).map(|it| it.id.clone())
    {
        new.ask(&["CLUSTER", "REPLICATE", &master]).await?;
        while !new.text(&["INFO", "replication"]).await?.contains("master_link_status:up") {
            wait.pause(&format!("{} is not in sync with its master", node.name)).await?;
        }
        for member in members.iter_mut() {
            // The fourth field is the ID of the master. A spare replica may have moved on to an orphaned master.
            while member.line_of(&new.id).await?.get(3).is_none_or(|master| master == "-") {
                wait.pause(&format!("{} does not know that {} is a replica", member.node.name, node.name))
                    .await?;
            }
        }
    }
    while !new.is_cluster_ok().await? && members[0].is_cluster_ok().await? {
        wait.pause(&format!("{} has cluster_state:fail", node.name)).await?;
    }
    Ok(new)
}

async fn forget(ids: &[String], members: &mut [Session]) -> Result<(), String> {
    for member in members {
        for id in ids {
            match member.ask(&["CLUSTER", "FORGET", id]).await {
                Err(why) if !why.contains("Unknown node") => return Err(why),
                _ => {}
            }
        }
    }
    Ok(())
}

/// A connection to a node.
struct Session {
    node: Endpoint,
    id: String,
    connection: Connection,
}

impl Session {
    async fn open(shell: &Shell, node: Endpoint) -> Result<Session, String> {
        let connected = shell.connect(&node.name, node.port).await;
        let connection = connected.map_err(|why| format!("cannot connect to {}: {why}", node.name))?;
        let password = node.password.clone();
        let mut session = Session { node, id: String::new(), connection };
        if !password.is_empty() {
            session.ask(&["AUTH", &password]).await?;
        }
        session.id = session.text(&["CLUSTER", "MYID"]).await?;
        Ok(session)
    }

    async fn open_all(shell: &Shell, nodes: Vec<Endpoint>) -> Result<Vec<Session>, String> {
        let mut sessions = Vec::new();
        for node in nodes {
            sessions.push(Session::open(shell, node).await?);
        }
        Ok(sessions)
    }

    async fn send(&mut self, command: Command) -> Result<Reply, String> {
        match self.connection.ask_with_timeout(command, REPLY_LIMIT).await {
            Ok(Reply::Error(why)) => Err(format!("{} replies: {why}", self.node.name)),
            Ok(reply) => Ok(reply),
            Err(why) => Err(format!("{}: {why}", self.node.name)),
        }
    }

    async fn ask(&mut self, words: &[&str]) -> Result<Reply, String> {
        self.send(Command::new(words)).await
    }

    async fn text(&mut self, words: &[&str]) -> Result<String, String> {
        self.ask(words).await.map(|reply| reply.to_string())
    }

    async fn keys(&mut self, words: &[&str]) -> Result<Vec<Vec<u8>>, String> {
        let Reply::Array(keys) = self.ask(words).await? else { return Ok(Vec::new()) };
        Ok(keys
            .into_iter()
            .filter_map(|key| if let Reply::Bulk(key) = key { Some(key) } else { None })
            .collect())
    }

    async fn is_cluster_ok(&mut self) -> Result<bool, String> {
        Ok(self.text(&["CLUSTER", "INFO"]).await?.contains("cluster_state:ok"))
    }

    /// The fields that CLUSTER NODES has for a node; none if it is unknown.
    async fn line_of(&mut self, id: &str) -> Result<Vec<String>, String> {
        let table = self.text(&["CLUSTER", "NODES"]).await?;
        let line = table.lines().find(|line| line.starts_with(id));
        Ok(line.into_iter().flat_map(str::split_ascii_whitespace).map(str::to_owned).collect())
    }

    /// The slots of a node in the view of this one.
    async fn slots_of(&mut self, id: &str) -> Result<SlotSet, String> {
        let mut slots = SlotSet::empty();
        for range in self.line_of(id).await?.iter().skip(8) {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            if let [Some(first), Some(last)] = [first, last].map(|word| word.parse().ok().and_then(Slot::new))
            {
                slots.insert_range(first, last);
            }
        }
        Ok(slots)
    }

    /// Waits until a node has no other slots than `kept`, in the view of this one.
    async fn await_slots_gone(&mut self, shell: &Shell, id: &str, kept: &SlotSet) -> Result<(), String> {
        let mut wait = Wait::new(shell);
        while !self.slots_of(id).await?.without(kept).is_empty() {
            wait.pause(&format!("{} has not learned the new owners of the slots", self.node.name)).await?;
        }
        Ok(())
    }

    /// Takes slots without keys from another node, with a config epoch that beats it.
    async fn claim(&mut self, slots: &[Slot], source_id: &str) -> Result<(), String> {
        let Some((last, others)) = slots.split_last() else { return Ok(()) };
        let runs = others.chunk_by(|one, next| one.number() + 1 == next.number());
        let borders: Vec<String> =
            runs.flat_map(|run| [run[0], run[run.len() - 1]]).map(|it| it.to_string()).collect();
        if !borders.is_empty() {
            // In a transaction, because the cluster would be down between the last two.
            self.ask(&["MULTI"]).await?;
            self.ask(&["CLUSTER", "BUMPEPOCH"]).await?;
            for name in ["DELSLOTSRANGE", "ADDSLOTSRANGE"] {
                let words: Vec<&str> =
                    ["CLUSTER", name].into_iter().chain(borders.iter().map(String::as_str)).collect();
                self.ask(&words).await?;
            }
            if let Reply::Array(replies) = self.ask(&["EXEC"]).await?
                && let Some(error) = replies.iter().find(|reply| reply.is_error())
            {
                return Err(format!("{} replies: {error}", self.node.name));
            }
        }
        // The end of an import makes the node tell all others at once.
        let last = &last.to_string();
        let id = &self.id.clone();
        self.ask(&["CLUSTER", "SETSLOT", last, "IMPORTING", source_id]).await?;
        self.ask(&["CLUSTER", "SETSLOT", last, "NODE", id]).await.map(drop)
    }
}

/// The patience for one change.
struct Wait<'a> {
    shell: &'a Shell,
    waited: Span,
}

impl Wait<'_> {
    fn new(shell: &Shell) -> Wait<'_> {
        Wait { shell, waited: Span::ZERO }
    }

    /// Sleeps before the next look; fails with the `obstacle` when the patience is used up.
    async fn pause(&mut self, obstacle: &str) -> Result<(), String> {
        if self.waited >= WAIT_LIMIT {
            return Err(format!("after {WAIT_LIMIT}, {obstacle}"));
        }
        let pause = self.waited.clamp(PAUSES[0], PAUSES[1]);
        self.waited = self.waited.saturating_add(pause);
        self.shell.sleep_for(pause).await;
        Ok(())
    }
}
