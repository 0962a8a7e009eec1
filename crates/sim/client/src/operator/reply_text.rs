//! Formats replies like redis-cli: raw for a pipe, or formatted for a terminal.

use rcsim_protocol::arguments::quoted;
use rcsim_protocol::{Command, Reply};

/// The raw format: plain strings, with `between` between the items.
pub(crate) fn raw(reply: &Reply, between: &str) -> String {
    let joined =
        |items: &[Reply]| items.iter().map(|item| raw(item, between)).collect::<Vec<_>>().join(between);
    match reply {
        Reply::Null | Reply::NullArray => String::new(),
        Reply::Simple(text) | Reply::Verbatim(text) | Reply::Double(text) => text.clone().into_owned(),
        Reply::Error(text) => format!("{text}\n"),
        Reply::Integer(number) => number.to_string(),
        Reply::Boolean(is_true) => if *is_true { "(true)" } else { "(false)" }.to_owned(),
        Reply::Bulk(bytes) => String::from_utf8_lossy(bytes).into_owned(),
        Reply::Array(items) | Reply::Set(items) | Reply::Push(items) => joined(items),
        Reply::Map(pairs) => {
            let pair =
                |(key, value): &(Reply, Reply)| format!("{} {}", raw(key, between), raw(value, between));
            pairs.iter().map(pair).collect::<Vec<_>>().join(between)
        }
    }
}

/// The terminal format, with types and numbered items.
pub(crate) fn formatted(reply: &Reply) -> String {
    indented(reply, 0)
}

/// Whether the reply of this command is human-readable text, which is printed raw even at a terminal.
pub(crate) fn is_text(command: &Command) -> bool {
    let is = |index, names: &[&str]| names.iter().any(|name| command.is(index, name));
    is(0, &["INFO", "LOLWUT"])
        || is(0, &["CLUSTER"]) && command.len() == 2 && is(1, &["NODES", "INFO"])
        || is(0, &["CLIENT"]) && is(1, &["LIST", "INFO"])
        || is(0, &["DEBUG"]) && is(1, &["HTSTATS", "HTSTATS-KEY"])
        || is(0, &["MEMORY"]) && is(1, &["MALLOC-STATS", "DOCTOR"])
        || is(0, &["LATENCY"]) && is(1, &["GRAPH", "DOCTOR"])
}

fn indented(reply: &Reply, column: usize) -> String {
    match reply {
        Reply::Simple(text) | Reply::Verbatim(text) => format!("{text}\n"),
        Reply::Error(text) => format!("(error) {text}\n"),
        Reply::Integer(number) => format!("(integer) {number}\n"),
        Reply::Double(text) => format!("(double) {text}\n"),
        Reply::Boolean(is_true) => format!("({is_true})\n"),
        Reply::Null | Reply::NullArray => "(nil)\n".to_owned(),
        Reply::Bulk(bytes) => format!("{}\n", quoted(bytes)),
        Reply::Array(items) | Reply::Push(items) => numbered(items, ')', "array", column),
        Reply::Set(items) => numbered(items, '~', "set", column),
        Reply::Map(pairs) => {
            let value = |(key, value): &(Reply, Reply), width: usize| {
                let key = indented(key, column + width);
                format!("{} => {}", key.trim_end_matches('\n'), indented(value, column + width))
            };
            listed(pairs, '#', "hash", column, value)
        }
    }
}

fn numbered(items: &[Reply], mark: char, kind: &str, column: usize) -> String {
    listed(items, mark, kind, column, |item, width| indented(item, column + width))
}

/// Formats numbered items. All but the first are indented, because the first is printed where the list begins.
fn listed<T>(
    items: &[T],
    mark: char,
    kind: &str,
    column: usize,
    text: impl Fn(&T, usize) -> String,
) -> String {
    if items.is_empty() {
        return format!("(empty {kind})\n");
    }
    let digits = items.len().to_string().len();
    let item = |(index, item): (usize, &T)| {
        let indent = if index == 0 { 0 } else { column };
        format!("{:indent$}{:>digits$}{mark} {}", "", index + 1, text(item, digits + 2))
    };
    items.iter().enumerate().map(item).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn raw_replies_are_texts() {
        let list = Reply::Array(vec![
            Reply::bulk("a"),
            Reply::Null,
            Reply::Array(vec![Reply::Integer(1), Reply::ok()]),
        ]);
        assert_eq!(raw(&list, "\n"), "a\n\n1\nOK");
        assert_eq!(raw(&Reply::err("no"), "\n"), "ERR no\n");
        let map = Reply::Map(vec![(Reply::bulk("port"), Reply::bulk("6379"))]);
        assert_eq!(
            (raw(&map, "\n"), formatted(&map)),
            ("port 6379".to_owned(), "1# \"port\" => \"6379\"\n".to_owned())
        );
    }

    #[test]
    fn formatted_replies_tell_their_types() {
        let node = Reply::Array(vec![Reply::bulk("10.0.0.1"), Reply::Integer(6379), Reply::Array(vec![])]);
        let list = Reply::Array(vec![Reply::Integer(0), node, Reply::Null]);
        let text =
            "1) (integer) 0\n2) 1) \"10.0.0.1\"\n   2) (integer) 6379\n   3) (empty array)\n3) (nil)\n";
        assert_eq!(formatted(&list), text);
        let ten = Reply::Array(vec![Reply::ok(); 10]);
        assert!(formatted(&ten).starts_with(" 1) OK\n 2) OK\n"));
        assert_eq!(formatted(&Reply::bulk(b"a\"\\\n\x01\xff")), "\"a\\\"\\\\\\n\\x01\\xff\"\n");
    }
}
