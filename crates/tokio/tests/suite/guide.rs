//! The tests of the README and the guide, with their broken twins.

mod counter;
mod lock;
mod readme;
mod rolling_restart;

use crate::assert_fails;

/// A page shows a file without its header, and has `#[test]` in place of `pub(crate)`.
#[test]
fn the_pages_show_these_tests() {
    let read =
        |path: &str| std::fs::read_to_string(format!("{}/{path}", env!("CARGO_MANIFEST_DIR"))).expect(path);
    let guide = "../../docs/guides/rust-code.md";
    for (name, page) in
        [("readme", "../../README.md"), ("lock", guide), ("counter", guide), ("rolling_restart", guide)]
    {
        let code = read(&format!("tests/suite/guide/{name}.rs")).replace("pub(crate) ", "#[test]\n");
        let (_, code) = code.split_once("\n\n").expect("it has a header");
        assert!(read(page).contains(&format!("```rust\n{code}```")), "{page} should show:\n{code}");
        assert!(page == guide || code.lines().count() <= 35);
    }
}

#[test]
#[ignore = "slow"]
fn the_readme_finds_two_holders_with_at_most_two_faults() {
    let failure = readme::never_two_holders().expect_err("a crash loses the lock");
    println!("{failure}");
    assert!(failure.to_string().contains(": two holders"));
    let faults = failure.downcast::<rcsim::Failure>().expect("a case has failed").summary.faults;
    assert!((1..=2).contains(&faults.iter().filter(|fault| fault.kind != "restart").count()));
}

#[test]
#[ignore = "long"]
fn the_lock_holds_and_its_twin_does_not() -> rcsim_tokio::Result {
    assert_fails(lock::broken_twin(), &["two holders", "paused"]);
    lock::never_two_holders()
}

#[test]
#[ignore = "long"]
fn the_counter_is_exact_and_its_twin_is_not() -> rcsim_tokio::Result {
    assert_fails(counter::broken_twin(), &["counted twice"]);
    counter::each_visit_counts_once()
}

#[test]
#[ignore = "long"]
fn the_rolling_restart_keeps_the_data_and_its_twin_does_not() -> rcsim_tokio::Result {
    assert_fails(rolling_restart::broken_twin(), &["confirmed writes were lost", "empty-successor"]);
    rolling_restart::a_rolling_restart_loses_no_write()
}
