//! The replays that `rcsim test --html` writes. The program needs `python3`, and `findings.test.js` opens them in a browser.

use std::fs;
use std::path::{Path, PathBuf};

use crate::binary::{bash, empty_folder, object, run_in};

/// The first fault of a search is a lost reply, after which this program counts twice.
const SEARCH: &str = "--shard 1/99 -- ./python -S shop.py counts";

fn workplace(name: &str) -> PathBuf {
    let folder = empty_folder(name);
    fs::write(folder.join("shop.py"), include_str!("../../../../tests/data/shop.py")).unwrap();
    bash(&folder, r#"ln -s "$(python3 -c 'import sys; print(sys.executable)')" python"#, 0);
    folder
}

fn read(path: &Path) -> String {
    fs::read_to_string(path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

fn link_in(page: &str) -> Option<&str> {
    page.split("<a href=\"").nth(1)?.split('"').next()
}

#[test]
#[ignore = "slow"]
fn a_replay_is_the_run_of_the_saved_scenario() {
    let folder = workplace("replay-same-run");
    bash(&folder, &format!("rcsim test --html out/test.html {SEARCH}"), 1);
    let page = read(&folder.join("out/test.html"));
    let link = link_in(&page).expect("the finding has a link");
    assert!(link.starts_with("test-replays/reply-lost-"), "{link}");
    let replay = run_in(&read(&folder.join("out").join(link)));
    assert!(replay["subject"]["title"].as_str().is_some_and(|it| it.contains("counted twice")), "{replay}");

    bash(&folder, "rcsim run rcsim-failures/*.json --html run.html -- ./python -S shop.py counts", 1);
    assert_eq!(replay["fingerprint"], run_in(&read(&folder.join("run.html")))["fingerprint"]);

    bash(&folder, "rcsim test rcsim-failures/*.json --html again.html -- ./python -S shop.py counts", 1);
    let page = read(&folder.join("again.html"));
    let again = run_in(&read(&folder.join(link_in(&page).expect("a repeat has a link too"))));
    assert_eq!(again["fingerprint"], replay["fingerprint"]);
}

#[test]
#[ignore = "slow"]
fn a_finding_without_a_replay_says_why() {
    let folder = workplace("replay-missing");
    let piped = bash(
        &folder,
        &format!("rcsim test --write-expected known --out part --html /dev/stdout {SEARCH}"),
        1,
    );
    bash(&folder, &format!("rcsim test --expect known --html accepted.html {SEARCH} || true"), 0);
    bash(&folder, "rcsim merge part --out whole --html merged.html", 1);
    bash(&folder, &format!("rcsim test --resume part --budget 0s --html late.html {SEARCH}"), 1);
    for (page, why) in [
        (piped.stdout, "this page was not written to a file"),
        (read(&folder.join("accepted.html")), "the finding is accepted"),
        (read(&folder.join("merged.html")), "a merge starts no program"),
        (read(&folder.join("late.html")), "the --budget was used up"),
    ] {
        assert!(page.contains(&format!("No replay: {why}")) && link_in(&page).is_none(), "{page}");
    }
}

#[test]
#[ignore = "slow"]
fn a_replay_replaces_no_input_and_the_page_is_still_written() {
    let folder = workplace("replay-protection");
    bash(&folder, &format!("rcsim test --html x.html {SEARCH}"), 1);
    let link = link_in(&read(&folder.join("x.html"))).expect("the finding has a link").to_owned();
    let program = read(&folder.join("shop.py"));
    let ended = bash(&folder, &format!("ln -sf ../shop.py {link}; rcsim test --html x.html {SEARCH}"), 2);
    assert!(ended.stderr.contains(&format!("cannot write {link}")), "{ended:?}");
    assert_eq!(read(&folder.join("shop.py")), program);
    assert!(read(&folder.join("x.html")).contains("No replay: it could not be written"));
}

#[test]
#[ignore = "slow"]
fn a_repeat_and_lookup_name_the_outcome_of_the_search() {
    let folder = workplace("same-outcome");
    let search = object(&bash(&folder, &format!("rcsim test --format json {SEARCH} lenient"), 5));
    let finding = &search["findings"][0];
    let repeat = bash(&folder, finding["command"].as_str().expect("a command"), 5);
    assert!(repeat.stdout.starts_with("review: ") && finding["outcome"] == "review", "{repeat:?}");
    let fault = &search["runs"][0]["faults"][0]["fault"];
    let words = format!("5 {} {} {fault}", finding["outcome"], finding["rule"]);
    for answer in
        object(&bash(&folder, &format!("rcsim lookup --format json {words}"), 0)).as_array().unwrap()
    {
        assert!(answer["meanings"].to_string().contains("`rcsim test`"), "{answer}");
    }
}
