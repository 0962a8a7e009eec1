//! The simulation of the current thread, and the functions with which a host reaches it.

use std::cell::{Cell, RefCell, RefMut};
use std::ops::{Deref, DerefMut};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use rcsim::Simulation;
use rcsim::internal::{ApplicationHost, Internals};
use rcsim::prelude::{Process, WorldView};

use crate::isolation::{Isolation, Suspension};
use crate::net::Sockets;
use crate::watchdog::Watchdog;

/// How often an operator looks whether a node has stopped.
const STOP_INTERVAL: Duration = Duration::from_millis(10);

thread_local! {
    static CONTEXT: RefCell<Option<Rc<Context>>> = const { RefCell::new(None) };
}

/// The virtual time since the start of the case. Unlike tokio's `Instant`, it can be compared between hosts.
///
/// # Panics
/// As [`with_cluster`].
#[track_caller]
pub fn elapsed() -> Duration {
    with_cluster(|cluster| cluster.now().into())
}

/// Whether the case has reached its `until`, and the last generated fault has ended at least 5 s ago. A node that never
/// returns has been replaced by then. A [search](crate::Test::search) also hits the requests that come later.
///
/// # Panics
/// As [`with_cluster`].
#[track_caller]
pub fn faults_are_over() -> bool {
    elapsed() >= Context::expect_current().until()
}

/// Adds a line to the story of the report, under the name of the calling host. Outside a host it does nothing.
pub fn note(text: impl std::fmt::Display) {
    if let Some(context) = Context::current()
        && let Some(host) = context.running_host.get()
    {
        let text = text.to_string();
        context.cluster().with_hosts(|hosts| hosts.add_note(host, &text));
    }
}

/// Lets a host inspect the cluster or inject a fault. The case fails if `call` lets time pass, as `run_for` does; sleep
/// instead.
///
/// # Panics
/// Outside the thread of a simulation, and while this function or [`Sim::cluster`](crate::Sim::cluster) lends the cluster.
#[track_caller]
pub fn with_cluster<T>(call: impl FnOnce(&mut Simulation) -> T) -> T {
    call(&mut Context::expect_current().cluster())
}

/// Sends SIGTERM to a node, as a service manager does, and waits until it has exited. After 10 s it is killed.
///
/// # Errors
/// There is no such node.
///
/// # Panics
/// Outside a host.
pub async fn stop_node(node: &str) -> Result<(), rcsim::Error> {
    let place = with_cluster(|cluster| cluster.place(node))?;
    with_cluster(|cluster| cluster.stop(node))?;
    while with_cluster(|cluster| matches!(cluster.look().process(place), Process::Running | Process::Paused))
    {
        tokio::time::sleep(STOP_INTERVAL).await;
    }
    Ok(())
}

/// Starts a node with its old disk and address, unless it runs. It accepts connections a little later.
///
/// # Errors
/// There is no such node.
///
/// # Panics
/// As [`with_cluster`].
#[track_caller]
pub fn start_node(node: &str) -> Result<(), rcsim::Error> {
    with_cluster(|cluster| cluster.restart(node))
}

/// What the hosts of a case share.
pub(crate) struct Context {
    cluster: RefCell<Simulation>,
    until: Cell<Duration>,
    pub(crate) isolation: Arc<Isolation>,
    pub(crate) watchdog: Watchdog,
    pub(crate) sockets: Sockets,
    /// The host whose tasks are being polled.
    pub(crate) running_host: Cell<Option<ApplicationHost>>,
}

impl Context {
    /// Makes the cluster that of this thread for the length of a call.
    pub(crate) fn enter<T>(
        cluster: Simulation,
        watchdog: Watchdog,
        call: impl FnOnce(Rc<Context>) -> T,
    ) -> (Simulation, T) {
        let (until, sockets, running_host) = Default::default();
        let isolation = Isolation::new(cluster.world().start_unix_ms());
        isolation.isolate_thread();
        let context = Rc::new(Context {
            cluster: RefCell::new(cluster),
            until,
            isolation,
            watchdog,
            sockets,
            running_host,
        });
        CONTEXT.set(Some(Rc::clone(&context)));
        let value = call(context);
        let context =
            CONTEXT.take().and_then(Rc::into_inner).expect("nothing keeps the context after its case");
        (context.cluster.into_inner(), value)
    }

    pub(crate) fn current() -> Option<Rc<Context>> {
        CONTEXT.try_with(|context| context.borrow().clone()).ok().flatten()
    }

    #[track_caller]
    fn expect_current() -> Rc<Context> {
        Context::current()
            .expect("this thread has no simulation; call this from a host or the closure of `Test::check`")
    }

    #[track_caller]
    pub(crate) fn cluster(&self) -> LentCluster<'_> {
        let cluster = self
            .cluster
            .try_borrow_mut()
            .expect("the cluster is in use; call this outside `with_cluster` and `Sim::cluster`");
        LentCluster { cluster, isolation: &self.isolation, _suspension: Suspension::begin() }
    }

    /// When the faults are over. A fault at a request can postpone that, so ask again at that time.
    pub(crate) fn until(&self) -> Duration {
        let mut cluster = self.cluster();
        if Duration::from(cluster.now()) >= self.until.get() {
            self.until.set(rcsim::internal::settle_end_of_faults(&mut cluster).into());
        }
        self.until.get()
    }
}

/// The cluster, whose time the hosts' clocks show once it is returned.
pub(crate) struct LentCluster<'a> {
    cluster: RefMut<'a, Simulation>,
    isolation: &'a Isolation,
    _suspension: Suspension,
}

impl Deref for LentCluster<'_> {
    type Target = Simulation;

    fn deref(&self) -> &Simulation {
        &self.cluster
    }
}

impl DerefMut for LentCluster<'_> {
    fn deref_mut(&mut self) -> &mut Simulation {
        &mut self.cluster
    }
}

impl Drop for LentCluster<'_> {
    fn drop(&mut self) {
        self.isolation.advance_to(self.cluster.now().as_nanos());
    }
}
