//! The settings of a node: its redis.conf, what that includes, and its command line (rules CF-34 … CF-37).

use litemap::LiteMap;
use rcsim_protocol::settings::file::{
    ConfigLine, ConfigReader, LineError, LineMeaning, lines, lines_of_arguments,
};
use rcsim_protocol::settings::{BUS_PROTECTION, DirectiveEffect, Reason, Release, Releases};
use rcsim_protocol::{Settings, Version};
use rcsim_scenario::{SourceText, TextRange, code, may_be_new_setting};

use super::mounts::{self, Mount, MountedFile};
use super::rehearsal::StartedServer;
use super::release::ImageRelease;
use super::system::ImageSystem;
use super::{Import, modules};

/// Maximum depth of includes.
const DEEPEST: usize = 16;
/// The maximum number of files that one server reads; a file that is included twice counts twice.
const MOST_FILES: usize = 1000;
/// The maximum size of these files together. The redis.conf that Redis ships has 0.1 MiB.
const MOST_BYTES: usize = 4 << 20;
/// The number of refused lines after which the rest of a configuration is not read.
const MOST_ERRORS: usize = 100;
/// The number of characters of a line that an error repeats.
const LONGEST_SHOWN: usize = 200;
/// Directives without a field whose presence would end a container at once, or cut its node off.
const LOOPBACK: [&str; 3] = ["127.", "::1", "localhost"];

/// A server as it is started in its container.
#[derive(Clone, Copy)]
pub(super) struct ServerStart<'a> {
    pub(super) server: &'a StartedServer,
    /// The place of its command in the compose file.
    pub(super) place: TextRange,
    pub(super) mounts: &'a [Mount],
    /// Whether it ends with its container's first process, so that it must stay in the foreground.
    pub(super) is_alone: bool,
    /// Whether others reach it at `localhost`, because they share its network.
    pub(super) shares_network: bool,
    /// Whether it is older than 7.0.
    pub(super) is_old: bool,
    /// The name of its image, with the tag.
    pub(super) image: &'a str,
    /// The simulated version, if the image tells it.
    pub(super) version: Option<Version>,
    pub(super) system: &'a ImageSystem,
    /// Whether the entrypoint of the image starts it.
    pub(super) has_entrypoint: bool,
    /// The mounts of the services that run before it and are not simulated.
    pub(super) unread_mounts: &'a [Mount],
}

impl ServerStart<'_> {
    /// Whether a service that is not simulated may write the file at this path before the server starts.
    fn may_be_prepared(&self, path: &str) -> bool {
        mounts::source_of(self.mounts, path)
            .is_some_and(|source| !mounts::paths_of(self.unread_mounts, &source).is_empty())
    }

    /// Whether a file that rcsim does not find may be a part of the image.
    pub(super) fn may_be_in_image(&self, path: &str) -> bool {
        self.system.official.is_none() && mounts::host_folder(self.mounts, path).is_none()
    }
}

/// The configuration of a node.
pub(super) struct Configured {
    pub(super) settings: Settings,
    /// The simulated version.
    version: Version,
    /// Where each directive was last set.
    origin: LiteMap<&'static str, TextRange>,
    /// The file that is mounted and does not exist: Docker makes an empty folder instead, in which Redis reads nothing.
    pub(super) missing: Option<String>,
    /// Whether it has `replicaof`.
    pub(super) is_replica: bool,
}

impl Configured {
    /// Where a directive was set; else where the service is.
    pub(super) fn place_of(&self, directive: &str, otherwise: TextRange) -> TextRange {
        self.origin.get(directive).copied().unwrap_or(otherwise)
    }

    /// Settings that differ from the defaults of the simulated version and have an effect in it.
    pub(super) fn pairs(&self) -> Vec<(String, String)> {
        let default = Settings { cluster_enabled: true, ..Settings::of(self.version) };
        self.settings.changes_from(&default, self.version)
    }
}

/// Whether the command line names a configuration file.
pub(super) fn names_a_file(argv: &[String]) -> bool {
    argv.get(1).is_some_and(|first| !first.starts_with("--"))
}

/// Reads the configuration of a server. After an error, which is reported, the result has the lines that were accepted.
pub(super) fn configure(at: ServerStart<'_>, import: &mut Import<'_>) -> Configured {
    let release = ImageRelease::of(at.image, at.version);
    let version = at.version.unwrap_or_default();
    let configured = Configured {
        settings: Settings::of(version),
        version,
        origin: LiteMap::new(),
        missing: None,
        is_replica: false,
    };
    let mut start = ConfigStart {
        at,
        release,
        reader: ConfigReader::new(release.nearest),
        configured,
        folder: at.server.folder.clone(),
        open_files: Vec::new(),
        files: 0,
        bytes: 0,
        errors: 0,
        replica_of: None,
        has_module: false,
        module_setting: None,
        import,
    };
    let arguments = &at.server.argv[1..];
    let options = match arguments.split_first() {
        Some((path, options)) if !path.starts_with("--") => {
            // The server trims the path, so the CR of a script with Windows line ends does no harm.
            start.file(path.trim_matches([' ', '\t', '\r', '\n']), at.place);
            options
        }
        _ => arguments,
    };
    start.text(&lines_of_arguments(options), None);
    start.configured.is_replica = start.replica_of.is_some();
    if let Some((place, line)) = start.replica_of.take()
        && start.configured.settings.cluster_enabled
    {
        let error = LineError::Refused(Reason::Invalid("replicaof directive not allowed in cluster mode"));
        start.refuse_line(place, &error, &line);
    }
    if let Some((place, name)) = start.module_setting.take()
        && !start.has_module
    {
        let message =
            format!("\"{name}\" cannot be simulated: it is the setting of a module, and none is loaded");
        start.refuse(code::NOT_SIMULATED, place, message);
    }
    start.read_acl_file();
    let ConfigStart { mut configured, errors, .. } = start;
    if check_tls(&mut configured, at, import).is_some() && errors == 0 {
        judge(&configured, at, import);
    }
    configured
}

/// The configuration lines of one server, as read at its start.
struct ConfigStart<'a, 's> {
    at: ServerStart<'a>,
    release: ImageRelease,
    reader: ConfigReader,
    configured: Configured,
    /// The working directory, which `dir` changes at once.
    folder: String,
    /// The files that are being read, from the first one to the innermost include.
    open_files: Vec<String>,
    /// The number of files so far.
    files: usize,
    /// Their size.
    bytes: usize,
    errors: usize,
    /// The `replicaof` line that names a master.
    replica_of: Option<(TextRange, String)>,
    /// Whether a `loadmodule` line was read.
    has_module: bool,
    /// The first setting of a module, which the server takes only if it loads a module.
    module_setting: Option<(TextRange, String)>,
    import: &'a mut Import<'s>,
}

impl ConfigStart<'_, '_> {
    /// Reads a file of the container; `place` refers to it.
    fn file(&mut self, path: &str, place: TextRange) {
        let absolute = self.absolute(path);
        if let Some(wildcard) = absolute.find(['*', '?', '[']) {
            return self.pattern(path, &absolute[..wildcard], place);
        }
        self.files += 1;
        let excess = match () {
            () if self.open_files.contains(&absolute) => Some(format!("\"{path}\" includes itself")),
            () if self.open_files.len() > DEEPEST => {
                Some(format!("includes are nested more than {DEEPEST} deep"))
            }
            () if self.files > MOST_FILES => {
                Some(format!("a server reads at most {MOST_FILES} configuration files"))
            }
            () => None,
        };
        if let Some(message) = excess {
            return self.give_up(place, message);
        }
        let Some(source) = self.find(&absolute, place) else { return };
        self.bytes += self.import.diagnostics.text_of(source).len();
        if self.bytes > MOST_BYTES {
            let message =
                format!("the configuration files of a server may have at most {} MiB", MOST_BYTES >> 20);
            return self.give_up(place, message);
        }
        let text = self.import.diagnostics.text_of(source).to_owned();
        self.open_files.push(absolute);
        self.text(&text, Some(source));
        self.open_files.pop();
    }

    /// Turns the lines of `aclfile` into `user` lines, because the disk of a simulated node starts empty.
    fn read_acl_file(&mut self) {
        let path = std::mem::take(&mut self.configured.settings.aclfile);
        let Some(place) = self.configured.origin.remove("aclfile") else {
            return;
        };
        if path.is_empty() {
            return;
        }
        let missing_conf = self.configured.missing.take();
        let source = self.find(&self.absolute(&path), place);
        let is_folder = std::mem::replace(&mut self.configured.missing, missing_conf).is_some();
        let text =
            source.map(|source| self.import.diagnostics.text_of(source).to_owned()).unwrap_or_default();
        let is_user = |line: &str| line.trim().is_empty() || line.trim_start().starts_with("user ");
        if is_folder || !text.lines().all(is_user) || !self.configured.settings.user.0.is_empty() {
            let message = format!(
                "the ACL file {path} is simulated only if it exists, has only user lines, and is the only place with users"
            );
            return self.refuse(code::NOT_SIMULATED, place, message);
        }
        self.text(&text, source);
        // The file replaces all users, so `requirepass` does not apply to the default user.
        let users = &mut self.configured.settings.user.0;
        if !users.iter().any(|rule| rule.starts_with("default ")) {
            users.push("default on nopass ~* &* +@all".to_owned());
        }
        self.import.note(format!(
            "the users of {path} are simulated as user lines of redis.conf, without ACL SAVE and ACL LOAD"
        ));
    }

    fn absolute(&self, path: &str) -> String {
        let path = path.trim_start_matches("./");
        if path.starts_with('/') {
            path.to_owned()
        } else {
            format!("{}/{path}", self.folder.trim_end_matches('/'))
        }
    }

    /// A pattern of files, whose paths begin with `prefix`. The server passes over a pattern that matches nothing.
    fn pattern(&mut self, pattern: &str, prefix: &str, place: TextRange) {
        let may_match = mounts::reaches(self.at.mounts, prefix)
            || prefix.contains("..")
            || self.at.server.files.keys().any(|path| path.starts_with(prefix));
        if may_match {
            let message =
                format!("\"{pattern}\": patterns of files are not read; include each file by its name");
            self.refuse(code::NOT_SIMULATED, place, message);
        }
    }

    /// The number of the source with the text of a file of the container.
    fn find(&mut self, absolute: &str, place: TextRange) -> Option<usize> {
        let mounted = mounts::file(self.at.mounts, absolute, self.import.surroundings);
        let is_unknown = match &mounted {
            Some(MountedFile::Host(host, _)) => {
                !self.import.surroundings.exists(host) && self.at.may_be_prepared(absolute)
            }
            Some(MountedFile::Text(_)) => false,
            None => self.at.may_be_prepared(absolute) || self.at.may_be_in_image(absolute),
        };
        let text = match (self.at.server.files.get(absolute), mounted) {
            (Some(text), _) => text.clone(),
            _ if is_unknown => {
                let message = format!(
                    "rcsim does not know the file {absolute}, which the image or another service may bring"
                );
                self.refuse(code::NOT_SIMULATED, place, message);
                return None;
            }
            (None, Some(MountedFile::Text(text))) => text,
            (None, Some(MountedFile::Host(host, is_mounted_itself))) => {
                if self.import.surroundings.exists(&host) {
                    return self.source(&host, place);
                }
                self.without_file(&host, absolute, place, is_mounted_itself);
                return None;
            }
            (None, None) => {
                let message =
                    format!("{} exits at once: no file is mounted at {absolute}", self.at.server.argv[0]);
                self.refuse(code::NOT_SIMULATED, place, message);
                return None;
            }
        };
        // A script may write another text to the same path for its next server.
        let name = format!("{absolute} (of \"{}\")", self.import.presently);
        let diagnostics = &mut self.import.diagnostics;
        let known = diagnostics.source_of(&name).filter(|source| diagnostics.text_of(*source) == text);
        Some(known.unwrap_or_else(|| diagnostics.add_source(SourceText { name, text })))
    }

    /// A file beside the compose file that does not exist.
    fn without_file(&mut self, host: &str, absolute: &str, place: TextRange, is_mounted_itself: bool) {
        let host = host.trim_start_matches("./");
        if is_mounted_itself && mounts::kept(self.at.mounts, absolute).is_some() {
            self.configured.missing = Some(host.to_owned());
            return;
        }
        let message = format!(
            "{} exits at once: {absolute} is not there, because {host} does not exist",
            self.at.server.argv[0]
        );
        self.refuse(code::NOT_COMPOSE, place, message);
    }

    /// The number of the source with the text of a file.
    fn source(&mut self, host: &str, place: TextRange) -> Option<usize> {
        let name = host.strip_prefix("./").unwrap_or(host);
        if let Some(source) = self.import.diagnostics.source_of(name) {
            return Some(source);
        }
        match self.import.surroundings.read(host) {
            Ok(text) => Some(self.import.diagnostics.add_source(SourceText { name: name.to_owned(), text })),
            Err(why) => {
                self.refuse(code::NOT_COMPOSE, place, format!("cannot read {name}: {why}"));
                None
            }
        }
    }

    /// Handles the lines of a file, or of the command line, which has no source.
    fn text(&mut self, text: &str, source: Option<usize>) {
        for line in lines(text) {
            if self.errors >= MOST_ERRORS {
                return;
            }
            self.line(&line, source);
        }
    }

    fn line(&mut self, line: &ConfigLine<'_>, source: Option<usize>) {
        let in_file = |from: usize, to: usize| {
            source.map(|source| TextRange { source, start: line.start + from, end: line.start + to })
        };
        let whole = in_file(0, line.text.len()).unwrap_or(self.at.place);
        let words = match self.reader.split(line.text) {
            Ok(words) => words,
            Err(error) => return self.refuse_line(whole, &error, line.text),
        };
        let Some(name) = words.first() else { return };
        let name_place = in_file(0, name.at.end).unwrap_or(whole);
        match self.reader.take(&words, &mut self.configured.settings) {
            Ok(LineMeaning::Set(directive)) => self.note_set(directive, &name.text, whole),
            Ok(LineMeaning::Include(path)) => {
                self.file(&path, whole);
                self.reader.end_include();
            }
            Ok(LineMeaning::Obsolete(directive)) => self.import.ignore(directive, name_place),
            Ok(LineMeaning::ReplicaOf(has_master)) => {
                self.replica_of = has_master.then(|| (whole, line.text.to_owned()));
            }
            Ok(LineMeaning::ModuleSetting) => {
                self.import.ignore("the settings of modules, which are not checked", name_place);
                if !self.release.has_modules {
                    self.module_setting.get_or_insert((name_place, shown(&name.text)));
                }
            }
            Ok(LineMeaning::LoadModule) => {
                self.has_module = true;
                let path = self.absolute(&words[1].text);
                if let Err((code, message)) =
                    modules::check(&path, &self.at, self.release.has_modules, self.import)
                {
                    self.refuse(code, whole, message);
                }
            }
            // Redis 7.0 dropped it.
            Err(LineError::Unknown) if self.at.is_old && name.text.eq_ignore_ascii_case("gopher-enabled") => {
                self.import.ignore("gopher-enabled", name_place);
            }
            Err(LineError::Unknown)
                if self.release.may_have_more
                    && (may_be_new_setting(&name.text) || name.text == BUS_PROTECTION) =>
            {
                let setting = shown(&name.text);
                let image = self.at.image;
                self.import.assume(format!(
                    "{image} is assumed to have the setting {setting}, which is not simulated"
                ));
            }
            Err(error) => {
                let values = words.get(1).map(|word| word.at.start).zip(words.last().map(|word| word.at.end));
                let place = match (&error, values) {
                    (LineError::Unknown, _) | (_, None) => name_place,
                    (_, Some((from, to))) => in_file(from, to).unwrap_or(whole),
                };
                self.refuse_line(place, &error, line.text);
            }
        }
    }

    /// A directive was set by this spelling of its name.
    fn note_set(&mut self, directive: &'static str, spelling: &str, place: TextRange) {
        if directive == "dir" {
            self.folder = self.absolute(&self.configured.settings.dir);
        }
        let is_first = self.configured.origin.insert(directive, place).is_none();
        let lacks = |release: &Release| Settings::directive_in(*release, spelling).is_none();
        if is_first && let Some(release) = self.release.nearest.iter().rfind(lacks) {
            let image = self.at.image;
            let note =
                format!("rcsim does not know whether {image} has the setting {spelling}: {release} does not");
            self.import.note(note);
        }
    }

    /// Reports a refused line. That the server does not start is said only for the release that is simulated.
    fn refuse_line(&mut self, place: TextRange, error: &LineError, line: &str) {
        self.errors += 1;
        if !self.import.diagnostics.says_nothing_at(place) {
            return;
        }
        let text = shown(line);
        let image = self.at.image;
        let is_simulated = !matches!(error, LineError::Refused(Reason::NotSimulated(_)));
        let is_malformed = matches!(error, LineError::WrongNumber | LineError::UnbalancedQuotes);
        let (code, message) = match self.release.exact {
            _ if !is_simulated => (code::NOT_SIMULATED, format!("\"{text}\" cannot be simulated")),
            Some(release) if release == Release::of(self.configured.version) => {
                (code::BAD_CONF, format!("{} does not start with \"{text}\"", release.vendor()))
            }
            Some(release) => (code::BAD_CONF, format!("{release} refuses \"{text}\"")),
            // No release has ever taken such a line.
            None if is_malformed => {
                (code::BAD_CONF, format!("the server of {image} does not start with \"{text}\""))
            }
            None => {
                (code::NOT_SIMULATED, format!("rcsim does not know whether {image} starts with \"{text}\""))
            }
        };
        let said = self.import.error(code, place, message).label(error.to_string());
        if is_simulated && self.release.exact.is_none() && !is_malformed {
            let known: Vec<String> = self.release.nearest.iter().map(|release| release.to_string()).collect();
            said.note(format!(
                "the line is refused by the nearest releases that rcsim knows: {}",
                known.join(", ")
            ));
        }
        if let Some(help) = help(line, error) {
            said.help(help);
        }
    }

    /// Reports an error once, although several services may read the same file.
    fn refuse(&mut self, code: rcsim_scenario::Code, place: TextRange, message: String) {
        self.errors += 1;
        self.import.error_once(code, place, message);
    }

    /// Reports that a limit is reached, and reads no further line.
    fn give_up(&mut self, place: TextRange, message: String) {
        self.refuse(code::NOT_SIMULATED, place, message);
        self.errors = MOST_ERRORS;
    }
}

/// The beginning of a line, for an error.
fn shown(line: &str) -> String {
    match line.char_indices().nth(LONGEST_SHOWN) {
        Some((end, _)) => format!("{}...", &line[..end]),
        None => line.to_owned(),
    }
}

/// The next step for a refused line, if its cause is known.
fn help(line: &str, error: &LineError) -> Option<String> {
    if line.starts_with('\u{feff}') {
        let help = "the file begins with a byte order mark, which Redis takes for a part of the first word: save it as \
                    UTF-8 without one";
        return Some(help.to_owned());
    }
    if line.contains('\r') {
        return Some("a carriage return alone ends no line: save the file with LF or CRLF".to_owned());
    }
    let name = line.split_whitespace().next()?;
    if *error != LineError::Unknown {
        return None;
    }
    rcsim_scenario::releases_with(name).map(|releases| format!("this setting exists in {releases}"))
}

/// Reports settings with which the node would be unreachable or would not start, and notes those without an effect.
fn judge(configured: &Configured, at: ServerStart<'_>, import: &mut Import<'_>) {
    let settings = &configured.settings;
    if !settings.cluster_enabled && !import.has_standalone_servers {
        return;
    }
    if settings.cluster_enabled && settings.refuses_plain_bus() {
        let image = at.image;
        let message = format!("the server of {image} does not start, because its cluster bus has no TLS");
        let help = format!("set {BUS_PROTECTION} no, or give the image the tag of the release that you run");
        import.refuse(code::BAD_CONF, configured.place_of(BUS_PROTECTION, at.place), message, &help);
    }
    let set = |name: &str| configured.origin.contains_key(name);
    let is_protected = set("protected-mode") && settings.protected_mode && settings.requirepass.is_empty();
    // Before 7.0 any `bind` ended the protected mode.
    let may_be_old = at.is_old || at.version.is_none();
    let open_to_nobody = is_protected && !(may_be_old && set("bind"));
    if is_protected && at.version.is_none() && set("bind") {
        let message = format!(
            "rcsim does not know the version in {}; since 7.0 the protected mode applies in spite of bind",
            at.image
        );
        let place = configured.place_of("protected-mode", at.place);
        import.refuse(code::NOT_SIMULATED, place, message, "set protected-mode no");
    }
    // A `-` before an address: it may be missing.
    let is_loopback =
        |it: &str| LOOPBACK.iter().any(|own| it.strip_prefix('-').unwrap_or(it).starts_with(own));
    let only_loopback = settings.bind.split_whitespace().all(is_loopback);
    let wrong = [
        (
            settings.daemonize && at.is_alone,
            "daemonize",
            "the container would exit at once, because its process goes to the background",
        ),
        (
            open_to_nobody && !at.shares_network,
            "protected-mode",
            "in protected mode without a password, no other host can connect",
        ),
        (
            set("bind") && only_loopback && !at.shares_network,
            "bind",
            "no other host could connect to these addresses",
        ),
        (settings.port == 0, "port", "a node without a port is not simulated"),
    ];

    for (_, name, why) in wrong.into_iter().filter(|(wrong, ..)| *wrong) {
        let place = configured.place_of(name, at.place);
        import.error_once(code::NOT_SIMULATED, place, format!("\"{name}\" cannot be simulated: {why}"));
    }
    let version = configured.version;
    let mut simulated = Settings::of(version);
    let written = Settings::names().filter_map(|it| Some((it, *configured.origin.get(it.name)?)));
    for (directive, place) in written.take(configured.origin.len()) {
        let name = directive.name;
        let value = settings.get(directive.name).unwrap_or_default();
        if directive.effect != DirectiveEffect::Live || !directive.is_in(version) {
            import.ignore(name, place);
        } else if let Err(error) = simulated.set_in(Releases::of(version), name, &value) {
            // The release of the image takes a value that the simulated version lacks.
            if import.diagnostics.says_nothing_at(place) {
                let message = format!(
                    "\"{name}\" cannot be simulated: {version} is simulated, which refuses this value"
                );
                import.error(code::NOT_SIMULATED, place, message).label(error.reason.to_string());
            }
        }
    }
}

/// A node with a TLS port needs its certificates. Its connections are simulated without encryption.
fn check_tls(configured: &mut Configured, at: ServerStart<'_>, import: &mut Import<'_>) -> Option<()> {
    let port = configured.settings.tls_port;
    if port == 0 {
        return Some(());
    }
    for name in ["tls-cert-file", "tls-key-file", "tls-ca-cert-file"] {
        let Some(place) = configured.origin.get(name) else { continue };
        let folder = rcsim_shell::absolute(&at.server.folder, &configured.settings.dir);
        let path = &rcsim_shell::absolute(&folder, &configured.settings.get(name).unwrap_or_default());
        if at.server.files.contains_key(path) || at.may_be_prepared(path) || at.may_be_in_image(path) {
            import.note("the TLS certificates are assumed to be there when the servers start".to_owned());
            continue;
        }
        let mounted = mounts::file(at.mounts, path, import.surroundings);
        let missing = match mounted {
            Some(MountedFile::Host(host, _)) if import.surroundings.exists(&host) => continue,
            Some(MountedFile::Text(_)) => continue,
            Some(MountedFile::Host(host, _)) => format!("{} does not exist", host.trim_start_matches("./")),
            None => format!("no file is mounted at {path}"),
        };
        let message = format!("Redis does not start without its certificates: {missing}");
        import.error_once(code::NOT_COMPOSE, *place, message);
        return None;
    }
    if configured.settings.port == 0 {
        (configured.settings.port, configured.settings.tls_port) = (port, 0);
    }
    Some(())
}
