//! Loads a reporter into Jest, Mocha and pytest, and takes the lines that it writes.
//!
//! It gets there through NODE_OPTIONS or PYTHONPATH, which is extended whenever such a process starts. So it needs no word on
//! the command line, and survives a script that sets the variable. Its lines stay out of the program's output.

use std::ffi::OsString;

use rcsim_process_api::{Note, Reporters};

use crate::linux::kernel::Kernel;
use crate::linux::kernel::call::CallResult;
use crate::linux::kernel::exec::Command;
use crate::linux::launcher::Surroundings;
use crate::linux::overlay::File;

pub(in crate::linux::kernel) const REPORT_DEVICE: &str = "/dev/rcsim/report";
/// Compilers and coverage tools leave the files in such folders alone, and no failure gets its place there.
const NODE_MODULES: &str = "/dev/rcsim/node_modules";
const PYTHON_PACKAGES: &str = "/dev/rcsim/site-packages";
const NODE_MODULE: &str = "/dev/rcsim/node_modules/reporter.cjs";
/// pytest finds the plugin as it finds an installed one. If it were named in PYTEST_PLUGINS instead, a Python that
/// ignores PYTHONPATH would fail.
const DISTRIBUTION: &str = "/dev/rcsim/site-packages/rcsim_reporter-1.dist-info";
const METADATA: &str = "Metadata-Version: 2.1\nName: rcsim-reporter\nVersion: 1\n";
const ENTRY_POINTS: &str = "[pytest11]\nrcsim-reporter = rcsim_reporter\n";

/// The interpreter of a process that may be a test runner.
#[derive(Clone, Copy)]
enum Interpreter {
    Node,
    Python,
}

impl Surroundings {
    /// Makes the first process load a reporter, if it needs one.
    pub(in crate::linux) fn load_reporter(&mut self, arguments: &[String]) {
        let arguments = Vec::from_iter(arguments.iter().map(|it| it.as_bytes().to_vec()));
        if self.reporters.is_some()
            && let Some(interpreter) = Interpreter::of_runner(&self.executable, &arguments)
        {
            let value = self.variables.entry(interpreter.variable().to_owned()).or_default();
            *value = OsString::from(interpreter.with_reporter(&value.to_string_lossy()));
        }
    }
}

impl Kernel {
    pub(super) fn add_reporters(&mut self, reporters: &Reporters) {
        let folders = ["/dev/rcsim", NODE_MODULES, PYTHON_PACKAGES, DISTRIBUTION];
        let folders = folders.map(|path| (path.to_owned(), File::empty_directory()));
        let files = [
            (NODE_MODULE.to_owned(), File::with_text(&reporters.node)),
            (format!("{PYTHON_PACKAGES}/rcsim_reporter.py"), File::with_text(&reporters.pytest)),
            (format!("{DISTRIBUTION}/METADATA"), File::with_text(METADATA)),
            (format!("{DISTRIBUTION}/entry_points.txt"), File::with_text(ENTRY_POINTS)),
        ];
        for (path, file) in folders.into_iter().chain(files) {
            self.disk().put(&path, file).expect("each program gets a new `/dev`");
        }
    }

    /// Makes a subprocess load a reporter, if it needs one.
    pub(in crate::linux::kernel) fn load_reporter(&mut self, executable: &str, command: &mut Command) {
        let Some(interpreter) = Interpreter::of_runner(executable, &command.arguments) else { return };
        if self.disk().get(NODE_MODULE).is_err() {
            return;
        }
        let prefix = format!("{}=", interpreter.variable());
        let position = command.variables.iter().position(|it| it.starts_with(prefix.as_bytes()));
        let given = position.map(|at| command.variables.remove(at).split_off(prefix.len()));
        let value = interpreter.with_reporter(&String::from_utf8_lossy(&given.unwrap_or_default()));
        command.variables.push((prefix + &value).into_bytes());
    }

    pub(in crate::linux::kernel) fn write_report(&mut self, bytes: &[u8]) -> CallResult {
        self.count_report(bytes)?;
        self.note(Note::TestReport(bytes.to_vec()));
        Ok(bytes.len() as i64)
    }
}

impl Interpreter {
    /// Other programs, also those of these interpreters, run exactly as they do without a reporter.
    fn of_runner(executable: &str, arguments: &[Vec<u8>]) -> Option<Interpreter> {
        let arguments = Vec::from_iter(arguments.iter().map(|it| String::from_utf8_lossy(it)));
        let has = |part: &str| arguments.iter().any(|it| it.contains(part));
        let has_file = |name: &str| arguments.iter().any(|it| it.rsplit('/').next() == Some(name));
        let name = executable.rsplit('/').next()?;
        if name == "node" || name == "nodejs" {
            // With its permission model, Node.js would refuse to read the reporter.
            ((has("jest") || has("mocha")) && !has("-permission")).then_some(Interpreter::Node)
        } else if name == "python" || name.starts_with("python3") {
            ["pytest", "py.test", "-mpytest"].into_iter().any(has_file).then_some(Interpreter::Python)
        } else {
            None
        }
    }

    const fn variable(self) -> &'static str {
        match self {
            Interpreter::Node => "NODE_OPTIONS",
            Interpreter::Python => "PYTHONPATH",
        }
    }

    /// The new value of its variable.
    fn with_reporter(self, given: &str) -> String {
        match self {
            Interpreter::Node if given.contains(NODE_MODULE) || given.contains("-permission") => {
                given.to_owned()
            }
            Interpreter::Node => format!("--require={NODE_MODULE} {given}").trim_end().to_owned(),
            Interpreter::Python if given.contains(PYTHON_PACKAGES) => given.to_owned(),
            // An empty part would stand for the working directory.
            Interpreter::Python if given.is_empty() => PYTHON_PACKAGES.to_owned(),
            Interpreter::Python => format!("{given}:{PYTHON_PACKAGES}"),
        }
    }
}
