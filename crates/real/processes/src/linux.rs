//! A server binary on Linux.

// In a pattern, the name of a call that this processor lacks would be a variable, and match every call.
#![deny(non_snake_case)]

mod branches;
mod compiled_files;
mod coverage;
mod dependencies;
mod esbuild;
mod executable;
mod gcov;
mod kernel;
pub(crate) mod launcher;
mod letter;
mod machine_files;
mod overlay;
#[cfg_attr(target_arch = "aarch64", path = "linux/processor/aarch64.rs")]
#[cfg_attr(target_arch = "x86_64", path = "linux/processor/x86_64.rs")]
mod processor;
mod queries;
mod runnable;
mod sanitizer;
mod server;
// Processes, shared memory and futexes have no safe interface.
#[allow(unsafe_code)]
mod system;
#[cfg(test)]
mod tests;

use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;

use rcsim_process_api::{
    BUS_PROTECTION, Binary, BinaryError, BinaryProcess, Clock, Coverage, FileError, Identity, Input, Launch,
    Output,
};

use executable::Executable;
use server::Server;

/// A file that has been recognised as a server.
#[derive(Debug)]
pub(crate) struct ServerBinary {
    executable: Arc<Executable>,
    identity: Identity,
    protects_its_bus: bool,
}

impl ServerBinary {
    pub(crate) fn open(path: &Path) -> Result<Self, BinaryError> {
        let refuse =
            |reason: String| BinaryError::Unsupported(format!("cannot run {}: {reason}", path.display()));
        let (executable, sha256) = Executable::open(path).map_err(refuse)?;
        let executable = Arc::new(executable);
        let text = print_version(&executable).map_err(|error| refuse(error.to_string()))?;
        executable.counters.clear();
        let (product, release) = parse_version(&text).ok_or_else(|| {
            let first_line = text.lines().next().unwrap_or_default();
            refuse(format!(
                "it is not a server: `--version` prints {first_line:?}; give the path of redis-server or valkey-server"
            ))
        })?;
        let protects_its_bus = protects_its_bus(path, release).map_err(|error| refuse(error.to_string()))?;
        let path = path.display().to_string();
        let identity = Identity { path, product: product.to_owned(), release: release.to_owned(), sha256 };
        Ok(Self { executable, identity, protects_its_bus })
    }
}

/// The protection is on by default since Redis 8.12. Every build of the branch `unstable` calls itself 255.255.255, so only
/// its file tells whether it has the setting.
fn protects_its_bus(path: &Path, release: &str) -> std::io::Result<bool> {
    let numbers = release.split('.').map_while(|number| number.parse::<u32>().ok());
    Ok(numbers.ge([8, 12])
        && memchr::memmem::find(&std::fs::read(path)?, BUS_PROTECTION.as_bytes()).is_some())
}

impl Binary for ServerBinary {
    fn identity(&self) -> &Identity {
        &self.identity
    }

    fn protects_its_bus(&self) -> bool {
        self.protects_its_bus
    }

    fn start(&self, launch: Launch) -> Result<Box<dyn BinaryProcess>, BinaryError> {
        if self.executable.counters.is_save_due() {
            self.executable.save()?;
        }
        // The same file also serves as redis-check-rdb and redis-sentinel, depending on this name.
        let program = format!("{}-server", self.identity.product.to_lowercase());
        Ok(Box::new(Server::start(&self.executable, &program, launch)?))
    }

    fn coverage(&self) -> Option<&dyn Coverage> {
        self.executable.counters.exist().then_some(&*self.executable)
    }
}

/// Runs the file with `--version` inside the simulation, where a file that is no server can do no harm.
fn print_version(executable: &Arc<Executable>) -> Result<String, BinaryError> {
    let launch = Launch {
        host_name: "localhost".to_owned(),
        ip: Ipv4Addr::LOCALHOST.into(),
        arguments: vec!["--version".to_owned()],
        seed: 0,
        tuning: Default::default(),
        keeps_inputs: false,
        reports_steps: false,
    };
    let mut server = Server::start(executable, "redis-server", launch)?;
    let mut text = Vec::new();
    let mut outputs = Vec::new();
    loop {
        server.run(Clock { monotonic_ns: 0, wall_ns: 0 }, &mut outputs)?;
        let mut has_asked = false;
        for output in outputs.drain(..) {
            match output {
                Output::Log(bytes) => text.extend(bytes),
                Output::File(request, ..) => {
                    server.push(Input::FileAnswer(request, Err(FileError::NotFound)));
                    has_asked = true;
                }
                _ => {}
            }
        }
        if !has_asked {
            return Ok(String::from_utf8_lossy(&text).into_owned());
        }
    }
}

/// The product and the release in a line such as `Redis server v=7.4.7 sha=…`.
fn parse_version(text: &str) -> Option<(&str, &str)> {
    let (name, rest) = text.lines().find_map(|line| line.split_once(" v="))?;
    // The first releases of Valkey print no product.
    let product = if name == "Server" { "Valkey" } else { name.strip_suffix(" server")? };
    Some((product, rest.split(' ').next()?))
}
