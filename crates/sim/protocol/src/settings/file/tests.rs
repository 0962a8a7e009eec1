//! Tests of redis.conf; every case was compared with a running 7.0.15 server.

use std::collections::BTreeSet;

use super::*;
use proptest::prelude::*;

/// Reads a file and the arguments behind it, as one start does; the error is that of the first bad line.
fn start(text: &str, arguments: &[&str]) -> Result<Settings, LineError> {
    start_as(Release::Redis70, text, arguments)
}

fn start_as(release: Release, text: &str, arguments: &[&str]) -> Result<Settings, LineError> {
    let arguments: Vec<String> = arguments.iter().map(ToString::to_string).collect();
    let whole = format!("{text}\n{}", lines_of_arguments(&arguments));
    let mut reader = ConfigReader::new(Releases::only(release));
    let mut settings = Settings::default();
    for line in lines(&whole) {
        let words = reader.split(line.text)?;
        reader.take(&words, &mut settings)?;
    }
    Ok(settings)
}

/// The value of `name` after a start with this file. `others` are the files for its `include NAME` lines.
fn value_with(text: &str, others: &[(&str, &str)], name: &str) -> String {
    fn take(text: &str, others: &[(&str, &str)], reader: &mut ConfigReader, settings: &mut Settings) {
        for line in lines(text) {
            let words = split(line.text).expect("balanced quotes");
            if let LineMeaning::Include(path) = reader.take(&words, settings).expect("a good line") {
                let (_, other) = others.iter().find(|(name, _)| *name == path).expect("a file");
                take(other, others, reader, settings);
                reader.end_include();
            }
        }
    }
    let mut reader = ConfigReader::default();
    let mut settings = Settings::default();
    take(text, others, &mut reader, &mut settings);
    settings.get(name).expect("a directive")
}

fn value(text: &str, arguments: &[&str], name: &str) -> String {
    let settings = start(text, arguments).unwrap_or_else(|error| panic!("{text} {arguments:?}: {error}"));
    settings.get(name).expect("a directive")
}

#[test]
fn cf_34_words_are_split_as_redis_splits_them() {
    for (line, expected) in [
        ("appendonly yes", "yes"),
        ("appendonly \"yes\"", "yes"),
        ("appendonly 'yes'", "yes"),
        ("appendonly \"y\\x65s\"", "yes"),
        ("\"appendonly\" yes", "yes"),
        ("  \t appendonly   YES  \r", "yes"),
    ] {
        assert_eq!(value(line, &[], "appendonly"), expected, "{line}");
    }
    for (line, expected) in [
        ("masterauth \"a\\n\\tb\\q\\x41\\\"c\"", "a\n\tbqA\"c"),
        ("masterauth 'a\\'b\\n'", "a'b\\n"),
        ("masterauth x\"y z\"", "xy z"),
        ("masterauth ab'c d'", "abc d"),
        ("masterauth \"\"", ""),
        ("masterauth #x", "#x"),
        ("masterauth ab#cd", "ab#cd"),
    ] {
        assert_eq!(value(line, &[], "masterauth"), expected, "{line}");
    }
}

#[test]
fn cf_35_a_line_that_redis_refuses_is_refused_with_its_words() {
    let unbalanced = "Unbalanced quotes in configuration line";
    let wrong_number = "wrong number of arguments";
    let unknown = "Bad directive or wrong number of arguments";
    let limits = "in buffer limit configuration.";
    for (line, expected) in [
        ("appendonly \"yes", unbalanced.to_owned()),
        ("appendonly \"yes\"x", unbalanced.to_owned()),
        ("masterauth a\\\"b", unbalanced.to_owned()),
        ("appendonly yes no", wrong_number.to_owned()),
        ("appendonly", wrong_number.to_owned()),
        ("APPENDONLY YES # comment", wrong_number.to_owned()),
        ("masterauth abc\rdef", wrong_number.to_owned()),
        ("nosuch yes", unknown.to_owned()),
        ("\"\" 1", unknown.to_owned()),
        ("include", unknown.to_owned()),
        ("appendonly maybe", "argument must be 'yes' or 'no'".to_owned()),
        ("save 10", "Invalid save parameters".to_owned()),
        ("save x 1", "Invalid save parameters".to_owned()),
        ("save \"\" 1", "Invalid save parameters".to_owned()),
        ("client-output-buffer-limit \"\"", format!("Wrong number of arguments {limits}")),
        ("client-output-buffer-limit replica 1mb", format!("Wrong number of arguments {limits}")),
        ("client-output-buffer-limit bad 1mb 1kb 5", format!("Invalid client class specified {limits}")),
    ] {
        assert_eq!(start(line, &[]).expect_err(line).to_string(), expected, "{line}");
    }
}

#[test]
fn cf_36_of_repeated_directives_the_last_one_counts_but_save_points_and_limits_add_up() {
    assert_eq!(value("appendonly no\nappendonly yes", &[], "appendonly"), "yes");
    for (text, expected) in [
        ("save 10 1\nsave 20 2", "10 1 20 2"),
        ("save \"10 1 20 2\"", "10 1 20 2"),
        ("save 10 1 20 2", "10 1 20 2"),
        ("save \"\"", ""),
        ("save", ""),
        ("save 10 1\nsave \"\"\nsave 5 5", "5 5"),
        ("save 10 1\nsave", "10 1"),
    ] {
        assert_eq!(value(text, &[], "save"), expected, "{text}");
    }
    let limits = "client-output-buffer-limit replica 1mb 1kb 5\nclient-output-buffer-limit normal 1 2 3";
    assert_eq!(
        value(limits, &[], "client-output-buffer-limit"),
        "normal 1 2 3 slave 1048576 1024 5 pubsub 33554432 8388608 60"
    );
    let bare = "client-output-buffer-limit normal 1 2 3\nclient-output-buffer-limit";
    assert_eq!(
        value(bare, &[], "client-output-buffer-limit"),
        "normal 1 2 3 slave 268435456 67108864 60 pubsub 33554432 8388608 60"
    );
    assert_eq!(value("bind 127.0.0.1 ::1\nbind 0.0.0.0", &[], "bind"), "0.0.0.0");
}

#[test]
fn cf_36_behind_an_include_save_points_no_longer_add_up() {
    let others = [("none", "port 7000"), ("one", "save 5 5"), ("two", "save 5 5\nsave 6 6")];
    for (text, expected) in [
        ("include one\nsave 10 1", "10 1"),
        ("save 10 1\ninclude one\nsave 20 1", "20 1"),
        ("save 10 1\ninclude one", "10 1 5 5"),
        ("save 10 1\ninclude none\nsave 20 1", "20 1"),
        ("include two\nsave 10 1\nsave 20 1", "20 1"),
        ("include none\nsave 10 1\ninclude one", "5 5"),
        ("save 10 1\ninclude none\nsave", ""),
        ("save \"\"\ninclude one", "5 5"),
        ("include one\nsave \"\"", ""),
    ] {
        assert_eq!(value_with(text, &others, "save"), expected, "{text}");
    }
}

#[test]
fn cf_37_the_command_line_comes_after_the_file() {
    assert_eq!(value("appendonly yes", &["--appendonly", "no"], "appendonly"), "no");
    assert_eq!(value("masterauth a", &["--masterauth", "b c"], "masterauth"), "b c");
    assert_eq!(value("masterauth a", &["--masterauth", "b\"c"], "masterauth"), "b\"c");
    assert_eq!(value("masterauth a", &["--masterauth b"], "masterauth"), "b");
    assert_eq!(value("save 10 1", &["--save", "30", "3"], "save"), "10 1 30 3");
    assert_eq!(value("save 10 1", &["--save", ""], "save"), "");
    assert_eq!(value("save 10 1", &["--save"], "save"), "");
    assert_eq!(value("save 10 1", &["--save", "--hz", "20"], "save"), "");
    assert_eq!(value("", &["--hz", "30", "--appendonly yes"], "hz"), "30");
    let missing = start("hz 20", &["--hz", "--appendonly", "yes"]);
    assert_eq!(missing, Err(LineError::WrongNumber), "an option without a value takes the next word");
    assert_eq!(start("", &["--MASTERAUTH=b"]), Err(LineError::Unknown));
}

/// A server reads lines as texts of C.
#[test]
fn a_line_ends_with_a_zero_byte() {
    for line in ["hz 20\0 5", "hz 20 \0", "hz 20\0\"", "hz \"20\"\0x"] {
        let words: Option<Vec<String>> =
            split(line).map(|all| all.into_iter().map(|word| word.text).collect());
        assert_eq!(words, Some(vec!["hz".to_owned(), "20".to_owned()]), "{line:?}");
    }
    assert_eq!(split("\0"), Some(Vec::new()));
}

#[test]
fn another_file_and_a_directive_without_a_field_are_handed_back() {
    let take = |line: &str| {
        let words = split(line).expect("it is balanced");
        ConfigReader::default().take(&words, &mut Settings::default())
    };
    assert_eq!(take("include /etc/a.conf"), Ok(LineMeaning::Include("/etc/a.conf".to_owned())));
    assert_eq!(take("Lua-Replicate-Commands yes"), Ok(LineMeaning::Obsolete("lua-replicate-commands")));
    assert_eq!(take("Lua-Time-Limit 5"), Ok(LineMeaning::Set("busy-reply-threshold")));
    assert_eq!(take("oom-score-adj-values 0 200 800"), Ok(LineMeaning::Set("oom-score-adj-values")));
    assert_eq!(take("slaveof 127.0.0.1 7000"), Ok(LineMeaning::ReplicaOf(true)));
    assert_eq!(take("PORT 7000"), Ok(LineMeaning::Set("port")));
    assert_eq!(take("replicaof NO one"), Ok(LineMeaning::ReplicaOf(false)));
    assert_eq!(take("loadmodule a.so"), Ok(LineMeaning::LoadModule));
    assert_eq!(take("search-timeout 5"), Ok(LineMeaning::ModuleSetting));
}

/// Each line with the releases that started with it.
#[test]
fn cf_43_each_release_takes_its_own_lines() {
    use crate::version::release::releases;
    for (line, takers) in [
        ("set-max-listpack-entries 128", releases!(Redis72 Valkey80)),
        ("server-cpulist 0-3", releases!(Redis74 Valkey80)),
        ("primaryauth x", Releases::VALKEY),
        ("dynamic-hz yes", Releases::ALL),
        ("dynamic-hz x", releases!(Valkey81)),
        ("io-threads 200", releases!(Valkey81)),
        ("maxmemory-samples 65", Releases::between(Release::Redis70, Release::Redis72)),
        ("maxmemory-policy allkeys-lrm", releases!(Redis86)),
        ("cluster-slot-stats-enabled cpu net", releases!(Redis86)),
        ("shutdown-on-sigterm safe failover", releases!(Valkey90)),
        ("hz \"1\"0", releases!(Valkey90)),
        ("rename-command HEXPIRE x", releases!(Redis74 Valkey90)),
        ("user a on\nuser a off", Releases::NONE),
    ] {
        for release in Releases::ALL.iter() {
            assert_eq!(start_as(release, line, &[]).is_ok(), takers.contains(release), "{release}: {line}");
        }
    }
}

#[test]
fn cf_44_renamings_apply_in_their_order() {
    let text = "rename-command GET x\nrename-command SET get\nrename-command X set\nrename-command KEYS \"\"";
    let renamed = start(text, &[]).expect("two commands swap their names").rename_command;
    for (name, usual) in
        [("get", Some("SET")), ("set", Some("GET")), ("x", None), ("keys", None), ("", Some(""))]
    {
        assert_eq!(renamed.usual_name(name.as_bytes()), usual.map(str::as_bytes), "{name}");
    }
    assert_eq!(renamed.present_name(b"get"), b"set");
    assert_eq!(renamed.present_name(b"keys"), b"");
    let endless = "rename-command get x\nrename-command x get\n".repeat(501);
    assert!(matches!(read(&endless), Err((1001, LineError::Refused(Reason::NotSimulated(_))))));
}

/// What CONFIG GET of a running 7.0.15 lists is known.
#[test]
fn cf_42_every_directive_of_redis_is_known() {
    let names: BTreeSet<&str> = include_str!("../../../tests/data/config-names-7.0.15.txt").lines().collect();
    for name in &names {
        assert!(Settings::directive(name).is_some(), "{name}");
    }
}

#[test]
fn lines_know_their_number_and_their_place() {
    let text = "# head\n\n  port 7000\r\n\thz 5";
    let found: Vec<_> = lines(text).map(|line| (line.number, line.start, line.text)).collect();
    assert_eq!(found, [(3, 10, "port 7000"), (4, 22, "hz 5")]);
    assert_eq!(&text[22..], "hz 5");
}

proptest! {
    /// An argument of a command line is never changed.
    #[test]
    fn an_argument_is_read_back_as_it_is(text in "\\PC{0,12}|[\"'\\\\ \n\t]{0,6}") {
        let line = crate::arguments::quoted(text.as_bytes());
        let read: Vec<String> = split(&line).expect("balanced").into_iter().map(|word| word.text).collect();
        prop_assert_eq!(read, [text]);
    }

    /// No text makes the reader panic, and places lie in the line.
    #[test]
    fn any_line_is_split_or_refused(text in "\\PC{0,30}|[\"'a \\x00\\\\]{0,9}") {
        for word in split(&text).unwrap_or_default() {
            prop_assert!(text.get(word.at).is_some());
        }
    }
}
