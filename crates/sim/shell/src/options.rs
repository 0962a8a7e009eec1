//! The one parser for the options of builtins and small programs. An option that a command's table entry does not list is
//! refused, so none can be ignored by mistake.
//!
//! An entry lists its options, separated by blanks:
//!
//! | Item | Meaning |
//! |---|---|
//! | `q=quiet=silent` | a letter, and its long names |
//! | `n:=lines` | the same with a value |
//! | `_=no-cache` | a long name without a letter that changes nothing in a simulation |
//! | `!f:` | an option that BusyBox lacks |
//! | `+` | options end at the first operand |
//! | `#n` | `-5` means `-n 5`; after a plain `#` it is an operand |
//! | `*` | the command has no options: all words are operands |

use std::str::FromStr;

use crate::command_table::CommandEntry;
use crate::interpreter::{Flow, Interpreter};

/// The options of one command, at most.
pub(crate) const MOST_OPTIONS: usize = 200;

/// The words of a command, sorted into options and operands.
pub(crate) struct Options {
    pub(crate) command: &'static str,
    given: Vec<(char, String)>,
    pub(crate) operands: Vec<String>,
}

/// An option of a table entry.
struct KnownOption {
    letter: char,
    has_value: bool,
    long_names: &'static str,
}

impl KnownOption {
    /// The options of a table entry that this shell has.
    fn all(entry: &CommandEntry, shell: &Interpreter) -> impl Iterator<Item = KnownOption> {
        let items = entry.options.split(' ');
        let usable = items.filter(|item| !(item.starts_with('!') && shell.has_busybox()));
        let options =
            usable.map(|item| item.trim_start_matches('!')).filter(|item| !item.starts_with(['+', '#']));
        options.filter_map(|item| {
            let letter = item.chars().next()?;
            Some(KnownOption { letter, has_value: item[1..].starts_with(':'), long_names: item })
        })
    }

    fn with_long_name(name: &str, entry: &CommandEntry, shell: &Interpreter) -> Option<KnownOption> {
        let has_name = |option: &KnownOption| option.long_names.split('=').skip(1).any(|known| known == name);
        // BusyBox has long names only for some options, depending on its build.
        KnownOption::all(entry, shell).find(has_name).filter(|it| it.letter == '_' || !shell.has_busybox())
    }
}

impl Options {
    pub(crate) fn parse(
        entry: &CommandEntry,
        words: &[String],
        shell: &Interpreter,
    ) -> Result<Options, Flow> {
        let mut options = Options { command: entry.name, given: Vec::new(), operands: Vec::new() };
        if entry.options == "*" {
            options.operands = words.to_vec();
            return Ok(options);
        }
        let items = || entry.options.split(' ');
        let refuse = |option: &str| {
            let owner = if shell.has_busybox() { " in BusyBox" } else { "" };
            shell.refuse(format_args!("the option {option} of {}{owner}", entry.name))
        };
        let number_item = items().find_map(|item| item.strip_prefix('#'));
        let mut rest = words.iter();
        while let Some(word) = rest.next() {
            let is_number =
                word.starts_with('-') && word[1..].starts_with(|letter: char| letter.is_ascii_digit());
            let mut value_of = |attached: Option<&str>| {
                let value = attached.map(str::to_owned).or_else(|| rest.next().cloned());
                value.ok_or_else(|| refuse(&format!("{word} without a value")))
            };
            if word == "--" {
                break;
            } else if let Some(letter) = number_item.and_then(|item| item.chars().next())
                && is_number
            {
                options.given.push((letter, word[1..].to_owned()));
            } else if !word.starts_with('-') || word == "-" || is_number && number_item.is_some() {
                options.operands.push(word.clone());
                if items().any(|item| item == "+") {
                    break;
                }
            } else if let Some(long) = word.strip_prefix("--") {
                let (name, attached) =
                    long.split_once('=').map_or((long, None), |(name, value)| (name, Some(value)));
                let option = KnownOption::with_long_name(name, entry, shell)
                    .filter(|it| it.has_value || attached.is_none())
                    .ok_or_else(|| refuse(word))?;
                let value = if option.has_value { value_of(attached)? } else { String::new() };
                options.given.push((option.letter, value));
            } else {
                for (index, letter) in word.char_indices().skip(1) {
                    let option =
                        KnownOption::all(entry, shell).find(|it| it.letter == letter && letter != '_');
                    if option.ok_or_else(|| refuse(&format!("-{letter}")))?.has_value {
                        let attached = Some(&word[index + 1..]).filter(|it| !it.is_empty());
                        options.given.push((letter, value_of(attached)?));
                        break;
                    }
                    options.given.push((letter, String::new()));
                }
            }
        }
        if options.given.len() > MOST_OPTIONS {
            return Err(shell.meter().exceed(format_args!("{MOST_OPTIONS} options for one command")));
        }
        options.operands.extend(rest.cloned());
        Ok(options)
    }

    pub(crate) fn has(&self, letter: char) -> bool {
        self.value(letter).is_some()
    }

    /// The last value of an option.
    pub(crate) fn value(&self, letter: char) -> Option<&str> {
        self.values(letter).last()
    }

    pub(crate) fn values(&self, letter: char) -> impl Iterator<Item = &str> {
        self.given.iter().filter(move |(given, _)| *given == letter).map(|(_, value)| value.as_str())
    }

    /// The value of an option as a number; a refusal if it is none.
    pub(crate) fn number<T: FromStr>(&self, letter: char, shell: &Interpreter) -> Result<Option<T>, Flow> {
        let parsed = self.value(letter).map(|value| {
            value.parse().map_err(|_| {
                shell.refuse(format_args!("the value \"{value}\" of {} -{letter}", self.command))
            })
        });
        parsed.transpose()
    }

    /// The operands as string slices, for matching.
    pub(crate) fn words(&self) -> Vec<&str> {
        self.operands.iter().map(String::as_str).collect()
    }

    /// Refuses a call whose operands are not implemented.
    pub(crate) fn refuse(&self, shell: &Interpreter) -> Flow {
        let options = self
            .given
            .iter()
            .filter(|(letter, _)| *letter != '_')
            .map(|(letter, value)| format!("-{letter}{value}"));
        let words: Vec<String> =
            [self.command.to_owned()].into_iter().chain(options).chain(self.operands.clone()).collect();
        shell.refuse(format_args!("the command \"{}\"", words.join(" ")))
    }
}
