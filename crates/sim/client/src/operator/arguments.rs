//! Parses the arguments of redis-cli.
//!
//! Rules: CL-1, CL-3. Parsing follows redis-cli: a value may be any word, a number is read as far as its digits go,
//! and of repeated options the last one applies. Options that make no sense in a simulation are refused with an
//! explanation, not silently ignored.

use rcsim_protocol::Change;

use super::listing::{Endpoint, number_in, port_in};
use super::single::Single;
use super::tool::Tool;
use super::{help, uri};
use crate::program::Outlet;

/// What a program has to do.
#[derive(Clone, Debug)]
pub(crate) struct Invocation {
    pub(crate) plain: ConnectionOptions,
    pub(crate) cluster: ClusterOptions,
    pub(crate) task: CliMode,
}

/// The three modes of redis-cli.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum CliMode {
    /// Execute one command.
    Command(Vec<String>),
    /// Execute commands that are typed, until the input ends.
    Session,
    /// Execute a `--cluster` subcommand with its arguments.
    ClusterOptions(Subcommand, Vec<String>),
}

/// The program ends at once, with this output.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ImmediateExit {
    pub(crate) outlet: Outlet,
    pub(crate) text: String,
    pub(crate) status: i32,
}

/// Options for the connection and for single commands.
#[derive(Clone, Debug)]
pub(crate) struct ConnectionOptions {
    pub(crate) host: String,
    pub(crate) port: u16,
    pub(crate) user: Option<String>,
    pub(crate) password: Option<String>,
    pub(crate) hides_warning: bool,
    pub(crate) database: i64,
    pub(crate) speaks_resp3: bool,
    /// `-c`: follow redirections.
    pub(crate) follows: bool,
    /// `-e`: an error reply sets the exit status.
    pub(crate) fails_on_errors: bool,
    /// `-x`: the last argument is read from standard input.
    pub(crate) appends_input: bool,
    pub(crate) repeat: i64,
    pub(crate) interval_ns: u64,
    /// `--raw` and `--no-raw`; `None`: raw output unless at a terminal.
    pub(crate) is_raw: Option<bool>,
    /// The separators `-d` and `-D`.
    pub(crate) between_items: String,
    pub(crate) behind_reply: String,
}

/// Options of `--cluster` (CL-1).
#[derive(Clone, Debug)]
pub(crate) struct ClusterOptions {
    pub(crate) replicas: i64,
    pub(crate) timeout: i64,
    pub(crate) pipeline: i64,
    pub(crate) slots: i64,
    pub(crate) threshold: Single,
    pub(crate) from: Option<String>,
    pub(crate) to: Option<String>,
    pub(crate) master_id: Option<String>,
    pub(crate) weights: Option<Vec<String>>,
    pub(crate) yes: bool,
    pub(crate) simulate: bool,
    pub(crate) replace: bool,
    pub(crate) as_replica: bool,
    pub(crate) use_empty_masters: bool,
    pub(crate) search_multiple_owners: bool,
    pub(crate) fix_with_unreachable_masters: bool,
    pub(crate) only_masters: bool,
    pub(crate) only_replicas: bool,
    /// Move slots whole (DV-62).
    pub(crate) moves_atomically: bool,
    pub(crate) is_verbose: bool,
}

/// The subcommands of `--cluster`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Subcommand {
    Create,
    Check,
    Info,
    Fix,
    Reshard,
    Rebalance,
    AddNode,
    DelNode,
    Call,
    SetTimeout,
    Help,
}

impl Default for ConnectionOptions {
    fn default() -> ConnectionOptions {
        ConnectionOptions {
            host: "127.0.0.1".to_owned(),
            port: 6379,
            user: None,
            password: None,
            hides_warning: false,
            database: 0,
            speaks_resp3: false,
            follows: false,
            fails_on_errors: false,
            appends_input: false,
            repeat: 1,
            interval_ns: 0,
            is_raw: None,
            between_items: "\n".to_owned(),
            behind_reply: "\n".to_owned(),
        }
    }
}

impl Default for ClusterOptions {
    fn default() -> ClusterOptions {
        ClusterOptions {
            replicas: 0,
            timeout: 60_000,
            pipeline: 10,
            slots: 0,
            threshold: Single::whole(2),
            from: None,
            to: None,
            master_id: None,
            weights: None,
            yes: false,
            simulate: false,
            replace: false,
            as_replica: false,
            use_empty_masters: false,
            search_multiple_owners: false,
            fix_with_unreachable_masters: false,
            only_masters: false,
            only_replicas: false,
            moves_atomically: false,
            is_verbose: false,
        }
    }
}

impl ImmediateExit {
    fn refused(text: impl Into<String>) -> ImmediateExit {
        ImmediateExit { outlet: Outlet::Err, text: text.into(), status: 1 }
    }
}

/// Host and port that the arguments name first: where a tool connects to, whichever it is.
pub(crate) fn first_address(arguments: &[String]) -> (String, u16) {
    let behind = |word: &str| {
        let place = arguments.iter().position(|other| other == word)?;
        arguments.get(place + 1..).filter(|rest| !rest.is_empty())
    };
    let words = behind("--cluster").map(|words| &words[1..]).unwrap_or_default();
    let begins_with_option = words.first().is_some_and(|word| word.starts_with('-'));
    let first = if begins_with_option { words.iter().position(|word| word.contains(':')) } else { None };
    if let [address, rest @ ..] = &words[first.unwrap_or(0)..] {
        let whole = Endpoint::read(address).map(|endpoint| (endpoint.host, endpoint.port));
        return whole.unwrap_or_else(|| (address.clone(), rest.first().map_or(0, |port| port_in(port))));
    }
    let mut options = ConnectionOptions::default();
    if let Some((_, rest)) = behind("-u").and_then(|words| words[0].split_once("://")) {
        uri::apply(rest, &mut options);
    }
    let ConnectionOptions { host, port, .. } = options;
    (behind("-h").map_or(host, |rest| rest[0].clone()), behind("-p").map_or(port, |rest| port_in(&rest[0])))
}

/// Parses the arguments, without the program's name.
pub(crate) fn parse(arguments: &[String], tool: Tool) -> Result<Invocation, ImmediateExit> {
    let mut reader = ArgumentReader {
        tool,
        words: arguments,
        at: 0,
        plain: ConnectionOptions::default(),
        cluster: ClusterOptions::default(),
    };
    let mut subcommand = None;
    while let Some(given) = reader.words.get(reader.at).filter(|word| word.starts_with('-')) {
        let word = tool.redis_option(given);
        reader.at += 1;
        if word == "--cluster" {
            subcommand = Some((reader.subcommand(subcommand.is_some())?, Vec::new()));
        } else if word == "-u" && reader.at < arguments.len() {
            reader.uri()?;
        } else if !(reader.flag(word) || reader.connection_option(word) || reader.cluster_option(word)?) {
            return Err(no_such_option(given, tool));
        }
        // The first words without a dash are the subcommand's arguments, also after further options.
        if let Some((_, words)) = subcommand.as_mut().filter(|(_, words)| words.is_empty()) {
            *words = reader.words_up_to_option();
        }
    }
    let ArgumentReader { plain, cluster, at, .. } = reader;
    let rest = arguments[at..].to_vec();
    let task = match subcommand {
        Some((name, words)) => {
            let subcommand = subcommand_named(name, words.len(), tool)?;
            CliMode::ClusterOptions(subcommand, words)
        }
        None if rest.is_empty() => CliMode::Session,
        None => CliMode::Command(rest),
    };
    Ok(Invocation { plain, cluster, task })
}

/// The subcommand with this name, if the number of arguments is allowed (CL-3).
fn subcommand_named(name: &str, words: usize, tool: Tool) -> Result<Subcommand, ImmediateExit> {
    let (subcommand, fits) = match name {
        "create" => (Subcommand::Create, words >= tool.fewest_addresses),
        "check" => (Subcommand::Check, words >= 1),
        "info" => (Subcommand::Info, words >= 1),
        "fix" => (Subcommand::Fix, words >= 1),
        "reshard" => (Subcommand::Reshard, words >= 1),
        "rebalance" => (Subcommand::Rebalance, words >= 1),
        "add-node" => (Subcommand::AddNode, words == 2),
        "del-node" => (Subcommand::DelNode, words == 2),
        "call" => (Subcommand::Call, words >= 2),
        "set-timeout" => (Subcommand::SetTimeout, words == 2),
        "help" => (Subcommand::Help, true),
        "import" => return Err(ImmediateExit::refused(help::NO_IMPORT)),
        "backup" => return Err(ImmediateExit::refused(help::NO_BACKUP)),
        _ => return Err(ImmediateExit::refused("Unknown --cluster subcommand\n")),
    };
    let wrong_count = "[ERR] Wrong number of arguments for specified --cluster sub command\n";
    if fits { Ok(subcommand) } else { Err(ImmediateExit::refused(wrong_count)) }
}

fn no_such_option(word: &str, tool: Tool) -> ImmediateExit {
    let program = tool.words.program;
    match word {
        "-v" | "--version" => {
            let text = format!("{program} {}\n", tool.version.numbers().0);
            ImmediateExit { outlet: Outlet::Out, text, status: 0 }
        }
        "--help" | "-h" => ImmediateExit { outlet: Outlet::Out, text: help::usage(&tool), status: 0 },
        word if help::ABSENT.contains(&word) || tool.later_options.contains(&word) => {
            ImmediateExit::refused(format!("{program} in a simulation has no option {word}\n"))
        }
        word => ImmediateExit::refused(format!("Unrecognized option or bad number of args for: '{word}'\n")),
    }
}

/// Reads the options one after the other.
struct ArgumentReader<'a> {
    tool: Tool,
    words: &'a [String],
    at: usize,
    plain: ConnectionOptions,
    cluster: ClusterOptions,
}

impl<'a> ArgumentReader<'a> {
    /// Takes the value of the current option.
    fn value(&mut self) -> Option<&'a String> {
        let value = self.words.get(self.at);
        self.at += usize::from(value.is_some());
        value
    }

    /// The name after `--cluster`.
    fn subcommand(&mut self, is_second: bool) -> Result<&'a str, ImmediateExit> {
        let tool = self.tool;
        match self.value() {
            Some(name) if !is_second => Ok(name),
            _ => Err(ImmediateExit::refused(help::usage(&tool))),
        }
    }

    /// Handles the value of `-u`. Only the tools of Valkey know the scheme `valkey`.
    fn uri(&mut self) -> Result<(), ImmediateExit> {
        let (scheme, rest) = self.value().and_then(|text| text.split_once("://")).unwrap_or_default();
        match scheme.to_ascii_lowercase().as_str() {
            "redis" => (),
            "valkey" if self.tool.version.has(Change::CliIsValkeys) => (),
            "rediss" | "valkeys" => return Err(no_such_option("--tls", self.tool)),
            _ => return Err(ImmediateExit::refused("Invalid URI scheme\n")),
        }
        uri::apply(rest, &mut self.plain);
        Ok(())
    }

    fn words_up_to_option(&mut self) -> Vec<String> {
        let words = self.words[self.at..].iter().take_while(|word| !word.starts_with('-'));
        let words: Vec<String> = words.cloned().collect();
        self.at += words.len();
        words
    }

    /// Handles an option without a value.
    fn flag(&mut self, word: &str) -> bool {
        let plain = &mut self.plain;
        let cluster = &mut self.cluster;
        let flag = match word {
            "-c" => &mut plain.follows,
            "-e" => &mut plain.fails_on_errors,
            "-x" => &mut plain.appends_input,
            "-3" => &mut plain.speaks_resp3,
            "--no-auth-warning" => &mut plain.hides_warning,
            "--verbose" => &mut cluster.is_verbose,
            "--cluster-yes" => &mut cluster.yes,
            "--cluster-simulate" => &mut cluster.simulate,
            "--cluster-replace" => &mut cluster.replace,
            "--cluster-slave" => &mut cluster.as_replica,
            "--cluster-use-empty-masters" => &mut cluster.use_empty_masters,
            "--cluster-search-multiple-owners" => &mut cluster.search_multiple_owners,
            "--cluster-fix-with-unreachable-masters" => &mut cluster.fix_with_unreachable_masters,
            "--cluster-only-masters" => &mut cluster.only_masters,
            "--cluster-only-replicas" => &mut cluster.only_replicas,
            "--cluster-use-atomic-slot-migration" if self.tool.moves_ranges => &mut cluster.moves_atomically,
            "--raw" | "--no-raw" => {
                plain.is_raw = Some(word == "--raw");
                return true;
            }
            // RESP2 is the default anyway; the others only matter for `import`.
            "-2" | "--cluster-copy" | "--cluster-from-askpass" => return true,
            _ => return false,
        };
        *flag = true;
        true
    }

    /// Handles an option for the connection or for single commands.
    fn connection_option(&mut self, word: &str) -> bool {
        let known = ["-h", "-p", "-a", "--pass", "--user", "-n", "-r", "-i", "-d", "-D"];
        let Some(value) = known.contains(&word).then(|| self.value()).flatten() else { return false };
        let plain = &mut self.plain;
        match word {
            "-h" => value.clone_into(&mut plain.host),
            "-p" => plain.port = port_in(value),
            "-a" | "--pass" => plain.password = Some(value.clone()),
            "--user" => plain.user = Some(value.clone()),
            "-n" => plain.database = number_in(value),
            "-r" => plain.repeat = number_in(value),
            "-i" => plain.interval_ns = nanoseconds(value),
            "-d" => value.clone_into(&mut plain.between_items),
            _ => value.clone_into(&mut plain.behind_reply),
        }
        true
    }

    /// Handles an option of `--cluster` that has a value.
    fn cluster_option(&mut self, word: &str) -> Result<bool, ImmediateExit> {
        if word == "--cluster-weight" && self.at < self.words.len() {
            return self.weights().map(|()| true);
        }
        let Some(word) = word.strip_prefix("--cluster-") else { return Ok(false) };
        let known = ["replicas", "timeout", "pipeline", "slots", "threshold", "from", "to", "master-id"];
        let for_import = ["from-user", "from-pass"];
        if for_import.contains(&word) && self.value().is_some() {
            return Ok(true);
        }
        let Some(value) = known.contains(&word).then(|| self.value()).flatten() else { return Ok(false) };
        let cluster = &mut self.cluster;
        match word {
            "replicas" => cluster.replicas = number_in(value),
            "timeout" => cluster.timeout = number_in(value),
            "pipeline" => cluster.pipeline = number_in(value),
            "slots" => cluster.slots = number_in(value),
            "threshold" => cluster.threshold = Single::read(value),
            "from" => cluster.from = Some(value.clone()),
            "to" => cluster.to = Some(value.clone()),
            _ => cluster.master_id = Some(value.clone()),
        }
        Ok(true)
    }

    /// `--cluster-weight id=w id=w`, with any number of arguments.
    fn weights(&mut self) -> Result<(), ImmediateExit> {
        if self.cluster.weights.is_some() {
            return Err(ImmediateExit::refused(help::TWO_WEIGHTS));
        }
        let rest = self.words[self.at..].iter();
        let weights: Vec<String> =
            rest.take_while(|word| !word.starts_with("--") && word.contains('=')).cloned().collect();
        self.at += weights.len();
        self.cluster.weights = (!weights.is_empty()).then_some(weights);
        Ok(())
    }
}

/// Converts decimal seconds to ns.
fn nanoseconds(seconds: &str) -> u64 {
    let (whole, decimals) = seconds.split_once('.').unwrap_or((seconds, ""));
    let decimals: String = decimals.chars().chain("000000000".chars()).take(9).collect();
    let [whole, decimals] = [whole, &decimals].map(|digits| u64::try_from(number_in(digits)).unwrap_or(0));
    whole.saturating_mul(1_000_000_000).saturating_add(decimals)
}

#[cfg(test)]
mod tests {
    use rcsim_protocol::ServerFamily;
    use rcsim_protocol::Version;

    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }

    fn parsed_by(version: Version, line: &str) -> Result<Invocation, ImmediateExit> {
        parse(&words(line), Tool::of(version))
    }

    fn parsed(line: &str) -> Result<Invocation, ImmediateExit> {
        parsed_by(Version::Redis70, line)
    }

    fn refusal(line: &str) -> String {
        parsed(line).map(|invocation| invocation.task).expect_err(line).text
    }

    #[test]
    fn the_first_address_is_found_before_anything_is_parsed() {
        for (line, host, port) in [
            ("--cluster check n4:7000", "n4", 7000),
            ("--cluster-yes --cluster create n4 7001 n5 7002", "n4", 7001),
            ("--cluster help", "127.0.0.1", 6379),
            ("-c -p 7002 -h n5 GET a", "n5", 7002),
            ("GET -h", "127.0.0.1", 6379),
            ("", "127.0.0.1", 6379),
        ] {
            assert_eq!(first_address(&words(line)), (host.to_owned(), port), "{line}");
        }
    }

    /// As real tools of these versions answered.
    #[test]
    fn dv_67_valkey_has_two_names_for_some_options() {
        let line = "--cluster add-node a:1 b:1 --cluster-replica --cluster-primary-id x";
        for (version, _, _) in Version::ALL {
            let parsed = parsed_by(*version, line);
            match version.family() {
                ServerFamily::Valkey => {
                    let cluster = parsed.expect("it is right").cluster;
                    assert_eq!((cluster.as_replica, cluster.master_id.as_deref()), (true, Some("x")));
                }
                ServerFamily::Redis => assert_eq!(
                    parsed.expect_err("Redis does not know it").text,
                    "Unrecognized option or bad number of args for: '--cluster-replica'\n"
                ),
            }
            let atomic = parsed_by(*version, "--cluster reshard a:1 --cluster-use-atomic-slot-migration");
            assert_eq!(atomic.is_ok(), *version >= Version::Valkey91, "{version}");
            let alone = parsed_by(*version, "--cluster create a:1");
            assert_eq!(alone.is_ok(), ![Version::Redis70, Version::Redis72].contains(version), "{version}");
        }
    }

    #[test]
    fn cl_1_options_stand_before_and_behind_the_words_of_a_subcommand() {
        let line = "-a pw --cluster reshard 10.0.0.1:6379 --cluster-from all --cluster-slots 5 --cluster-yes";
        let invocation = parsed(line).expect("it is right");
        assert_eq!(
            invocation.task,
            CliMode::ClusterOptions(Subcommand::Reshard, vec!["10.0.0.1:6379".to_owned()])
        );
        assert_eq!(invocation.cluster.from.as_deref(), Some("all"));
        assert_eq!((invocation.cluster.slots, invocation.cluster.yes), (5, true));
        assert_eq!((invocation.cluster.timeout, invocation.cluster.pipeline), (60_000, 10));
        assert_eq!(invocation.plain.password.as_deref(), Some("pw"));
    }

    /// As real tools answered.
    #[test]
    fn a_uri_names_user_password_host_port_and_database() {
        let plain = parsed("-u redis://me:p%40w@n2:7001/3 PING").expect("it is right").plain;
        assert_eq!((plain.user.as_deref(), plain.password.as_deref()), (Some("me"), Some("p@w")));
        assert_eq!((&*plain.host, plain.port, plain.database), ("n2", 7001, 3));
        let plain = parsed("-u redis://pw@n2").expect("it is right").plain;
        assert_eq!((plain.user, plain.password.as_deref(), plain.port), (None, Some("pw"), 6379));
        assert_eq!(refusal("-u valkey://n2"), "Invalid URI scheme\n");
        assert!(parsed_by(Version::Valkey81, "-u valkey://n2").is_ok());
        assert_eq!(first_address(&words("-u redis://n2:7001 PING")), ("n2".to_owned(), 7001));
    }

    #[test]
    fn cl_1_weights_are_a_list() {
        let line = "--cluster rebalance n1:6379 --cluster-weight a=1 b=0.5 --cluster-threshold 1.5";
        let cluster = parsed(line).expect("it is right").cluster;
        assert_eq!(cluster.weights, Some(vec!["a=1".to_owned(), "b=0.5".to_owned()]));
        assert_eq!(cluster.threshold, Single::ratio(3, 2));
        assert_eq!(refusal("--cluster-weight a=1 --cluster-weight b=2"), help::TWO_WEIGHTS);
    }

    #[test]
    fn a_command_begins_where_the_options_end() {
        let invocation = parsed("-h n1 -p 7000 -c --no-raw -i 0.25 SET a -b").expect("it is right");
        assert_eq!(invocation.task, CliMode::Command(["SET", "a", "-b"].map(str::to_owned).to_vec()));
        let plain = invocation.plain;
        assert_eq!((&*plain.host, plain.port, plain.follows, plain.is_raw), ("n1", 7000, true, Some(false)));
        assert_eq!(plain.interval_ns, 250_000_000);
        assert_eq!(parsed("-p 7000").expect("it is right").task, CliMode::Session);
    }

    #[test]
    fn cl_3_options_may_stand_between_the_subcommand_and_its_arguments() {
        let line = "--cluster create --cluster-yes --cluster-replicas 1 a:1 b:2 --verbose";
        let invocation = parsed(line).expect("it is right");
        let addresses = ["a:1", "b:2"].map(str::to_owned).to_vec();
        assert_eq!(invocation.task, CliMode::ClusterOptions(Subcommand::Create, addresses));
        assert!(invocation.cluster.yes && invocation.cluster.is_verbose);
        let words: Vec<String> = line.split(' ').map(str::to_owned).collect();
        assert_eq!(first_address(&words), ("a".to_owned(), 1));
    }

    /// Texts as in redis-cli 7.0.15.
    #[test]
    fn cl_3_what_is_wrong_is_told_as_redis_cli_tells_it() {
        let count = "[ERR] Wrong number of arguments for specified --cluster sub command\n";
        for line in [
            "create",
            "create a:1",
            "check",
            "add-node a:1",
            "del-node a:1",
            "call a:1",
            "set-timeout a:1 2 3",
        ] {
            assert_eq!(refusal(&format!("--cluster {line}")), count, "{line}");
        }
        assert_eq!(refusal("--cluster Check a:1"), "Unknown --cluster subcommand\n");
        assert_eq!(refusal("--foo"), "Unrecognized option or bad number of args for: '--foo'\n");
        assert_eq!(refusal("-p"), "Unrecognized option or bad number of args for: '-p'\n");
    }

    #[test]
    fn what_a_simulation_does_not_have_is_said() {
        assert_eq!(refusal("--bigkeys"), "redis-cli in a simulation has no option --bigkeys\n");
        for line in ["--cluster import n1:6379 --cluster-from x:1", "--cluster backup n1:6379 /tmp"] {
            assert!(refusal(line).contains("simulation"), "{line}");
        }
    }
}
