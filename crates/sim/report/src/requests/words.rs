//! Commands and replies as text without credentials. Bytes that are no text are written as `\xff`.

use rcsim_observe::request::CUT_MARK;
use rcsim_protocol::passwords::{Evidence, find_in_words, is_password_setting};
use rcsim_protocol::{Command, Reply};

use crate::escape::in_line;
use crate::secrets::{MASK, Secrets};

/// The length of a command or a reply in a short report, in characters.
pub(super) const SHORT: usize = 80;
/// The characters of a script, and of its hash, that a line has in front of the keys.
const OF_SCRIPT: usize = 32;
const OF_HASH: usize = 8;

pub(super) fn command_words(command: &Command, secrets: &Secrets) -> Vec<String> {
    let credentials = credentials(command);
    let word =
        |(index, word)| if credentials.contains(&index) { MASK.to_owned() } else { text(word, secrets) };
    command.words().enumerate().map(word).collect()
}

pub(super) fn command_line(command: &Command, secrets: &Secrets) -> String {
    let mut words = command_words(command, secrets);
    if let [name, script, ..] = &mut words[..]
        && name.to_ascii_uppercase().starts_with("EVAL")
    {
        let code = Vec::from_iter(script.replace("\\n", " ").split_whitespace().map(str::to_owned)).join(" ");
        *script = cut(code, if name.to_ascii_uppercase().contains("SHA") { OF_HASH } else { OF_SCRIPT });
    }
    let word =
        |it: String| if it.is_empty() || it.contains(' ') || it.starts_with('"') { quoted(&it) } else { it };
    Vec::from_iter(words.into_iter().map(word)).join(" ")
}

pub(super) fn reply(reply: &Reply, command: Option<&Command>, secrets: &Secrets) -> String {
    let has_credential = |command: &Command| !credentials(command).is_empty();
    let returns_one =
        |it: &Command| it.is(0, "ACL") && ["LIST", "GETUSER", "GENPASS"].iter().any(|name| it.is(1, name));
    match reply {
        // An error may quote the arguments.
        Reply::Error(error) if command.is_some_and(has_credential) => match error.split_once(['\'', '`']) {
            Some((start, _)) => format!("(error) {}{MASK}", text(start.as_bytes(), secrets)),
            None => value(reply, secrets),
        },
        _ if !reply.is_error() && command.is_some_and(returns_one) => MASK.to_owned(),
        _ => value(reply, secrets),
    }
}

pub(super) fn cut(text: String, longest: usize) -> String {
    match text.char_indices().nth(longest) {
        Some((end, _)) => format!("{}{CUT_MARK}", &text[..end]),
        None => text,
    }
}

fn value(reply: &Reply, secrets: &Secrets) -> String {
    match reply {
        Reply::Simple(it) | Reply::Double(it) => text(it.as_bytes(), secrets),
        Reply::Error(it) => format!("(error) {}", text(it.as_bytes(), secrets)),
        Reply::Integer(it) => it.to_string(),
        Reply::Boolean(it) => it.to_string(),
        Reply::Bulk(it) => quoted(&text(it, secrets)),
        Reply::Verbatim(it) => quoted(&text(it.as_bytes(), secrets)),
        Reply::Null | Reply::NullArray => "(nil)".to_owned(),
        Reply::Array(items) | Reply::Set(items) | Reply::Push(items) => list(&mut items.iter(), secrets),
        Reply::Map(pairs) => list(&mut pairs.iter().flat_map(|(key, value)| [key, value]), secrets),
    }
}

/// The reply to CONFIG GET may be inside that to EXEC, so it is known by its items.
fn list(items: &mut dyn Iterator<Item = &Reply>, secrets: &Secrets) -> String {
    let mut shown = Vec::new();
    let mut is_password = false;
    for item in items {
        shown.push(if is_password { MASK.to_owned() } else { value(item, secrets) });
        is_password =
            matches!(item, Reply::Bulk(name) if str::from_utf8(name).is_ok_and(is_password_setting));
    }
    format!("[{}]", shown.join(", "))
}

/// The indexes of the words with a password. Keys and values are data, whatever they look like.
fn credentials(command: &Command) -> Vec<usize> {
    let words = Vec::from_iter(command.words().map(String::from_utf8_lossy));
    let found = find_in_words(&words).into_iter().filter(|(_, found)| found.evidence == Evidence::Redis);
    found.map(|(index, _)| index).collect()
}

fn text(bytes: &[u8], secrets: &Secrets) -> String {
    let mut text = String::new();
    for chunk in secrets.masked_word(bytes).utf8_chunks() {
        text += &in_line(&chunk.valid().replace('\\', "\\\\"));
        text.extend(chunk.invalid().escape_ascii().map(char::from));
    }
    text
}

fn quoted(text: &str) -> String {
    format!("\"{}\"", text.replace('"', "\\\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_are_masked_by_their_position() {
        for shown in [
            "auth bob ***",
            "HELLO 3 AUTH bob *** SETNAME x",
            "MIGRATE n2 6379 a 0 9 AUTH *** KEYS a",
            "MIGRATE n2 6379 a 0 9 AUTH2 bob ***",
            "CONFIG SET hz 5 requirepass ***",
            "ACL SETUSER bob on *** +@all",
            "HSET auth user bob",
        ] {
            let command = Command::new(shown.split(' ').map(|it| it.replace(MASK, ">it's mine")));
            assert_eq!(command_line(&command, &Secrets::default()), shown);
        }
    }

    #[test]
    fn no_reply_gives_a_credential_away() {
        let shown = |line: &str, it| reply(&it, Some(&Command::new(line.split(' '))), &Secrets::default());
        assert_eq!(shown("ACL SETUSER a <mine", Reply::err("no rule '<mine'")), "(error) ERR no rule ***");
        assert_eq!(shown("ACL GENPASS", Reply::bulk("mine")), MASK);
        let setting = Reply::Array(vec![Reply::bulk("masterauth"), Reply::bulk("mine")]);
        assert_eq!(shown("EXEC", Reply::Array(vec![setting])), r#"[["masterauth", ***]]"#);
    }

    #[test]
    fn inherited_values_are_masked_even_if_cut_and_other_bytes_become_text() {
        let secrets = Secrets::new(vec!["made-up\nword".into(), "hush".into(), "1".into()]);
        let words =
            ["X", "a:made-up\nword:b", "a:made-u…", "hush", "hushed", "1", "é \u{1b}"].map(str::as_bytes);
        let command = Command::new(words.into_iter().chain([&b"\xff"[..]]));
        assert_eq!(command_line(&command, &secrets), r#"X a:***:b a:***… *** hushed 1 "é \u001b" \xff"#);
    }
}
