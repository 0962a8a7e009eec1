//! Follows the output of a run with a fault, and tells when the rest of the command is not needed.

use std::sync::Arc;

use rcsim_observe::program_failure::without_colours;

use super::progress::Mark;
use super::report::Event;
use super::{Runner, Suite};

/// Ends a run when its tests have passed as they do without faults, or when a failure is reported in full.
#[derive(Clone, Debug)]
pub struct Watch {
    suite: Arc<Suite>,
    /// The number of results that are enough; `None` once the run has to pass to its end.
    needed: Option<usize>,
    passed: usize,
    /// The bytes so far, and those of the last line.
    length: usize,
    line: Vec<u8>,
    /// The line that ends the report of a failed test.
    closing_line: Option<String>,
    status: Option<i32>,
}

impl Watch {
    pub(super) fn new(suite: Arc<Suite>, needed: Option<usize>) -> Watch {
        Watch { suite, needed, passed: 0, length: 0, line: Vec::new(), closing_line: None, status: None }
    }

    /// Reads the bytes at a position of the output, unless it knows them. Returns the exit status if the run can end.
    pub fn read(&mut self, position: usize, bytes: &[u8]) -> Option<i32> {
        for &byte in bytes.iter().skip(self.length.saturating_sub(position)) {
            if self.status.is_none() {
                self.read_byte(byte);
            }
        }
        if position + bytes.len() >= self.length { self.status } else { None }
    }

    /// The same for one line of a runner's report. Its bytes count for the positions too.
    pub fn read_report(&mut self, position: usize, line: &[u8]) -> Option<i32> {
        if position >= self.length && self.status.is_none() {
            self.length += line.len();
            let next = self.suite.tests.get(self.passed);
            match Event::read(line) {
                Event::Started { .. } if self.passed == 0 => {}
                Event::Passed(name) if next.is_some_and(|it| it.name == name) => self.passed += 1,
                _ => self.needed = None,
            }
            if self.needed == Some(self.passed) {
                self.status = Some(0);
            }
        }
        if position + line.len() >= self.length { self.status } else { None }
    }

    fn read_byte(&mut self, byte: u8) {
        self.length += 1;
        // Any text can look like its dots, so all must be as it was.
        if self.suite.runner == Runner::Pytest {
            self.needed.take_if(|_| self.suite.output.as_bytes().get(self.length - 1) != Some(&byte));
            self.passed +=
                usize::from(self.suite.tests.get(self.passed).is_some_and(|it| it.end == self.length));
        }
        self.line.push(byte);
        if byte == b'\n' {
            let line = std::mem::take(&mut self.line);
            self.read_line(&without_colours(String::from_utf8_lossy(&line).trim_end()));
        }
        if self.needed == Some(self.passed) {
            self.status = Some(0);
        }
    }

    fn read_line(&mut self, line: &str) {
        match (self.suite.runner.mark(line), self.suite.runner) {
            _ if self.closing_line.as_deref() == Some(line) => self.status = Some(1),
            (None, _) => {}
            (Some(Mark::Passed(name)), _)
                if self.suite.tests.get(self.passed).is_some_and(|it| it.name == name) =>
            {
                self.passed += 1;
            }
            (Some(Mark::Failed), _) if !self.suite.is_failure_final => self.needed = None,
            (Some(Mark::Failed), Runner::Pytest) => (self.needed, self.status) = (None, Some(1)),
            (Some(Mark::Failed), Runner::Node) => {
                self.needed = None;
                self.closing_line
                    .get_or_insert_with(|| format!("{}  ...", &line[..line.len() - line.trim_start().len()]));
            }
            (Some(_), _) => self.needed = None,
        }
    }
}
