//! The walls between the parts of a node: each part uses only lower parts, keeps its state private, and never names
//! the hub, `Node`. The compiler enforces privacy; these tests read the source to check the rest.

use std::fs;
use std::path::{Path, PathBuf};

use rcsim_protocol::Settings;
use rcsim_protocol::settings::DirectiveEffect;

/// The parts, from the lowest to the highest. Each is a folder of `src` and may use only the parts before it.
const PARTS: [&str; 5] = ["text", "data", "cluster", "migration", "server"];

/// The modules that every part may use: the node's inputs, effects and context, and the command table. The hub (`node`,
/// `hosts`, `commands`, and the other files with methods of `Node`) is not among them.
const SHARED: [&str; 6] = ["command_table", "context", "drafts", "effect", "input", "prefetch"];

/// The types that hold the state of a part.
const TYPES: [(&str, &str); 4] =
    [("data", "Data"), ("cluster", "Cluster"), ("migration", "SlotMigrations"), ("server", "Server")];

/// The limits for the methods of the hub and of the parts, including those of traits.
const MAX_METHODS: [(&str, usize); 5] =
    [("Node", 100), ("Data", 270), ("Cluster", 380), ("SlotMigrations", 100), ("Server", 340)];

/// The limit for the functions that take six or more arguments, counting `self`.
const MAX_LONG_SIGNATURES: usize = 50;

fn source() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("src")
}

/// The files of a folder and of those in it, with their paths relative to `src`.
fn files(folder: &Path) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).expect("the folder is there") {
        let path = entry.expect("the folder can be read").path();
        if path.is_dir() {
            found.extend(files(&path));
        } else {
            let name =
                path.strip_prefix(source()).expect("it is below src").to_string_lossy().replace('\\', "/");
            found.push((name, fs::read_to_string(&path).expect("it is text")));
        }
    }
    found.sort();
    found
}

/// The numbered lines of a file, without comments and without the unit tests at its end.
fn code(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let lines = text.split("#[cfg(test)]\nmod tests {").next().unwrap_or_default().lines().enumerate();
    lines.map(|(index, line)| (index + 1, line.split("//").next().unwrap_or_default()))
}

fn is_in_identifier(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || letter == '_'
}

/// The identifiers that follow `prefix` in a line.
fn behind<'a>(line: &'a str, prefix: &'a str) -> impl Iterator<Item = &'a str> {
    line.split(prefix)
        .skip(1)
        .map(|rest| rest.split(|letter| !is_in_identifier(letter)).next().unwrap_or_default())
}

/// The text before and after each mention of the type `Node` in a line, outside of string literals.
fn mentions_of_hub(line: &str) -> impl Iterator<Item = (&str, &str)> {
    let around = line.match_indices("Node").map(|(at, name)| (&line[..at], &line[at + name.len()..]));
    around.filter(|(before, after)| {
        let is_in_string = before.matches('"').count() % 2 == 1;
        !is_in_string && !before.ends_with(is_in_identifier) && !after.starts_with(is_in_identifier)
    })
}

#[test]
fn a_part_uses_only_the_parts_below_it_and_never_the_hub() {
    let mut wrong = Vec::new();
    for (height, part) in PARTS.into_iter().enumerate() {
        let is_allowed = |used: &&str| PARTS[..=height].contains(used) || SHARED.contains(used);
        for (path, text) in files(&source().join(part)) {
            for (number, line) in code(&text) {
                let modules = behind(line, "crate::").filter(|used| !is_allowed(used));
                let used = modules.chain(mentions_of_hub(line).map(|_| "Node"));
                wrong.extend(used.map(|used| format!("src/{path}:{number}: `{part}` uses `{used}`")));
            }
        }
    }
    assert!(
        wrong.is_empty(),
        "{wrong:#?}\nA part knows only the parts before it in {PARTS:?}. Pass a lower part as an argument; for a higher \
         part, add a method to the part's host trait and implement it in src/hosts."
    );
}

#[test]
fn only_command_handlers_take_the_hub_as_an_argument() {
    let mut wrong = Vec::new();
    for (path, text) in files(&source()).into_iter().filter(|(path, _)| !path.starts_with("commands/")) {
        for (number, line) in code(&text) {
            let is_handler_type = path == "command_table/mod.rs" && line.contains("Handler = fn(");
            // `name: Node`, `&Node`, `&mut Node` or `&'a Node`, but no path such as `Node::new`.
            let is_taken = |(before, after): (&str, &str)| {
                let word = before.split_whitespace().last().unwrap_or_default();
                let is_type = before.ends_with(": ")
                    || word.ends_with('&')
                    || word.ends_with("mut")
                    || word.contains("&'");
                is_type && !after.starts_with("::")
            };
            if !is_handler_type && mentions_of_hub(line).any(is_taken) {
                wrong.push(format!("src/{path}:{number}"));
            }
        }
    }
    assert!(
        wrong.is_empty(),
        "{wrong:#?}\nPass the parts that the code needs, or move a command handler to src/commands."
    );
}

#[test]
fn the_hub_and_the_parts_do_not_grow_without_limit() {
    let sources = files(&source());
    for (name, limit) in MAX_METHODS {
        let mut methods = 0;
        let mut is_inside = false;
        for (_, line) in sources.iter().flat_map(|(_, text)| code(text)) {
            if line.starts_with("impl") || line.starts_with('}') {
                is_inside = line.ends_with(&format!(" {name} {{"));
            }
            methods += usize::from(is_inside && line.split_whitespace().any(|word| word == "fn"));
        }
        assert!(
            (1..=limit).contains(&methods),
            "{name} has {methods} methods, and {limit} are allowed. Move the new work to the type that owns its state."
        );
    }
}

#[test]
fn few_functions_take_six_or_more_arguments() {
    let mut long = Vec::new();
    for (path, text) in files(&source()) {
        let code: String = code(&text).map(|(_, line)| line).collect();
        for function in code.split("fn ").skip(1) {
            let Some((name, rest)) = function.split_once('(') else { continue };
            if count_arguments(&rest.replace("->", "")) >= 6 {
                long.push(format!("src/{path}: {name}"));
            }
        }
    }
    assert!(
        long.len() <= MAX_LONG_SIGNATURES,
        "{long:#?}\nName the arguments that travel together in a struct."
    );
}

/// The number of arguments in a list, from the text after its opening parenthesis.
fn count_arguments(list: &str) -> usize {
    let mut depth = 0;
    let mut commas = 0;
    for (at, letter) in list.char_indices() {
        match letter {
            ')' if depth == 0 => return commas + usize::from(!list[..at].trim_end().ends_with(',')),
            '(' | '[' | '<' | '{' => depth += 1,
            ')' | ']' | '>' | '}' => depth -= 1,
            ',' if depth == 0 => commas += 1,
            _ => {}
        }
    }
    0
}

#[test]
fn a_command_on_keys_gets_only_its_context() {
    for (path, text) in files(&source().join("data/commands")) {
        let mut words = code(&text).flat_map(|(_, line)| line.split(|letter| !is_in_identifier(letter)));
        assert!(
            !words.any(|word| word == "Data"),
            "src/{path} names `Data`. Add what it needs to `KeyContext`."
        );
    }
}

#[test]
fn the_state_of_a_part_is_private() {
    for (part, name) in TYPES {
        let text = fs::read_to_string(source().join(part).join("mod.rs")).expect("each part has a mod.rs");
        let (_, rest) =
            text.split_once(&format!("struct {name} {{")).expect("it declares the type of the part");
        let fields = rest.split_once("\n}").expect("the type ends").0;
        let open: Vec<&str> = fields.lines().filter(|line| line.trim_start().starts_with("pub")).collect();
        assert!(
            open.is_empty(),
            "{name} has fields that others can change: {open:#?}\nMake them private, and add a method to {name} that \
             says in the words of the protocol what the others may ask or want."
        );
    }
}

#[test]
fn no_part_hands_out_its_state_to_be_changed() {
    let mut wrong = Vec::new();
    for (part, name) in TYPES {
        for (path, text) in files(&source().join(part)) {
            let blocks =
                text.split("\nimpl ").skip(1).filter(|block| block.starts_with(&format!("{name} {{")));
            for method in blocks.flat_map(|block| block.split("    pub(crate) fn ").skip(1)) {
                let signature = method.split(" {\n").next().unwrap_or_default();
                let result = signature.rsplit_once("->").map_or("", |(_, result)| result);
                if result.contains("&mut ") {
                    wrong.push(format!("src/{path}: {}", signature.split('(').next().unwrap_or_default()));
                }
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}\nAdd a method that makes the change instead.");
}

#[test]
fn each_setting_that_claims_an_effect_is_read() {
    let sources = [files(&source()), files_of_world(), files(&source().join("../../formats/src"))].concat();
    // These are read by methods of `Settings` and of `AnnouncedNames`.
    let is_read_elsewhere = |name: &str| {
        ["cluster-port", "cluster-ping-interval", "enable-protected-configs"].contains(&name)
            || name.starts_with("cluster-announce-client-")
    };
    let is_read = |name: &str| {
        let field = format!(".{}", name.replace('-', "_"));
        sources.iter().any(|(_, text)| code(text).any(|(_, line)| behind(line, &field).any(str::is_empty)))
    };
    let live = Settings::names().filter(|directive| directive.effect == DirectiveEffect::Live);
    let unread: Vec<&str> =
        live.map(|it| it.name).filter(|name| !is_read(name) && !is_read_elsewhere(name)).collect();
    assert!(unread.is_empty(), "mark these as DataPath: {unread:?}");
}

/// The files of the crate `world`, which gives the settings about durations their effect.
fn files_of_world() -> Vec<(String, String)> {
    files(&source().join("../../world/src"))
}
