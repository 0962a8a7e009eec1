//! The tests of the guide, with their broken twins.

mod double_payment;
mod lock;
mod payment;
mod rolling_restart;

use crate::{assert_fails, pasted, role, run};

/// A page shows a file without its header, and has `#[test]` in place of `pub(crate)`.
#[test]
fn the_pages_show_these_tests() {
    let read =
        |path: &str| std::fs::read_to_string(format!("{}/{path}", env!("CARGO_MANIFEST_DIR"))).expect(path);
    let page = "../../docs/guides/rust-code.md";
    for name in ["lock", "payment"] {
        let code = read(&format!("tests/suite/guide/{name}.rs")).replace("pub(crate) ", "#[test]\n");
        let (_, code) = code.split_once("\n\n").expect("it has a header");
        assert!(read(page).contains(&format!("```rust\n{code}```")), "{page} should show:\n{code}");
    }
}

#[test]
#[ignore = "slow"]
fn the_search_finds_the_double_payment_and_passes_its_twin() -> rcsim_tokio::Result {
    let result = double_payment::a_payment_counts_once();
    if role().is_some() {
        return result;
    }
    let report = result.as_ref().expect_err("it has a bug").to_string();
    let command = report.lines().find_map(|line| line.strip_prefix("  repeat: ")).expect(&report);
    let replay = || {
        let (passed, output) = run(&mut pasted(command), "user");
        assert!(
            !passed && output.contains("wrong result: assertion `left == right` failed: the balance"),
            "{output}"
        );
        output.lines().rfind(|line| line.contains("RAN TWICE")).expect(&output).to_owned()
    };
    assert_eq!(replay(), replay());
    let parts = [
        "\nwrong result: ",
        "the balance is wrong (double_payment.rs:",
        "the reply is lost after INCRBY wallet:*",
        "\ndepends on a write",
    ];
    assert_fails(result, &parts);
    payment::a_payment_counts_once()
}

#[test]
#[ignore = "long"]
fn the_lock_holds_and_its_twin_does_not() -> rcsim_tokio::Result {
    assert_fails(lock::broken_twin(), &["two holders", "paused"]);
    lock::never_two_holders()
}

#[test]
#[ignore = "long"]
fn the_rolling_restart_keeps_the_data_and_its_twin_does_not() -> rcsim_tokio::Result {
    assert_fails(rolling_restart::broken_twin(), &["confirmed writes were lost", "empty-successor"]);
    rolling_restart::a_rolling_restart_loses_no_write()
}
