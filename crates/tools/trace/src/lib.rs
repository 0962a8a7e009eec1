//! Writes a run for other tools while it goes on. Nothing is kept in memory but what is under way.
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

/// A file that is written while a run goes on.
pub trait TraceFile: Observer {
    /// Whether the file could not be written. Then nothing more is written.
    fn has_failed(&self) -> bool;

    /// Writes what is known only at the end.
    ///
    /// # Errors
    /// The first error of the file.
    fn finish(&mut self, summary: &Summary) -> io::Result<()>;
}

/// Begins a Perfetto trace, which shows the title and the clients, or else a packet capture.
///
/// It is not generic, because the command's crate would compile the writers without optimisation.
#[inline(never)]
pub fn begin(
    file: BufWriter<File>,
    format: TraceFormat,
    title: &str,
    clients: Vec<String>,
    secrets: Secrets,
) -> Box<dyn TraceFile> {
    match format {
        TraceFormat::Perfetto => Box::new(PerfettoTrace::new(secrets.hidden_from(file), title, clients)),
        _ => Box::new(PacketCapture::new(file, format, secrets)),
    }
}
