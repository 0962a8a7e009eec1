//! Tests of builds with `--coverage` and with sanitizers, of LD_LIBRARY_PATH, and of the limits of the machine.

use std::fs;
use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use rcsim_process_api::{Coverage, Exit, Query, SANITIZER_END};

use super::host::{Hosts, MS, launch};
use super::programs::{compile, start_with};
use crate::linux::executable::Executable;
use crate::linux::gcov::PrivateFolder;
use crate::linux::server::Server;

const ABORTED: Option<Exit> = Some(Exit::Signal(libc::SIGABRT));

fn run(executable: &Arc<Executable>, arguments: &str) -> Hosts {
    let mut hosts = Hosts::default();
    hosts.add(Box::new(Server::start(executable, "program", launch(0, arguments)).unwrap()));
    hosts.run_for(1000 * MS).unwrap();
    hosts
}

fn output_of(command: &mut Command, folder: &Path) -> String {
    let output = command.current_dir(folder).output().unwrap();
    assert!(output.status.success(), "{output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// Each line that ends with a comment says how often it runs in the test.
const COUNTED: &str = r#"
    #include <sys/epoll.h>
    int fork(void), pause(void), sum;
    void _exit(int), exit(int);
    int isPausedActions(void) {
        return 0; // #####
    }
    int rdbSave(void) {
        return 0; // #####
    }
    int main(int count, char **words) {
        struct epoll_event event;
        for (int i = 0; i < 10; i++)
            sum++; // 30
        if (fork() == 0) {
            sum++; // 3
            pause();
        }
        epoll_wait(epoll_create1(0), &event, 1, 10);
        if (count == 1)
            pause(); // 1
        if (count == 2)
            exit(0); // 1
        __builtin_abort(); // 1
    }"#;

#[test]
fn each_run_of_a_line_counts_once_however_its_process_ends_and_queries_do_not() {
    let folder = PrivateFolder::create().unwrap();
    fs::write(folder.0.join("p.c"), COUNTED).unwrap();
    output_of(Command::new("cc").args(["--coverage", "-rdynamic", "-w", "p.c", "-o", "p"]), &folder.0);
    let executable = Arc::new(Executable::open(&folder.0.join("p")).unwrap().0);
    for arguments in ["", "exit", "crash now"] {
        let hosts = run(&executable, arguments);
        let answers =
            [Query::WritesPaused, Query::Snapshot].map(|it| hosts.all[0].process.query(it).is_some());
        assert_eq!((answers, &*hosts.all[0].log), ([arguments.is_empty(); 2], ""));
        assert!(!format!("{:?}", hosts.transcript).contains("gcda"));
        drop(hosts);
        if arguments.is_empty() {
            executable.save().unwrap();
        }
    }
    let lines = executable.source_files().unwrap().remove(0).lines;
    assert_eq!([6, 16].map(|number| lines[&number].has_run), [false, true]);
    drop(executable);
    let listing = output_of(Command::new("gcov").args(["--stdout", "p.c"]), &folder.0);
    let counts: Vec<_> = listing
        .lines()
        .filter_map(|line| Some((line.split(':').next()?.trim(), line.split_once("// ")?.1)))
        .collect();
    assert!(counts.len() == 7 && counts.iter().all(|(count, wanted)| count == wanted), "{listing}");
}

#[test]
fn any_report_of_a_sanitizer_ends_the_server_and_names_its_functions() {
    let definitions = r#"
        char *freed;
        static int peek(void) { return *freed; }
        int isPausedActions(void) { return peek(); }
        void *rest(void *unused) { pthread_exit(0); }"#;
    let body = r#"
        struct epoll_event event;
        pthread_t thread;
        char name[99];
        volatile int large = 0x7fffffff;
        pthread_create(&thread, 0, rest, 0);
        pthread_join(thread, 0);
        free(freed = malloc(9));
        gethostname(name, sizeof name);
        if (!strcmp(name, "n1")) peek();
        if (!strcmp(name, "n2")) large += 1;
        if (!strcmp(name, "n3") && fork() == 0) peek();
        if (!strcmp(name, "n4")) write(1, freed, 9);
        epoll_wait(epoll_create1(0), &event, 1, 10);
        puts("alive");
        pause();"#;
    let program = compile(definitions, body, &["-fsanitize=address,undefined", "-rdynamic"]);
    let finish = |host| {
        let mut hosts = start_with(&program.0, launch(host, ""));
        hosts.run_for(1000 * MS).unwrap();
        assert_eq!(hosts.all[0].process.query(Query::WritesPaused), None);
        hosts.push(0, rcsim_process_api::Input::Continue);
        hosts.run_for(0).unwrap();
        assert_eq!(hosts.all[0].exit, ABORTED, "{}", hosts.all[0].log);
        hosts.all.remove(0).log
    };
    for (host, words, end) in [
        (0, ["alive\n", " in isPausedActions "], " from a function that rcsim called to read its state"),
        (1, ["heap-use-after-free", " in peek (server+0x"], ""),
        (2, ["signed-integer-overflow", " in main (server+0x"], ""),
        (3, ["heap-use-after-free", " in peek (server+0x"], " of a forked child"),
        (4, ["heap-use-after-free", "READ of size 9"], ""),
    ] {
        let log = finish(host);
        assert!(words.iter().all(|word| log.contains(word)), "{log}");
        assert!(log.ends_with(&format!("{SANITIZER_END}{end}\n")) && !log.contains("WARNING"), "{log}");
    }
}

#[test]
fn thread_sanitizer_is_refused_by_its_name() {
    let program = compile("void __tsan_init(void) {}", "", &[]);
    assert!(crate::open(&program.0).unwrap_err().to_string().contains("ThreadSanitizer"));
}

#[test]
fn the_library_path_finds_libraries_and_is_hidden_from_the_program() {
    let library =
        compile("int answer(void) { return 42; }", "", &["-shared", "-fPIC", "-Wl,-soname,libanswer.so"]);
    let folder = PrivateFolder::create().unwrap();
    fs::copy(&library.0, folder.0.join("libanswer.so")).unwrap();
    let body = r#"printf("%d %p", answer(), getenv("LD_LIBRARY_PATH")); printf(" %p\n", malloc(1));"#;
    let program = compile("int answer(void);", body, &["-xnone", library.0.to_str().unwrap()]);
    assert!(crate::open(&program.0).unwrap_err().to_string().contains("name its folder in LD_LIBRARY_PATH"));
    let (mut executable, _) = Executable::open(&program.0).unwrap();
    executable.library_path = folder.0.clone().into();
    assert!(run(&Arc::new(executable), "").all[0].log.starts_with("42 (nil) "));
}

#[test]
fn a_limit_of_the_machine_is_an_error_and_an_absurd_request_is_refused() {
    let body = r#"
        printf("%d\n", mmap(0, 17L << 30, PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0) == MAP_FAILED);
        sleep(1);
        printf("%p\n", malloc(1L << 30));"#;
    let mut hosts = start_with(&compile("#include <sys/mman.h>", body, &[]).0, launch(0, ""));
    hosts.run_for(0).unwrap();
    let id = hosts.all[0].process.real_process_id().to_string();
    output_of(Command::new("prlimit").args(["--as=500000000", "--pid", &id]), Path::new("/"));
    let error = hosts.run_for(2000 * MS).unwrap_err().to_string();
    assert!(error.contains("ulimit -v") && hosts.all[0].log == "1\n", "{error} {}", hosts.all[0].log);
}
