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
    /// Whether the tag may mean a release that is newer than the measured ones, and so has more settings.
    pub(super) may_have_more: bool,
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
                may_have_more: false,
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
        let patch = numbers(tag).nth(2).flatten();
        let is_unmeasured = |patch| version.is_unmeasured_release([series.0, series.1, patch]);
        // A tag without a patch number moves on, and the recent series still get new settings.
        let is_recent = version.is_newest() || version.model() == Version::default();
        let floating_patch = if is_recent { u32::MAX } else { version.release()[2] };
        ImageRelease {
            exact: if below == above && !is_unmeasured(patch.unwrap_or(0)) { below } else { None },
            may_have_more: is_unmeasured(patch.unwrap_or(floating_patch)),
            nearest,
            has_modules: is_bundle || version.has(Change::ModulesAreBundled),
        }
    }
}

/// Whether a tag leaves the series open, so that the image changes its behaviour over time.
pub(super) fn is_floating(image: &str) -> bool {
    numbers(kind(image).1).take(2).flatten().count() < 2
}

fn numbers(tag: &str) -> impl Iterator<Item = Option<u32>> {
    tag.trim_start_matches("rs-").split(['.', '-', '@']).map(|part| part.parse().ok())
}

/// The major and minor number of a tag. A missing number means the newest one that rcsim knows.
fn series(tag: &str, version: Version) -> (u32, u32) {
    let mut numbers = numbers(tag);
    match (numbers.next().flatten(), numbers.next().flatten()) {
        (Some(major), Some(minor)) => (major, minor),
        (Some(major), None) if major != version.series().0 => (major, u32::MAX),
        _ => version.series(),
    }
}
