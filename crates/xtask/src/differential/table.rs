//! Compares the command tables: COMMAND INFO of every command and subcommand that either side lists.

use std::collections::BTreeSet;

use rcsim_protocol::{Command, Reply};

use super::CommandSides;
use super::nature::without_notes;

/// The index of the subcommands in a reply of COMMAND INFO. They come in hash table order, and are compared one by one.
const SUBCOMMANDS: usize = 9;

/// Returns the number of compared commands, and a line for each that differs. Commands of modules are left out.
pub(super) fn compare(sides: &mut CommandSides) -> Result<(usize, Vec<String>), String> {
    let [ours, theirs] = sides.ask_both(&Command::new(["COMMAND", "LIST"]))?;
    let names: BTreeSet<String> = elements(ours).chain(elements(theirs)).map(|it| it.to_string()).collect();
    let mut compared = 0;
    let mut differences = Vec::new();
    for name in names {
        let [ours, theirs] = sides.ask_both(&Command::new(["COMMAND", "INFO", &name]))?.map(|reply| {
            elements(without_notes(&reply)).flat_map(elements).take(SUBCOMMANDS).collect::<Vec<Reply>>()
        });
        if theirs.get(2).is_some_and(|flags| elements(flags.clone()).any(|flag| flag.to_string() == "module"))
        {
            continue;
        }
        compared += 1;
        if ours != theirs {
            let [ours, theirs] = super::around_difference(&Reply::Array(ours), &Reply::Array(theirs));
            differences.push(format!("{name}\nthe node:   {ours}\nthe server: {theirs}"));
        }
    }
    Ok((compared, differences))
}

fn elements(reply: Reply) -> impl Iterator<Item = Reply> {
    match reply {
        Reply::Array(items) => items.into_iter(),
        _ => Vec::new().into_iter(),
    }
}
