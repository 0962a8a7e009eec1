//! CONFIG: GET, SET, RESETSTAT, REWRITE.
//!
//! Rules: CF-3 … CF-26, CF-38, CF-39, BS-6, FL-10, HS-10. The directives are declared in `settings`. Differences from
//! Redis: the TLS port cannot be changed and the client port cannot be closed at run time, an existing replication
//! backlog keeps its size, and CONFIG REWRITE is durable at once.

use rcsim_protocol::settings::{DirectiveEffect, Release, UserLines};
use rcsim_protocol::{Change, Command, Reply, Settings, Version};

use crate::context::Context;
use crate::data::Data;
use crate::effect::Effect;
use crate::input::ConnectionId;
use crate::server::clients::Session;
use crate::server::stats::Stats;
use crate::server::{ConfigFileAccess, Server};
use crate::text::arguments::{ReplyResult, text};
use crate::text::pattern::matches;
use crate::text::wording::LOADING;

pub(crate) const HELP: &[&str] = &[
    "CONFIG <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
    "GET <pattern>",
    "    Name and value of each setting that the pattern selects.",
    "SET <directive> <value>",
    "    Changes a setting of the running node.",
    "RESETSTAT",
    "    Puts the counters of INFO back to zero.",
    "REWRITE",
    "    Stores the present settings, so that they outlast a restart.",
];

impl Server {
    /// CONFIG GET: a plain name is returned as the client spelled it; a glob pattern matches names and aliases.
    pub(crate) fn config_get(&self, command: &Command) -> ReplyResult {
        let mut found: Vec<(String, String)> = Vec::new();
        for index in 2..command.len() {
            let pattern = text(command, index);
            let names = match pattern.contains(['*', '?', '[']) {
                true => find_matching_directives(&pattern, self.version()),
                false => vec![pattern],
            };
            for name in names {
                let known = found.iter().any(|(other, _)| other.eq_ignore_ascii_case(&name));
                let directive = Settings::directive_in(Release::of(self.version()), &name);
                let is_readable = directive.is_some_and(|directive| !directive.is_only_in_files());
                if let Some(value) = self.settings.get(&name)
                    && is_readable
                    && !known
                {
                    found.push((name, value));
                }
            }
        }
        let pair = |(name, value)| (Reply::bulk(name), Reply::bulk(value));
        Ok(Reply::Map(found.into_iter().map(pair).collect()))
    }

    /// Checks CONFIG SET and applies `requirepass`. Returns the new settings, which the caller gives to all parts.
    pub(crate) fn accept_config_set(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        is_loading: bool,
        cx: &mut Context<'_>,
    ) -> Result<Settings, Reply> {
        let is_local = self.clients.session(connection).is_some_and(Session::is_local);
        if !command.len().is_multiple_of(2) {
            return Err(Reply::err("syntax error"));
        }
        let words: Vec<String> = (2..command.len()).map(|index| text(command, index)).collect();
        let pairs: Vec<(&str, &str)> =
            words.as_chunks::<2>().0.iter().map(|[name, value]| (name.as_str(), value.as_str())).collect();
        if is_loading && pairs.iter().any(|(name, _)| self.is_needed_by_load(name)) {
            return Err(Reply::error(LOADING.of(self.version())));
        }
        let mut changed = Settings::clone(&self.settings);
        changed.change(&pairs, self.version(), is_local).map_err(Reply::err)?;
        if let Some(served) = cx.registry.served()
            && let Some((name, _)) = pairs.iter().find(|(name, value)| served.leads_outside(name, value))
        {
            return Err(Reply::err(served.refusal(format_args!("this {name}"))));
        }
        self.move_client_port(&changed, cx)?;
        if pairs.iter().any(|(name, _)| name.eq_ignore_ascii_case("requirepass")) {
            self.acl.set_default_password(&changed.requirepass);
        }
        for directive in pairs.iter().filter_map(|(name, _)| Settings::directive(name)) {
            if directive.effect != DirectiveEffect::Live {
                cx.effects.push(Effect::SettingWithoutEffect(directive.name));
            }
        }
        Ok(changed)
    }

    /// Whether a setting cannot be changed while the node loads its data (DV-157).
    fn is_needed_by_load(&self, name: &str) -> bool {
        match name.to_ascii_lowercase().as_str() {
            "appendonly" => !self.has(Change::AofSwitchWaitsForLoad),
            name => name == "repl-diskless-load",
        }
    }

    /// Listens for clients at the port of the `changed` settings (DV-107). Fails if a new port cannot be opened.
    fn move_client_port(&self, changed: &Settings, cx: &mut Context<'_>) -> Result<(), Reply> {
        let refuse = |name: &str| {
            let why = "Unable to listen on this port. Check server logs.";
            Err(Reply::err(format_args!("CONFIG SET failed (possibly related to argument '{name}') - {why}")))
        };
        let from = self.settings.port;
        let to = changed.port;
        if changed.tls_port != self.settings.tls_port {
            return refuse("tls-port");
        }
        if to != from {
            if to == 0 || to == self.settings.bus_port() {
                return refuse("port");
            }
            cx.effects.push(Effect::MoveClientPort { from, to });
        }
        Ok(())
    }

    pub(crate) fn config_resetstat(&mut self, data: &mut Data) -> ReplyResult {
        self.stats = Stats::default();
        data.reset_counts();
        Ok(Reply::ok())
    }

    pub(crate) fn config_rewrite(&self, cx: &mut Context<'_>) -> ReplyResult {
        match self.config_file {
            ConfigFileAccess::None => Err(Reply::err("The server is running without a config file")),
            ConfigFileAccess::ReadOnly => Err(Reply::err("Rewriting config file: Permission denied")),
            ConfigFileAccess::Writable => {
                let user = UserLines(self.acl.config_lines(&self.settings));
                let settings = Settings { user, ..Settings::clone(&self.settings) };
                cx.effects.push(Effect::ConfigRewritten(Box::new(settings)));
                Ok(Reply::ok())
            }
        }
    }
}

/// The names and aliases of all directives of a version that a pattern matches, in the order of the table.
fn find_matching_directives(pattern: &str, version: Version) -> Vec<String> {
    let shown =
        Settings::names().filter_map(|it| it.in_release(Release::of(version))).filter(|it| !it.is_hidden);
    let names = shown.flat_map(|directive| [Some(directive.name), directive.alias]);
    let pattern = pattern.to_ascii_lowercase();
    let fits = |name: &&str| matches(pattern.as_bytes(), name.as_bytes());
    names.flatten().filter(fits).map(ToOwned::to_owned).collect()
}
