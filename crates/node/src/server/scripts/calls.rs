//! `redis.call`: which commands a script may run, and how they run. Rules: RD-17.

use rcsim_protocol::{Change, Command, Reply, Version, key_slot, since};

use crate::command_table::flags::Flags;
use crate::command_table::{Declaration, find};
use crate::context::Context;
use crate::data::commands::access::Reach;
use crate::node::{ConnectionId, Node};
use crate::server::acl::denial::Denial;
use crate::server::scripts::interrupted::{Interrupted, ScriptProgress};
use crate::server::scripts::shebang::Shebang;
use crate::server::scripts::{ScriptArguments, wording};

/// A script that runs, as the commands see it.
pub(crate) struct Caller<'a, 'c> {
    node: &'a mut Node,
    out: &'a mut Context<'c>,
    /// The client that the script runs for.
    connection: ConnectionId,
    only_reads: bool,
    /// All keys must be in the slot of the first one.
    keeps_to_a_slot: bool,
    /// What the client sent.
    command: &'a Command,
    /// How far the script had come when it was interrupted, and then how far it comes.
    progress: ScriptProgress,
    /// How many commands it has run.
    calls: usize,
    /// The random numbers, as they were when it began.
    #[cfg(not(target_family = "wasm"))]
    random: super::libraries::Random,
    /// Where what it writes goes.
    pub(super) reach: Reach,
}

#[cfg_attr(target_family = "wasm", expect(dead_code, reason = "a web page runs no scripts"))]
impl<'a, 'c> Caller<'a, 'c> {
    pub(super) fn new(
        node: &'a mut Node,
        out: &'a mut Context<'c>,
        connection: ConnectionId,
        (says, words): (Shebang, ScriptArguments<'a>),
        only_reads: bool,
    ) -> Caller<'a, 'c> {
        let first = words.command.word(super::BEFORE_KEYS).filter(|_| words.keys > 0);
        let scripts = &mut node.server.scripts;
        scripts.protocol = Some(2);
        let progress = match scripts.resumed.take() {
            Some(resumed) => {
                #[cfg(not(target_family = "wasm"))]
                {
                    scripts.random = resumed.random;
                }
                resumed.progress
            }
            None => ScriptProgress {
                replies: Vec::new(),
                lacks_memory: node.data.exceeds_maxmemory() && !says.allow_oom(),
                has_written: false,
                slot: first.map(key_slot),
            },
        };
        node.server.note_script_keys(words.keys());
        Caller {
            connection,
            only_reads: only_reads || says.no_writes(),
            keeps_to_a_slot: says.keeps_to_a_slot(),
            command: words.command,
            progress,
            calls: 0,
            reach: Reach::All,
            #[cfg(not(target_family = "wasm"))]
            random: node.server.scripts.random,
            node,
            out,
        }
    }

    pub(super) fn version(&self) -> Version {
        self.node.version()
    }

    #[cfg(not(target_family = "wasm"))]
    pub(super) fn random(&mut self) -> &mut super::libraries::Random {
        &mut self.node.server.scripts.random
    }

    #[cfg(not(target_family = "wasm"))]
    pub(super) fn interpreters(&mut self) -> &mut super::reuse::KeptInterpreters {
        &mut self.node.server.scripts.interpreters
    }

    /// The script starts again. The commands that it has run do not run again: it gets their recorded replies.
    #[cfg(not(target_family = "wasm"))]
    pub(super) fn rewind(&mut self) {
        (self.calls, self.reach) = (0, Reach::All);
        self.node.server.scripts.random = self.random;
        self.set_protocol(2);
    }

    /// The script wants its replies in this version of the protocol.
    pub(super) fn set_protocol(&mut self, version: i64) {
        self.node.server.scripts.protocol = Some(version);
    }

    pub(super) fn speaks_resp3(&self) -> bool {
        self.node.server.scripts.protocol == Some(3)
    }

    /// Whether the script waits for another node: it is to end here, and will run again.
    pub(super) fn is_interrupted(&self) -> bool {
        self.node.server.scripts.interrupted.is_some()
    }

    /// Runs a command for the script, or says why not; what it ran before it was interrupted does not run again.
    pub(super) fn call(&mut self, command: &Command) -> Reply {
        if self.is_interrupted() {
            return Reply::Null;
        }
        self.calls += 1;
        if let Some(reply) = self.progress.replies.get(self.calls - 1) {
            return reply.clone();
        }
        let reply = self.run(command);
        if self.node.data.is_migrating() {
            self.node.server.scripts.interrupted = Some(Interrupted {
                command: self.command.clone(),
                progress: self.progress.clone(),
                #[cfg(not(target_family = "wasm"))]
                random: self.random,
            });
        } else {
            self.progress.replies.push(reply.clone());
        }
        reply
    }

    fn run(&mut self, command: &Command) -> Reply {
        let declaration = match self.find(command) {
            Ok(declaration) => declaration,
            Err(error) => return error,
        };
        if let Some(error) = self.refusal(declaration, command) {
            return error;
        }
        let pending = self.node.data.pending_len();
        let reply = self.node.call(self.connection, declaration, command, self.out);
        self.node.data.limit_pending(pending, self.reach);
        self.progress.has_written |= declaration.flags.any(Flags::WRITE);
        reply.unwrap_or(Reply::Null)
    }

    pub(super) fn find(&self, command: &Command) -> Result<&'static Declaration, Reply> {
        let found = find::look_up(command);
        let found = found.or_else(|error| find::look_up_later(command, self.version(), error));
        found.map_err(|error| {
            let said = match find::look_up_name(command) {
                Ok(_) => wording::WRONG_NUMBER,
                // Valkey 9.1 says which subcommand there is not.
                Err(_)
                    if since!(-Valkey91).holds_in(self.version()) && find::find(command.name()).is_some() =>
                {
                    return error;
                }
                Err(_) => wording::UNKNOWN_COMMAND,
            };
            Reply::err(said.of(self.version()))
        })
    }

    /// Why the user of the client may not run a command.
    pub(super) fn denial(&self, declaration: &Declaration, command: &Command) -> Option<Denial> {
        let session = self.node.server.clients.session(self.connection)?;
        self.node.server.acl.denial(session.user(), declaration, command)
    }

    fn refusal(&mut self, declaration: &'static Declaration, command: &Command) -> Option<Reply> {
        let waits = declaration.flags.any(Flags::BLOCKING) || declaration.name.starts_with("wait");
        let may_wait = self.version().has(Change::ScriptsMayWait);
        if declaration.flags.any(Flags::NO_SCRIPT) && !(waits && may_wait) {
            return Some(Reply::err(wording::NOT_ALLOWED.of(self.version())));
        }
        if let Some(denial) = self.denial(declaration, command) {
            self.node.note_denial(self.connection, declaration, &denial, self.out);
            return Some(denial.reply_in_script());
        }
        if self.only_reads && declaration.flags.any(Flags::WRITE) {
            return Some(Reply::err("Write commands are not allowed from read-only scripts."));
        }
        if !may_wait
            && ["xread", "xreadgroup"].contains(&declaration.name)
            && command.words().take_while(|word| !word.eq_ignore_ascii_case(b"streams")).any(is_block)
        {
            let name = declaration.name;
            return Some(Reply::err(format_args!(
                "{name} command is not allowed with BLOCK option from scripts"
            )));
        }
        let lacks_memory = self.progress.lacks_memory && !self.progress.has_written;
        self.node
            .refused_in_script(self.connection, declaration, command, lacks_memory)
            .or_else(|| self.refused_as_elsewhere(declaration, command))
    }

    /// A key of the command is not served here, or not in the slot of the others.
    fn refused_as_elsewhere(
        &mut self,
        declaration: &'static Declaration,
        command: &Command,
    ) -> Option<Reply> {
        if let Some(Reply::Error(told)) =
            self.node.redirected_in_script(self.connection, declaration, command, self.out)
        {
            return Some(Reply::err(match &*told {
                "CLUSTERDOWN The cluster is down" => {
                    "Script attempted to execute a command while the cluster is down"
                }
                "CLUSTERDOWN The cluster is down and only accepts read commands" => {
                    "Script attempted to execute a write command while the cluster is down and readonly"
                }
                _ => "Script attempted to access a non local key in a cluster node",
            }));
        }
        let slot = key_slot(declaration.keys.of(command).next()?);
        let strays = self.keeps_to_a_slot && *self.progress.slot.get_or_insert(slot) != slot;
        strays.then(|| Reply::err("Script attempted to access keys that do not hash to the same slot"))
    }
}

fn is_block(word: &[u8]) -> bool {
    word.eq_ignore_ascii_case(b"block")
}
