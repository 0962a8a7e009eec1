//! Runs that are forked from an earlier one must equal those from the start.

use std::fs;

use rcsim_protocol::key_hash::mix;
use rcsim_world::Servers;

use super::{PRELUDE, Program, allowed, results, run_with};

/// A child and a thread count in memory that a fork can get wrong, and a subprocess starts after the faults.
const WORKER: &str = r#"
#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
long *shared, *own;
void *tick(void *count) { for (;;) usleep(70000), ++*(long *)count; }
int main(int count, char **words) {
    setlinebuf(stdout);
    int file = open("counts", O_RDWR | O_CREAT, 0600);
    ftruncate(file, 8);
    shared = mmap(0, 8, 3, MAP_SHARED | (*words[1] == 'a' ? MAP_ANONYMOUS : 0), file, 0);
    own = mmap(0, 8, 3, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    madvise(own, 8, MADV_DONTFORK), madvise(own, 8, MADV_WIPEONFORK);
    if (!fork()) tick(shared);
    pthread_t thread;
    pthread_create(&thread, 0, tick, own);
    for (int round = 0; round < 8; round++) {
        usleep(200000);
        show(ask("n1", "INCR b"));
        long stored;
        pread(file, &stored, 8, 0);
        printf("%ld %ld %ld %ld\n", ms(), *shared, stored, *own);
    }
    return system("echo end");
}
"#;

fn fault(seed: u64) -> String {
    let faults = [
        r#""lose-reply": true"#,
        r#""reset-connection": true"#,
        r#""pause": "it", "for": "1s""#,
        r#""crash": "it""#,
        r#""move-slot": true"#,
        r#""pause": "host-of:it", "for": "1s""#,
    ];
    format!(
        r#"{{ "when": {{ "command": "INCR", "nth": {} }}, {} }}"#,
        1 + mix(seed) % 9,
        faults[seed as usize % faults.len()]
    )
}

#[test]
#[ignore = "slow"]
fn a_branch_has_the_fingerprint_of_a_whole_run() {
    let program = Program::compile(&format!("{PRELUDE}{WORKER}"), &[]);
    for (memory, can_fork) in [("anonymous", false), ("file", true)] {
        let entry = program.entry(memory, "");
        let outcome = |servers: &Servers, seed: u64| {
            let engine = run_with(servers, 1, &[&entry, &fault(seed)]);
            (results(&engine), engine.fingerprint().to_string())
        };
        let whole = Vec::from_iter((0..24).map(|seed| outcome(&allowed(), seed)));
        assert!(std::collections::BTreeSet::from_iter(&whole).len() > 12, "{whole:?}");
        let branches = Servers::default().with_programs(rcsim_processes::launcher().with_branches());
        assert!(results(&run_with(&branches, 1, &[&entry]))[0].0.ends_with("end\n"));
        if can_fork {
            // So none can start anew.
            fs::remove_file(program.path("program")).unwrap();
        }
        for (seed, whole) in (0..).zip(whole) {
            assert_eq!(outcome(&branches, seed), whole, "{memory}: {}", fault(seed));
        }
    }
}

#[test]
#[ignore = "slow"]
fn a_program_that_does_not_repeat_its_record_is_an_error_once_and_then_starts_anew() {
    let [program, other] =
        ["1", "2"].map(|text| Program::with_main(&format!(r#"puts("{text}"); sleep(1);"#)));
    let branches = Servers::default().with_programs(rcsim_processes::launcher().with_branches());
    let run = || run_with(&branches, 1, &[&program.entry("", "")]);
    run();
    fs::rename(other.path("program"), program.path("program")).unwrap();
    let paused = r#"{ "at": "1.5s", "pause": "app", "for": "1s" }"#;
    let error = run_with(&branches, 1, &[&program.entry("", ""), paused]).world().binaries().error();
    assert!(error.unwrap().to_string().contains("does not repeat its first run"));
    assert_eq!(results(&run()), [("2\n".to_owned(), Some(0))]);
}
