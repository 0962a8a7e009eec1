//! `loadmodule`. Modules are not simulated: a server that can load its module runs without it, and a note says so.

use rcsim_scenario::{Code, code};

use super::Import;
use super::conf::ServerStart;
use super::mounts::{self, MountedFile};

/// The folders of the modules that images bring, each with a part of the image's name.
const BUNDLED: [(&str, &str); 4] = [
    ("redis-stack", "/opt/redis-stack/lib/"),
    ("valkey-bundle", "/usr/lib/valkey/"),
    ("valkey-extensions", "/usr/lib/valkey/"),
    ("redis", "/usr/local/lib/redis/modules/"),
];

/// Checks that the server can load the module at this path.
///
/// # Errors
/// The code and the message, if the server does not start or rcsim cannot tell.
pub(super) fn check(
    path: &str,
    at: &ServerStart<'_>,
    image_has_modules: bool,
    import: &mut Import<'_>,
) -> Result<(), (Code, String)> {
    let is_bundled = image_has_modules
        && BUNDLED.iter().any(|(name, folder)| at.image.contains(name) && path.starts_with(folder));
    let exists = match mounts::file(at.mounts, path, import.surroundings) {
        Some(MountedFile::Host(host, _)) => import.surroundings.exists(&host),
        _ => is_bundled || at.may_be_in_image(path),
    };
    if is_bundled && at.has_entrypoint && !at.image.contains("redis-stack") {
        let message = format!(
            "\"loadmodule\" cannot be simulated: the entrypoint of {} may load {path}, too, and a server that loads a module twice ends",
            at.image
        );
        return Err((code::NOT_SIMULATED, message));
    }
    if !exists {
        return Err((
            code::NOT_COMPOSE,
            format!("the server exits at once: its container has no module {path}"),
        ));
    }
    import.note(format!("the module {path} is assumed to load, and is not simulated: the servers lack its commands and data types"));
    Ok(())
}
