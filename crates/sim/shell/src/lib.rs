//! Shell scripts as people write them to create a cluster: a parser, and an interpreter that never leaves the process.
//!
//! **This crate is internal to `rcsim`.** Only the items that `rcsim` re-exports are stable.
//!
//! **The shell is frozen:** it gets corrections and refusals, and no new abilities.
//!
//! The interpreter runs no program of this machine and opens no file. Everything outside of the shell, such as
//! `redis-cli` and the time, comes through a [`Machine`]; files that a script writes are kept in memory.
//!
//! Whatever is not implemented is refused by name. Every command is an entry of a table with its options
//! (`command_table`), and a refusal is kept outside of the script's reach (`limits`).
//!
//! | Module | Contents |
//! |---|---|
//! | `syntax` | the tree of a script |
//! | `parser`, `simple_parser`, `word_parser` | reads a script |
//! | `interpreter`, `commands`, `calls`, `redirection`, `processes` | executes it |
//! | `expansion`, `braces`, `parameter`, `arithmetic`, `pattern` | expands words |
//! | `variables`, `files`, `limits` | the state of a script, and its bounds |
//! | `command_table`, `options`, `builtins`, `tools` | commands of the shell, and small programs such as `grep` |
//! | `machine` | the outside |

mod arithmetic;
mod braces;
mod builtins;
mod calls;
mod command_table;
mod commands;
mod expansion;
mod files;
mod interpreter;
mod limits;
mod machine;
mod options;
mod parameter;
mod parser;
mod pattern;
mod posix_regex;
mod processes;
mod redirection;
mod simple_parser;
pub mod syntax;
mod tools;
mod variables;
mod word_parser;

#[cfg(test)]
mod tests;

pub use calls::{OPEN_INPUT_VARIABLE, is_program_name};
pub use files::absolute;
pub use interpreter::Interpreter;
pub use machine::{Call, DETACHED, Dialect, Ending, Folder, Machine, RunningCall, STAYS, Signal, Writer};
pub use parser::{SyntaxError, parse};
pub use pattern::matches_file_name;
pub use tools::redis_trib::REDIS_TRIB_VARIABLE;

/// Whether a script may name this command. A call can still be refused when it is executed.
pub fn is_known(command: &str) -> bool {
    command_table::find(command).is_some() || command_table::REFUSED_WHEN_CALLED.contains(&command)
}

// The tests of the public interface share the binary of the unit tests.
#[cfg(test)]
extern crate self as rcsim_shell;
#[cfg(test)]
#[path = "../tests"]
mod suite {
    mod real_shells;
}
