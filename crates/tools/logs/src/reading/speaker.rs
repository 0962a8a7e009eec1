//! The name of a node in a text with several nodes: in the prefix of each line, or in a heading above the lines.

use rcsim_protocol::passwords::may_have_password;

use super::time::is_month;

/// A prefix with more words is a sentence.
const MOST_PREFIX_WORDS: usize = 3;
/// In a heading with more words, a name may as well be that of another node.
const SHORT_HEADING_WORDS: usize = 4;
const ROLES: [&str; 4] = ["master", "slave", "replica", "primary"];

/// The meaning of a line that no server wrote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum OtherLine {
    /// A logo, a start script, a stack trace.
    Noise,
    /// `...`: lines are left out.
    Gap,
    /// The beginning or the end of a Markdown code block.
    Fence,
    /// Another log may follow, with this name if it is not empty.
    Heading(String),
    /// A sentence of a person, or of a start script.
    Prose,
}

/// The service, pod, host or file in the prefix of a line; empty if there is none. `None` if the prefix is a sentence.
pub(crate) fn speaker(prefix: &str) -> Option<String> {
    if let Some((pod, _)) =
        prefix.trim_start().strip_prefix("[pod/").and_then(|rest| rest.split_once(['/', ']']))
    {
        return Some(name(pod));
    }
    // A server in the background writes behind the prompt of the shell, whatever folder that shows.
    if prefix.contains('@') && prefix.trim_end().ends_with(['$', '#', '%']) {
        return Some(String::new());
    }
    // A JSON object that was cut off has no name before its message.
    let prefix = prefix.split('{').next().unwrap_or(prefix);
    let words = prefix.split(|letter: char| letter.is_whitespace() || "|,;\"".contains(letter));
    let words: Vec<&str> = words.filter_map(prefix_word).collect();
    let is_program = |word: &&&str| ["redis", "valkey", "redis-server", "valkey-server"].contains(*word);
    let own: Vec<&str> = words.iter().filter(|word| words.len() == 1 || !is_program(word)).copied().collect();
    (words.len() <= MOST_PREFIX_WORDS || prefix.contains(['|', '['])).then(|| name(&own.join("-")))
}

/// A word of a prefix without its marks; `None` for times, line numbers, levels and the like, which change from line to line.
fn prefix_word(word: &str) -> Option<&str> {
    const OTHERS: [&str; 16] = [
        "stdout", "stderr", "f", "p", "am", "pm", "utc", "info", "warn", "warning", "notice", "error",
        "debug", "default", "code", "pre",
    ];
    let word = word.trim_matches(|letter: char| !letter.is_alphanumeric());
    // `redis[1234]`, and from grep `redis.log:12`.
    let word = word.split('[').next()?;
    let word = word.find(".log").map_or(word, |end| &word[..end]);
    let is_address = word.split(':').next().is_some_and(|ip| ip.parse::<std::net::Ipv4Addr>().is_ok());
    let is_port = matches!(word.parse::<u16>(), Ok(6379..=6400 | 7000..=7020 | 30001..=30020));
    let is_number = word.chars().all(|letter| !letter.is_alphabetic() || "TZ".contains(letter));
    // The level and day of klog: `I0521`.
    let is_klog = word.len() == 5 && word.starts_with(['I', 'W', 'E']) && word[1..].parse::<u16>().is_ok();
    let is_other = is_month(word) || OTHERS.iter().any(|other| other.eq_ignore_ascii_case(word));
    // A wrapper names the line of its own source that forwards the log: `log.go:16`.
    let is_source = [".go:", ".py:", ".java:", ".js:", ".rs:"].iter().any(|end| word.contains(end));
    (is_address || is_port || !(is_number || is_klog || is_source || is_other)).then_some(word)
}

/// Classifies a line that no server wrote.
pub(crate) fn other_line(line: &str) -> OtherLine {
    let line = line.trim_start_matches(['>', ' ']).trim_end();
    let lower = line.to_lowercase();
    let words: Vec<&str> = line.split_whitespace().collect();
    if line.starts_with("```") && !line.contains("-.") || line.starts_with("~~~") {
        return OtherLine::Fence;
    }
    let is_gap =
        ["...", "…", "snip", "omitted", "truncated", "repeat"].iter().any(|mark| lower.contains(mark));
    if line == "--" || is_gap && words.len() <= 6 && !has_clock(line) {
        return OtherLine::Gap;
    }
    let is_logo =
        ["`-", "_.-", "_._", "Running in ", "Port: ", "PID: "].iter().any(|mark| line.contains(mark));
    if is_logo || has_clock(line) || !line.contains(char::is_alphanumeric) {
        return OtherLine::Noise;
    }
    if let Some(name) = command_target(&words) {
        return OtherLine::Heading(name);
    }
    // A password looks like a name, and would be printed as one.
    if may_have_password(line) {
        return OtherLine::Prose;
    }
    let label = label(&words);
    let is_marked = line.ends_with([':', '：']) || line.starts_with(['#', '=']) || line.starts_with("--");
    match label {
        Some(label) => OtherLine::Heading(label),
        None if is_marked => OtherLine::Heading(String::new()),
        None => OtherLine::Prose,
    }
}

pub(crate) fn has_clock(line: &str) -> bool {
    line.as_bytes().windows(8).any(|part| {
        part.iter()
            .enumerate()
            .all(|(at, byte)| if at % 3 == 2 { *byte == b':' } else { byte.is_ascii_digit() })
    })
}

/// The pod, container or file of `kubectl logs`, `docker logs`, `tail` or `cat`.
pub(crate) fn command_target(words: &[&str]) -> Option<String> {
    let is_tool = |word: &&str| ["kubectl", "k", "oc", "docker", "podman", "docker-compose"].contains(word);
    if words.iter().take(4).any(|word| ["cat", "tail", "head", "less", "==>"].contains(word)) {
        return words
            .iter()
            .find(|word| word.contains(".log") || word.contains(".txt"))
            .map(|file| name(file));
    }
    let position = words.iter().position(|word| *word == "logs")?;
    if !words.iter().any(is_tool) {
        return None;
    }
    let takes_value =
        |word: &str| ["-n", "-c", "--namespace", "--container", "--tail", "--since"].contains(&word);
    let mut pairs = words[position..].windows(2);
    let target = pairs.find(|pair| !pair[1].starts_with('-') && !takes_value(pair[0]))?;
    Some(name(target[1].trim_start_matches("pod/")))
}

/// The name in a heading such as `redis-1:`, `Log of the old master` or `### node 2`.
fn label(words: &[&str]) -> Option<String> {
    let words = words.iter().map(|word| word.trim_matches(|letter: char| !letter.is_ascii_alphanumeric()));
    let words: Vec<&str> =
        words.map(|word| word.trim_end_matches("'s")).filter(|word| !word.is_empty()).collect();
    let is_one_of = |word: &str, all: &[&str]| all.iter().any(|other| other.eq_ignore_ascii_case(word));
    let log = words.iter().position(|word| is_one_of(word, &["log", "logs"]));
    let near = match log {
        Some(log) if words.get(log + 1).is_some_and(|next| is_one_of(next, &["of", "from", "on", "for"])) => {
            &words[log + 2..words.len().min(log + 6)]
        }
        _ if words.iter().any(|word| word.contains("kill") || word.contains("stop")) => return None,
        _ if words.len() <= SHORT_HEADING_WORDS => &words,
        Some(log) => &words[log.saturating_sub(2)..log],
        None => return None,
    };
    let is_kind =
        |word: &str| is_one_of(word, &ROLES) || is_one_of(word, &["node", "pod", "server", "redis"]);
    let is_name = |word: &&&str| {
        let is_version = word.matches('.').count() == 2 || word.contains('=');
        (4..=40).contains(&word.len()) && word.contains(|letter: char| letter.is_ascii_digit()) && !is_version
            || word.len() <= 3 && word.starts_with(char::is_alphabetic) && word.ends_with(char::is_numeric)
            || word.ends_with(".log")
    };
    let is_number = |word: &str| word.len() <= 2 && word.chars().all(|letter| !letter.is_lowercase());
    let is_age = |word: &str| is_one_of(word, &["old", "new"]);
    let pair = near
        .windows(2)
        .find(|pair| is_kind(pair[0]) && is_number(pair[1]) || is_age(pair[0]) && is_one_of(pair[1], &ROLES));
    let role = || near.iter().find(|word| is_one_of(word, &ROLES)).map(|role| role.to_lowercase());
    let found = near.iter().find(is_name).map(|word| (*word).to_owned());
    found.or_else(|| pair.map(|pair| pair.join("-"))).or_else(role).map(|found| name(&found))
}

/// A name without dots, which would look like the number of a rotated file.
fn name(text: &str) -> String {
    let letters =
        without_rotation(text).trim_start_matches(['.', '/']).chars().filter(|letter| !letter.is_control());
    letters.map(|letter| if letter == '.' { '-' } else { letter }).take(120).collect()
}

/// The path of a log without what rotation and habit put after its name: `a/n1` for `a/n1.log.2` and `a/n1-20261222.log`.
pub fn without_rotation(path: &str) -> &str {
    const ENDS: [&str; 5] = [".log", ".txt", ".out", ".old", ".md"];
    let mut name = path;
    loop {
        let shorter = ENDS.iter().find_map(|end| name.strip_suffix(end));
        let before = name.trim_end_matches(|letter: char| letter.is_ascii_digit());
        let is_date = name.len() - before.len() >= 8 && name[before.len()..].starts_with("20");
        // `10.0.0.1.log` and `redis.1.log` are other nodes than `10.0.0.2.log` and `redis.2.log`.
        let dated = before.strip_suffix(['.', '-', '_']).filter(|stem| {
            before.len() < name.len() && (is_date || ENDS.iter().any(|end| stem.ends_with(end)))
        });
        match shorter.or(dated).filter(|shorter| !shorter.is_empty() && !shorter.ends_with('/')) {
            Some(shorter) => name = shorter,
            None => return name,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_prefix_is_reduced_to_the_name_of_the_node() {
        for (prefix, expected) in [
            ("redis-1  | 2026-12-22T21:39:24.5Z ", "redis-1"),
            ("[pod/redis-0/redis] ", "redis-0"),
            ("WEST - ", "WEST"),
            ("Dec 22 21:39:24 db7 redis-server[7171]: ", "db7"),
            ("7001/redis.log.1:12:", "7001/redis"),
            ("10.0.0.7: ", "10-0-0-7"),
            ("2026-12-22T21:39:24.5Z stdout F ", ""),
            ("> 12 `", ""),
            ("me@db7:/srv/7005$ ", ""),
            ("[root@db7 7005]# ", ""),
        ] {
            assert_eq!(speaker(prefix).as_deref(), Some(expected), "{prefix}");
        }
        assert_eq!(speaker("and then I saw this line: "), None);
    }

    #[test]
    fn a_heading_names_a_node_only_if_the_log_is_that_nodes() {
        for (line, expected) in [
            ("==> 7000/redis.log <==", "7000/redis"),
            ("$ kubectl logs -n cache redis-2 -f", "redis-2"),
            ("### Node 2", "Node-2"),
            ("Here is the log of the old master:", "old-master"),
            ("Replica:", "replica"),
            ("After I kill the master 7001 I see this:", ""),
        ] {
            assert_eq!(other_line(line), OtherLine::Heading(expected.to_owned()), "{line}");
        }
    }

    #[test]
    fn a_password_in_a_pasted_command_is_no_name_of_a_node() {
        for line in ["redis-server --requirepass Marker7f3a", "$ redis-cli -a Marker7f3a", "AUTH Marker7f3a"]
        {
            assert_eq!(other_line(line), OtherLine::Prose, "{line}");
        }
    }
}
