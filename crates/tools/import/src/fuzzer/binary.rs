//! Which version a server is, by the path of its binary.

use rcsim_protocol::{ServerFamily, Version};
use rcsim_scenario::{TreeData, TreeNode, code};

use super::FuzzerImport;

/// The version of a file that names no binary, or one that does not tell.
pub(super) const DEFAULT: Version = Version::EXTREMES[1];

/// The version of a binary: a path, or `{$ref: artifacts.ID.binary}`.
pub(super) fn version(
    node: &TreeNode,
    artifacts: Option<&TreeNode>,
    import: &mut FuzzerImport,
) -> Option<Version> {
    let reference = node.get("$ref").and_then(TreeNode::text);
    let named = match (node.text(), reference) {
        (Some(path), _) => version_of(path),
        (None, Some(reference)) => {
            let id = reference.strip_prefix("artifacts.").and_then(|rest| rest.split('.').next());
            let Some(artifact) = id.and_then(|id| artifacts?.get(id)) else {
                let message = format!("\"{reference}\" names no artifact of this file");
                import
                    .error(code::NOT_FUZZER, node.place, message)
                    .help("write artifacts.ID.binary, where ID is listed under \"artifacts\"");
                return None;
            };
            texts(artifact).find_map(version_of).or_else(|| id.and_then(version_of))
        }
        (None, None) => {
            import.expected(node, "a path, or {$ref: artifacts.ID.binary}");
            return None;
        }
    };
    if named.is_none() {
        let (file, line, _) = import.diagnostics.position_of(node.place);
        let note = format!(
            "{file}:{line}: the binary does not say its version, and counts as {DEFAULT}; a path such as \
             /opt/valkey-8.1/valkey-server does"
        );
        import.note(note);
    }
    Some(named.unwrap_or(DEFAULT))
}

/// All texts in a value.
fn texts(node: &TreeNode) -> Box<dyn Iterator<Item = &str> + '_> {
    match &node.data {
        TreeData::Text(text) | TreeData::Number(text) => Box::new(std::iter::once(text.as_str())),
        TreeData::List(elements) => Box::new(elements.iter().flat_map(texts)),
        TreeData::Object(fields) => Box::new(fields.iter().flat_map(|field| texts(&field.value))),
        _ => Box::new(std::iter::empty()),
    }
}

/// The version that a text names, such as `/opt/valkey-8.1/src/valkey-server`, `redis7.2` or `9.0.1`.
fn version_of(text: &str) -> Option<Version> {
    let behind = |name: &str| text.match_indices(name).find_map(|(at, _)| numbers(&text[at + name.len()..]));
    let redis = behind("redis");
    let valkey = behind("valkey").or_else(|| numbers(text).filter(|it| it.len() > 1 && redis.is_none()));
    let (family, numbers) = match valkey {
        Some(numbers) => (ServerFamily::Valkey, numbers),
        None => (ServerFamily::Redis, redis?),
    };
    Some(match numbers[..] {
        [major, minor, patch, ..] => Version::of_exact_release(family, [major, minor, patch]),
        [major, minor] => {
            Version::without_own_model(&format!("{}-{major}.{minor}", Version::newest(family).server()))
                .unwrap_or(Version::of_release(family, (major, minor)))
        }
        _ if family == ServerFamily::Valkey => Version::of_release(family, (numbers[0], u32::MAX)),
        _ => Version::of_release(family, (numbers[0], 0)),
    })
}

/// The numbers that a text begins with, which points separate. There is at least one.
fn numbers(text: &str) -> Option<Vec<u32>> {
    let text =
        text.strip_prefix("-server").unwrap_or(text).trim_start_matches(['-', '_', '/', '@', ':', 'v']);
    let digits =
        |text: &str| text.len() - text.trim_start_matches(|letter: char| letter.is_ascii_digit()).len();
    let (major, rest) = text.split_at(digits(text));
    let is_word = rest.starts_with(|letter: char| letter.is_ascii_alphanumeric());
    if is_word {
        return None;
    }
    let dotted = rest.split(|letter: char| letter != '.' && !letter.is_ascii_digit()).next()?;
    let later = dotted.split('.').skip(1).map_while(|number| number.parse().ok());
    Some(std::iter::once(major.parse().ok()?).chain(later).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_path_tells_the_version() {
        let known = [
            ("/opt/valkey-8.1/src/valkey-server", Some(Version::Valkey81)),
            ("/opt/valkey/9.0.1/valkey-server", Some(Version::Valkey90)),
            ("/opt/valkey-9.1.5/valkey-server", Version::without_own_model("valkey-9.1.5")),
            ("redis-8.8", Version::without_own_model("redis-8.8")),
            ("valkey9.1", Some(Version::Valkey91)),
            ("/usr/bin/redis-server-7.2", Some(Version::Redis72)),
            ("/opt/redis-7.2.5/redis-server", Some(Version::Redis72)),
            ("8.1", Some(Version::Valkey81)),
            ("9f3a1c", None),
            ("/builds/redis-7/redis-server", Some(Version::Redis70)),
            ("/usr/local/bin/valkey-server", None),
        ];
        for (path, version) in known {
            assert_eq!(version_of(path), version, "{path}");
        }
    }
}
