//! The directives whose value is one of a few words.

use super::directive::Unit;
use super::value::{Directive, Reason, SettingValue};

macro_rules! choice {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident = $word:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $name { $($(#[$variant_doc])* $variant,)* }

        impl $name {
            /// The word for it in redis.conf.
            pub const fn word(self) -> &'static str {
                match self { $($name::$variant => $word,)* }
            }
        }

        impl SettingValue for $name {
            const CHOICES: &'static [&'static str] = &[$($word),*];

            fn parse(directive: &Directive, text: &str) -> Result<$name, Reason> {
                let allowed = if directive.unit == Unit::YesNo { &["yes", "no"] } else { directive.choices };
                $(if text.eq_ignore_ascii_case($word) && allowed.contains(&$word) {
                    return Ok($name::$variant);
                })*
                Err(if directive.unit == Unit::YesNo { Reason::NotYesOrNo } else { Reason::NotAChoice(directive.choices) })
            }

            fn print(&self) -> String {
                self.word().to_owned()
            }
        }
    };
}

choice! {
    /// How redirections and slot maps name a node (rules CF-15, RD-16).
    EndpointType {
        /// Nodes are named by their IP address.
        Ip = "ip",
        /// Nodes are named by their announced hostname, or `?` if they have none.
        Hostname = "hostname",
        /// Nothing: the client keeps the host it asked.
        UnknownEndpoint = "unknown-endpoint",
    }
}

choice! {
    /// Which clients may use a dangerous command or directive (rule CF-39).
    Allowance {
        /// Never.
        No = "no",
        /// For all clients.
        Yes = "yes",
        /// For clients that are connected through the loopback interface.
        Local = "local",
    }
}

impl Allowance {
    /// Whether a client is allowed; `is_local`: it is connected through the loopback interface.
    pub const fn allows(self, is_local: bool) -> bool {
        matches!(self, Allowance::Yes) || (is_local && matches!(self, Allowance::Local))
    }
}

choice! {
    /// What a node does when nodes.conf cannot be written (rule DV-4).
    ConfigSaveBehavior {
        /// The node exits.
        Sync = "sync",
        /// The node keeps running.
        BestEffort = "best-effort",
    }
}

choice! {
    /// When a replica starts no election by itself (rules CF-9, DV-139).
    NoFailover {
        /// It may always start one.
        No = "no",
        /// It never starts one.
        Yes = "yes",
        /// It starts none while its replication offset is 0.
        IfEmpty = "if-empty",
    }
}

choice! {
    /// Which channels a new user may use (rule CM-36).
    PubsubDefault {
        /// All.
        AllChannels = "allchannels",
        /// None.
        ResetChannels = "resetchannels",
    }
}

choice! {
    /// When the append-only file is synced (rule CF-25).
    AppendFsync {
        /// About once a second.
        EverySec = "everysec",
        /// Before any reply.
        Always = "always",
        /// When the operating system decides.
        No = "no",
    }
}

choice! {
    /// How a replica loads what it is sent in a full synchronization (rules CF-21, RP-21).
    DisklessLoad {
        /// Through a file.
        Disabled = "disabled",
        /// From the socket if it holds no keys.
        OnEmptyDb = "on-empty-db",
        /// From the socket, beside the old data.
        SwapDb = "swapdb",
        /// From the socket, after the old data are dropped.
        FlushDb = "flushdb",
        /// Valkey's word for `flushdb`.
        FlushBeforeLoad = "flush-before-load",
    }
}

choice! {
    /// What is evicted when memory runs out.
    MaxmemoryPolicy {
        /// The least recently used of the keys that expire.
        VolatileLru = "volatile-lru",
        /// The least frequently used of the keys that expire.
        VolatileLfu = "volatile-lfu",
        /// Any of the keys that expire.
        VolatileRandom = "volatile-random",
        /// The key that expires soonest.
        VolatileTtl = "volatile-ttl",
        /// The least recently modified of the keys that expire.
        VolatileLrm = "volatile-lrm",
        /// The least recently used key.
        AllkeysLru = "allkeys-lru",
        /// The least frequently used key.
        AllkeysLfu = "allkeys-lfu",
        /// Any key.
        AllkeysRandom = "allkeys-random",
        /// The least recently modified key.
        AllkeysLrm = "allkeys-lrm",
        /// Nothing: writes are refused.
        NoEviction = "noeviction",
    }
}

impl MaxmemoryPolicy {
    /// Whether only writes count as uses of a key (rule EV-2).
    pub const fn counts_only_writes(self) -> bool {
        matches!(self, MaxmemoryPolicy::AllkeysLrm | MaxmemoryPolicy::VolatileLrm)
    }
}

choice! {
    /// How much Redis would log.
    LogLevel {
        /// Everything.
        Debug = "debug",
        /// Much.
        Verbose = "verbose",
        /// What matters in production.
        Notice = "notice",
        /// Only what is critical.
        Warning = "warning",
        /// Nothing.
        Nothing = "nothing",
    }
}
