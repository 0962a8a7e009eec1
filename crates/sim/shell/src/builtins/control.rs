//! Builtins that steer the shell: its flow, its options, its arguments and its folder.

use std::sync::Arc;

use crate::calls::Callee;
use crate::files::PathKind;
use crate::interpreter::{CommandOutcome, Flow, Interpreter};
use crate::machine::Dialect;
use crate::options::Options;

pub(crate) fn succeed(_: &mut Interpreter, _: &Options) -> CommandOutcome {
    Ok(0)
}

pub(crate) fn fail(_: &mut Interpreter, _: &Options) -> CommandOutcome {
    Ok(1)
}

/// The only operand of `exit`, `shift` and the like.
fn count(shell: &Interpreter, options: &Options) -> Result<Option<u32>, Flow> {
    match options.words()[..] {
        [] => Ok(None),
        [word] => word.parse().map(Some).map_err(|_| options.refuse(shell)),
        _ => Err(options.refuse(shell)),
    }
}

/// `exit` and `return`
pub(crate) fn exit(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let status = match options.words()[..] {
        ["-1"] if shell.is_bash() => 255,
        ["-1"] => return shell.fail_special("exit: Illegal number: -1", 2),
        _ => count(shell, options)?.map_or(shell.status, |number| (number % 256) as i32),
    };
    match options.command {
        "exit" => Err(Flow::Exit(status)),
        _ if shell.is_bash() && shell.frames.is_empty() && shell.sourced == 0 => {
            shell.fail_special("return: can only return from a function or sourced script", 2)
        }
        _ => Err(Flow::Return(status)),
    }
}

/// `break` and `continue`
pub(crate) fn leave_loop(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    match count(shell, options)?.unwrap_or(1) {
        0 => Err(options.refuse(shell)),
        _ if shell.loops == 0 => Ok(0),
        depth if options.command == "break" => Err(Flow::Break(depth.min(shell.loops))),
        depth => Err(Flow::Continue(depth.min(shell.loops))),
    }
}

pub(crate) fn shift(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let count = count(shell, options)?.unwrap_or(1) as usize;
    if count > shell.arguments.len() {
        return if shell.dialect == Dialect::Dash {
            shell.fail_special("shift: can't shift that many", 1)
        } else {
            Ok(1)
        };
    }
    shell.meter().spend(shell.arguments.len() / 16)?;
    Arc::make_mut(&mut shell.arguments).drain(..count);
    Ok(0)
}

pub(crate) fn set(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    if options.operands.is_empty() {
        return Err(options.refuse(shell));
    }
    let taken = shell.apply_settings(&options.operands)?;
    match &options.operands[taken..] {
        [] => (),
        [first, rest @ ..] if first == "--" => shell.set_arguments(rest.to_vec()),
        arguments => shell.set_arguments(arguments.to_vec()),
    }
    Ok(0)
}

pub(crate) fn shopt(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    if options.words() != ["nullglob"] || options.has('s') == options.has('u') {
        return Err(options.refuse(shell));
    }
    shell.settings.drops_unmatched_globs = options.has('s');
    Ok(0)
}

impl Interpreter {
    /// Applies the options at the beginning of the words of `set` or `sh`. Returns the number of these words.
    pub(crate) fn apply_settings(&mut self, words: &[String]) -> Result<usize, Flow> {
        let mut at = 0;
        while let Some(word) = words.get(at).filter(|word| word.starts_with(['-', '+']) && *word != "--") {
            at += 1;
            if word.len() == 1 || word.starts_with("--") {
                return Err(self.refuse(format_args!("the shell option {word}")));
            }
            for letter in word.chars().skip(1) {
                let name = if letter == 'o' {
                    words.get(at).cloned().unwrap_or_default()
                } else {
                    format!("-{letter}")
                };
                at = words.len().min(at + usize::from(letter == 'o'));
                *self.setting(&name)? = word.starts_with('-');
            }
        }
        Ok(at)
    }

    fn setting(&mut self, name: &str) -> Result<&mut bool, Flow> {
        Ok(match name {
            "-e" | "errexit" => &mut self.settings.ends_at_error,
            "-u" | "nounset" => &mut self.settings.ends_at_unset,
            "-a" | "allexport" => &mut self.settings.exports_all,
            "-f" | "noglob" => &mut self.settings.skips_globs,
            "-x" | "xtrace" => &mut self.settings.traces,
            "-m" | "monitor" if self.is_bash() => &mut self.settings.controls_jobs,
            "-E" | "errtrace" if self.is_bash() => &mut self.settings.inherits_error_trap,
            "pipefail" if self.dialect != Dialect::Dash => &mut self.settings.sees_pipe_errors,
            "pipefail" => {
                return Err(
                    self.refuse("\"set -o pipefail\" in dash, which only some versions of dash have,")
                );
            }
            _ if name.starts_with('-') => return Err(self.refuse(format_args!("the shell option {name}"))),
            _ => return Err(self.refuse(format_args!("the shell option -o {name}"))),
        })
    }

    /// Whether a path is one that `which` prints for a program.
    pub(crate) fn is_program_path(&self, path: &str) -> bool {
        path.contains("bin/") && matches!(self.find(path, false), Callee::Tool(_) | Callee::MachineProgram)
    }
}

/// `let`
pub(crate) fn calculate(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    options.operands.iter().try_fold(1, |_, text| shell.calculate_status(text))
}

pub(crate) async fn eval(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    shell.is_last = false;
    shell.evaluate(&options.operands.join(" ")).await
}

/// `.` and `source`
pub(crate) async fn source(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let Some((path, arguments)) = options.operands.split_first().filter(|(path, _)| !path.starts_with('-'))
    else {
        return Err(options.refuse(shell));
    };
    // dash looks for a name without a slash only in PATH.
    let text = match shell.find(path, false) {
        Callee::Script(found) => shell.read_file(&found)?,
        _ if shell.dialect == Dialect::Dash && !path.contains('/') => None,
        _ => shell.read_file(path)?,
    };
    let Some(text) = text else {
        return shell.fail_special(format_args!("{path}: No such file or directory"), 1);
    };
    let has_arguments = !arguments.is_empty() && shell.dialect != Dialect::Dash;
    let own_arguments =
        has_arguments.then(|| std::mem::replace(&mut shell.arguments, Arc::new(arguments.to_vec())));
    let own_source = shell.variables.save("BASH_SOURCE");
    if shell.dialect == Dialect::Bash {
        shell.set_variable("BASH_SOURCE", path.clone())?;
    }
    (shell.sourced, shell.is_last) = (shell.sourced + 1, false);
    let outcome = shell.evaluate(&text).await;
    shell.sourced -= 1;
    shell.variables.restore([own_source]);
    if let Some(arguments) = own_arguments {
        shell.arguments = arguments;
    }
    match outcome {
        Err(Flow::Return(status)) => Ok(status),
        other => other,
    }
}

/// Without a command only its redirections matter, and `simple` has kept those.
pub(crate) async fn exec(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    if options.operands.is_empty() {
        return Ok(0);
    }
    (shell.exit_trap, shell.is_last) = (None, shell.owns_process);
    if shell.owns_process {
        shell.change_process(|process| process.has_traps = false);
    }
    Err(Flow::Exit(shell.call_command(options.operands.clone(), false).await?))
}

pub(crate) async fn command(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    if options.has('v') {
        describe(shell, options)
    } else {
        shell.call_command(options.operands.clone(), true).await
    }
}

/// `command -v`, `which`, `type` and `hash`
pub(crate) fn describe(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let in_shell = options.command != "which";
    let mut status = 0;
    for name in &options.operands {
        let (path, kind) = match shell.find(name, in_shell) {
            _ if in_shell && shell.functions.contains_key(name) => (name.clone(), "a shell function"),
            Callee::Builtin(_) => (name.clone(), "a shell builtin"),
            Callee::Script(path) => (path, ""),
            Callee::MachineProgram | Callee::Tool(_) if name.contains('/') => (name.clone(), ""),
            Callee::MachineProgram => (format!("/usr/local/bin/{name}"), ""),
            Callee::Tool(_) => (format!("/usr/bin/{name}"), ""),
            Callee::Unknown => return Err(shell.refuse(format_args!("looking for the program \"{name}\""))),
            Callee::Missing => {
                status =
                    if shell.is_bash() || ["which", "hash"].contains(&options.command) { 1 } else { 127 };
                continue;
            }
        };
        match options.command {
            "hash" => (),
            "type" => shell.print(&format!("{name} is {}\n", if kind.is_empty() { &path } else { kind }))?,
            _ => shell.print(&format!("{path}\n"))?,
        }
    }
    Ok(status)
}

/// `cd`
pub(crate) fn change_folder(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let path = match options.words()[..] {
        [] => shell.variables.text("HOME"),
        ["-"] => shell.variables.text("OLDPWD"),
        [""] => Some("."),
        [path] => Some(path),
        _ => None,
    };
    let path = path.ok_or_else(|| options.refuse(shell))?.to_owned();
    if !shell.is_usable_folder(&path) && shell.known_kind(&path)? != PathKind::Folder {
        shell.complain(format_args!("cd: {path}: No such file or directory"));
        return Ok(if shell.is_bash() { 1 } else { 2 });
    }
    let folder = shell.absolute(&path);
    let before = std::mem::replace(&mut shell.folder, folder.clone());
    shell.variables.export("OLDPWD", &before);
    shell.variables.export("PWD", &folder);
    if options.words() == ["-"] { print_folder(shell, options) } else { Ok(0) }
}

/// `pwd`
pub(crate) fn print_folder(shell: &mut Interpreter, _: &Options) -> CommandOutcome {
    shell.print(&format!("{}\n", shell.folder)).map(|()| 0)
}
