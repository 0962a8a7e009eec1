//! The values of the keys of an `audit` entry.

use crate::keys::words;

words! {
    /// What an audit demands of the cluster.
    AuditDemand {
        /// it settles, is consistent, and survives the restart unchanged
        Health = "health",
        /// the same if it settles; whether it had to is left to the invariants
        Consistency = "consistency",
        /// the audit only prints what it finds
        Nothing = "nothing",
    }
}

words! {
    /// How an audit ends the nodes. Another entry has to start them again.
    AuditShutdown {
        /// they keep running, and the masters get DEBUG RELOAD
        None = "none",
        /// all get SHUTDOWN SAVE NOW FORCE
        Save = "save",
        /// all get SHUTDOWN NOSAVE NOW FORCE
        NoSave = "nosave",
    }
}
