//! Builtins that declare and remove variables.

use std::sync::Arc;

use crate::calls::exported_function;
use crate::interpreter::{CommandOutcome, Interpreter};
use crate::machine::Dialect;
use crate::options::Options;
use crate::variables::is_name;

/// `export`, `readonly`, `local`, `declare` and `typeset`
pub(crate) fn declare(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let command = options.command;
    let has_options = "arxf".chars().any(|letter| options.has(letter));
    if options.operands.is_empty() || has_options && !shell.is_bash() || options.operands[0].starts_with('+')
    {
        return Err(options.refuse(shell));
    }
    if options.has('f') {
        options.operands.iter().for_each(|name| shell.variables.export(&exported_function(name), "() { … }"));
        return Ok(0);
    }
    if command == "local" && shell.frames.is_empty() {
        return shell.fail_special("local: can only be used in a function", 1);
    }
    let is_local = !["export", "readonly"].contains(&command) && !options.has('g');
    let mut status = 0;
    for word in &options.operands {
        let (name, value) = word.split_once('=').map_or((&**word, None), |(name, value)| (name, Some(value)));
        let appends = shell.is_bash() && value.is_some() && name.ends_with('+');
        let name = &name[..name.len() - usize::from(appends)];
        let is_readonly = shell.variables.get(name).is_some_and(|variable| variable.is_readonly);
        if !is_name(name) || is_readonly && (value.is_some() || is_local) {
            let cause = if is_readonly { "is read only" } else { "bad variable name" };
            status = shell.fail_special(format_args!("{command}: {name}: {cause}"), 1)?;
            continue;
        }
        if let Some(frame) = shell.frames.last_mut().filter(|frame| is_local && !frame.contains_key(name)) {
            frame.insert(name.to_owned(), shell.variables.save(name));
            // In dash a local variable begins with the value of the one that it hides.
            if shell.dialect != Dialect::Dash {
                shell.change_variable(name, |variable| {
                    variable.clear();
                    variable.is_array = false;
                })?;
            }
        }
        if let Some(value) = value {
            let before = if appends { shell.variables.text(name).unwrap_or_default() } else { "" };
            shell.set_variable(name, format!("{before}{value}"))?;
        }
        let is_frozen = shell.variables.get(name).is_some_and(|variable| variable.is_readonly);
        if !is_frozen {
            // The variable may be new, and so counts towards the limit.
            shell.change_variable(name, |variable| variable.is_array |= options.has('a'))?;
        }
        shell.variables.change(name, |variable| {
            variable.is_exported |= command == "export" || options.has('x');
            variable.is_readonly |= command == "readonly" || options.has('r');
        });
    }
    Ok(status)
}

pub(crate) fn unset(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let mut status = 0;
    for word in &options.operands {
        let element =
            if shell.is_bash() { word.strip_suffix(']').and_then(|it| it.split_once('[')) } else { None };
        let may_be_function = shell.is_bash() && !options.has('v') && shell.variables.get(word).is_none();
        if options.has('f') || may_be_function && shell.functions.contains_key(word) {
            Arc::make_mut(&mut shell.functions).remove(word);
        } else if let Some((name, index)) = element {
            let index = shell.calculate_text(index)?;
            let place = shell.array_place(name, index)?;
            shell.change_variable(name, |variable| variable.remove(place))?;
        } else if !is_name(word) {
            return Err(options.refuse(shell));
        } else if shell.variables.get(word).is_some_and(|variable| variable.is_readonly) {
            status = shell.fail_special(format_args!("unset: {word}: is read only"), 1)?;
        } else {
            shell.variables.replace(word, None);
        }
    }
    Ok(status)
}
