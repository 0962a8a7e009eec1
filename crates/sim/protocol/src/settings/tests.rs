//! Tests of CONFIG SET: units, ranges, errors (CF-1 …).

use std::collections::BTreeSet;

use super::*;
use proptest::prelude::*;

/// What CONFIG SET of a running 7.0.15 answered, word for word after `ERR `.
#[test]
fn errors_are_those_of_config_set() {
    let about = |name: &str, text: &str| {
        format!("CONFIG SET failed (possibly related to argument '{name}') - {text}")
    };
    for (name, value, text) in [
        ("cluster-node-timeout", "-1", "argument must be between 0 and 9223372036854775807 inclusive"),
        ("cluster-node-timeout", "05", "argument couldn't be parsed into an integer"),
        ("cluster-node-timeout", "+5", "argument couldn't be parsed into an integer"),
        ("cluster-node-timeout", "1k", "argument couldn't be parsed into an integer"),
        ("cluster-node-timeout", "9223372036854775808", "argument couldn't be parsed into an integer"),
        ("cluster-migration-barrier", "2147483648", "argument must be between 0 and 2147483647 inclusive"),
        ("cluster-slave-validity-factor", "x", "argument couldn't be parsed into an integer"),
        ("cluster-announce-port", "65536", "argument must be between 0 and 65535 inclusive"),
        ("cluster-require-full-coverage", "true", "argument must be 'yes' or 'no'"),
        ("repl-backlog-size", "k", "argument must be between 1 and 9223372036854775807 inclusive"),
        ("repl-backlog-size", "-1k", "argument must be a memory value"),
        ("repl-backlog-size", "1 k", "argument must be a memory value"),
        ("repl-backlog-size", "1t", "argument must be a memory value"),
        ("repl-timeout", "0", "argument must be between 1 and 2147483647 inclusive"),
        ("maxclients", "0", "argument must be between 1 and 4294967295 inclusive"),
        ("appendfsync", "yes", "argument(s) must be one of the following: everysec, always, no"),
        ("save", "3600  1", "Invalid save parameters"),
        ("save", "3600 1 60", "Invalid save parameters"),
        ("save", "0 1", "Invalid save parameters"),
        (
            "cluster-announce-hostname",
            "a_b",
            "Hostnames may only contain alphanumeric characters, hyphens or dots",
        ),
        ("cluster-announce-hostname", &"a".repeat(256), "Hostnames must be less than 256 characters"),
        ("lua-time-limit", "-1", "argument must be between 0 and 9223372036854775807 inclusive"),
        ("maxmemory-clients", "101%", "percentage argument must be less or equal to 100"),
        ("maxmemory-clients", "-1%", "argument must be a memory or percent value"),
        ("oom-score-adj-values", "1 2", "wrong number of arguments"),
        ("proc-title-template", "{x}", "template format is invalid or contains unknown variables"),
        ("latency-tracking-info-percentiles", "1  2", "Invalid latency-tracking-info-percentiles parameters"),
        (
            "shutdown-on-sigint",
            "save nosave",
            "shutdown options SAVE and NOSAVE can't be used simultaneously",
        ),
        ("port", "", "argument couldn't be parsed into an integer"),
    ] {
        let error = Settings::default().set(name, value).expect_err(value);
        assert_eq!(error.to_string(), about(name, text), "{value}");
    }
    for (pairs, text) in [
        (&[("cluster-enabled", "maybe")][..], about("cluster-enabled", "can't set immutable config")),
        (&[("dir", "/")], about("dir", "can't set protected config")),
        (&[("hz", "5"), ("HZ", "6")], about("HZ", "duplicate parameter")),
        (&[("HZ", "x")], about("hz", "argument couldn't be parsed into an integer")),
        (
            &[("hz", "x"), ("NoSuch", "x")],
            "Unknown option or number of arguments for CONFIG SET - 'NoSuch'".into(),
        ),
    ] {
        assert_eq!(
            Settings::default().change(pairs, Version::Redis70, false).expect_err("refused").to_string(),
            text
        );
    }
}

#[test]
fn cf_39_protected_directives_can_be_changed_where_that_is_allowed() {
    for (who, is_local, is_changed) in
        [("no", true, false), ("yes", false, true), ("local", true, true), ("local", false, false)]
    {
        let mut settings = Settings::default();
        settings.set("enable-protected-configs", who).expect("it is one of the words");
        settings
            .change(&[("enable-protected-configs", "yes")], Version::Redis70, true)
            .expect_err("not at run time");
        assert_eq!(
            settings.change(&[("dbfilename", "a.rdb")], Version::Redis70, is_local).is_ok(),
            is_changed,
            "{who}"
        );
        assert_eq!(settings.dbfilename == "a.rdb", is_changed, "{who}");
    }
}

#[test]
fn config_set_changes_all_or_nothing() {
    let mut settings = Settings::default();
    settings.change(&[("cluster-node-timeout", "6000"), ("hz", "x")], Version::Redis70, false).unwrap_err();
    assert_eq!(settings, Settings::default());
    settings
        .change(&[("cluster-node-timeout", "6000"), ("hz", "20")], Version::Redis70, false)
        .expect("both are legal");
    assert_eq!((settings.cluster_node_timeout, settings.hz), (6000, 20));
}

/// Values that a running 7.0.15 server accepted, with the result of its CONFIG GET.
#[test]
fn values_are_read_and_printed_as_by_config_set_and_get() {
    for (name, value, printed) in [
        ("cluster-link-sendbuf-limit", "1k", "1000"),
        ("cluster-link-sendbuf-limit", "1KB", "1024"),
        ("cluster-link-sendbuf-limit", "2mb", "2097152"),
        ("cluster-link-sendbuf-limit", "1g", "1000000000"),
        ("cluster-link-sendbuf-limit", "1b", "1"),
        ("maxmemory", "17592186044416m", "17592186044416000000"),
        ("cluster-link-sendbuf-limit", "18446744073709551616", "18446744073709551615"),
        ("maxmemory", "99999999999gb", &99_999_999_999_u64.wrapping_mul(1 << 30).to_string()),
        ("cluster-link-sendbuf-limit", "k", "0"),
        ("repl-backlog-size", "1", "16384"),
        ("maxmemory-clients", "10%", "10%"),
        ("maxmemory-clients", "1mb", "1048576"),
        ("oom-score-adj", "relative", "yes"),
        ("oom-score-adj-values", "+1 02 3", "1 2 3"),
        ("latency-tracking-info-percentiles", "50.0 1e1 99.99999999 .5", "50 10 100 0.5"),
        ("shutdown-on-sigint", "default now save", "save now"),
        ("hz", "0", "1"),
        ("hz", "1000", "500"),
        ("CLUSTER-NODE-TIMEOUT", "7000", "7000"),
        ("cluster-slave-no-failover", "YES", "yes"),
        ("cluster-preferred-endpoint-type", "HOSTNAME", "hostname"),
        ("appendfsync", "EVERYSEC", "everysec"),
        ("save", "60 007", "60 7"),
        ("save", "", ""),
        ("cluster-announce-ip", "::1", "::1"),
        ("cluster-announce-ip", "redis-1.example", "redis-1.example"),
        ("cluster-announce-hostname", "-a.b", "-a.b"),
    ] {
        let mut settings = Settings::default();
        settings.change(&[(name, value)], Version::Redis70, false).expect(value);
        assert_eq!(settings.get(name).as_deref(), Some(printed), "{name} {value}");
    }
}

#[test]
fn cf_19_only_config_set_lifts_the_size_of_a_backlog() {
    let mut settings = Settings::default();
    settings.set("repl-backlog-size", "1kb").expect("as in a file");
    assert_eq!(settings.get("repl-backlog-size").as_deref(), Some("1024"));
    settings.change(&[("hz", "20")], Version::Redis70, false).expect("another one");
    assert_eq!(settings.repl_backlog_size, 1024, "it is not looked at");
    settings.change(&[("repl-backlog-size", "2kb")], Version::Redis70, false).expect("a size");
    assert_eq!(settings.repl_backlog_size, SMALLEST_BACKLOG);
}

/// What CONFIG GET of a running 7.0.15 printed without a configuration file.
#[test]
fn cf_the_defaults_are_those_of_redis() {
    let settings = Settings::default();
    let redis = include_str!("../../tests/data/config-get-7.0.15.txt");
    for line in redis.lines() {
        let (name, value) = line.split_once('=').expect("name=value");
        assert_eq!(settings.get(name).as_deref(), Some(value), "{name}");
    }
    let covered: BTreeSet<&str> = redis.lines().filter_map(|line| line.split('=').next()).collect();
    // `dir` depends on where the server runs, CONFIG GET lacks the two lines of files, and the last one
    // came with a security update.
    let known = Settings::names().filter(|directive| directive.is_in(Version::Redis70));
    let missing: Vec<&str> =
        known.map(|directive| directive.name).filter(|name| !covered.contains(name)).collect();
    assert_eq!(missing, ["user", "rename-command", "dir", "lua-enable-deprecated-api"]);
}

/// The same of running Valkey 8.1.1 and 9.1.2; `#` marks what they do not know.
#[test]
fn dv_76_later_versions_have_more_directives_and_other_defaults() {
    for (version, printed) in [
        (Version::Valkey81, include_str!("../../tests/data/config-get-valkey-8.1.1.txt")),
        (Version::Valkey91, include_str!("../../tests/data/config-get-valkey-9.1.2.txt")),
    ] {
        let settings = Settings::of(version);
        for line in printed.lines() {
            let (name, value) = line.split_once('=').unwrap_or((line.trim_start_matches("# "), ""));
            let directive = Settings::directive(name).expect("it is in the table");
            assert_eq!(directive.is_in(version), !line.starts_with('#'), "{version}: {name}");
            let value = directive.is_in(version).then_some(value);
            let ours = settings.get(name).filter(|_| directive.is_in(version));
            assert_eq!(ours.as_deref(), value, "{version}: {name}");
        }
    }
}

#[test]
fn dv_76_a_changed_default_is_taken_over_by_an_upgrade_and_a_chosen_value_is_not() {
    let mut settings = Settings::default();
    settings.change_version(Version::Redis70, Version::Valkey81);
    assert_eq!(settings.repl_backlog_size, 10 << 20);
    settings.set("repl-backlog-size", "5mb").expect("a size");
    settings.change_version(Version::Valkey81, Version::Redis74);
    assert_eq!(settings.repl_backlog_size, 5 << 20);
}

#[test]
fn dv_26_only_versions_that_have_a_directive_let_it_be_changed() {
    let pairs = [("cluster-ping-interval", "300")];
    let mut settings = Settings { cluster_node_timeout: 4000, ..Settings::default() };
    assert_eq!(settings.ping_interval(), 2000);
    let error = settings.change(&pairs, Version::Redis70, false).expect_err("it came later");
    assert_eq!(error.reason, Reason::Unknown);
    settings.change(&pairs, Version::Redis74, false).expect("it is there");
    assert_eq!(settings.ping_interval(), 300);
}

#[test]
fn every_row_of_the_table_is_coherent() {
    let mut seen = BTreeSet::new();
    for directive in Settings::names() {
        for name in [Some(directive.name), directive.alias].into_iter().flatten() {
            assert!(seen.insert(name), "{name} stands twice");
            assert_eq!(Settings::directive(name).map(|found| found.name), Some(directive.name));
        }
        assert_eq!(directive.choices.is_empty(), directive.unit != Unit::Choice, "{}", directive.name);
        let is_number =
            matches!(directive.unit, Unit::Count | Unit::Seconds | Unit::Milliseconds | Unit::Bytes);
        assert_eq!(directive.range.is_some(), is_number, "{}", directive.name);
    }
}

#[test]
fn cf_28_a_file_name_is_not_a_path() {
    let mut settings = Settings::default();
    let reason = |result: Result<(), SettingError>| result.expect_err("refused").reason.to_string();
    assert_eq!(
        reason(settings.set("appendfilename", "a/b")),
        "appendfilename can't be a path, just a filename"
    );
    assert_eq!(reason(settings.set("appenddirname", "a/b")), "appenddirname can't be a path, just a dirname");
    assert_eq!(reason(settings.set("appenddirname", "")), "appenddirname can't be empty");
}

proptest! {
    /// What CONFIG GET prints, CONFIG SET takes and means the same.
    #[test]
    fn printing_and_reading_are_inverse(
        index in 0..Settings::names().count(),
        text in "[a-z0-9 .:-]{0,12}|[0-9]{1,20}|[0-9]{1,4}[kmg]b?|[0-9]{1,4} [0-9]{1,4}|yes|no",
    ) {
        let directive = Settings::names().nth(index).expect("a row");
        let mut settings = Settings::default();
        let before = settings.clone();
        match settings.set(directive.name, &text) {
            Err(_) => prop_assert_eq!(&settings, &before),
            Ok(()) => {
                let printed = settings.get(directive.name).expect("it exists");
                let mut again = Settings::default();
                again.set(directive.name, &printed).expect("what was printed");
                prop_assert_eq!(again, settings);
            }
        }
    }
}
