//! The situation `ipv6` announces IPv4-mapped addresses, which a socket with IPV6_V6ONLY cannot reach. Such a client may
//! well work with real IPv6 addresses.

use crate::{Check, Finding};

/// Removes the findings that only say that, and returns why the test is not judged if there were any.
pub(super) fn take_obstacle(findings: &mut Vec<Finding>) -> Option<String> {
    let count = findings.len();
    findings.retain(|finding| !is_unreachable(finding));
    (findings.len() < count).then(|| "the client's sockets cannot reach an IPv4-mapped address".to_owned())
}

fn is_unreachable(finding: &Finding) -> bool {
    let text = finding.text.to_ascii_lowercase();
    matches!(finding.check, Check::Recovers | Check::Redirects | Check::Subscriptions)
        && text.contains("::ffff:127.0.0.1")
        && (text.contains("network is unreachable") || text.contains("enetunreach"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_unreachable_mapped_address_is_not_judged_but_a_misread_one_fails() {
        let is_excused = |check: Check, text: &str| {
            let mut findings = vec![Finding::failure(check, text.to_owned())];
            take_obstacle(&mut findings).is_some() && findings.is_empty()
        };
        let unreachable = "Network is unreachable - connect(2) for [::ffff:127.0.0.1]:7000";
        assert!(is_excused(Check::Recovers, unreachable));
        assert!(!is_excused(Check::CleanErrors, unreachable));
        assert!(!is_excused(Check::Recovers, "::ffff:127.0.0.1:7000: too many colons in address"));
        assert!(!is_excused(Check::Recovers, "Network is unreachable - connect(2) for [::ffff]:127"));
    }
}
