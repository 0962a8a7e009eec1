//! Answers the calls of an imported script to servers that are not simulated. The Compose import finds these servers.

use std::sync::{Mutex, PoisonError};

use rcsim_shell::Call;

use crate::cli_call::{CliCall, PretendedCluster};

/// The variable in which an imported script lists the absent servers, as `host:port` with blanks between them.
pub const ABSENT_VARIABLE: &str = "RCSIM_ABSENT";

/// Answers the calls of one imported script to servers that are not simulated.
#[derive(Default)]
pub struct AbsentServers(Mutex<PretendedCluster>);

impl AbsentServers {
    /// The output of a call of redis-cli; `None` if the call is for a simulated server.
    pub fn answer(&self, call: &Call) -> Option<String> {
        let absent = call.environment.get(ABSENT_VARIABLE)?;
        let call = CliCall::of(call);
        let (host, port) = call.target();
        let is_absent = absent.split(' ').any(|address| address == format!("{host}:{port}"));
        is_absent.then(|| self.0.lock().unwrap_or_else(PoisonError::into_inner).answer(&call))
    }
}
