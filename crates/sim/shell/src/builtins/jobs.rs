//! Commands that wait for processes and send them signals, and `trap`.

use std::sync::Arc;

use crate::interpreter::{CommandOutcome, Flow, Interpreter, locked};
use crate::machine::{Dialect, Signal};
use crate::options::Options;
use crate::posix_regex::{PosixRegex, RegexSyntax};
use crate::processes::MAIN_PROCESS;

const SIGNALS: [(&str, i32); 9] = [
    ("HUP", 1),
    ("INT", 2),
    ("QUIT", 3),
    ("ABRT", 6),
    ("KILL", 9),
    ("USR1", 10),
    ("USR2", 12),
    ("PIPE", 13),
    ("TERM", 15),
];

/// The number of a signal such as `TERM`, `SIGTERM` or `15`.
pub(crate) fn signal_number(name: &str) -> Option<i32> {
    let name = name.to_ascii_uppercase();
    let name = name.strip_prefix("SIG").unwrap_or(&name);
    SIGNALS
        .iter()
        .find(|(known, number)| *known == name || number.to_string() == name)
        .map(|(_, number)| *number)
}

/// No signal comes from outside of a script, and `kill` refuses a shell with traps, so only `EXIT` and `ERR` ever run.
pub(crate) fn trap(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let (action, events) = match options.operands.as_slice() {
        [] => return Err(options.refuse(shell)),
        [_] => (None, &options.operands[..]),
        [action, events @ ..] => (Some(Arc::<str>::from(action.as_str())).filter(|it| &**it != "-"), events),
    };
    let mut status = 0;
    for event in events {
        let name = event.to_ascii_uppercase();
        match name.as_str() {
            _ if shell.dialect == Dialect::Dash && (name.starts_with("SIG") || name == "ERR") => {
                shell.complain(format_args!("trap: {event}: bad trap"));
                status = 1;
                break;
            }
            "EXIT" | "0" => shell.exit_trap.clone_from(&action),
            "ERR" if shell.is_bash() => shell.error_trap.clone_from(&action),
            _ if signal_number(event).is_some() => (),
            _ => return Err(shell.refuse(format_args!("a trap for {event}"))),
        }
    }
    shell.change_process(|process| process.has_traps = true);
    Ok(status)
}

/// The process that an operand such as `123` or `%1` names.
fn process_id(shell: &Interpreter, word: &str, options: &Options) -> Result<u32, Flow> {
    let id = match word.strip_prefix('%') {
        Some("%" | "+" | "") => shell.last_job,
        // Job numbers are used again, so they are certain only while all jobs run.
        Some(number)
            if shell.jobs.iter().all(|id| locked(&shell.shared.processes).living.contains_key(id)) =>
        {
            number
                .parse::<usize>()
                .ok()
                .and_then(|number| shell.jobs.iter().nth(number.checked_sub(1)?).copied())
        }
        Some(_) => None,
        None => word.parse().ok(),
    };
    id.ok_or_else(|| options.refuse(shell))
}

pub(crate) async fn wait(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    shell.refresh_servers().await;
    if options.has('n') {
        if !shell.is_bash() || !options.operands.is_empty() {
            return Err(options.refuse(shell));
        }
        if shell.jobs.is_empty() {
            return Ok(127);
        }
        let id = shell.until(|it| shell.jobs.iter().find(|id| !it.living.contains_key(id)).copied()).await;
        Arc::make_mut(&mut shell.jobs).remove(&id);
        return Ok(shell.wait_for(id).await);
    }
    if options.operands.is_empty() {
        for id in std::mem::take(&mut shell.jobs).iter() {
            shell.wait_for(*id).await;
        }
    }
    let mut status = 0;
    for word in &options.operands {
        let id = process_id(shell, word, options)?;
        status = if shell.jobs.contains(&id) { shell.wait_for(id).await } else { 127 };
    }
    Ok(status)
}

/// `fg`
pub(crate) async fn foreground(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    if !shell.settings.controls_jobs {
        shell.complain("fg: no job control");
        return Ok(if shell.is_bash() { 1 } else { 2 });
    }
    let id = process_id(shell, options.operands.first().map_or("%%", String::as_str), options)?;
    Ok(shell.wait_for(id).await)
}

pub(crate) fn disown(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let id = process_id(shell, options.operands.first().map_or("%%", String::as_str), options)?;
    Ok(i32::from(!Arc::make_mut(&mut shell.jobs).remove(&id)))
}

pub(crate) async fn kill(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let words = options.words();
    let (signal, targets) = match words[..] {
        ["-s", name, ref rest @ ..] => (name, rest),
        [option, ref rest @ ..] if option.starts_with('-') => (&option[1..], rest),
        _ => ("TERM", &words[..]),
    };
    let number = if signal == "0" { Some(0) } else { signal_number(signal) };
    if targets.is_empty() {
        return Err(options.refuse(shell));
    }
    let number = number.ok_or_else(|| options.refuse(shell))?;
    if shell.dialect == Dialect::Dash && signal.starts_with("SIG") {
        shell.complain("kill: Illegal option -S");
        return Ok(2);
    }
    shell.refresh_servers().await;
    let mut status = 0;
    for word in targets {
        let id = process_id(shell, word.trim(), options)?;
        if !shell.send_signal(id, number).await? {
            shell.complain(format_args!("kill: ({word}) - No such process"));
            status = 1;
        }
    }
    Ok(status)
}

/// `pkill`, `killall`, `pgrep` and `pidof`, for servers.
pub(crate) async fn signal_by_name(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let words = options.words();
    let [name] = words[..] else { return Err(options.refuse(shell)) };
    let number = options.value('s').map_or(Some(15), signal_number);
    // A server changes its title, so a pattern for its arguments may not match, and `-f` may match the script's own shell.
    let is_certain = ["redis", "valkey"].iter().any(|it| name.starts_with(it))
        && !name.contains([' ', '*'])
        && !name.ends_with("cli");
    if !is_certain {
        return Err(options.refuse(shell));
    }
    let number = number.ok_or_else(|| options.refuse(shell))?;
    let is_exact = options.has('x') || ["killall", "pidof"].contains(&options.command);
    let regex = PosixRegex::new(
        &if is_exact { format!("^({name})$") } else { name.to_owned() },
        RegexSyntax::Extended,
        shell,
    )?;
    shell.refresh_servers().await;
    let living = locked(&shell.shared.processes).living.clone();
    let mut found = Vec::new();
    for (id, process) in living {
        let Some(program) = process.server.as_ref().and_then(|words| words[0].rsplit('/').next()) else {
            continue;
        };
        if regex.is_match(program, shell)? {
            found.push(id);
        }
    }
    for (index, id) in found.iter().enumerate() {
        match options.command {
            "pidof" if index + 1 < found.len() => shell.print(&format!("{id} "))?,
            "pgrep" | "pidof" => shell.print(&format!("{id}\n"))?,
            _ => _ = shell.send_signal(*id, number).await?,
        }
    }
    Ok(i32::from(found.is_empty()))
}

impl Interpreter {
    /// Sends a signal; 0 only looks for the process. Returns whether it exists.
    async fn send_signal(&self, id: u32, number: i32) -> Result<bool, Flow> {
        let (process, target, has_servers) = {
            let processes = locked(&self.shared.processes);
            let process = processes.living.get(&id).cloned();
            let server =
                process.as_ref().and_then(|it| it.replaced_by).filter(|it| processes.living.contains_key(it));
            let has_servers = processes.living.values().any(|it| it.parent == id && it.server.is_some());
            (process, server.unwrap_or(id), has_servers && server.is_none())
        };
        if number == 0 {
            return Ok(process.is_some() || id == self.shell_id);
        }
        if [0, MAIN_PROCESS, self.shell_id, self.process].contains(&target) {
            return Err(self.refuse("a signal to the script's own shell"));
        }
        let Some(process) = process else { return Ok(false) };
        let is_server = process.server.is_some() || target != id;
        if has_servers || process.has_traps && number != 9 {
            return Err(
                self.refuse("a signal to a subshell that has traps or runs a server without \"exec\"")
            );
        }
        let signal = match number {
            9 => Signal::Kill,
            15 => Signal::Terminate,
            2 if is_server => Signal::Terminate,
            _ => return Err(self.refuse(format_args!("sending signal {number}"))),
        };
        self.terminate(target, signal, 128 + number).await;
        self.give_way().await;
        Ok(true)
    }
}
