//! Finds the passwords in the arguments of a user's program.
//!
//! A password that is found here is masked in the command that repeats a run, and the user has to put it back. So unlike
//! [`scan`](super::scan), this guesses nothing from a word such as `auth`, which may be the name of a test.

use std::collections::BTreeSet;

use rcsim_protocol::arguments::PASSWORD_OPTIONS;

use super::is_password_setting;
use super::scan::{SWITCHES, is_password_name, scan};

/// An option such as `--no-auth` has no value, so the next word is something else.
const NEGATIONS: [&str; 5] = ["no_", "skip_", "without_", "disable_", "ask_"];
/// In bytes, with the dash.
const LONGEST_SHORT_OPTIONS: usize = 6;
const QUOTES: [char; 2] = ['"', '\''];

/// A password, with the text that makes it one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Argument {
    /// The option, the name of the variable, or the beginning of the URL.
    pub before: String,
    /// The password as it was typed.
    pub value: String,
}

/// The values of options and variables such as `--password` and `API_TOKEN`, and the passwords in URLs.
pub fn in_arguments(words: &[String]) -> Vec<Argument> {
    let mut found = in_words(&Vec::from_iter(words.iter().map(String::as_str)));
    // A word may be a whole command, as after `sh -c`.
    for script in words.iter().filter(|word| word.contains(char::is_whitespace)) {
        found.extend(in_words(&words_of_script(script)));
    }
    found
}

fn in_words(words: &[&str]) -> Vec<Argument> {
    let mut found = Vec::new();
    let mut is_redis_cli = false;
    for (index, word) in words.iter().enumerate() {
        is_redis_cli |= word.ends_with("redis-cli") || word.ends_with("valkey-cli");
        let takes_password = match word.strip_prefix('-') {
            Some("a") => is_redis_cli,
            Some(name) => PASSWORD_OPTIONS.contains(word) || names_password(name),
            None => false,
        };
        if takes_password && let Some(value) = words.get(index + 1).filter(|next| !is_option(next)) {
            found.extend(argument(word, value));
        }
        // In the script after `sh -c`, a value ends at a blank.
        let is_script = index > 0 && is_script_option(words[index - 1]) && word.contains(char::is_whitespace);
        if !is_script {
            found.extend(in_assignments(word));
        }
        found.extend(in_url(word));
    }
    found
}

/// A generated password may begin with a dash too, but is longer than a group of short options.
fn is_option(word: &str) -> bool {
    word.starts_with("--") || word.starts_with('-') && word.len() <= LONGEST_SHORT_OPTIONS
}

/// Whether it is `-c`, or a group that ends with it, such as `-ec`.
fn is_script_option(word: &str) -> bool {
    is_option(word) && !word.starts_with("--") && word.ends_with('c')
}

/// The value of `--password=…` or `DB_PASSWORD=…`, or of a parameter of a URL.
fn in_assignments(word: &str) -> Vec<Argument> {
    let assignments = match word.split_once("://").and_then(|(_, url)| url.split_once('?')) {
        Some((_, parameters)) => Vec::from_iter(parameters.split('&')),
        None => vec![word],
    };
    let mut found = Vec::new();
    for (name, value) in assignments.into_iter().filter_map(|it| it.split_once('=')) {
        if names_password(name) {
            found.extend(argument(name, value));
        }
    }
    found
}

fn in_url(word: &str) -> Option<Argument> {
    let start = word.find("://")?;
    let login_end = word.rfind('@')?;
    let password = scan(word, &mut BTreeSet::new()).into_iter().find(|it| it.at.end == login_end)?;
    argument(word.get(start..password.at.start)?, &word[password.at])
}

/// Whether an option without its dashes, or a variable, usually has a password as its value.
pub fn names_password(name: &str) -> bool {
    let name = name.trim_start_matches('-');
    let is_name = name.chars().all(|it| it.is_ascii_alphanumeric() || "-_.".contains(it));
    let plain = in_snake_case(name);
    let is_negated = NEGATIONS.iter().any(|it| plain.starts_with(it));
    is_name && !is_negated && (is_password_name(&plain) || is_password_setting(name))
}

/// `api_key` for `api-key`, `apiKey` and `API.KEY`.
fn in_snake_case(name: &str) -> String {
    let mut plain = String::new();
    let mut follows_lower_case = false;
    for letter in name.replace(['-', '.'], "_").chars() {
        if follows_lower_case && letter.is_ascii_uppercase() {
            plain.push('_');
        }
        follows_lower_case = letter.is_ascii_lowercase();
        plain.push(letter.to_ascii_lowercase());
    }
    plain
}

fn argument(before: &str, value: &str) -> Option<Argument> {
    // A reference to a variable is how a script keeps its password to itself.
    let is_reference = value.strip_prefix('$').is_some_and(|name| {
        name.chars().all(|it| it.is_ascii_uppercase() || it.is_ascii_digit() || "_{}".contains(it))
    });
    if value.is_empty() || is_reference || SWITCHES.contains(&&*value.to_ascii_lowercase()) {
        return None;
    }
    Some(Argument { before: before.to_owned(), value: value.to_owned() })
}

fn words_of_script(script: &str) -> Vec<&str> {
    script.split_whitespace().map(|word| word.trim_end_matches(';').trim_matches(QUOTES)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(line: &str) -> Vec<String> {
        let words = Vec::from_iter(line.split(' ').map(|word| word.replace('~', " ")));
        in_arguments(&words).into_iter().map(|it| it.value).collect()
    }

    #[test]
    fn a_password_is_found_in_options_variables_and_urls() {
        for line in [
            "app --password p%77",
            "app --db-password=p%77 --port 1",
            "app --api-key p%77",
            "app --apiKey p%77",
            "app --clientSecret=p%77",
            "sh -ec DB_PASSWORD=p%77~app~--port~1",
            "java -Dspring.redis.password=p%77",
            "env API_TOKEN=p%77 app",
            "app postgres://shop:p%77@db/shop",
            "app --url=redis://p%77@n1",
            "app jdbc:postgresql://db/shop?user=a&password=p%77&ssl=true",
            "sh -c redis-cli~-a~'p%77'~ping",
        ] {
            assert_eq!(values(line), ["p%77"], "{line}");
        }
        assert_eq!(values("app --password -Xy7abcdEFG --token -v"), ["-Xy7abcdEFG"]);
        assert!(values("env PASSWORD=two~words app").contains(&"two words".to_owned()));
    }

    #[test]
    fn the_names_of_tests_and_files_are_no_passwords() {
        for line in [
            "npm run test:auth:unit",
            "pytest -k auth~and~login tests/test_token.py::test_password",
            "pytest --no-auth tests",
            "app --password-file secret.txt --auth=off --token --verbose",
            "sh -c app~--password~$PASSWORD",
            "ls -a tests",
            "app redis://n1:6379 ssh://git@host",
        ] {
            assert_eq!(values(line), [""; 0], "{line}");
        }
    }
}
