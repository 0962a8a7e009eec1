//! The URI after `redis-cli -u`: `redis://user:password@host:port/database`, where every part is optional.

use rcsim_protocol::arguments::percent_decoded;

use super::arguments::ConnectionOptions;
use super::listing::{number_in, port_in};

/// Copies the parts of a URI, without its scheme, into the options.
pub(crate) fn apply(rest: &str, options: &mut ConnectionOptions) {
    let (credentials, rest) = rest.split_once('@').map_or((None, rest), |(left, right)| (Some(left), right));
    if let Some(credentials) = credentials {
        // An empty name before the colon is sent as a user name, and the server rejects it.
        let (user, password) =
            credentials.split_once(':').map_or((None, credentials), |(user, rest)| (Some(user), rest));
        options.user = user.map(percent_decoded).or(options.user.take());
        options.password = Some(percent_decoded(password));
    }
    let (address, database) = rest.split_once('/').unwrap_or((rest, ""));
    let (host, port) = address.split_once(':').unwrap_or((address, ""));
    if !host.is_empty() {
        host.clone_into(&mut options.host);
    }
    if !port.is_empty() {
        options.port = port_in(port);
    }
    if !database.is_empty() {
        options.database = number_in(database);
    }
}
