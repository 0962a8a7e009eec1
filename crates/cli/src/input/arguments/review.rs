//! The options of `rcsim review`.

use std::path::PathBuf;
use std::str::FromStr;

use clap::Args;
use clap::builder::PossibleValuesParser;
use rcsim_observe::RunHarm;
use rcsim_scenario::{Bandwidth, Profile, Size};

use super::values::{assignment, seed};
use super::{TableFormat, ZoneArguments};

pub(super) const EXAMPLES: &str = "\
Examples:
  rcsim review redis.conf                                  three masters with one replica each
  rcsim review redis.conf nodes.txt --data 4GB             your nodes, from CLUSTER NODES
  rcsim review compose.yml --client go-redis               the cluster of a compose file
  rcsim review redis.conf --accept lost-data               a cache, which may lose its keys";

#[derive(Clone, Debug, Args)]
pub(crate) struct ReviewArguments {
    /// A redis.conf, the output of CLUSTER NODES, a compose file or a scenario, or several of them; `-` for standard input
    #[arg(required = true)]
    pub(crate) files: Vec<String>,
    #[command(flatten)]
    pub(crate) zones: ZoneArguments,
    /// The data of each shard: used_memory in a master's INFO [default: the scenario's, or 1GB]
    #[arg(long, value_name = "SIZE", value_parser = quantity::<Size>)]
    pub(crate) data: Option<Size>,
    /// The writes to each shard: the growth of master_repl_offset [default: the scenario's, or 1MB/s]
    #[arg(long, value_name = "BANDWIDTH", value_parser = quantity::<Bandwidth>)]
    pub(crate) writes: Option<Bandwidth>,
    /// The client library of your application, such as go-redis; repeatable
    #[arg(long, value_name = "PROFILE", value_parser = PossibleValuesParser::new(Profile::ALL.iter().map(|it| it.0.word())), hide_possible_values = true)]
    pub(crate) client: Vec<String>,
    /// A harm that does not fail the review, such as lost-data; repeatable
    #[arg(long, value_name = "HARM", value_parser = PossibleValuesParser::new(RunHarm::NAMES), value_delimiter = ',')]
    pub(crate) accept: Vec<String>,
    /// Override a value of the cluster, such as version=valkey-9.1, masters=6 or appendonly=yes; repeatable
    #[arg(long, value_name = "PATH=VALUE", value_parser = assignment)]
    pub(crate) set: Vec<(String, String)>,
    /// If a compose file has several clusters, review the one that contains this service
    #[arg(long, value_name = "SERVICE")]
    pub(crate) cluster: Option<String>,
    /// The first seed of each situation [default: 1]
    #[arg(long, value_parser = seed, env = "RCSIM_SEED")]
    pub(crate) seed: Option<u64>,
    /// Only print the scenario of this situation, for `rcsim run -`
    #[arg(long, value_name = "SITUATION", conflicts_with_all = ["html", "save", "format"])]
    pub(crate) print: Option<String>,
    /// Save the scenario of each situation in this folder, with the seed of its worst run
    #[arg(long, value_name = "FOLDER")]
    pub(crate) save: Option<PathBuf>,
    /// Write a page with a picture of the risks, and a replay of each in a folder beside it
    #[arg(long, value_name = "FILE")]
    pub(crate) html: Option<PathBuf>,
    /// The output format
    #[arg(long, value_enum, default_value_t)]
    pub(crate) format: TableFormat,
}

fn quantity<T: FromStr<Err: ToString>>(text: &str) -> Result<T, String> {
    text.parse().map_err(|error: T::Err| error.to_string())
}

impl ReviewArguments {
    /// The command line that describes this cluster, without a seed and without the options for output.
    pub(crate) fn words(&self) -> Vec<String> {
        let pair = |(name, value): &(String, String)| format!("{name}={value}");
        let options = [
            ("--zone", Vec::from_iter(self.zones.zone.iter().map(pair))),
            ("--data", Vec::from_iter(self.data.map(|it| it.to_string()))),
            ("--writes", Vec::from_iter(self.writes.map(|it| it.to_string()))),
            ("--cluster", Vec::from_iter(self.cluster.clone())),
            ("--client", self.client.clone()),
            ("--accept", self.accept.clone()),
            ("--set", Vec::from_iter(self.set.iter().map(pair))),
        ];
        let mut words = vec!["rcsim".to_owned(), "review".to_owned()];
        words.extend(self.files.iter().map(|file| crate::input::source::to_repeat(file).to_owned()));
        for (option, values) in options {
            words.extend(values.into_iter().flat_map(|value| [option.to_owned(), value]));
        }
        words
    }
}
