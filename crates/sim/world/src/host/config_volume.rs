//! The volume with the redis.conf of a binary. Like the model's settings, it is safe from disk faults, power losses and
//! wipes.

use rcsim_devices::{Disk, DiskSettings};
use rcsim_engine::Streams;
use rcsim_protocol::settings::file::{ConfigReader, lines};
use rcsim_protocol::{Settings, Version};

use crate::servers::CONFIG_FILE;

/// The directory of [`CONFIG_FILE`], as a disk of its own.
#[derive(Clone, Debug)]
pub(super) struct ConfigVolume {
    disk: Disk,
    is_writable: bool,
    /// The text of redis.conf before any CONFIG REWRITE.
    original: String,
}

impl ConfigVolume {
    /// Creates a volume that holds a redis.conf with this text.
    pub(super) fn new(text: String, is_writable: bool) -> ConfigVolume {
        // No operation on this disk takes time or fails, so its random streams are never used.
        let mut disk = Disk::new(&Streams::new(0), CONFIG_FILE, DiskSettings::default());
        disk.install(CONFIG_FILE, text.clone().into_bytes());
        ConfigVolume { disk, is_writable, original: text }
    }

    pub(super) fn disk(&self) -> &Disk {
        &self.disk
    }

    /// The disk for writing; `None` if the volume is read-only.
    pub(super) fn disk_mut(&mut self) -> Option<&mut Disk> {
        self.is_writable.then_some(&mut self.disk)
    }

    pub(super) fn is_rewritten(&self) -> bool {
        self.disk.read(CONFIG_FILE) != Some(self.original.as_bytes())
    }

    /// The settings in redis.conf, with the defaults of `version`. Directives that rcsim does not know are skipped.
    pub(super) fn read_settings(&self, version: Version) -> Settings {
        let mut reader = ConfigReader::default();
        let mut settings = Settings::of(version);
        for line in lines(&String::from_utf8_lossy(self.disk.read(CONFIG_FILE).unwrap_or_default())) {
            _ = reader.split(line.text).and_then(|words| reader.take(&words, &mut settings));
        }
        settings
    }
}
