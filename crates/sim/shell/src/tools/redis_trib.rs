//! `redis-trib.rb`, which created clusters before Redis 5. `redis-cli --cluster` is its port, and runs in its place.

use crate::interpreter::{CommandOutcome, Interpreter};
use crate::options::Options;

/// The variable that marks a call of redis-cli which stands for a call of `redis-trib.rb`.
pub const REDIS_TRIB_VARIABLE: &str = "RCSIM_REDIS_TRIB";

const SUBCOMMANDS: [&str; 4] = ["create", "check", "info", "add-node"];
/// The options of these subcommands. redis-cli has them with the prefix `--cluster-`.
const OPTIONS: [&str; 3] = ["replicas", "slave", "master-id"];

/// `ruby redis-trib.rb`. Any other use of Ruby is refused.
pub(crate) async fn ruby(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    match options.operands.split_first() {
        Some((path, arguments)) if path.ends_with("redis-trib.rb") => {
            call_redis_cli(shell, arguments, options).await
        }
        _ => Err(options.refuse(shell)),
    }
}

pub(crate) async fn redis_trib(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    call_redis_cli(shell, &options.operands, options).await
}

async fn call_redis_cli(shell: &mut Interpreter, arguments: &[String], options: &Options) -> CommandOutcome {
    let words = redis_cli_words(arguments).ok_or_else(|| options.refuse(shell))?;
    let mut inner = shell.subshell()?;
    inner.variables.export(REDIS_TRIB_VARIABLE, "1");
    // redis-trib.rb cannot send a password.
    inner.variables.replace("REDISCLI_AUTH", None);
    inner.call(words, false).await
}

/// The call of redis-cli for these arguments of `redis-trib.rb`; `None` for another subcommand or option.
fn redis_cli_words(arguments: &[String]) -> Option<Vec<String>> {
    arguments.first().filter(|subcommand| SUBCOMMANDS.contains(&subcommand.as_str()))?;
    let renamed = arguments.iter().map(|word| match word.strip_prefix("--") {
        Some(option) => OPTIONS.contains(&option).then(|| format!("--cluster-{option}")),
        None => Some(word.clone()),
    });
    ["redis-cli", "--cluster"].into_iter().map(|word| Some(word.to_owned())).chain(renamed).collect()
}
