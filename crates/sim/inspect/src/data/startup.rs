//! The load of the append-only file or the RDB file when a server starts.

use litemap::LiteMap;
use rcsim_formats::logs::message;
use rcsim_observe::Event;
use rcsim_observe::reason::{DamageCause, DataSource};
use rcsim_process_api::{BinaryProcess, Wait};
use rcsim_protocol::Settings;

use super::files::{FileFact, FileKind};
use super::info::{KeyTotals, query_number};
use crate::context::Context;

/// Parts of the log lines with which a server refuses its files.
const LOGGED_DAMAGE: [(&str, DamageCause); 14] = [
    ("while reading the AOF manifest file", DamageCause::BadManifest),
    ("FATAL AOF MANIFEST FILE ERROR", DamageCause::BadManifest),
    ("Unable to obtain the AOF file", DamageCause::MissingFile),
    (message::AOF_FILE_BAD_FORMAT, DamageCause::BadFormat),
    (message::AOF_FILE_ENDS_EARLY, DamageCause::EndsEarly),
    ("the truncated file is not the last file", DamageCause::EndsEarlyBeforeOthers),
    ("' reading the append only file", DamageCause::UnknownCommand),
    ("Error reading the RDB base file", DamageCause::Snapshot),
    (message::AOF_BAD_PREAMBLE, DamageCause::Snapshot),
    (message::LOAD_FAILED, DamageCause::Snapshot),
    (message::RDB_UNREADABLE, DamageCause::Snapshot),
    (message::RDB_ENDS_EARLY, DamageCause::Snapshot),
    (message::RDB_WRONG_CHECKSUM, DamageCause::Snapshot),
    ("keys in a DB different than DB 0", DamageCause::Snapshot),
];

/// The progress of a server that does not accept connections yet.
#[derive(Clone, Debug, Default)]
pub(super) struct Startup {
    /// The sizes of the data files that the server has measured.
    sizes: LiteMap<String, u64>,
    /// The kind of the first data file from which the server has read.
    source: Option<DataSource>,
    /// The number of bytes that the server has cut from the append-only file.
    cut: u64,
    damage: Option<DamageCause>,
    has_logged_ready: bool,
    has_reported_loading: bool,
}

impl Startup {
    pub(super) fn note(&mut self, fact: &FileFact, settings: &Settings) {
        match fact {
            FileFact::Measured { path, size } if source_of(path, settings).is_some() => {
                self.sizes.insert(path.clone(), *size);
            }
            FileFact::Read { path } => self.source = self.source.or_else(|| source_of(path, settings)),
            FileFact::Truncated { path, size } => {
                self.cut += self.sizes.get(path).map_or(0, |before| before.saturating_sub(*size));
            }
            _ => {}
        }
    }

    pub(super) fn read_log(&mut self, text: &str) {
        self.has_logged_ready |= text.starts_with("Ready to accept connections");
        let damage = LOGGED_DAMAGE.iter().find(|(part, _)| text.contains(part));
        self.damage = self.damage.or(damage.map(|(_, cause)| *cause));
    }

    /// Whether it is known that the server loads data, or that it has none.
    pub(super) fn is_decided(&self) -> bool {
        self.source.is_some() || self.has_logged_ready
    }

    /// Whether the server accepts connections. It answers queries only once it has polled, and a long load polls too.
    pub(super) fn is_over(&self, wait: Wait, process: &dyn BinaryProcess) -> bool {
        let loading = (wait.is_polling || self.has_logged_ready)
            .then(|| query_number(process, "persistence", "loading"));
        loading.flatten().map_or(wait.is_polling, |loading| loading == 0)
    }

    /// Reports the start of the load, once.
    pub(super) fn report_loading(&mut self, cx: &mut Context<'_>) {
        if self.source.is_some() && !std::mem::replace(&mut self.has_reported_loading, true) {
            cx.emit(Event::LoadingStarted { bytes: self.sizes.values().sum() });
        }
    }

    /// Reports the loaded data, when the server accepts connections. Returns `false` if the number of keys is unknown.
    pub(super) fn report_success(&self, cx: &mut Context<'_>) -> bool {
        let Some(from) = self.source else { return true };
        let Some(KeyTotals { keys, .. }) = KeyTotals::query(cx.process) else { return false };
        // Valkey has already deleted the keys of foreign slots. INFO has the number before that only for an RDB file.
        let in_file = query_number(cx.process, "persistence", "rdb_last_load_keys_loaded");
        let loaded = match in_file {
            Some(in_file) if from == DataSource::Snapshot => in_file.max(keys),
            _ => keys,
        };
        cx.emit(Event::DataLoaded { from, keys: loaded, cut: self.cut });
        if loaded > keys {
            cx.emit(Event::KeysDropped { keys: loaded - keys });
        }
        true
    }

    /// Reports the damage for which the server exits, if it has logged any.
    pub(super) fn report_exit(&mut self, cx: &mut Context<'_>) {
        self.report_loading(cx);
        if let Some(why) = self.damage.take() {
            cx.emit(Event::DataDamaged { why });
        }
    }
}

fn source_of(path: &str, settings: &Settings) -> Option<DataSource> {
    match FileKind::of(path, settings) {
        FileKind::Snapshot if !settings.appendonly => Some(DataSource::Snapshot),
        FileKind::AofBase | FileKind::AofIncrement if settings.appendonly => Some(DataSource::Log),
        _ => None,
    }
}
