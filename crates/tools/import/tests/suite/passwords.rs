//! Tests that an import replaces passwords wherever they stand, and nothing else.

use super::compose_model::Folder;
use crate::compose::{ComposeProject, Imported};

/// Scripts that use the password `@@`. It is also in `$PW` and in `/run/secrets/pw`.
const SCRIPTS: [&str; 14] = [
    "redis-cli -h a -a @@ PING",
    "redis-cli -h a --pass '@@' PING",
    "REDISCLI_AUTH=@@ redis-cli -h a PING",
    "redis-cli -u redis://default:@@@a:6379/1 PING",
    "redis-cli -h a AUTH default @@",
    "redis-cli -h a HELLO 3 AUTH default @@ SETNAME redis",
    "echo 'AUTH @@' | redis-cli -h a",
    "printf @@ | redis-cli -h a -x AUTH",
    "redis-cli -h a MIGRATE a 6379 '' 1 1 AUTH2 default @@ KEYS redis",
    "redis-cli -h a CONFIG SET hz 1 masterauth @@",
    "redis-cli -h a ACL SETUSER redis on '>@@'",
    "ask() { redis-cli -h a -a \"$1\" GET \"$2\"; }; ask @@ redis",
    "if [ -n \"$NEVER\" ]; then redis-cli -h a -a @@ PING; fi",
    "redis-cli -h a -a \"$PW\" PING; redis-cli -h a -a \"$(cat /run/secrets/pw)\" PING",
];

/// A node with the password, and a job with a script.
fn import(script: &str, password: &str, project: &ComposeProject) -> Result<Imported, String> {
    let main = "
services:
  a: {image: 'redis:7.0', command: [redis-server, --cluster-enabled, 'yes', --requirepass, $PW, --masterauth, $PW]}
  job: {image: 'redis:7.0', command: sh /job.sh, volumes: ['./job.sh:/job.sh'], environment: [PW], secrets: [pw]}
secrets: {pw: {environment: PW}}";
    let script = format!("sleep 1\n{}\nredis-cli -h a -n 1 GET redis\n", script.replace("@@", password));
    Folder(&[("compose.yaml", main), ("job.sh", &script), ("$PW", password)]).import(project)
}

fn shown(imported: Result<Imported, String>) -> String {
    let imported = imported.unwrap_or_else(|said| panic!("{said}"));
    format!("{}{:?}", imported.scenario.to_json(), imported.creation)
}

#[test]
fn the_scenario_is_that_of_a_project_whose_password_is_the_placeholder() {
    for script in SCRIPTS {
        let expected = shown(import(script, "password-1", &ComposeProject::default().with_real_passwords()));
        for password in ["Marker7f3a", "redis", "1", "a", "password", "sleep"] {
            assert_eq!(
                shown(import(script, password, &ComposeProject::default())),
                expected,
                "{password} in {script}"
            );
        }
    }
}

#[test]
fn images_health_checks_and_servers_in_scripts_get_the_placeholder_too() {
    let bitnami = "
x-variables: &variables {REDIS_NODES: a b c, REDIS_PASSWORD_FILE: /run/secrets/pw, REDISCLI_AUTH: $PW}
services:
  a: &node {image: 'bitnami/redis-cluster:7.4', environment: *variables, secrets: [pw]}
  b: *node
  c: {<<: *node, environment: {<<: *variables, REDIS_CLUSTER_CREATOR: 'yes', REDIS_CLUSTER_REPLICAS: 0}}
secrets: {pw: {environment: PW}}";
    let checked = r#"
services:
  a:
    image: redis:7.0
    command: [redis-server, --cluster-enabled, 'yes', --requirepass, $PW]
    healthcheck: {test: 'redis-cli -a "$PW" ping | grep PONG', interval: 1s}
  job:
    image: redis:7.0
    command: [redis-cli, -h, a, -a, $PW, CLUSTER, ADDSLOTSRANGE, '0', '16383']
    depends_on: {a: {condition: service_healthy}}"#;
    let one_container = r#"
services:
  all:
    image: redis:7.0
    environment: [X=$PW]
    command:
      - sh
      - -c
      - |
        printf 'cluster-enabled yes\nrequirepass %s\n' "$$X" > r.conf
        redis-server r.conf --masterauth "$$X" --daemonize yes
        sleep 1
        redis-cli -a "$$X" CLUSTER ADDSLOTSRANGE 0 16383
        tail -f /dev/null"#;
    for main in [bitnami, checked, one_container] {
        let import =
            |password, project| shown(Folder(&[("compose.yaml", main), ("$PW", password)]).import(&project));
        let expected = import("password-1", ComposeProject::default().with_real_passwords());
        for password in ["Marker7f3a", "redis", "1", "bitnami"] {
            assert_eq!(import(password, ComposeProject::default()), expected, "{password}");
        }
        let text = import("Mark!er&7", ComposeProject::default());
        assert!(!text.contains("Mark") && !text.contains("password-2"), "{text}");
    }
}

#[test]
fn a_user_a_host_or_a_key_with_the_text_of_the_password_keeps_its_name() {
    let main = "
services:
  a: {image: 'redis:7.0', command: redis-server /r.conf, hostname: HOST, volumes: ['./r.conf:/r.conf']}
  job: {image: 'redis:7.0', command: sh /job.sh, volumes: ['./job.sh:/job.sh']}";
    let conf =
        "cluster-enabled yes\nprotected-mode no\nuser USER on >@@ ~* +@all\nmasteruser USER\nmasterauth @@";
    let script = "export REDISCLI_AUTH=@@\nredis-cli -h HOST --user USER SET KEY 1\n\
                  if [ -n \"$NEVER\" ]; then redis-cli -h HOST --user USER -a @@ GET KEY; fi";
    for shared in ["USER", "HOST", "KEY"] {
        let import = |password: &str, project| {
            let [main, conf, script] = [main, conf, script]
                .map(|text| text.replace(shared, "shop2go").replace("HOST", "a").replace("@@", password));
            Folder(&[("compose.yaml", &main), ("r.conf", &conf), ("job.sh", &script)]).import(&project)
        };
        let expected = shown(import("password-1", ComposeProject::default().with_real_passwords()));
        let imported = import("shop2go", ComposeProject::default());
        assert!(
            imported.as_ref().is_ok_and(|it| it.notes.concat().contains("that name stays")),
            "{imported:?}"
        );
        assert_eq!(shown(imported), expected, "{shared}");
        assert_eq!(shown(import("/Marker+7=", ComposeProject::default())), expected, "{shared}");
    }
}

#[test]
fn quotes_and_url_encoding_do_not_hide_a_password() {
    let script = r#"redis-cli -h a -a "$PW" PING; redis-cli -h a -a "Mark'er \"7\$" PING; redis-cli -u redis://:Mark%27er%20%227%24@a PING"#;
    let text = shown(import(script, "Mark'er \"7$", &ComposeProject::default()));
    assert!(!text.contains("Mark") && !text.contains("password-2"), "{text}");
}

#[test]
fn different_passwords_stay_different_and_hashes_follow_their_passwords() {
    // The hashes of `abc` and of `password-2`.
    let old = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
    let new = "159c284f72a2d715ee4c431ffcb609e6aaffb1be052c0360303fe4f700260afb";
    let script = format!("redis-cli -h a -a abcd ACL SETUSER u on '#{old}'");
    let text = shown(import(&script, "abc", &ComposeProject::default()));
    assert!(text.contains("\"requirepass\": \"password-2\"") && text.contains("-a password-1 "), "{text}");
    assert!(text.contains(new) && !text.contains(old), "{text}");
}

#[test]
fn a_password_that_cannot_be_replaced_stays_everywhere_with_a_warning() {
    let typed =
        ComposeProject::default().with_changes(vec!["cluster.settings.masterauth=Marker7f3a".to_owned()]);
    for (script, password, project) in [
        ("x=Marker; redis-cli -h a -a ${x}7f3a PING", "Marker7f3a", ComposeProject::default()),
        ("redis-cli -h a -a $PW CONFIG GET requirepass | grep redis", "redis", ComposeProject::default()),
        ("redis-cli -h a -a $PW -n $PW PING", "1", ComposeProject::default()),
        ("redis-cli -h a -a $PW PING", "Marker7f3a", typed),
    ] {
        let imported = import(script, password, &project);
        let notes = imported.as_ref().map(|imported| imported.notes.join("\n")).unwrap_or_default();
        assert!(notes.contains("NOT replaced"), "{script}: {notes}");
        assert_eq!(shown(imported), shown(import(script, password, &project.with_real_passwords())));
    }
}

#[test]
fn errors_show_no_password() {
    for (service, file) in [
        ("command: redis-server --requirepass Marker7f3a 'open", ""),
        ("command: [redis-server, --masterauth, Marker7f3a, 1]", ""),
        ("command: redis-server --cluster-enabled yes --requirepass $FROM_OUTSIDE more", ""),
        ("command: redis-server /file, volumes: ['./file:/file']", "masterauth \"Marker7f3a"),
        (
            "command: redis-server /file, volumes: ['./file:/file']",
            "user default on >Marker7f3a unknown-rule",
        ),
        ("command: sh -c 'rediscli -u redis://:Marker7f3a@a PING'", ""),
        ("environment: {REDIS_PASSWORD: Marker7f3a}, unknown: 1", ""),
        ("environment: [REDIS_PASSWORD=Marker7f3a", ""),
        ("env_file: file", "REDIS_PASSWORD=\"Marker7f3a"),
    ] {
        let main = format!("services: {{a: {{image: 'redis:7.0', {service}}}}}");
        let files = [("compose.yaml", &*main), ("file", file), ("$FROM_OUTSIDE", "Marker7f3a")];
        let said = Folder(&files).import(&ComposeProject::default()).map(|_| ()).expect_err(service);
        assert!(!said.contains("Marker"), "{said}");
    }
    let long = format!("Marker{}", "7".repeat(500));
    let main = "services: {a: {image: 'redis:7.0', command: redis-server --requirepass $PW more}}";
    let said =
        Folder(&[("compose.yaml", main), ("$PW", &long)]).import(&ComposeProject::default()).map(|_| ());
    assert!(said.as_ref().is_err_and(|said| !said.contains("Marker")), "{said:?}");
    let (_, said) =
        crate::fuzzer::import_fuzzer("{scenario_id: x, requirepass: Marker7f3a, seed: [}", "x.yaml");
    assert!(said.to_string().contains("requirepass: **********"), "{said}");
}

#[test]
fn a_password_that_is_also_a_name_is_hidden_only_where_it_is_the_password() {
    let import = |password: &str, more: &str| {
        let main = format!(
            "services:
  a: {{image: 'redis:7.0', command: redis-server --cluster-enabled yes --requirepass {password}}}
  job: {{image: 'redis:7.0', command: sh -c 'echo no postgres yet; redis-cli -h a -a {password} PING'}}
  ledger: {{image: 'bitnami/postgresql:16', environment: {{POSTGRES_PASSWORD: {password}}}{more}}}"
        );
        Folder(&[("compose.yaml", &main)]).import(&ComposeProject::default())
    };
    for password in ["postgres", "ledger", "service", "Marker"] {
        let imported = import(password, "").unwrap_or_else(|said| panic!("{said}"));
        let sentence = "the service ledger, whose image is bitnami/postgresql:16";
        assert!(imported.ignored.iter().any(|it| it.what.contains(sentence)), "{:?}", imported.ignored);
        assert_eq!(shown(Ok(imported)), shown(import("x7Kq92mZ", "")), "{password}");
        let said = import(password, ", unknown: 1").map(|_| ()).expect_err("the key is unknown");
        let stars = "*".repeat(password.len());
        assert!(
            said.contains(&format!("postgresql:16', environment: {{POSTGRES_PASSWORD: {stars}")),
            "{said}"
        );
    }
}
