//! An operator's writes to keys of every type, beside those of the clients.
//!
//! Nothing checks their replies. They give the invariants something to compare between a master, its replicas and its files.

use rcsim_scenario::{Action, Session, shell_quoted};

use super::actions::host;
use super::features::DATABASES;
use super::script::Script;

/// Commands that fill a key, each with commands that then change it. `$k` is the key, and `$t` a TTL in ms.
///
/// Most of the changes are propagated in another form than they were sent, because they depend on the clock or on randomness. A
/// version that lacks a command refuses it, which does no harm.
const WRITES: &[(&str, &[&str])] = &[
    (
        "SET $k 1 PX $t",
        &[
            "SET $k 2 KEEPTTL",
            "GETEX $k PERSIST",
            "GETEX $k PX $t",
            "INCRBYFLOAT $k 0.1",
            "GETSET $k 3",
            "RENAME $k $k:2",
        ],
    ),
    (
        "SET $k 1",
        &[
            "PEXPIRE $k $t",
            "PSETEX $k $t 2",
            "EXPIRE $k -1",
            "GETDEL $k",
            "APPEND $k 0",
            "COPY $k $k:2 REPLACE",
        ],
    ),
    (
        "SADD $k a b c d e",
        &["SPOP $k", "SPOP $k 2", "SMOVE $k $k:2 a", "SUNIONSTORE $k:2 $k", "PEXPIRE $k $t"],
    ),
    (
        "HSET $k a 1 b 2",
        &["HINCRBYFLOAT $k a 0.1", "HPEXPIRE $k $t FIELDS 1 a", "HDEL $k b", "PEXPIRE $k $t"],
    ),
    (
        "RPUSH $k a b c",
        &["BLPOP $k 1", "BLMOVE $k $k:2 LEFT RIGHT 1", "LTRIM $k 1 2", "SORT $k ALPHA STORE $k:2"],
    ),
    (
        "ZADD $k 1 a 2.5 b inf c",
        &["ZINCRBY $k 0.1 a", "BZPOPMIN $k 1", "ZMPOP 1 $k MAX", "ZRANGESTORE $k:2 $k 0 1"],
    ),
    (
        "XADD $k * a 1",
        &["XADD $k MAXLEN 2 * b 2", "XTRIM $k MAXLEN 0", "XGROUP CREATE $k group 0", "PEXPIRE $k $t"],
    ),
];

/// Writes keys with and without a TTL to the busy slots, in a second database if there is one.
pub(super) fn write(script: &mut Script<'_, '_>) {
    let has_databases = script.setup.setting(DATABASES).is_some_and(|count| count != "1");
    let login = script.setup.password.as_ref().map(|it| format!("AUTH {}", shell_quoted(it)));
    let mut lines = Vec::from_iter(login.into_iter().chain(has_databases.then(|| "SELECT 1".to_owned())));
    for slot in [0, 0, 1] {
        // Real servers have known bugs in some of the others, around which their random commands steer.
        let kinds = if script.setup.has_binaries() { 2 } else { WRITES.len() as u64 };
        let kind = script.dice.between(0, kinds - 1);
        let (fill, changes) = WRITES[kind as usize];
        let key = script.setup.busy.key(slot, format!("other{kind}"));
        let mut commands = vec![fill];
        commands.extend((0..script.dice.between(0, 2)).map(|_| script.dice.pick(changes)));
        if script.dice.one_in(4) {
            commands = [&["MULTI"], &commands[..], &["EXEC"]].concat();
        }
        for command in commands {
            let ttl_ms = script.dice.on_log_scale(100, 1_000_000);
            lines.push(command.replace("$t", &ttl_ms.to_string()).replace("$k", &key));
        }
    }
    let master = host(&script.setup.busy.master());
    script.add(Action::Session(Session::new(master, &format!("writer{}", script.entry_count()), lines)));
}
