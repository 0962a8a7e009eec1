//! The operating system of an image: its shell, the programs that it lacks, its folders and its own files.
//!
//! Only the official images of Redis and Valkey are known this well. In other images every folder may exist.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_protocol::Gather;
use rcsim_protocol::version::ServerFamily;
use rcsim_shell::{Dialect, Folder};

use super::Surroundings;
use super::image::{self, ImageKind};
use super::mounts::{self, Mount, MountedFile};

/// The folders of the official images, each with the names in it that scripts may look for. Reading such a file is refused.
const FOLDERS: [(&str, &str); 20] = [
    ("/", "bin data dev etc home lib media mnt opt proc root run sbin srv sys tmp usr var .dockerenv"),
    ("/data", ""),
    (
        "/etc",
        "alpine-release debian_version group hostname hosts localtime os-release passwd profile resolv.conf ssl sysctl.conf",
    ),
    ("/home", ""),
    ("/media", ""),
    ("/mnt", ""),
    ("/opt", ""),
    ("/root", ""),
    ("/run", "lock"),
    ("/srv", ""),
    ("/tmp", ""),
    ("/usr", "bin lib local sbin share"),
    ("/usr/local", "bin etc lib share"),
    ("/usr/local/etc", ""),
    ("/var", "cache lib log run tmp"),
    ("/var/cache", "apk apt"),
    ("/var/lib", "apt dpkg"),
    ("/var/log", ""),
    ("/var/run", "lock"),
    ("/var/tmp", ""),
];
/// Folders whose content is not known, at any depth.
const UNLISTED: [&str; 16] = [
    "/bin",
    "/dev",
    "/etc/ssl",
    "/lib",
    "/proc",
    "/run/lock",
    "/sbin",
    "/sys",
    "/usr/bin",
    "/usr/lib",
    "/usr/local/lib",
    "/usr/local/share",
    "/usr/sbin",
    "/usr/share",
    "/var/cache/apk",
    "/var/lib/apt",
];
/// The folder of the server and of the scripts that users add.
const PROGRAMS: &str = "/usr/local/bin";
/// The folder for Valkey's socket.
const VALKEY_FOLDERS: [&str; 2] = ["/run/valkey", "/var/run/valkey"];
/// Programs that neither the Debian nor the Alpine images have.
const NEVER_INSTALLED: [&str; 10] =
    ["curl", "dig", "envsubst", "host", "jq", "python3", "redis-trib.rb", "ruby", "sudo", "supervisord"];
/// Programs that Alpine gets from BusyBox, and that the Debian images do not have.
const ONLY_IN_ALPINE: [&str; 8] = ["ifconfig", "ip", "killall", "nc", "netstat", "nslookup", "ping", "wget"];

/// The operating system of an image.
#[derive(Clone, Default)]
pub(super) struct ImageSystem {
    /// The name of the image, with its tag.
    pub(super) name: String,
    /// The shell behind `sh`, if it is known.
    pub(super) sh: Option<Dialect>,
    /// The family of an official image whose folders are known.
    pub(super) official: Option<ServerFamily>,
    /// Whether the image has the programs of the official one, and no others.
    pub(super) has_usual_programs: bool,
    /// Whether a `redis-trib.rb` in the image may be the stub of Redis 5 and later, which only prints a hint.
    pub(super) may_have_trib_stub: bool,
    /// Whether the Dockerfile downloads or makes files that rcsim does not know.
    pub(super) has_unknown_files: bool,
    /// Folders and files that the Dockerfile makes, or that other containers have written to shared volumes.
    pub(super) folders: BTreeSet<String>,
    pub(super) files: BTreeMap<String, String>,
}

impl ImageSystem {
    /// The system of an image as it is published.
    pub(super) fn of(name: &str) -> ImageSystem {
        let (kind, tag) = image::kind(name);
        let vendor = name.rsplit('/').nth(1).unwrap_or("library");
        let is_official = kind == ImageKind::Server
            && (["library", "valkey", "amd64", "arm64v8"].contains(&vendor) || vendor == "docker.io")
            // A digest alone does not tell Alpine from Debian.
            && !tag.starts_with("sha256");
        let program = name.rsplit('/').next().unwrap_or(name);
        let sh = match kind {
            _ if program.contains("alpine") || program.starts_with("busybox") => Some(Dialect::Ash),
            ImageKind::Server => is_official.then_some(Dialect::Dash),
            ImageKind::Unknown => None,
            _ => Some(Dialect::Dash),
        };
        let family = if program.starts_with("valkey") { ServerFamily::Valkey } else { ServerFamily::Redis };
        ImageSystem {
            name: name.to_owned(),
            sh,
            official: is_official.then_some(family),
            has_usual_programs: is_official && !program.contains("bundle"),
            ..ImageSystem::default()
        }
    }

    /// Whether the image certainly has no program of this name.
    pub(super) fn lacks(&self, program: &str) -> bool {
        let is_of_other_system = match self.sh {
            Some(Dialect::Ash) => ["bash", "apt", "apt-get"].contains(&program),
            _ => ONLY_IN_ALPINE.contains(&program) || program == "apk",
        };
        let is_of_valkey = program.starts_with("valkey-") && self.official == Some(ServerFamily::Redis);
        self.has_usual_programs && (is_of_other_system || is_of_valkey || NEVER_INSTALLED.contains(&program))
    }

    /// The text of a file in a container with these mounts.
    pub(super) fn read(
        &self,
        mounts: &[Mount],
        path: &str,
        surroundings: &dyn Surroundings,
    ) -> Option<String> {
        self.files.get(path).cloned().or_else(|| match mounts::file(mounts, path, surroundings)? {
            MountedFile::Host(host, _) => surroundings.read(&host).ok(),
            MountedFile::Text(text) => Some(text),
        })
    }

    /// A folder in a container with these mounts.
    pub(super) fn folder(&self, mounts: &[Mount], path: &str, surroundings: &dyn Surroundings) -> Folder {
        let known = || {
            mounts::targets(mounts).chain(self.folders.iter().chain(self.files.keys()).map(String::as_str))
        };
        let inside = format!("{}/", path.trim_end_matches('/'));
        let children = known().filter_map(|other| other.strip_prefix(&inside)?.split('/').next());
        let mut names: BTreeSet<String> = children.map(str::to_owned).gather();
        let usual =
            FOLDERS.iter().find(|(folder, _)| *folder == path).map(|(_, names)| names.split_whitespace());
        match mounts::file(mounts, path, surroundings) {
            _ if self.read(mounts, path, surroundings).is_some() => return Folder::Missing,
            Some(MountedFile::Host(host, _)) if path != "/" => match surroundings.list(&host) {
                Some(listed) => {
                    names.extend(listed);
                    return Folder::Listed(names.into_iter().collect());
                }
                None if surroundings.exists(&host) => return Folder::Unlisted,
                None => (),
            },
            _ => (),
        }
        let is_known = !names.is_empty() || known().any(|other| other == path);
        let is_unlisted = UNLISTED.iter().any(|tree| inside.starts_with(&format!("{tree}/")));
        match self.official {
            None if !is_known || (usual.is_some() && mounts::kept(mounts, path).is_none()) => Folder::Unknown,
            _ if path == PROGRAMS || UNLISTED.contains(&path) => Folder::Unlisted,
            _ if is_unlisted && !is_known => Folder::Unknown,
            _ if is_known || usual.is_some() => {
                names.extend(usual.into_iter().flatten().map(str::to_owned));
                Folder::Listed(names.into_iter().collect())
            }
            Some(ServerFamily::Valkey) if VALKEY_FOLDERS.contains(&path) => Folder::Listed(Vec::new()),
            _ => Folder::Missing,
        }
    }
}
