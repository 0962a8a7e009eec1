//! A run that ended in an error of its server binaries. It has no result, so it ends a sweep or a comparison.

use std::sync::Mutex;

use rcsim_runner::ServerError;
use thiserror::Error;

/// A run that could not be simulated to its end.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("the run with seed {seed} ended in an error: {error}")]
pub struct FailedRun {
    /// The seed.
    pub seed: u64,
    /// The index of the variant in a comparison; otherwise 0.
    pub variant: usize,
    /// The error.
    pub error: ServerError,
}

/// The failed run with the smallest seed, from any thread.
#[derive(Debug, Default)]
pub(crate) struct FirstFailure(Mutex<Option<FailedRun>>);

impl FirstFailure {
    /// Returns the result of a run, or keeps its error and returns `None`.
    pub(crate) fn catch<T>(
        &self,
        seed: u64,
        variant: usize,
        run: Result<Option<T>, ServerError>,
    ) -> Option<T> {
        run.unwrap_or_else(|error| {
            let mut first = self.0.lock().expect("no thread panics with this lock");
            if first.as_ref().is_none_or(|first| (seed, variant) < (first.seed, first.variant)) {
                *first = Some(FailedRun { seed, variant, error });
            }
            None
        })
    }

    /// Whether no run has failed.
    pub(crate) fn is_empty(&self) -> bool {
        self.0.lock().expect("no thread panics with this lock").is_none()
    }

    pub(crate) fn into_result(self) -> Result<(), FailedRun> {
        self.0.into_inner().expect("no thread panics with this lock").map_or(Ok(()), Err)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_smallest_seed_is_reported_in_whatever_order_the_threads_fail() {
        let failure = FirstFailure::default();
        assert_eq!(failure.catch(1, 0, Ok(Some("a result"))), Some("a result"));
        assert!(failure.is_empty());
        for seed in [5, 3, 4] {
            assert_eq!(failure.catch::<()>(seed, 0, Err(ServerError::Refused("no".to_owned()))), None);
        }
        assert_eq!(failure.into_result().map_err(|run| run.seed), Err(3));
    }
}
