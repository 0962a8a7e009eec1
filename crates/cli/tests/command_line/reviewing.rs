//! `rcsim review`, and the import of a healthy cluster.

use std::fs;
use std::path::{Path, PathBuf};

use serde_json::{Value, json};

use crate::binary::{bash, empty_folder, object};

const DURABLE: &str = "cluster-enabled yes\ncluster-node-timeout 5000\nappendonly yes\n";
/// Options that keep the runs short.
const SMALL: &str = "--data 5MB --writes 10kB/s --format json";

/// Three masters in the order of their pods, of which `cache-2` has no replica.
fn node_table() -> String {
    let id = |number: u8| number.to_string().repeat(40);
    let line = |number: u8, role: &str, slots: &str| {
        format!(
            "{} 10.0.0.1{number}:6379@16379,cache-{number}.prod.svc {role} 0 0 {number} connected {slots}\n",
            id(number)
        )
    };
    [
        line(1, &format!("slave {}", id(4)), ""),
        line(2, "myself,master -", "0-5460"),
        line(3, "master -", "5461-10922"),
        line(4, "master -", "10923-16383"),
        line(5, &format!("slave {}", id(3)), ""),
    ]
    .concat()
}

fn workplace(name: &str) -> PathBuf {
    let folder = empty_folder(name);
    let forgetful = DURABLE.replace("appendonly yes", "save \"\"");
    let with_password = "services:\n".to_owned()
        + &String::from_iter((1..=6).map(|number| {
            format!(
                "  r{number}:\n    image: redis:7.4\n    command: redis-server --cluster-enabled yes --appendonly yes \
                 --requirepass hunter2xyz --masterauth hunter2xyz\n"
            )
        }));
    for (name, text) in [
        ("durable.conf", DURABLE),
        ("forgetful.conf", &forgetful),
        ("nodes.txt", &node_table()),
        (
            "broken.txt",
            &node_table().replace(" master - 0 0 3 connected", " master,fail - 0 0 3 disconnected"),
        ),
        ("compose.yml", &with_password),
        ("unsynced.yml", &with_password.replace(" --masterauth hunter2xyz", "")),
        ("slow.json", r#"{ "name": "x", "cluster": { "settings": { "cluster-node-timeout": "15s" } } }"#),
        ("notes.txt", "buy milk\n"),
    ] {
        fs::write(folder.join(name), text).unwrap();
    }
    folder
}

fn review(folder: &Path, arguments: &str, code: i32) -> Value {
    object(&bash(folder, &format!("rcsim review {arguments} {SMALL}"), code))
}

fn harmful(review: &Value) -> Vec<&str> {
    let risks = review["risks"].as_array().unwrap().iter();
    let harmed = risks.filter(|it| it["everyday"] == true && it["standing"] == "harmed");
    let mut names = Vec::from_iter(harmed.map(|it| it["name"].as_str().unwrap()));
    names.sort_unstable();
    names
}

#[test]
#[ignore = "slow"]
fn each_mistake_is_named_and_a_review_with_the_advice_gives_the_promised_figures() {
    let folder = workplace("review-mistakes");
    for (arguments, harms, step) in [
        ("forgetful.conf --seed 144", &["n1-restarts", "restart"][..], "redis.conf: appendonly yes"),
        ("durable.conf nodes.txt --seed 7", &["cache-2-dies"], "give each master 1 replica"),
        ("durable.conf --zone a=n1,n2,n6 --zone b=n3,n4,n5", &["zone-a"], "move nodes between zones"),
    ] {
        let before = review(&folder, arguments, 1);
        assert_eq!(harmful(&before), harms, "{arguments}");
        assert_eq!(before["advice"]["changes"][0]["steps"], json!([step]), "{arguments}");

        let command = before["advice"]["repeat"].as_str().unwrap();
        let mut after = object(&bash(&folder, &format!("{command} --format json"), 0));
        for risk in after["risks"].as_array_mut().unwrap() {
            risk.as_object_mut().unwrap().retain(|key, _| key != "cause" && key != "repeat");
        }
        assert_eq!(after["risks"], before["advice"]["risks"], "{arguments}");
    }
}

#[test]
#[ignore = "slow"]
fn the_command_and_the_saved_scenario_of_a_risk_repeat_its_harm() {
    let folder = workplace("review-repeat");
    let found = review(&folder, "forgetful.conf --save saved --html page.html", 1);
    let risk = &found["risks"][0];
    let name = risk["name"].as_str().unwrap();
    assert!(risk["cause"].as_str().unwrap().contains("came back empty"), "{risk}");

    let runs = [risk["repeat"].as_str().unwrap(), &format!("rcsim run saved/{name}.json")]
        .map(|command| bash(&folder, &format!("{command} -q"), 5).stdout);
    assert_eq!(risk["lost-keys"], 15_000);
    assert!(runs.iter().all(|run| run.contains("15,000 keys")), "{runs:?}");

    let link = format!("page-replays/{name}.html");
    assert!(
        fs::read_to_string(folder.join("page.html")).unwrap().contains(&link) && folder.join(link).is_file()
    );
}

#[test]
#[ignore = "slow"]
fn an_accepted_harm_passes_and_another_one_still_fails() {
    let folder = workplace("review-accept");
    assert_eq!(review(&folder, "forgetful.conf --accept lost-data", 0)["risks"][0]["standing"], "accepted");
    assert_eq!(
        harmful(&review(&folder, "forgetful.conf --accept lost-data --set replicas=0", 1)),
        ["n1-dies"]
    );
}

#[test]
#[ignore = "slow"]
fn a_failover_after_a_mere_stall_is_named() {
    let folder = workplace("review-stall");
    let is_named = |timeout: &str| {
        let found = review(&folder, &format!("durable.conf --set cluster-node-timeout={timeout}"), 0);
        found["risks"].to_string().contains("its master had only stalled")
    };
    assert_eq!(["1s", "5s"].map(is_named), [true, false]);
}

#[test]
#[ignore = "slow"]
fn the_cluster_of_a_compose_file_is_reviewed_without_showing_its_password() {
    let folder = workplace("review-compose");
    let ended = bash(&folder, &format!("rcsim review compose.yml {SMALL} --save saved; cat saved/*"), 0);
    assert!(ended.stdout.contains(r#""exit-code":0"#), "{ended:?}");
    assert!(ended.stdout.contains("r1-dies") && !format!("{ended:?}").contains("hunter2xyz"), "{ended:?}");
}

#[test]
#[ignore = "slow"]
fn a_wrong_or_contradictory_input_is_refused() {
    let folder = workplace("review-errors");
    for (arguments, words) in [
        ("durable.conf forgetful.conf", "leave out one of them"),
        ("durable.conf slow.json", "different values for cluster-node-timeout"),
        ("nodes.txt compose.yml", "both say which nodes there are"),
        ("broken.txt", "`rcsim doctor broken.txt`"),
        ("unsynced.yml", "not healthy even without a fault"),
        ("notes.txt", "notes.txt is no redis.conf"),
        ("nodes.txt --zone a=cache-1,cache-9", "there is no node \"cache-9\""),
        ("nodes.txt --zone a=cache-1 --zone b=cache-1", "cache-1 is in both a and b"),
        ("nodes.txt --zone a=cache-1,cache-2,10.0.0.13", "add cache-4 and cache-5"),
        ("durable.conf --print flood", "choose one of n1-dies"),
    ] {
        let ended = bash(&folder, &format!("rcsim review {arguments}"), 2);
        assert!(ended.stderr.contains(words), "{arguments}: {ended:?}");
    }
}

#[test]
#[ignore = "slow"]
fn a_healthy_import_keeps_its_names_and_takes_zones_and_data() {
    let folder = workplace("review-import");
    let import =
        "rcsim import nodes nodes.txt --zone a=cache-2 --zone b=cache-1,cache-3 --zone c=cache-4,cache-5";
    let mut scenario = object(&bash(&folder, import, 0));
    let cluster = &scenario["cluster"];
    assert_eq!(cluster["names"], json!(["cache-2", "cache-3", "cache-4", "cache-5", "cache-1"]));
    let zones = Vec::from_iter(cluster["nodes"].as_array().unwrap().iter().map(|node| &node["zone"]));
    assert_eq!(zones, ["a", "b", "c", "c", "b"]);

    fs::write(folder.join("live.json"), scenario.to_string()).unwrap();
    let sweep = bash(&folder, "rcsim explore live.json --seeds 2", 0);
    assert!(sweep.stdout.contains("the scenario has no faults"), "{sweep:?}");

    scenario["data"] = json!({ "bytes": "4GB", "keys": 1000 });
    scenario["timeline"] = json!([{ "at": "1s", "crash": "cache-4" }]);
    scenario["expect"] = json!([{ "event": "promoted", "node": "cache-1" }]);
    fs::write(folder.join("live.json"), scenario.to_string()).unwrap();
    bash(&folder, "rcsim run live.json", 0);

    // The owner lists the zones in the order of the pods, and the import has put the masters first.
    for command in ["run live.json", "review nodes.txt"] {
        let listed = bash(&folder, &format!(r#"rcsim {command} --set 'zones=["a","b","c","a","b"]'"#), 2);
        assert!(listed.stderr.contains("--zone a=cache-2"), "{listed:?}");
    }

    // A cluster that is not healthy is reordered too.
    let damage = "sed '0,/master -/s//master,fail -/' nodes.txt | rcsim import nodes - -o failed.json";
    bash(&folder, damage, 0);
    let listed = bash(&folder, r#"rcsim run failed.json --set 'zones=["a","b","c","a","b"]'"#, 2);
    assert!(listed.stderr.contains("--zone a=n1"), "{listed:?}");

    // Without the master of each replica, a short list of names is a slip.
    let slip = bash(&folder, "rcsim run live.json --set 'nodes=[]' --set zones=3", 2);
    assert!(slip.stderr.contains("5 names for 6 nodes"), "{slip:?}");
}
