//! The user's program of generated scenarios.

use std::process::Command;
use std::sync::Once;

use rcsim_observe::Summary;
use rcsim_runner::Servers;

/// Its host, and the ID of its entry.
pub(super) const HOST: &str = "worker";
pub(super) const PATH: &str = concat!(env!("CARGO_TARGET_TMPDIR"), "/answers-application");
pub(super) const IS_SUPPORTED: bool =
    cfg!(all(target_os = "linux", any(target_arch = "x86_64", target_arch = "aarch64"), target_env = "gnu"));

/// The model, with the compiled program.
pub(super) fn servers() -> Servers {
    static COMPILED: Once = Once::new();
    COMPILED.call_once(|| {
        // Another test process may be running the program.
        let draft = format!("{PATH}-{}", std::process::id());
        let source = concat!(env!("CARGO_MANIFEST_DIR"), "/suite/answers/application.c");
        assert!(Command::new("cc").args([source, "-o", &draft]).status().expect("a C compiler").success());
        std::fs::rename(draft, PATH).expect("the folder is writable");
    });
    Servers::default().with_programs(rcsim_processes::launcher())
}

pub(super) fn acknowledged_keys(run: &Summary) -> Vec<String> {
    let output: String =
        run.programs.iter().filter(|it| it.id == HOST).map(|it| it.standard_output()).collect();
    output.lines().map(str::to_owned).collect()
}
