//! The adapters that come with rcsim. They are embedded, so that an installation without the repository has them.

macro_rules! adapters {
    ($($name:literal => $file:literal,)*) => {
        /// The name of each library, and the source of its adapter.
        pub const ADAPTERS: &[(&str, &str)] = &[$(($name, include_str!(concat!("../adapters/", $file)))),*];
    };
}

adapters! {
    "redis-py" => "redis_py.py",
    "redis-py-asyncio" => "redis_py_asyncio.py",
    "valkey-py" => "valkey_py.py",
    "valkey-glide" => "valkey_glide.py",
    "ioredis" => "ioredis.mjs",
    "node-redis" => "node_redis.mjs",
    "redis-rs" => "redis_rs.rs",
    "redisc" => "redisc.go",
    "libvalkey" => "libvalkey.c",
    "redis-rb" => "redis_rb.rb",
    "phpredis" => "phpredis.php",
    "predis" => "predis.php",
}
