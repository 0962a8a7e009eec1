//! The simulated cluster on which a repair is tried, with the things that an operator can do to it.

use rcsim_client::Program;
use rcsim_observe::{Record, WorldView};
use rcsim_protocol::Reply;
use rcsim_runner::{JudgedRun, SteeredRun};
use rcsim_scenario::{Action, Address, Argument, CommandLine, DiskContents, Scenario, Span, State, Target};

/// A clone continues on its own.
#[derive(Clone)]
pub(crate) struct SimulatedCluster(SteeredRun);

impl SimulatedCluster {
    pub(crate) fn start(scenario: &Scenario, seed: u64) -> SimulatedCluster {
        SimulatedCluster(SteeredRun::new(JudgedRun::unjudged(scenario, seed)))
    }

    pub(crate) fn now(&self) -> Span {
        Span::from_nanos(self.0.now_ns())
    }

    pub(crate) fn look(&self) -> impl WorldView {
        self.0.world().at(self.0.now_ns())
    }

    pub(crate) fn records(&self) -> &[Record] {
        self.0.records()
    }

    pub(crate) fn holds(&self, state: State) -> bool {
        self.0.world().holds(state, None, self.0.now_ns()).is_ok()
    }

    pub(crate) fn run_for(&mut self, span: Span) {
        let end_ns = self.0.now_ns().saturating_add(span.as_nanos());
        self.0.advance(end_ns, &mut (), &mut |_| false);
    }

    pub(crate) fn run_until(&mut self, limit: Span, condition: &dyn Fn(&dyn WorldView) -> bool) {
        let end_ns = self.0.now_ns().saturating_add(limit.as_nanos());
        self.0.advance(end_ns, &mut (), &mut |run| condition(&run.world().at(run.now_ns())));
    }

    pub(crate) fn heal(&mut self) {
        self.0.act_now(Action::Heal);
    }

    pub(crate) fn restart(&mut self, node: &str) {
        let who = Target::Node(node.to_owned());
        self.0.act_now(Action::Restart { who, disk: DiskContents::Kept, address: Address::Same });
    }

    pub(crate) fn command(
        &mut self,
        node: &str,
        words: impl IntoIterator<Item = impl AsRef<str>>,
    ) -> Option<Reply> {
        let argv = words.into_iter().map(|word| Argument::from_text(word.as_ref())).collect();
        self.0.command(node.to_owned(), argv, &mut |_| {})
    }

    /// `typed` has the answers to its questions.
    pub(crate) fn run_redis_cli(&mut self, line: &str, typed: &[&str], limit: Span) {
        let line = CommandLine::new(line).expect("the line is quoted");
        let typed = typed.iter().map(|line| (*line).to_owned()).collect();
        let terminal = self.0.free_terminal();
        let number = self.0.world().programs().len();
        self.0.act_now(Action::Cli { terminal, line, typed, exit: None, prints: Vec::new() });
        self.0.wait_for_program(number, limit, &mut |_| {});
    }

    pub(crate) fn run_program(&mut self, program: Program, limit: Span) {
        let title = CommandLine::from_words(&["redis-cli".to_owned()]);
        let terminal = self.0.free_terminal();
        let number = self.0.world().programs().len();
        self.0.act(|world, schedule| world.start_program(&terminal, title, program, schedule));
        self.0.wait_for_program(number, limit, &mut |_| {});
    }
}
