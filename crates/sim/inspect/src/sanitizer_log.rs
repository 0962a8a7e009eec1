//! Reads the report of AddressSanitizer or UBSan in a server's log. The driver has added the names of functions to it.

use rcsim_observe::CrashReport;
use rcsim_process_api::SANITIZER_END;

/// The beginnings of the sanitizers' own functions, which some compilers link into the program.
const OWN_FUNCTIONS: [&str; 6] =
    ["__asan", "__ubsan", "__sanitizer", "__interceptor", "___interceptor", "_Z"];
/// The number of functions that are kept of the stacks that allocated and freed the memory.
const FRAMES_OF_HISTORY: usize = 6;

/// The last report of a process, as far as it has been written.
#[derive(Clone, Debug, Default)]
pub(crate) struct SanitizerLog {
    /// The lines that describe the error, each with the frames below it.
    parts: Vec<(String, Vec<Frame>)>,
    summary: Option<String>,
    is_complete: bool,
}

/// A frame in the server's own code.
#[derive(Clone, Debug)]
struct Frame {
    /// The name of the function, or its offset if the name is unknown.
    function: String,
    /// The offset in the file, such as `+0x129c`.
    offset: String,
}

impl SanitizerLog {
    /// Reads a line that has no prefix of the server.
    pub(crate) fn read_line(&mut self, text: &str) {
        let text = text.trim();
        if let Some((_, error)) = text.split_once("==ERROR: ") {
            *self = Self { parts: vec![(error.to_owned(), Vec::new())], ..Self::default() };
        } else if text.contains(": runtime error: ") {
            *self = Self { parts: vec![(text.to_owned(), Vec::new())], ..Self::default() };
        } else if let Some((_, frames)) = self.parts.last_mut() {
            if text.starts_with('#') {
                frames.extend(Frame::parse(text));
            } else if let Some(summary) = text.strip_prefix("SUMMARY: ") {
                self.summary = Some(summary.to_owned());
            } else if is_description(text) {
                self.is_complete = text.starts_with(SANITIZER_END);
                self.parts.push((text.to_owned(), Vec::new()));
            }
        }
    }

    /// The report with which the server was ended.
    pub(crate) fn finish(&self) -> Option<CrashReport> {
        let summary = self.summary.as_ref()?;
        if !self.is_complete {
            return None;
        }
        let (tool, rest) = summary.split_once(": ")?;
        let kind = rest.split(' ').next()?;
        // The stack of the error follows its first line, or the line with the size of the access.
        let is_history = |title: &str| title.ends_with(':');
        let own = self.parts.iter().find(|(title, frames)| !is_history(title) && !frames.is_empty());
        let stack = own.map_or(&[][..], |(_, frames)| frames);
        let place = match (self.parts[0].0.split_once(": runtime error: "), stack) {
            (Some((source, _)), _) => format!(" at {}", file_and_line(source)),
            // The innermost function is often a helper that many bugs share.
            (None, [first, second, ..]) => format!(" in {}, called by {}", first.function, second.function),
            (None, [only]) => format!(" in {}", only.function),
            (None, []) => String::new(),
        };
        let mut report = CrashReport::new(format!("{tool} found {kind}{place}"));
        report.stack = stack.iter().map(|frame| frame.function.clone()).collect();
        for (title, frames) in &self.parts {
            let functions: Vec<&str> =
                frames.iter().take(FRAMES_OF_HISTORY).map(|it| &*it.function).collect();
            report.lines.push(match frames.first() {
                Some(_) if is_history(title) => format!("{title} {}", functions.join(" < ")),
                Some(first) => format!("{title}, at {} in the file", first.offset),
                None => title.clone(),
            });
        }
        Some(report)
    }
}

impl Frame {
    /// Parses `#0 0x5555 in main (server+0x129c)`. `None` for a frame in a library or in the sanitizer.
    fn parse(text: &str) -> Option<Frame> {
        let (start, place) = text.split_once(" (server")?;
        let offset = place.split_once(')')?.0.to_owned();
        let function = start.split_once(" in ").map_or(offset.as_str(), |(_, name)| name).to_owned();
        (!OWN_FUNCTIONS.iter().any(|own| function.starts_with(own))).then_some(Frame { function, offset })
    }
}

/// Whether a line is kept. Others may show memory, and so passwords.
fn is_description(text: &str) -> bool {
    ["READ of ", "WRITE of ", SANITIZER_END].iter().any(|start| text.starts_with(start))
        || text.contains(" is located ")
        || text.ends_with(" here:")
}

/// Turns `src/db.c:42:7` into `db.c:42`.
fn file_and_line(source: &str) -> String {
    let name = source.rsplit('/').next().unwrap_or(source);
    name.split(':').take(2).collect::<Vec<_>>().join(":")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn finish(text: &str) -> Option<CrashReport> {
        let mut log = SanitizerLog::default();
        text.replace("END", SANITIZER_END).lines().for_each(|line| log.read_line(line));
        log.finish()
    }

    #[test]
    fn a_memory_error_has_its_kind_its_functions_and_the_history_of_the_memory() {
        let text = "==7==ERROR: AddressSanitizer: heap-use-after-free on address 0x60
            READ of size 1 at 0x60 thread T0
                #0 0x1  (/lib/libasan.so.8+0x1)
                #1 0x2 in __asan_memcpy (server+0x2)
                #2 0x3 in length (server+0x3) (BuildId: 1)
                #3 0x4  (server+0x4)
            freed by thread T0 here:
                #0 0x5 in release (server+0x5)
                #1 0x6 in main (server+0x6)
            SUMMARY: AddressSanitizer: heap-use-after-free (server+0x3)
            END of a forked child";
        let report = finish(text).expect("a report");
        assert_eq!(report.signature, "AddressSanitizer found heap-use-after-free in length, called by +0x4");
        assert_eq!(report.stack, ["length", "+0x4"]);
        assert_eq!(report.lines[1], "READ of size 1 at 0x60 thread T0, at +0x3 in the file");
        assert_eq!(report.lines[2], "freed by thread T0 here: release < main");
        assert!(report.lines[3].ends_with("of a forked child"));
    }

    #[test]
    fn undefined_behaviour_has_its_line_but_neither_values_nor_memory_in_its_signature() {
        let text = "src/db.c:42:7: runtime error: load of misaligned address 0x61
            0x61: note: pointer points here
             73 65 63 72 65 74
                #0 0x3 in load (server+0x3)
            SUMMARY: UndefinedBehaviorSanitizer: misaligned-pointer-use src/db.c:42:7 in";
        assert_eq!(finish(text), None);
        let report = finish(&format!("{text}\nEND")).expect("a report");
        assert_eq!(report.signature, "UndefinedBehaviorSanitizer found misaligned-pointer-use at db.c:42");
        assert_eq!(report.stack, ["load"]);
        assert!(!format!("{report:?}").contains("73 65"), "{report:?}");
    }
}
