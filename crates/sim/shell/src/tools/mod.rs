//! Small programs that scripts use beside redis-cli. `command_table` lists them with their options.
//!
//! They behave as those of GNU do in the C locale. Where BusyBox differs, an Alpine image gets its behaviour or a refusal.

pub(crate) mod awk;
pub(crate) mod columns;
pub(crate) mod files;
pub(crate) mod grep;
pub(crate) mod lines;
pub(crate) mod network;
pub(crate) mod redis_trib;
pub(crate) mod runners;
pub(crate) mod sed;
pub(crate) mod supervisor;
pub(crate) mod system;

use crate::interpreter::{Flow, Interpreter};

/// The lines of a text without their ends. A carriage return stays.
pub(crate) fn lines_of(text: &str) -> std::str::SplitTerminator<'_, char> {
    text.split_terminator('\n')
}

impl Interpreter {
    /// The texts of these files, or the standard input if there are none; and whether a file was missing.
    pub(crate) fn inputs(&self, command: &str, paths: &[String]) -> Result<(Vec<String>, bool), Flow> {
        if paths.is_empty() {
            return Ok((vec![self.take_input()], false));
        }
        let mut texts = Vec::new();
        let mut is_missing = false;
        for path in paths {
            let text = if path == "-" { Some(self.take_input()) } else { self.read_file(path)? };
            if text.is_none() {
                self.report_missing_file(command, path);
                is_missing = true;
            }
            texts.push(text.unwrap_or_default());
        }
        Ok((texts, is_missing))
    }

    pub(crate) fn report_missing_file(&self, command: &str, path: &str) {
        self.print_error(&format!("{command}: {path}: No such file or directory\n"));
    }

    pub(crate) fn print_line(&self, line: &str) -> Result<(), Flow> {
        self.meter().spend(16)?;
        self.print(&format!("{line}\n"))
    }
}
