//! Fixed texts of redis-cli.

use super::tool::Tool;

/// The text for `--help`. It differs from the original, which lists more options.
pub(crate) fn usage(tool: &Tool) -> String {
    USAGE.replace("redis-cli", tool.words.program)
}

const USAGE: &str = "\
redis-cli, simulated: redis-cli [options] [command [argument ...]]
  -h <host> -p <port>       where to connect: an address, a node's name or a host name
  -a <password>             AUTH after connecting; with --user <name>, as that user
  -u <uri>                  the same as redis://user:password@host:port/database
  --no-auth-warning         no warning about -a
  -n <number>               SELECT after connecting
  -2 | -3                   RESP2 or RESP3
  -c                        follow MOVED and ASK
  -e                        an error reply gives exit status 1
  -x                        the last argument is what is typed
  -r <times> -i <seconds>   repeat the command
  --raw | --no-raw          how replies are printed
  -d <text> -D <text>       what stands between items, and behind a reply
  --cluster <subcommand>    the cluster manager; --cluster help lists what it can do
  --verbose --version --help
Without a command, lines are read as they are typed.
";

/// The text for `--cluster help`: the syntax of the original, with rcsim's own sentences.
pub(crate) fn cluster(tool: &Tool) -> String {
    // The help of Valkey misspells this one.
    tool.with_own_options(CLUSTER).replace("--cluster-primary-id", "--cluster-primaries-id")
}

const CLUSTER: &str = "\
Cluster Manager Commands:
  create         host1:port1 ... hostN:portN
                 --cluster-replicas <arg>
  check          <host:port> or <host> <port>
                 --cluster-search-multiple-owners
  info           <host:port> or <host> <port>
  fix            <host:port> or <host> <port>
                 --cluster-search-multiple-owners
                 --cluster-fix-with-unreachable-masters
  reshard        <host:port> or <host> <port>
                 --cluster-from <arg>
                 --cluster-to <arg>
                 --cluster-slots <arg>
                 --cluster-yes
                 --cluster-timeout <arg>
                 --cluster-pipeline <arg>
                 --cluster-replace
  rebalance      <host:port> or <host> <port>
                 --cluster-weight <node1=w1...nodeN=wN>
                 --cluster-use-empty-masters
                 --cluster-timeout <arg>
                 --cluster-simulate
                 --cluster-pipeline <arg>
                 --cluster-threshold <arg>
                 --cluster-replace
  add-node       new_host:new_port existing_host:existing_port
                 --cluster-slave
                 --cluster-master-id <arg>
  del-node       host:port node_id
  call           host:port command arg arg .. arg
                 --cluster-only-masters
                 --cluster-only-replicas
  set-timeout    host:port milliseconds
  import         host:port
                 --cluster-from <arg>
                 --cluster-from-user <arg>
                 --cluster-from-pass <arg>
                 --cluster-from-askpass
                 --cluster-copy
                 --cluster-replace
  backup         host:port backup_directory
  help           \n
One reachable node is enough as the address: the other nodes are learned from it.

Cluster Manager Options:
  --cluster-yes  Goes ahead without asking for confirmation

";

/// Why `--cluster import` is not available.
pub(crate) const NO_IMPORT: &str = "--cluster import copies keys from a server that is in no cluster, and a simulation has none: it is not there\n";

/// Why `--cluster backup` is not available.
pub(crate) const NO_BACKUP: &str = "--cluster backup writes files where redis-cli runs, and a program in a simulation \
     has no files: it is not there\n";

/// The warning for a repeated `--cluster-weight`.
pub(crate) const TWO_WEIGHTS: &str = "WARNING: you cannot use --cluster-weight more than once.\n\
     You can set more weights by adding them as a space-separated list, ie:\n--cluster-weight n1=w n2=w\n";

/// The error for an argument that is neither an address nor a host and a port (CL-3).
pub(crate) const BAD_HOST: &str = "[ERR] Invalid arguments: you need to pass either a valid address (ie. \
     120.0.0.1:7000) or space separated IP and port (ie. 120.0.0.1 7000)\n";

/// What Valkey says where DEBUG is not allowed.
pub(crate) const NO_DEBUG: &str = "DEBUG command is not allowed.\nYou can turn on the enable-debug-command option.\n\
     Or you can relaunch the command with --cluster-replace option to force key overriding.\n";

/// The warning for a password on the command line.
pub(crate) const PASSWORD_WARNING: &str =
    "Warning: Using a password with '-a' or '-u' option on the command line interface may not be safe.\n";

/// Options of redis-cli that the simulation does not support.
pub(crate) const ABSENT: &[&str] = &[
    "-s",
    "-X",
    "--askpass",
    "--tls",
    "--sni",
    "--cacert",
    "--cacertdir",
    "--insecure",
    "--cert",
    "--key",
    "--tls-ciphers",
    "--tls-ciphersuites",
    "--quoted-input",
    "--csv",
    "--json",
    "--quoted-json",
    "--show-pushes",
    "--stat",
    "--latency",
    "--latency-history",
    "--latency-dist",
    "--lru-test",
    "--replica",
    "--slave",
    "--rdb",
    "--functions-rdb",
    "--pipe",
    "--pipe-timeout",
    "--bigkeys",
    "--memkeys",
    "--memkeys-samples",
    "--hotkeys",
    "--scan",
    "--pattern",
    "--quoted-pattern",
    "--intrinsic-latency",
    "--eval",
    "--ldb",
    "--ldb-sync-mode",
];
