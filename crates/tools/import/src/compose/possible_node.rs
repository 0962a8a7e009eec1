//! A service that may hold a node but is not simulated, and the error for a project that has no other nodes.

use std::fmt;

use rcsim_protocol::SharedSort;
use rcsim_scenario::{TextRange, code};

use super::Import;
use super::service::Service;

/// The reason why a service is not simulated.
#[derive(Clone)]
pub(super) enum UnreadCause {
    /// Its image, or the base of the image that it builds, is not known.
    Image(String),
    /// Its Dockerfile cannot be read. A context that is not local is a URL.
    Dockerfile { path: String, why: String, is_local: bool },
    /// Its script calls unknown programs.
    Programs,
}

impl fmt::Display for UnreadCause {
    /// The rest of a sentence that begins with the name of the service.
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            UnreadCause::Image(image) => write!(out, "has the image {image}, which is not simulated"),
            UnreadCause::Dockerfile { path, why, .. } => {
                write!(out, "is built from {path}, which cannot be read: {why}")
            }
            UnreadCause::Programs => write!(out, "runs programs that are not simulated"),
        }
    }
}

/// A service that is not simulated, and whose name or image suggests a server.
#[derive(Clone)]
pub(super) struct PossibleNode {
    service: String,
    place: TextRange,
    has_build: bool,
    has_image: bool,
    cause: UnreadCause,
}

impl PossibleNode {
    pub(super) fn new(service: &Service, cause: UnreadCause) -> PossibleNode {
        let has_build = service.build.is_some();
        let has_image = service.image.is_some();
        PossibleNode { service: service.name.clone(), place: service.place, has_build, has_image, cause }
    }

    /// Reports that the project has no node unless this service holds one.
    pub(super) fn report(&self, import: &mut Import<'_>) {
        let PossibleNode { service, place, cause, .. } = self;
        // Docker tries to pull a named image before it builds it.
        if matches!(cause, UnreadCause::Dockerfile { is_local: true, .. }) && !self.has_image {
            let message = format!("docker compose up starts nothing: {service} {cause}");
            import.error(code::NOT_COMPOSE, *place, message).help("correct the path under build:");
            return;
        }
        let help = self.next_step(import);
        let message =
            format!("rcsim finds no node, and cannot tell whether Docker starts one: {service} {cause}");
        import.error(code::NOT_SIMULATED, *place, message).help(help);
    }

    fn next_step(&self, import: &Import<'_>) -> String {
        const USE_OFFICIAL: &str = "give it the image redis or valkey/valkey and its settings";
        if let Some(profile) = import.idle_profiles.first() {
            return format!("services with a profile are not started: try --profile {profile}");
        }
        match &self.cause {
            UnreadCause::Image(image) if !self.has_build => match folder_of_sources(image, import) {
                Some(folder) => format!(
                    "if {image} is built from the Dockerfile in {folder}/, add \"build: {folder}\" to its services; \
                     rcsim then reads that Dockerfile"
                ),
                None => format!(
                    "if that service is a node, add build: with the folder of its Dockerfile, or {USE_OFFICIAL}"
                ),
            },
            _ => format!("if that service is a node, {USE_OFFICIAL}"),
        }
    }
}

/// The folder from which an image is probably built: the folder of the project, or one in it, with a Dockerfile that
/// mentions a server. A folder with the name of the image comes first. No file proves that, so this is only a hint.
fn folder_of_sources(image: &str, import: &Import<'_>) -> Option<String> {
    let mentions_server = |text: &str| ["redis", "valkey"].iter().any(|name| text.contains(name));
    let name = image.rsplit('/').next()?.split([':', '@']).next()?;
    let mut others = import.surroundings.list(".").unwrap_or_default();
    others.retain(|folder| mentions_server(folder));
    others.shared_sort();
    let has_sources = |folder: &String| {
        let read = |file: &str| import.surroundings.read(&format!("{folder}/{file}"));
        read("Dockerfile").or_else(|_| read("dockerfile")).is_ok_and(|text| mentions_server(&text))
    };
    [name.to_owned()].into_iter().chain(others).chain([".".to_owned()]).find(has_sources)
}
