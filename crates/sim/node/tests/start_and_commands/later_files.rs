//! What a version makes of the files of another one. Each case was shown to real servers.

use rcsim_node::{BootError, Files};
use rcsim_protocol::nodes_conf::{CorruptConfig, Damage};
use rcsim_protocol::{Settings, Version};

use super::files::{disk, settings};
use super::support::{Bench, IDS};

/// Starts a replica, whose nodes.conf has this field in the line of its master.
fn start_with_field(version: Version, field: &str) -> Result<Bench, BootError> {
    let [me, master] = [IDS[0], IDS[1]];
    let config = format!(
        "{me} 127.0.0.1:6379@16379,,tls-port=0,shard-id={master} myself,slave {master} 0 0 1 connected\n\
         {master} 127.0.0.1:6380@16380,,{field},shard-id={master} master - 0 0 1 connected 0-16383\n\
         vars currentEpoch 1 lastVoteEpoch 0\n"
    );
    Bench::restart_as(version, Settings::default(), Some(&config), Files::new())
}

#[test]
fn dv_83_a_version_refuses_fields_of_nodes_conf_that_it_does_not_understand() {
    let secret = format!("client-ipv4={}", IDS[5]);
    for (field, readers) in [
        (
            "tls-port=0",
            &[
                Version::Redis72,
                Version::Redis74,
                Version::Redis8,
                Version::Redis812,
                Version::Valkey81,
                Version::Valkey90,
                Version::Valkey91,
                Version::Valkey92,
            ][..],
        ),
        (
            "client-ipv4=127.0.0.1",
            &[Version::Valkey81, Version::Valkey90, Version::Valkey91, Version::Valkey92],
        ),
        ("replica-priority=5", &[Version::Valkey92]),
        (&secret, &[]),
        ("other=1", &[]),
    ] {
        for (version, ..) in Version::ALL {
            let is_read = *version == Version::Redis70 || readers.contains(version);
            let refusal = CorruptConfig { line: Some(2), damage: Damage::Field(field.to_owned()) };
            let expected = (!is_read).then_some(BootError::CorruptConfig(refusal));
            assert_eq!(start_with_field(*version, field).err(), expected, "{version}");
        }
    }
}

#[test]
fn dv_73_a_replica_saves_nodes_conf_at_its_start_but_in_7_0() {
    for (version, ..) in Version::ALL {
        let node = start_with_field(*version, "tls-port=0").expect("a good file");
        assert_eq!(node.saved().is_some(), *version != Version::Redis70, "{version}");
    }
}

#[test]
fn dv_68_a_base_of_another_version_ends_the_process_in_the_words_of_a_real_server() {
    for (version, base, text) in [
        (Version::Redis70, "REDIS0011", "Can't handle RDB format version 11"),
        (Version::Valkey91, "REDIS0012", "Can't handle RDB format version 12"),
        (Version::Redis70, "VALKEY080", "Bad file format reading the append only file b"),
        (Version::Valkey81, "VALKEY080", "Bad file format reading the append only file b"),
    ] {
        let files = disk("file b seq 1 type b\n", &[("b", base.into())]);
        let mut node = Bench::restart_as(version, settings(&[]), None, files).expect("a new node");
        node.finish_loading();
        let damage = node.node.data_damage().map(ToString::to_string).unwrap_or_default();
        assert!(damage.contains(text), "{version} with {base}: {damage}");
    }
}
