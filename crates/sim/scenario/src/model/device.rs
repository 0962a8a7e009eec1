//! The network, the disks and the processes of a scenario as long as nothing is broken.

use super::{Bandwidth, Ratio, Span};
use crate::json::Json;
use crate::keys::{KeyValue, completed, object, optional, required, same, variants, with_default};
use crate::read::Reading;
use crate::shape::variant_of;
use crate::source::TreeNode;
use crate::table::{Union, ValueKind};

object! {
    /// The links between all hosts, including clients. Connections behave like TCP.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct NetworkSpec = "network" {
        /// The one-way latency of a TCP segment.
        pub latency: Distribution =
            with_default("latency", r#"{ "exponential": { "mean": "850us", "min": "100us" } }"#, r#""1ms""#),
        /// The one-way latency between hosts in different zones; by default the same as `latency`. A client is in the
        /// zone of the node that it is `near`.
        pub between_zones: Option<Distribution> = optional("between-zones", r#""2ms""#),
        /// The share of TCP segments that are lost and retransmitted.
        pub loss: Ratio = with_default("loss", r#""0/1""#, r#""1/100""#),
        /// The bandwidth of a link in each direction; by default unlimited.
        pub bandwidth: Option<Bandwidth> = optional("bandwidth", r#""10MB/s""#),
    }
}

impl Default for NetworkSpec {
    /// One way at least 100 us, in the mean 850 us, nothing lost, no limit. With these times simulated clusters send as
    /// much as the measured ones, whose servers were busy (`docs/internals/decisions/008-the-default-network.md`).
    fn default() -> NetworkSpec {
        completed("{}")
    }
}

object! {
    /// The disk of every host. Writes go to a page cache, and become durable with fsync or after 30 s.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub struct DiskSpec = "disk" {
        /// The time that one fsync takes.
        pub fsync: Distribution = with_default("fsync", r#"{ "uniform": ["300us", "1200us"] }"#, r#""5ms""#),
    }
}

impl Default for DiskSpec {
    /// An fsync takes 300..1200 us.
    fn default() -> DiskSpec {
        completed("{}")
    }
}

object! {
    /// The default times were measured with keys that hold short strings.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub struct ProcessSpec = "process" {
        /// How long a fork blocks the process, per GiB of its memory. With `data`, the default is 42 ms.
        pub fork_per_gib: Span = with_default("fork-per-gib", r#""29ms""#, r#""200ms""#),
        /// How long a forked child takes to write one key of an RDB file or an AOF.
        pub save_per_key: Span = with_default("save-per-key", r#""1us""#, r#""1ms""#),
        /// How long a server takes to load one key of an RDB file, or one command of an AOF.
        pub load_per_key: Span = with_default("load-per-key", r#""1450ns""#, r#""1ms""#),
    }
}

impl Default for ProcessSpec {
    /// As measured with short strings on a machine of 2026.
    fn default() -> ProcessSpec {
        completed("{}")
    }
}

variants! {
    /// How a length of time is drawn.
    #[derive(Clone, Debug, PartialEq, Eq)]
    pub enum Distribution {
        /// Uniformly distributed between two values.
        Uniform by UniformBounds(Span, Span),
        /// Short durations are common, and long ones rare.
        Exponential {
            /// The mean and minimum.
            "exponential" {
                //! An exponential distribution with a minimum.

                /// The mean, including the minimum.
                mean: Span = required("mean", r#""2ms""#),
                /// The minimum.
                min: Span = with_default("min", r#""0s""#, r#""500us""#),
            } = required("exponential", r#"{ "mean": "2ms", "min": "500us" }"#),
        },
        /// Most durations come from one distribution, and a few from another.
        Bimodal {
            /// The two cases.
            "bimodal" {
                //! A mix of two distributions.

                /// The usual distribution.
                usual: Box<Distribution> = required("usual", r#""1ms""#),
                /// The occasional distribution.
                other: Box<Distribution> = required("other", r#""80ms""#),
                /// The probability of the occasional distribution.
                share: Ratio = required("share", r#""1/50""#),
            } = required("bimodal", r#"{ "usual": "1ms", "other": "80ms", "share": "1/50" }"#),
        },
        /// A measured distribution, interpolated between its points.
        Quantiles(
            /// Each is a pair of a percentile (a whole number, or a string such as `"99.9%"`) and a duration, and they
            /// must ascend from percentile 0 to 100.
            Vec<(u16, Span)> = required("quantiles", r#"[[0, "200us"], [50, "400us"], ["99.9%", "9ms"], [100, "20ms"]]"#)
        ),
    } also {
        /// Always the same.
        Constant(Span),
    }
}

static DISTRIBUTION: Union = Union {
    name: "distribution",
    doc: "Random durations. For a constant one, give a plain duration instead.",
    common: &[],
    rules: &[],
    variants: Distribution::VARIANTS,
};

object! {
    /// Uniformly distributed between two values.
    #[derive(Debug)]
    struct UniformBounds = "uniform" {
        /// Every value between the minimum and the maximum is equally likely.
        uniform: (Span, Span) = required("uniform", r#"["250us", "750us"]"#),
    }
}

same! {
    Distribution::Uniform(least, most) = UniformBounds { uniform: (least, most) },
}

impl KeyValue for Distribution {
    const KIND: ValueKind = ValueKind::Or(&Span::KIND, &ValueKind::Union(|| &DISTRIBUTION));

    fn read(node: &TreeNode, _: &ValueKind, reading: &mut Reading<'_>) -> Option<Distribution> {
        reading.check_delays(node);
        if let Some(text) = node.text() {
            return text.parse().ok().map(Distribution::Constant);
        }
        let tag = variant_of(node, &DISTRIBUTION)?.tag();
        let distribution = Distribution::read_variant(tag, node, reading);
        if let Some(Distribution::Exponential { mean, min }) = &distribution
            && mean < min
        {
            let message = format!("the mean {mean} is below the minimum {min}");
            reading.refuse_order(node.get(tag)?, message);
        }
        distribution
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(match self {
            Distribution::Constant(time) => Json::text(time),
            drawn => Json::Object(drawn.write_keys()),
        })
    }
}
