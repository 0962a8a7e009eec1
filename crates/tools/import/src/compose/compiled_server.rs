//! The server that a Dockerfile builds from source. It decides the version, whatever the base image is.

/// The words before the version in the address of a source archive, each after `redis` or `valkey`.
const BEFORE_VERSION: [&str; 5] =
    ["-", "/archive/", "/archive/refs/tags/", "/tarball/", "/tarball/refs/tags/"];

/// The official image with the server whose sources a command fetches, such as `redis:4.0.9`.
pub(super) fn fetched_by(command: &str) -> Option<String> {
    let words: Vec<&str> =
        command.split_whitespace().map(|word| word.trim_matches(['"', '\'', ';'])).collect();
    ["redis", "valkey"].into_iter().find_map(|server| {
        let in_archive = words.iter().find_map(|word| version_of_archive(word, server));
        let version = in_archive.or_else(|| version_of_clone(&words, server))?;
        Some(format!("{server}:{version}"))
    })
}

/// The version in a path such as `releases/redis-6.2.6.tar.gz` or `redis/redis/tarball/7.2`.
fn version_of_archive<'w>(word: &'w str, server: &str) -> Option<&'w str> {
    BEFORE_VERSION.into_iter().find_map(|before| {
        let rest = word.rsplit_once(&format!("{server}{before}"))?.1;
        let version = if before.starts_with("/tarball") { rest } else { rest.split_once(".tar")?.0 };
        is_version(version).then_some(version)
    })
}

/// The version in `git clone --branch 7.2.4 .../redis.git`.
fn version_of_clone<'w>(words: &[&'w str], server: &str) -> Option<&'w str> {
    let from_clone = &words[words.iter().position(|word| *word == "clone")?..];
    let arguments = from_clone.split(|word| *word == "&&").next()?;
    let is_repository = |word: &&str| word.trim_end_matches(".git").ends_with(&format!("/{server}"));
    let branch = arguments.iter().skip_while(|word| !["-b", "--branch"].contains(word)).nth(1)?;
    (arguments.iter().any(is_repository) && is_version(branch)).then_some(branch)
}

fn is_version(text: &str) -> bool {
    !text.is_empty() && text.chars().all(|letter| letter.is_ascii_digit() || letter == '.')
}

#[cfg(test)]
mod tests {
    #[test]
    fn archives_and_clones_name_the_version() {
        for (command, expected) in [
            ("wget example.org/releases/redis-6.2.6.tar.gz && make", Some("redis:6.2.6")),
            ("wget -O redis.tar.gz example.org/antirez/redis/archive/5.0.4.tar.gz", Some("redis:5.0.4")),
            ("curl 'example.org/valkey-io/valkey/archive/refs/tags/8.1.0.tar.gz'", Some("valkey:8.1.0")),
            ("wget example.org/redis/redis/tarball/7.2", Some("redis:7.2")),
            ("git clone -b \"3.2.3\" example.org/antirez/redis.git", Some("redis:3.2.3")),
            ("git clone -b 2.6.0 example.org/RedisJSON.git && cd /redis", None),
            ("wget example.org/redis-stable.tar.gz", None),
            ("gem install redis-4.0.2.gem", None),
        ] {
            assert_eq!(super::fetched_by(command).as_deref(), expected, "{command}");
        }
    }
}
