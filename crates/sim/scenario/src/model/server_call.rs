//! The call of a server in a script, and other conventions between imported scripts and the world that runs them.

use std::sync::{Mutex, PoisonError};

use rcsim_protocol::settings::file::lines_of_arguments;
use rcsim_shell::{Call, absolute};

use super::SERVERS;

/// The program that waits until the scripts with the given ids have ended. It fails if one of them has failed.
pub const AWAIT_PROGRAM: &str = "/rcsim/await";
/// The exit status of a script that cannot continue. Its last output is `rcsim: ` and the reason.
pub const CANNOT_CONTINUE: i32 = 125;
/// The variable that names the version of a script's redis-cli, if it is not that of the servers.
pub const TOOL_VARIABLE: &str = "RCSIM_CLI";
/// The value of [`TOOL_VARIABLE`] for Redis 5 and 6.
pub const BEFORE_7_0: &str = "redis-6";

/// The entrypoint of the official images, which scripts also call.
const ENTRYPOINT: &str = "docker-entrypoint.sh";
/// The directives that [`ServerCall`] reads.
const DIRECTIVES: [&str; 8] =
    ["port", "tls-port", "daemonize", "dir", "pidfile", "logfile", "cluster-config-file", "include"];
/// The number of configuration files that one call reads, at most. The reader of settings reports include loops.
const MOST_FILES: u32 = 32;

/// The settings of a server that its script can notice.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ServerCall {
    /// The program and its arguments, without the image's entrypoint.
    pub argv: Vec<String>,
    /// The port for clients.
    pub port: u16,
    /// Whether the call returns at once, because of `daemonize yes`.
    pub is_daemon: bool,
    /// Whether it starts a sentinel.
    pub is_sentinel: bool,
    /// Whether a directive begins with `cluster`, or a file that might have one cannot be read.
    pub may_be_node: bool,
    tls_port: u16,
    folder: String,
    pid_file: String,
    log_file: String,
    nodes_file: String,
}

impl ServerCall {
    /// Whether a program of this name starts a server.
    pub fn is_program(name: &str) -> bool {
        SERVERS.contains(&name) || [ENTRYPOINT, "valkey-sentinel"].contains(&name)
    }

    /// Reads a call; `read` gives the files that the script has not written.
    ///
    /// # Errors
    /// The exit status of a call that starts no server.
    pub fn of(call: &Call, read: &dyn Fn(&str) -> Option<String>) -> Result<ServerCall, i32> {
        let mut argv = call.words.clone();
        if argv[0].ends_with(ENTRYPOINT) {
            argv.remove(0);
            if argv.first().is_some_and(|first| first.starts_with('-') || first.ends_with(".conf")) {
                argv.insert(0, "redis-server".to_owned());
            }
            if !argv.first().is_some_and(|first| first.ends_with("-server")) {
                call.refuse(&format!("{ENTRYPOINT} is only simulated with a server as its command"));
                return Err(2);
            }
            let flags = call.environment.get("VALKEY_EXTRA_FLAGS").map_or("", String::as_str);
            argv.extend(flags.split_whitespace().map(str::to_owned));
        }
        if argv.get(1).is_some_and(|first| ["-v", "--version"].contains(&first.as_str())) {
            (call.out)(&format!("{} (simulated)\n", argv[0]));
            return Err(0);
        }
        let written = call.written();
        Ok(ServerCall::read(argv, call.folder(), &|path| written.get(path).cloned().or_else(|| read(path))))
    }

    /// Reads a command line that is run in this folder.
    pub fn read(argv: Vec<String>, folder: &str, read: &dyn Fn(&str) -> Option<String>) -> ServerCall {
        let mut server = ServerCall {
            is_sentinel: argv[0].ends_with("-sentinel") || argv.iter().any(|word| word == "--sentinel"),
            argv: Vec::new(),
            port: 6379,
            is_daemon: false,
            may_be_node: false,
            tls_port: 0,
            folder: folder.to_owned(),
            pid_file: String::new(),
            log_file: String::new(),
            nodes_file: "nodes.conf".to_owned(),
        };
        let file = argv.get(1).filter(|first| !first.starts_with("--"));
        let include = file.map(|path| format!("include {}\n", shell_words::quote(path))).unwrap_or_default();
        let options = lines_of_arguments(&argv[1 + usize::from(file.is_some())..]);
        let mut files_left = MOST_FILES;
        server.take(&(include + &options), read, &mut files_left);
        if server.is_sentinel && server.port == 6379 {
            server.port = 26_379;
        }
        let port = if server.port == 0 { server.tls_port } else { server.port };
        ServerCall { argv, port, ..server }
    }

    /// The lines of a configuration file that a script can notice.
    pub fn excerpt(text: &str) -> String {
        let is_read = |line: &&str| {
            line.split_whitespace()
                .next()
                .is_some_and(|name| DIRECTIVES.contains(&&*name.to_ascii_lowercase()))
        };
        text.lines().filter(is_read).map(|line| format!("{}\n", line.trim())).collect()
    }

    fn take(&mut self, text: &str, read: &dyn Fn(&str) -> Option<String>, files_left: &mut u32) {
        for line in text.lines() {
            let words = shell_words::split(line).unwrap_or_default();
            let [name, value, ..] = words.as_slice() else { continue };
            let name = name.to_ascii_lowercase();
            self.may_be_node |= name.starts_with("cluster") && !(name == "cluster-enabled" && value == "no");
            match name.as_str() {
                "port" => self.port = value.parse().unwrap_or(self.port),
                "tls-port" => self.tls_port = value.parse().unwrap_or(0),
                "daemonize" => self.is_daemon = value.eq_ignore_ascii_case("yes"),
                "dir" => self.folder = absolute(&self.folder, value),
                "pidfile" => self.pid_file.clone_from(value),
                "logfile" => self.log_file.clone_from(value),
                "cluster-config-file" => self.nodes_file.clone_from(value),
                "include" if *files_left > 0 => {
                    *files_left -= 1;
                    match read(&absolute(&self.folder, value)) {
                        Some(text) => self.take(&text, read, files_left),
                        None => self.may_be_node = true,
                    }
                }
                _ => (),
            }
        }
    }
}

/// The servers that a script has started and that have not written their files yet. A real server takes some
/// milliseconds for that, so the files appear when the script waits for the first time.
#[derive(Default)]
pub struct StartingServers(Mutex<Vec<(ServerCall, Call)>>);

impl StartingServers {
    /// Adds a server. Its log file exists at once, because it is opened before the process detaches.
    pub fn add(&self, server: &ServerCall, call: &Call) {
        if !server.log_file.is_empty() && !server.log_file.starts_with("/dev/") {
            call.write(&absolute(&server.folder, &server.log_file), "* Ready to accept connections tcp\n");
        }
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push((server.clone(), call.clone()));
    }

    /// Writes the pid file and the first nodes.conf of each server.
    pub fn write_files(&self) {
        for (server, call) in std::mem::take(&mut *self.0.lock().unwrap_or_else(PoisonError::into_inner)) {
            if !server.pid_file.is_empty() {
                call.write(&absolute(&server.folder, &server.pid_file), &format!("{}\n", call.process()));
            }
            let text = format!(
                "{:040x} :0@0 myself,master - 0 0 0 connected\nvars currentEpoch 0 lastVoteEpoch 0\n",
                server.port
            );
            call.write(&absolute(&server.folder, &server.nodes_file), &text);
        }
    }
}
