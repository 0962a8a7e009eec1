//! The real clients as the application of a summary, for `rcsim test --real-time`.

use rcsim::internal::Internals;
use rcsim_observe::summary::ProgramRun;
use rcsim_observe::{Application, Summary};

use crate::Gateway;
use crate::gateway::CLIENTS_NAME;

impl Gateway {
    /// Ends the gateway. In the summary, all requests of real clients are those of this program.
    pub fn into_summary_of(mut self, program: ProgramRun) -> Summary {
        let mut application = Application::default();
        (application.name, application.client) = (CLIENTS_NAME.to_owned(), u32::MAX);
        application.requests =
            self.simulation.with_client(self.external_client, |clients| clients.requests());
        let first_ns = self.simulation.faults().iter().filter_map(|it| it.first_start_ns()).min();
        application.has_met_fault = first_ns.is_some()
            && first_ns <= self.simulation.with_client(self.external_client, |clients| clients.troubled_ns());
        let mut summary = self.simulation.into_summary();
        summary.programs.push(ProgramRun { terminal: CLIENTS_NAME.to_owned(), ..program });
        summary.applications = vec![application];
        summary
    }
}
