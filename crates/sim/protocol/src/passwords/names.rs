//! The names of settings, variables, keys and options whose value is a password.

const SETTINGS: [&str; 7] = [
    "requirepass",
    "masterauth",
    "primaryauth",
    "tls-key-file-pass",
    "tls-alt-key-file-pass",
    "tls-client-key-file-pass",
    "sentinel-pass",
];
/// These end the name of a password only as a word of their own: `BYPASS` and `OAUTH` are none.
const LAST_WORDS: [&str; 3] = ["pass", "pw", "auth"];
/// These end it also as a part of a word, as in `PGPASSWORD`.
const ENDINGS: [&str; 14] = [
    "password",
    "passwd",
    "passphrase",
    "secret",
    "token",
    "_pwd",
    "secret_key",
    "api_key",
    "apikey",
    "access_key",
    "private_key",
    "redispass",
    "valkeypass",
    "dbpass",
];
/// An option such as `--no-auth` has no value, so the next word is something else.
const NEGATIONS: [&str; 5] = ["no_", "skip_", "without_", "disable_", "ask_"];
/// These follow the name of a password, and still mean the password itself, as in `PASSWORD_OLD`.
const QUALIFIERS: [&str; 5] = ["_old", "_new", "_value", "_hash", "_base"];
/// The keys of a scenario whose value is a password.
const KEYS: [&str; 4] = ["password", "requirepass", "masterauth", "primaryauth"];

/// Whether the value of this setting is a password.
pub fn is_password_setting(name: &str) -> bool {
    SETTINGS.iter().any(|setting| setting.eq_ignore_ascii_case(name))
}

/// Whether a variable, a key or an option with this name usually has a password as its value.
pub fn is_password_name(name: &str) -> bool {
    let plain = in_snake_case(name.trim_start_matches('-'));
    let plain = plain.trim_end_matches(|letter: char| letter.is_ascii_digit() || letter == '_');
    let plain = QUALIFIERS.iter().find_map(|it| plain.strip_suffix(it)).unwrap_or(plain);
    let last = plain.rsplit('_').next().unwrap_or_default();
    let has_ending = LAST_WORDS.contains(&last)
        || is_password_setting(last)
        || ENDINGS.iter().any(|ending| plain.ends_with(ending));
    has_ending && !NEGATIONS.iter().any(|negation| plain.starts_with(negation))
}

/// Whether this is the key of a password with a typing error. An error quotes the line of such a key.
pub(super) fn is_misspelt_key(name: &str) -> bool {
    const MOST_ERRORS: usize = 2;
    let is_near = |key: &&str| {
        key.len().abs_diff(name.len()) <= MOST_ERRORS && strsim::osa_distance(name, key) <= MOST_ERRORS
    };
    KEYS.iter().any(is_near)
}

/// `api_key` for `api-key`, `apiKey` and `API.KEY`.
fn in_snake_case(name: &str) -> String {
    let mut plain = String::new();
    let mut follows_lower_case = false;
    for letter in name.chars() {
        if follows_lower_case && letter.is_ascii_uppercase() {
            plain.push('_');
        }
        follows_lower_case = letter.is_ascii_lowercase();
        plain.push(if matches!(letter, '-' | '.') { '_' } else { letter.to_ascii_lowercase() });
    }
    plain
}
