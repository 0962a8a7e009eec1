//! Tests of the counter of arm64.

use super::host::{MS, launch};
use super::programs::{compile, start_with};
use crate::linux::system::can_trap_counter;

#[test]
fn a_server_with_the_processor_clock_gets_virtual_time_or_is_refused() {
    let body = r#"
        long frequency;
        __asm__ volatile("mrs %0, cntfrq_el0; mrs xzr, cntvct_el0" : "=r"(frequency));
        while (counter() < 3 * frequency);
        printf("%ld %ld\n", frequency, ms() / 1000);"#;
    let program = compile("", body, &[]);
    if can_trap_counter() {
        let mut hosts = start_with(&program.0, launch(0, ""));
        hosts.run_for(4000 * MS).unwrap();
        assert_eq!(hosts.all[0].log, "1000000000 3\n");
    } else {
        assert!(crate::open(&program.0).unwrap_err().to_string().contains("before Linux 6.12"));
    }
}
