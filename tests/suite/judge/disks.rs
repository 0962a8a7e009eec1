//! What a restarted master has of its writes (S17).

use super::{findings, run, run_without};

/// One client writes under `appendfsync always`; an operator writes too, and then a master loses power.
fn power_loss(workload: &str) -> String {
    format!(
        r#"{{
            "name": "{workload} and a power loss",
            "cluster": {{ "replicas": 0, "settings": {{ "appendonly": "yes", "appendfsync": "always" }} }},
            "clients": [{{ "name": "c1", "workload": "{workload}", "rate": "200/s", "reads": "1/5", "life": "1h",
                "load": "5s", "concurrency": 30 }}],
            "timeline": [
                {{ "at": "3s", "pause": "c1" }},
                {{ "at": "3500ms", "command": {{ "node": "n1", "argv": ["SET", "b", "1"] }}, "reply": "OK" }},
                {{ "at": "4s", "power-off": "n1", "for": "1s" }}
            ],
            "until": "6s"
        }}"#
    )
}

#[test]
#[ignore = "slow"]
fn ao_5_an_unsynced_write_of_any_workload_is_noticed_despite_an_unrelated_one() {
    let workloads = "registers sessions counters rate-limiter lists queues sets hashes leaderboards streams locks \
        multi-key transactions";
    for workload in workloads.split_whitespace() {
        let text = power_loss(workload);
        assert_eq!(findings(&run(&text, &[])), [""; 0], "{workload}");
        assert!(findings(&run_without(&text, "always-is-synced")).contains(&"S17".to_owned()), "{workload}");
    }
}
