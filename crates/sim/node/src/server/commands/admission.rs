//! The checks before a command runs, in the order of Redis.
//!
//! The name and the arity are checked first, in `find`. Then come: protected commands, authentication, commands
//! forbidden in MULTI, the ACL, redirection, `maxmemory`, failed persistence, `min-replicas-to-write`, read-only
//! replica, RESP2 subscriber, master link down, loading, busy script, a replica as client, and the client pause. A
//! command that passes inside MULTI is queued. Rules: RD-1, RD-12, RD-13, RP-23, CF-23, CF-24, CF-39, MF-11, AO-11.
//!
//! The time down in reports comes from the same checks, through [`Server::refusals`].

use std::net::Ipv4Addr;
use std::sync::LazyLock;

use rcsim_observe::impact::{DownCause, Refusals};
use rcsim_protocol::{Change, Command, Reply};

use crate::cluster::Cluster;
use crate::command_table::flags::Flags;
use crate::command_table::{CommandTable, Declaration};
use crate::context::Context;
use crate::data::Data;
use crate::data::databases::named_databases;
use crate::data::keyspace::DatabaseId;
use crate::input::ConnectionId;
use crate::server::acl::denial::Denial;
use crate::server::clients::{Paused, Session, Transaction};
use crate::server::redirect::CommandTraits;
use crate::server::{LowerParts, SentCommand, Server};
use crate::text::wording::LOADING;

/// The result of the checks before a command.
pub(super) enum Admission {
    /// Keys have to be evicted first: then [`Server::run_checks_after_eviction`] decides.
    Evict,
    /// The command runs now.
    Run,
    /// The command is queued until EXEC.
    Queue,
    /// The command waits until the client pause ends.
    Postpone,
    /// This node does not serve the command's keys; the client gets this error, such as MOVED.
    Redirect(Reply),
    /// The ACL forbids the command for the client's user.
    Forbid(Denial),
    /// The command is refused with this reply.
    Refuse(Reply),
}

/// A command, with the client state that the checks need.
struct CheckedCommand<'a> {
    declaration: &'static Declaration,
    command: &'a Command,
    /// The client's open MULTI, if any.
    transaction: Option<&'a Transaction>,
    /// The command's flags; for EXEC, combined with the flags of all queued commands.
    flags: Flags,
    /// The flags that the command lacks; for EXEC, also those that any queued command lacks.
    lacking: Flags,
    session: &'a Session,
    from_replica: bool,
}

impl<'a> CheckedCommand<'a> {
    fn new(
        declaration: &'static Declaration,
        command: &'a Command,
        session: &'a Session,
        mut flags: Flags,
    ) -> CheckedCommand<'a> {
        let transaction = session.transaction.as_ref();
        let mut lacking = flags.inverse();
        if declaration.name == "exec"
            && let Some(transaction) = transaction
        {
            flags = flags.and(transaction.flags());
            lacking = lacking.and(transaction.lacking());
        }
        CheckedCommand { declaration, command, transaction, flags, lacking, session, from_replica: false }
    }

    /// The command, or for EXEC all queued commands, each with the database in which it will run.
    fn commands_with_databases(
        &self,
        data: &Data,
    ) -> impl Iterator<Item = (DatabaseId, (&'static Declaration, &'a Command))> + Clone {
        let transaction = if self.declaration.name == "exec" { self.transaction } else { None };
        let queued =
            transaction.map_or(&[][..], Transaction::queued).iter().map(|(row, queued)| (*row, queued));
        let commands =
            transaction.is_none().then_some((self.declaration, self.command)).into_iter().chain(queued);
        commands.scan(self.session.database, |database, (declaration, command)| {
            *database = data.selected_by(command).unwrap_or(*database);
            Some((*database, (declaration, command)))
        })
    }

    fn is_one_of(&self, names: &[&str]) -> bool {
        names.contains(&self.declaration.name)
    }

    fn writes(&self) -> bool {
        self.flags.any(Flags::WRITE)
    }

    /// Whether the command will be queued for EXEC if it passes the checks.
    fn is_queued(&self) -> bool {
        self.transaction.is_some() && !self.is_one_of(&["exec", "discard", "multi", "watch", "quit", "reset"])
    }
}

/// A GET and a SET on a new connection. Their flags are the same in all versions.
static PLAIN_REQUESTS: LazyLock<[CheckedCommand<'static>; 2]> = LazyLock::new(|| {
    static SESSION: LazyLock<Session> =
        LazyLock::new(|| Session::new(0, (Ipv4Addr::UNSPECIFIED, 0).into(), true, 0));
    static COMMANDS: LazyLock<[Command; 2]> =
        LazyLock::new(|| [Command::new(["GET", "key"]), Command::new(["SET", "key", "value"])]);
    COMMANDS.each_ref().map(|command| {
        let declaration =
            CommandTable::of(rcsim_protocol::version::BASELINE).look_up(command).expect("GET and SET exist");
        CheckedCommand::new(declaration, command, &SESSION, declaration.flags)
    })
});

fn refuse(text: &'static str) -> Option<Reply> {
    Some(Reply::error(text))
}

impl Server {
    /// Runs the checks on a client's command, and decides whether it runs, waits or is rejected.
    pub(super) fn admit(
        &self,
        sent: SentCommand<'_>,
        session: &Session,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) -> Admission {
        let SentCommand { connection, declaration, command } = sent;
        let flags = self.effective_flags(declaration, command);
        let request = CheckedCommand::new(declaration, command, session, flags);
        let refusal = self
            .refuse_if_protected(&request)
            .or_else(|| self.refuse_if_unauthenticated(&request))
            .or_else(|| self.refuse_if_not_allowed_in_multi(&request));
        if let Some(error) = refusal {
            return Admission::Refuse(error);
        }
        let database = request.transaction.and_then(|open| open.selected).unwrap_or(session.database);
        if let Some(denial) = self.acl.denial(session.user(), self.selection(database), declaration, command)
        {
            return Admission::Forbid(denial);
        }
        if let Some(elsewhere) = self.redirect_for_command(&request, parts, cx) {
            return Admission::Redirect(elsewhere);
        }
        if parts.data.exceeds_maxmemory() && !self.is_busy() {
            return Admission::Evict;
        }
        self.run_checks_after_memory_check(connection, request, true, parts.data)
    }

    /// Continues the checks after an eviction. `is_enough` says whether the data now fit into `maxmemory`.
    pub(super) fn run_checks_after_eviction(
        &self,
        sent: SentCommand<'_>,
        session: &Session,
        is_enough: bool,
        data: &Data,
    ) -> Admission {
        let SentCommand { connection, declaration, command } = sent;
        let flags = self.effective_flags(declaration, command);
        let request = CheckedCommand::new(declaration, command, session, flags);
        self.run_checks_after_memory_check(connection, request, is_enough, data)
    }

    fn run_checks_after_memory_check(
        &self,
        connection: ConnectionId,
        mut request: CheckedCommand<'_>,
        is_enough: bool,
        data: &Data,
    ) -> Admission {
        // Redis treats a MONITOR client as a replica here.
        request.from_replica =
            data.replication().is_attached(connection) || self.clients.monitors().contains(&connection);
        match self.refuse_after_memory_check(&request, is_enough, data) {
            Some((error, _)) => Admission::Refuse(error),
            None if self.is_paused(&request, self.has(Change::SetslotReplicatesFirst)) => Admission::Postpone,
            None if request.is_queued() => Admission::Queue,
            None => Admission::Run,
        }
    }

    /// Returns the error, with its cause if that is the node's state and not the client's.
    #[inline(always)]
    fn refuse_after_memory_check(
        &self,
        request: &CheckedCommand<'_>,
        is_enough: bool,
        data: &Data,
    ) -> Option<(Reply, Option<DownCause>)> {
        use DownCause::{BusyScript, DiskError, GaveUp, Loading, NoReplicas, OutOfMemory};
        let of_node = |cause| move |error| (error, Some(cause));
        let of_client = |error| (error, None);
        (if is_enough { None } else { refuse_if_memory_may_grow(request).map(of_node(OutOfMemory)) })
            .or_else(|| self.refuse_if_persistence_failed(request, data).map(of_node(DiskError)))
            .or_else(|| self.refuse_if_too_few_replicas(request, data).map(of_node(NoReplicas)))
            .or_else(|| self.refuse_if_read_only_replica(request, data).map(of_node(GaveUp)))
            .or_else(|| refuse_if_resp2_subscriber(request).map(of_client))
            .or_else(|| self.refuse_if_master_link_down(request, data).map(of_node(GaveUp)))
            .or_else(|| self.refuse_if_loading(request, data).map(of_node(Loading)))
            .or_else(|| self.refuse_if_script_busy(request).map(of_node(BusyScript)))
            .or_else(|| refuse_keyspace_access_by_replica(request).map(of_client))
    }

    /// Runs the checks on a GET and a SET of an authorised client for one of this master's slots, and changes nothing.
    pub(crate) fn refusals(&self, data: &Data, cluster: &Cluster) -> Refusals {
        let is_enough = !data.exceeds_maxmemory() || self.is_busy() || data.has_key_to_evict();
        let cause = |request: &CheckedCommand<'_>| {
            let traits = CommandTraits { writes_itself: request.writes(), ..CommandTraits::default() };
            if self.refuse_if_cluster_down(traits, cluster).is_some() {
                // A node sees the cluster as down until it has loaded its files.
                return Some(if data.is_loading() { DownCause::Loading } else { DownCause::ClusterDown });
            }
            match self.refuse_after_memory_check(request, is_enough, data) {
                Some((_, cause)) => cause,
                None => self.is_paused(request, false).then_some(DownCause::ClientPause),
            }
        };
        let [read, write] = &*PLAIN_REQUESTS;
        Refusals { read: cause(read), write: cause(write) }
    }

    /// Returns the error if the node's state forbids a script's command. `noscript` and the ACL are checked earlier.
    pub(in crate::server) fn refuse_in_script(
        &self,
        sent: SentCommand<'_>,
        lacks_memory: bool,
        data: &Data,
    ) -> Option<Reply> {
        let SentCommand { connection, declaration, command } = sent;
        let session = self.clients.session(connection)?;
        let request = CheckedCommand::new(declaration, command, session, declaration.flags);
        self.refuse_if_read_only_replica(&request, data)
            .or_else(|| self.refuse_if_persistence_failed(&request, data))
            .or_else(|| self.refuse_if_too_few_replicas(&request, data))
            .or_else(|| if lacks_memory { refuse_if_memory_may_grow(&request) } else { None })
            .or_else(|| self.refuse_if_master_link_down(&request, data))
    }

    /// Returns the redirection that a client would get for a command of its script, or for a blocked command that is
    /// retried.
    pub(in crate::server) fn redirect_for_inner_command(
        &self,
        sent: SentCommand<'_>,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) -> Option<Reply> {
        let SentCommand { connection, declaration, command } = sent;
        let session = self.clients.session(connection)?;
        self.redirect_for_command(
            &CheckedCommand::new(declaration, command, session, declaration.flags),
            parts,
            cx,
        )
    }

    fn refuse_if_not_allowed_in_multi(&self, request: &CheckedCommand<'_>) -> Option<Reply> {
        if request.transaction.is_none() || !request.declaration.flags.any(Flags::NO_MULTI) {
            return None;
        }
        let name = request.declaration.name;
        Some(match self.has(Change::RefusalNamesCommand) {
            true => Reply::err(format_args!("Command '{name}' not allowed inside a transaction")),
            false => Reply::err("Command not allowed inside a transaction"),
        })
    }

    /// Returns the redirection for a command's keys (RD-2 … RD-12); for EXEC, for the keys of all queued commands
    /// (RD-1).
    fn redirect_for_command(
        &self,
        request: &CheckedCommand<'_>,
        parts: &LowerParts<'_>,
        cx: &Context<'_>,
    ) -> Option<Reply> {
        let command = CommandTraits {
            read_only: request.session.read_only,
            // Only the command's own flag counts: EXEC does not inherit it from a queued RESTORE-ASKING (RD-15).
            asking: request.session.asking || request.declaration.flags.any(Flags::ASKING),
            writes_itself: request.flags.any(Flags::WRITE) && request.declaration.name != "exec",
            writes: request.writes(),
            is_migrate: request.is_one_of(&["migrate"]),
            is_shard_channel: request.declaration.flags.any(Flags::PUBSUB)
                || (request.flags.any(Flags::PUBSUB) && self.has(Change::ExecKnowsShardChannels)),
            needs_keys: !(request.is_queued() && self.has(Change::QueueingIgnoresKeys)),
            leaves_database: self.has(Change::DatabasesAreCounted)
                && request.commands_with_databases(parts.data).any(|(database, (declaration, command))| {
                    declaration.name == "move"
                        || declaration.name == "copy"
                            && named_databases(command).any(|(_, number)| number != i64::from(database.0))
                }),
        };
        if let Some(key) = request.declaration.keys.only(request.command) {
            let keys = std::iter::once((request.session.database, key));
            return self.redirect_for_keys(keys, command, parts, cx);
        }
        let keys =
            request.commands_with_databases(parts.data).flat_map(|(database, (declaration, command))| {
                declaration.keys.of(command).map(move |key| (database, key))
            });
        self.redirect_for_keys(keys, command, parts, cx)
    }

    /// Refuses writes and PING with MISCONF after a failed AOF write or RDB save (AO-11).
    fn refuse_if_persistence_failed(&self, request: &CheckedCommand<'_>, data: &Data) -> Option<Reply> {
        if request.writes() || request.is_one_of(&["ping"]) { data.persistence_error() } else { None }
    }

    fn refuse_if_too_few_replicas(&self, request: &CheckedCommand<'_>, data: &Data) -> Option<Reply> {
        let refused = request.writes() && !data.is_replicating() && data.lacks_good_replicas();
        if refused { refuse("NOREPLICAS Not enough good replicas to write.") } else { None }
    }

    fn refuse_if_read_only_replica(&self, request: &CheckedCommand<'_>, data: &Data) -> Option<Reply> {
        let refused = request.writes() && data.is_replicating() && self.settings.replica_read_only;
        if refused { refuse("READONLY You can't write against a read only replica.") } else { None }
    }

    fn refuse_if_master_link_down(&self, request: &CheckedCommand<'_>, data: &Data) -> Option<Reply> {
        let cut_off = data.is_replicating() && !data.replication().is_master_link_up();
        if cut_off && !self.settings.replica_serve_stale_data && request.lacking.any(Flags::STALE) {
            return refuse(
                "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'.",
            );
        }
        None
    }

    /// Returns BUSY while a script is busy. EXEC is refused too, whatever it has queued (CM-39).
    fn refuse_if_script_busy(&self, request: &CheckedCommand<'_>) -> Option<Reply> {
        let refused = self.is_busy() && !request.declaration.flags.any(Flags::ALLOW_BUSY);
        if refused { self.busy_error() } else { None }
    }

    /// Returns LOADING for a command that may not run while the node loads its data (CM-2).
    fn refuse_if_loading(&self, request: &CheckedCommand<'_>, data: &Data) -> Option<Reply> {
        let refused = if data.replication().serves_while_loading() {
            request.flags.any(Flags::NO_ASYNC_LOADING)
        } else {
            data.is_loading() && request.lacking.any(Flags::LOADING)
        };
        if refused { refuse(LOADING.of(self.version())) } else { None }
    }

    /// Refuses DEBUG and module loading unless `enable-debug-command` or `enable-module-command` allows them (CF-39).
    fn refuse_if_protected(&self, request: &CheckedCommand<'_>) -> Option<Reply> {
        let (name, allowance) = if request.is_one_of(&["debug"]) {
            ("debug", self.settings.enable_debug_command)
        } else if request.is_one_of(&["module|load", "module|loadex", "module|unload"]) {
            ("module", self.settings.enable_module_command)
        } else {
            return None;
        };
        if allowance.allows(request.session.is_local()) {
            return None;
        }
        let command = name.to_uppercase();
        Some(Reply::error(format!(
            "ERR {command} command not allowed. If the enable-{name}-command option is set to \"local\", you can run it from \
             a local connection, otherwise you need to set this option in the configuration file, and then restart the \
             server."
        )))
    }

    fn refuse_if_unauthenticated(&self, request: &CheckedCommand<'_>) -> Option<Reply> {
        let known = request.session.authenticated
            || request.declaration.flags.any(Flags::NO_AUTH)
            || self.acl.needs_no_authentication();
        if known { None } else { refuse("NOAUTH Authentication required.") }
    }

    /// Whether a client pause holds this command back. With `setslot_replicates`, CLUSTER SETSLOT is replicated and so
    /// is paused like a write (DV-23).
    fn is_paused(&self, request: &CheckedCommand<'_>, setslot_replicates: bool) -> bool {
        let setslot_waits = setslot_replicates && request.declaration.name == "cluster|setslot";
        let waits = match self.clients.paused() {
            None => false,
            Some(Paused::All) => true,
            Some(Paused::Writes) => setslot_waits || request.flags.any(Flags::MAY_REPLICATE),
        };
        waits && !request.from_replica
    }
}

/// Returns OOM for a command that may use more memory or is queued in MULTI. It applies only if eviction has failed
/// (EV-1).
fn refuse_if_memory_may_grow(request: &CheckedCommand<'_>) -> Option<Reply> {
    let is_inside =
        request.transaction.is_some() && !request.is_one_of(&["exec", "discard", "quit", "reset"]);
    let grows = request.flags.any(Flags::DENY_OOM) || is_inside;
    if grows { refuse("OOM command not allowed when used memory > 'maxmemory'.") } else { None }
}

/// A RESP2 subscriber may only send subscribe commands, PING, QUIT and RESET.
fn refuse_if_resp2_subscriber(request: &CheckedCommand<'_>) -> Option<Reply> {
    const ALLOWED: &[&str] = &[
        "ping",
        "subscribe",
        "ssubscribe",
        "psubscribe",
        "unsubscribe",
        "sunsubscribe",
        "punsubscribe",
        "quit",
        "reset",
    ];
    let session = request.session;
    if session.subscribed.is_empty() || session.protocol > 2 || request.is_one_of(ALLOWED) {
        return None;
    }
    Some(Reply::err(format_args!(
        "Can't execute '{}': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context",
        request.declaration.name
    )))
}

/// Refuses commands that read or write keys on a replica's connection to this master.
fn refuse_keyspace_access_by_replica(request: &CheckedCommand<'_>) -> Option<Reply> {
    let refused = request.from_replica && request.flags.any(Flags::MAY_REPLICATE.and(Flags::READONLY));
    if refused { Some(Reply::err("Replica can't interact with the keyspace")) } else { None }
}
