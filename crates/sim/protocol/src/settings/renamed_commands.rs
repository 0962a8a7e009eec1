//! The commands that `rename-command` renames or disables (rule CF-44).

use super::Reason;
use super::directive::Directive;
use super::file::{quoted_if_needed, split};
use super::value::SettingValue;
use crate::Command;
use crate::version::release::{Release, Releases, releases};

/// The maximum number of renamings. Every command is compared with each of them.
const MOST_RENAMINGS: usize = 1000;

/// The renamings in the order of redis.conf: the present name of a command, and its new name; an empty name disables it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct RenamedCommands(Vec<(String, String)>);

impl RenamedCommands {
    /// Whether all commands have their usual names.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The usual name of the command that is called by this name; `None` if the name was renamed away or disabled.
    pub fn usual_name<'a>(&'a self, name: &'a [u8]) -> Option<&'a [u8]> {
        self.0.iter().rev().try_fold(name, |name, (old, new)| {
            if !new.is_empty() && name.eq_ignore_ascii_case(new.as_bytes()) {
                Some(old.as_bytes())
            } else {
                (!name.eq_ignore_ascii_case(old.as_bytes())).then_some(name)
            }
        })
    }

    /// The name that calls the command with this usual name; empty if the command is disabled.
    pub fn present_name<'a>(&'a self, usual: &'a [u8]) -> &'a [u8] {
        self.0.iter().fold(usual, |name, (old, new)| {
            if name.eq_ignore_ascii_case(old.as_bytes()) { new.as_bytes() } else { name }
        })
    }

    /// A received command under its usual name; `None` if its name was renamed away or disabled.
    pub fn with_usual_name(&self, command: &Command) -> Option<Command> {
        self.usual_name(command.name()).map(|name| with_name(command, name))
    }

    /// The reverse of [`RenamedCommands::with_usual_name`]: the command as its client sent it.
    #[inline]
    pub fn with_present_name(&self, command: Command) -> Command {
        if self.is_empty() { command } else { with_name(&command, self.present_name(command.name())) }
    }

    /// Adds a renaming that at least one of the releases may take.
    pub(super) fn add(&mut self, old: &str, new: &str, releases: Releases) -> Result<(), Reason> {
        let exists = |name: &str, release: Release| {
            self.usual_name(name.as_bytes()).is_some_and(|usual| release.has_command(usual))
        };
        if !releases.iter().any(|release| exists(old, release)) {
            return Err(Reason::Invalid("No such command in rename-command"));
        }
        if !new.eq_ignore_ascii_case(old) && releases.iter().all(|release| exists(new, release)) {
            return Err(Reason::Invalid("Target command name already exists"));
        }
        if self.0.len() == MOST_RENAMINGS {
            return Err(Reason::NotSimulated("rcsim renames at most 1000 commands"));
        }
        self.0.push((old.to_owned(), new.to_owned()));
        Ok(())
    }
}

/// Pairs of words, quoted as in redis.conf: `FLUSHALL "" CONFIG my-config`.
impl SettingValue for RenamedCommands {
    fn parse(directive: &Directive, text: &str) -> Result<RenamedCommands, Reason> {
        let not_pairs =
            || Reason::Invalid("expected pairs of a command and its new name, or \"\" to disable it");
        let words = split(text).ok_or_else(not_pairs)?;
        let (pairs, []) = words.as_chunks::<2>() else { return Err(not_pairs()) };
        let mut renamed = RenamedCommands::default();
        pairs.iter().try_for_each(|[old, new]| renamed.add(&old.text, &new.text, directive.releases))?;
        Ok(renamed)
    }

    fn print(&self) -> String {
        let words = self.0.iter().flat_map(|(old, new)| [old, new]);
        words.map(|word| quoted_if_needed(word)).collect::<Vec<_>>().join(" ")
    }
}

fn with_name(command: &Command, name: &[u8]) -> Command {
    if name == command.name() {
        return command.clone();
    }
    Command::new(std::iter::once(name).chain(command.words().skip(1)))
}

impl Release {
    /// Whether a real server of this release has the command, be it simulated or not.
    pub fn has_command(self, name: &[u8]) -> bool {
        let lists = COMMANDS.iter().filter(|(releases, _)| releases.contains(self));
        lists.flat_map(|(_, names)| names.split(' ')).any(|known| name.eq_ignore_ascii_case(known.as_bytes()))
    }
}

/// The commands that exist while redis.conf is read: without those of modules, but with those that no simulated node runs.
const COMMANDS: &[(Releases, &str)] = &[
    (
        releases!(),
        "acl append asking auth bgrewriteaof bgsave bitcount bitfield bitfield_ro bitop bitpos blmove blmpop \
         blpop brpop brpoplpush bzmpop bzpopmax bzpopmin client cluster command config copy dbsize debug decr \
         decrby del discard dump echo eval eval_ro evalsha evalsha_ro exec exists expire expireat expiretime \
         failover fcall fcall_ro flushall flushdb function geoadd geodist geohash geopos georadius georadius_ro \
         georadiusbymember georadiusbymember_ro geosearch geosearchstore get getbit getdel getex getrange getset \
         hdel hello hexists hget hgetall hincrby hincrbyfloat hkeys hlen hmget hmset hrandfield hscan hset hsetnx \
         hstrlen hvals incr incrby incrbyfloat info keys lastsave latency lcs lindex linsert llen lmove lmpop \
         lolwut lpop lpos lpush lpushx lrange lrem lset ltrim memory mget migrate module monitor move mset msetnx \
         multi object persist pexpire pexpireat pexpiretime pfadd pfcount pfdebug pfmerge pfselftest ping psetex \
         psubscribe psync pttl publish pubsub punsubscribe quit randomkey readonly readwrite rename renamenx \
         replconf replicaof reset restore restore-asking role rpop rpoplpush rpush rpushx sadd save scan scard \
         script sdiff sdiffstore select set setbit setex setnx setrange shutdown sinter sintercard sinterstore \
         sismember slaveof slowlog smembers smismember smove sort sort_ro spop spublish srandmember srem sscan \
         ssubscribe strlen subscribe substr sunion sunionstore sunsubscribe swapdb sync time touch ttl type \
         unlink unsubscribe unwatch wait watch xack xadd xautoclaim xclaim xdel xgroup xinfo xlen xpending xrange \
         xread xreadgroup xrevrange xsetid xtrim zadd zcard zcount zdiff zdiffstore zincrby zinter zintercard \
         zinterstore zlexcount zmpop zmscore zpopmax zpopmin zrandmember zrange zrangebylex zrangebyscore \
         zrangestore zrank zrem zremrangebylex zremrangebyrank zremrangebyscore zrevrange zrevrangebylex \
         zrevrangebyscore zrevrank zscan zscore zunion zunionstore",
    ),
    (releases!(Redis72 Valkey80), "waitaof"),
    (
        releases!(Redis74 Valkey90),
        "hexpire hexpireat hexpiretime hpersist hpexpire hpexpireat hpexpiretime hpttl httl",
    ),
    (releases!(Redis80 Valkey90), "hgetex hsetex"),
    (releases!(Redis80 Valkey91), "hgetdel"),
    (releases!(Redis86 Valkey91), "msetex"),
    (releases!(Redis86), "delex digest hotkeys trimslots xackdel xcfgset xdelex xidmprecord"),
    (
        releases!(Redis88),
        "arcount ardel ardelrange arget argetrange argrep arinfo arinsert arlastitems arlen armget armset \
         arnext arop arring arscan arseek arset increx xnack",
    ),
    (releases!(Redis810), "backup blmovem himport lmovem sdiffcard sunioncard"),
    (
        releases!(Redis812),
        "bitconvert bitrangeintarray bitroarop bless bzmove saddex sexpire sexpireat sexpiretime spersist spexpire \
         spexpireat spexpiretime spttl sttl zmove zmovemember",
    ),
    (
        releases!(Valkey92),
        "delex hotkeys increx phdel phget phgetall phmget phmset phpathcount phpathdel phpathexists phpathscan \
         phprefixes phscan phset xackdel xdelex",
    ),
    (releases!(Valkey81), "commandlog"),
    (releases!(Valkey90), "delifeq"),
    (releases!(Valkey91), "clusterscan"),
];
