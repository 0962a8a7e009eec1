//! Forms with scripts and functions, and what stands in them.

/// Scripts and functions.
pub(in crate::differential) const SCRIPTS: &str = "
EVAL script 1 key value
EVAL script 1 key value
EVAL script 0
EVAL_RO script 1 key value
EVAL script integer key
EVALSHA digest 1 key value
EVALSHA_RO digest 1 key value
FCALL function 1 key value
FCALL function 1 key value
FCALL function 1 key value
FCALL function 1 key value
FCALL function 2 key other value
FCALL function 0
FCALL_RO function 1 key
FCALL_RO function 1 key
FUNCTION DELETE library-name
FUNCTION DUMP
FUNCTION FLUSH
FUNCTION HELP
FUNCTION KILL
FUNCTION LIST
FUNCTION LIST WITHCODE
FUNCTION LIST LIBRARYNAME pattern
FUNCTION LOAD library
FUNCTION LOAD library
FUNCTION LOAD library
FUNCTION LOAD REPLACE library
FUNCTION LOAD REPLACE library
FUNCTION RESTORE library-payload
FUNCTION RESTORE library-payload FLUSH
FUNCTION RESTORE library-payload REPLACE
FUNCTION STATS
SCRIPT DEBUG NO
SCRIPT DEBUG value
SCRIPT EXISTS value digest
SCRIPT FLUSH
SCRIPT HELP
SCRIPT KILL
SCRIPT LOAD script
SCRIPT LOAD script
";

/// Texts of scripts.
pub(in crate::differential) const TEXTS: &[&str] = &[
    "return {KEYS, ARGV}",
    "return redis.call('set', KEYS[1], ARGV[1])",
    "redis.call('set', KEYS[1], 5) return redis.call('incr', KEYS[1])",
    "redis.call('set', KEYS[1], 'x') return redis.call('incr', KEYS[1])",
    "return redis.pcall('lpush', KEYS[1], ARGV[1])",
    "return redis.call('get', KEYS[1]) or redis.error_reply('NONE there')",
    "#!lua flags=no-writes\nreturn redis.call('del', KEYS[1])",
];

/// The digests of the first two, one of them in capitals; and no digest.
pub(in crate::differential) const DIGESTS: &[&str] =
    &["25798f6e367278f6dedc9713a90c526c253106f3", "55B22C0D0CEDF3866879CE7C854970626DCEF0C3", "abc"];

/// Texts of libraries. Some have the same name, and some the same functions.
pub(in crate::differential) const LIBRARIES: &[&str] = &[
    "#!lua name=one\n\
     redis.register_function('put', function(keys, args) return redis.call('set', keys[1], args[1]) end)\n\
     redis.register_function{function_name='see', flags={'no-writes'},\n\
     callback=function(keys) return redis.call('get', keys[1]) end}",
    "#!lua name=two\n\
     redis.register_function('twice', function(keys)\n\
     redis.call('incr', keys[1]) return redis.call('incr', keys[1]) end)",
    "#!lua name=two\n\
     redis.register_function('see', function(keys, args) return {#keys, #args, redis.pcall('strlen', keys[1])} end)",
    "#!lua name=three\n\
     redis.register_function{function_name='end', description='Ends a key', callback=function(keys)\n\
     redis.call('del', keys[1]) return redis.call('get') end}",
    "#!lua name=four\nredis.register_function('see')",
    "#!lua name=one\nreturn 1",
    "#!lua\nreturn 1",
];

/// What FUNCTION DUMP gives of a library `shop`, and of none; the last one is damaged.
pub(in crate::differential) const LIBRARY_PAYLOADS: &[&[u8]] = &[
    include_bytes!("../../../../sim/node/tests/data/functions-7.0.15.dump"),
    b"\n\x00]\x9b\\@\x0f\x7f\xa2\xda",
    b"\n\x00]\x9b\\@\x0f\x7f\xa2\xdb",
];

/// Names of functions, and of libraries.
pub(in crate::differential) const FUNCTIONS: &[&str] =
    &["put", "see", "SEE", "twice", "end", "sell", "stock", "nothing"];
pub(in crate::differential) const LIBRARY_NAMES: &[&str] = &["one", "two", "three", "shop", "x"];
