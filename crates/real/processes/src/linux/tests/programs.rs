//! Tests with small C programs, for behaviour that a server does not show on request.

use std::io::{BufRead, BufReader, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use std::{env, fs, thread};

use rcsim_process_api::{
    BinaryError, Exit, HANG_STACK, Input, Launch, Query, STACK_OVERFLOW, SocketError, SocketId,
};

use super::host::{Hosts, MS, launch};
use crate::linux::executable::Executable;
use crate::linux::server::Server;

const HEADERS: &str = "arpa/inet.h errno.h fcntl.h netdb.h poll.h pthread.h signal.h stdio.h stdlib.h string.h \
                       sys/epoll.h sys/random.h sys/syscall.h sys/sysinfo.h sys/utsname.h sys/wait.h time.h unistd.h";

/// Helpers for all programs.
const PRELUDE: &str = r#"
long ms(void) { struct timespec t; clock_gettime(CLOCK_MONOTONIC, &t); return t.tv_sec * 1000 + t.tv_nsec / 1000000; }
#ifdef __aarch64__
long counter(void) { long ticks; __asm__ volatile("mrs %0, cntvct_el0" : "=r"(ticks)); return ticks; }
#define RAW_CALL(number) __asm__ volatile("mov x8, %0; svc 0" : : "i"(number) : "x0", "x8")
#else
#define counter __builtin_ia32_rdtsc
#define RAW_CALL(number) __asm__ volatile("mov %0, %%eax; syscall" : : "i"(number) : "rax", "rcx", "r11")
#endif
int serve(void) {
    struct sockaddr_in address = { AF_INET, htons(6379) };
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    bind(listener, (void *)&address, sizeof address);
    listen(listener, 1);
    return listener;
}
int watch(int poller, int descriptor) {
    struct epoll_event event = { EPOLLIN, { .fd = descriptor } };
    epoll_ctl(poller, EPOLL_CTL_ADD, descriptor, &event);
    return descriptor;
}
"#;

/// A file that is removed when this is dropped.
pub(super) struct Temporary(pub(super) PathBuf);

impl Temporary {
    pub(super) fn new() -> Self {
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let name = format!("rcsim-driver-{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
        Self(env::temp_dir().join(name))
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.0);
    }
}

/// Compiles the body of `main`, after some definitions.
pub(super) fn compile(definitions: &str, body: &str, flags: &[&str]) -> Temporary {
    let includes: String = HEADERS.split_whitespace().map(|name| format!("#include <{name}>\n")).collect();
    let source = format!(
        "#define _GNU_SOURCE\n{includes}{PRELUDE}{definitions}\nint main(void) {{ setlinebuf(stdout); {body} }}"
    );
    let program = Temporary::new();
    let mut compiler = Command::new("cc");
    compiler.args(["-xc", "-", "-w", "-pthread", "-D_FILE_OFFSET_BITS=64", "-o"]).arg(&program.0).args(flags);
    let mut compiler = compiler.stdin(Stdio::piped()).spawn().unwrap();
    compiler.stdin.take().unwrap().write_all(source.as_bytes()).unwrap();
    assert!(compiler.wait().unwrap().success());
    program
}

pub(super) fn start_with(program: &Path, launch: Launch) -> Hosts {
    start_executable(Executable::open(program).unwrap().0, launch)
}

/// Starts a program that hangs on purpose, with a watchdog that gives up early.
pub(super) fn start_hanging(program: &Path) -> Hosts {
    let (mut executable, _) = Executable::open(program).unwrap();
    executable.spin_limit = Duration::from_millis(200);
    start_executable(executable, launch(0, ""))
}

fn start_executable(executable: Executable, launch: Launch) -> Hosts {
    let executable = Arc::new(executable);
    let mut hosts = Hosts::default();
    hosts.add(Box::new(Server::start(&executable, "program", launch).unwrap()));
    hosts
}

/// Starts a program, and runs it until it first blocks.
fn start(definitions: &str, body: &str) -> Hosts {
    let mut hosts = start_with(&compile(definitions, body, &[]).0, launch(0, ""));
    hosts.run_for(0).unwrap();
    hosts
}

/// Runs a program for a minute, and returns its log and its end.
fn finish(mut hosts: Hosts) -> (String, Option<Exit>) {
    hosts.run_for(60_000 * MS).unwrap();
    let host = hosts.all.remove(0);
    (host.log, host.exit)
}

fn succeeded(log: &str) -> (String, Option<Exit>) {
    (log.to_owned(), Some(Exit::Status(0)))
}

/// Whether a process exists and is no zombie.
fn is_running(id: u32) -> bool {
    fs::read_to_string(format!("/proc/{id}/stat")).is_ok_and(|status| !status.contains(") Z "))
}

fn allowed_cores() -> String {
    let status = fs::read_to_string("/proc/thread-self/status").unwrap();
    status.lines().find(|line| line.starts_with("Cpus_allowed_list")).unwrap().to_owned()
}

#[test]
fn a_call_that_is_not_simulated_is_an_error_with_its_name() {
    let raw_call = "RAW_CALL(SYS_inotify_init1);";
    let block_signals =
        "sigset_t all; sigfillset(&all); sigprocmask(SIG_BLOCK, &all, 0); signal(SIGSYS, SIG_IGN);";
    let mut hosts = start_with(&compile("", &format!("{block_signals}{raw_call}"), &[]).0, launch(0, ""));
    let id = hosts.all[0].process.real_process_id();
    assert_eq!(hosts.run_for(0), Err(BinaryError::UnsimulatedCall("inotify_init1".to_owned())));
    assert!(!is_running(id));
}

#[test]
fn clock_reads_inside_the_c_library_are_virtual() {
    let body = r#"
        struct timespec time;
        sleep(2);
        timespec_get(&time, TIME_UTC);
        printf("%ld %ld\n", time.tv_sec, clock());"#;
    assert_eq!(finish(start("", body)), succeeded("1700000002 2000000\n"));
}

#[test]
fn the_timestamp_counter_is_virtual_for_a_program_that_first_reads_it_late() {
    let body = r#"
        struct epoll_event event;
        int poller = epoll_create1(0);
        for (int i = 0; i < 1000; i++) epoll_wait(poller, &event, 1, 1);
        printf("%lld\n", counter());"#;
    assert_eq!(finish(start("", body)), succeeded("1000000000\n"));
}

#[test]
fn starting_programs_and_loading_modules_are_refused() {
    let load = r#"void *dlopen(const char *, int); dlopen("/data/module.so", 2);"#;
    for (body, word) in [(r#"execl("/data/other", "other", NULL);"#, "execve"), (load, "loadmodule")] {
        let error = start_with(&compile("", body, &["-ldl"]).0, launch(0, "")).run_for(0).unwrap_err();
        assert!(error.to_string().contains(word), "{error}");
    }
}

#[test]
fn the_watchdog_ends_a_spinning_program_and_keeps_its_last_words() {
    let mut hosts = start_hanging(&compile("", r#"write(1, "spinning", 8); for (;;);"#, &[]).0);
    hosts.run_for(0).unwrap();
    assert_eq!(finish(hosts), (format!("spinning{HANG_STACK}main < _start\n"), Some(Exit::Spinning)));
}

#[test]
#[ignore = "slow"]
fn the_stack_of_a_hang_begins_at_the_loop_and_not_at_the_function_that_takes_its_time() {
    let definitions = "static void work(void) { for (int i = 0; i < 2000; i++); }
        static void circle(void) { for (;;) work(); }
        void *thread(void *_) { circle(); }";
    let log = |body: &str, flags: &[&str]| {
        let mut hosts = start_hanging(&compile(definitions, body, flags).0);
        hosts.run_for(0).unwrap();
        finish(hosts).0.replace(HANG_STACK, "")
    };
    assert_eq!(log("circle();", &["-no-pie"]), "circle < main < _start\n");
    assert_eq!(log("if (!fork()) circle(); sleep(1);", &[]), "circle < main < _start\n");
    assert_eq!(log("pthread_t id; pthread_create(&id, 0, thread, 0); sleep(1);", &[]), "circle < thread\n");
    let stripped = log("circle();", &["-s", "-rdynamic"]);
    assert!(stripped.starts_with("+0x") && stripped.ends_with(" < main < _start\n"), "{stripped}");
    assert_eq!(log("circle();", &["-s", "-rdynamic"]), stripped);
}

#[test]
fn the_watchdog_ends_a_deadlock_but_no_long_wait() {
    let definitions = r#"
        pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
        volatile int is_done;
        pthread_t thread;
        void *needs_lock(void *_) { pthread_mutex_lock(&lock); is_done = 1; return 0; }
        void *takes_long(void *_) { sleep(30); is_done = 1; return 0; }"#;
    let end =
        |body: &str| finish(start(definitions, &format!("pthread_mutex_lock(&lock); {body} return 0;"))).1;
    for wait in ["pthread_join(thread, 0);", "while (!is_done) usleep(1000);"] {
        let with = |work: &str| end(&format!("pthread_create(&thread, 0, {work}, 0); {wait}"));
        assert_eq!(with("needs_lock"), Some(Exit::Deadlocked), "{wait}");
        assert_eq!(with("takes_long"), Some(Exit::Status(0)), "{wait}");
    }
    let delay_per_key =
        r#"for (int key = 0; key < 20000; key++) { usleep(1000); if (key % 1000 == 0) puts(""); }"#;
    for wait in ["sleep(30);", "while (ms() < 5000) usleep(100);", delay_per_key] {
        assert_eq!(end(wait), Some(Exit::Status(0)), "{wait}");
    }
}

#[test]
#[ignore = "slow"]
fn a_futex_wait_of_a_busy_thread_gets_its_wake_up() {
    let definitions = r#"
        volatile int go, word;
        void futex(volatile int *at, int wakes) { syscall(SYS_futex, at, wakes, wakes, 0); }
        void *work(void *calls) {
            usleep(1000);
            go = 1, futex(&go, 1);
            for (long call = 0; call < (long)calls; call++) getppid();
            while (!word) futex(&word, 0);
        }"#;
    // With one of these numbers, the wait is the first call that is charged for being busy.
    let body = r#"
        for (long calls = 19998; calls <= 20000; calls++) {
            pthread_t thread;
            go = word = 0;
            pthread_create(&thread, 0, work, (void *)calls);
            while (!go) futex(&go, 0);
            word = 1, futex(&word, 1);
            pthread_join(thread, 0);
        }"#;
    assert_eq!(finish(start(definitions, body)), succeeded(""));
}

#[test]
fn loops_that_never_block_see_time_pass() {
    let body = r#"
        struct epoll_event event;
        int poller = epoll_create1(0);
        while (ms() < 5000);
        while (time(0) < 1700000010);
        while (ms() < 15000) epoll_wait(poller, &event, 1, 0);
        puts("done");"#;
    assert_eq!(finish(start("", body)), succeeded("done\n"));
}

#[test]
fn threads_wait_for_each_other_and_are_joined_and_cancelled() {
    let definitions = r#"
        pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
        pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
        __thread long own;
        void *work(void *number) {
            own = (long)number;
            pthread_mutex_lock(&lock);
            usleep(10000);
            printf("%ld at %ld\n", own, ms());
            pthread_cond_signal(&changed);
            pthread_mutex_unlock(&lock);
            return number;
        }
        void *rest(void *unused) { sleep(1000); }"#;
    let body = r#"
        pthread_t first, second, third;
        void *result;
        struct timespec limit = { 1700000001, 0 };
        pthread_mutex_lock(&lock);
        pthread_create(&first, 0, work, (void *)1);
        pthread_create(&second, 0, work, (void *)2);
        pthread_create(&third, 0, rest, 0);
        while (pthread_cond_timedwait(&changed, &lock, &limit) == 0);
        pthread_join(second, &result);
        printf("joined %ld at %ld, own %ld\n", result, ms(), own);
        pthread_cancel(third);
        pthread_join(third, &result);
        printf("cancelled %d\n", result == PTHREAD_CANCELED);"#;
    assert_eq!(
        finish(start(definitions, body)),
        succeeded("1 at 10\n2 at 20\njoined 2 at 1000, own 0\ncancelled 1\n")
    );
}

#[test]
fn a_child_fills_a_pipe_and_another_is_killed() {
    let body = r#"
        static char buffer[100000];
        int ends[2], status, total = 0, count;
        pipe(ends);
        if (fork() == 0) {
            while (total < 300000) total += write(ends[1], buffer, 300000 - total < 100000 ? 300000 - total : 100000);
            _exit(7);
        }
        close(ends[1]);
        while ((count = read(ends[0], buffer, 1000)) > 0) total += count;
        wait(&status);
        printf("%d bytes, status %d\n", total, WEXITSTATUS(status));
        int child = fork();
        if (child == 0) pause();
        sleep(1);
        printf("running %d\n", waitpid(child, &status, WNOHANG) == 0);
        kill(child, SIGUSR1);
        printf("reaped %d, ", wait(&status) == child);
        printf("signal %d, then %d\n", WTERMSIG(status), wait(0));"#;
    let expected = "300000 bytes, status 7\nrunning 1\nreaped 1, signal 10, then -1\n";
    assert_eq!(finish(start("", body)), succeeded(expected));
}

#[test]
fn signals_interrupt_sleeps_and_respect_the_mask() {
    let definitions = r#"void handle(int signal) { printf("signal %d at %ld\n", signal, ms()); }"#;
    let body = r#"
        sigset_t set;
        signal(SIGTERM, handle);
        printf("%d s left\n", sleep(10));
        sigemptyset(&set);
        sigaddset(&set, SIGTERM);
        sigprocmask(SIG_BLOCK, &set, 0);
        raise(SIGTERM);
        sleep(1);
        sigprocmask(SIG_UNBLOCK, &set, 0);
        abort();"#;
    let mut hosts = start(definitions, body);
    hosts.run_for(3000 * MS).unwrap();
    hosts.push(0, Input::Terminate);
    let log = "signal 15 at 3000\n7 s left\nsignal 15 at 4000\n".to_owned();
    assert_eq!(finish(hosts), (log, Some(Exit::Signal(libc::SIGABRT))));
}

#[test]
fn a_fault_and_a_stack_overflow_are_signals_and_the_log_names_the_overflow() {
    for body in ["*(volatile int *)0 = 0;", "write(1, (void *)8, 1000);", "main();"] {
        let (log, exit) = finish(start("", body));
        assert_eq!(exit, Some(Exit::Signal(libc::SIGSEGV)));
        assert_eq!(log.contains(STACK_OVERFLOW), body == "main();", "{log}");
    }
}

#[test]
fn the_stack_overflow_of_a_child_is_not_logged_as_that_of_the_server() {
    let body = "if (fork() == 0) descend(); wait(0); return 0;";
    let log = "rcsim: a forked child's stack overflowed\n".to_owned();
    assert_eq!(finish(start("void descend(void) { descend(); }", body)), (log, Some(Exit::Status(0))));
}

#[test]
fn epoll_reports_sockets_in_the_order_of_arrival_and_after_the_iteration_duration() {
    let body = r#"
        struct epoll_event events[8];
        char text[9];
        int poller = epoll_create1(0), listener = serve();
        for (int i = 0; i < 3; i++) read(watch(poller, accept4(listener, 0, 0, SOCK_NONBLOCK)), text, 9);
        for (;;) {
            int count = epoll_wait(poller, events, 8, -1);
            printf("%d at %ld:", count, ms());
            for (int i = 0; i < count; i++) {
                int length = read(events[i].data.fd, text, 9);
                printf(" %.*s", length < 0 ? 0 : length, text);
                if (length <= 0) printf(length == 0 ? "end" : errno == ECONNRESET ? "reset" : "?"), close(events[i].data.fd);
            }
            puts("");
        }"#;
    let mut hosts = start("", body);
    let [first, second, third]: [SocketId; 3] = [(); 3].map(|()| hosts.send(0, "").1);
    hosts.run_for(1000 * MS).unwrap();
    hosts.push(0, Input::IterationDuration(500 * MS));
    hosts.push(0, Input::Data(third, b"c".to_vec()));
    hosts.push(0, Input::Data(first, b"a".to_vec()));
    assert_eq!(hosts.all[0].process.unread_bytes(first), 1);
    hosts.run_for(100 * MS).unwrap();
    hosts.push(0, Input::EndOfStream(second));
    hosts.push(0, Input::Failed(first, SocketError::Reset));
    hosts.run_for(1900 * MS).unwrap();
    hosts.push(0, Input::Continue);
    assert_eq!(finish(hosts).0, "2 at 1000: c a\n2 at 1500: reset end\n-1 at 3000:\n");
}

#[test]
fn calls_that_are_answered_without_a_round_trip_agree_with_the_kernel() {
    let body = r#"
        struct epoll_event event;
        struct addrinfo *found;
        struct sockaddr_in peer;
        char text[9];
        int poller = epoll_create1(0), client = watch(poller, accept4(serve(), 0, 0, SOCK_NONBLOCK)), size = 99;
        epoll_wait(poller, &event, 1, -1);
        getpeername(client, (void *)&peer, &size);
        getaddrinfo("10.0.1.1", "40000", 0, &found);
        printf("%s %d %d:", inet_ntoa(peer.sin_addr), size, memcmp(&peer, found->ai_addr, found->ai_addrlen));
        for (int i = 0; i < 3; i++) printf(" %d", read(client, text, 4));
        for (int i = 0; i < 2; i++) printf(" %d", epoll_ctl(poller, EPOLL_CTL_DEL, client, 0));
        for (int i = 0; i < 2; i++) printf(" %d", close(client));
        printf(" %d\n", write(client, text, 1));"#;
    let mut hosts = start("", body);
    hosts.send(0, "abcde");
    assert_eq!(finish(hosts), succeeded("10.0.1.1 16 0: 4 3 -1 0 -1 0 -1 -1\n"));
}

#[test]
fn a_large_write_waits_for_room_and_loses_nothing() {
    let body = r#"
        int client = accept(serve(), 0, 0), size = 9 << 20;
        char *bytes = malloc(size);
        for (int i = 0; i < size; i++) bytes[i] = 'a' + i % 23;
        for (int sent = 0; sent < size;) sent += write(client, bytes + sent, size - sent);"#;
    let mut hosts = start("", body);
    let client = hosts.send(0, "");
    hosts.run_for(MS).unwrap();
    let alphabet = "abcdefghijklmnopqrstuvw";
    assert!(hosts.reply(client) == alphabet.repeat((9 << 20) / alphabet.len() + 1)[..9 << 20]);
}

#[test]
fn a_connection_is_refused_and_a_name_is_unknown() {
    let body = r#"
        struct addrinfo *found;
        printf("%d ", getaddrinfo("nowhere", "1", 0, &found) == EAI_NONAME);
        getaddrinfo("n7", "6379", 0, &found);
        printf("%s ", inet_ntoa(((struct sockaddr_in *)found->ai_addr)->sin_addr));
        struct pollfd entry = { socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0), POLLOUT };
        connect(entry.fd, found->ai_addr, found->ai_addrlen);
        int error = errno, size = sizeof error;
        printf("%d ", error == EINPROGRESS);
        poll(&entry, 1, 100);
        getsockopt(entry.fd, SOL_SOCKET, SO_ERROR, &error, &size);
        printf("%d at %ld\n", error == ECONNREFUSED, ms());
        freeaddrinfo(found);"#;
    assert_eq!(finish(start("", body)), succeeded("1 10.0.0.8 1 1 at 0\n"));
}

#[test]
fn files_go_to_the_host_and_not_to_the_machine() {
    let real = Temporary::new();
    let body = r#"
        char line[99];
        FILE *file = fopen(PATH, "w+");
        fputs("first\nsecond\n", file);
        fclose(file);
        truncate(PATH, 9);
        rename(PATH, "sub/../moved");
        file = fopen("/data/moved", "r");
        fseek(file, -3, SEEK_END);
        printf("%s %d\n", fgets(line, 99, file), access(PATH, F_OK));
        fopen(PATH, "w");"#;
    let hosts = start(&format!("#define PATH {:?}", real.0), body);
    assert_eq!(hosts.all[0].disk.file("/data/moved"), Some(&b"first\nsec"[..]));
    assert_eq!(finish(hosts), succeeded("sec -1\n"));
    assert!(!real.0.exists());
}

#[test]
fn nothing_of_the_machine_reaches_a_program_and_randomness_follows_the_seed() {
    let body = r#"
        struct utsname names;
        char temporary[] = "XXXXXX";
        long random, now = time(0);
        uname(&names);
        usleep(5);
        printf("%s %d %ld %lld %p %s", names.nodename, get_nprocs(), sysconf(_SC_PHYS_PAGES) * getpagesize() >> 30, counter(),
               malloc(1 << 20), ctime(&now));
        getentropy(&random, sizeof random);
        mkstemp(temporary);
        printf("%d %lx %s\n", getpid(), random, temporary);"#;
    let program = compile("", body, &[]);
    let [first, again, other] =
        [1, 1, 2].map(|seed| finish(start_with(&program.0, Launch { seed, ..launch(0, "") })).0);
    let block = if cfg!(target_arch = "aarch64") { "0x210000800010" } else { "0x200000800010" };
    assert!(first.starts_with(&format!("n0 1 16 5000 {block} Tue Nov 14 22:13:20 2023\n")), "{first}");
    assert_eq!(first, again);
    let first = first.lines().nth(1).unwrap();
    let other = other.lines().nth(1).unwrap();
    assert!(first.split(' ').zip(other.split(' ')).all(|(left, right)| left != right), "{first}, {other}");
}

#[test]
fn a_replay_continues_from_the_same_state() {
    let body = r#"
        int client = accept(serve(), 0, 0);
        char text[9];
        long random, total = 0;
        getentropy(&random, sizeof random);
        for (int count; (count = read(client, text, 9)) > 0;) total += count;
        printf("%ld %lx\n", total, random);"#;
    let program = compile("", body, &[]);
    let mut original = start_with(&program.0, launch(0, ""));
    original.run_for(0).unwrap();
    let (_, client) = original.send(0, "abc");
    original.run_for(0).unwrap();
    let mut copy = Hosts::default();
    copy.add(original.all[0].process.replay());
    copy.push(0, Input::Data(client, b"de".to_vec()));
    let [original, copy] = [original, copy].map(|mut hosts| {
        hosts.push(0, Input::EndOfStream(client));
        finish(hosts).0
    });
    assert_eq!(original.strip_prefix("5 ").unwrap(), copy.strip_prefix("7 ").unwrap());

    let forgetful = start_with(&program.0, Launch { keeps_inputs: false, ..launch(0, "") });
    let mut copy = Hosts::default();
    copy.add(forgetful.all[0].process.replay());
    assert!(matches!(copy.run_for(0), Err(BinaryError::Unsupported(_))));
}

#[test]
fn a_query_that_crashes_fails_an_assertion_or_lacks_its_function_has_no_answer_and_does_no_harm() {
    let definitions = "char *clusterGenNodesDescription(void) { return *(char *volatile *)0; } void sdsfree(void) {} \
 int isPausedActions(void) { for (;;) write(1, \"BUG REPORT START\", 16); }";
    let body = r#"struct epoll_event event; epoll_wait(epoll_create1(0), &event, 1, 1000); puts("alive");"#;
    let mut hosts = start_with(&compile(definitions, body, &["-rdynamic"]).0, launch(0, ""));
    hosts.run_for(0).unwrap();
    assert_eq!(
        [Query::NodeTable, Query::WritesPaused, Query::Snapshot]
            .map(|query| hosts.all[0].process.query(query)),
        [None, None, None]
    );
    assert_eq!(finish(hosts), succeeded("alive\n"));
}

#[test]
fn a_query_that_logs_has_its_answer_and_leaves_the_log_to_other_threads() {
    let definitions = r#"
        int isPausedActions(void) { puts("asked"); return 1; }
        void *logs(void *_) { sleep(1); puts("background"); return 0; }"#;
    let body = r#"
        pthread_t thread;
        struct epoll_event event;
        puts("ready");
        pthread_create(&thread, 0, logs, 0);
        epoll_wait(epoll_create1(0), &event, 1, 500);
        pthread_join(thread, 0);"#;
    let mut hosts = start_with(&compile(definitions, body, &["-rdynamic"]).0, launch(0, ""));
    hosts.run_for(0).unwrap();
    let answer = hosts.all[0].process.query(Query::WritesPaused);
    assert_eq!(finish(hosts), succeeded("ready\nbackground\n"));
    assert!(answer.is_some());
}

#[test]
fn a_server_outlives_its_thread_and_leaves_no_process_and_no_pin_behind() {
    let before = allowed_cores();
    let create = || start("", r#"fork(); sleep(1); puts("awake"); pause();"#);
    let mut hosts = thread::scope(|scope| scope.spawn(create).join().unwrap());
    hosts.run_for(1000 * MS).unwrap();
    assert_eq!(hosts.all[0].log, "awake\nawake\n");
    let group = group_of(hosts.all[0].process.real_process_id());
    assert_eq!(group.len(), 2);
    assert!(!allowed_cores().contains([',', '-']));
    drop(hosts);
    assert!(group.iter().all(|id| !Path::new(&format!("/proc/{id}")).exists()));
    assert_eq!(allowed_cores(), before);
}

/// The processes in the group of a server.
pub(super) fn group_of(server: u32) -> Vec<u32> {
    let ids =
        fs::read_dir("/proc").unwrap().filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
    let group = |id: u32| {
        let status = fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
        status.rsplit_once(") ")?.1.split(' ').nth(2)?.parse::<u32>().ok()
    };
    ids.filter(|&id| group(id) == Some(server)).collect()
}

#[test]
fn no_process_survives_sigkill_of_the_driver() {
    const IS_VICTIM: &str = "RCSIM_TEST_IS_VICTIM";
    if env::var_os(IS_VICTIM).is_some() {
        let hosts = start("", "fork(); pause();");
        println!("\nserver {}", hosts.all[0].process.real_process_id());
        return thread::sleep(Duration::from_secs(60));
    }
    let mut driver = Command::new(env::current_exe().unwrap());
    driver.args(["no_process_survives_sigkill", "--nocapture"]).env(IS_VICTIM, "1");
    let mut driver = driver.stdout(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(driver.stdout.take().unwrap()).lines();
    let group = group_of(lines.find_map(|line| line.ok()?.strip_prefix("server ")?.parse().ok()).unwrap());
    assert_eq!(group.len(), 2);
    driver.kill().unwrap();
    driver.wait().unwrap();
    let are_all_gone = || !group.iter().any(|&id| is_running(id));
    assert!((0..1000).any(|_| {
        thread::sleep(Duration::from_millis(10));
        are_all_gone()
    }));
}
