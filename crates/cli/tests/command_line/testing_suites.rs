//! `rcsim test` in CI: budgets, `--fail-on`, causes, flaky tests and secrets. The programs need `python3`.

use crate::binary::{bash, object, run_in};
use crate::testing::{SHOP, assert_says, findings, search, workplace};

#[test]
#[ignore = "slow"]
fn no_output_has_a_secret_that_an_error_quotes() {
    let folder = workplace("suite-secrets");
    let script = format!(
        r#"export TOKEN='<hush&"hush">'
        for format in text junit github; do
            rcsim test --env TOKEN --shard 1/99 --format $format --out x.$format --html x.$format.html \
                -- {SHOP} logs_its_token >x.$format.txt 2>&1 || grep -q 'connecting with \*\*\*' x.$format.txt
        done
        for command in test run 'run --format junit' 'explore --out x.sweep' shrink explain; do
            rcsim $command --env TOKEN -- {SHOP} logs_its_token at-once >x.error 2>&1 ||
                grep -q 'connecting with \*\*\*' x.error
            cat x.error >>x.errors
        done
        grep -l 'connecting with' x.junit.html x.junit/test-runs.jsonl
        ! grep -ra hush x.*"#
    );
    assert_eq!(bash(&folder, &script, 0).stdout, "x.junit.html\nx.junit/test-runs.jsonl\n");
}

#[test]
#[ignore = "slow"]
fn the_findings_of_an_earlier_search_do_not_change_the_next_run() {
    let folder = workplace("suite-own-output");
    bash(&folder, &format!("rcsim test --shard 1/99 -- {SHOP} counts"), 1);
    assert!(folder.join("rcsim-failures").is_dir());
    let program = "import os; assert sorted(os.listdir()) == ['lost.json', 'python', 'shop.py']";
    bash(&folder, &format!(r#"rcsim run -- ./python -S -c "{program}""#), 0);
}

#[test]
#[ignore = "slow"]
fn the_search_that_writes_accepted_findings_sees_the_same_files_as_later_ones() {
    let folder = workplace("suite-own-accepted");
    let script = format!(
        r#"echo "import os; os.stat('known.txt'); assert 'known.txt' in os.listdir()" | cat - shop.py >lists.py
        rcsim test --write-expected known.txt --shard 1/99 -- ./python -S lists.py counts || [ $? = 1 ]
        rcsim test --expect known.txt --shard 1/99 -- ./python -S lists.py counts
        rcsim test --write-expected other.txt -- {SHOP} does_not_exist || [ ! -e other.txt ]"#
    );
    bash(&folder, &script, 0);
}

#[test]
#[ignore = "slow"]
fn the_replay_of_a_finding_has_no_secret() {
    let folder = workplace("suite-replay-secrets");
    let test = format!("rcsim test --env TOKEN --shard 1/99 --html x.html -- {SHOP} fails_with_its_token");
    bash(&folder, &format!("TOKEN=hush-hush-hush {test} >x.txt"), 1);
    let page = bash(&folder, "! grep -r hush x.* x-replays rcsim-failures >&2 && cat x-replays/*", 0).stdout;
    let replay = run_in(&page).to_string();
    assert!(replay.contains("refused ***") && !replay.contains("hush"), "{replay}");
}

#[test]
#[ignore = "slow"]
fn a_mask_damages_neither_a_format_nor_a_repeat_command() {
    let folder = workplace("suite-masks");
    let variables = "A=findings B=lose-reply C=expires_in_two_steps";
    let command = "rcsim test --env A --env B --env C --shard 1/99 --format json";
    let report = object(&bash(&folder, &format!("{variables} {command} -- {SHOP} expires_in_two_steps"), 1));
    let repeat = report["findings"][0]["command"].as_str().unwrap();
    assert_says(&bash(&folder, &format!("{variables} {repeat}"), 1), &["left without its TTL"]);
}

#[test]
#[ignore = "slow"]
fn one_cause_is_one_finding_and_accepting_one_of_its_tests_leaves_the_others() {
    let folder = workplace("suite-causes");
    let report = search(&folder, "--write-expected all.txt", "queues", 1);
    let bugs = Vec::from_iter(findings(&report).into_iter().filter(|it| it.contains("wrong result")));
    assert!(bugs.len() == 2 && bugs[0].contains("test_fig") && bugs[1].contains("test_visits"), "{bugs:?}");
    assert_eq!(report["findings"][0]["also"].as_array().unwrap().len(), 2, "{report}");
    search(&folder, "--expect all.txt", "queues", 0);
    bash(&folder, "grep -v test_lime all.txt >some.txt", 0);
    let rest = search(&folder, "--expect some.txt --fail-on wrong", "queues", 1);
    assert!(findings(&rest)[0].contains("test_lime"), "{rest}");
}

#[test]
#[ignore = "slow"]
fn fail_on_lets_an_unfinished_search_pass_unless_it_has_such_a_finding_or_no_run() {
    let folder = workplace("suite-fail-on");
    search(&folder, "--fail-on wrong --budget 0s", "counts lenient", 6);
    search(&folder, "--fail-on wrong --shard 1/2", "counts", 1);
    search(&folder, "--fail-on wrong --shard 1/2 --out half", "counts lenient", 0);
    let merge = |options: &str, code| bash(&folder, &format!("rcsim merge half --out all {options}"), code);
    assert_says(&merge("--fail-on wrong", 0), &["review: INCR b ran twice", "it made only 8 of"]);
    assert!(!merge("--fail-on wrong --format junit", 0).stdout.contains("<failure"));
    assert_says(&merge("--fail-on review --format junit", 5), &[r#"<failure type="review""#]);
    merge("", 6);
}

/// The run with the fault would take ten minutes, and would then be a hang.
#[test]
#[ignore = "slow"]
fn a_run_that_outlasts_the_budget_is_abandoned_and_accuses_nobody() {
    let folder = workplace("suite-budget");
    bash(&folder, "sed -i '/settimeout/d' shop.py", 0);
    let report = search(&folder, "--real-time --budget 1s --fail-on any", "waits_after_a_retry", 6);
    assert_eq!(report["runs_made"], 0, "{report}");
}

#[test]
#[ignore = "slow"]
fn a_flaky_check_blames_no_fault_unless_the_fault_always_fails_it() {
    let folder = workplace("suite-flaky");
    let script = format!(
        "for seed in 1 2 3 4 5 6; do rcsim test --budget 0s --seed $seed -- {SHOP} races >&2 || echo $?; done"
    );
    let exits = bash(&folder, &script, 0).stdout;
    let seed_with = |exit| exits.lines().position(|it| it == exit).unwrap() + 1;
    let refused = bash(&folder, &format!("rcsim test --seed {} -- {SHOP} races", seed_with("2")), 2);
    assert_says(&refused, &["the command is flaky", "but passes with seed"]);

    let options = format!("--seed {}", seed_with("6"));
    let report = search(&folder, &format!("{options} --write-expected known.txt"), "races", 5);
    let found = findings(&report);
    assert!(found.len() == 1 && found[0].ends_with("[flaky] flaky: out of order"), "{found:?}");
    let repeat = report["findings"][0]["command"].as_str().unwrap();
    assert_says(&bash(&folder, repeat, 5), &["also fails without faults with --seed", "no fault is blamed"]);
    search(&folder, &format!("{options} --expect known.txt"), "races", 0);
    let buggy = search(&folder, &format!("{options} --expect known.txt --fail-on review"), "races buggy", 5);
    assert!(findings(&buggy)[0].ends_with("review: out of order (GET b)"), "{buggy}");
}

#[test]
#[ignore = "slow"]
fn a_resumed_search_drops_half_a_character_and_adds_to_its_accepted_findings() {
    let folder = workplace("suite-resumed");
    search(&folder, "--shard 1/99 --budget 0s --out a --write-expected known.txt", "counts", 6);
    bash(&folder, r#"echo 'gave up*' >>known.txt; printf '{"run":1,"x":"\342\200' >>a/test-runs.jsonl"#, 0);
    search(&folder, "--shard 1/99 --resume a --write-expected known.txt", "counts", 1);
    assert_eq!(
        bash(&folder, "tail -n +2 known.txt", 0).stdout,
        "gave up*\nwrong result: AssertionError: counted twice (INCR b)\n"
    );
    let resume = format!("rcsim test --resume a --write-expected lost.txt -- {SHOP} counts");
    assert_says(&bash(&folder, &format!("echo mine >lost.txt; {resume}"), 2), &["already exists"]);
    let locked = bash(&folder, &format!("flock a/lock rcsim test --resume a -- {SHOP} counts"), 2);
    assert_says(&locked, &["repeat this command with --resume a"]);
}

#[test]
#[ignore = "slow"]
fn a_client_without_cluster_support_is_told_what_works() {
    let folder = workplace("suite-plain-client");
    let client = r#"import socket; s = socket.create_connection((b"n1", 6379)); s.sendall(b"INCR a\r\n"); assert s.recv(99) == b":1\r\n""#;
    let test = |options: &str, code| {
        bash(&folder, &format!("rcsim test {options} -- ./python -S -c '{client}'"), code)
    };
    assert_says(&test("", 2), &["no cluster client", "--set cluster.masters=1"]);
    assert_says(&test("--set cluster.masters=1 --shard 1/99", 5), &["when the reply is lost after INCR a"]);
}

#[test]
#[ignore = "slow"]
fn the_default_faults_at_requests_can_be_switched_off() {
    let folder = workplace("suite-no-request-faults");
    let plans = |options: &str| {
        let script =
            format!("for seed in 1 2 3 4 5 6; do rcsim plan --seed $seed {options} -- {SHOP} sets; done");
        bash(&folder, &script, 0).stdout
    };
    let at_a_request = r#""when": { "command""#;
    assert!(plans("").contains(at_a_request));
    assert!(!plans("--set request-faults=null").contains(at_a_request));
}

#[test]
#[ignore = "slow"]
fn a_command_in_real_time_does_not_outlive_a_killed_search() {
    let script = r#"rcsim test --real-time -- sh -c 'sleep 600 & echo $! >child; wait' & search=$!
        until [ -s child ]; do kill -0 $search; sleep 0.05; done
        kill -KILL $search
        timeout 60 sh -c "while grep -qs '^State:.[RS]' /proc/$(cat child)/status; do sleep 0.05; done""#;
    bash(&workplace("suite-killed"), script, 0);
}

#[test]
#[ignore = "slow"]
fn unittest_ends_early_with_the_same_findings_and_a_search_of_whole_runs_is_resumed_as_one() {
    let folder = workplace("suite-unittest");
    let mut tests = "import shop, unittest\nclass T(unittest.TestCase):\n".to_owned();
    for (name, body) in [("a", "shop.ask('GET', '{b}a')"), ("b", "shop.counts()"), ("c", "0"), ("d", "0")] {
        tests += &format!("    def test_{name}(self): {body}\n");
    }
    std::fs::write(folder.join("unit.py"), tests).unwrap();
    let test = |options: &str, code| {
        object(&bash(
            &folder,
            &format!("rcsim test --format json {options} -- ./python -S -m unittest unit"),
            code,
        ))
    };
    let early = test("", 1);
    assert!(early["not_tried"][0].as_str().unwrap().contains("the test with the fault"), "{early}");
    test("--whole-runs --budget 0s --out whole", 6);
    let whole = test("--resume whole", 1);
    assert_eq!(whole["runs"], early["runs"]);
    assert!(!whole["not_tried"].to_string().contains("what follows"), "{whole}");
    let merged = object(&bash(&folder, "rcsim merge whole --out merged --format json", 1));
    for (report, has_option) in [(early, false), (whole, true), (merged, true)] {
        let repeat = report["findings"][0]["command"].as_str().unwrap();
        assert_eq!(repeat.starts_with("rcsim test --whole-runs "), has_option, "{repeat}");
    }
}

#[test]
#[ignore = "slow"]
fn a_command_that_fails_beside_a_compose_file_is_told_that_only_redis_runs() {
    let folder = workplace("suite-standalone");
    let compose = "services:\n  single: { image: 'redis:7', ports: ['6379:6379'] }\n  \
        cluster: { image: 'grokzen/redis-cluster:7.0.10', ports: ['7000-7005:7000-7005'] }\n";
    std::fs::write(folder.join("both.yml"), compose).unwrap();
    assert_says(&bash(&folder, "rcsim test both.yml -- false", 2), &["for another service"]);
    assert!(!bash(&folder, "rcsim test -- false", 2).stderr.contains("another service"));
}

/// The stored results of two runs stand for a search whose budget has ended after them.
#[test]
#[ignore = "slow"]
fn a_search_goes_no_further_than_the_unfinished_one_whose_findings_it_accepts() {
    let folder = workplace("suite-limit");
    // Results are stored in the order in which their runs end, and the two that are kept must include a finding.
    search(&folder, "--jobs 1 --out first", "counts", 1);
    bash(&folder, "mkdir cut; cp first/*.json* cut; head -n 3 first/test-runs.jsonl >cut/test-runs.jsonl", 0);
    let cut = search(&folder, "--resume cut --budget 0s --write-expected known.txt", "counts", 1);
    let runs = cut["runs_made"].as_u64().unwrap();
    bash(&folder, &format!("grep -E '^limit: {runs} runs? with --budget 0s$' known.txt"), 0);
    bash(&folder, "sed -i 's/budget 0s/budget 10min/' known.txt", 0);

    let again = bash(&folder, &format!("rcsim test --expect known.txt --fail-on any -- {SHOP} counts"), 0);
    assert_says(&again, &[&format!("it made only {runs} of"), "stopped at the `limit`"]);
    for further in ["--fail-on any --budget 11min", ""] {
        let report = search(&folder, &format!("--expect known.txt {further}"), "counts", 0);
        assert_eq!(report["runs_made"], report["runs_due"], "{further}");
    }
}
