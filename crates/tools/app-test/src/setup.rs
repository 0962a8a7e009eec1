//! What the record shows of a command that fails without faults.

use rcsim_observe::{NodeStatus, Summary};

use crate::kinds::{Call, calls};

/// A likely reason for such a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SetupProblem {
    /// Its last request got MOVED, and it has never asked which node has which slots.
    NoClusterClient,
    /// Its last request was a CLUSTER command, and no server has cluster mode.
    NoCluster,
    /// It has got no request served.
    NothingServed,
}

impl SetupProblem {
    /// `None` if it has reached the cluster, and the record shows nothing wrong with that.
    pub fn of(run: &Summary) -> Option<SetupProblem> {
        let applications = &run.applications;
        let all = Vec::from_iter(applications.iter().flat_map(calls));
        let is_moved = |call: &Call<'_>| call.error().is_some_and(|text| text.starts_with("MOVED "));
        let is_standalone = run.nodes.iter().all(|node| node.role == NodeStatus::Standalone);
        if all.iter().rfind(|call| call.has_kind()).is_some_and(is_moved)
            && !all.iter().any(|call| call.is_any(&["CLUSTER"]))
        {
            Some(SetupProblem::NoClusterClient)
        } else if is_standalone && all.last().is_some_and(|call| call.is_any(&["CLUSTER"])) {
            Some(SetupProblem::NoCluster)
        } else if all.iter().any(Call::has_result) {
            None
        } else {
            Some(SetupProblem::NothingServed)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::judge::tests::records::observed;

    #[test]
    fn a_problem_is_named_only_if_the_record_shows_it() {
        for (record, problem) in [
            ("GET a = 1; GET b = MOVED", Some(SetupProblem::NoClusterClient)),
            ("CLUSTER SLOTS = x; GET b = MOVED", None),
            ("GET b = MOVED; GET b = 1 @1", None),
            ("GET a = NOAUTH", Some(SetupProblem::NothingServed)),
        ] {
            assert_eq!(SetupProblem::of(&observed(&[], record, "failed").summary), problem, "{record}");
        }
    }
}
