//! The errors of a nodes.conf that cannot be loaded.

/// A nodes.conf that keeps Redis from starting: Redis logs an error and exits (NC-7), or crashes (NC-8).
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("corrupt cluster config file{}: {damage}", .line.map(|line| format!(", line {line}")).unwrap_or_default())]
pub struct CorruptConfig {
    /// The line number, counted from 1; `None` if the error concerns the whole file.
    pub line: Option<u32>,
    /// The kind of error.
    pub damage: Damage,
}

/// The kinds of errors in a nodes.conf.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Damage {
    /// A quote is not closed, or no space follows the closing quote (NC-7).
    #[error("a quote is not closed, or no blank follows it")]
    Quotes,
    /// Fewer than eight fields (NC-7).
    #[error("{0} fields, a node has at least 8")]
    TooFewFields(usize),
    /// The first field is not a valid node ID (NC-7).
    #[error("'{0}' is no node id, that is 40 characters of a-z and 0-9")]
    NodeId(String),
    /// The master field is neither `-` nor a node ID (NC-7).
    #[error("'{0}' is no master, that is '-' or a node id")]
    MasterId(String),
    /// An address without `:` (NC-7).
    #[error("'{0}' is no address, that is ip:port@cport")]
    Address(String),
    /// A `name=value` field after the address that this version does not accept (DV-83).
    #[error("this version does not accept the field '{0}'")]
    Field(String),
    /// A slot outside 0 to 16383 (NC-7).
    #[error("'{0}' is not within the slots 0 to 16383")]
    Slot(String),
    /// A migrating or importing slot without a valid node ID (NC-7).
    #[error("'{0}' is no open slot, that is [slot->-id] or [slot-<-id]")]
    OpenSlot(String),
    /// Following the masters from this node leads back to it, which later versions refuse (DV-147).
    #[error("the masters of {0} form a cycle")]
    Cycle(String),
    /// No line has the flag `myself` (NC-7).
    #[error("no node has the flag myself")]
    NoMyself,
    /// A `vars` line with a name that has no value (NC-7).
    #[error("a variable has no value")]
    HalfVariable,
    /// A flag that does not exist; Redis crashes (NC-8).
    #[error("there is no flag '{0}'")]
    Flag(String),
    /// A second line with the flag `myself`; Redis crashes (NC-8).
    #[error("a second node has the flag myself")]
    SecondMyself,
    /// A migrating or importing slot without `-`; Redis crashes (NC-8).
    #[error("the open slot '{0}' has no '-'")]
    OpenSlotWithoutDash(String),
    /// An IP that overflows Redis' 46-byte buffer; Redis crashes.
    #[error("the ip '{0}' has more than 45 characters")]
    IpTooLong(String),
    /// A line with only spaces; Redis crashes.
    #[error("nothing but blanks")]
    Blanks,
}

impl Damage {
    /// Whether this error crashes Redis, instead of making it exit with a message (NC-8).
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
