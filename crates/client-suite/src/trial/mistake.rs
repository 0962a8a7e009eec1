//! The check `clean-errors`. A fault excuses an error, but none that an application cannot expect from the library.

use serde_json::Value;

use crate::adapter::{shortened, text};
use crate::sign::Sign;
use crate::{Check, Finding};

/// The exceptions with which Python, JavaScript, Ruby, Java and .NET report a mistake in the code.
const MISTAKES: [&str; 17] = [
    "AssertionError",
    "AttributeError",
    "IndexError",
    "InvalidStateError",
    "KeyError",
    "NameError",
    "NoMethodError",
    "ReferenceError",
    "TypeError",
    "UnboundLocalError",
    "ArrayIndexOutOfBoundsException",
    "ClassCastException",
    "ConcurrentModificationException",
    "IndexOutOfBoundsException",
    "IndexOutOfRangeException",
    "NullPointerException",
    "NullReferenceException",
];

/// Judges every error in the answer to a request, including each one in a list of replies.
pub(super) fn in_answer(title: &str, result: &Result<Value, String>) -> Option<Finding> {
    let error = match result {
        Ok(reply) => mistake_in(reply)?,
        Err(error) => names_mistake(error).then(|| error.clone())?,
    };
    let text = format!("{title} fails with an exception that means a mistake in the code: {error}");
    Some(Finding::failure(Check::CleanErrors, text).showing(Sign::of_error(&error)))
}

/// The same for a request that belongs to no lane. Such a `command` or `call` tries an unusual key, integer or
/// command, which a library may refuse with TypeError. And `close` can race with the adapter's own loop for messages.
pub(super) fn in_call(operation: &str, result: &Result<Value, String>) -> Option<Finding> {
    if matches!(operation, "command" | "call" | "close") { None } else { in_answer(operation, result) }
}

fn mistake_in(reply: &Value) -> Option<String> {
    match reply.as_array() {
        Some(replies) => replies.iter().find_map(mistake_in),
        None => Some(shortened(&text(reply.get("error")?)?)).filter(|error| names_mistake(error)),
    }
}

/// Whether an error text begins with an exception that means a mistake in the code. One that the library has wrapped in an
/// error of its own does not count, because an application can handle that.
fn names_mistake(error: &str) -> bool {
    let path = error.split([':', '(', ' ']).next().unwrap_or_default();
    let name = path.rsplit('.').next().unwrap_or_default();
    MISTAKES.contains(&name) || (name == "RuntimeError" && error.contains("during iteration"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_mistake_in_the_code_counts_unless_the_library_has_wrapped_it() {
        for error in [
            "AttributeError: 'NoneType' object has no attribute 'host'",
            "KeyError('127.0.0.1:7000')",
            "AssertionError: ",
            "asyncio.InvalidStateError: invalid state",
            "java.lang.NullPointerException",
            "RuntimeError: dictionary changed size during iteration",
        ] {
            assert!(names_mistake(error), "{error}");
        }
        for error in ["", "TimeoutError: timed out", "RuntimeError: no node", "ClusterError: TypeError: x"] {
            assert!(!names_mistake(error), "{error}");
        }
    }

    #[test]
    fn no_other_error_in_a_pipeline_hides_a_mistake() {
        let timeout = json!({ "error": "TimeoutError: x" });
        let mistake = json!({ "error": "AttributeError: y" });
        let finding = in_answer("a pipeline", &Ok(json!([timeout, mistake, timeout]))).expect("a failure");
        assert!(finding.is_failure && finding.text.ends_with("AttributeError: y"), "{finding:?}");
        assert_eq!(in_answer("a pipeline", &Ok(json!([timeout, "AttributeError: a value", null]))), None);
    }

    #[test]
    fn a_mistake_fails_connect_and_subscribe_but_not_close_or_a_command_that_may_be_refused() {
        let fails = |operation: &str| in_call(operation, &Err("TypeError: x".to_owned())).is_some();
        assert_eq!(["connect", "subscribe", "ssubscribe"].map(fails), [true; 3]);
        assert_eq!(["close", "command"].map(fails), [false; 2]);
    }
}
