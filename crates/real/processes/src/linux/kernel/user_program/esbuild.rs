//! Starts a stand-in for esbuild's service, with which tsx, Vite and Vitest compile TypeScript.
//!
//! The stand-in runs inside the simulation, on the Node.js of its caller. It puts each job into a file, and writes that
//! file's path to a device. [`Esbuild`](crate::linux::esbuild::Esbuild) then replaces the job by its result, in no time.

use std::sync::Arc;

use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::{CallResult, fail};
use crate::linux::kernel::exec::Command;
use crate::linux::overlay::File;
use crate::linux::runnable;

pub(in crate::linux::kernel) const ESBUILD_DEVICE: &str = "/dev/rcsim/esbuild";
const STAND_IN: &str = "/dev/rcsim/esbuild.cjs";

impl Kernel {
    /// If Node.js starts esbuild's service, changes the command to that of the stand-in, and returns the real file.
    pub(in crate::linux::kernel) fn replace_esbuild(&mut self, command: &mut Command) -> Option<String> {
        let node = self.process().image.path.clone();
        let option = command.arguments.get(1).filter(|it| it.starts_with(b"--service="))?.clone();
        if !matches!(node.rsplit('/').next(), Some("node" | "nodejs")) {
            return None;
        }
        let path = self.path(libc::AT_FDCWD, &command.path).ok()?;
        let Ok(File::Real { path: real, .. }) = self.disk().get(&path) else { return None };
        let real = real.clone();
        if !real.ends_with("/esbuild") || !runnable::is_elf(&real) {
            return None;
        }
        // The folder exists if the program has reporters.
        let _ = self.disk().create("/dev/rcsim", File::empty_directory());
        self.disk().put(STAND_IN, File::with_text(include_str!("esbuild.cjs"))).ok()?;
        command.path = node.into_bytes();
        command.arguments = vec![command.path.clone(), STAND_IN.into(), option];
        // It could load tsx, which would start esbuild.
        command.variables.retain(|it| !it.starts_with(b"NODE_OPTIONS="));
        Some(real)
    }

    /// Replaces the job in the file with this path by its result.
    pub(in crate::linux::kernel) fn run_esbuild(&mut self, path: &[u8]) -> CallResult {
        let Some(executable) = self.process().image.esbuild.clone() else { return fail(libc::EPERM) };
        let file = String::from_utf8_lossy(path);
        let File::Written(job) = self.disk().get(&file)? else { return fail(libc::EINVAL) };
        let job = Arc::clone(job);
        let result = self.disk().machine().esbuild.result_of(&executable, &job);
        self.disk().put(&file, File::Written(result))?;
        Ok(path.len() as i64)
    }
}
