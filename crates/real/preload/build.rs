//! Compiles this crate a second time, as the shared library that `LIBRARY` contains.
//!
//! Cargo cannot hand a shared library to a dependent crate, so this script calls the compiler itself. The crate has no
//! dependencies, which keeps that to one command.

use std::env;
use std::path::PathBuf;
use std::process::Command;

fn main() {
    println!("cargo::rerun-if-changed=src");
    println!("cargo::rustc-check-cfg=cfg(preloaded, supported)");
    let variable = |name: &str| env::var(name).unwrap_or_else(|_| panic!("Cargo sets {name}"));
    let platform = ["OS", "ARCH", "ENV"].map(|part| variable(&format!("CARGO_CFG_TARGET_{part}")));
    if !matches!(platform.each_ref().map(String::as_str), ["linux", "x86_64" | "aarch64", "gnu"]) {
        return;
    }
    println!("cargo::rustc-cfg=supported");

    let mut rustc = Command::new(variable("RUSTC"));
    rustc.args(["src/lib.rs", "--crate-name=rcsim_preload", "--crate-type=cdylib", "--edition=2024"]);
    rustc.args(["--cfg=preloaded", "--cfg=supported", "--cap-lints=allow", "--target", &variable("TARGET")]);
    // The profile is always the same, so that every build of rcsim puts the same code into a server.
    rustc.args(["-Copt-level=2", "-Clto=fat", "-Ccodegen-units=1", "-Cpanic=abort", "-Cstrip=debuginfo"]);
    // Crash reports, debuggers and `pthread_cancel` unwind through the library.
    rustc.arg("-Cforce-unwind-tables=yes");
    // The library must start before the constructors of other libraries, which already make system calls.
    rustc.arg("-Clink-arg=-Wl,-z,initfirst");
    // A missing symbol is an error now, and not when a server starts.
    rustc.arg("-Clink-arg=-Wl,-z,defs");
    // Zig, which links our releases, refuses `initfirst`. The system's linker is as good here: the library uses nothing
    // that is newer than glibc 2.17.
    if let Some(linker) = env::var("RUSTC_LINKER").ok().filter(|linker| !linker.contains("zigcc")) {
        rustc.arg(format!("-Clinker={linker}"));
    } else if !variable("HOST").starts_with(&platform[1]) {
        rustc.arg(format!("-Clinker={}-linux-gnu-gcc", platform[1]));
    }
    rustc.arg("-o").arg(PathBuf::from(variable("OUT_DIR")).join("preload.so"));
    let status = rustc.status().expect("the compiler starts");
    assert!(status.success(), "the preloaded library does not compile");
}
