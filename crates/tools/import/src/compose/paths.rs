//! The paths of the user's machine in a compose file. All of them are rewritten to begin at the working folder.

use rcsim_scenario::{TreeData, TreeNode};

use super::Surroundings;
use super::tree::{child, children};

/// The absolute path of the working folder; `.` if it is not known.
pub(super) fn working_folder(surroundings: &dyn Surroundings) -> String {
    surroundings.folder().unwrap_or_else(|| ".".to_owned())
}

/// The folder of a file; empty for the working folder.
pub(super) fn folder_of(path: &str) -> &str {
    let path = path.trim_start_matches("./");
    path.rfind('/').map_or("", |end| &path[..end.max(1)])
}

/// The path without `.`, `..` and doubled slashes, to compare it with others.
pub(super) fn normalized(path: &str) -> String {
    let mut names = Vec::new();
    for name in path.split('/').filter(|name| !matches!(*name, "" | ".")) {
        match names.last() {
            Some(last) if name == ".." && *last != ".." => _ = names.pop(),
            _ => names.push(name),
        }
    }
    format!("{}{}", if path.starts_with('/') { "/" } else { "" }, names.join("/"))
}

/// Whether a path begins with a drive of Windows, as `C:/data` does.
pub(super) fn has_drive(path: &str) -> bool {
    matches!(path.as_bytes(), [letter, b':', b'/' | b'\\', ..] if letter.is_ascii_alphabetic())
}

/// The parts of a volume such as `source:target:mode`. The colon of a drive is a part of the source.
pub(super) fn volume_parts(text: &str) -> Vec<&str> {
    let mut parts: Vec<&str> = text.split(':').collect();
    if has_drive(text) && parts.get(2).is_some_and(|target| target.starts_with('/')) {
        parts[1] = &text[.."C:".len() + parts[1].len()];
        parts.remove(0);
    }
    parts
}

/// The folder at which the relative paths of a file begin.
pub(super) struct Base<'a> {
    pub(super) folder: &'a str,
    pub(super) surroundings: &'a dyn Surroundings,
}

impl Base<'_> {
    /// The path as it is seen from the working folder.
    pub(super) fn join(&self, path: &str) -> String {
        let path = &with_slashes(path);
        let is_rest = |rest: &&str| rest.is_empty() || rest.starts_with('/');
        if let Some(rest) = path.strip_prefix('~').filter(is_rest) {
            let home = self.surroundings.variable(if cfg!(windows) { "USERPROFILE" } else { "HOME" });
            return home.map_or_else(|| path.to_owned(), |home| with_slashes(&home) + rest);
        }
        if is_absolute(path) {
            let inside = path.strip_prefix(&working_folder(self.surroundings)).filter(is_rest);
            return inside.map_or_else(|| path.to_owned(), |rest| format!(".{rest}"));
        }
        match self.folder {
            "" => path.to_owned(),
            folder if is_absolute(folder) => format!("{folder}/{path}"),
            folder => format!("./{folder}/{}", path.trim_start_matches("./")),
        }
    }

    /// Rewrites all paths in the tree of a file.
    pub(super) fn apply(&self, root: &mut TreeNode) {
        for kind in ["configs", "secrets"] {
            children(child(root, kind)).for_each(|content| self.rewrite(child(content, "file")));
        }
        for service in children(child(root, "services")) {
            self.rewrite_short_or_long(child(service, "build"), "context");
            self.rewrite(child(service, "extends").and_then(|extends| child(extends, "file")));
            self.rewrite(child(service, "env_file"));
            children(child(service, "env_file"))
                .for_each(|file| self.rewrite_short_or_long(Some(file), "path"));
            children(child(service, "volumes")).for_each(|volume| self.rewrite_volume(volume));
        }
    }

    fn rewrite_volume(&self, volume: &mut TreeNode) {
        if volume.get("type").and_then(TreeNode::text) == Some("bind") {
            self.rewrite(child(volume, "source"));
        } else if let TreeData::Text(text) = &mut volume.data
            && let Some((source, rest)) = text.split_once(':')
            && text.starts_with(['.', '/', '~'])
        {
            *text = format!("{}:{rest}", self.join(source));
        }
    }

    fn rewrite_short_or_long(&self, node: Option<&mut TreeNode>, key: &str) {
        match node {
            Some(node) if node.text().is_none() => self.rewrite(child(node, key)),
            node => self.rewrite(node),
        }
    }

    fn rewrite(&self, node: Option<&mut TreeNode>) {
        if let Some(TreeNode { data: TreeData::Text(path), .. }) = node {
            *path = self.join(path);
        }
    }
}

fn is_absolute(path: &str) -> bool {
    path.starts_with('/') || cfg!(windows) && has_drive(path)
}

fn with_slashes(path: &str) -> String {
    path.replace(std::path::MAIN_SEPARATOR, "/")
}
