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
        ImageRelease {
            exact: if below == above && !is_unmeasured(patch.unwrap_or(0)) { below } else { None },
            // A tag without a patch number moves on as long as its series is maintained.
            may_have_more: is_unmeasured(patch.unwrap_or(if version.is_newest() { u32::MAX } else { 0 })),
            nearest,
            has_modules: is_bundle || version.has(Change::ModulesAreBundled),
        }
    }
}

/// The release in the tag of an image, such as `valkey-9.2`, if its series is newer than all measured ones.
pub(super) fn later_than_measured(image: &str, version: Version) -> Option<String> {
    let mut numbers = numbers(kind(image).1);
    let series = (numbers.next()??, numbers.next()??);
    let is_later = version.is_newest() && version.is_after_measured_series(series);
    is_later.then(|| format!("{}-{}.{}", version.server(), series.0, series.1))
}

fn numbers(tag: &str) -> impl Iterator<Item = Option<u32>> {
    tag.trim_start_matches("rs-").split(['.', '-', '@']).map(|part| part.parse().ok())
}

/// The major and minor number of a tag. A missing number means the newest one, which is known only for ended lines.
fn series(tag: &str, version: Version) -> (u32, u32) {
    let mut numbers = numbers(tag);
    let last_known = Releases::of(version).iter().next_back().map(Release::series);
    match (numbers.next().flatten(), numbers.next().flatten(), last_known) {
        (Some(major), Some(minor), _) => (major, minor),
        (major, _, Some(last)) if !version.is_newest() && major.is_none_or(|major| major == last.0) => last,
        (major, ..) => (major.unwrap_or(u32::MAX), u32::MAX),
    }
}
