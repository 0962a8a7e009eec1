//! Lets the caller spread independent reruns over its cores. The simulator itself starts no thread.

use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};

/// Calls `work` once for each index below `count`, in any order and on any threads, and returns when all calls have ended.
/// Meanwhile it calls `tick` regularly on the caller's thread.
pub type Spread = fn(count: usize, work: &(dyn Fn(usize) + Sync), tick: &dyn Fn());

/// Whether work may continue.
type GoOn<'a> = &'a dyn Fn() -> bool;

/// Who makes runs that do not depend on each other. No result depends on this choice.
#[derive(Clone, Copy, Debug, Default)]
pub struct Workers(Option<Spread>);

impl Workers {
    /// The caller's thread makes one run after another.
    pub const CALLER: Workers = Workers(None);

    /// This function distributes the runs.
    pub const fn spread_by(spread: Spread) -> Workers {
        Workers(Some(spread))
    }

    /// The result of `work` for each item, in their order. Only the caller's thread asks `go_on`; `work` gets its answers.
    pub fn map<T: Send, R: Send>(
        self,
        items: Vec<T>,
        go_on: GoOn<'_>,
        work: &(dyn Fn(T, GoOn<'_>) -> R + Sync),
    ) -> Vec<R> {
        let spread = match self.0 {
            Some(spread) if items.len() > 1 => spread,
            _ => return items.into_iter().map(|item| work(item, go_on)).collect(),
        };

        let may_go_on = AtomicBool::new(go_on());
        let slots = Vec::from_iter(items.into_iter().map(|item| Mutex::new((Some(item), None))));
        let fill = |index: usize| {
            let (item, result) = &mut *slots[index].lock().expect("only one call has this slot");
            *result = item.take().map(|item| work(item, &|| may_go_on.load(Ordering::Relaxed)));
        };
        spread(slots.len(), &fill, &|| _ = may_go_on.fetch_and(go_on(), Ordering::Relaxed));

        let results = slots.into_iter().map(|slot| slot.into_inner().ok()?.1);
        results.collect::<Option<_>>().expect("every index was worked on")
    }
}
