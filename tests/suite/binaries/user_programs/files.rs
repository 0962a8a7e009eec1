//! A program's files and Unix sockets.

use std::fs;
use std::process::Command;

use super::{Program, results, run};

#[test]
fn locks_mappings_and_unix_sockets_answer_as_on_linux() {
    let probe =
        Program::compile(include_str!("../../../data/kernel/files_and_unix_sockets.c"), &["-std=gnu17"]);
    fs::write(probe.path("real"), "text").unwrap();
    let (simulated, _) = results(&run(&[&probe.entry(&probe.path(""), "")])).remove(0);
    assert_eq!(fs::read_to_string(probe.path("real")).unwrap(), "text");
    let linux = String::from_utf8(Command::new(probe.path("program")).arg(&probe.0).output().unwrap().stdout)
        .unwrap();
    let differences =
        Vec::from_iter(linux.lines().zip(simulated.lines()).filter(|(one, other)| one != other));
    assert!(differences.is_empty(), "Linux, then the simulation: {differences:#?}");
    assert!(linux.ends_with("end\n") && simulated.ends_with("end\n"), "{linux}\n{simulated}");
}

#[test]
fn only_a_persistent_program_finds_its_files_after_a_crash() {
    let source = r#"#include <fcntl.h>
        #include <stdio.h>
        #include <sys/mman.h>
        #include <unistd.h>
        int main(void) {
            int file = open("starts", O_RDWR | O_CREAT, 0600);
            if (lockf(file, F_TLOCK, 0) || ftruncate(file, 1)) return 1;
            dprintf(1, "%d", ++*(char *)mmap(0, 1, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0));
            sleep(3);
        }"#;
    let program = Program::compile(source, &[]);
    let crash = r#"{ "at": "2s", "crash": "app", "for": "1s" }"#;
    for (keys, starts) in [("", "1"), (r#""persistent": true,"#, "2")] {
        let engine = run(&[&program.entry("", keys), crash]);
        assert_eq!(results(&engine)[1], (starts.to_owned(), Some(0)));
        assert_eq!(engine.world().applications().describe()[0].discarded_files, ["starts"]);
    }
}

/// Otherwise `dlopen` could take a file for a library that was loaded before the simulation began.
#[test]
fn no_real_device_has_the_number_of_the_simulated_disk() {
    let source = "#include <sys/stat.h>
        int main(int count, char **words) { struct stat it; return stat(words[0], &it) || it.st_dev >> 32 == 0; }";
    assert_eq!(results(&run(&[&Program::compile(source, &[]).entry("", "")]))[0].1, Some(0));
}
