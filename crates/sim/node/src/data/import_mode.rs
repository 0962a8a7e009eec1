//! Valkey's import mode, in which a master leaves expiry and eviction to the tool that fills it.
//!
//! Rules: DV-131. Such a master treats expired keys much as a writable replica does: the import source sees them, other
//! clients do not, and only a write deletes them.

use rcsim_protocol::{Change, Settings, Version};

use crate::data::Data;

/// The state of import mode.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ImportMode {
    /// The setting `import-mode`, which is too slow to look up by name for each key.
    is_set: bool,
    /// The running command comes from a client that has sent CLIENT IMPORT-SOURCE ON.
    is_from_source: bool,
}

impl ImportMode {
    pub(super) fn new(settings: &Settings, version: Version) -> ImportMode {
        let mut mode = ImportMode::default();
        mode.read_setting(settings, version);
        mode
    }

    pub(super) fn read_setting(&mut self, settings: &Settings, version: Version) {
        self.is_set =
            version.has(Change::ImportMode) && settings.get("import-mode").as_deref() == Some("yes");
    }
}

impl Data {
    /// Whether `import-mode` is `yes`, which has no effect on the keys of a replica.
    pub(crate) fn has_import_mode_setting(&self) -> bool {
        self.import_mode.is_set
    }

    /// Records whether the next command comes from an import source.
    #[inline]
    pub(crate) fn set_import_source(&mut self, is_source: bool) {
        self.import_mode.is_from_source = is_source;
    }

    /// Whether this node is a master in import mode.
    #[inline]
    pub(super) fn is_in_import_mode(&self) -> bool {
        self.import_mode.is_set && !self.is_replicating()
    }

    /// Whether the running command sees expired keys and fields, because it comes from an import source.
    #[inline]
    pub(super) fn serves_import_source(&self) -> bool {
        self.import_mode.is_from_source && self.is_in_import_mode()
    }
}
