//! Do functions go where the data go: to a replica that takes over, back to the old master, and to a node that joins?

use rcsim_runner::Options;

/// A library with one function, as a shell's word.
const SHOP: &str = r##"'#!lua name=shop\nredis.register_function(\"sell\", function(keys, args) return redis.call(\"decrby\", keys[1], args[1]) end)'"##;

#[test]
fn cm_33_functions_go_where_the_data_go() {
    let cli = |at: u32, line: &str, prints: &str| {
        format!(r#"{{ "at": "{at}s", "cli": "{line}", "as": "op1", "exit": 0, "prints": ["{prints}"] }},"#)
    };
    let timeline = [
        cli(2, &format!("-h n1 FUNCTION LOAD {SHOP}"), "shop"),
        cli(3, "-h n1 FCALL sell 1 {06S}apples 3", "-3"),
        r#"{ "at": "5s", "crash": "n1" },"#.to_owned(),
        cli(20, "-h n4 FCALL sell 1 {06S}apples 2", "-5"),
        r#"{ "at": "21s", "restart": "n1" },"#.to_owned(),
        cli(35, "-h n1 FUNCTION LIST", "shop"),
        cli(40, "--cluster add-node e1:6379 n4:6379", "[OK] New node added correctly."),
        cli(50, "-h e1 FUNCTION LIST", "shop"),
    ];
    let text = format!(
        r#"{{ "name": "a check",
            "cluster": {{ "masters": 3, "replicas": 1, "extra": 1, "settings": {{ "cluster-node-timeout": "2s" }} }},
            "timeline": [ {} ], "until": "60s" }}"#,
        timeline.concat().trim_end_matches(',')
    );
    let summary = rcsim_runner::run(&crate::committed::parse(&text, "check"), &Options::seeded(3));
    let findings: Vec<_> = summary.findings.iter().map(|finding| (&finding.id, &finding.text)).collect();
    assert!(findings.is_empty(), "{findings:#?}");
}
