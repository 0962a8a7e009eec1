//! The programs that the manual of release 0.6 shows for `rcsim-tokio`. Those that are meant to fail are called from here.

mod lock;
mod payment;
mod readme;

#[test]
#[ignore = "slow"]
fn the_search_finds_the_payment_that_counts_twice() {
    let report = readme::a_payment_counts_once().expect_err("INCR is sent again").to_string();
    assert!(report.contains("the balance is wrong"), "{report}");
}

#[test]
#[ignore = "long"]
fn a_pause_breaks_the_lock_with_the_short_ttl() {
    let report = lock::broken_twin().expect_err("a pause outlasts the TTL").to_string();
    assert!(report.contains("two holders"), "{report}");
}
