//! The images of Bitnami, which configure their server from environment variables.

use rcsim_protocol::Gather;
use rcsim_scenario::code;

use super::image::{ContainerStart, StartScript};
use super::ready_made::{ImageVariables, password_line};
use super::rehearsal::StartedServer;
use super::service::Service;
use super::{Import, mounts};

/// Variables that become directives in all images.
const DIRECTIVES: [(&str, &str); 2] = [("IO_THREADS", "io-threads"), ("ACLFILE", "aclfile")];
/// Variables that become directives in the images for clusters, even in a mounted file.
const CLUSTER_DIRECTIVES: [(&str, &str); 4] = [
    ("CLUSTER_ANNOUNCE_PORT", "cluster-announce-port"),
    ("CLUSTER_ANNOUNCE_BUS_PORT", "cluster-announce-bus-port"),
    ("CLUSTER_ANNOUNCE_HOSTNAME", "cluster-announce-hostname"),
    ("CLUSTER_PREFERRED_ENDPOINT_TYPE", "cluster-preferred-endpoint-type"),
];

/// One container.
struct Bitnami<'c> {
    /// `redis` or `valkey`, as in the paths of the image.
    name: &'static str,
    variables: ImageVariables<'c>,
    start: &'c ContainerStart,
    /// Whether the image is one for clusters.
    is_cluster: bool,
}

/// Whether this command is the image's own, which starts the server.
pub(super) fn is_own_command(words: &[String]) -> bool {
    words.first().is_none_or(|first| first == "/run.sh" || first.starts_with("/opt/bitnami/scripts/"))
}

/// A container of Bitnami: one server, and with `…_CLUSTER_CREATOR` the script that creates the cluster.
pub(super) fn start(
    service: &Service,
    is_cluster: bool,
    command: &[String],
    mut start: ContainerStart,
    import: &mut Import<'_>,
) -> Option<ContainerStart> {
    let (name, prefix) =
        if start.system.name.contains("valkey") { ("valkey", "VALKEY_") } else { ("redis", "REDIS_") };
    let environment = with_files(&start, import);
    let image =
        Bitnami { name, variables: ImageVariables { all: &environment, prefix }, start: &start, is_cluster };
    let server = image.server(command.get(1..).unwrap_or_default(), import);
    let may_be_node = is_cluster
        || server.argv.iter().chain(server.files.values()).any(|text| text.contains("cluster-enabled"));
    let is_wanted = may_be_node || import.has_standalone_servers && image.can_serve_alone();
    if !is_wanted {
        return super::image::pass_over(service, "a server without a cluster", import);
    }
    if let Some((why, help)) = image.objection() {
        let message = format!("\"{}\" {why}", service.name);
        import.error(code::NOT_SIMULATED, service.place, message).help(help);
        return None;
    }
    let text = (is_cluster && image.variables.says("CLUSTER_CREATOR", false)).then(|| image.creator());
    start.repairs_addresses = is_cluster && image.variables.says("CLUSTER_DYNAMIC_IPS", true);
    start.script = text.map(|text| StartScript { text, place: service.place, is_foreign: false });
    start.servers.push(server);
    Some(start)
}

/// The variables, with the text of the file for each `NAME_FILE`.
fn with_files(start: &ContainerStart, import: &Import<'_>) -> Vec<(String, String)> {
    let from_files = start.environment.iter().filter_map(|(name, path)| {
        let name = name.strip_suffix("_FILE").filter(|name| !name.contains("TLS"))?;
        let text = start.system.read(&start.mounts, path, import.surroundings)?;
        Some((name.to_owned(), text.trim_end_matches('\n').to_owned()))
    });
    from_files.chain(start.environment.iter().cloned()).collect()
}

impl Bitnami<'_> {
    fn port(&self) -> &str {
        // Later images read only the longer name.
        let short = self.variables.own("PORT").filter(|_| self.start.is_old);
        self.variables.own("PORT_NUMBER").or(short).unwrap_or("6379")
    }

    fn allows_empty_password(&self) -> bool {
        ImageVariables { prefix: "", ..self.variables }.says("ALLOW_EMPTY_PASSWORD", false)
    }

    /// Whether it starts, and is no replica.
    fn can_serve_alone(&self) -> bool {
        let is_replica = matches!(self.variables.own("REPLICATION_MODE"), Some("slave" | "replica"));
        !is_replica && self.objection().is_none()
    }

    /// The reason why the container does not work or is not simulated, and the next step.
    fn objection(&self) -> Option<(String, String)> {
        let variables = &self.variables;
        let prefix = self.variables.prefix;
        let has_password = variables.own("PASSWORD").is_some();
        let is_creator = self.is_cluster && variables.says("CLUSTER_CREATOR", false);
        // Its redis-cli gets the password from the script only in later versions.
        let gets_password = !(self.start.is_old || self.start.system.name.contains(":7.0"));
        let needs_address = self.is_cluster && !variables.says("CLUSTER_DYNAMIC_IPS", true);
        let (why, help) = if self.is_cluster && variables.own("NODES").is_none() {
            (
                format!("exits at once: its image needs {prefix}NODES"),
                "set it to the names of all nodes".to_owned(),
            )
        } else if !has_password && !self.allows_empty_password() {
            let help = format!("set {prefix}PASSWORD, or ALLOW_EMPTY_PASSWORD=yes");
            ("exits at once: its image requires a password".to_owned(), help)
        } else if needs_address && variables.own("CLUSTER_ANNOUNCE_IP").is_none() {
            let why =
                format!("exits at once: without dynamic addresses it needs {prefix}CLUSTER_ANNOUNCE_IP");
            (why, format!("set it, or leave {prefix}CLUSTER_DYNAMIC_IPS out"))
        } else if variables.says("TLS_ENABLED", false) {
            (
                format!("has {prefix}TLS_ENABLED, which is not simulated"),
                "try the cluster without TLS".to_owned(),
            )
        } else if is_creator && has_password && !gets_password && variables.get("REDISCLI_AUTH").is_none() {
            let why = "waits for the other nodes for ever: its redis-cli gets no password".to_owned();
            (why, "set REDISCLI_AUTH to the password, too".to_owned())
        } else {
            return None;
        };
        Some((why, help))
    }

    fn server(&self, arguments: &[String], import: &Import<'_>) -> StartedServer {
        let Bitnami { name, variables, start, .. } = self;
        let path = format!("/opt/bitnami/{name}/etc/{name}.conf");
        let folder = format!("/bitnami/{name}/data");
        let read =
            |path: &str| start.system.read(&start.mounts, path, import.surroundings).map(|text| text + "\n");
        let mounted = |file: &str| read(&format!("/opt/bitnami/{name}/mounted-etc/{file}.conf"));
        let mut conf = mounted(name).unwrap_or_else(|| {
            // The image edits a file that is mounted in place of its own.
            let mut conf = read(&path).unwrap_or_else(|| format!("dir {folder}\nprotected-mode no\n"));
            if self.is_cluster && !mounts::covers(&start.mounts, &path) {
                conf += "cluster-enabled yes\ncluster-config-file nodes.conf\n";
            }
            conf + &self.directives() + &mounted("overrides").unwrap_or_default()
        });
        let mut argv = vec![format!("{name}-server"), path.clone()];
        if self.is_cluster {
            conf = format!("port {}\n{conf}{}", self.port(), self.lines(&CLUSTER_DIRECTIVES));
            let is_fixed = !variables.says("CLUSTER_DYNAMIC_IPS", true);
            conf += &if is_fixed {
                self.lines(&[("CLUSTER_ANNOUNCE_IP", "cluster-announce-ip")])
            } else {
                String::new()
            };
            match variables.own("PASSWORD") {
                Some(password) if !self.allows_empty_password() => {
                    argv.extend(["--requirepass", password, "--masterauth", password].map(str::to_owned))
                }
                _ => argv.extend(["--protected-mode", "no"].map(str::to_owned)),
            }
        } else {
            argv.extend(
                variables.own("EXTRA_FLAGS").unwrap_or_default().split_whitespace().map(str::to_owned),
            );
        }
        argv.extend(arguments.iter().cloned());
        StartedServer { argv, folder, files: [(path, conf)].into_iter().gather(), ..StartedServer::default() }
    }

    /// The directives that the image adds to its own file.
    fn directives(&self) -> String {
        let variables = &self.variables;
        let appends = if variables.says("AOF_ENABLED", true) { "yes" } else { "no" };
        let mut conf = format!("port {}\nappendonly {appends}\n{}", self.port(), self.lines(&DIRECTIVES));
        if let Some(password) = variables.own("PASSWORD") {
            conf += &format!("requirepass \"{}\"\n", password.replace('\\', "\\\\").replace('"', "\\\""));
        }
        match variables.own("RDB_POLICY") {
            Some(policy) => conf += &format!("save {}\n", policy.replace('#', " ")),
            None if variables.says("RDB_POLICY_DISABLED", false) => conf += "save \"\"\n",
            None => (),
        }
        let disabled = variables.own("DISABLE_COMMANDS").unwrap_or_default().split([',', ' ']);
        for command in disabled.filter(|command| !command.is_empty()) {
            conf += &format!("rename-command {command} \"\"\n");
        }
        conf
    }

    fn lines(&self, directives: &[(&str, &str)]) -> String {
        let line =
            |(name, directive): &(&str, &str)| Some(format!("{directive} {}\n", self.variables.own(name)?));
        directives.iter().filter_map(line).collect()
    }

    /// The script that creates the cluster.
    fn creator(&self) -> String {
        let variables = &self.variables;
        let nodes = variables.own("NODES").unwrap_or_default().split([' ', ',', ';', '\n', '\t']);
        let addresses: Vec<String> = nodes
            .filter(|node| !node.is_empty())
            .map(|node| if node.contains(':') { node.to_owned() } else { format!("{node}:{}", self.port()) })
            .collect();
        let replicas = shell_words::quote(variables.own("CLUSTER_REPLICAS").unwrap_or("1"));
        let auth = password_line(variables.own("PASSWORD"));
        format!(
            "{auth}for node in {all}; do\n  until {name}-cli -h ${{node%:*}} -p ${{node##*:}} PING | grep -q PONG; do sleep 1; done\ndone\n\
             {name}-cli --cluster create {all} --cluster-replicas {replicas} --cluster-yes",
            all = shell_words::join(addresses),
            name = self.name,
        )
    }
}
