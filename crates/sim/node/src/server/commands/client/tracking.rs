//! CLIENT TRACKING, CACHING, GETREDIR and TRACKINGINFO: the commands for client-side caching.
//!
//! Rules: CM-35. Texts were compared with a running 7.0.15.

use std::collections::BTreeSet;

use rcsim_protocol::{Command, Reply};

use crate::data::Data;
use crate::data::keyspace::Bytes;
use crate::input::ConnectionId;
use crate::server::Server;
use crate::server::tracking::{ClientTracking, TrackingMode};
use crate::text::arguments::{required_integer, shown, syntax_error, word};

/// The parsed options of CLIENT TRACKING.
#[derive(Default)]
struct TrackingOptions {
    mode: TrackingMode,
    redirect: u64,
    prefixes: Vec<Bytes>,
}

impl Server {
    pub(crate) fn client_tracking(
        &mut self,
        connection: ConnectionId,
        command: &Command,
        data: &mut Data,
    ) -> Option<Reply> {
        let options = match self.parse_tracking_options(command) {
            Ok(options) => options,
            Err(error) => return Some(error),
        };
        if command.is(2, "off") {
            self.stop_tracking(connection, data);
            return Some(Reply::ok());
        }
        if !command.is(2, "on") {
            return Some(syntax_error());
        }
        let known = self.clients.session(connection)?.tracking.as_ref();
        if let Err(error) = check_tracking_options(&options, known) {
            return Some(error);
        }
        self.start_tracking(connection, options, data);
        Some(Reply::ok())
    }

    fn start_tracking(&mut self, connection: ConnectionId, options: TrackingOptions, data: &mut Data) {
        let TrackingOptions { mode, redirect, mut prefixes } = options;
        let Server { clients, tracking, .. } = self;
        let Some(session) = clients.session_mut(connection) else { return };
        if session.tracking.is_none() {
            tracking.clients += 1;
        }
        let known = session.tracking.get_or_insert_default();
        (known.mode, known.redirect, known.is_redirect_broken) = (mode, redirect, false);
        if mode.broadcasts && prefixes.is_empty() {
            prefixes.push(Bytes::from(&b""[..]));
        }
        for prefix in prefixes {
            tracking.add_prefix(&prefix, connection);
            known.prefixes.insert(prefix);
        }
        data.set_has_tracking_clients(true);
    }

    pub(crate) fn client_caching(&mut self, connection: ConnectionId, command: &Command) -> Option<Reply> {
        let tracking = self.clients.session_mut(connection)?.tracking.as_mut();
        let Some(tracking) = tracking else {
            return Some(Reply::err(
                "CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled",
            ));
        };
        let says_yes = command.is(2, "yes");
        let says_no = command.is(2, "no");
        Some(match () {
            () if says_yes && !tracking.mode.opts_in => {
                Reply::err("CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
            }
            () if says_no && !tracking.mode.opts_out => {
                Reply::err("CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
            }
            () if says_yes || says_no => {
                tracking.is_next_chosen = true;
                Reply::ok()
            }
            () => syntax_error(),
        })
    }

    /// CLIENT GETREDIR: the ID of the REDIRECT client; 0 without redirection, and -1 if tracking is off.
    pub(crate) fn client_getredir(&self, connection: ConnectionId) -> Option<Reply> {
        self.clients.session(connection).map(|session| Reply::Integer(session.redirect()))
    }

    pub(crate) fn client_trackinginfo(&self, connection: ConnectionId) -> Option<Reply> {
        let session = self.clients.session(connection)?;
        let mut flags = vec!["off"];
        let mut prefixes = Vec::new();
        if let Some(tracking) = &session.tracking {
            let TrackingMode { broadcasts, opts_in, opts_out, spares_own } = tracking.mode;
            let chosen = tracking.is_next_chosen;
            let all = [
                ("on", true),
                ("bcast", broadcasts),
                ("optin", opts_in),
                ("caching-yes", opts_in && chosen),
                ("optout", opts_out),
                ("caching-no", opts_out && chosen),
                ("noloop", spares_own),
                ("broken_redirect", tracking.is_redirect_broken),
            ];
            flags = all.into_iter().filter(|(_, is_set)| *is_set).map(|(flag, _)| flag).collect();
            prefixes = tracking.prefixes.iter().map(Reply::bulk).collect();
        }
        Some(Reply::Map(vec![
            (Reply::bulk("flags"), Reply::Set(flags.into_iter().map(Reply::bulk).collect())),
            (Reply::bulk("redirect"), Reply::Integer(session.redirect())),
            (Reply::bulk("prefixes"), Reply::Array(prefixes)),
        ]))
    }

    fn parse_tracking_options(&self, command: &Command) -> Result<TrackingOptions, Reply> {
        let mut options = TrackingOptions::default();
        let mut index = 3;
        while index < command.len() {
            let has_value = index + 1 < command.len();
            match () {
                () if command.is(index, "redirect") && has_value => {
                    index += 1;
                    if options.redirect != 0 {
                        return Err(Reply::err("A client can only redirect to a single other client"));
                    }
                    let id = u64::try_from(required_integer(command, index)?).unwrap_or(0);
                    if self.clients.find_by_client_id(id).is_none() {
                        return Err(Reply::err("The client ID you want redirect to does not exist"));
                    }
                    options.redirect = id;
                }
                () if command.is(index, "bcast") => options.mode.broadcasts = true,
                () if command.is(index, "optin") => options.mode.opts_in = true,
                () if command.is(index, "optout") => options.mode.opts_out = true,
                () if command.is(index, "noloop") => options.mode.spares_own = true,
                () if command.is(index, "prefix") && has_value => {
                    index += 1;
                    options.prefixes.push(word(command, index).into());
                }
                () => return Err(syntax_error()),
            }
            index += 1;
        }
        Ok(options)
    }
}

/// Checks that the tracking options fit each other and `known`, the client's current tracking state.
fn check_tracking_options(options: &TrackingOptions, known: Option<&ClientTracking>) -> Result<(), Reply> {
    let TrackingMode { broadcasts, opts_in, opts_out, .. } = options.mode;
    let before = known.map(|known| known.mode);
    let error = match () {
        () if !options.prefixes.is_empty() && !broadcasts => {
            "PREFIX option requires BCAST mode to be enabled"
        }
        () if before.is_some_and(|before| before.broadcasts != broadcasts) => {
            "You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with \
             a different mode."
        }
        () if broadcasts && (opts_in || opts_out) => "OPTIN and OPTOUT are not compatible with BCAST",
        () if opts_in && opts_out => "You can't specify both OPTIN mode and OPTOUT mode",
        () if before.is_some_and(|before| opts_in && before.opts_out || opts_out && before.opts_in) => {
            "You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with \
             a different mode."
        }
        () => return check_prefixes(&options.prefixes, known.map(|known| &known.prefixes)),
    };
    Err(Reply::err(error))
}

/// Checks that no BCAST prefix of a client is a prefix of another.
fn check_prefixes(new: &[Bytes], known: Option<&BTreeSet<Bytes>>) -> Result<(), Reply> {
    let overlap = |one: &[u8], other: &[u8]| one.starts_with(other) || other.starts_with(one);
    let error = |one: &[u8], which: &str, other: &[u8]| {
        let one = shown(one, usize::MAX);
        let other = shown(other, usize::MAX);
        Reply::err(format_args!(
            "Prefix '{one}' overlaps with {which} prefix '{other}'. Prefixes for a single client must not overlap."
        ))
    };
    for (index, prefix) in new.iter().enumerate() {
        if let Some(other) = known.into_iter().flatten().find(|other| overlap(prefix, other)) {
            return Err(error(prefix, "an existing", other));
        }
        if let Some(other) = new[index + 1..].iter().find(|other| overlap(prefix, other)) {
            return Err(error(prefix, "another provided", other));
        }
    }
    Ok(())
}
