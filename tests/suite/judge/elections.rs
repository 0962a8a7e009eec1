//! A fault, a command or a clock step that does not concern a failover hides no bug in it.

use super::{findings, run, run_without};

const CANNOT_WIN: &str = include_str!("../../data/judge/failover-that-cannot-win.json");
const TAKEOVER: &str = include_str!("../../data/judge/takeover-from-an-isolated-master.json");
const LAGGING: &str = include_str!("../../data/judge/lagging-replica-and-a-fault-elsewhere.json");

#[test]
fn noise_hides_no_missing_safeguard() {
    for (scenario, rule, invariant) in [
        (CANNOT_WIN, "pause-ends", "L7"),
        (CANNOT_WIN, "manual-failover-ends", "L7"),
        (TAKEOVER, "minority-stops", "S9"),
        (LAGGING, "rank-delays", "S24"),
    ] {
        assert_eq!(findings(&run(scenario, &[])), [""; 0], "with {rule}");
        let found = findings(&run_without(scenario, rule));
        assert!(found.iter().any(|it| it == invariant), "without {rule}: {found:?}");
    }
}
