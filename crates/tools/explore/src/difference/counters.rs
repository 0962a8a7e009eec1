//! Compares the fields of INFO and CLUSTER INFO that depend only on what a server has done.
//!
//! They show a change that no save point would notice, a client or a child that is left behind, and a statistic that
//! has stopped counting.

use std::collections::BTreeMap;

use rcsim_protocol::Command;

/// The sections of INFO that are compared. The others describe the build, its memory or its speed.
const SECTIONS: [&str; 7] =
    ["Clients", "Persistence", "Stats", "Replication", "Commandstats", "Errorstats", "Keyspace"];

/// A field or a part of one is left out if its name contains one of these.
const LEFT_OUT: [&str; 16] = [
    // They depend on the allocator.
    "mem_",
    "used_mem",
    "memory",
    "cow",
    "buffer",
    "backlog",
    "defrag",
    // They count the replies that describe the build, such as INFO itself.
    "net_output",
    "instantaneous_output_kbps",
    // They are sampled at random.
    "avg_ttl",
    "stale_perc",
    // They measure speed.
    "usec",
    "duration",
    "eventloop",
    "cpu",
    "slowlog",
];

/// Whether the reply to this command has such fields.
pub(super) fn has_counters(command: &Command) -> bool {
    command.is(0, "info") || (command.is(0, "cluster") && command.is(1, "info"))
}

/// The first field of the base that the patched build lacks or has with another value, as a text for each. A field that
/// only the patched build has is no change.
pub(super) fn first_change(patched: &str, base: &str) -> Option<[String; 2]> {
    let of_patched = BTreeMap::from_iter(fields(patched));
    fields(base).into_iter().find_map(|(name, value)| {
        let own = match of_patched.get(&name) {
            Some(own) if *own == value => return None,
            Some(own) => format!("{name}{own}"),
            None => format!("no {}", name.trim_end_matches([':', '='])),
        };
        Some([own, format!("{name}{value}")])
    })
}

/// The compared fields with their values. A name ends with its separator: `loading:`, `cmdstat_get:calls=`.
fn fields(text: &str) -> Vec<(String, &str)> {
    // CLUSTER INFO has no headings.
    let mut fields = Vec::new();
    let mut is_compared = true;
    for line in text.lines() {
        if let Some(heading) = line.strip_prefix("# ") {
            is_compared = SECTIONS.contains(&heading);
        } else if let Some((name, value)) = line.split_once(':')
            && is_compared
        {
            let parts: Option<Vec<_>> = value.split(',').map(|part| part.split_once('=')).collect();
            match parts {
                Some(parts) => {
                    fields.extend(parts.into_iter().map(|(part, it)| (format!("{name}:{part}="), it)))
                }
                None => fields.push((format!("{name}:"), value)),
            }
        }
    }
    fields.retain(|(name, _)| !LEFT_OUT.iter().any(|word| name.contains(word)));
    fields
}

#[cfg(test)]
mod tests {
    use super::*;

    fn change(patched: &str, base: &str) -> Option<String> {
        let [patched, base] = [patched, base].map(|text| text.replace(';', "\r\n"));
        first_change(&patched, &base).map(|texts| texts.join(" / "))
    }

    #[test]
    fn a_field_or_a_part_of_one_that_differs_or_is_missing_is_a_change() {
        for (patched, base, expected) in [
            ("# Stats;a:1;sync_full:0", "# Stats;a:1;sync_full:2", "sync_full:0 / sync_full:2"),
            (
                "# Commandstats;cmdstat_blpop:calls=1,usec=5,rejected_calls=0",
                "# Commandstats;cmdstat_blpop:calls=1,usec=7,rejected_calls=1",
                "cmdstat_blpop:rejected_calls=0 / cmdstat_blpop:rejected_calls=1",
            ),
            (
                "cmdstat_smembers:calls=1",
                "cmdstat_smembers:calls=2",
                "cmdstat_smembers:calls=1 / cmdstat_smembers:calls=2",
            ),
            ("cluster_state:ok", "cluster_state:ok;publish_sent:9", "no publish_sent / publish_sent:9"),
        ] {
            assert_eq!(change(patched, base).as_deref(), Some(expected));
        }
    }

    #[test]
    fn new_fields_and_those_that_describe_the_build_are_no_change() {
        let base = "# Server;gcc_version:12;# Clients;client_recent_max_input_buffer:1;# Keyspace;db0:keys=1";
        let patched = "# Server;gcc_version:14;# Clients;new:1;client_recent_max_input_buffer:2;# Keyspace;db0:keys=1,new=2";
        assert_eq!(change(patched, base), None);
    }
}
