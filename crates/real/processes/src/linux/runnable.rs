//! Decides whether a user's program, or one of its subprocesses, would stay inside the simulation and work there.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use rcsim_preload::channel::LIBRARY_DESCRIPTOR;

use super::executable::Executable;
use super::system::has_capabilities;

pub(super) const ELF_MAGIC: &[u8] = b"\x7fELF";

/// With these variables the loader would run code or write files before rcsim's library is in place.
pub(super) const LOADER_HOOKS: [&str; 5] =
    ["LD_AUDIT", "LD_DEBUG_OUTPUT", "LD_PRELOAD", "LD_PROFILE", "LD_TRACE_LOADED_OBJECTS"];

/// The value of LD_PRELOAD.
pub(super) fn library_path() -> String {
    format!("/proc/self/fd/{LIBRARY_DESCRIPTOR}")
}

pub(super) fn is_elf(path: &str) -> bool {
    let mut magic = [0; ELF_MAGIC.len()];
    File::open(path).and_then(|mut file| file.read_exact(&mut magic)).is_ok() && magic == ELF_MAGIC
}

/// Returns the reason for refusing a file, with the next step. `command` is the name under which it is started.
pub(super) fn open(path: &Path, command: &str) -> Result<Executable, String> {
    let name = command.rsplit('/').next().unwrap_or_default();
    if name == "dotnet" || Path::new(&format!("{}.runtimeconfig.json", path.display())).exists() {
        return Err(".NET is not simulated".to_owned());
    }
    if ["initdb", "pg_ctl", "postgres", "postmaster"].contains(&name) {
        return Err("PostgreSQL is not simulated".to_owned());
    }
    if ["cargo", "go"].contains(&name) {
        return Err(format!("it compiles; `rcsim run -- {name} test` prints the command that works"));
    }
    let executable = Executable::open_user_program(path).map_err(|reason| match name {
        "esbuild" => {
            "esbuild works here only through its library for Node.js; build before you start rcsim".to_owned()
        }
        _ => reason,
    })?;
    if has_capabilities(&executable.file) {
        return Err("it has file capabilities, so no library can be preloaded; use a copy".to_owned());
    }
    Ok(executable)
}
