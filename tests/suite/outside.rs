//! A crate outside of this workspace that uses the library: the examples work there as tests, and so does
//! `rcsim-tokio` with the flag and the profile of its guide.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::repository::root;

const EXAMPLES: [&str; 4] = ["lost_writes", "retry_policy", "single_fault", "without_a_rule"];

/// The manifest that a user writes; the versions are those of this workspace, which are there already.
fn manifest() -> String {
    let library = root().join("crates/rcsim");
    let tokio = root().join("crates/tokio");
    let version = |name: &str| {
        let lock = fs::read_to_string(root().join("Cargo.lock")).expect("Cargo.lock is committed");
        let mut lines = lock.lines().skip_while(|line| *line != format!("name = {name:?}")).skip(1);
        let line = lines.next().expect("the library uses it");
        line.trim_start_matches("version = ").to_owned()
    };
    format!(
        "[package]\nname = \"somebody-elses\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\n[workspace]\n\n[dev-dependencies]\n\
         rcsim = {{ path = {library:?}, features = [\"proptest\"] }}\n\
         rcsim-tokio = {{ path = {tokio:?}, features = [\"binaries\", \"redis\", \"seeded-entropy\"] }}\n\
         futures-util = {{ version = \"0.3\", default-features = false, features = [\"std\"] }}\n\
         redis = {{ version = \"1.8\", default-features = false, features = [\"script\"] }}\n\
         tokio = {{ version = \"1\", features = [\"io-util\", \"macros\", \"sync\"] }}\n\
         proptest = {{ version = {}, default-features = false, features = [\"std\", \"bit-set\"] }}\n\
         proptest-state-machine = {{ version = {}, default-features = false, features = [\"std\"] }}\n",
        version("proptest"),
        version("proptest-state-machine")
    )
}

fn write(path: PathBuf, text: &str) {
    fs::create_dir_all(path.parent().expect("it lies in the crate")).expect("target/ can be written");
    fs::write(path, text).expect("target/ can be written");
}

#[test]
#[ignore = "long"]
fn the_examples_work_in_a_crate_outside_of_the_workspace() {
    let home = Path::new(env!("CARGO_TARGET_TMPDIR")).join("outside");
    let profile = crate::repository::read("tests/data/tokio-profile.toml");
    let suite = root().join("crates/tokio/tests/suite/main.rs");
    let suite = format!("[[test]]\nname = \"tokio\"\npath = {suite:?}\n");
    write(home.join("Cargo.toml"), &format!("{}\n{suite}\n{profile}", manifest()));
    write(home.join("src/lib.rs"), "");
    fs::copy(root().join("Cargo.lock"), home.join("Cargo.lock")).expect("target/ can be written");
    for example in EXAMPLES {
        let text = crate::repository::read(&format!("crates/rcsim/examples/{example}.rs"));
        write(home.join(format!("tests/{example}.rs")), &text);
    }
    // Its own build output: the workspace's is locked by the cargo that runs this test.
    let output = Command::new(env!("CARGO"))
        .args(["test", "--offline", "--tests", "--", "--include-ignored"])
        .args(["--skip", "binaries_serve", "--skip", "the_pages_show"])
        .env("RUSTFLAGS", "--cfg tokio_unstable")
        .env("CARGO_TARGET_DIR", home.join("target"))
        .current_dir(&home)
        .output()
        .expect("cargo is there");
    let out = String::from_utf8_lossy(&output.stdout);
    let err = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{out}\n{err}");
    for example in EXAMPLES {
        assert!(err.contains(&format!("tests/{example}.rs")), "{example} was run: {err}");
    }
}
