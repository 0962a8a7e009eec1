//! Programs that overwrite the channel and the library, or pass garbage to system calls.
//!
//! They write no process ID but 0, so that a broken guard cannot signal anything; `family` tests the others with a fake.

use std::mem::offset_of;

use rcsim_preload::channel::{Channel, request};
use rcsim_process_api::{Exit, Query};

use super::host::{Hosts, MS, launch};
use super::programs::{Temporary, compile, group_of, start_hanging, start_with};

/// `variable()` finds the library's pointer to the channel, and `AT` is a field of the channel.
const FINDER: &str = r#"
#include <link.h>
#include <sys/mman.h>
#include <sys/syscall.h>
int visit(struct dl_phdr_info *object, size_t size, void *found) {
    for (int i = 0; i < object->dlpi_phnum && !strncmp(object->dlpi_name, "/proc/", 6); i++) {
        const Elf64_Phdr *part = object->dlpi_phdr + i;
        char **words = (char **)(object->dlpi_addr + part->p_vaddr & ~7L);
        for (int k = 0; part->p_type == PT_LOAD && part->p_flags & PF_W && k < part->p_memsz / 8; k++)
            if (words[k] && !madvise(words[k], SIZE, MADV_NORMAL) && *(long *)(words[k] + DRIVER_ID) == DRIVER)
                *(char ***)found = words + k;
    }
    return 0;
}
char **variable(void) { char **found; dl_iterate_phdr(visit, &found); return found; }
#define AT(type, offset) (*(volatile type *)(*variable() + (offset)))
"#;

fn compile_with_finder(definitions: &str, body: &str) -> Temporary {
    let constants = [
        ("SIZE", size_of::<Channel>()),
        ("DRIVER", std::process::id() as usize),
        ("DRIVER_ID", offset_of!(Channel, mailbox.setup.driver_id)),
        ("DRIVER_WORD", offset_of!(Channel, batons.driver)),
        ("CLAIMS", offset_of!(Channel, batons.claimed_ids)),
        ("ORDER", offset_of!(Channel, mailbox.order)),
        ("CALLS", offset_of!(Channel, mailbox.calls.length)),
    ];
    let constants = constants.map(|(name, value)| format!("#define {name} {value}L\n")).concat();
    compile(&format!("{constants}{FINDER}{definitions}"), body, &["-rdynamic"])
}

fn start(body: &str) -> Hosts {
    start_with(&compile_with_finder("", body).0, launch(0, ""))
}

/// Runs a program that must end the run with an error, and leave no process behind.
fn assert_error(body: &str, expected: &str) {
    assert_ends_with_error(start(body), body, expected);
}

fn assert_ends_with_error(mut hosts: Hosts, body: &str, expected: &str) {
    let id = hosts.all[0].process.real_process_id();
    let error = hosts.run_for(1000 * MS).expect_err(body).to_string();
    assert!(error.contains(expected), "{body}: {error}");
    assert_eq!(group_of(id), [0; 0], "{body}");
}

#[test]
fn garbage_in_the_channel_is_an_error() {
    assert_error("AT(int, DRIVER_WORD) = 77; for (;;);", "invalid value");
    assert_error("AT(long, CALLS) = 3; sleep(1);", "malformed");
    // The server continues to write while the driver reads.
    let body = "char *channel = *variable(); AT(long, CALLS) = -1; AT(int, DRIVER_WORD) = 1;
                for (;;) memset(channel + ORDER, 0xee, SIZE - ORDER);";
    assert_error(body, "malformed");
}

#[test]
fn a_child_whose_id_was_erased_is_found_and_killed() {
    assert_error("if (fork()) AT(int, CLAIMS + 4) = 0; sleep(5);", "process ID of a forked child");
}

#[test]
fn a_library_that_has_lost_its_channel_cannot_reach_the_machine() {
    let real = Temporary::new();
    assert_error(
        &format!("*variable() = 0; open({:?}, O_CREAT | O_RDWR, 0600);", real.0),
        "bypassed the simulation",
    );
    assert!(!real.0.exists());
    let body = "int word = 0; *variable() = 0; syscall(SYS_futex, &word, 0, 0, 0);";
    assert_ends_with_error(start_hanging(&compile_with_finder("", body).0), body, "wait for each other");
}

#[test]
fn a_garbage_file_position_is_refused() {
    for call in [
        "ftruncate(file, FAR)",
        r#"truncate("f", FAR)"#,
        r#"pwrite(file, "x", 1, FAR)"#,
        "lseek(file, FAR, 0)",
    ] {
        assert_error(
            &format!(r#"long FAR = 1L << 50; int file = open("f", O_CREAT | O_RDWR, 0600); {call};"#),
            "1 GiB",
        );
    }
}

#[test]
fn garbage_arguments_fail_as_on_linux() {
    let body = format!(
        r#"static char path[5000];
           struct timespec forever = {{ -1UL / 2 }};
           memset(path, 'a', sizeof path - 1);
           printf("%d ", syscall({}L, 9999) < 0 && errno == EINVAL);
           printf("%d ", ftruncate(open("f", O_CREAT | O_RDWR, 0600), -1) < 0 && errno == EINVAL);
           printf("%d\n", open(path, O_CREAT | O_RDWR, 0600) < 0 && errno == ENAMETOOLONG);
           nanosleep(&forever, 0);"#,
        request::FAULT
    );
    let mut hosts = start(&body);
    hosts.run_for(1000 * MS).unwrap();
    assert_eq!((hosts.all[0].log.as_str(), hosts.all[0].exit), ("1 1 1\n", None::<Exit>));
}

#[test]
fn a_query_that_makes_calls_forever_is_an_error() {
    let definitions = "int isPausedActions(void) { for (;;) getuid(); }";
    let body = "struct epoll_event event; epoll_wait(epoll_create1(0), &event, 1, 9);";
    let mut hosts = start_hanging(&compile_with_finder(definitions, body).0);
    hosts.run_for(0).unwrap();
    assert_eq!(hosts.all[0].process.query(Query::WritesPaused), None);
    assert!(hosts.run_for(1000 * MS).unwrap_err().to_string().contains("hung in a query"));
}
