//! The forms of commands on users, monitoring and modules. More words than in `forms` are replaced:
//!
//! | word | replaced by |
//! |---|---|
//! | `user` | the name of a user; never `default`, whom the comparison needs |
//! | `rule` | a rule of ACL SETUSER |

pub(in crate::differential) const ADMINISTRATION: &str = "
ACL CAT
ACL CAT bitmap
ACL CAT transaction
ACL CAT value
ACL DELUSER user
ACL DELUSER default
ACL DRYRUN user GET key
ACL DRYRUN user SET other value
ACL DRYRUN user PUBLISH channel value
ACL DRYRUN default NOSUCH
ACL GENPASS
ACL GENPASS integer
ACL GETUSER user
ACL GETUSER default
ACL HELP
ACL LIST
ACL LOAD
ACL LOG 0
ACL LOG RESET
ACL SAVE
ACL SETUSER user rule
ACL SETUSER user rule rule
ACL SETUSER user rule rule rule
ACL USERS
ACL WHOAMI
CLIENT CACHING YES
CLIENT CACHING value
CLIENT GETREDIR
CLIENT TRACKING OFF
CLIENT TRACKING ON OPTIN
CLIENT TRACKING ON PREFIX value
CLIENT TRACKING ON REDIRECT 999999
CLIENT TRACKINGINFO
CLIENT UNBLOCK 999999
CLIENT UNBLOCK 999999 value
CLUSTER SAVECONFIG
COMMAND COUNT
COMMAND DOCS NOSUCH
COMMAND LIST FILTERBY ACLCAT transaction
COMMAND LIST FILTERBY PATTERN zr*
COMMAND LIST FILTERBY MODULE value
CONFIG REWRITE
CONFIG SET lazyfree-lazy-expire yes lazyfree-lazy-server-del yes
FAILOVER
FAILOVER ABORT
LATENCY DOCTOR
LATENCY GRAPH value
LATENCY HELP
LATENCY HISTOGRAM nosuch
LATENCY HISTORY value
LATENCY LATEST
LATENCY RESET
LOLWUT VERSION 1
LOLWUT VERSION x
MEMORY DOCTOR
MEMORY HELP
MEMORY MALLOC-STATS
MEMORY PURGE
MEMORY STATS
MEMORY USAGE key
MEMORY USAGE key SAMPLES index
MODULE HELP
MODULE LIST
MODULE LOAD value
MODULE LOADEX value
MODULE UNLOAD value
PFSELFTEST value
REPLICAOF NO ONE
SAVE
SLAVEOF NO ONE
SLOWLOG GET 0
SLOWLOG GET -2
SLOWLOG HELP
SLOWLOG LEN
SLOWLOG RESET
XGROUP HELP
XINFO HELP
";

pub(in crate::differential) const USERS: &[&str] = &["ann", "ben"];
pub(in crate::differential) const RULES: &[&str] = &[
    "on",
    "off",
    "nopass",
    ">secret",
    "<secret",
    "resetpass",
    "~{t}*",
    "%R~x",
    "allkeys",
    "resetkeys",
    "&ch*",
    "allchannels",
    "+get",
    "-get",
    "+@all",
    "-@all",
    "+nosuch",
    "reset",
    "(+set ~x)",
    "clearselectors",
    "#abc",
];
