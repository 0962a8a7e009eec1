//! Programs that run another one.

use super::system::{nanoseconds, pause, print_variables};
use crate::builtins::jobs::signal_number;
use crate::interpreter::{CommandOutcome, Interpreter, locked};
use crate::machine::{Dialect, Signal};
use crate::options::{MOST_OPTIONS, Options};
use crate::redirection::Stream;

/// `nohup`, `sudo` and the like. Users, sessions and priorities are not modelled.
pub(crate) async fn run_plainly(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    if options.operands.is_empty() {
        return Err(options.refuse(shell));
    }
    // In bash `time` is a keyword, and so takes functions and builtins.
    let in_shell = options.command == "time" && shell.is_bash();
    shell.call(options.operands.clone(), in_shell).await
}

/// `gosu` and `su-exec`
pub(crate) async fn run_as_user(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    match options.operands.get(1..) {
        Some(words @ [_, ..]) => shell.call(words.to_vec(), false).await,
        _ => Err(options.refuse(shell)),
    }
}

pub(crate) async fn env(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let mut inner = shell.subshell()?;
    inner.is_last = shell.is_last;
    options.values('u').for_each(|name| _ = inner.variables.replace(name, None));
    let assignments: Vec<_> = options.operands.iter().map_while(|word| word.split_once('=')).collect();
    assignments.iter().for_each(|(name, value)| inner.variables.export(name, value));
    match &options.operands[assignments.len()..] {
        [] if assignments.is_empty() => print_variables(&mut inner, options),
        [] => inner.call(vec!["printenv".to_owned()], false).await,
        words => inner.call(words.to_vec(), false).await,
    }
}

/// `sh -c text`, `sh file`, and `sh` with the script on its input.
pub(crate) async fn shell(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let dialect = match options.command {
        "bash" => Dialect::Bash,
        "dash" => Dialect::Dash,
        "ash" => Dialect::Ash,
        _ => shell.sh,
    };
    // `-c` is not an option of `set`, and `-l` only reads profiles.
    let mut words = options.operands.clone();
    let mut is_text = false;
    let mut at = 0;
    if words.iter().take_while(|word| word.starts_with('-')).count() > MOST_OPTIONS {
        return Err(options.refuse(shell));
    }
    while let Some(word) =
        words.get_mut(at).filter(|word| word.starts_with('-') && word.len() > 1 && !word.starts_with("--"))
    {
        is_text |= word.contains('c');
        word.retain(|letter| !"cl".contains(letter));
        match word.as_str() {
            "-" => _ = words.remove(at),
            kept => at += 1 + kept.matches('o').count(),
        }
    }
    let mut inner = shell.child_shell(dialect, options.command)?;
    let taken = inner.apply_settings(&words)?;
    let mut rest = words.into_iter().skip(taken).skip_while(|word| word == "--");
    let text = match (rest.next(), is_text) {
        (Some(text), true) => {
            inner.name = rest.next().unwrap_or_else(|| options.command.to_owned());
            inner.unset_status = 127;
            text
        }
        (Some(path), false) => {
            let Some(text) = shell.read_file(&path)? else {
                shell.report_missing_file(options.command, &path);
                return Ok(if inner.is_bash() { 127 } else { 2 });
            };
            // The `sh` of an unknown system may be bash, if the file asks for it.
            if dialect == Dialect::Generic && Dialect::of_first_line(&text) == Some(Dialect::Bash) {
                inner.dialect = Dialect::Bash;
            }
            inner.name = path;
            inner.set_own_variables();
            text
        }
        (None, true) => return Err(options.refuse(shell)),
        (None, false) => shell.take_input(),
    };
    inner.set_arguments(rest.collect());
    let outcome = inner.evaluate(&text).await;
    Ok(inner.finish(outcome).await)
}

/// The command and a timer run as two jobs; the first one to end ends the other.
pub(crate) async fn timeout(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let number =
        options.value('s').map_or(Some(15), signal_number).filter(|number| [2, 9, 15].contains(number));
    let span_ns = if options.operands.len() > 1 {
        options.operands.first().and_then(|text| nanoseconds(text))
    } else {
        None
    };
    let (number, span_ns) = number.zip(span_ns).ok_or_else(|| options.refuse(shell))?;
    let words = options.operands[1..].to_vec();
    if span_ns == 0 {
        return shell.call(words, false).await;
    }
    let job = shell.spawn(|mut job| {
        Box::pin(async move {
            let outcome = job.call(words, false).await;
            job.finish(outcome).await
        })
    })?;
    shell.give_way().await;
    if !locked(&shell.shared.processes).living.contains_key(&job) {
        return Ok(shell.wait_for(job).await);
    }
    let timer = shell.spawn(|mut timer| {
        Box::pin(async move {
            timer.streams.clear();
            pause(&mut timer, span_ns, "timeout").await.unwrap_or(0)
        })
    })?;
    shell.until(|it| [job, timer].iter().any(|id| !it.living.contains_key(id)).then_some(())).await;
    if !locked(&shell.shared.processes).living.contains_key(&job) {
        shell.terminate(timer, Signal::Kill, 0).await;
        return Ok(shell.wait_for(job).await);
    }
    let mut doomed = vec![job];
    while let Some(id) = doomed.pop() {
        doomed.extend(locked(&shell.shared.processes).children(id));
        shell.terminate(id, if number == 9 { Signal::Kill } else { Signal::Terminate }, 128 + number).await;
    }
    Ok(if number == 9 || shell.has_busybox() { 128 + number } else { 124 })
}

pub(crate) async fn xargs(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let input = shell.take_input();
    let most = options.number::<usize>('n', shell)?;
    if input.contains(['\'', '"', '\\']) {
        return Err(shell.refuse("xargs with quotes or backslashes in its input"));
    } else if most == Some(0) || most.is_some() && options.has('I') || options.value('I') == Some("") {
        return Err(options.refuse(shell));
    }
    let command = if options.operands.is_empty() { vec!["echo"] } else { options.words() };
    let items: Vec<&str> = match options.value('I') {
        Some(_) => input.split('\n').map(|line| line.trim_start_matches([' ', '\t'])).collect(),
        None => {
            input.split(|it| matches!(it, ' ' | '\t' | '\n') || it == '\r' && shell.has_busybox()).collect()
        }
    };
    let items: Vec<&str> = items.into_iter().filter(|item| !item.is_empty()).collect();
    let mut batches: Vec<&[&str]> =
        items.chunks(if options.has('I') { 1 } else { most.unwrap_or(usize::MAX) }).collect();
    if batches.is_empty() && !options.has('r') && !options.has('I') {
        batches.push(&[]);
    }
    let mut inner = shell.subshell()?;
    inner.streams.insert(0, Stream::Null);
    let mut status = 0;
    for batch in batches {
        shell.step().await?;
        let size = command.iter().map(|word| {
            word.len().saturating_mul(
                options.value('I').map_or(1, |mark| 1 + usize::from(word.contains(mark)) * batch[0].len()),
            )
        });
        shell.meter().spend(size.fold(0, usize::saturating_add) / 8)?;
        let words = match options.value('I') {
            Some(mark) => command.iter().map(|word| word.replace(mark, batch[0])).collect(),
            None => command.iter().chain(batch).map(|word| (*word).to_owned()).collect(),
        };
        match inner.call(words, false).await? {
            0 => (),
            127 => return Ok(127),
            255 => return Ok(124),
            _ => status = 123,
        }
    }
    Ok(status)
}
