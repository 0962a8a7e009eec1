//! Builds maps and sets with little machine code.

/// An alternative to `collect` for B-trees. `collect` sorts first, and each use compiles a further copy of the sort.
pub trait Gather: Iterator + Sized {
    /// Inserts the items one by one. As with `collect`, the last value of a key wins.
    fn gather<C: Default + Extend<Self::Item>>(self) -> C {
        let mut all = C::default();
        all.extend(self);
        all
    }
}

impl<I: Iterator> Gather for I {}
