//! Which module of this crate may use which, as the table in `lib.rs` says.

use std::fs;
use std::path::{Path, PathBuf};

/// The modules of `src`, from the bottom up. Each may use only those in the rows before its own.
const LAYERS: [&[&str]; 13] = [
    &["packed_rows"],
    &["operation_log"],
    &["catalogue", "blind_spots", "change"],
    SCENE,
    &["violation"],
    &["invariant", "stale_reads"],
    &["safety", "liveness", "ledger", "recovery"],
    &["service", "expected"],
    &["invariants", "history"],
    &["bugs"],
    &["weaknesses"],
    &["attribution", "deadlines"],
    &["checks"],
];

/// The only modules that may use each other.
const SCENE: &[&str] = &["facts", "scene", "turn"];

/// The modules whose children are checkers, which may not use each other.
const CHECKERS: [&str; 2] = ["safety", "liveness"];

fn list_files(folder: &Path) -> Vec<PathBuf> {
    let paths =
        fs::read_dir(folder).expect("the folder exists").map(|entry| entry.expect("it is readable").path());
    paths.flat_map(|path| if path.is_dir() { list_files(&path) } else { vec![path] }).collect()
}

/// Fails if `is_wrong` accepts a line outside the tests. It gets the path of the module, and the line without its comment.
fn assert_no_line(is_wrong: impl Fn(&[&str], &str) -> bool, advice: &str) {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut wrong = Vec::new();
    for file in list_files(&source) {
        let path = file.strip_prefix(&source).expect("it is below src").to_string_lossy();
        let module: Vec<&str> = path.trim_end_matches(".rs").split(['/', '\\']).collect();
        if module.iter().any(|name| ["lib", "tests", "testing"].contains(name)) {
            continue;
        }
        let text = fs::read_to_string(&file).expect("it is text");
        let lines = text.lines().take_while(|line| !(line.contains("mod ") && line.ends_with("tests {")));
        let code = lines.filter_map(|line| line.split("//").next());
        wrong.extend(code.filter(|code| is_wrong(&module, code)).map(|code| format!("src/{path}: {code}")));
    }
    assert!(wrong.is_empty(), "{wrong:#?}\n{advice}");
}

fn may_use(user: &str, used: &str) -> bool {
    let height = |module| LAYERS.iter().position(|row| row.contains(&module));
    height(user).zip(height(used)).is_some_and(|(own, other)| other < own)
        || user == used && !CHECKERS.contains(&user)
        || SCENE.contains(&user) && SCENE.contains(&used)
}

#[test]
fn a_module_uses_only_the_layers_below_it() {
    let reaches_up = |module: &[&str], code: &str| {
        // A path that starts with anything but a module or a list of modules, could hide an upward import.
        let is_separator = |letter: char| !letter.is_ascii_alphanumeric() && letter != '_';
        let paths = code.split("crate::").skip(1);
        let mut used =
            paths.flat_map(|path| match path.strip_prefix('{').and_then(|it| it.strip_suffix("};")) {
                Some(list) => list.split(", ").collect(),
                None => Vec::from_iter(path.split(is_separator).next()),
            });
        // With enough `super::`, a path reaches the crate's root, or another checker.
        let depth = module.len() - usize::from(module.len() > 1 && CHECKERS.contains(&module[0]));
        code.contains(&"super::".repeat(depth)) || used.any(|used| !may_use(module[0], used))
    };
    assert_no_line(reaches_up, "Move what both modules need to a lower layer, such as `facts`.");
}

#[test]
fn nothing_asks_which_safeguards_are_off() {
    assert_no_line(
        |_, code| code.contains("missing_rules"),
        "A verdict must rest on what the nodes did, as it does for a server binary.",
    );
}
