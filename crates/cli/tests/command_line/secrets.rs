//! No output has a secret, and masking one changes neither the search nor what is accepted. The programs need `python3`.

use std::fs;
use std::path::{Path, PathBuf};

use rand_chacha::ChaCha8Rng;
use rand_chacha::rand_core::{Rng, SeedableRng};

use crate::binary::{bash, data_in, object};
use crate::testing::assert_says;

const LEAKS: &str = "./python -S leaks.py";
/// Of hashes, of generated tokens, of simple passwords, and of ones that quoting and encoding change.
const ALPHABETS: [&str; 4] = [
    "0123456789abcdef",
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_",
    "abcdefghijklmnopqrstuvwxyz",
    "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz<>&!+=*äß",
];

/// Sends the program through every command and every kind of output. Each leaves its files in `out`.
const EVERY_OUTPUT: &str = r#"
    mkdir out; cd out; count=0
    ln -s ../python ../leaks.py ../shop.py .
    try() {
        count=$((count + 1))
        rcsim "$@" --password "$PASSWORD" "postgres://shop:$IN_URL@db/shop" >$count.out 2>$count.err || [ $? = $code ]
    }
    passing="--env TOKEN -- ./python -S leaks.py shows"
    failing="$passing fails"
    code=1
    try run ../my.json -vv --requests --html run.html --history history.jsonl --trace events.jsonl \
        --trace run.pcapng --trace run.pftrace $failing
    for format in json ndjson junit github; do try run ../my.json --format $format $failing; done
    try explore ../my.json --seeds 1 --out sweep --html sweep.html $failing
    try test --shard 1/99 --out search --html search.html --write-expected known.txt $passing
    for format in json junit github; do try test --shard 1/99 --format $format $passing; done
    code=0
    try explain ../my.json $failing
    try shrink ../my.json --runs 2 --out small.json $failing
    try plan ../my.json $failing
    try compare ../my.json --seeds 1 --vary hz=5,10 --out compared.jsonl --html compared.html $failing
    code=2
    try test --format junit $failing
    try run --format junit ./python leaks.py
    rm python leaks.py shop.py
"#;

fn workplace(name: &str) -> PathBuf {
    let folder = crate::testing::workplace(name);
    fs::write(folder.join("leaks.py"), include_str!("../../../../tests/data/leaks.py")).unwrap();
    let scenario = r#"{ "name": "x", "timeline": [{ "at": "1s", "crash": "n6" }], "until": "2s" }"#;
    fs::write(folder.join("my.json"), scenario).unwrap();
    folder
}

fn draw_secret(random: &mut ChaCha8Rng, alphabet: &str) -> String {
    let letters = Vec::from_iter(alphabet.chars());
    let length = 24 + random.next_u32() % 40;
    // A leading dash would make it an option.
    let rest = (0..length).map(|_| letters[random.next_u32() as usize % letters.len()]);
    std::iter::once('k').chain(rest).collect()
}

/// The contents of all files below a folder, each after its name. The data of a page are unpacked.
pub(crate) fn contents(folder: &Path) -> Vec<(PathBuf, String)> {
    let mut all = Vec::new();
    for path in fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            all.extend(contents(&path));
            continue;
        }
        let mut text = String::from_utf8_lossy(&fs::read(&path).unwrap()).into_owned();
        if text.contains("id=\"embedded-run\"") {
            text = data_in(&text).to_string();
        }
        let text = text.replace("&lt;", "<").replace("&gt;", ">").replace("&amp;", "&");
        all.push((path.clone(), format!("{}\n{text}", path.display())));
    }
    all
}

#[test]
#[ignore = "slow"]
fn no_output_has_eight_consecutive_characters_of_a_secret() {
    for (seed, alphabet) in (1..).zip(ALPHABETS) {
        let mut random = ChaCha8Rng::seed_from_u64(seed);
        let secrets = [(); 3].map(|()| draw_secret(&mut random, alphabet));
        let [token, password, in_url] = &secrets;
        let folder = workplace(&format!("secrets-{seed}"));
        let variables = format!("export TOKEN='{token}'; PASSWORD='{password}'; IN_URL='{in_url}'");
        bash(&folder, &format!("{variables}\n{EVERY_OUTPUT}"), 0);
        let files = contents(&folder.join("out"));
        for name in
            ["1.out", "run.html", "run.pcapng", "run.pftrace", "known.txt", "test-runs.jsonl", "small.json"]
        {
            let is_masked = |(path, text): &(PathBuf, String)| path.ends_with(name) && text.contains("***");
            assert!(files.iter().any(is_masked), "seed {seed}: no secret has reached {name}");
        }
        for secret in &secrets {
            for piece in Vec::from_iter(secret.chars()).windows(8).map(String::from_iter) {
                let leaks =
                    Vec::from_iter(files.iter().filter(|(_, text)| text.contains(&piece)).map(|it| &it.0));
                assert!(leaks.is_empty(), "seed {seed}: {piece} of {secret} is in {leaks:?}");
            }
        }
    }
}

#[test]
#[ignore = "slow"]
fn masked_keys_stay_different_kinds_and_their_finding_repeats() {
    let folder = workplace("secrets-kinds");
    let values = "AUDIT=audit-log PAYMENT=payments MAIL=newsletter";
    let search = "rcsim test --fail-on wrong --format json";
    let options = "--env AUDIT --env PAYMENT --env MAIL";
    let masked = object(&bash(&folder, &format!("{values} {search} {options} -- {LEAKS} queues"), 1));
    let plain = object(&bash(&folder, &format!("{search} --out plain -- env {values} {LEAKS} queues"), 1));
    let outcomes = |report: &serde_json::Value| {
        Vec::from_iter(report["runs"].as_array().unwrap().iter().map(|run| run["outcome"].to_string()))
    };
    assert_eq!(outcomes(&masked), outcomes(&plain));
    assert!(masked.to_string().contains("RPUSH * ($PAYMENT)"), "{masked}");
    bash(&folder, "! grep -r payments rcsim-failures", 0);
    let repeat = masked["findings"][0]["command"].as_str().unwrap();
    assert_says(&bash(&folder, &format!("{values} {repeat}"), 1), &["the payment was queued twice"]);
}

#[test]
#[ignore = "slow"]
fn a_stored_line_with_pieces_of_a_secret_still_accepts_its_finding() {
    let folder = workplace("secrets-accepted");
    let program =
        format!("--env TOKEN -- {LEAKS} shows --password hunterhuntertwice postgres://a:opensesamenow@db");
    let search = format!(
        "TOKEN=ExampleTokenAbcdefGhijklMnopqrSt rcsim test --shard 1/99 --fail-on wrong --expect known.txt {program}"
    );
    // As rcsim 0.6 wrote it.
    let line = "wrong result: AssertionError: refused ExampleToke...ijklMnopqrSt hunterhuntertw esamenow";
    fs::write(folder.join("known.txt"), line).unwrap();
    bash(&folder, &search, 0);
    fs::write(folder.join("known.txt"), line.replace("refused", "declined")).unwrap();
    bash(&folder, &search, 1);
}

#[test]
#[ignore = "slow"]
fn a_masked_password_is_asked_for_and_the_command_works_with_it() {
    let folder = workplace("secrets-repeat");
    let program = format!("--env TOKEN -- {LEAKS} shows fails --password pw1 postgres://shop:pw2@db");
    let run = |line: &str, code| bash(&folder, &format!("export TOKEN=some-token; {line}"), code);
    let shrunk = run(&format!("rcsim shrink my.json --runs 2 --out small.json {program}"), 0);
    run(&format!("rcsim explore my.json --seeds 1 --out sweep {program}"), 1);
    run("! grep -r 'pw[12]' small.json sweep/s*.json sweep/failures", 0);
    let repeat = shrunk.last_line();
    assert!(repeat.contains("--password '***'"), "a shell must not expand it: {repeat}");
    assert_says(&run(repeat, 2), &["in place of a password"]);
    assert_says(&run("rcsim run small.json --allow-exec", 2), &["in place of a password"]);
    run(&repeat.replacen("***", "pw1", 1).replace("***", "pw2"), 1);
    assert_says(&run("rcsim explore --resume sweep --allow-exec", 2), &["--resume-if-same"]);
    run(&format!("rcsim explore my.json --seeds 1 --out sweep --resume-if-same {program}"), 1);
}

#[test]
#[ignore = "slow"]
fn the_password_of_the_simulated_nodes_stays_in_the_command_that_repeats_a_run() {
    let folder = workplace("secrets-simulated");
    let line = "rcsim run my.json --set requirepass=simulated --set masterauth=simulated -- true redis://:simulated@n1";
    assert!(bash(&folder, line, 5).last_line().ends_with("-- true redis://:simulated@n1"));
}

#[test]
#[ignore = "slow"]
fn a_sweep_resumes_whatever_the_length_of_its_password() {
    let folder = workplace("secrets-resumed");
    for length in (4..80).step_by(9) {
        let program = format!("--env TOKEN -- true --password {}", "z".repeat(length));
        let line =
            format!("TOKEN=t rcsim explore my.json --seeds 1 --out s{length} --resume-if-same {program}");
        bash(&folder, &format!("{line} || true; {line}"), 5);
    }
}

#[test]
fn an_error_hides_the_password_of_a_url_in_place_of_a_file() {
    let folder = crate::binary::empty_folder("secrets-url");
    let error = bash(&folder, "rcsim run redis://:Zq7xK9mPw2@n1:6379", 2).stderr;
    assert!(error.contains("@n1") && !error.contains("Zq7"), "{error}");
}

#[test]
fn an_error_hides_the_password_in_a_line_that_it_quotes() {
    let folder = crate::binary::empty_folder("secrets-quoted");
    for client in [
        r#""rate": "10", "password": "hunter-2-pw""#,
        r#""pasword": "hunter-2-pw""#,
        r#""password": "hunter-2-pw" "rate": "10/s""#,
    ] {
        fs::write(
            folder.join("my.json"),
            format!(r#"{{ "name": "x", "clients": [{{ "name": "c", {client} }}] }}"#),
        )
        .unwrap();
        for command in ["run my.json --format junit", "check my.json", "check my.json --format json"] {
            let ended = bash(&folder, &format!("rcsim {command} 2>&1 || true"), 0).stdout;
            assert!(ended.contains("my.json") && !ended.contains("hunter"), "{ended}");
        }
    }
}
