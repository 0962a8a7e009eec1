//! A real server on 127.0.0.1, and connections to it.

use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, TcpStream};
use std::path::{Path, PathBuf};
use std::process::Command as Process;
use std::thread;
use std::time::Duration;

use rcsim_protocol::resp::ReplyDecoder;
use rcsim_protocol::{Command, Reply, Version};

use super::real_server::{BUS_OFFSET, RealServer, free_ports};

/// How servers that can be compared begin to tell their version, and the profile of the simulated node for each.
const PROFILES: &[(&str, Version)] = &[
    ("Redis server v=7.0.15 ", Version::Redis70),
    ("Redis server v=7.2.", Version::Redis72),
    ("Redis server v=7.4.", Version::Redis74),
    ("Redis server v=8.", Version::Redis8),
    ("Valkey server v=8.1.", Version::Valkey81),
    ("Valkey server v=9.0.", Version::Valkey90),
    ("Valkey server v=9.1.", Version::Valkey91),
];
/// The error of a closed connection.
const END: &str = "came the end";
/// How long a reply may take.
const PATIENCE: Duration = Duration::from_secs(60);
/// How long to wait for the end of a connection that may stay open.
const QUIT_PATIENCE: Duration = Duration::from_secs(3);

/// The program of a real server.
#[derive(Clone, Debug)]
pub(super) struct ServerProgram {
    pub(super) path: PathBuf,
    /// The profile that the simulated node has to have.
    pub(super) version: Version,
    /// Whether both run without cluster mode.
    pub(super) is_standalone: bool,
}

impl ServerProgram {
    /// The program at this path, with the profile for the version that it tells.
    pub(super) fn find(path: &Path) -> Result<ServerProgram, String> {
        let output = Process::new(path).arg("--version").output();
        let output = output.map_err(|error| format!("{} cannot be started: {error}", path.display()))?;
        let text = String::from_utf8_lossy(&output.stdout);
        match PROFILES.iter().find(|(version, _)| text.starts_with(version)) {
            Some((_, version)) => {
                Ok(ServerProgram { path: path.to_owned(), version: *version, is_standalone: false })
            }
            None => {
                let known: Vec<&str> = PROFILES.iter().map(|(version, _)| version.trim()).collect();
                let text = text.trim();
                Err(format!("no profile for \"{text}\": there are some for {}", known.join(", ")))
            }
        }
    }
}

/// Starts a master, gives it all slots, and waits until it serves them.
pub(super) fn start_master(program: &ServerProgram) -> Result<RealServer, String> {
    let port = free_ports(1);
    let bus_port = (port + BUS_OFFSET).to_string();
    let databases = super::DATABASES.to_string();
    let mut options = vec!["--appendonly", "no", "--repl-diskless-sync-delay", "0"];
    options.extend(["--enable-debug-command", "yes", "--cluster-port", &bus_port]);
    if program.is_standalone {
        options.extend(["--cluster-enabled", "no"]);
        return RealServer::node(&program.path, port, &options);
    }
    if program.version.has(rcsim_protocol::Change::DatabasesAreCounted) {
        options.extend(["--cluster-databases", &databases]);
    }
    let server = RealServer::node(&program.path, port, &options)?;
    let mut client = RedisClient::connect(port)?;
    client.ask(&Command::new(["CLUSTER", "ADDSLOTSRANGE", "0", "16383"]))?;
    patiently(|| match client.ask(&Command::new(["GET", "a"]))? {
        Reply::Error(text) => Err(format!("the server does not serve: {text}")),
        _ => Ok(()),
    })?;
    Ok(server)
}

/// Tries for some seconds.
fn patiently<T>(mut attempt: impl FnMut() -> Result<T, String>) -> Result<T, String> {
    for _ in 0..100 {
        if let Ok(done) = attempt() {
            return Ok(done);
        }
        thread::sleep(Duration::from_millis(100));
    }
    attempt()
}

/// A connection to the server.
pub(super) struct RedisClient {
    stream: TcpStream,
    replies: ReplyDecoder,
}

impl RedisClient {
    pub(super) fn connect(port: u16) -> Result<RedisClient, String> {
        let connect = || {
            let stream = TcpStream::connect((Ipv4Addr::LOCALHOST, port))?;
            stream.set_nodelay(true)?;
            stream.set_read_timeout(Some(PATIENCE))?;
            Ok(stream)
        };
        let stream = connect().map_err(|error: std::io::Error| format!("cannot connect: {error}"))?;
        Ok(RedisClient { stream, replies: ReplyDecoder::default() })
    }

    pub(super) fn send(&mut self, command: &Command) -> Result<(), String> {
        let mut bytes = Vec::new();
        command.write_resp(&mut bytes);
        self.stream.write_all(&bytes).map_err(|error| format!("cannot send: {error}"))
    }

    /// The next reply.
    pub(super) fn read(&mut self) -> Result<Reply, String> {
        loop {
            let decoded = self
                .replies
                .decode()
                .map_err(|error| format!("the server sent no valid reply: {error:?}"))?;
            if let Some(reply) = decoded {
                return Ok(reply);
            }
            let bytes = self.read_bytes()?;
            self.replies.feed(&bytes);
        }
    }

    /// The next bytes.
    pub(super) fn read_bytes(&mut self) -> Result<Vec<u8>, String> {
        let mut bytes = vec![0; 65_536];
        match self.stream.read(&mut bytes) {
            Ok(0) => Err(END.to_owned()),
            Ok(count) => {
                bytes.truncate(count);
                Ok(bytes)
            }
            Err(error) if error.kind() == ErrorKind::WouldBlock => Err("nothing more came".to_owned()),
            Err(error) => Err(format!("came {error}")),
        }
    }

    /// Whether the server has closed it, and no whole reply came before that.
    pub(super) fn is_closed(&mut self) -> bool {
        self.read().is_err_and(|trouble| trouble == END)
    }

    /// Gives the server a short time to close it after QUIT. Later reads have the same short timeout.
    pub(super) fn wait_after_quit(&mut self) -> Result<(), String> {
        self.stream.set_read_timeout(Some(QUIT_PATIENCE)).map_err(|error| format!("cannot wait: {error}"))?;
        drop(self.read());
        Ok(())
    }

    pub(super) fn ask(&mut self, command: &Command) -> Result<Reply, String> {
        self.send(command)?;
        self.read()
    }

    /// The server's time.
    pub(super) fn now_ms(&mut self) -> Result<i64, String> {
        let reply = self.ask(&Command::new(["TIME"]))?;
        let Reply::Array(parts) = &reply else { return Err(format!("TIME is answered with {reply}")) };
        let number = |part: &Reply| part.to_string().parse::<i64>().map_err(|error| error.to_string());
        match parts.as_slice() {
            [seconds, micros] => Ok(number(seconds)? * 1000 + number(micros)? / 1000),
            _ => Err(format!("TIME is answered with {reply}")),
        }
    }
}
