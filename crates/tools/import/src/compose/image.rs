//! What the image of a service starts: servers, a script, or nothing that belongs to a cluster.

use rcsim_protocol::{ServerFamily, Version};
use rcsim_scenario::{TextRange, code};

use super::dockerfile::{self, BuiltImage};
use super::mounts::Mount;
use super::possible_node::{PossibleNode, UnreadCause};
use super::rehearsal::{DATA, StartedServer};
use super::service::Service;
use super::system::ImageSystem;
use super::{Import, bitnami, build_failures, launch, ready_made};

/// What a container starts.
#[derive(Clone, Default)]
pub(super) struct ContainerStart {
    pub(super) servers: Vec<StartedServer>,
    pub(super) script: Option<StartScript>,
    /// The mounts of the service, and the files of its image.
    pub(super) mounts: Vec<Mount>,
    pub(super) folder: String,
    pub(super) environment: Vec<(String, String)>,
    /// The name of the image, with its tag.
    pub(super) image: String,
    /// The official image with the version that the Dockerfile compiles beside the server of its base image.
    pub(super) compiled_server: Option<String>,
    /// The server that the image contains, if its name and tag say so.
    pub(super) version: Option<Version>,
    /// Whether its server is older than 7.0, where any `bind` ends the protected mode.
    pub(super) is_old: bool,
    pub(super) system: ImageSystem,
    /// Whether its servers and its script are those of the image, not of the user.
    pub(super) is_ready_made: bool,
    /// Whether the entrypoint starts the server as another user than root.
    pub(super) is_unprivileged: bool,
    /// Whether each start writes the present addresses into nodes.conf.
    pub(super) repairs_addresses: bool,
}

impl ContainerStart {
    /// Takes the version from the compiled server, if a server is started from its source folder.
    pub(super) fn notice_compiled_server(&mut self) {
        let is_compiled = self.servers.iter().any(|server| server.argv[0].contains("src/"));
        if let Some(image) = self.compiled_server.take_if(|_| is_compiled) {
            self.set_server(image);
        }
    }

    fn set_server(&mut self, image: String) {
        let (kind, tag) = kind(&image);
        self.is_old =
            kind != ImageKind::Unknown && tag.starts_with(['3', '4', '5', '6']) && !image.contains("valkey");
        self.version = version(&image);
        self.image = image;
    }

    pub(super) fn variable(&self, name: &str) -> Option<&str> {
        self.environment.iter().find(|(other, _)| other == name).map(|(_, value)| value.as_str())
    }
}

/// A script, and where its text stands.
#[derive(Clone)]
pub(super) struct StartScript {
    pub(super) text: String,
    pub(super) place: TextRange,
    /// Whether it may be that of an application, which calls programs that are not simulated.
    pub(super) is_foreign: bool,
}

/// An image by its name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum ImageKind {
    /// The official images of Redis and Valkey, and what is called like them.
    Server,
    RedisStack,
    /// Bitnami's images for clusters, and those for single servers.
    Bitnami,
    BitnamiServer,
    Grokzen,
    ClientLibraries,
    Unknown,
}

/// The kind of an image, with its tag.
pub(super) fn kind(image: &str) -> (ImageKind, &str) {
    let (path, last) = image.rsplit_once('/').unwrap_or(("", image));
    let (name, tag) = last.split_once([':', '@']).unwrap_or((last, ""));
    let vendor = path.rsplit('/').next().unwrap_or_default();
    let is_bitnami = vendor.starts_with("bitnami");
    let kind = match name {
        "redis-cluster" | "valkey-cluster" if is_bitnami => ImageKind::Bitnami,
        "redis-cluster" | "valkey-cluster" if matches!(vendor, "grokzen" | "mix3") => ImageKind::Grokzen,
        "valkey-cluster" if vendor == "oliver006" => ImageKind::Grokzen,
        "redis" | "valkey" | "valkey-bundle" | "valkey-extensions" if !is_bitnami => ImageKind::Server,
        "redis" | "valkey" => ImageKind::BitnamiServer,
        "redis-stack" | "redis-stack-server" => ImageKind::RedisStack,
        "client-libs-test" => ImageKind::ClientLibraries,
        _ => ImageKind::Unknown,
    };
    (kind, tag)
}

/// Whether this is a known image of Redis 3 or 4, which have `redis-trib.rb` instead of `redis-cli --cluster`.
pub(super) fn is_before_redis_5(image: &str) -> bool {
    let (kind, tag) = kind(image);
    kind != ImageKind::Unknown && tag.starts_with(['3', '4'])
}

/// Whether this is an image of Valkey 7.2, which has the cluster protocol and the settings of Redis 7.2.
pub(super) fn is_valkey_7(image: &str) -> bool {
    let is_valkey = image.rsplit('/').next().is_some_and(|name| name.contains("valkey"));
    is_valkey && kind(image).1.split(['.', '-', '@']).next() == Some("7")
}

/// The version that the tag of an image means. A floating tag, such as `latest`, `8` or `9.1`, means the newest known
/// release that fits it. `None` for an unknown image, whose tag is not the version of a server.
fn version(image: &str) -> Option<Version> {
    let (kind, tag) = kind(image);
    // client-libs-test marks its builds of Redis Stack with this prefix.
    let mut numbers =
        tag.trim_start_matches("rs-").split(['.', '-', '@']).map(|part| part.parse::<u32>().ok());
    let major = numbers.next().flatten();
    let minor = numbers.next().flatten();
    let patch = numbers.next().flatten();
    // Redis Stack ended with 7.4, and the last image that Grokzen published has Redis 7.
    let has_ended = kind == ImageKind::RedisStack || (major.is_none() && image.contains("grokzen/"));
    let newest_major = if has_ended { 7 } else { u32::MAX };
    let release = match major {
        // The images of bitnamilegacy have not changed since Valkey 8.1.
        None if image.contains("bitnamilegacy/valkey") => {
            return Some(Version::of_release(ServerFamily::Valkey, (8, 1)));
        }
        // A digest is pinned, and most likely to a release that starts without further settings.
        None if tag.starts_with("sha256") && kind != ImageKind::Unknown && !image.contains("valkey") => {
            return Some(Version::default());
        }
        // Those of Redis have not changed since 8.2.
        None if image.contains("bitnamilegacy/") => return Some(Version::default()),
        Some(major) if major <= newest_major => (major, minor.unwrap_or(u32::MAX)),
        _ => (newest_major, u32::MAX),
    };
    if is_valkey_7(image) {
        return Some(Version::of_release(ServerFamily::Redis, (7, 2)));
    }
    let names_series = Some(release.0) == major && minor.is_some();
    let patch = if names_series { patch } else { None };
    let of_family = |family| match patch {
        Some(patch) => Version::of_exact_release(family, [release.0, release.1, patch]),
        None => Version::newest_up_to(family, release),
    };
    if image.rsplit('/').next()?.contains("valkey") {
        return Some(of_family(ServerFamily::Valkey));
    }
    (kind != ImageKind::Unknown).then(|| of_family(ServerFamily::Redis))
}

/// The image that a service builds; an empty one if it builds none. `None` if it is passed over, or was refused.
fn built_image(service: &Service, import: &mut Import<'_>) -> Option<BuiltImage> {
    let mut built = BuiltImage::default();
    if let Some(build) = &service.build {
        let file = format!("{}/{}", build.context.trim_end_matches('/'), build.dockerfile);
        let file = file.trim_start_matches("./");
        match dockerfile::read(build, import) {
            Ok(image) => built = image,
            // The sources of an image that starts a whole cluster.
            Err(_) if ready_made::cluster_template(build, import).is_some() => {
                "grokzen/redis-cluster".clone_into(&mut built.base);
            }
            Err(why) if !runs_redis(service) => {
                let is_local = !build.context.contains("://") && !build.context.starts_with("git@");
                note_unread(
                    service,
                    "",
                    UnreadCause::Dockerfile { path: file.to_owned(), why, is_local },
                    import,
                );
                if is_local {
                    import.assume(format!("the Dockerfile of {} cannot be read; docker compose up starts nothing unless that service is left out", service.name));
                }
                return pass_over(service, "which is built here", import);
            }
            Err(why) => {
                let message = format!(
                    "cannot read {file}, which the image of \"{}\" is built from: {why}",
                    service.name
                );
                let help = "or name the image that it begins with, and mount the configuration";
                import.error(code::NOT_COMPOSE, build.place, message).help(help);
                return None;
            }
        }
        if ready_made::cluster_template(build, import).is_some() && kind(&built.base).0 != ImageKind::Bitnami
        {
            build_failures::check(&BuiltImage { files: Vec::new(), ..built.clone() }, service, import)?;
            let name =
                if built.base.contains("valkey") { "mix3/valkey-cluster" } else { "grokzen/redis-cluster" };
            let server = built.compiled_server().unwrap_or_else(|| built.base.clone());
            let tag =
                Some(kind(&server)).filter(|(kind, _)| *kind == ImageKind::Server).map_or("", |(_, tag)| tag);
            built.base = if tag.is_empty() { name.to_owned() } else { format!("{name}:{tag}") };
            import.notes.push(format!(
                "the image of {} is built from the sources of {name}, and is simulated as that image",
                service.name
            ));
            (built.command, built.entrypoint, built.steps) = (None, None, Vec::new());
        }
    }
    Some(built)
}

/// The start of a service; `None` if it is no part of a cluster, or was refused. A service that `prepares_files` for a
/// server counts whatever its image is.
pub(super) fn start(
    service: &Service,
    prepares_files: bool,
    import: &mut Import<'_>,
) -> Option<ContainerStart> {
    let built = built_image(service, import)?;
    let image = match &service.image {
        Some((image, _)) if service.build.is_none() => image.clone(),
        _ => built.base.clone(),
    };

    let image = as_grokzen_fork(&image, service, import).unwrap_or(image);
    let kind = kind(&image).0;
    let (entrypoint, command) = match &service.entrypoint {
        Some(own) => (Some(own.clone()), service.command.clone()),
        None => (built.entrypoint.clone(), service.command.clone().or(built.command.clone())),
    };
    // `[""]` takes the entrypoint of the base image away.
    let entrypoint = entrypoint.map(|words| if words == [""] { Vec::new() } else { words });
    let words: Vec<String> = entrypoint.iter().chain(&command).flatten().cloned().collect();
    if is_sentinel(&words) {
        return pass_over(service, "a sentinel", import);
    }
    let mut start = container(service, &image, &built);
    let is_member = kind != ImageKind::Unknown
        || image.contains("redis-trib")
        || (words.first().is_some_and(|first| first.starts_with("--"))
            && image.contains("redis")
            && words.iter().any(|word| word.starts_with("--cluster-enabled")))
        || launch::calls_redis(&words, &start, import);
    if !is_member && !prepares_files {
        note_unread(service, &image, UnreadCause::Image(image.clone()), import);
        return pass_over(service, &format!("whose image is {image}"), import);
    }
    build_failures::check(&built, service, import)?;
    dockerfile::run_steps(&built, service, &mut start.system, import)?;
    report_unsupported(service, import);
    if is_member && (start.version.is_none() || start.is_old) {
        let last = image.rsplit('/').next().unwrap_or(&image);
        let place = service.image.as_ref().map_or(service.place, |(_, place)| *place);
        import.ignore(&format!("the tag of the image {last}: Redis 7.0.15 is simulated"), place);
    }
    start_image(service, kind, entrypoint, command, start, import)
}

/// Reports the keys of a service that Docker refuses, or that rcsim cannot simulate.
fn report_unsupported(service: &Service, import: &mut Import<'_>) {
    if let Some((why, place)) = &service.conflict {
        let message = format!("Docker does not start \"{}\": {why}", service.name);
        import.error(code::NOT_COMPOSE, *place, message).help("leave it out");
    }
    if let Some(place) = service.post_start {
        let message = "a post_start command that calls redis-cli is not simulated";
        import.error(code::NOT_SIMULATED, place, message).help("move it to a service of its own");
    }
}

/// Starts what a known image does by itself, unless the service replaces that with a command of its own.
fn start_image(
    service: &Service,
    kind: ImageKind,
    entrypoint: Option<Vec<String>>,
    command: Option<Vec<String>>,
    mut start: ContainerStart,
    import: &mut Import<'_>,
) -> Option<ContainerStart> {
    let own = command.as_deref().unwrap_or_default();
    let is_of_image =
        |word: &String| word.contains("entrypoint") && launch::program_file(word, &start, import).is_none();
    let is_own_entrypoint = entrypoint.as_ref().is_none_or(|words| words.iter().any(is_of_image));
    let is_option = own
        .first()
        .is_none_or(|first| first.starts_with('-') || first == "redis-cluster" || first == "valkey-cluster");
    start.is_ready_made = true;
    match kind {
        ImageKind::Bitnami | ImageKind::BitnamiServer
            if is_own_entrypoint && bitnami::is_own_command(own) =>
        {
            bitnami::start(service, kind == ImageKind::Bitnami, own, start, import)
        }
        ImageKind::Bitnami if is_own_entrypoint && is_option => {
            let message = format!(
                "\"{}\" exits at once: its image takes the first word of the command for a program",
                service.name
            );
            import
                .error(code::NOT_COMPOSE, service.argv_place, message)
                .help("put /run.sh before the options");
            None
        }
        ImageKind::Grokzen if is_own_entrypoint && is_option => {
            Some(ready_made::grokzen(service, start, import))
        }
        ImageKind::ClientLibraries if is_own_entrypoint && ready_made::has_node_folders(&start, import) => {
            let message = format!(
                "\"{}\" starts its servers from the files in /redis/config, which is not simulated",
                service.name
            );
            import.error(code::NOT_SIMULATED, service.place, message);
            None
        }
        ImageKind::ClientLibraries if is_own_entrypoint && is_option => {
            Some(ready_made::client_libraries(service, own, start))
        }
        _ => launch::start(
            service,
            kind,
            entrypoint,
            command,
            ContainerStart { is_ready_made: false, ..start },
            import,
        ),
    }
}

/// The name of Grokzen's image, or of its fork for Valkey, if an unknown image is used exactly as these are: with
/// their variables, and with a published port for each of their nodes. Some forks have other defaults.
fn as_grokzen_fork(image: &str, service: &Service, import: &mut Import<'_>) -> Option<String> {
    const OWN: [&str; 2] = ["INITIAL_PORT", "SLAVES_PER_MASTER"];
    const OTHERS: [&str; 9] =
        ["IP", "MASTERS", "BIND_ADDRESS", "STANDALONE", "SENTINEL", "DEBUG", "TZ", "LANG", "LC_ALL"];
    let (kind, tag) = kind(image);
    let original = ["grokzen/redis-cluster", "mix3/valkey-cluster"].into_iter().find(|original| {
        original.split_once('/').is_some_and(|(_, name)| image.contains('/') && image.contains(name))
    })?;
    let is_own = |(name, value): &(String, String)| {
        OWN.contains(&name.as_str()) || (name == "IP" && value == "0.0.0.0")
    };
    let is_known =
        |(name, _): &(String, String)| OWN.contains(&name.as_str()) || OTHERS.contains(&name.as_str());
    let is_unchanged = service.build.is_none() && service.command.is_none() && service.entrypoint.is_none();
    let has_its_variables =
        service.environment.iter().any(is_own) && service.environment.iter().all(is_known);
    let mut ports = ready_made::grokzen_ports(&service.environment);
    let has_its_ports = ports.all(|port| service.ports.iter().any(|it| u32::from(it.target) == port));
    (kind == ImageKind::Unknown && is_unchanged && has_its_variables && has_its_ports).then(|| {
        import.guess(service.place, format!("rcsim does not know {image}; by its name, variables and ports it is assumed to be a fork of {original}, and is simulated as that image"));
        format!("{original}:{tag}")
    })
}

/// A container of an image, before anything starts.
fn container(service: &Service, image: &str, built: &BuiltImage) -> ContainerStart {
    let kind = kind(image).0;
    let usual_folder = if kind == ImageKind::Unknown { "/" } else { DATA };
    let compiled_server = built.compiled_server();
    let steps = built.commands();
    let mut start = ContainerStart {
        mounts: service.mounts.iter().chain(&built.files).cloned().collect(),
        folder: service.folder.as_deref().or(built.folder.as_deref()).unwrap_or(usual_folder).to_owned(),
        environment: built.environment.clone(),
        system: ImageSystem::of(image),
        ..ContainerStart::default()
    };
    start.system.may_have_trib_stub =
        !is_before_redis_5(compiled_server.as_deref().unwrap_or(image)) || steps.contains("stable");
    match compiled_server {
        Some(server) if kind == ImageKind::Unknown || steps.contains("make install") => {
            start.set_server(server)
        }
        beside => {
            start.set_server(image.to_owned());
            start.compiled_server = beside;
        }
    }
    start.system.folders.extend(built.folders.iter().cloned().chain([start.folder.clone()]));
    start.environment.retain(|(name, _)| service.environment.iter().all(|(other, _)| other != name));
    start.environment.extend(service.environment.iter().cloned());
    start
}

pub(super) fn names_redis(word: &str) -> bool {
    ["redis-server", "redis-cli", "valkey-server", "valkey-cli", "redis-trib"]
        .iter()
        .any(|name| word.contains(name))
}

fn runs_redis(service: &Service) -> bool {
    service.entrypoint.iter().chain(&service.command).flatten().any(|word| names_redis(word))
}

/// Keeps the reason why a service is passed over, if its name or its image suggests a server.
fn note_unread(service: &Service, image: &str, cause: UnreadCause, import: &mut Import<'_>) {
    import.unread_services.insert(service.name.clone());
    import.suspect_creator(service, &cause.to_string());
    let names = format!("{} {image}", service.name).to_ascii_lowercase();
    let has = |words: &[&str]| words.iter().any(|word| names.contains(word));
    if has(&["redis", "valkey", "cluster"])
        && !has(&["insight", "exporter", "commander", "sentinel", "proxy"])
    {
        import.possible_nodes.push(PossibleNode::new(service, cause));
    }
}

pub(super) fn pass_over<T>(service: &Service, why: &str, import: &mut Import<'_>) -> Option<T> {
    import.ignore(&format!("the service {}, {why}: not part of the cluster", service.name), service.place);
    None
}

/// Whether these words start a sentinel, which watches servers and is none.
fn is_sentinel(argv: &[String]) -> bool {
    argv.iter().any(|word| {
        word == "--sentinel"
            || (!word.contains(' ')
                && ["redis-sentinel", "valkey-sentinel"].iter().any(|name| word.ends_with(name)))
    })
}
