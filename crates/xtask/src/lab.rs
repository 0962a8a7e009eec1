//! The lab as one file: its page, with the simulator as WebAssembly inside.
//!
//! The page is built by `rcsim_lab::page`, and its engine is in `crates/tools/lab/page/wasm`. Here is the way from `crates/tools/lab-wasm`
//! to WebAssembly, which needs a further target of rustup.

use std::path::{Path, PathBuf};
use std::{env, fs};

use rcsim_lab::page;

const TARGET: &str = "wasm32-unknown-unknown";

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
    let status = cargo.status().map_err(|error| format!("cannot start cargo: {error}"))?;
    if !status.success() {
        return Err(format!(
            "the simulator was not built: cargo ended with {status}. If it lacks the target, run `rustup target add {TARGET}`"
        ));
    }
    let built = target_folder.join(TARGET).join("wasm/rcsim_lab_wasm.wasm");
    fs::read(&built).map_err(|error| format!("cannot read {}: {error}", built.display()))
}
