//! Which pieces of a secret are masked, and which texts stay.

use super::*;

const TOKEN: &str = "ExampleTokenAbcdefGhijklMnopqrSt";

fn with_argument(before: &str, value: &str) -> Secrets {
    let mut secrets = Secrets::new(Vec::new());
    secrets.add_arguments(vec![ArgumentPassword { before: before.to_owned(), value: value.to_owned() }]);
    secrets
}

#[test]
fn a_value_is_masked_however_a_quote_has_cut_it() {
    let secrets = Secrets::new(vec![TOKEN.into(), "open sesame".into(), "größere Geheimnisse".into()]);
    for (quote, shown) in [
        ("'ExampleToke...ijklMnopqrSt'", "'***...***'"),
        ("'Exam...qrSt'", "'***...***'"),
        ("aaaExampleTokenAbcdefGhijklMnop'", "aaa***'"),
        ("(AbcdefGh)", "(***)"),
        ("open sea, open s…", "open sea, ***…"),
        ("ößere Ge, Ößere Ge", "***, Ö***"),
    ] {
        assert_eq!(secrets.masked(quote), shown);
    }
}

#[test]
fn a_short_value_is_hidden_only_as_a_whole_string() {
    let mut message = *b"*3\r\n$1\r\n1\r\n$2\r\n11\r\n$3\r\na@b\r\n";
    Secrets::new(vec!["1".into(), "".into(), "redis://u:a%40b@n1".into()]).hide(&mut message);
    assert_eq!(&message, b"*3\r\n$1\r\n*\r\n$2\r\n11\r\n$3\r\n***\r\n");
}

#[test]
fn words_and_addresses_that_a_value_only_shares_with_the_report_stay() {
    let mut secrets = Secrets::new(vec!["my-connection-key".into(), "redis://localhost:7000/3".into()]);
    secrets.allow_words("the connection is reset");
    assert_eq!(secrets.masked("connection to localhost:7000"), "connection to localhost:7000");
    assert_eq!(secrets.masked("my-connection-k"), "***");
}

#[test]
fn the_password_of_any_url_is_masked_unless_a_repeat_needs_it() {
    let mut secrets = Secrets::new(Vec::new());
    secrets.allow_text("redis-cli -u redis://:simulated@n1");
    for (text, shown) in [
        ("no postgres://shop:p@ss@db/shop, a@b", "no postgres://shop:***@db/shop, a@b"),
        ("redis://pw@n1 redis://:simulated@n1", "redis://***@n1 redis://:simulated@n1"),
        ("ssh://git@host http://host:80/a@b", "ssh://git@host http://host:80/a@b"),
    ] {
        assert_eq!(secrets.masked(text), shown);
    }
    assert_eq!(Secrets::default().masked("redis://pw@n1"), "redis://pw@n1");
}

#[test]
fn a_short_password_is_masked_only_after_its_option() {
    let secrets = with_argument("--password", "app");
    let scenario = r#"{ "exec": ["app", "--password", "app"], "as": "app" }"#;
    assert_eq!(
        secrets.masked_definition(scenario),
        r#"{ "exec": ["app", "--password", "***"], "as": "app" }"#
    );
    assert_eq!(secrets.masked("app --password=app --password apple"), "app --password=*** --password apple");
}

#[test]
fn a_password_with_quotes_is_masked_in_a_command_and_in_nested_json() {
    let secrets = with_argument("--token", r#"a'"\"#);
    let list = |password: &str| format!("{:#}", Value::from(vec!["--token", password]));
    let nested = |password: &str| Value::from(list(password)).to_string();
    assert_eq!(secrets.masked_definition(&list(r#"a'"\"#)), list(MASK));
    assert_eq!(secrets.masked_definition(&nested(r#"a'"\"#)), nested(MASK));
    assert_eq!(secrets.masked(r#"--token 'a'\''"\'"#), "--token '***'");
}
