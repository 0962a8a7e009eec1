//! The operator's commands and programs that failed, in words.

use rcsim_observe::Summary;
use rcsim_observe::impact::{FailedOperation, OperationFailure};

use crate::time::{second_digits, stamp};

/// `redis-cli --cluster reshard (cli-1) exited with 1 at T+20.000s`.
pub fn in_words(operation: &FailedOperation, run: &Summary) -> String {
    let at = stamp(operation.at_ns, second_digits(run));
    let on = operation.node.as_ref().map(|node| format!(" on {node}")).unwrap_or_default();
    let entry = operation.entry.as_ref().map(|id| format!(" ({id})")).unwrap_or_default();
    let how = match &operation.failure {
        OperationFailure::Refused(error) => format!("was refused at {at}: {error}"),
        OperationFailure::NoReply => format!("was sent at {at}, and got no reply"),
        OperationFailure::Exited(status) => format!("exited with {status} at {at}"),
        OperationFailure::Killed => format!("was killed at {at}"),
        OperationFailure::Unfinished => "had not finished at the end".to_owned(),
        OperationFailure::TimedOut => format!("timed out at {at}"),
        OperationFailure::Aborted => format!("was aborted at {at}"),
    };
    format!("{}{on}{entry} {how}", operation.name)
}
