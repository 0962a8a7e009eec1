//! The release of the server in an image, as far as its tag tells. It decides which settings the server takes.

use rcsim_protocol::settings::{Release, Releases};
use rcsim_protocol::{Change, Version};

use super::image::{ImageKind, kind};

/// The server of an image.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct ImageRelease {
    /// The release that the tag names, if its settings are known.
    pub(super) exact: Option<Release>,
    /// That release, or else the known releases that are nearest to it.
    pub(super) nearest: Releases,
    /// Whether the image loads modules by itself.
    pub(super) has_modules: bool,
}

impl ImageRelease {
    /// `version` is the simulated version of the image; `None` if the tag is not the version of a server.
    pub(super) fn of(image: &str, version: Option<Version>) -> ImageRelease {
        let Some(version) = version else {
            return ImageRelease {
                exact: None,
                nearest: Releases::of_family(Version::default()),
                has_modules: false,
            };
        };
        let (kind, tag) = kind(image);
        let family = Releases::of_family(version);
        let series = series(tag, version);
        let below = family.iter().rfind(|release| release.series() <= series);
        let above = family.iter().find(|release| release.series() >= series);
        let nearest = [below, above].into_iter().flatten().collect();
        let is_bundle =
            kind == ImageKind::RedisStack || tag.starts_with("rs-") || image.contains("valkey-bundle");
        ImageRelease {
            exact: if below == above { below } else { None },
            nearest,
            has_modules: is_bundle || version.has(Change::ModulesAreBundled),
        }
    }
}

/// The major and minor number of a tag. A missing number means the newest one, which is known only for ended lines.
fn series(tag: &str, version: Version) -> (u32, u32) {
    let mut numbers = tag.trim_start_matches("rs-").split(['.', '-', '@']).map(|part| part.parse().ok());
    let last_known = Releases::of(version).iter().next_back().map(Release::series);
    match (numbers.next().flatten(), numbers.next().flatten(), last_known) {
        (Some(major), Some(minor), _) => (major, minor),
        (major, _, Some(last)) if !version.is_newest() && major.is_none_or(|major| major == last.0) => last,
        (major, ..) => (major.unwrap_or(u32::MAX), u32::MAX),
    }
}
