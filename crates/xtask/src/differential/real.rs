//! A real server on 127.0.0.1, and connections to it.
//!
//! Dropping the server ends its process and removes its folder.

use std::fs;
use std::io::{ErrorKind, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{Child, Command as Process, Stdio};
use std::thread;
use std::time::Duration;

use rcsim_protocol::resp::ReplyDecoder;
use rcsim_protocol::{Command, Reply, Version};

/// How servers that can be compared begin to tell their version, and the profile of the simulated node for each.
const PROFILES: &[(&str, Version)] = &[
    ("Redis server v=7.0.15 ", Version::Redis70),
    ("Redis server v=7.2.", Version::Redis74),
    ("Redis server v=7.4.", Version::Redis74),
    ("Redis server v=8.", Version::Redis8),
    ("Valkey server v=8.1.", Version::Valkey81),
    ("Valkey server v=9.0.", Version::Valkey90),
    ("Valkey server v=9.1.", Version::Valkey91),
];
/// The name of the cluster's configuration file.
const NODES_CONF: &str = "nodes.conf";
/// The error of a closed connection.
const END: &str = "came the end";
/// How long a reply may take.
const PATIENCE: Duration = Duration::from_secs(3);

/// The program of a real server.
#[derive(Clone, Debug)]
pub(super) struct ServerProgram {
    path: PathBuf,
    /// The profile that the simulated node has to have.
    pub(super) version: Version,
}

impl ServerProgram {
    /// The program at this path, with the profile for the version that it tells.
    pub(super) fn find(path: &Path) -> Result<ServerProgram, String> {
        let output = Process::new(path).arg("--version").output();
        let output = output.map_err(|error| format!("{} cannot be started: {error}", path.display()))?;
        let text = String::from_utf8_lossy(&output.stdout);
        match PROFILES.iter().find(|(version, _)| text.starts_with(version)) {
            Some((_, version)) => Ok(ServerProgram { path: path.to_owned(), version: *version }),
            None => {
                let known: Vec<&str> = PROFILES.iter().map(|(version, _)| version.trim()).collect();
                let text = text.trim();
                Err(format!("no profile for \"{text}\": there are some for {}", known.join(", ")))
            }
        }
    }
}

/// A running server.
pub(super) struct RedisServer {
    child: Child,
    folder: PathBuf,
    pub(super) port: u16,
}

impl RedisServer {
    /// A master with all slots.
    pub(super) fn start(program: &ServerProgram) -> Result<RedisServer, String> {
        let databases = ["--cluster-databases", &super::DATABASES.to_string()];
        let has_databases = program.version.has(rcsim_protocol::Change::DatabasesAreCounted);
        let server = RedisServer::launch(program, None, if has_databases { &databases } else { &[] })?;
        server.form()?;
        Ok(server)
    }

    /// A server with this nodes.conf, if any, and these options.
    pub(super) fn launch(
        program: &ServerProgram,
        nodes_conf: Option<&str>,
        options: &[&str],
    ) -> Result<RedisServer, String> {
        let ports = [free_port()?, free_port()?];
        let folder = std::env::temp_dir().join(format!("rcsim-differential-{}", ports[0]));
        fs::create_dir_all(&folder).map_err(|error| format!("cannot make {}: {error}", folder.display()))?;
        if let Some(text) = nodes_conf {
            let written = fs::write(folder.join(NODES_CONF), text);
            written.map_err(|error| format!("cannot write in {}: {error}", folder.display()))?;
        }
        let mut process = Process::new(&program.path);
        process.args(["--bind", "127.0.0.1", "--cluster-enabled", "yes", "--save", "", "--appendonly", "no"]);
        process.args([
            "--repl-diskless-sync-delay",
            "0",
            "--enable-debug-command",
            "yes",
            "--port",
            &ports[0].to_string(),
        ]);
        process.args(["--cluster-port", &ports[1].to_string()]).arg("--dir").arg(&folder).args(options);
        process.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
        let child = process.spawn().map_err(|error| format!("the server cannot be started: {error}"))?;
        Ok(RedisServer { child, folder, port: ports[0] })
    }

    /// Gives it all slots, and waits until it serves them.
    fn form(&self) -> Result<(), String> {
        let mut client = self.connect_patiently()?;
        client.ask(&Command::new(["CLUSTER", "ADDSLOTSRANGE", "0", "16383"]))?;
        patiently(|| match client.ask(&Command::new(["GET", "a"]))? {
            Reply::Error(text) => Err(format!("the server does not serve: {text}")),
            _ => Ok(()),
        })
    }

    pub(super) fn connect(&self) -> Result<RedisClient, String> {
        RedisClient::connect(self.port)
    }

    /// A connection to a server that may still be starting.
    pub(super) fn connect_patiently(&self) -> Result<RedisClient, String> {
        patiently(|| self.connect())
    }
}

impl Drop for RedisServer {
    fn drop(&mut self) {
        // An error means that it has already ended.
        let _ = self.child.kill();
        let _ = self.child.wait();
        let _ = fs::remove_dir_all(&self.folder);
    }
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

fn free_port() -> Result<u16, String> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|listener| listener.local_addr());
    listener.map(|address| address.port()).map_err(|error| format!("no free port: {error}"))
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
