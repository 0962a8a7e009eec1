//! The format of a trace, selected by the ending of its name as users of each tool expect it.

use std::path::Path;

/// A format of traces.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TraceFormat {
    /// Every event as a JSON object in a line: all names without a meaning of their own.
    Ndjson,
    /// `.pftrace`, `.perfetto-trace`: for Perfetto.
    Perfetto,
    /// `.pcapng`: for Wireshark, with the names of the hosts.
    PcapNg,
    /// `.pcap`: for tools that only read the older format.
    Pcap,
}

impl TraceFormat {
    /// The format for a file with this name.
    pub fn of(path: &Path) -> TraceFormat {
        match ending(path).as_str() {
            "pftrace" | "perfetto-trace" => TraceFormat::Perfetto,
            "pcapng" => TraceFormat::PcapNg,
            "pcap" => TraceFormat::Pcap,
            _ => TraceFormat::Ndjson,
        }
    }

    /// The endings that the user may have meant, if the name speaks of a tool and its ending does not select that tool's
    /// format.
    pub fn doubt(path: &Path) -> Option<&'static str> {
        if TraceFormat::of(path) != TraceFormat::Ndjson {
            return None;
        }
        let name = path.file_name()?.to_string_lossy().to_lowercase();
        let ending = ending(path);
        if matches!(ending.as_str(), "ndjson" | "jsonl") {
            return None;
        }
        let speaks_of = |words: &[&str]| words.iter().any(|word| name.contains(word));
        match () {
            () if speaks_of(&["perfetto", "pftrace"]) => Some(".pftrace"),
            () if speaks_of(&["pcap", "wireshark"]) || ending == "cap" => Some(".pcapng or .pcap"),
            () => None,
        }
    }
}

fn ending(path: &Path) -> String {
    path.extension().unwrap_or_default().to_string_lossy().to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_ending_selects_the_format_and_all_other_names_are_json_lines() {
        let formats =
            ["a.pftrace", "b.perfetto-trace", "c.PCAPNG", "d.pcap", "e.ndjson", "f.json", "g", "pcap"];
        use TraceFormat::{Ndjson, Pcap, PcapNg, Perfetto};
        assert_eq!(
            formats.map(|name| TraceFormat::of(Path::new(name))),
            [Perfetto, Perfetto, PcapNg, Pcap, Ndjson, Ndjson, Ndjson, Ndjson]
        );
    }

    #[test]
    fn there_is_doubt_only_if_the_name_speaks_of_a_tool() {
        let doubt = |name: &str| TraceFormat::doubt(Path::new(name));
        for name in ["run.perfetto.json", "run.perfetto", "x.pftrace.gz"] {
            assert_eq!(doubt(name), Some(".pftrace"), "{name}");
        }
        for name in ["x.pcap.gz", "x.cap", "wireshark.out"] {
            assert_eq!(doubt(name), Some(".pcapng or .pcap"), "{name}");
        }
        for name in ["x.pcap", "x.json", "trace", "trace.out", "pcap.ndjson", "/dev/stdout"] {
            assert_eq!(doubt(name), None, "{name}");
        }
    }
}
