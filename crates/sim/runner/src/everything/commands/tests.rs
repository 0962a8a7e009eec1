//! Tests of the draws with a small invented table, and of sessions on the model.

use rcsim_engine::Streams;
use rcsim_observe::summary::Verdict;
use rcsim_protocol::{Reply, Version};
use rcsim_scenario::{Action, Entry, When};

use super::*;
use crate::Options;

fn parse(text: &str) -> Result<Scenario, rcsim_scenario::Diagnostics> {
    rcsim_scenario::parse(text, "test", &crate::vocabulary())
}

fn template() -> Scenario {
    parse(r#"{ "name": "x", "cluster": { "version": "redis-7.0" }, "nemesis": { "faults": "everything" } }"#)
        .expect("it is valid")
}

fn words(text: &str) -> Vec<Reply> {
    text.split_whitespace().map(Reply::bulk).collect()
}

/// The fields of a parameter, and its flags.
fn parameter(fields: &str, flags: &str) -> Reply {
    Reply::Array([words(fields), vec![Reply::bulk("flags"), Reply::Array(words(flags))]].concat())
}

/// A server with two commands that no real one has, and some that are dangerous.
fn table() -> CommandTable {
    let rotate = vec![
        parameter("name numkeys type integer", ""),
        parameter("name key type key", "multiple"),
        parameter("name twice type pure-token token TWICE", "optional"),
    ];
    table_of(vec![
        ("lrotate", "list", "write", rotate),
        ("wipe", "server", "admin", Vec::new()),
        ("flushall", "server", "write", Vec::new()),
        ("client|pause", "connection", "admin", Vec::new()),
        ("ping", "connection", "", Vec::new()),
        ("randomkey", "generic", "readonly", Vec::new()),
    ])
}

/// Each row has a command's name, group, flags and parameters.
fn table_of(rows: Vec<(&str, &str, &str, Vec<Reply>)>) -> CommandTable {
    let mut docs = Vec::new();
    let mut info = Vec::new();
    for (name, group, flags, parameters) in rows {
        let fields = [words(&format!("group {group} arguments")), vec![Reply::Array(parameters)]].concat();
        docs.extend([Reply::bulk(name), Reply::Array(fields)]);
        info.push(Reply::Array(vec![Reply::bulk(name), Reply::Integer(-1), Reply::Array(words(flags))]));
    }
    CommandTable::read(&Reply::Array(docs), &Reply::Array(info)).expect("it has commands")
}

fn release() -> Release {
    Release::of(template().cluster.version)
}

fn drawn(seed: u64) -> Scenario {
    let [mut choices, mut own] = ["everything", "commands"].map(|name| Streams::new(seed).stream(name, &[]));
    draw_with_commands(&template(), &mut choices, release(), &table(), &mut own)
}

/// The plan of a seed for a release, which may lie between two simulated versions.
fn drawn_for(release: Release, seed: u64) -> Scenario {
    drawn_from(&table(), release, seed)
}

fn drawn_from(table: &CommandTable, release: Release, seed: u64) -> Scenario {
    let mut template = template();
    let (major, minor) = release.series();
    template.cluster.set_version(Version::of_server(release.vendor(), &format!("{major}.{minor}.0")));
    let [mut choices, mut own] = ["everything", "commands"].map(|name| Streams::new(seed).stream(name, &[]));
    draw_with_commands(&template, &mut choices, release, table, &mut own)
}

fn lines(scenario: &Scenario) -> Vec<String> {
    scenario
        .timeline
        .iter()
        .filter_map(|entry| entry.action.session())
        .flat_map(|it| it.lines.clone())
        .collect()
}

#[test]
fn an_unknown_command_is_drawn_from_its_grammar_and_dangerous_ones_are_not() {
    let mut with_option = 0;
    let mut flushes = 0;
    for scenario in (1..=40).map(drawn) {
        let is_late = |entry: &Entry| matches!(entry.when, When::At(time) | When::On { after: time, .. } if time > scenario.until);
        assert!(!scenario.timeline.iter().any(is_late), "a file must not have such an entry");
        for line in lines(&scenario) {
            let words = Vec::from_iter(line.split(' '));
            assert_ne!(words[0], "WIPE");
            if words[0].starts_with("FLUSH") {
                assert_eq!(scenario.clients, [], "it would delete their keys");
                flushes += 1;
            } else if words[0] == "LROTATE" {
                let keys = words.iter().filter(|word| word.starts_with('{')).count();
                assert_eq!(words[1], keys.to_string(), "{line}");
                with_option += usize::from(line.ends_with(" TWICE"));
            }
        }
    }
    assert!(with_option > 0 && flushes > 0, "{with_option} {flushes}");
}

#[test]
fn commands_are_added_to_a_drawn_plan_and_survive_a_file() {
    let is_mixed = |(_, scenario): &(u64, Scenario)| scenario.name.ends_with("with random commands");
    let (seed, scenario) =
        (1..40).map(|seed| (seed, drawn(seed))).find(is_mixed).expect("some seed has them");
    let mut choices = Streams::new(seed).stream("everything", &[]);
    let (_, plain) = crate::everything::draw_in_theme(&template(), None, Some(release()), &mut choices);
    assert!(scenario.timeline.starts_with(&plain.timeline));
    assert!(lines(&scenario).len() > 300);
    assert_eq!(parse(&scenario.to_json()).map(|read| read.timeline), Ok(scenario.timeline));
}

#[test]
fn a_plan_with_an_atomic_migration_of_valkey_has_one_database() {
    let text =
        r#"{ "name": "x", "cluster": { "version": "valkey-9.1" }, "nemesis": { "faults": "everything" } }"#;
    let template = parse(text).expect("it is valid");
    let release = Release::of(template.cluster.version);
    let mut seen = [false; 2];
    for seed in 1..=60 {
        let [mut choices, mut own] =
            ["everything", "commands"].map(|name| Streams::new(seed).stream(name, &[]));
        let scenario = draw_with_commands(&template, &mut choices, release, &table(), &mut own);
        let selects = lines(&scenario).iter().any(|line| line == "SELECT 1");
        let migrates = migrates_slots(&scenario);
        assert!(!(selects && migrates), "seed {seed}");
        seen = [seen[0] || selects, seen[1] || migrates];
    }
    assert_eq!(seen, [true; 2]);
}

#[test]
fn a_plan_with_a_second_database_restarts_nodes_only_if_they_have_an_aof() {
    let mut with_restart = false;
    let mut without_aof = false;
    for seed in 1..=40 {
        let scenario = drawn_for(Release::Valkey91, seed);
        let has = |name: &str, value: &str| {
            scenario.cluster.settings.contains(&(name.to_owned(), value.to_owned()))
        };
        if has("cluster-databases", "2") {
            let restarts = traffic::has_restart(&scenario);
            let has_aof = has("appendonly", "yes");
            assert!(has_aof || !restarts, "seed {seed}");
            with_restart |= restarts;
            without_aof |= !has_aof;
        }
    }
    assert!(with_restart && without_aof, "{with_restart} {without_aof}");
}

#[test]
fn randomkey_and_pauses_have_a_connection_without_transactions() {
    let commands = ["RANDOMKEY", "CLIENT PAUSE"];
    let mut seen = [false; 2];
    for entry in (1..=40).flat_map(|seed| drawn_for(Release::Redis74, seed).timeline) {
        let Some(session) = entry.action.session() else { continue };
        for line in &session.lines {
            let index = commands.iter().position(|command| *command == line.as_str());
            assert_eq!(index.is_some(), session.name == "random-plain", "{session:?}");
            if let Some(index) = index {
                seen[index] = true;
            }
        }
    }
    assert_eq!(seen, [true; 2]);
}

#[test]
fn randomkey_is_left_out_only_in_the_releases_that_it_can_hang() {
    for (release, expected) in [
        (Release::Redis70, false),
        (Release::Redis72, true),
        (Release::Valkey80, false),
        (Release::Valkey81, true),
    ] {
        let mut sent = (1..=20).flat_map(|seed| lines(&drawn_for(release, seed)));
        assert_eq!(sent.any(|line| line.contains("RANDOMKEY")), expected, "{release}");
    }
}

#[test]
fn a_burst_at_a_start_comes_after_the_first_cron_run() {
    let mut bursts = 0;
    for entry in (1..=20).flat_map(|seed| drawn(seed).timeline) {
        let When::On { event, after, .. } = &entry.when else { continue };
        if event == "started" && entry.id.ends_with("random-commands") {
            assert!(after.as_millis() >= 2, "{}", entry.id);
            bursts += 1;
        }
    }
    assert!(bursts > 0);
}

#[test]
fn a_flush_is_always_asynchronous_only_since_redis_7_4() {
    for (version, expected) in
        [("redis-7.0", "FLUSHALL"), ("redis-7.4", "FLUSHALL ASYNC"), ("valkey-9.1", "FLUSHALL")]
    {
        let text =
            r#"{ "name": "x", "cluster": { "version": "VERSION" }, "nemesis": { "faults": "everything" } }"#;
        let template = parse(&text.replace("VERSION", version)).expect("it is valid");
        let release = Release::of(template.cluster.version);
        let flush = (1..=200).find_map(|seed| {
            let [mut choices, mut own] =
                ["everything", "commands"].map(|name| Streams::new(seed).stream(name, &[]));
            let scenario = draw_with_commands(&template, &mut choices, release, &table(), &mut own);
            lines(&scenario).into_iter().find(|line| line.starts_with("FLUSH"))
        });
        assert_eq!(
            flush.map(|line| line.replace("FLUSHDB", "FLUSHALL")).as_deref(),
            Some(expected),
            "{version}"
        );
    }
}

#[test]
fn flushall_is_drawn_only_if_no_node_can_load_its_snapshot() {
    let mut kept = 0;
    let mut replaced = 0;
    for scenario in (1..=200).map(drawn) {
        let lines = lines(&scenario);
        if lines.iter().any(|line| line == "FLUSHALL") {
            assert!(!traffic::may_have_save_points(&scenario) || !traffic::has_restart(&scenario));
            kept += 1;
        }
        // The table has no FLUSHDB.
        replaced += usize::from(lines.iter().any(|line| line == "FLUSHDB"));
    }
    assert!(kept > 0 && replaced > 0, "{kept} kept, {replaced} replaced");
}

#[test]
fn two_clients_sometimes_wait_for_their_own_writes_at_once() {
    let table = table_of(vec![("wait", "generic", "", Vec::new()), ("ping", "connection", "", Vec::new())]);
    let has_twins = |seed: u64| {
        let [mut choices, mut own] =
            ["everything", "commands"].map(|name| Streams::new(seed).stream(name, &[]));
        let sent = lines(&draw_with_commands(&template(), &mut choices, release(), &table, &mut own));
        sent.windows(6).any(|it| it[0].starts_with("DEL ") && it[2] == "WAIT" && it[..3] == it[3..])
    };
    assert!((1..=40).any(has_twins));
}

#[test]
fn a_replica_gets_a_slow_script_while_it_loads() {
    let is_nested = |entry: &Entry| {
        let Action::Command { argv, .. } = &entry.action else { return false };
        matches!(entry.when, When::Following { .. })
            && argv.contains(&Argument::from_text("for round = 1, 8000000 do end"))
    };
    assert!((1..=300).any(|seed| drawn(seed).timeline.iter().any(is_nested)));
}

fn is_left_out(words: &[String], release: Release) -> bool {
    is_left_out_of(&template(), words, release)
}

fn is_left_out_of(template: &Scenario, words: &[String], release: Release) -> bool {
    let mut choices = Streams::new(1).stream("everything", &[]);
    let dice = &mut Dice::new(&mut choices);
    let (setup, _) = crate::everything::Setup::draw(template, None, Some(release), dice);
    Menu::draw(&table(), &setup, dice).leaves_out(words)
}

#[test]
fn including_a_bug_lifts_only_its_own_rule() {
    let lines = ["BITFIELD k OVERFLOW FAIL INCRBY u8 0 -1", "PFMERGE a"];
    let lines = lines.map(|line| Vec::from_iter(line.split(' ').map(str::to_owned)));
    for (name, expected) in
        [("silent-bitfield", [false, true]), ("unrouted-pfmerge", [true, false]), ("all", [false; 2])]
    {
        let mut template = template();
        template.include_bug(name);
        assert_eq!(
            lines.each_ref().map(|words| is_left_out_of(&template, words, release())),
            expected,
            "{name}"
        );
    }
}

#[test]
fn pfmerge_is_drawn_only_with_a_source() {
    let damages = |line: &str| is_left_out(&Vec::from_iter(line.split(' ').map(str::to_owned)), release());
    assert_eq!(["PFMERGE a", "PFMERGE a b", "PFCOUNT a"].map(damages), [true, false, false]);
}

#[test]
fn a_stream_is_not_trimmed_approximately_by_id_if_single_entries_would_go() {
    for (line, expected) in [
        ("XTRIM s MINID ~ 4 ACKED", true),
        ("XADD s DELREF MINID ~ 4 * a 1", true),
        ("XTRIM s MINID ~ 4 KEEPREF", false),
        ("XTRIM s MINID = 4 ACKED", false),
        ("XTRIM s MAXLEN ~ 4 DELREF", false),
    ] {
        let words = Vec::from_iter(line.split(' ').map(str::to_owned));
        assert_eq!(is_left_out(&words, Release::Redis88), expected, "{line}");
    }
}

#[test]
fn a_group_gets_no_read_counter_that_would_overflow() {
    for (count, expected) in [(i64::MAX, true), (1 << 53, false)] {
        let words =
            Vec::from_iter(format!("XGROUP SETID s g 1 ENTRIESREAD {count}").split(' ').map(str::to_owned));
        assert_eq!(is_left_out(&words, Release::Redis74), expected, "{count}");
    }
}

#[test]
fn a_range_is_written_only_if_all_nodes_find_the_same_members() {
    for (line, expected) in [
        ("ZREMRANGEBYLEX a (m3 +", true),
        ("ZREMRANGEBYLEX a [2 [m1", true),
        ("ZREMRANGEBYLEX a - (m3", false),
        ("ZRANGEBYLEX a (m3 + LIMIT -1 3", false),
        ("ZRANGESTORE a b (1 + BYLEX REV", true),
        ("ZRANGESTORE a b - (3 BYLEX", false),
        ("ZRANGESTORE a b (1 2 BYSCORE", false),
        ("ZRANGESTORE a b 0 2 BYSCORE LIMIT -1 3", true),
        ("ZRANGESTORE a b 0 2 BYSCORE LIMIT 1 -3", false),
    ] {
        let words = Vec::from_iter(line.split(' ').map(str::to_owned));
        assert_eq!(is_left_out(&words, Release::Valkey91), expected, "{line}");
    }
}

#[test]
fn a_sort_is_stored_only_if_all_nodes_break_its_ties_alike() {
    for (line, expected) in [
        ("SORT a BY w* ALPHA STORE b", true),
        ("SORT a BY h*->1 LIMIT 1 3 DESC ALPHA STORE a", true),
        ("SORT a BY w* ALPHA", false),
        ("SORT a BY w* STORE b", false),
        ("SORT a BY nosort GET w* ALPHA STORE b", false),
        ("SORT a GET w* ALPHA STORE b", false),
    ] {
        let words = Vec::from_iter(line.split(' ').map(str::to_owned));
        assert_eq!(is_left_out(&words, release()), expected, "{line}");
    }
}

#[test]
#[ignore = "slow"]
fn a_plan_that_reloads_an_aof_of_commands_never_deletes_pending_entries() {
    let table = table_of(vec![
        ("xtrim", "stream", "write", Vec::new()),
        ("xreadgroup", "stream", "write", Vec::new()),
        ("ping", "connection", "", Vec::new()),
    ]);
    let setting = ("aof-use-rdb-preamble".to_owned(), "no".to_owned());
    let mut some_have_one = false;
    let mut others_have_both = false;
    for seed in 1..=500 {
        let [mut choices, mut own] =
            ["everything", "commands"].map(|name| Streams::new(seed).stream(name, &[]));
        let scenario = draw_with_commands(&template(), &mut choices, release(), &table, &mut own);
        let sent = lines(&scenario);
        let has = |command: &str| sent.iter().any(|line| line.contains(command));
        let trims = has("XTRIM");
        let reads = has("XREADGROUP");
        if has("DEBUG LOADAOF") && scenario.cluster.settings.contains(&setting) {
            assert!(!(trims && reads), "seed {seed}");
            some_have_one |= trims || reads;
        } else {
            others_have_both |= trims && reads;
        }
        if seed >= 100 && some_have_one && others_have_both {
            return;
        }
    }
    panic!("too few plans have streams: {some_have_one} {others_have_both}");
}

#[test]
fn a_negative_offset_is_left_out_only_in_the_releases_that_may_count_it_from_the_end() {
    let words = Vec::from_iter("ZRANGESTORE a b 0 2 BYSCORE LIMIT -1 3".split(' ').map(str::to_owned));
    let releases = rcsim_protocol::settings::Releases::ALL.iter();
    let drawn = Vec::from_iter(releases.filter(|release| !is_left_out(&words, *release)));
    assert_eq!(
        drawn,
        [
            Release::Redis70,
            Release::Redis72,
            Release::Redis86,
            Release::Redis88,
            Release::Redis810,
            Release::Redis812
        ]
    );
}

#[test]
#[ignore = "slow"]
fn hdel_gets_a_single_field_only_on_valkey_9_without_active_expiry() {
    let parameters =
        vec![parameter("name key type key", ""), parameter("name field type string", "multiple")];
    let table = table_of(vec![("hdel", "hash", "write", parameters), ("ping", "connection", "", Vec::new())]);
    // Whether some plan with or without active expiry deletes several fields at once.
    let has_several = |release: Release, keeps_expired: bool| {
        (1..=300).any(|seed| {
            let sent = lines(&drawn_from(&table, release, seed));
            sent.iter().any(|line| line == "DEBUG SET-ACTIVE-EXPIRE 0") == keeps_expired
                && sent.iter().any(|line| line.starts_with("HDEL ") && line.split(' ').count() > 3)
        })
    };
    assert!(!has_several(Release::Valkey91, true));
    assert!(has_several(Release::Valkey91, false));
    assert!(has_several(Release::Redis88, true));
}

#[test]
fn fields_get_ttls_only_if_the_server_has_them_and_then_valkey_9_deletes_one_at_a_time() {
    let plans = |name: &str| {
        let fields =
            || vec![parameter("name key type key", ""), parameter("name field type string", "multiple")];
        let rows = vec![("hdel", "hash", "write", fields()), (name, "hash", "write", fields())];
        let table = table_of([rows, vec![("ping", "connection", "", Vec::new())]].concat());
        let sent = (1..=60).map(|seed| lines(&drawn_from(&table, Release::Valkey91, seed)));
        Vec::from_iter(sent.filter(|sent| sent.iter().any(|line| line.contains(r#"call("HPEXPIRE""#))))
    };
    assert!(plans("hget").is_empty());
    let sent = plans("hpexpire").concat();
    let words = sent.iter().filter(|line| line.starts_with("HDEL ")).map(|line| line.split(' ').count());
    assert_eq!(words.max(), Some(3));
}

#[test]
fn with_many_field_ttls_redis_gets_no_hpersist_valkey_no_copy_and_redis_8_0_no_hincrbyfloat() {
    let rows =
        ["hpersist", "hpexpire", "copy", "hincrbyfloat"].map(|name| (name, "hash", "write", Vec::new()));
    let table = table_of([rows.to_vec(), vec![("ping", "connection", "", Vec::new())]].concat());
    for (release, expected) in [
        (Release::Redis80, [false, true, false]),
        (Release::Redis88, [false, true, true]),
        (Release::Valkey91, [true, false, true]),
    ] {
        let (with_ttls, others): (Vec<_>, Vec<_>) = (1..=60)
            .map(|seed| lines(&drawn_from(&table, release, seed)))
            .partition(|sent| sent.iter().any(|line| line.contains(r#"call("HPEXPIRE""#)));
        let sends = |plans: &[Vec<String>]| {
            ["HPERSIST", "COPY", "HINCRBYFLOAT"].map(|name| plans.iter().flatten().any(|it| it == name))
        };
        assert_eq!([sends(&with_ttls), sends(&others)], [expected, [true; 3]]);
    }
}

#[test]
fn a_reply_without_commands_is_no_table() {
    assert!(CommandTable::read(&Reply::err("unknown subcommand"), &Reply::Null).is_none());
}

#[test]
fn a_session_keeps_its_connection_until_it_is_closed() {
    let text = r#"{ "name": "x", "cluster": { "masters": 1, "replicas": 0 }, "until": "1s", "timeline": [
        { "at": "100ms", "command": { "node": "n1", "argv": ["session:a", "MULTI", "SET k 'a b'"] } },
        { "at": "200ms", "command": { "node": "n1", "argv": ["EXISTS", "k"] }, "reply": "0" },
        { "at": "300ms", "command": { "node": "n1", "argv": ["session:a", "EXEC", "BLPOP l 0"] } },
        { "at": "400ms", "command": { "node": "n1", "argv": ["GET", "k"] }, "reply": "a b" },
        { "at": "500ms", "command": { "node": "n1", "argv": ["INFO"] }, "reply": { "contains": "\nblocked_clients:1" } },
        { "at": "600ms", "command": { "node": "n1", "argv": ["session:a"] } },
        { "at": "700ms", "command": { "node": "n1", "argv": ["INFO"] }, "reply": { "contains": "\nblocked_clients:0" } }
    ] }"#;
    let summary = crate::run(&parse(text).expect("it is valid"), &Options::seeded(1));
    assert_eq!(summary.verdict, Verdict::Passed, "{:?}", summary.findings);
    for wrong in
        [text.replace("'a b'", "'a b"), text.replace(r#""BLPOP l 0"] }"#, r#""BLPOP l 0"] }, "reply": "1""#)]
    {
        assert!(parse(&wrong).is_err(), "{wrong}");
    }
}
