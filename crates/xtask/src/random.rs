//! Random picks for generated scenarios.

use rcsim_engine::Stream;

/// One of the items, each with the same probability.
pub(crate) fn pick<T: Clone>(random: &mut Stream, items: &[T]) -> T {
    items[random.below(items.len() as u32) as usize].clone()
}
