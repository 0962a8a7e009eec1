//! Tests of the redis.conf of a service: the release of its image, includes and limits.

use std::collections::BTreeMap;

use rcsim_protocol::Settings;
use rcsim_protocol::settings::{BUS_PROTECTION, Releases};
use rcsim_scenario::{Vocabulary, parse};

use crate::compose::{Imported, Surroundings, import_compose};

/// The files of a folder, by their names.
struct Folder(BTreeMap<String, String>);

impl Surroundings for Folder {
    fn read(&self, path: &str) -> Result<String, String> {
        self.0
            .get(path.trim_start_matches("./conf/"))
            .cloned()
            .ok_or_else(|| "there is no such file".to_owned())
    }

    fn variable(&self, _: &str) -> Option<String> {
        None
    }
}

/// The import of one node with this redis.conf and these files beside it, or the errors.
fn import_with(image: &str, config: &str, others: &[(String, String)]) -> Result<Imported, String> {
    let text = format!(
        "services:\n  a:\n    image: {image}\n    volumes: ['./conf:/conf']\n    \
         command: redis-server /conf/redis.conf --cluster-enabled yes --protected-mode no\n"
    );
    let mut files: BTreeMap<String, String> = others.iter().cloned().collect();
    files.insert("redis.conf".to_owned(), config.to_owned());
    let (imported, diagnostics) = import_compose(&text, "compose.yml", &Folder(files));
    let imported = imported.ok_or_else(|| diagnostics.to_string())?;
    let read = parse(&imported.scenario.to_json(), "x.json", &Vocabulary::default());
    assert_eq!(read.as_ref(), Ok(&imported.scenario), "{image}");
    Ok(imported)
}

fn settings(image: &str, config: &str) -> Vec<String> {
    let imported = import_with(image, config, &[]).unwrap_or_else(|errors| panic!("{errors}"));
    imported.scenario.cluster.settings.iter().map(|(name, value)| format!("{name} {value}")).collect()
}

fn errors(image: &str, config: &str) -> String {
    import_with(image, config, &[]).expect_err(config)
}

/// The comparison with real servers shows that these are the lines of their CONFIG GET.
#[test]
fn cf_43_every_setting_of_a_release_is_taken_from_its_image() {
    for release in Releases::ALL.iter() {
        let (major, minor) = release.series();
        let image = format!("{:?}:{major}.{minor}", release.family()).to_lowercase();
        let own = Settings::names().filter_map(|directive| directive.in_release(release));
        let line = |name: &str, value: &str| format!("{name} \"{value}\"\n");
        let config: String = own
            .filter(|directive| !directive.is_only_in_files() && directive.name != "replicaof")
            .flat_map(|it| [Some(it.name), it.alias].map(|name| name.map(|name| line(name, it.default))))
            .flatten()
            .collect();
        let config = config.replace(&line(BUS_PROTECTION, "yes"), &line(BUS_PROTECTION, "no"));
        assert_eq!(settings(&image, &config), [""; 0], "{image}: all values are defaults");
    }
}

#[test]
fn a_value_is_kept_if_it_is_not_the_default_of_the_version() {
    assert_eq!(settings("valkey/valkey:9.1", "repl-backlog-size 1mb"), ["repl-backlog-size 1048576"]);
    assert_eq!(settings("valkey/valkey:8", "primaryauth x\ndynamic-hz no"), ["masterauth x"]);
    assert_eq!(
        settings("redis:7.4", "rename-command FLUSHALL \"\"\nrename-command CONFIG 'a b'"),
        ["rename-command FLUSHALL \"\" CONFIG \"a b\""]
    );
}

#[test]
fn only_the_simulated_release_is_said_not_to_start() {
    for (image, said) in [
        ("redis:7.0.15-alpine", "Redis does not start with"),
        ("redis:7", "Redis does not start with"),
        ("valkey/valkey:9.0.3", "Valkey does not start with"),
        ("redis:8.0.2", "Redis does not start with"),
        ("redis:6.2", "rcsim does not know whether redis:6.2 starts with"),
        ("example/cache:7.0", "rcsim does not know whether example/cache:7.0 starts with"),
    ] {
        let errors = errors(image, "no-such-thing 1");
        assert!(errors.contains(&format!("{said} \"no-such-thing 1\"")), "{errors}");
    }
    for image in ["redis:8.0", "redis:8.2", "redis:8.8", "valkey/valkey:9.0", "valkey/valkey:9"] {
        let imported = import_with(image, "no-such-thing 1", &[]).expect("a later release may have it");
        assert!(format!("{imported:?}").contains("is assumed to have the setting"), "{image}");
    }
    let errors = errors("redis:7.0", "locale-collate C");
    assert!(errors.contains("exists in Redis 7.2 and later, Valkey 8.0 and later"), "{errors}");
    let doubted = import_with("redis:8.2", "lookahead 8", &[]).expect("8.6 has it").notes;
    assert!(doubted.iter().any(|note| note.contains("does not know whether redis:8.2 has")), "{doubted:?}");
}

#[test]
fn what_is_not_simulated_is_not_blamed_on_the_server() {
    for (image, line) in [("redis:7.4", "a.b 1"), ("redis:7.4", "dbfilename \"\"")] {
        let errors = errors(image, line);
        assert!(errors.contains("cannot be simulated") && !errors.contains("does not start"), "{errors}");
    }
    assert!(settings("redis:8.8", "search-timeout 5").is_empty(), "the image loads the module");
    assert!(settings("redis:7.4", "replicaof a 1\nreplicaof no one").is_empty());
    assert!(errors("redis:7.4", "replicaof a 1").contains("not allowed in cluster mode"));
}

#[test]
fn files_are_read_as_the_server_reads_them() {
    assert_eq!(settings("redis:7.4", "# a\r\nhz 20\r\n\r\n"), ["hz 20"]);
    assert!(errors("redis:7.4", "\u{feff}# a\nhz 20").contains("byte order mark"));
    assert!(errors("redis:7.4", "hz 20\rtimeout 5\r").contains("carriage return"));
    assert!(settings("redis:7.4", "include /etc/conf.d/*.conf").is_empty(), "nothing is mounted there");
    assert!(errors("redis:7.4", "include /conf/*.inc").contains("patterns of files are not read"));
    let other = [("b.conf".to_owned(), "hz 30".to_owned())];
    let imported = import_with("redis:7.4", "dir /conf\ninclude b.conf", &other).expect("dir counts at once");
    assert_eq!(imported.scenario.cluster.settings, [("hz".to_owned(), "30".to_owned())]);
}

#[test]
fn includes_and_size_are_limited() {
    let chain = |length: usize, times: usize| {
        let link = |index| (format!("{index}"), format!("include /conf/{}\n", index + 1).repeat(times));
        let files: Vec<_> = (0..length).map(link).chain([(length.to_string(), String::new())]).collect();
        import_with("redis:7.4", "include /conf/0", &files).map(drop)
    };
    assert_eq!(chain(15, 1), Ok(()));
    assert!(chain(16, 1).is_err_and(|errors| errors.contains("nested more than 16 deep")));
    assert!(chain(12, 10).is_err_and(|errors| errors.contains("at most 1000 configuration files")));
    assert!(errors("redis:7.4", &"include /conf/redis.conf\n".repeat(9)).contains("includes itself"));
    assert!(errors("redis:7.4", &"# comment\n".repeat(500_000)).contains("at most 4 MiB"));
    assert_eq!(errors("redis:7.4", &"hz x\n".repeat(5000)).matches("does not start").count(), 100);
}

#[test]
fn a_scenario_has_the_settings_of_its_version() {
    let read = |version: &str, settings: &str| {
        let text =
            format!(r#"{{"name": "x", "cluster": {{"version": "{version}", "settings": {{{settings}}}}}}}"#);
        parse(&text, "x.json", &Vocabulary::default()).map(drop).map_err(|errors| errors.to_string())
    };
    assert_eq!(read("valkey-9.1", r#""primaryauth": "x", "io-threads-do-reads": "yes""#), Ok(()));
    assert_eq!(read("redis-8", r#""array-slice-size": 512"#), Ok(()), "it stands for 8.8, too");
    for (version, settings, said) in [
        ("redis-8", r#""primaryauth": "x""#, "it exists in Valkey 8.0 and later"),
        ("valkey-9.1", r#""maxmemory-samples": 65"#, "between 1 and 64"),
        ("redis-7.0", r#""rename-command": "HEXPIRE x""#, "No such command"),
    ] {
        let errors = read(version, settings).expect_err(settings);
        assert!(errors.contains(said), "{errors}");
    }
}

#[test]
fn only_a_release_that_was_measured_is_said_to_refuse_an_unknown_setting() {
    let line = "cluster-bus-port-protected-mode no";
    for image in ["redis:8.6.7", "redis:8.8", "valkey/valkey:9.2.3"] {
        let imported = import_with(image, line, &[]).unwrap_or_else(|errors| panic!("{errors}"));
        assert!(imported.notes.iter().any(|note| note.contains("is assumed to have the setting")), "{image}");
        assert!(
            errors(image, "cluster-node-timout 5000").contains("cluster-node-timout"),
            "a slip stays an error"
        );
    }
    assert!(errors("redis:8.6.2", line).contains("Redis does not start"));
}

#[test]
fn an_image_of_a_later_release_keeps_its_name() {
    let versions = |image| import_with(image, "", &[]).expect("it is valid").scenario.versions_in_words();
    assert_eq!(versions("valkey/valkey:9.3.2"), "valkey-9.3.2 (on the model valkey-9.2)");
    assert_eq!(versions("valkey/valkey:9.1.0"), "valkey-9.1");
    assert_eq!(versions("valkey/valkey:9.1"), "valkey-9.1.5 (on the model valkey-9.1)");
}

#[test]
fn dv_55_the_images_of_today_start_only_if_their_bus_is_opened() {
    for image in ["redis:8.12", "redis", "redis:8", "redis:alpine"] {
        assert!(errors(image, "").contains(&format!("set {BUS_PROTECTION} no")), "{image}");
        let conditions =
            import_with(image, &format!("{BUS_PROTECTION} no"), &[]).expect("it starts").conditions;
        let says_which = conditions.iter().any(|it| it.contains("redis-8.12, the newest release"));
        assert_eq!(says_which, image != "redis:8.12", "{image}: {conditions:?}");
    }
    assert!(import_with("redis:8.10", "", &[]).is_ok());
}

#[test]
fn a_restart_policy_reaches_a_server_that_ends_its_container() {
    use rcsim_scenario::RestartPolicy::{Always, No, OnFailure};
    let server = "redis-server --cluster-enabled yes";
    for (keys, command, expected) in [
        ("restart: always", server.to_owned(), (Always, None)),
        ("restart: unless-stopped", format!("sh -c 'echo hello && {server}'"), (Always, None)),
        ("restart: on-failure:3", server.to_owned(), (OnFailure, Some(3))),
        ("deploy: { restart_policy: { condition: on-failure } }", server.to_owned(), (OnFailure, None)),
        ("restart: \"no\"", server.to_owned(), (No, None)),
        ("restart: always", format!("sh -c '{server} & sleep infinity'"), (No, None)),
    ] {
        let text = format!("services:\n  a:\n    image: redis:7.4\n    {keys}\n    command: {command}\n");
        let (imported, errors) = import_compose(&text, "compose.yml", &Folder(BTreeMap::new()));
        let imported = imported.unwrap_or_else(|| panic!("{errors}"));
        let node = &imported.scenario.cluster.nodes[0];
        assert_eq!((node.restart_policy, node.most_restarts), expected, "{text}");
        let is_noted = imported.notes.iter().any(|note| note.contains("restart policy"));
        assert_eq!(is_noted, command.contains("sleep"), "{text}");
    }
}
