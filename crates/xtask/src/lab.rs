//! The lab as one file: its page, with the simulator as WebAssembly inside.
//!
//! The page is built by `rcsim_lab::page`, and its engine is in `crates/tools/lab/page/wasm`. Here is the way from `crates/tools/lab-wasm`
//! to WebAssembly, which needs more of the compiler than the rest of the project.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use rcsim_lab::page;

const TARGET: &str = "wasm32-unknown-unknown";
/// The compiler of Debian's package `rustc-web`.
const DEBIAN_RUSTC: &str = "/usr/bin/rustc";

#[derive(Debug, clap::Args)]
pub(crate) struct LabBuildArguments {
    /// The file to write; without it target/lab.html
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
    /// Do not optimise: it is built in less time, and simulates more slowly
    #[arg(long)]
    quick: bool,
}

/// Writes the page.
pub(crate) fn lab(arguments: &LabBuildArguments) -> Result<(), String> {
    let target_folder =
        env::var_os("CARGO_TARGET_DIR").map_or_else(|| crate::root().join("target"), PathBuf::from);
    let simulator = simulator(&target_folder, arguments.quick)?;
    let read = |name: &str| {
        let path = crate::root().join("crates/tools/lab/page/wasm").join(name);
        fs::read_to_string(&path).map_err(|error| format!("cannot read {}: {error}", path.display()))
    };
    let engine = read("engine.js")?;
    let worker = read("worker.js")?;
    let html = page::one_file(
        &[("engine.js", &engine)],
        &[("lab.wasm", &simulator), ("worker.js", worker.as_bytes())],
        page::Packing::Smallest,
    );
    let out = arguments.out.clone().unwrap_or_else(|| target_folder.join("lab.html"));
    fs::write(&out, &html).map_err(|error| format!("cannot write {}: {error}", out.display()))?;
    println!("wrote {} ({:.1} MB): open it in a browser", out.display(), html.len() as f64 / 1e6);
    Ok(())
}

/// Builds `crates/tools/lab-wasm`.
fn simulator(target_folder: &Path, quick: bool) -> Result<Vec<u8>, String> {
    let mut cargo = crate::cargo();
    cargo.current_dir(crate::root()).args([
        "build",
        "--locked",
        "--package",
        "rcsim-lab-wasm",
        "--target",
        TARGET,
    ]);
    cargo.args(["--profile", "wasm"]).arg("--target-dir").arg(target_folder);
    if quick {
        cargo.args(["--config", "profile.wasm.opt-level=0"]);
    }
    Compiler::find()?.prepare(&mut cargo);
    let status = cargo.status().map_err(|error| format!("cannot start cargo: {error}"))?;
    if !status.success() {
        return Err(format!("the simulator was not built: cargo ended with {status}"));
    }
    let built = target_folder.join(TARGET).join("wasm/rcsim_lab_wasm.wasm");
    fs::read(&built).map_err(|error| format!("cannot read {}: {error}", built.display()))
}

/// What compiles for the target.
enum Compiler {
    /// The one of this project: it has the standard library for the target.
    Own,
    /// Debian's. It has the sources of the standard library, and cargo builds that, too.
    Debian {
        /// Debian has no `rust-lld`, but the compiler of this project may have brought one.
        linker: Option<PathBuf>,
    },
}

impl Compiler {
    fn find() -> Result<Compiler, String> {
        let asked = Command::new("rustc").args(["--print", "target-libdir", "--target", TARGET]).output();
        let answer = asked.map_err(|error| format!("cannot start rustc: {error}"))?.stdout;
        let answer = String::from_utf8_lossy(&answer);
        let library = Path::new(answer.trim());
        if library.is_dir() {
            return Ok(Compiler::Own);
        }
        if Path::new(DEBIAN_RUSTC).exists() && Path::new("/usr/lib/rustlib/src/rust/library").is_dir() {
            let targets = library.ancestors().nth(2).map(fs::read_dir);
            let folders = targets.into_iter().flatten().flatten().flatten();
            let mut linkers = folders.map(|folder| folder.path().join("bin/rust-lld"));
            return Ok(Compiler::Debian { linker: linkers.find(|linker| linker.exists()) });
        }
        Err(format!(
            "the compiler lacks the target {TARGET}. Install it with `rustup target add {TARGET}`. If rustup cannot download \
             it, Debian has another compiler: `apt-get install --no-install-recommends rustc-web rust-web-src`"
        ))
    }

    fn prepare(&self, cargo: &mut Command) {
        let Compiler::Debian { linker } = self else { return };
        // Only an unstable option of cargo builds the standard library; the variable allows it to a stable compiler.
        cargo.arg("-Zbuild-std=std,panic_abort").env("RUSTC", DEBIAN_RUSTC).env("RUSTC_BOOTSTRAP", "1");
        if let Some(linker) = linker {
            cargo.env("CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_LINKER", linker);
        }
    }
}
