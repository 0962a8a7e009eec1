//! Generates small compose projects from a seed. About a third of them have a mistake that Docker refuses.

use std::collections::BTreeMap;

use proptest::prelude::Rng;
use proptest::test_runner::{RngAlgorithm, TestRng};

/// A project and the way in which Docker is called for it.
#[derive(Debug, Default)]
pub(super) struct Generated {
    pub(super) files: BTreeMap<String, String>,
    pub(super) variables: BTreeMap<String, String>,
    /// The values of `-f`.
    pub(super) named: Vec<String>,
    pub(super) profiles: Vec<String>,
}

const VARIABLES: [&str; 5] = ["A", "B", "C", "EMPTY", "UNSET"];
const DECLARED: &str =
    "volumes: {data: , logs: {}}\nsecrets: {key: {file: ./key}, token: {file: keys/token}}\n";

/// The project with this seed.
pub(super) fn generate(seed: u64) -> Generated {
    let random = TestRng::from_seed(RngAlgorithm::ChaCha, &seed.to_le_bytes().repeat(4));
    let mut generator = Generator { random, project: Generated::default() };
    generator.project();
    generator.project
}

struct Generator {
    random: TestRng,
    project: Generated,
}

impl Generator {
    fn below(&mut self, bound: usize) -> usize {
        self.random.next_u32() as usize % bound
    }

    fn percent(&mut self, chance: usize) -> bool {
        self.below(100) < chance
    }

    fn pick(&mut self, choices: &[&str]) -> String {
        choices[self.below(choices.len())].to_owned()
    }

    /// One of the `good` choices, and rarely one of the `bad`.
    fn mostly(&mut self, good: &[&str], bad: &[&str]) -> String {
        if self.percent(1) { self.pick(bad) } else { self.pick(good) }
    }

    /// Up to `most` different values, joined by commas.
    fn several(&mut self, most: usize, mut one: impl FnMut(&mut Self) -> String) -> String {
        let mut all: Vec<String> = Vec::new();
        for _ in 0..=self.below(most) {
            let new = one(self);
            if all.iter().all(|old| old.split(": ").next() != new.split(": ").next()) {
                all.push(new);
            }
        }
        all.join(", ")
    }

    fn write(&mut self, path: &str, text: String) {
        self.project.files.insert(path.to_owned(), text);
    }

    fn project(&mut self) {
        for (name, value) in [("A", "outer"), ("EMPTY", ""), ("COMPOSE_PROFILES", "extra")] {
            if self.percent(50) {
                self.project.variables.insert(name.to_owned(), value.to_owned());
            }
        }
        if self.percent(20) {
            self.project.profiles.push("debug".to_owned());
        }
        for path in [".env", "one.env", "two.env", "sub/.env", "sub/one.env", "sub/two.env"] {
            let text = self.env_file();
            self.write(path, text);
        }
        if self.percent(10) {
            self.project.files.entry(".env".to_owned()).or_default().push_str("COMPOSE_PROJECT_NAME=named\n");
        }
        let base = format!(
            "services:\n{}{}",
            self.service("base", true, &[]),
            self.service("derived", false, &["base"])
        );
        self.write("sub/base.yml", base);
        let mut main = self.pick(&["", "", "name: shop\n", "name: My.${B:-Shop}x\n", "version: '3.8'\n"]);
        main += &format!("x-shared: &shared {{{}}}\n", self.several(3, |it| it.entry(false)));
        let mut known = vec!["a", "b", "c"];
        if self.percent(30) {
            main += &self.include();
            known.push("i");
        }
        let outside = "{file: sub/base.yml, service: derived}";
        main += "services:\n  z: {image: redis}\n  y: {image: redis}\n";
        main += &self.service("a", true, &[outside]).replacen('{', "{<<: *shared, ", 1);
        main += &self.service("b", true, &["a", "{service: a}", outside]);
        main += &self.service("c", true, &["b"]);
        if known.contains(&"i") && self.percent(40) {
            main += &self.change("i");
        }
        main += DECLARED;
        main += "networks: {back: , front: {ipam: {config: [{subnet: 10.1.0.0/24}]}}}\n";
        self.arrange(main, &known);
    }

    /// Writes the main file, and the files that change it.
    fn arrange(&mut self, main: String, known: &[&str]) {
        let first = self.changes(known);
        let second = self.changes(known);
        let name = self.pick(&["compose.yaml", "docker-compose.yml"]);
        let way = self.below(7);
        self.write(&name, if way == 0 { format!("{main}---\n{first}") } else { main });
        self.write("more.yml", first.clone());
        self.write("sub/more.yml", second);
        if matches!(way, 1..=3) {
            let path = self.pick(&["compose.override.yaml", "docker-compose.override.yml"]);
            self.write(&path, first);
        }
        match way {
            3 | 4 => self.project.named = [&name, "more.yml", "sub/more.yml"].map(str::to_owned).to_vec(),
            5 => _ = self.project.variables.insert("COMPOSE_FILE".to_owned(), format!("{name}:sub/more.yml")),
            _ => (),
        }
    }

    fn include(&mut self) -> String {
        let included =
            format!("services:\n{}", self.service("i", true, &["{file: base.yml, service: base}"]));
        self.write("sub/part.yml", included);
        let change = format!("services:\n{}", self.change("i"));
        self.write("part-more.yml", change);
        let forms = [
            "sub/part.yml",
            "{path: [sub/part.yml, part-more.yml]}",
            "{path: ./sub/part.yml, env_file: two.env}",
            "{path: sub/part.yml, project_directory: sub, env_file: [one.env, sub/two.env]}",
        ];
        format!("include: [{}]\n", self.mostly(&forms, &["none.yml", "{path: sub/part.yml, env_file: none}"]))
    }

    fn changes(&mut self, known: &[&str]) -> String {
        let mut text = "services:\n".to_owned();
        let first = self.below(known.len());
        for name in known.iter().cycle().skip(first).take(2) {
            text += &self.change(name);
        }
        text + &self.pick(&[
            "",
            "",
            "",
            "name: later\n",
            "networks: {front: {ipam: {config: [{subnet: 10.2.0.0/24}]}}}\n",
        ])
    }

    fn change(&mut self, name: &str) -> String {
        format!("  {name}: {{{}}}\n", self.several(5, |it| it.entry(true)))
    }

    fn service(&mut self, name: &str, has_image: bool, bases: &[&str]) -> String {
        let extends = !bases.is_empty() && (!has_image || self.percent(35));
        let mut text = self.several(5, |it| it.entry(extends));
        if extends {
            text += &format!(", extends: {}", self.mostly(bases, &["nothing", name]));
        }
        if has_image {
            text += &format!(", image: '{}'", self.pick(&["redis", "redis:${UNSET:-7.4}"]));
        }
        format!("  {name}: {{{text}}}\n")
    }

    /// A key of a service with its value.
    fn entry(&mut self, changes: bool) -> String {
        let keys = [
            "command",
            "command",
            "entrypoint",
            "environment",
            "environment",
            "environment",
            "env_file",
            "env_file",
            "hostname",
            "ports",
            "volumes",
            "volumes",
            "depends_on",
            "networks",
            "healthcheck",
            "extra_hosts",
            "tmpfs",
            "build",
            "profiles",
            "links",
            "secrets",
            "deploy",
            "restart",
            "labels",
        ];
        let key = self.pick(&keys);
        let value = self.value(&key);
        match self.below(if changes { 10 } else { 1 }) {
            1 => format!("{key}: !reset null"),
            2 => format!("{key}: !override {value}"),
            3 if self.percent(30) => format!("{key}: null"),
            4 if key == "environment" => "environment: {A: !reset null, V: !override new}".to_owned(),
            _ => format!("{key}: {value}"),
        }
    }

    fn list(&mut self, good: &[&str], bad: &[&str]) -> String {
        format!("[{}]", self.several(3, |it| it.mostly(good, bad)))
    }

    fn mapping(&mut self, good: &[&str], bad: &[&str]) -> String {
        format!("{{{}}}", self.several(3, |it| it.mostly(good, bad)))
    }

    fn value(&mut self, key: &str) -> String {
        let is_short = self.percent(50);
        match key {
            "command" | "entrypoint" if is_short => {
                let words = [
                    "run",
                    "'a b'",
                    "\"c 'd'\"",
                    "\"\"",
                    "e\\ f",
                    "#g",
                    "$$(h i)",
                    "\"j\\nk\"",
                    "&& l",
                    "> m",
                    "\n",
                ];
                let words: Vec<String> = (0..3).map(|_| self.mostly(&words, &["'open", "(n)"])).collect();
                format!("{:?}", format!("{} {}", self.pick(&["$A", "${B:-b}", "x"]), words.join(" ")))
            }
            "command" | "entrypoint" => {
                format!("[{:?}, {}]", self.template(), self.mostly(&["'7000'", "yes"], &["7000", "true"]))
            }
            "environment" | "labels" if is_short => format!("[{}]", self.several(3, Self::assignment)),
            "environment" | "labels" => format!("{{{}}}", self.several(3, Self::pair)),
            "env_file" if is_short => self.mostly(&["one.env", "./two.env"], &["none.env"]),
            "env_file" => self.list(
                &["one.env", "two.env", "{path: none.env, required: false}", "{path: two.env}"],
                &["{path: none.env}", "{path: one.env, format: other}", "{path: one.env, format: raw}"],
            ),
            "hostname" => format!("{:?}", self.template()),
            "ports" => self.list(
                &[
                    "'7000:6379'",
                    "'7001:6379'",
                    "6379",
                    "'127.0.0.1:7002:7002'",
                    "{target: 6379, published: '7000'}",
                ],
                &["'x:1'", "{published: 1}", "'1:2/other'"],
            ),
            "volumes" => self.list(
                &[
                    "'./conf:/etc/redis:ro'",
                    "'../up:/etc/redis/'",
                    "'data:/data'",
                    "'.:/data'",
                    "/data",
                    "'/etc/x:/x'",
                    "{type: volume, source: logs, target: /x}",
                    "{type: bind, source: conf/a, target: /etc/redis}",
                ],
                &["'none:/data'", "':/data'", "{source: data, target: /data}"],
            ),
            "depends_on" if is_short => self.list(&["y", "z"], &["nothing", "a", "c"]),
            "depends_on" => self.mapping(
                &[
                    "y: {condition: service_healthy}",
                    "z: {condition: service_completed_successfully, required: false}",
                ],
                &["y: {condition: healthy}", "z: {}"],
            ),
            "networks" if is_short => self.list(&["back", "front", "default"], &["none"]),
            "networks" => self.mapping(
                &[
                    "back: null",
                    "back: {aliases: [one]}",
                    "back: {aliases: [two, one]}",
                    "front: {ipv4_address: 10.1.0.9}",
                ],
                &["back: {alias: x}", "back: {aliases: x}"],
            ),
            "healthcheck" => self.mapping(
                &[
                    "test: [CMD, redis-cli, ping]",
                    "test: exit 0",
                    "test: [NONE]",
                    "retries: 3",
                    "retries: '5'",
                    "timeout: 2s",
                ],
                &["test: [redis-cli]", "timeout: 2", "timeout: soon", "tries: 1"],
            ),
            "extra_hosts" if is_short => self.list(&["'one:10.0.0.1'", "'two=10.0.0.2'"], &["three"]),
            "extra_hosts" => self.mapping(&["one: 10.0.0.1", "two: 10.0.0.3"], &["one: 1"]),
            "tmpfs" => self.mostly(&["/tmp", "[/run]", "[/tmp, /run]"], &["/data", "{a: b}"]),
            "build" if is_short => self.pick(&[".", "./image", "../image"]),
            "build" => self.mapping(
                &["context: image", "dockerfile: Other", "args: [V=1]", "args: {W: 2}"],
                &["file: x"],
            ),
            "profiles" => self.list(&["extra", "debug"], &["1"]),
            "links" => self.list(&["y", "'z:other'"], &["nothing"]),
            "secrets" => self.list(&["key", "token", "{source: token, target: /run/secrets/key}"], &["none"]),
            "deploy" => self.mapping(
                &["replicas: 2", "replicas: '${UNSET:-3}'", "mode: replicated"],
                &["replicas: many"],
            ),
            _ => self.mostly(&["always", "no", "'on-failure:3'"], &["false"]),
        }
    }

    fn assignment(&mut self) -> String {
        let name = self.pick(&["A", "B", "V", "W"]);
        if self.percent(20) {
            name
        } else {
            format!("{:?}", format!("{name}={}", self.template()).replace(": ", ""))
        }
    }

    fn pair(&mut self) -> String {
        let name = self.pick(&["A", "B", "V", "W"]);
        match self.percent(40) {
            true => format!(
                "{name}: {}",
                self.pick(&["null", "7000", "010", "1.50", "0x1f", "1e3", "True", "no", "1_000"])
            ),
            false => format!("{name}: {:?}", self.template()),
        }
    }

    /// A text with variables.
    fn template(&mut self) -> String {
        (0..=self.below(2)).map(|_| self.piece(true)).collect()
    }

    fn piece(&mut self, nests: bool) -> String {
        let name = self.pick(&VARIABLES);
        match self.below(10) {
            0 | 1 => self.pick(&["text", "-", "7", "/x"]),
            2 => self.pick(&["$$", "$$A", "$${B}", "$1", "$(x)", "$ ", "{x}"]),
            3 => format!("${name}."),
            4 | 5 => format!("${{{name}}}"),
            6..=8 if nests => {
                let operator = self.mostly(&[":-", "-", ":+", "+"], &[":?", "?", ":=", "/"]);
                format!("${{{name}{operator}{}}}", self.piece(false))
            }
            _ => self.pick(&["word", "${COMPOSE_PROJECT_NAME}"]),
        }
    }

    fn env_file(&mut self) -> String {
        let mut text = String::new();
        for _ in 0..self.below(5) {
            let name = self.pick(&["A", "B", "C", "V", "X"]);
            let value = self.template();
            text += &match self.below(12) {
                0 => format!("{name}='{value}'"),
                1 => format!(
                    "{name}=\"{value}{}\"",
                    self.pick(&["", "\\n", "\\\"", "\\$A", " # no comment", "\nmore"])
                ),
                2 => format!("export {name} = {value} # comment"),
                3 => format!("{name}: {value}#kept"),
                4 => name,
                5 => self.mostly(&["", "# A=1", "  "], &["A B=1", "A=\"open", "A+=1"]),
                _ => format!("{name}={value}"),
            };
            text += &self.pick(&["\n", "\n", "\r\n"]);
        }
        text
    }
}
