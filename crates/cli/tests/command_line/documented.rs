//! Runs the commands in `text` blocks, whose output a page does not show. `pages` runs the `console` blocks.

use std::fs;
use std::path::Path;

use crate::binary::{CommandOutput, command, empty_folder};

/// Commands that wait for input or clients, or take long.
const LEFT_OUT: [&str; 4] = ["rcsim serve", "rcsim bench", "rcsim ablate", "rcsim run docker-compose.yml"];

/// The code blocks of a page with their languages, in order.
fn blocks(page: &str) -> Vec<(&str, &str)> {
    let fenced = page.split("```").skip(1).step_by(2);
    fenced.filter_map(|block| block.split_once('\n')).collect()
}

/// Runs all commands of a page.
fn follow(page: &str) {
    let folder = empty_folder(&format!("follow-{}", page.replace(['/', '.'], "-")));
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(page);
    let text = fs::read_to_string(path).expect("the page is there");
    let mut followed = 0;
    for (language, block) in blocks(&text) {
        let is_command = |line: &&str| line.starts_with("rcsim ") && language == "text";
        for line in block.lines().filter(is_command) {
            // Text after several blanks is a comment.
            let line = line.split("   ").next().expect("a line");
            if LEFT_OUT.iter().any(|left_out| line.starts_with(left_out)) {
                continue;
            }
            let ended = run(line, &folder);
            // Findings are allowed, but not errors.
            assert!(![2, 70, 127].contains(&ended.code), "{page}: {line}\n{}{}", ended.stdout, ended.stderr);
            followed += 1;
        }
    }
    assert!(followed >= 3, "{page} has commands to follow");
}

fn run(line: &str, folder: &Path) -> CommandOutput {
    let binary = command(&[]);
    let mut bash = std::process::Command::new("bash");
    // A few seeds are enough for a test.
    let line = match line.strip_prefix("rcsim compare") {
        Some(rest) if !line.contains("--seeds") => format!("rcsim compare --seeds 3{rest}"),
        _ => line.replace("--seeds 1000", "--seeds 3"),
    };
    let line = format!("rcsim() {{ \"$BINARY\" \"$@\"; }}; {line}");
    bash.args(["-c", &line]).current_dir(folder).env("BINARY", binary.get_program()).env_remove("RCSIM_SEED");
    bash.stdin(std::process::Stdio::null()).output().expect("bash starts").into()
}

#[test]
#[ignore = "slow"]
fn the_first_steps_of_the_readme_run_as_they_stand() {
    follow("README.md");
}

#[test]
#[ignore = "slow"]
fn the_pages_about_findings_run_as_they_stand() {
    follow("docs/reference/sweeps/explore.md");
}
