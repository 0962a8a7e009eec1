//! Hides passwords in the commands and scripts that a report quotes, because reports get shared.

use rcsim_protocol::arguments::{PASSWORD_OPTIONS, PASSWORD_SETTINGS};

const HIDDEN: &str = "…";
/// Parts of the names of variables that hold passwords.
const VARIABLES: [&str; 3] = ["pass", "auth", "secret"];
const QUOTES: [char; 2] = ['"', '\''];

/// The text with `…` for each password. It may have Redis commands or shell commands.
pub fn without_passwords(text: &str) -> String {
    let mut shown = String::new();
    let mut earlier = Vec::new();
    let mut rest = text;
    while let Some(start) = rest.find(|it: char| !it.is_whitespace()) {
        let (gap, tail) = rest.split_at(start);
        let (token, tail) = tail.split_at(token_length(tail));
        let word = token.trim_end_matches(';');
        if gap.contains('\n') && !shown.ends_with('\\') || ["|", "||", "&&", "(session"].contains(&word) {
            earlier.clear();
        }
        shown.extend([gap, hidden(word, &earlier).as_deref().unwrap_or(word), &token[word.len()..]]);
        match word {
            _ if word != token => earlier.clear(),
            "\\" => {}
            _ => earlier.push(word.trim_matches(QUOTES).to_ascii_lowercase()),
        }
        rest = tail;
    }
    shown + rest
}

/// The bytes up to the first space outside of quotes.
fn token_length(text: &str) -> usize {
    let mut open = None;
    for (at, letter) in text.char_indices() {
        match open {
            Some(quote) if quote == letter => open = None,
            None if QUOTES.contains(&letter) && text[at + 1..].contains(letter) => open = Some(letter),
            None if letter.is_whitespace() => return at,
            _ => {}
        }
    }
    text.len()
}

/// The replacement for a word, given the earlier words of its command in lower case.
fn hidden(word: &str, earlier: &[String]) -> Option<String> {
    let bare = word.trim_matches(QUOTES);
    if is_password_next(earlier) && word != "\\" {
        return (!is_placeholder(bare)).then(|| HIDDEN.to_owned());
    }
    if let Some(password) = bare.strip_prefix(['>', '<', '#', '!'])
        && earlier.iter().any(|it| it == "setuser")
    {
        return (!is_placeholder(password)).then(|| format!("{}{HIDDEN}", &bare[..1]));
    }
    if let Some((name, value)) = word.split_once('=')
        && name.bytes().all(|it| it.is_ascii_alphanumeric() || it == b'_')
        && VARIABLES.iter().any(|part| name.to_ascii_lowercase().contains(part))
    {
        return (!is_placeholder(value.trim_matches(QUOTES))).then(|| format!("{name}={HIDDEN}"));
    }
    if word.contains(char::is_whitespace) {
        // A quotation may be a command itself, as after `echo` or `sh -c`.
        let quote = word.chars().find(|it| QUOTES.contains(it))?.to_string();
        return Some(word.split(&quote).map(without_passwords).collect::<Vec<_>>().join(&quote));
    }
    let (scheme, rest) = word.split_once("://")?;
    Some(format!("{scheme}://{HIDDEN}@{}", rest.rsplit_once('@')?.1))
}

fn is_password_next(earlier: &[String]) -> bool {
    let is_login = |word: &str| word == "auth" || word == "auth2";
    let has = |is_it: &dyn Fn(&str) -> bool| earlier.iter().any(|word| is_it(word));
    match earlier {
        [.., get, _] if get == "get" => false,
        [.., option] if option == "-a" => !has(&|word| word == "[" || word == "test"),
        [.., option] if PASSWORD_OPTIONS.contains(&option.as_str()) => true,
        [.., last] if is_login(last) || PASSWORD_SETTINGS.contains(&last.trim_start_matches('-')) => true,
        // The AUTH of MIGRATE takes no user name.
        [.., login, _] if is_login(login) => login == "auth2" || !has(&|word| word == "migrate"),
        _ => false,
    }
}

/// Whether it is empty, a variable, or what an import has put in place of a password.
pub(crate) fn is_placeholder(word: &str) -> bool {
    let is_variable = |name: &str| name.bytes().all(|it| it.is_ascii_uppercase() || b"_{}".contains(&it));
    word.is_empty()
        || word.strip_prefix('$').is_some_and(is_variable)
        || word.strip_prefix("password-").is_some_and(|number| number.parse::<u16>().is_ok())
}

#[cfg(test)]
mod tests {
    use super::without_passwords;

    #[test]
    fn passwords_are_hidden_and_the_rest_stays() {
        for shown in [
            "CONFIG SET masterauth … min-replicas-to-write 3",
            "AUTH …; GET a (session s)",
            "AUTH … (session s)",
            "HELLO 3 AUTH … … SETNAME x",
            "MIGRATE n2 6379 '' 0 9 AUTH … KEYS a",
            "MIGRATE n2 6379 '' 0 9 AUTH2 … … KEYS a",
            "ACL SETUSER bob on >… <… #… +@all",
            "redis-cli -a \\\n  … ping >log",
            "REDISCLI_AUTH=… redis-cli -u redis://…@n1 ping",
            "echo 'AUTH …' | redis-cli --pass … -h n1",
            "x=\"$(redis-cli -a … ping)\"",
        ] {
            assert_eq!(without_passwords(&shown.replace('…', "hün;ter2")), shown);
        }
        assert_eq!(without_passwords("redis-cli -a 'two words' ping"), "redis-cli -a … ping");
    }

    #[test]
    fn other_words_stay() {
        for text in [
            "CONFIG GET requirepass port",
            "CONFIG SET requirepass \"\"",
            "[ -n a -a -n b ] && echo it's  done\n",
            "redis-cli -a \"$PASSWORD\" -u redis://n1 AUTH password-1",
        ] {
            assert_eq!(without_passwords(text), text);
        }
    }
}
