//! Loads a reporter into Jest and Mocha, and takes the lines that it writes.
//!
//! It gets there through NODE_OPTIONS, which is extended whenever such a process starts. So it needs no word on the command
//! line, and survives a script that sets the variable. Its lines stay out of the program's output.

use std::ffi::OsString;

use rcsim_process_api::Note;

use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::CallResult;
use crate::linux::kernel::exec::Command;
use crate::linux::launcher::Surroundings;
use crate::linux::overlay::File;

pub(in crate::linux::kernel) const REPORT_DEVICE: &str = "/dev/rcsim/report";
/// Compilers and coverage tools leave a file alone that is in `node_modules`, and no failure gets its place there.
const FOLDERS: [&str; 2] = ["/dev/rcsim", "/dev/rcsim/node_modules"];
const MODULE: &str = "/dev/rcsim/node_modules/reporter.cjs";
const VARIABLE: &str = "NODE_OPTIONS";

impl Surroundings {
    /// Makes the first process load the reporter, if it needs that.
    pub(in crate::linux) fn load_reporter(&mut self, arguments: &[String]) {
        let arguments = Vec::from_iter(arguments.iter().map(|it| it.as_bytes().to_vec()));
        if self.reporter.is_some() && may_be_runner(&self.executable, &arguments) {
            let options = self.variables.entry(VARIABLE.to_owned()).or_default();
            *options = OsString::from(with_reporter(&options.to_string_lossy()));
        }
    }
}

impl Kernel {
    pub(super) fn add_reporter(&mut self, source: &str) {
        let folders = FOLDERS.map(|path| (path, File::empty_directory()));
        for (path, file) in folders.into_iter().chain([(MODULE, File::with_text(source))]) {
            self.disk().put(path, file).expect("each program gets a new `/dev`");
        }
    }

    /// Makes a subprocess load the reporter, if it needs that.
    pub(in crate::linux::kernel) fn load_reporter(&mut self, executable: &str, command: &mut Command) {
        if !may_be_runner(executable, &command.arguments) || self.disk().get(MODULE).is_err() {
            return;
        }
        let prefix = format!("{VARIABLE}=");
        let position = command.variables.iter().position(|it| it.starts_with(prefix.as_bytes()));
        let given = position.map(|at| command.variables.remove(at).split_off(prefix.len()));
        let options = with_reporter(&String::from_utf8_lossy(&given.unwrap_or_default()));
        command.variables.push((prefix + &options).into_bytes());
    }

    pub(in crate::linux::kernel) fn write_report(&mut self, bytes: &[u8]) -> CallResult {
        self.count_report(bytes)?;
        self.note(Note::TestReport(bytes.to_vec()));
        Ok(bytes.len() as i64)
    }
}

/// Other programs, also those of Node.js, run exactly as they do without a reporter.
fn may_be_runner(executable: &str, arguments: &[Vec<u8>]) -> bool {
    let arguments = Vec::from_iter(arguments.iter().map(|it| String::from_utf8_lossy(it)));
    let has = |part: &str| arguments.iter().any(|it| it.contains(part));
    // With its permission model, Node.js would refuse to read the reporter.
    (executable.ends_with("/node") || executable.ends_with("/nodejs"))
        && (has("jest") || has("mocha"))
        && !has("-permission")
}

fn with_reporter(options: &str) -> String {
    if options.contains(MODULE) || options.contains("-permission") {
        return options.to_owned();
    }
    format!("--require={MODULE} {options}").trim_end().to_owned()
}
