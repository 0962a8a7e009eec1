//! Random values of the usual forms. The smallest choice always gives the simplest value, so that proptest can shrink.

use rcsim_scenario::Span;

use crate::random_fault::Choices;

/// A source of random values.
pub(super) struct Dice<'a> {
    choices: &'a mut dyn Choices,
}

impl<'a> Dice<'a> {
    pub(super) fn new(choices: &'a mut dyn Choices) -> Dice<'a> {
        Dice { choices }
    }

    /// The source itself, for generators that the nemesis shares.
    pub(super) fn choices(&mut self) -> &mut dyn Choices {
        self.choices
    }

    /// True once in `times`.
    pub(super) fn one_in(&mut self, times: u32) -> bool {
        self.choices.one_in(times)
    }

    /// A number from `low` to `high`, both included.
    pub(super) fn between(&mut self, low: u64, high: u64) -> u64 {
        self.choices.amount(low, high.max(low))
    }

    /// A number from `low` to `high` for which each order of magnitude is equally likely.
    pub(super) fn on_log_scale(&mut self, low: u64, high: u64) -> u64 {
        let doublings = self.between(0, u64::from((high / low).max(1).ilog2()));
        let least = low << doublings;
        self.between(least, (2 * least).min(high))
    }

    /// One of the items; a repeated item is more likely.
    pub(super) fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.choices.index(items.len())].clone()
    }

    /// One of the items, each of which comes after its weight.
    pub(super) fn pick_weighted<T: Copy>(&mut self, items: &[(usize, T)]) -> T {
        self.pick(
            &items.iter().flat_map(|(weight, item)| std::iter::repeat_n(*item, *weight)).collect::<Vec<T>>(),
        )
    }
}

/// A duration in ms.
pub(super) const fn ms(duration_ms: u64) -> Span {
    Span::from_millis(duration_ms)
}
