//! No output replaces an input, another output or a scenario, and files are replaced whole or not at all.

use std::path::Path;

use crate::binary::{bash, folder_with_scenario};

fn checksums(folder: &Path) -> String {
    bash(folder, "find . -type f -exec cksum {} + | sort", 0).stdout
}

fn assert_refused(name: &str, setup: &str, why: &str, lines: &[&str]) {
    let folder = folder_with_scenario(name);
    bash(&folder, setup, 0);
    let before = checksums(&folder);
    for line in lines {
        let ended = bash(&folder, &format!("rcsim {line}"), 2);
        // A file of another kind may be refused before the command knows that it is an input.
        let is_refused = ended.stderr.contains(why) || ended.stderr.contains("so it is not overwritten");
        assert!(ended.stdout.is_empty() && is_refused, "{line}: {ended:?}");
    }
    assert_eq!(checksums(&folder), before);
}

#[test]
fn no_output_replaces_an_input_under_any_name() {
    let setup = r"ln -s my.json soft; ln my.json hard; ln -s . here; echo '# text' > k; echo A=1 > .env
        printf 'services:\n  a:\n    image: redis:7.0\n    command: redis-server --cluster-enabled yes\n' > compose.yml";
    let lines = [
        "run my.json --html my.json",
        "run my --trace soft",
        "run soft --history hard",
        "run my.json --trace new/../here/my.json",
        "shrink - --out my.json --force < my.json",
        "shrink my.json --out ./my.json --force",
        "import logs k -o k",
        "import compose -o compose.yml --force",
        "import compose -o .env",
        "serve my.json --port 0 --until-eof --ports-file my.json",
        "test-client --expect k --html k -- true",
        "test-client --html k -- sh -c 'sh k'",
        "test-client --html k --server ./k -- true",
    ];
    assert_refused("over-input", setup, "this command also uses", &lines);
}

#[test]
#[ignore = "slow"]
#[cfg(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"), target_env = "gnu"))]
fn no_output_replaces_a_file_of_a_program() {
    let setup = r#"ln -s "$(python3 -c 'import sys; print(sys.executable)')" python
        echo 'import plain, compiled; 1 / 0' > app.py; echo 'a = 1' | tee plain.py compiled.py; ln plain.py hard
        ./python -m py_compile compiled.py
        echo 'int f() { return 0; }' | cc -x c -shared -o libf.so -
        echo 'int f(); int main() { return f(); }' | cc -x c -o app - -x none ./libf.so
        rcsim explore my.json --seeds 1 --out part -- ./python -S app.py || true"#;
    let lines = [
        "run my.json --html app.py -- ./python -S app.py",
        "run my.json --html app.py -- ./python -S -m app",
        "run my.json --trace hard -- ./python -S app.py",
        "run my.json --history compiled.py -- ./python -S app.py",
        "run my.json --html app -- ./app",
        "run my.json --html libf.so -- ./app",
        "shrink my.json --out plain.py -- ./python -S app.py",
        "compare my.json --seeds 1 --vary hz=5,10 --html plain.py -- ./python -S app.py",
        "explore my.json --seeds 1 --html plain.py -- ./python -S app.py > /dev/null",
        "explore --resume part --allow-exec --html plain.py",
        "merge part --out whole --html plain.py",
    ];
    assert_refused("over-program", setup, "as a file of the program", &lines);
}

#[test]
fn no_output_replaces_another_even_if_neither_exists() {
    let lines = [
        "run my.json --html x --trace ./x",
        "run my.json --trace x --trace dangling",
        "run my.json --html x --history empty >> empty",
        "compare my.json --seeds 1 --vary hz=5,10 --out x --html x",
        "explore my.json --seeds 1 --out x --html x",
        "explore my.json --seeds 1 --out x --html x/summary.json",
        "explore --resume part --html part/results.jsonl",
        "merge part --out x --html part/sweep.json",
        "test-client --write-expected x --html x -- true",
    ];
    let setup = "ln -s x dangling; touch empty; rcsim explore my.json --seeds 1 --out part";
    assert_refused("over-output", setup, "this command also uses", &lines);
}

#[test]
fn no_other_output_replaces_a_scenario_even_a_broken_one() {
    let setup = r#"printf '// mine\n{ "format": 1, /* a */ "cluster": [' > broken; echo 'services:' > c.yml
        echo '{ "nmae": "x", "until": "1s" }' > misspelt; printf '```json\n{ "timeline" : [] }' > fenced"#;
    let lines = [
        "run my.json --html misspelt",
        "run my.json --html fenced",
        "run --html my.json",
        "explore my.json --html my.json",
        "run my.json --trace broken",
        "run my.json --history c.yml",
    ];
    assert_refused("over-scenario", setup, "is not overwritten", &lines);
}

#[test]
fn a_sweep_keeps_the_files_of_the_user() {
    let setup = "cp my.json scenario.json; mkdir -p a/failures; cp my.json a/failures/seed-1.json";
    let lines = ["explore scenario.json --seeds 1 --out .", "explore my.json --seeds 1 --out a"];
    assert_refused("over-folder", setup, "the sweep would overwrite it", &lines);
    let script = "rcsim explore my.json --seeds 1 --out a --html a/page.html; mkdir a/failures
        cp my.json a/failures/small.json; cp my.json a/failures/seed-9.json
        rcsim plan my.json --out a/failures/seed-8.json
        rcsim explore a/scenario.json --seeds 1 --out a --resume-if-same
        test $(ls a/failures | paste -s -d , -) = seed-9.json,small.json";
    bash(&folder_with_scenario("in-folder"), script, 0);
}

#[test]
fn a_write_that_fails_leaves_the_old_file_and_no_other() {
    let folder = folder_with_scenario("failed-write");
    bash(&folder, "rcsim run my.json --until 10ms --html page --trace run.pcap", 0);
    let before = checksums(&folder);
    for option in ["--html page", "--trace run.pcap", "--html new"] {
        let script = format!("trap '' XFSZ; ulimit -f 1; rcsim run my.json --until 2s {option}");
        assert!(bash(&folder, &script, 2).stderr.contains("too large"), "{option}");
        assert_eq!(checksums(&folder), before, "{option}");
    }
}

#[test]
fn earlier_outputs_are_replaced_with_their_links_and_permissions_kept() {
    let script = r#"touch page; chmod 600 page; ln -s page link
        for _ in 1 2; do
          rcsim run my.json --set 'clients=[{"name":"c","rate":"100/s"}]' --html link --trace t.json --history h.json
          rcsim serve --port 0 --ports-file ports.json --format json --until-eof | sed -n 1p > next; mv next ports.json
        done
        test -L link; test -s page; test -s h.json; test -s ports.json; ls -l page | grep ^-rw-------"#;
    bash(&folder_with_scenario("replaced"), script, 0);
}

#[test]
fn pipes_and_standard_streams_are_written_directly() {
    let script = r#"echo first > all
        rcsim run my.json --trace /dev/stdout --trace /dev/null --history /dev/null >> all
        grep ^first all; grep '"verdict"' all; grep ^verdict: all
        rcsim run my.json --trace /dev/fd/3 3>&1 > /dev/null | grep '"verdict"'"#;
    bash(&folder_with_scenario("streams"), script, 0);
}
