//! The mounts of a service: which paths exist in its container, and which of them are persistent.
//!
//! A path is resolved inside the container before it becomes a path of the user's machine, so neither `..` nor a symbolic
//! link leads out of a mount.

use rcsim_scenario::{TextRange, TreeData, TreeNode, code};

use super::file::{Declared, FileSource};
use super::{Import, Surroundings, paths, plain};

/// The number of symbolic links that Linux follows in one path.
const MOST_LINKS: u32 = 40;
/// The longest path that Linux accepts, in bytes.
const LONGEST_PATH: usize = 4_096;

/// One mount.
#[derive(Clone, Debug)]
pub(super) struct Mount {
    pub(super) place: TextRange,
    /// Where it is seen, without a `/` at the end.
    target: String,
    what: Mounted,
}

impl Mount {
    /// Whether its source is a path with a drive of Windows.
    pub(super) fn is_on_windows(&self) -> bool {
        matches!(&self.what, Mounted::Host(path) if paths::has_drive(path))
    }
}

/// What is mounted.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Mounted {
    /// A file or folder beside the compose file.
    Host(String),
    /// A file or folder that the Dockerfile copies into the image. Every mount hides it.
    Copied(String),
    /// A named volume, which is persistent; `name:folder` for a folder of it.
    Volume(String),
    /// A text of the compose file.
    Text(String),
    /// A tmpfs, which is empty again whenever the container starts.
    Memory,
    /// Not persistent.
    Lost,
}

/// A file of a container.
pub(super) enum MountedFile {
    /// A path beside the compose file, and whether it is mounted itself, not its folder.
    Host(String, bool),
    /// A text of the compose file.
    Text(String),
}

/// The volumes of one service, under `volumes` and `tmpfs`.
pub(super) fn read(service: &TreeNode, declared: &Declared, import: &mut Import<'_>) -> Vec<Mount> {
    let mut mounts = Vec::new();
    for node in service.get("volumes").map(TreeNode::elements).unwrap_or_default() {
        mounts.extend(match &node.data {
            TreeData::Object(_) => long(node, import),
            _ => short(node, import),
        });
    }
    for mount in &mounts {
        if let Mounted::Volume(name) = &mount.what
            && !declared.volumes.contains(name.split(':').next().unwrap_or_default())
        {
            let message = format!("the volume \"{name}\" is not declared under \"volumes\"");
            let said = import.error_once(code::NOT_COMPOSE, mount.place, message);
            if let Some(said) = said
                && name.contains(['/', '.'])
            {
                said.help(format!("a path beside the compose file begins with ./, as in ./{name}"));
            }
        }
    }
    if let Some(node) = service.get("tmpfs") {
        let paths = plain(node).into_iter().chain(node.elements().iter().filter_map(plain));
        mounts.extend(
            paths.map(|path| mount(node.place, path.split(':').next().unwrap_or_default(), Mounted::Memory)),
        );
    }
    for kind in ["configs", "secrets"] {
        for node in service.get(kind).map(TreeNode::elements).unwrap_or_default() {
            mounts.extend(content(node, kind, declared, import));
        }
    }
    mounts
}

/// A config or a secret.
fn content(
    node: &TreeNode,
    kind: &'static str,
    declared: &Declared,
    import: &mut Import<'_>,
) -> Option<Mount> {
    let name = plain(node).or_else(|| node.get("source").and_then(plain)).unwrap_or_default();
    let folder = if kind == "secrets" { "/run/secrets/" } else { "/" };
    let target = node.get("target").and_then(plain).unwrap_or_else(|| name.clone());
    let target = if target.starts_with('/') { target } else { format!("{folder}{target}") };
    match declared.contents.get(&(kind, name.clone())) {
        Some(FileSource::File(path)) => Some(mount(node.place, &target, Mounted::Host(path.clone()))),
        Some(FileSource::Text(text)) => Some(mount(node.place, &target, Mounted::Text(text.clone()))),
        Some(FileSource::External) => Some(mount(node.place, &target, Mounted::Lost)),
        None => {
            let message = format!("\"{name}\" is not declared under \"{kind}\"");
            import.error_once(code::NOT_COMPOSE, node.place, message);
            None
        }
    }
}

/// The place of a file that an image contains.
pub(super) fn of_image(place: TextRange, target: &str, path: String) -> Mount {
    mount(place, target, Mounted::Copied(path))
}

/// The path of a source of `COPY`. The build context is its root, also for `..` and symbolic links.
pub(super) fn in_context(context: &str, source: &str, surroundings: &dyn Surroundings) -> Option<String> {
    let context = context.trim_end_matches('/');
    let inside = resolve(source, &|path| surroundings.link(&format!("{context}{path}")))?;
    Some(format!("{context}{inside}"))
}

fn mount(place: TextRange, target: &str, what: Mounted) -> Mount {
    Mount { place, target: resolve(target, &|_| None).unwrap_or_else(|| target.to_owned()), what }
}

/// `source:target:mode`, or a target alone.
fn short(node: &TreeNode, import: &mut Import<'_>) -> Option<Mount> {
    let Some(text) = plain(node) else {
        import.error(
            code::NOT_COMPOSE,
            node.place,
            "a volume is text, or a mapping with a type and a target",
        );
        return None;
    };
    let parts = paths::volume_parts(&text);
    let (target, what) = match parts.as_slice() {
        [target] => (*target, Mounted::Lost),
        [source, target] | [source, target, _]
            if source.starts_with(['.', '/', '~']) || paths::has_drive(source) =>
        {
            (*target, Mounted::Host((*source).to_owned()))
        }
        [source, target] | [source, target, _] => (*target, Mounted::Volume((*source).to_owned())),
        _ => ("", Mounted::Lost),
    };
    if !target.starts_with('/') {
        let message = format!("cannot read \"{text}\" as a volume");
        import.error(code::NOT_COMPOSE, node.place, message).help("it is SOURCE:TARGET, such as data:/data");
        return None;
    }
    Some(mount(node.place, target, what))
}

fn long(node: &TreeNode, import: &mut Import<'_>) -> Option<Mount> {
    let text = |key: &str| node.get(key).and_then(plain);
    let what = match (text("type").as_deref(), text("source")) {
        (Some("bind"), Some(source)) => Mounted::Host(source),
        (Some("volume"), Some(source)) => {
            match node.get("volume").and_then(|it| it.get("subpath")).and_then(plain) {
                Some(folder) => Mounted::Volume(format!("{source}:{folder}")),
                None => Mounted::Volume(source),
            }
        }
        (Some("tmpfs"), None) => Mounted::Memory,
        (Some("volume"), None) | (Some("image"), _) => Mounted::Lost,
        _ => {
            let message = "a volume has the type volume, bind (with a source) or tmpfs";
            import.error(code::NOT_COMPOSE, node.place, message);
            return None;
        }
    };
    let Some(target) = text("target") else {
        import.error(code::NOT_COMPOSE, node.place, "this volume has no target");
        return None;
    };
    Some(mount(node.place, &target, what))
}

/// The file at this path of the container.
pub(super) fn file(mounts: &[Mount], path: &str, surroundings: &dyn Surroundings) -> Option<MountedFile> {
    // Docker follows a link that is the source of a mount on the machine, not in the container.
    let link = |path: &str| match locate(mounts, path, surroundings)? {
        MountedFile::Host(host, false) => surroundings.link(&host),
        _ => None,
    };
    locate(mounts, &resolve(path, &link)?, surroundings)
}

/// Whether a mount or a copied file contains this path.
pub(super) fn covers(mounts: &[Mount], path: &str) -> bool {
    mounts.iter().any(|mount| mount.contains(path))
}

/// Whether a mount or a copied file may hold a file whose path begins with this text.
pub(super) fn reaches(mounts: &[Mount], prefix: &str) -> bool {
    covers(mounts, prefix) || mounts.iter().any(|mount| mount.target.starts_with(prefix))
}

/// The persistent mount for this path: its name and place.
pub(super) fn kept<'m>(mounts: &'m [Mount], path: &str) -> Option<(&'m str, TextRange)> {
    let nearest = nearest(mounts, &resolve(path, &|_| None)?)?;
    match &nearest.what {
        Mounted::Host(name) | Mounted::Volume(name) => Some((name, nearest.place)),
        Mounted::Memory | Mounted::Lost | Mounted::Text(_) | Mounted::Copied(_) => None,
    }
}

/// Whether this path is on a tmpfs.
pub(super) fn is_in_memory(mounts: &[Mount], path: &str) -> bool {
    nearest(mounts, path).is_some_and(|mount| mount.what == Mounted::Memory)
}

/// The folder beside the compose file that is mounted at or above this path.
pub(super) fn host_folder<'m>(mounts: &'m [Mount], path: &str) -> Option<&'m str> {
    match &nearest(mounts, path)?.what {
        Mounted::Host(folder) => Some(folder),
        _ => None,
    }
}

/// The path without `.`, `..` and symbolic links; empty for the root. `None` if it is too long or its links form a loop.
fn resolve(path: &str, link: &dyn Fn(&str) -> Option<String>) -> Option<String> {
    if path.len() > LONGEST_PATH {
        return None;
    }
    let mut pending: Vec<String> = path.rsplit('/').map(str::to_owned).collect();
    let mut resolved = String::new();
    let mut links = 0;
    while let Some(name) = pending.pop() {
        match name.as_str() {
            "" | "." => (),
            ".." => resolved.truncate(resolved.rfind('/').unwrap_or(0)),
            _ => {
                let deeper = format!("{resolved}/{name}");
                let Some(target) = link(&deeper) else {
                    resolved = deeper;
                    continue;
                };
                links += 1;
                if links > MOST_LINKS {
                    return None;
                }
                if target.starts_with('/') {
                    resolved.clear();
                }
                pending.extend(target.rsplit('/').map(str::to_owned));
            }
        }
    }
    Some(resolved)
}

/// The file at a resolved path.
fn locate(mounts: &[Mount], path: &str, surroundings: &dyn Surroundings) -> Option<MountedFile> {
    let seen_through = |mount: &Mount| {
        let rest = &path[mount.target.len()..];
        match &mount.what {
            Mounted::Host(source) | Mounted::Copied(source) => {
                Some(MountedFile::Host(format!("{}{rest}", source.trim_end_matches('/')), rest.is_empty()))
            }
            Mounted::Text(text) => rest.is_empty().then(|| MountedFile::Text(text.clone())),
            Mounted::Volume(_) | Mounted::Memory | Mounted::Lost => None,
        }
    };
    // A new volume starts with the files that the image has there.
    if let Some(mount) = nearest(mounts, path).filter(|mount| !matches!(mount.what, Mounted::Volume(_))) {
        return seen_through(mount);
    }
    let is_copy = |mount: &&Mount| matches!(mount.what, Mounted::Copied(_)) && mount.contains(path);
    let copies = || mounts.iter().rev().filter(is_copy).filter_map(seen_through);
    let exists = |file: &MountedFile| matches!(file, MountedFile::Host(host, _) if surroundings.link(host).is_some() || surroundings.exists(host));
    copies().find(exists).or_else(|| copies().next())
}

/// The innermost mount that contains a path.
fn nearest<'m>(mounts: &'m [Mount], path: &str) -> Option<&'m Mount> {
    let holds = |mount: &&Mount| !matches!(mount.what, Mounted::Copied(_)) && mount.contains(path);
    mounts.iter().filter(holds).max_by_key(|mount| mount.target.len())
}

impl Mount {
    fn contains(&self, path: &str) -> bool {
        path.strip_prefix(&self.target).is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
    }
}

/// The files and folders beside the compose file that a Dockerfile copies.
pub(super) fn copied(mounts: &[Mount]) -> impl Iterator<Item = &str> {
    mounts.iter().filter_map(|mount| match &mount.what {
        Mounted::Copied(path) => Some(path.as_str()),
        _ => None,
    })
}

/// The paths at which something is mounted or copied.
pub(super) fn targets(mounts: &[Mount]) -> impl Iterator<Item = &str> {
    mounts.iter().map(|mount| mount.target.as_str())
}

/// The name by which all containers know a path in a volume or in a mounted folder.
pub(super) fn source_of(mounts: &[Mount], path: &str) -> Option<String> {
    let mount = nearest(mounts, path)?;
    let (source, _) = kept(mounts, path)?;
    Some(format!("{}{}", source.trim_end_matches('/'), &path[mount.target.len()..]))
}

/// The paths at which a container sees the file with this [source](source_of).
pub(super) fn paths_of(mounts: &[Mount], source: &str) -> Vec<String> {
    let path = |mount: &Mount| {
        let rest = source.strip_prefix(&source_of(mounts, &mount.target)?)?;
        (rest.is_empty() || rest.starts_with('/')).then(|| format!("{}{rest}", mount.target))
    };
    mounts.iter().filter_map(path).collect()
}

/// Whether a container sees a part of what another one has mounted.
pub(super) fn shares(mounts: &[Mount], others: &[Mount]) -> bool {
    targets(others)
        .filter_map(|target| source_of(others, target))
        .any(|source| !paths_of(mounts, &source).is_empty())
}
