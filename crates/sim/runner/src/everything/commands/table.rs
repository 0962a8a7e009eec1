//! The commands of a server binary with the grammar of their arguments, as COMMAND DOCS and COMMAND INFO list them.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use rcsim_engine::Nanos;
use rcsim_protocol::{Reply, SharedSort};
use rcsim_scenario::{Scenario, Span, Target};
use rcsim_world::{Binary, ServerError, Servers};

use crate::everything::actions::command;
use crate::nemesis::entry;
use crate::run::check_servers;

/// The commands and subcommands of a server, in the order of their names.
#[derive(Debug)]
pub(crate) struct CommandTable(pub(super) Vec<Syntax>);

/// One command or subcommand.
#[derive(Debug)]
pub(super) struct Syntax {
    /// In lower case, as in `get` and `client|kill`.
    pub(super) name: String,
    /// Its data type or subject, such as `sorted-set`.
    pub(super) group: String,
    flags: Vec<String>,
    pub(super) parameters: Vec<Parameter>,
}

/// One argument of a command, or a group of them.
#[derive(Debug)]
pub(super) struct Parameter {
    /// In lower case, with hyphens.
    pub(super) name: String,
    /// Such as `key`, `integer`, `pure-token`, `oneof` or `block`.
    pub(super) kind: String,
    /// The word that precedes the value.
    pub(super) token: Option<String>,
    flags: Vec<String>,
    /// The alternatives of a `oneof`, or the members of a `block`.
    pub(super) parts: Vec<Parameter>,
}

impl CommandTable {
    /// The table of a binary. The first call for a file asks a simulated process that is part of no run.
    pub(crate) fn of(binary: &Arc<dyn Binary>) -> Result<Arc<CommandTable>, ServerError> {
        static BY_HASH: Mutex<BTreeMap<String, Arc<CommandTable>>> = Mutex::new(BTreeMap::new());
        let mut known = BY_HASH.lock().unwrap_or_else(PoisonError::into_inner);
        let identity = binary.identity();
        if let Some(table) = known.get(&identity.sha256) {
            return Ok(Arc::clone(table));
        }
        let [docs, info] = ask(binary)?;
        let table = CommandTable::read(&docs, &info).map(Arc::new).ok_or_else(|| {
            ServerError::Refused(format!(
                "{} does not list its commands in reply to COMMAND DOCS and COMMAND INFO, so rcsim cannot draw \
                 scenarios for it: repair these commands, or name a scenario such as library/nemesis-3+3",
                identity.path
            ))
        })?;
        known.insert(identity.sha256.clone(), Arc::clone(&table));
        Ok(table)
    }

    /// Reads the two replies in RESP2; `None` if they have no command in common.
    pub(super) fn read(docs: &Reply, info: &Reply) -> Option<CommandTable> {
        let mut flags = BTreeMap::new();
        for command in items(info) {
            let subcommands = items(command).get(9).map_or(&[][..], items);
            for row in subcommands.iter().chain([command]) {
                if let [name, _, its_flags, ..] = items(row) {
                    flags.insert(name.to_string().to_ascii_lowercase(), texts(its_flags));
                }
            }
        }
        let mut commands = Vec::new();
        for command in pairs(docs) {
            let subcommands = field(&command[1], "subcommands").map(pairs);
            for [name, docs] in subcommands.unwrap_or(std::slice::from_ref(command)) {
                let name = name.to_string().to_ascii_lowercase();
                let Some(flags) = flags.remove(&name) else { continue };
                let group = field(docs, "group").map(Reply::to_string).unwrap_or_default();
                commands.push(Syntax { name, group, flags, parameters: parameters(docs) });
            }
        }
        commands.shared_sort_by(|one, other| one.name.cmp(&other.name));
        (!commands.is_empty()).then_some(CommandTable(commands))
    }
}

impl Syntax {
    pub(super) fn has(&self, flag: &str) -> bool {
        self.flags.iter().any(|it| it == flag)
    }

    /// Whether it is among these names, which have spaces between them. `config` stands for all its subcommands.
    pub(super) fn is_in(&self, names: &str) -> bool {
        names.split(' ').any(|name| self.name == name || self.name.split('|').next() == Some(name))
    }
}

impl Parameter {
    pub(super) fn has(&self, flag: &str) -> bool {
        self.flags.iter().any(|it| it == flag)
    }
}

/// The replies to COMMAND DOCS and COMMAND INFO; null for a command without one.
fn ask(binary: &Arc<dyn Binary>) -> Result<[Reply; 2], ServerError> {
    let mut scenario = Scenario::named("the command table");
    (scenario.cluster.masters, scenario.cluster.replicas, scenario.cluster.formed) = (1, 0, false);
    for (number, subcommand) in ["DOCS", "INFO"].into_iter().enumerate() {
        let at_ns = Span::from_millis(500).as_nanos();
        scenario.timeline.push(entry(number, at_ns, command(Target::All, &["COMMAND", subcommand])));
    }
    let servers = Servers::default().on_all_nodes(Arc::clone(binary));
    let mut engine = rcsim_world::start_with_servers(&scenario, 1, None, &servers)?;
    engine.run_until(Nanos(Span::from_secs(2).as_nanos()));
    check_servers(engine.world())?;
    let mut replies = [Reply::Null, Reply::Null];
    for result in engine.parts().0.take_command_results() {
        replies[result.entry as usize] = result.reply.unwrap_or(Reply::Null);
    }
    Ok(replies)
}

fn parameters(docs: &Reply) -> Vec<Parameter> {
    let parameter = |docs: &Reply| {
        let text = |name| field(docs, name).map(Reply::to_string);
        Parameter {
            name: text("name").unwrap_or_default().to_ascii_lowercase().replace('_', "-"),
            kind: text("type").unwrap_or_default(),
            token: text("token"),
            flags: field(docs, "flags").map(texts).unwrap_or_default(),
            parts: parameters(docs),
        }
    };
    field(docs, "arguments").map_or(&[][..], items).iter().map(parameter).collect()
}

fn items(reply: &Reply) -> &[Reply] {
    if let Reply::Array(items) = reply { items } else { &[] }
}

fn texts(list: &Reply) -> Vec<String> {
    items(list).iter().map(Reply::to_string).collect()
}

fn pairs(map: &Reply) -> &[[Reply; 2]] {
    items(map).as_chunks().0
}

fn field<'a>(map: &'a Reply, name: &str) -> Option<&'a Reply> {
    pairs(map).iter().find(|[key, _]| key.to_string() == name).map(|[_, value]| value)
}
