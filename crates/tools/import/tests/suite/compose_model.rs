//! Tests of how the files of a compose project are put together, of the limits of a project, and of paths in containers.
//!
//! The expected values are those of `docker-compose config`.

use crate::compose::{ComposeOptions, ComposeProject, Imported, Surroundings};

/// Files by their paths. A text that begins with `->` is a symbolic link, and a path that begins with `$` a variable.
pub(crate) struct Folder<'f>(pub(crate) &'f [(&'f str, &'f str)]);

impl Folder<'_> {
    fn entry(&self, path: &str) -> Option<&str> {
        let mut names: Vec<&str> = Vec::new();
        for name in path.split('/').filter(|name| !matches!(*name, "" | ".")) {
            if name == ".." { _ = names.pop() } else { names.push(name) }
        }
        self.0.iter().find(|(other, _)| *other == names.join("/")).map(|(_, text)| *text)
    }

    /// The import of the project, or its diagnostics.
    pub(crate) fn import(&self, project: &ComposeProject) -> Result<Imported, String> {
        let (imported, diagnostics) = project.import(self, &ComposeOptions::default());
        imported.ok_or_else(|| diagnostics.to_string())
    }
}

impl Surroundings for Folder<'_> {
    fn read(&self, path: &str) -> Result<String, String> {
        match self.link(path) {
            Some(target) => self.read(&format!("{path}/../{target}")),
            None => self.entry(path).map(str::to_owned).ok_or_else(|| "there is no such file".to_owned()),
        }
    }

    fn folder(&self) -> Option<String> {
        Some("/projects/My.Shop".to_owned())
    }

    fn link(&self, path: &str) -> Option<String> {
        self.entry(path)?.strip_prefix("->").map(str::to_owned)
    }

    fn variable(&self, name: &str) -> Option<String> {
        self.entry(&format!("${name}")).map(str::to_owned)
    }
}

/// A file with the node `a`, whose `masteruser` is this text.
pub(crate) fn node(user: &str) -> String {
    let command = format!("[redis-server, --cluster-enabled, 'yes', --masteruser, \"{user}\"]");
    format!("services:\n  a:\n    image: redis:7.0\n    command: {command}\n")
}

pub(crate) fn user_of(imported: Result<Imported, String>) -> String {
    let settings = imported.unwrap_or_else(|said| panic!("{said}")).scenario.cluster.settings;
    settings.into_iter().find(|(name, _)| name == "masteruser").map(|(_, user)| user).unwrap_or_default()
}

fn user(files: &[(&str, &str)]) -> String {
    user_of(Folder(files).import(&ComposeProject::default()))
}

pub(crate) fn refusal(files: &[(&str, &str)]) -> String {
    Folder(files).import(&ComposeProject::default()).map(|_| ()).expect_err(files[0].1)
}

#[test]
fn variables_have_the_values_that_docker_gives_them() {
    let env = "A=file\nV=${A}-b # comment\nS='p$w'\nexport D=\"x\\$A\n$S\"\nY: yaml#kept\r\n";
    for (text, expected) in [
        ("$V", "outer-b"),
        ("$S $Y", "p$w yaml#kept"),
        ("${D}", "x$A\np$w"),
        ("$(x)$1$$A$", "$(x)$1$A$"),
        ("${U:-${A:+{x}}}", "{x}"),
        ("${COMPOSE_PROJECT_NAME}", "myshop"),
    ] {
        assert_eq!(
            user(&[("compose.yaml", &node(text)), (".env", env), ("$A", "outer")]),
            expected,
            "{text}"
        );
    }
    let named = format!("name: ${{N:-Other}}\n{}", node("$COMPOSE_PROJECT_NAME"));
    assert_eq!(user(&[("compose.yaml", &named)]), "other");
    assert_eq!(user(&[("compose.yaml", &named), (".env", "COMPOSE_PROJECT_NAME=env")]), "env");
    let late = "V=$COMPOSE_PROJECT_NAME\nCOMPOSE_PROJECT_NAME=late";
    assert_eq!(user(&[("compose.yaml", &node("$V")), (".env", late)]), "late");
    let imported = Folder(&[("compose.yaml", &node("$A$B")), (".env", "B=1"), ("$A", "x")])
        .import(&ComposeProject::default());
    assert!(
        imported.expect("it is valid").notes.contains(&"values taken from your environment: A".to_owned())
    );
}

#[test]
fn files_are_chosen_as_docker_chooses_them() {
    let main = node("main");
    let changed = node("override");
    let other = node("other");
    let files =
        [("compose.yaml", &*main), ("docker-compose.override.yml", &*changed), ("sub/other.yml", &*other)];
    let with =
        |names: &[&str]| ComposeProject::of_files(names.iter().map(|name| (*name).to_owned()).collect());
    assert_eq!(user(&files), "override");
    assert_eq!(user_of(Folder(&files).import(&with(&["compose.yaml"]))), "main");
    assert_eq!(user_of(Folder(&files).import(&with(&["compose.yaml", "sub/other.yml"]))), "other");
    let listed = [&files[..], &[(".env", "COMPOSE_FILE=compose.yaml:sub/other.yml")]].concat();
    assert_eq!(user(&listed), "other");
    assert_eq!(user_of(Folder(&listed).import(&ComposeProject::of_file("compose.yaml", &main))), "other");
    assert_eq!(user(&[("compose.yaml", &format!("{main}---\n{other}"))]), "other");
}

#[test]
fn an_included_project_has_its_own_folder_and_variables() {
    let part =
        "services: {a: {image: 'redis:7.0', command: redis-server /r.conf, volumes: ['./$CONF:/r.conf']}}";
    let files = [
        ("sub/part.yml", part),
        ("sub/.env", "CONF=one.conf"),
        ("other.env", "CONF=two.conf"),
        ("sub/one.conf", "cluster-enabled yes\nmasteruser one"),
        ("sub/two.conf", "cluster-enabled yes\nmasteruser two"),
        ("two.conf", "cluster-enabled yes\nmasteruser top"),
        ("more.yml", "services: {a: {volumes: ['./two.conf:/r.conf']}}"),
    ];
    for (main, expected) in [
        ("include: [sub/part.yml]", "one"),
        ("include: [{path: sub/part.yml, env_file: other.env}]", "two"),
        ("include: [{path: [sub/part.yml, more.yml]}]", "two"),
        ("include: [sub/part.yml]\nservices: {a: {volumes: ['${PWD}/two.conf:/r.conf']}}", "top"),
    ] {
        assert_eq!(user(&[&[("compose.yaml", main)], &files[..]].concat()), expected, "{main}");
    }
}

#[test]
fn reset_and_override_remove_what_earlier_files_say() {
    let main = node("u") + "    profiles: [idle]\n    volumes: ['undeclared:/data']\n";
    let both = "services: {a: {profiles: !reset [], volumes: !override [/data]}}";
    assert_eq!(user(&[("compose.yaml", &main), ("compose.override.yml", both)]), "u");
    let said = refusal(&[
        ("compose.yaml", &main),
        ("compose.override.yml", &both.replace("!override [/data]", "[/x]")),
    ]);
    assert!(said.contains("\"undeclared\" is not declared"), "{said}");
}

#[test]
fn the_last_of_several_volumes_with_one_target_applies() {
    let main = "services:
  base: {image: x, profiles: [idle], volumes: ['./one.conf:/r.conf', './two.conf:/r.conf']}
  a: {extends: base, profiles: !reset [], image: 'redis:7.0', command: redis-server /r.conf, volumes: ['./one.conf:/r.conf']}";
    let [one, two] = ["one", "two"].map(|name| format!("cluster-enabled yes\nmasteruser {name}"));
    let files = [("one.conf", &*one), ("two.conf", &*two), ("base.yml", main)];
    let across_files = main.replace("extends: base", "extends: {file: base.yml, service: base}");
    // In one file, Docker does not add a repeated volume again.
    for (main, expected) in [(main, "two"), (&across_files, "one")] {
        assert_eq!(user(&[&[("compose.yaml", main)], &files[..]].concat()), expected);
    }
}

#[test]
fn a_later_file_does_not_add_a_volume_twice() {
    let [one, two] = ["one", "two"].map(|name| format!("cluster-enabled yes\nmasteruser {name}"));
    let short = "'./one.conf:/r.conf'";
    let other = "'./two.conf:/r.conf'";
    let long = "{type: bind, source: ./one.conf, target: /r.conf}";
    let reordered = "{target: /r.conf, source: ./one.conf, type: bind}";
    for (earlier, later, expected) in [
        (long, &[other, long][..], "two"),
        (long, &[other, reordered], "two"),
        (long, &[other, short], "one"),
        (short, &[other, short], "one"),
        ("/data", &[short, other, short], "two"),
    ] {
        let main = format!(
            "services: {{a: {{image: 'redis:7.0', command: redis-server /r.conf, volumes: [{earlier}]}}}}"
        );
        let changes = format!("services: {{a: {{volumes: [{}]}}}}", later.join(", "));
        let files = [
            ("compose.yaml", &*main),
            ("compose.override.yml", &changes),
            ("one.conf", &one),
            ("two.conf", &two),
        ];
        assert_eq!(user(&files), expected, "{later:?} over {earlier}");
    }
}

/// The name of the file that wins at /r.conf, `one` or `two`. The service `a` has the `own` volumes and extends the
/// service `derived` of another file, which extends `base`.
fn winning_mount(base: &str, derived: &str, own: &str) -> String {
    let [one, two] = ["one", "two"].map(|name| format!("cluster-enabled yes\nmasteruser {name}"));
    let other = format!(
        "services: {{base: {{volumes: [{base}]}}, derived: {{extends: base, volumes: [{derived}]}}}}"
    );
    let main = format!(
        "services: {{a: {{extends: {{file: base.yml, service: derived}}, image: 'redis:7.0', \
         command: redis-server /r.conf, volumes: [{own}]}}}}"
    );
    user(&[("compose.yaml", &main), ("base.yml", &other), ("one.conf", &one), ("two.conf", &two)])
}

#[test]
fn an_extended_file_loses_its_replaced_volumes_before_it_is_merged() {
    let one = "'./one.conf:/r.conf'";
    let two = "'./two.conf:/r.conf'";
    assert_eq!(winning_mount(&format!("{one}, {two}"), one, ""), "one");
    assert_eq!(winning_mount(&format!("{{source: x, target: /r.conf}}, {two}"), "", ""), "two");
}

#[test]
fn the_target_of_an_earlier_volume_loses_its_slash() {
    assert_eq!(
        winning_mount("'./one.conf:/r.conf/'", "", "'./one.conf:/r.conf/', './two.conf:/r.conf'"),
        "one"
    );
}

#[test]
fn a_long_volume_of_an_extended_file_is_not_added_twice() {
    let long = "{type: bind, source: ./one.conf, target: /r.conf}";
    assert_eq!(winning_mount(long, "", &format!("'./two.conf:/r.conf', {long}")), "two");
}

#[test]
fn a_mapping_is_merged_into_a_list_of_texts() {
    let main = node("u") + "    tmpfs: [/run]\n";
    assert_eq!(
        user(&[("compose.yaml", &main), ("compose.override.yml", "services: {a: {tmpfs: {x: y}}}")]),
        "u"
    );
}

#[test]
fn the_format_of_an_env_file_counts_only_in_a_service_that_starts() {
    let with =
        |keys: &str| format!("{}  b: {{image: x, {keys} env_file: [{{path: e, format: other}}]}}", node("u"));
    assert_eq!(user(&[("compose.yaml", &with("profiles: [idle],")), ("e", "")]), "u");
    assert!(refusal(&[("compose.yaml", &with("")), ("e", "")]).contains("the only format"));
}

#[test]
fn a_project_that_docker_refuses_is_refused() {
    for (more, reason) in [
        ("b: {image: x, command: [sleep, 1]}", "put it in quotes"),
        ("b: {image: x, environment: }", "needs a mapping or a list"),
        ("b: {image: x, profiles: [idle], healthcheck: {tries: 1}}", "did you mean \"retries\""),
        ("b: {image: x, healthcheck: {test: [redis-cli, ping]}}", "begins with CMD"),
        ("b: {image: x, depends_on: [c]}", "no such service"),
        ("b: {image: x, depends_on: [c]}\n  c: {image: x, profiles: [idle]}", "profile is not active"),
        ("b: {image: x, depends_on: [c]}\n  c: {image: x, links: [b]}", "waits for itself"),
        ("b: {image: x, networks: [n]}", "not declared"),
        ("b: {image: x, container_name: bb, scale: 2}", "cannot share"),
        ("b: {image: x, hostname: '${A:=x}'}", "write $$"),
        ("b: {image: x, profiles: [idle], command: a 'b}", "quote is not closed"),
        ("b: {extends: c}\n  c: {extends: b}", "extends itself"),
        ("b: {image: x}\ninclude: [./compose.yaml]", "includes itself"),
    ] {
        let said = refusal(&[("compose.yaml", &format!("{}  {more}\n", node("u")))]);
        assert!(said.contains(reason), "{more}: {said}");
    }
    let said = refusal(&[(
        "compose.yaml",
        "# a chart\napiVersion: apps/v1\nmetadata: {name: {{ .Release }}}\n---\n",
    )]);
    assert!(
        said.contains("Kubernetes manifest") && said.contains("docs/reference/imports/compose.md"),
        "{said}"
    );
}

#[test]
fn a_text_command_ends_where_docker_stops_reading() {
    let text = "services: {a: {image: 'redis:7.0', command: redis-server --cluster-enabled yes && echo up}}";
    let imported =
        Folder(&[("compose.yaml", text)]).import(&ComposeProject::default()).expect("Docker starts it");
    assert!(
        imported.notes.iter().any(|note| note.contains("drops everything from \"&\"")),
        "{:?}",
        imported.notes
    );
}

#[test]
fn deeper_lines_of_a_folded_text_are_named_as_the_cause() {
    let job = "  job:\n    image: redis:7.0\n    command: >\n      sh -c \"\n        redis-cli --cluster create\n        a:6379 --cluster-yes\n      \"\n";
    let said = refusal(&[("compose.yaml", &(node("u") + job))]);
    assert!(said.contains("does not join") && !said.contains("are joined to one"), "{said}");
}

#[test]
fn a_project_past_a_limit_is_refused_with_the_limit() {
    let lines = |count: usize, line: &dyn Fn(usize) -> String| (0..count).map(line).collect::<String>();
    let wide = format!("x-a: &a {}\nx-b: [{}]", "x".repeat(100_000), "*a,".repeat(400));
    let deep_aliases =
        "x-0: &a0 []\n".to_owned() + &lines(70, &|it| format!("x-{0}: &a{0} [*a{it}]\n", it + 1));
    let chain = "services:\n".to_owned() + &lines(70, &|it| format!("  s{it}: {{extends: s{}}}\n", it + 1));
    let many = "services:\n".to_owned() + &lines(2_001, &|it| format!("  s{it}: {{image: x}}\n"));
    for (main, limit) in [
        (format!("x-a: {}{}", "[".repeat(100), "]".repeat(100)), "64 levels"),
        (deep_aliases, "64 levels"),
        (wide, "32 MiB"),
        ("#".repeat(5 << 20), "4 MiB"),
        (format!("x-a: '{}{}'", "${U:-".repeat(40), "}".repeat(40)), "32 levels"),
        (chain, "64 levels"),
        (many, "the limit is 2000"),
        (format!("include: [{}]", "fan.yml,".repeat(20)), "the limit is 256"),
    ] {
        let fan = format!("include: [{}]", "leaf.yml,".repeat(20));
        let said = refusal(&[("compose.yaml", &main), ("fan.yml", &fan), ("leaf.yml", "{}")]);
        assert!(said.contains(limit), "{limit}: {said:.300}");
    }
    let said =
        refusal(&[("compose.yaml", &node("$A")), (".env", &format!("A=x\n{}", "A=$A$A\n".repeat(64)))]);
    assert!(said.contains("1048576 bytes"), "{said}");
}

#[test]
fn no_path_of_a_container_leads_out_of_its_mount() {
    let mounted = "services: {a: {image: 'redis:7.0', command: redis-server /etc/r/r.conf, volumes: ['./conf:/etc/r']}}";
    let built = "services: {a: {build: conf, command: redis-server /etc/r/r.conf}}";
    let dockerfile =
        "FROM redis:7.0\nCOPY . /etc/r/\nCOPY ../private.conf /etc/up.conf\nCOPY out.conf /etc/link.conf\n";
    for main in [mounted, built] {
        let import = |path: &str| {
            Folder(&[
                ("compose.yaml", main),
                ("private.conf", "masteruser private"),
                ("conf/Dockerfile", dockerfile),
                ("conf/r.conf", &format!("cluster-enabled yes\ninclude {path}")),
                ("conf/own.conf", "masteruser own"),
                ("conf/in.conf", "->/etc/r/own.conf"),
                ("conf/out.conf", "->../private.conf"),
                ("conf/loop.conf", "->loop.conf"),
            ])
            .import(&ComposeProject::default())
        };
        for path in ["/etc/r/../r/own.conf", "/../etc//r/./own.conf", "/etc/r/in.conf"] {
            assert_eq!(user_of(import(path)), "own", "{path}");
        }
        for path in [
            "/etc/r/../private.conf",
            "/etc/r/out.conf",
            "/etc/r/loop.conf",
            "/etc/up.conf",
            "/etc/link.conf",
        ] {
            let shown = format!("{:?}", import(path).map(|imported| imported.scenario.cluster.settings));
            assert!(
                !shown.contains("\"private\"") && !shown.contains("masteruser private"),
                "{path}: {shown}"
            );
        }
    }
}

#[test]
fn a_benchmark_is_left_out_unless_it_also_starts_a_server() {
    let main =
        node("x") + "  load: {image: 'redis:7.0', command: sh /load.sh, volumes: ['./load.sh:/load.sh']}\n";
    let import =
        |script| Folder(&[("compose.yaml", &main), ("load.sh", script)]).import(&ComposeProject::default());
    for script in [
        "redis-benchmark -h a\nmemtier_benchmark --server=a",
        "redis-cli -h a ping\nmemtier_benchmark \\\n  --server redis-server",
        "# needs redis-server\necho waiting for redis-server; redis-benchmark -h redis-server",
    ] {
        let imported = import(script).unwrap_or_else(|said| panic!("{said}"));
        assert!(imported.ignored.iter().any(|it| it.what.contains("the service load")), "{script}");
    }
    let said = import("redis-benchmark -h a; exec redis-server --cluster-enabled yes").map(|_| ());
    assert!(said.is_err_and(|said| said.contains("redis-benchmark")));
}
