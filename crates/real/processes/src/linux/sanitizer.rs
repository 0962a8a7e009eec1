//! Recognises builds with a sanitizer, and follows their reports on the standard error.
//!
//! Any report ends the server, also one after which it would go on, and one of a child. The report is then the crash
//! report in its log. A sanitizer cannot read files, so the names of functions are added here.

use rcsim_preload::channel::query::SNAPSHOT_SLOT;
use rcsim_preload::channel::{CallHeader, SANITIZER_PROGRAM, Sanitizers, Span};
use rcsim_process_api::{BinaryError, Exit, SANITIZER_END};

use super::executable::function_at;
use super::kernel::{Call, Kernel};

/// The end of a server after a report.
pub(super) const REPORTED: Exit = Exit::Signal(libc::SIGABRT);

/// A symbol of each sanitizer that cannot run, and the reason.
const REFUSED: [(&str, &str); 4] = [
    (
        "__tsan_init",
        "it is built with ThreadSanitizer, which is not supported, because the simulation runs one thread at a time; use \
         -fsanitize=address,undefined",
    ),
    (
        "__msan_init",
        "it is built with MemorySanitizer, which is not supported; use -fsanitize=address,undefined",
    ),
    (
        "__hwasan_init",
        "it is built with HWAddressSanitizer, which is not supported; use -fsanitize=address,undefined",
    ),
    (
        "__lsan_init",
        "it is built with LeakSanitizer, which is not supported; use -fsanitize=address,undefined",
    ),
];

#[derive(Debug)]
pub(super) struct Sanitizer {
    pub(super) kinds: Sanitizers,
    /// The functions of the program, at the offsets that reports use. Empty for a build without a sanitizer.
    functions: Vec<(Span, String)>,
}

impl Sanitizer {
    /// `functions` includes those that the program imports.
    pub(super) fn find(functions: Vec<(Span, String)>) -> Result<Self, &'static str> {
        let has = |prefix: &str| functions.iter().any(|(_, name)| name.starts_with(prefix));
        // AddressSanitizer contains LeakSanitizer.
        if has("__asan_init") {
            Ok(Self { kinds: Sanitizers::ADDRESS, functions })
        } else if let Some((_, reason)) = REFUSED.iter().find(|(symbol, _)| has(symbol)) {
            Err(reason)
        } else if has("__ubsan_handle_") {
            Ok(Self { kinds: Sanitizers::UNDEFINED_ONLY, functions })
        } else {
            Ok(Self { kinds: Sanitizers::NONE, functions: Vec::new() })
        }
    }

    /// Whether a call is one for [`Sanitizer::follow`], instead of the kernel.
    pub(super) fn writes(&self, call: &Call<'_>) -> bool {
        self.kinds != Sanitizers::NONE
            && (call.number, call.arguments[0]) == (libc::SYS_write, 2)
            && call.predicted != CallHeader::WAITS
    }

    /// Logs what a process has written. Returns `true` if that completes a report; the server must then be ended.
    pub(super) fn follow(
        &self,
        call: &Call<'_>,
        slot: usize,
        is_query: bool,
        kernel: &mut Kernel,
    ) -> Result<bool, BinaryError> {
        let text = String::from_utf8_lossy(call.inputs[0]);
        kernel.log(text.split_inclusive('\n').filter_map(|line| self.with_function(line)).collect());
        if text.contains("Sanitizer") && text.contains("CHECK failed") {
            return Err(BinaryError::Unsupported(format!(
                "the server's sanitizer does not work in the simulation; please report this with the compiler's \
                 version: {}",
                text.trim()
            )));
        }
        let is_complete =
            text.lines().any(|line| line.starts_with("SUMMARY: ") && line.contains("Sanitizer: "));
        if is_complete {
            let source = match (slot, is_query) {
                (SNAPSHOT_SLOT, _) => " of a copy that saved its data for rcsim",
                (0, true) => " from a function that rcsim called to read its state",
                (0, false) => "",
                _ => " of a forked child",
            };
            kernel.log(format!("{SANITIZER_END}{source}\n"));
        }
        Ok(is_complete)
    }

    /// Turns `#0 0x5555  (server+0x129c)` into `#0 0x5555 in main (server+0x129c)`. `None` for a frame of the preloaded
    /// library, whose path has the real process ID.
    fn with_function(&self, line: &str) -> Option<String> {
        let frame = line.split_once(" (").filter(|(start, _)| start.trim_start().starts_with('#'));
        let Some((start, place)) = frame else { return Some(line.to_owned()) };
        let function = || {
            let (offset, _) = place.strip_prefix(SANITIZER_PROGRAM)?.strip_prefix("+0x")?.split_once(')')?;
            function_at(&self.functions, i64::from_str_radix(offset, 16).ok()?)
        };
        match function() {
            Some(name) => Some(format!("{} in {name} ({place}", start.trim_end())),
            None => (!place.starts_with("/proc/")).then(|| line.to_owned()),
        }
    }
}
