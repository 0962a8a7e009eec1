//! Expectations about the linearizability of the client history.

use rcsim_observe::Consistency;

use super::miss::Miss;

/// Only a key that gets both SET and INCR can be undecided.
const HOW_TO_DECIDE: &str =
    "give the clients that SET and those that INCR each their own `prefix`, or lower their `concurrency`";

/// The result, and the way in which the expectation was missed.
pub(super) fn judge(wanted: bool, consistency: &Consistency) -> (Miss, Result<String, String>) {
    let broken = consistency.broken.len();
    let keys = broken as u64 + consistency.linearizable + consistency.undecided.len() as u64;
    let all = keys + consistency.unchecked.len() as u64;
    let seen = match (broken, consistency.broken.first()) {
        (0, _) if all > keys => format!("only {keys} of {all} keys could be checked; those are linearizable"),
        (0, _) => format!("all {keys} keys are linearizable"),
        (_, None) => String::new(),
        (_, Some(first)) => {
            format!("{broken} of {keys} keys are not linearizable, for example {}", first.key)
        }
    };
    match consistency.is_linearizable() {
        Some(found) if found == wanted => (Miss::Broken, Ok(seen)),
        Some(_) => (Miss::Broken, Err(seen)),
        None if consistency.undecided.is_empty() => (Miss::Unseen, Err("no key could be checked".to_owned())),
        None => {
            let undecided = consistency.undecided.len();
            let why =
                format!("the check reached its step limit on {undecided} of {keys} keys; {HOW_TO_DECIDE}");
            (Miss::Undecided, Err(why))
        }
    }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::{Consistency, Unchecked};

    use super::*;

    #[test]
    fn what_was_not_decided_is_not_told_as_if_it_were() {
        let good = Consistency { linearizable: 3, ..Consistency::default() };
        assert_eq!(judge(true, &good), (Miss::Broken, Ok("all 3 keys are linearizable".to_owned())));
        assert_eq!(judge(false, &good), (Miss::Broken, Err("all 3 keys are linearizable".to_owned())));
        let open = Consistency { undecided: vec!["k".into()], ..good };
        assert_eq!(
            judge(true, &open),
            (
                Miss::Undecided,
                Err(format!("the check reached its step limit on 1 of 4 keys; {HOW_TO_DECIDE}"))
            )
        );
        assert_eq!(judge(false, &open).0, Miss::Undecided);
        let none =
            Consistency { unchecked: vec![("k".into(), Unchecked::Expires)], ..Consistency::default() };
        assert_eq!(judge(true, &none).0, Miss::Unseen);
    }

    #[test]
    fn the_checked_keys_are_not_called_all_keys() {
        let unchecked = vec![("k".into(), Unchecked::OtherType)];
        let some = Consistency { linearizable: 3, unchecked, ..Consistency::default() };
        let seen = "only 3 of 4 keys could be checked; those are linearizable";
        assert_eq!(judge(true, &some).1, Ok(seen.to_owned()));
    }
}
