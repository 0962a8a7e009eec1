//! Tests of the files that `open` accepts and refuses.

use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use super::programs::{Temporary, compile};

fn assert_refused(path: &Path, reason: &str) {
    let message = crate::open(path).unwrap_err().to_string();
    assert!(message.contains(reason) && message.contains(&*path.to_string_lossy()), "{message}");
}

#[test]
fn a_release_that_nobody_has_heard_of_is_accepted() {
    let program = compile("", r#"puts("Valkey server v=42.1.0 sha=0:0");"#, &[]);
    let binary = crate::open(&program.0).unwrap();
    let identity = binary.identity();
    assert_eq!((&*identity.product, &*identity.release, identity.sha256.len()), ("Valkey", "42.1.0", 64));
}

#[test]
fn other_programs_are_refused_with_the_reason() {
    let program = compile("", r#"puts("redis-cli 7.0.15");"#, &[]);
    assert_refused(&program.0, "prints \"redis-cli 7.0.15\"");

    let original = fs::read(&program.0).unwrap();
    let mut foreign = original.clone();
    foreign[18] = elf::abi::EM_RISCV as u8;
    let library = original.windows(9).position(|name| name == b"libc.so.6").unwrap();
    let mut without_library = original.clone();
    without_library[library + 3] = b'?';
    for (bytes, mode, reason) in [
        (&original[..], 0o644, "chmod +x"),
        (&original, 0o4755, "setuid"),
        (&foreign, 0o755, "another architecture"),
        (&without_library, 0o755, "lib?.so.6"),
        (&original[..20], 0o755, "not a Linux executable"),
        (b"#!/bin/sh\nexec redis-server", 0o755, "it is a script"),
    ] {
        let file = Temporary::new();
        fs::write(&file.0, bytes).unwrap();
        fs::set_permissions(&file.0, Permissions::from_mode(mode)).unwrap();
        assert_refused(&file.0, reason);
    }
    assert_refused(&Temporary::new().0, "no such file");
    assert_refused(&std::env::temp_dir(), "not a file");
}

#[test]
fn a_static_program_is_refused() {
    // Without the C library, whose static form is often not installed.
    let flags = ["-static", "-nostdlib", "-Wl,--unresolved-symbols=ignore-all", "-Wl,--entry=main"];
    assert_refused(&compile("", "", &flags).0, "statically linked");
}
