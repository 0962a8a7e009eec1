//! Which words are passwords, and which are not.

use super::*;

fn values(text: &str) -> Vec<String> {
    find(text).into_iter().map(|found| found.value).collect()
}

/// The values that are no guess, in a command whose words are separated by blanks. A `~` is a blank inside a word.
fn in_words(line: &str) -> Vec<String> {
    let words = Vec::from_iter(line.split(' ').map(|word| word.replace('~', " ")));
    let found = find_in_words(&words).into_iter().map(|(_, found)| found);
    found.filter(|found| found.evidence != Evidence::Guess).map(|found| found.value).collect()
}

#[test]
fn a_password_is_found_by_the_words_before_it() {
    for text in [
        "requirepass pw\nport 1",
        "sh -c \"redis-server --masterauth \\\"pw\\\" --port 1\"",
        "[redis-server, \"--primaryauth\", \"pw\"]",
        "- --requirepass\n  - pw\n  - --port",
        "[ -f x ] && valkey-cli -h a \\\n -a 'pw'; ls -a x",
        "redis-cli -h test -a pw ping | grep -a PONG",
        "redis-cli -u redis://user:p%77@a:6379/0",
        "redis-cli AUTH user pw | grep OK",
        "redis-cli MIGRATE a 1 '' 0 10 AUTH pw KEYS k",
        "printf 'PING\\nAUTH pw\\n'",
        "redis-cli ACL SETUSER u on '>pw' >/dev/null",
        "user default on >pw ~*",
        "redis-cli -h redis $OPTIONS -c AUTH pw",
        "requirpass=pw",
        r#"{ "cli": "-h n1", "types": ["auth pw"] }"#,
        r#"{ "rate": 1, "pasword": "pw" }"#,
        r#"{ "cli": "CONFIG GET hz", "requirepass": "pw" }"#,
        r#"["AUTH pw", "PING"]"#,
        r#"["AUTH", "bob", "pw"]"#,
        "X=pw\nredis-cli -a \"$X\"",
        "command: redis-cli -a ${X:-pw}",
        "{REDIS_PASSWORD: pw, ALLOW_EMPTY_PASSWORD: yes, REDIS_PASSWORD_FILE: /run/x}",
    ] {
        assert_eq!(values(text), ["pw"], "{text}");
    }
}

#[test]
fn passwords_are_masked_and_the_rest_stays() {
    for shown in [
        "CONFIG SET masterauth *** min-replicas-to-write 3",
        "AUTH ***; GET a (session s)",
        "AUTH *** (session s)",
        "HELLO 3 AUTH bob *** SETNAME x",
        "MIGRATE n2 6379 '' 0 9 AUTH2 bob *** KEYS a",
        "ACL SETUSER bob on >*** <*** +@all",
        "redis-cli -a \\\n  *** ping >log",
        "REDISCLI_AUTH=*** redis-cli -u redis://***@n1 ping",
        "echo 'AUTH ***' | redis-cli --pass *** -h n1",
        "x=\"$(redis-cli -a *** ping)\"",
        "API_SECRET=*** API_TOKEN=*** DB_PW=*** BYPASS_CACHE=yes redis-cli -h n1 ping",
        "PGPASSWORD=*** PASSWORD_OLD=*** PWD=here",
    ] {
        assert_eq!(without_passwords(&shown.replace(MASK, "hün;ter2")), shown);
    }
    assert_eq!(without_passwords("redis-cli -a 'two words' ping"), "redis-cli -a '***' ping");
    assert_eq!(without_passwords(&format!("TOKEN={} app", "x".repeat(5_000))), "TOKEN=*** app");
    for spelling in [r"it'\''s-1", r#"it'"'"'s-1"#] {
        assert_eq!(without_passwords(&format!("redis-cli -a '{spelling}' ping")), "redis-cli -a '***' ping");
    }
    assert_eq!(without_passwords("redis://:a/b@n1/0"), "redis://:***@n1/0");
}

#[test]
fn other_words_stay() {
    for text in [
        "CONFIG GET port requirepass masterauth",
        "CONFIG SET requirepass \"\"",
        "[ -n a -a -n b ] && echo it's  done\n",
        "redis-cli -a \"$PASSWORD\" -u redis://n1 AUTH password-1",
        "redis-cli --user bob GET user:token:17 >out",
        "ssh://git@host http://host:80/a@b",
        "PASS=0; echo 'PASS: cluster_state:ok'",
        "redis-cli -c -h n1 hset user:1 auth oauth2-google",
        "printf 'AUTH %s\\r\\n' x",
        "PASS=\nx",
        "é://é -a",
    ] {
        assert_eq!(without_passwords(text), text);
    }
}

#[test]
fn a_password_is_found_among_the_words_of_a_command() {
    for line in [
        "app --password pw",
        "app --db-password=pw --port 1",
        "app --api-key pw",
        "app --apiKey pw",
        "app --clientSecret=pw",
        "sh -ec DB_PASSWORD=pw~app~--port~1",
        "java -Dspring.redis.password=pw",
        "env API_TOKEN=pw app",
        "app postgres://shop:p%77@db/shop",
        "app --url=redis://pw@n1",
        "app jdbc:postgresql://db/shop?user=a&password=pw&ssl=true",
        "sh -c redis-cli~-a~'pw'~ping",
        "auth bob pw",
        "ACL SETUSER bob &* >pw",
    ] {
        assert_eq!(in_words(line), ["pw"], "{line}");
    }
    assert_eq!(in_words("app --password -Xy7abcdEFG --token -v"), ["-Xy7abcdEFG"]);
    assert_eq!(in_words("env PASSWORD=two~words app"), ["two words"]);
    assert_eq!(in_words("AUTH bob >it's;~$\\"), [">it's; $\\"]);
}

#[test]
fn the_names_of_tests_files_and_keys_are_no_passwords() {
    for line in [
        "npm run test:auth:unit",
        "pytest -k auth~and~login tests/test_token.py::test_password",
        "pytest --no-auth tests",
        "app --password-file secret.txt --auth=off --token --verbose",
        "sh -c app~--password~$PASSWORD",
        "ls -a tests",
        "app redis://n1:6379 ssh://git@host",
        "HSET auth user bob",
    ] {
        assert_eq!(in_words(line), [""; 0], "{line}");
    }
}

#[test]
fn a_known_password_is_found_anywhere_unless_it_is_an_ordinary_word() {
    let passwords = Passwords::of(["requirepass made-up-1\nmasterauth redis"].into_iter());
    assert_eq!(passwords.starred("echo made-up-1; echo made-…"), "echo *********; echo *****…");
    assert_eq!(passwords.starred("redis-cli -a redis"), "redis-cli -a *****");
}

#[test]
fn a_text_of_unknown_form_is_doubtful_if_a_word_announces_a_password() {
    for text in ["*2\r\n$4\r\nAUTH\r\n$2\r\npw", "the password is pw", "redis-cli -a pw", "x://a:pw@b"] {
        assert!(may_have_password(text), "{text}");
    }
    assert!(!may_have_password("SET user:1 passenger"));
}
