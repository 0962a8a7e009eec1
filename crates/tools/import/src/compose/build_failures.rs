//! The reasons why Docker certainly cannot build the image of a Dockerfile.

use rcsim_scenario::code;

use super::dockerfile::BuiltImage;
use super::service::Service;
use super::system::ImageSystem;
use super::{Import, consistency, image, mounts};

/// The Debian releases whose packages have moved to the archive, so that `apt-get update` fails.
const ARCHIVED: [&str; 4] = ["wheezy", "jessie", "stretch", "buster"];

/// The images of CentOS, whose package mirrors were shut down.
const ENDED_CENTOS: [&str; 7] =
    ["centos", "centos:latest", "centos:6", "centos:7", "centos:8", "centos:centos7", "centos:centos8"];
/// Images whose Ruby is older than 2.6.
const OLD_RUBY: [&str; 13] = [
    "alpine:3.4",
    "alpine:3.5",
    "alpine:3.6",
    "alpine:3.7",
    "alpine:3.8",
    "alpine:3.9",
    "ubuntu:14.04",
    "ubuntu:16.04",
    "ubuntu:18.04",
    "ruby:2.2",
    "ruby:2.3",
    "ruby:2.4",
    "ruby:2.5",
];

/// Reports an image that cannot be built; `None` in that case.
pub(super) fn check(built: &BuiltImage, service: &Service, import: &mut Import<'_>) -> Option<()> {
    let Some(build) = &service.build else { return Some(()) };
    if let Some(why) = outdated_step(built) {
        import.assume(format!(
            "the image of \"{}\" is assumed to exist already; a new build probably fails, because {why}",
            service.name
        ));
    }
    let Some((why, help)) = failure(built, import) else { return Some(()) };
    let message = format!("the image of \"{}\" cannot be built: {why}", service.name);
    import.error(code::NOT_COMPOSE, build.place, message).help(help);
    None
}

/// The reason why a build that once worked probably fails today. This is no error: rcsim cannot see the package servers,
/// and Docker does not build an image again that the user already has.
fn outdated_step(built: &BuiltImage) -> Option<String> {
    let base = &built.base;
    let steps = built.commands();
    let has = |words: &[&str]| words.iter().any(|word| steps.contains(word));
    let is_based_on = |names: &[&str]| {
        names.iter().any(|name| {
            base == name || base.starts_with(&format!("{name}.")) || base.starts_with(&format!("{name}-"))
        })
    };
    let installs_newest_gem = |command: &str| command.split_whitespace().eq(["gem", "install", "redis"]);
    if has_archived_debian(base) && has(&["apt-get ", "apt "]) && has(&["install"]) && !has(&["sources.list"])
    {
        Some(format!("the Debian of {base} has moved to the archive"))
    } else if let Some(release) = ARCHIVED.iter().find(|release| steps.contains(&format!(" {release} main")))
        && !has(&["archive.debian", "debian-archive", "snapshot."])
    {
        Some(format!("its package sources name Debian {release}, which has moved to the archive"))
    } else if is_based_on(&ENDED_CENTOS) && has(&["yum ", "dnf "]) && !has(&["yum.repos.d"]) {
        Some(format!("the mirrors of {base} are gone"))
    } else if is_based_on(&OLD_RUBY) && steps.split(['\n', '&', ';']).any(installs_newest_gem) {
        Some(format!("gem install redis needs Ruby 2.6 or later, and {base} has an older one"))
    } else {
        None
    }
}

/// The reason why the build fails on every machine, and the next step.
fn failure(built: &BuiltImage, import: &Import<'_>) -> Option<(String, &'static str)> {
    let base = &built.base;
    if consistency::is_incomplete_image(base) {
        return Some((format!("\"FROM {base}\" is an invalid reference"), "give its build argument a value"));
    }
    let steps = built.commands();
    let has = |words: &[&str]| words.iter().any(|word| steps.contains(word));
    let is_valkey = ImageSystem::of(base).official == Some(rcsim_protocol::ServerFamily::Valkey);
    let is_for_redis = |command: &str| {
        let mut words = command.split_whitespace().skip_while(|word| *word != "chown").skip(1);
        words
            .find(|word| !word.starts_with('-'))
            .is_some_and(|owner| owner.split([':', '.']).next() == Some("redis"))
    };
    if is_valkey && !has(&["useradd", "adduser", "||"]) && steps.split(['\n', '&', ';']).any(is_for_redis) {
        return Some((format!("chown fails, because {base} has no user redis"), "name the user valkey"));
    }
    // A caller that lists no folders cannot tell a folder from a missing file.
    let is_missing =
        |path: &&str| !import.surroundings.exists(path) && import.surroundings.list(path).is_none();
    let missing =
        mounts::copied(&built.files).find(is_missing).filter(|_| import.surroundings.list(".").is_some());
    missing
        .map(|path| (format!("COPY does not find {}", path.trim_start_matches("./")), "make that file first"))
}

/// Whether the image has one of the archived Debian releases. Those of Redis 3 and 4 all do, and so do
/// the patch releases that were replaced before Debian 11 appeared.
fn has_archived_debian(image: &str) -> bool {
    let system = ImageSystem::of(image);
    let tag = image::kind(image).1;
    let numbers: Vec<u32> = tag.split('.').map_while(|number| number.parse().ok()).collect();
    let is_old_patch = matches!(numbers[..], [5, 0, ..=12] | [6, 0, ..=14] | [6, 2, ..=4]);
    let is_old_redis = system.official.is_some()
        && (tag.starts_with(['2', '3', '4']) || is_old_patch)
        && !tag.contains("alpine");
    is_old_redis || ARCHIVED.iter().any(|release| tag.contains(release))
}
