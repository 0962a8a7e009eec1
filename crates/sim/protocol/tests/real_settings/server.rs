//! A real server: started on a Unix socket in a folder of its own, or only given lines to parse.

use std::fs;
use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::process;

use rcsim_protocol::resp::ReplyDecoder;
use rcsim_protocol::settings::{Release, Releases};
use rcsim_protocol::{Command, Reply};

use super::real_server::{Folder, RealServer};

/// The executable of a server.
pub(crate) struct Program {
    path: String,
    pub(crate) release: Release,
}

/// The servers of `RCSIM_REAL_SERVERS`, a list like `PATH`; by default `redis-server`.
pub(crate) fn programs() -> Vec<Program> {
    let list = std::env::var("RCSIM_REAL_SERVERS").unwrap_or_else(|_| "redis-server".to_owned());
    list.split(':').map(Program::new).collect()
}

impl Program {
    fn new(path: &str) -> Program {
        let output = process::Command::new(path).arg("--version").output().expect("the server is installed");
        let text = String::from_utf8_lossy(&output.stdout);
        let is_named = |release: &Release| {
            let (major, minor) = release.series();
            text.starts_with(&format!("{:?} server v={major}.{minor}.", release.family()))
        };
        let release = Releases::ALL.iter().find(is_named);
        Program {
            path: path.to_owned(),
            release: release.unwrap_or_else(|| panic!("no known release: {text}")),
        }
    }

    /// The first of these lines that the server cannot parse, with its index and the reason. The server does not start,
    /// because a line with an open quote follows.
    pub(crate) fn first_refusal(&self, lines: &[String]) -> Option<(usize, String)> {
        let (mut command, _folder) = self.command(&format!("{}\n\"\n", lines.join("\n")));
        let output = command.output().expect("the server is installed");
        let text = String::from_utf8_lossy(&output.stderr);
        let number =
            text.split_once("at line ").and_then(|(_, rest)| rest.lines().next()?.parse::<usize>().ok());
        let index = number.unwrap_or_else(|| panic!("no line is named for {lines:?}: {text}")) - 1;
        (index < lines.len()).then(|| (index, text.lines().last().unwrap_or_default().to_owned()))
    }

    /// Starts the server with this configuration; `None` if it ends.
    pub(crate) fn start(&self, config: &str) -> Option<Server> {
        let (command, folder) = self.command(&format!("{config}\nport 0\nunixsocket socket\n"));
        let mut process = RealServer::spawn(command, folder);
        let socket = process.wait_for(|folder| UnixStream::connect(folder.join("socket")).ok())?;
        let mut server = Server { _process: process, socket };
        server.try_ask(&["PING"]).map(|_| server)
    }

    /// The command that runs the server in a new folder with this redis.conf.
    fn command(&self, config: &str) -> (process::Command, Folder) {
        let mut command = process::Command::new(&self.path);
        let folder = Folder::create();
        let file = folder.0.join("redis.conf");
        fs::write(&file, config).expect("a temporary file");
        command.arg(file).current_dir(&folder.0);
        (command, folder)
    }
}

/// A running server, which ends when this is dropped.
pub(crate) struct Server {
    _process: RealServer,
    socket: UnixStream,
}

impl Server {
    pub(crate) fn ask(&mut self, words: &[&str]) -> Reply {
        self.try_ask(words).unwrap_or_else(|| panic!("the server ended at {words:?}"))
    }

    /// The names and values that CONFIG GET prints for a pattern.
    pub(crate) fn get(&mut self, pattern: &str) -> Vec<(String, String)> {
        let words = texts(self.ask(&["CONFIG", "GET", pattern]));
        words.as_chunks::<2>().0.iter().map(|[name, value]| (name.clone(), value.clone())).collect()
    }

    fn try_ask(&mut self, words: &[&str]) -> Option<Reply> {
        let mut bytes = Vec::new();
        Command::new(words).write_resp(&mut bytes);
        self.socket.write_all(&bytes).ok()?;
        let mut decoder = ReplyDecoder::default();
        let mut buffer = [0; 4096];
        loop {
            let count = self.socket.read(&mut buffer).ok().filter(|count| *count > 0)?;
            decoder.feed(&buffer[..count]);
            if let Some(reply) = decoder.decode().expect("a reply") {
                return Some(reply);
            }
        }
    }
}

/// The strings of a list.
pub(crate) fn texts(reply: Reply) -> Vec<String> {
    let Reply::Array(elements) = reply else { panic!("expected a list, found {reply}") };
    let text = |element| match element {
        Reply::Bulk(bytes) => String::from_utf8_lossy(&bytes).into_owned(),
        other => panic!("expected a string, found {other}"),
    };
    elements.into_iter().map(text).collect()
}
