//! Why a nodes.conf cannot be read.

/// A nodes.conf that Redis does not start with: it says so and exits (NC-7), or crashes (NC-8).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("corrupt cluster config file{}: {damage}", .line.map(|line| format!(", line {line}")).unwrap_or_default())]
pub struct CorruptConfig {
    /// The line, from 1 on; `None` if the whole file lacks something.
    pub line: Option<u32>,
    /// What is wrong.
    pub damage: Damage,
}

/// What is wrong with a nodes.conf.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Damage {
    /// A quote is not closed, or something follows its end at once (NC-7).
    #[error("a quote is not closed, or no blank follows it")]
    Quotes,
    /// Fewer than eight fields (NC-7).
    #[error("{0} fields, a node has at least 8")]
    TooFewFields(usize),
    /// Not a node id (NC-7).
    #[error("'{0}' is no node id, that is 40 characters of a-z and 0-9")]
    NodeId(String),
    /// Neither `-` nor the id of a master (NC-7).
    #[error("'{0}' is no master, that is '-' or a node id")]
    MasterId(String),
    /// An address without `:` (NC-7).
    #[error("'{0}' is no address, that is ip:port@cport")]
    Address(String),
    /// A field behind the address that the version does not know, or whose value it refuses (DV-83).
    #[error("this version does not accept the field '{0}'")]
    Field(String),
    /// A slot outside 0 to 16383 (NC-7).
    #[error("'{0}' is not within the slots 0 to 16383")]
    Slot(String),
    /// An open slot without the id of a node (NC-7).
    #[error("'{0}' is no open slot, that is [slot->-id] or [slot-<-id]")]
    OpenSlot(String),
    /// No line is about the node itself (NC-7).
    #[error("no node has the flag myself")]
    NoMyself,
    /// A `vars` line with a name that has no value (NC-7).
    #[error("a variable has no value")]
    HalfVariable,
    /// A flag that does not exist; Redis crashes (NC-8).
    #[error("there is no flag '{0}'")]
    Flag(String),
    /// A second line about the node itself; Redis crashes (NC-8).
    #[error("a second node has the flag myself")]
    SecondMyself,
    /// An open slot without `-`; Redis crashes (NC-8).
    #[error("the open slot '{0}' has no '-'")]
    OpenSlotWithoutDash(String),
    /// An IP that does not fit into its 46 bytes; Redis writes past them and crashes.
    #[error("the ip '{0}' has more than 45 characters")]
    IpTooLong(String),
    /// A line of nothing but blanks; Redis crashes.
    #[error("nothing but blanks")]
    Blanks,
}

impl Damage {
    /// Whether Redis crashes on it, instead of exiting with a message (NC-8).
    pub fn is_crash(&self) -> bool {
        matches!(
            self,
            Damage::Flag(_)
                | Damage::SecondMyself
                | Damage::OpenSlotWithoutDash(_)
                | Damage::IpTooLong(_)
                | Damage::Blanks
        )
    }
}
