//! Images that make a cluster out of their environment variables.

use std::ops::Range;

use rcsim_protocol::Gather;
use rcsim_shell::Folder;

use super::image::{ContainerStart, StartScript};
use super::rehearsal::StartedServer;
use super::service::{Build, Service};
use super::{Import, mounts};

const LIBRARIES_DATA: &str = "/redis/work";

/// The variables of a container.
#[derive(Clone, Copy)]
pub(super) struct ImageVariables<'s> {
    pub(super) all: &'s [(String, String)],
    /// `REDIS_` or `VALKEY_`.
    pub(super) prefix: &'static str,
}

impl ImageVariables<'_> {
    /// A variable that is set and not empty.
    pub(super) fn get(&self, name: &str) -> Option<&str> {
        let found = self.all.iter().find(|(other, _)| other == name);
        found.map(|(_, value)| value.as_str()).filter(|value| !value.is_empty())
    }

    pub(super) fn own(&self, name: &str) -> Option<&str> {
        self.get(&format!("{}{name}", self.prefix))
    }

    pub(super) fn says(&self, name: &str, default: bool) -> bool {
        let is_yes = |value: &str| ["yes", "true", "1"].contains(&value.to_ascii_lowercase().as_str());
        self.own(name).map_or(default, is_yes)
    }

    fn number(&self, name: &str, default: u32) -> u32 {
        self.get(name).and_then(|value| value.trim().parse().ok()).unwrap_or(default)
    }
}

/// One server of a container with several.
fn server(port: u32, conf: String, options: &[String], start: &ContainerStart) -> StartedServer {
    let path = format!("/redis-conf/{port}/redis.conf");
    let mut argv = vec!["redis-server".to_owned(), path.clone()];
    argv.extend(options.iter().cloned());
    StartedServer {
        argv,
        folder: start.folder.clone(),
        files: [(path, conf)].into_iter().gather(),
        ..StartedServer::default()
    }
}

/// `--cluster create` for servers of this container.
fn creation(address: &str, first: u32, count: u32, replicas: u32) -> String {
    let all: Vec<String> = (first..first + count).map(|port| format!("{address}:{port}")).collect();
    format!("redis-cli --cluster create {} --cluster-replicas {replicas} --cluster-yes", all.join(" "))
}

fn grokzen_replicas(variables: &ImageVariables<'_>) -> u32 {
    variables.number("SLAVES_PER_MASTER", 1).min(20)
}

/// The ports of the nodes of grokzen/redis-cluster with these variables.
pub(super) fn grokzen_ports(environment: &[(String, String)]) -> Range<u32> {
    let variables = ImageVariables { all: environment, prefix: "" };
    let first = variables.number("INITIAL_PORT", 7_000);
    let masters = variables.number("MASTERS", 3).clamp(1, 100);
    first..first.saturating_add(masters * (grokzen_replicas(&variables) + 1))
}

/// Whether a container of redislabs/client-libs-test has mounted configurations for single servers.
pub(super) fn has_node_folders(start: &ContainerStart, import: &Import<'_>) -> bool {
    let folder = start.system.folder(&start.mounts, "/redis/config", import.surroundings);
    matches!(folder, Folder::Listed(names) if names.iter().any(|name| name.starts_with("node-") && !name.contains("sentinel")))
}

/// The line of a script that gives a password to redis-cli; empty without a password.
pub(super) fn password_line(password: Option<&str>) -> String {
    password.map(|it| format!("export REDISCLI_AUTH={}\n", shell_words::quote(it))).unwrap_or_default()
}

/// The template for the configurations of all nodes, if a build has the sources of grokzen/redis-cluster or of a fork.
pub(super) fn cluster_template(build: &Build, import: &Import<'_>) -> Option<String> {
    let read = |name: &str| {
        let path = mounts::in_context(&build.context, name, import.surroundings)?;
        import.surroundings.read(&path).ok()
    };
    // A fork with other defaults is read as any other image.
    let is_usual = |text: String| {
        ["INITIAL_PORT=7000", "MASTERS=3", "SLAVES_PER_MASTER=1"].iter().all(|it| text.contains(it))
    };
    let template = read("redis-cluster.tmpl").or_else(|| read("valkey-cluster.tmpl"))?;
    read("docker-entrypoint.sh").is_none_or(is_usual).then_some(template)
}

/// The settings in the template of a service's own sources; `None` for a published image. A note names the lines that
/// depend on the rest of these sources, which are not read.
fn template_settings(service: &Service, import: &mut Import<'_>) -> Option<String> {
    const SET_BY_IMPORT: [&str; 6] =
        ["port", "bind", "dir", "cluster-enabled", "cluster-config-file", "protected-mode"];
    const NEED_SOURCES: [&str; 7] =
        ["include", "loadmodule", "aclfile", "logfile", "unixsocket", "user", "tls"];
    let template = cluster_template(service.build.as_ref()?, import)?;
    let mut settings = String::new();
    for line in template.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#')) {
        let name = line.split_whitespace().next().unwrap_or_default().to_ascii_lowercase();
        if SET_BY_IMPORT.contains(&name.as_str()) {
            continue;
        }
        if line.contains('$') || NEED_SOURCES.iter().any(|beginning| name.starts_with(beginning)) {
            import.note(format!(
                "the line \"{name}\" in the configuration template of {} is not simulated",
                service.name
            ));
        } else {
            settings.extend([line, "\n"]);
        }
    }
    Some(settings)
}

/// The value of the last `requirepass` line.
fn required_password(settings: &str) -> Option<String> {
    let words = settings.lines().rev().find_map(|line| line.strip_prefix("requirepass "))?;
    shell_words::split(words).ok()?.pop().filter(|password| !password.is_empty())
}

/// A container of grokzen/redis-cluster: a whole cluster.
pub(super) fn grokzen(
    service: &Service,
    mut start: ContainerStart,
    import: &mut Import<'_>,
) -> ContainerStart {
    let environment = start.environment.clone();
    let variables = ImageVariables { all: &environment, prefix: "" };
    let ports = grokzen_ports(&environment);
    let first = ports.start;
    let count = ports.end - ports.start;
    let replicas = grokzen_replicas(&variables);
    let timeout_ms = if start.system.name.contains("valkey") { 15_000 } else { 5_000 };
    let settings = template_settings(service, import)
        .unwrap_or_else(|| format!("cluster-node-timeout {timeout_ms}\nappendonly yes\n"));
    // Only this fork reads a password.
    let password = variables.get("VALKEY_PASSWORD").filter(|_| start.system.name.contains("oliver006"));
    let options = password
        .map(|it| ["--requirepass", it, "--masterauth", it].map(str::to_owned).to_vec())
        .unwrap_or_default();
    for port in first..first + count {
        let conf = format!(
            "port {port}\ncluster-enabled yes\ncluster-config-file nodes.conf\n{settings}\
             dir /redis-data/{port}\nprotected-mode no\n"
        );
        start.servers.push(server(port, conf, &options, &start));
    }
    let address = match variables.get("IP") {
        Some(ip) if ip != "0.0.0.0" => ip.to_owned(),
        Some(_) => "127.0.0.1".to_owned(),
        None => "$(hostname -i)".to_owned(),
    };
    let password = password.map(str::to_owned).or_else(|| required_password(&settings));
    let text = format!(
        "{}sleep 3\n{}",
        password_line(password.as_deref()),
        creation(&address, first, count, replicas)
    );
    start.script = Some(StartScript { text, place: service.place, is_foreign: false });
    start
}

/// A container of redislabs/client-libs-test: several servers, which are a cluster if a variable says so.
pub(super) fn client_libraries(
    service: &Service,
    options: &[String],
    mut start: ContainerStart,
) -> ContainerStart {
    let environment = start.environment.clone();
    let variables = ImageVariables { all: &environment, prefix: "REDIS_" };
    let first = variables.number("PORT", 3_000);
    let is_created = variables.says("CLUSTER", false);
    let count = variables.number("NODES", if is_created { 3 } else { 1 }).clamp(1, 1_000);
    // A text is one option list, whose parts are not split by Docker if they stand in a list.
    let options: Vec<String> =
        options.iter().filter(|word| !word.is_empty() || options.len() > 1).cloned().collect();
    for port in first..first + count {
        let mut conf = format!("port {port}\ndir {LIBRARIES_DATA}/{port}\nprotected-mode no\n");
        if is_created {
            conf += "cluster-enabled yes\ncluster-config-file nodes.conf\n";
        }
        if let Some(password) = variables.own("PASSWORD")
            && is_created
        {
            let quoted = password.replace('\\', "\\\\").replace('"', "\\\"");
            conf += &format!("requirepass \"{quoted}\"\nmasterauth \"{quoted}\"\n");
        }
        let server = server(port, conf, &options, &start);
        start.servers.push(server);
    }
    if is_created {
        let replicas = variables.number("REPLICAS", 0).min(20);
        let auth = password_line(variables.own("PASSWORD"));
        let text = format!("{auth}sleep 1\n{}", creation("127.0.0.1", first, count, replicas));
        start.script = Some(StartScript { text, place: service.place, is_foreign: false });
    }
    start
}
