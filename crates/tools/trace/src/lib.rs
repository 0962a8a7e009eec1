//! Streams a run to a file for Perfetto or Wireshark. Only what is still in flight is kept in memory, never the whole trace.
//!
//! | Module | Contents |
//! |---|---|
//! | [`format`](mod@format) | selects the format by the name of the file |
//! | [`capture`] | packet captures for Wireshark and tcpdump |
//! | [`perfetto`] | traces for Perfetto |
//! | [`Secrets`] | the values that no trace may contain |
//!
//! Both formats follow the run as an [`Observer`] and cannot change it.

pub mod capture;
pub mod format;
pub mod perfetto;

use std::fs::File;
use std::io::{self, BufWriter};

use rcsim_observe::{Observer, Summary};

pub use capture::PacketCapture;
pub use format::TraceFormat;
pub use perfetto::PerfettoTrace;
pub use rcsim_report::secrets::Secrets;

/// A trace file that is written during a run.
pub trait TraceFile: Observer {
    /// Returns whether a write has failed. After that, nothing more is written to the file.
    fn has_failed(&self) -> bool;

    /// Writes what is known only at the end.
    ///
    /// # Errors
    /// Returns the first error that any write to the file has had.
    fn finish(&mut self, summary: &Summary) -> io::Result<()>;
}

/// The format of a capture or a Perfetto trace of rcsim that begins with these bytes; `None` for any other file, such as the
/// recording of a real system.
pub fn format_of_own_file(beginning: &[u8]) -> Option<TraceFormat> {
    if perfetto::is_own_file(beginning) {
        return Some(TraceFormat::Perfetto);
    }
    capture::format_of_own_file(beginning)
}

/// Begins a Perfetto trace, which shows the title and the clients, or else a packet capture.
///
/// This function is not generic, because the command's crate would then compile the writers without optimisation.
#[inline(never)]
pub fn begin(
    file: BufWriter<File>,
    format: TraceFormat,
    title: &str,
    clients: Vec<String>,
    secrets: Secrets,
) -> Box<dyn TraceFile> {
    match format {
        TraceFormat::Perfetto => Box::new(PerfettoTrace::new(file, title, clients, secrets)),
        _ => Box::new(PacketCapture::new(file, format, secrets)),
    }
}
