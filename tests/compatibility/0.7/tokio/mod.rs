//! The programs that the manual of release 0.7 shows for `rcsim-tokio`. Those that are meant to fail are called from here.

mod lock;
mod payment;
mod rolling_restart;

#[test]
#[ignore = "long"]
fn a_pause_breaks_the_lock_with_the_short_ttl() {
    let report = lock::broken_twin().expect_err("a pause outlasts the TTL").to_string();
    assert!(report.contains("two holders"), "{report}");
}

#[test]
#[ignore = "long"]
fn a_rolling_restart_keeps_the_data_only_with_failovers() -> rcsim_tokio::Result {
    assert!(rolling_restart::broken_twin().is_err());
    rolling_restart::a_rolling_restart_loses_no_write()
}
