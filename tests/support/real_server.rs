//! Starts real servers for tests and for xtask, which share this file with `#[path]`.

// No user needs all of it.
#![allow(dead_code)]

use std::ffi::OsStr;
use std::fs;
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::path::{Path, PathBuf};
use std::process::{self, Child, Command, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

/// The distance from a node's port to that of its cluster bus.
pub(crate) const BUS_OFFSET: u16 = 10_000;

/// A running server. Dropping it kills the process and removes its folder.
pub(crate) struct RealServer {
    pub(crate) process: Child,
    /// 0 if the server has no TCP port.
    pub(crate) port: u16,
    folder: Folder,
}

impl RealServer {
    /// A cluster node without slots on 127.0.0.1, on a port from [`free_ports`].
    pub(crate) fn node(
        program: impl AsRef<OsStr>,
        port: u16,
        options: &[&str],
    ) -> Result<RealServer, String> {
        let mut command = Command::new(program);
        command.args(["--bind", "127.0.0.1", "--port", &port.to_string()]);
        let folder = Folder::create();
        command.args(["--cluster-enabled", "yes", "--save", "", "--dir"]).arg(&folder.0).args(options);
        let mut server = RealServer::spawn(command, folder);
        server.port = port;
        let connection = server.wait_for(|_| TcpStream::connect((Ipv4Addr::LOCALHOST, port)).ok());
        connection.map(|_| server).ok_or_else(|| format!("the server for port {port} ended at its start"))
    }

    /// Starts a server whose files are in this folder.
    pub(crate) fn spawn(mut command: Command, folder: Folder) -> RealServer {
        let process = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        let process = process.unwrap_or_else(|error| panic!("{command:?} does not start: {error}"));
        RealServer { process, port: 0, folder }
    }

    /// Calls `connect` with the server's folder until it succeeds; `None` if the server ends first.
    pub(crate) fn wait_for<T>(&mut self, connect: impl Fn(&Path) -> Option<T>) -> Option<T> {
        for _ in 0..6_000 {
            let connection = connect(&self.folder.0);
            if connection.is_some() || self.process.try_wait().expect("it is a child").is_some() {
                return connection;
            }
            std::thread::sleep(Duration::from_millis(5));
        }
        panic!("the server in {} neither listens nor ends", self.folder.0.display());
    }
}

impl Drop for RealServer {
    fn drop(&mut self) {
        // It may have ended already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// A temporary folder, which is removed when this is dropped.
pub(crate) struct Folder(pub(crate) PathBuf);

impl Folder {
    pub(crate) fn create() -> Folder {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let name = format!("rcsim-server-{}-{}", process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        let folder = Folder(std::env::temp_dir().join(name));
        fs::create_dir_all(&folder.0).expect("a temporary folder");
        folder
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        // A folder that stays behind does no harm.
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// The first of `count` consecutive ports that are free together with their bus ports. No two callers get the same.
pub(crate) fn free_ports(count: u16) -> u16 {
    // Ports and bus ports stay below 32768, where Linux begins to pick the ports of outgoing connections.
    const FIRST: u16 = 20_000;
    const RANGE: u32 = 2_700;
    static TAKEN: AtomicU32 = AtomicU32::new(0);
    // Processes that run side by side begin at different places.
    let start = process::id() % 27 * 100;
    let next = |_| FIRST + ((start + TAKEN.fetch_add(count.into(), Ordering::Relaxed)) % RANGE) as u16;
    let is_free = |port| TcpListener::bind((Ipv4Addr::LOCALHOST, port)).is_ok();
    let all_free = |first: &u16| (*first..first + count).all(|it| is_free(it) && is_free(it + BUS_OFFSET));
    (0..RANGE).map(next).find(all_free).expect("some ports are free")
}
