//! Programs that print, select and count whole lines.

use std::future::pending;

use super::lines_of;
use crate::builtins::printing::{Conversion, pad_number};
use crate::interpreter::{CommandOutcome, Flow, Interpreter};
use crate::options::Options;

/// The lines that `yes` prints. The real one ends when its reader does.
const YES_LINES: usize = 1_000;
/// The exit status after SIGPIPE.
const BROKEN_PIPE: i32 = 141;

pub(crate) fn cat(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let (texts, is_missing) = shell.inputs("cat", &options.operands)?;
    texts.iter().try_for_each(|text| shell.print(text))?;
    Ok(i32::from(is_missing))
}

/// The text of the only file, or the standard input; `None` if the file is missing.
pub(super) fn only_input(shell: &Interpreter, options: &Options) -> Result<Option<String>, Flow> {
    if options.operands.len() > 1 {
        return Err(shell.refuse(format_args!("{} with several files", options.command)));
    }
    let (mut texts, is_missing) = shell.inputs(options.command, &options.operands)?;
    Ok(if is_missing { None } else { texts.pop() })
}

/// Prints the beginning or the end of a text. A `sign` before the count makes it count from the other side.
fn print_part(shell: &Interpreter, options: &Options, sign: char) -> CommandOutcome {
    let count = options.value('c').or(options.value('n')).unwrap_or("10");
    let digits = count.strip_prefix([sign, '-']).unwrap_or(count);
    let number = match digits.parse::<usize>() {
        Ok(number) if !digits.starts_with('+') => number,
        _ => return Err(options.refuse(shell)),
    };
    let Some(text) = only_input(shell, options)? else { return Ok(1) };
    let lines = || text.split_inclusive('\n');
    let total = if options.has('c') { text.len() } else { lines().count() };
    let before = match (sign, count.starts_with(sign)) {
        ('-', false) => number,
        ('+', true) => number.saturating_sub(1),
        _ => total.saturating_sub(number),
    };
    let place = if options.has('c') { before.min(total) } else { lines().take(before).map(str::len).sum() };
    let (beginning, end) =
        text.split_at_checked(place).ok_or_else(|| shell.refuse("text that is not UTF-8"))?;
    shell.print(if sign == '-' { beginning } else { end }).map(|()| 0)
}

pub(crate) fn head(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    print_part(shell, options, '-')
}

/// `tail -f` keeps a container alive. It prints nothing: the files that scripts follow are the logs of servers.
pub(crate) async fn tail(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    match options.has('f') || options.has('F') {
        // Without a file it follows its input, which in a container never ends unless it is a pipe.
        true if options.operands.is_empty() && !shell.take_input().is_empty() => Err(options.refuse(shell)),
        true if options.words() == ["/dev/null"] => pending().await,
        true => shell.rest("tail -f").await,
        false => print_part(shell, options, '+'),
    }
}

pub(crate) fn tee(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let text = shell.take_input();
    let mut status = 0;
    shell.print(&text)?;
    for path in &options.operands {
        match shell.open_output(path, !options.has('a'))? {
            Ok(stream) => stream.write(&text, &shell.shared)?,
            Err(message) => {
                shell.print_error(&format!("tee: {message}\n"));
                status = 1;
            }
        }
    }
    Ok(status)
}

pub(crate) fn uniq(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let Some(text) = only_input(shell, options)? else { return Ok(1) };
    for run in lines_of(&text).collect::<Vec<_>>().chunk_by(|first, second| first == second) {
        if !options.has(if run.len() == 1 { 'd' } else { 'u' }) {
            let count = if options.has('c') { format!("{:7} ", run.len()) } else { String::new() };
            shell.print_line(&(count + run[0]))?;
        }
    }
    Ok(0)
}

/// `wc` with one count. The columns of several counts differ between GNU and BusyBox.
pub(crate) fn count(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let [kind] = "lwc".chars().filter(|letter| options.has(*letter)).collect::<Vec<_>>()[..] else {
        return Err(shell.refuse("wc without exactly one of -l, -w and -c"));
    };
    let Some(text) = only_input(shell, options)? else { return Ok(1) };
    let count = match kind {
        'l' => text.matches('\n').count(),
        'w' => text.split_ascii_whitespace().count(),
        _ => text.len(),
    };
    let name = options.operands.first().map(|name| format!(" {name}")).unwrap_or_default();
    shell.print_line(&format!("{count}{name}")).map(|()| 0)
}

pub(crate) fn yes(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    if !shell.is_captured() {
        return Err(shell.refuse("yes without a reader"));
    }
    let line = if options.operands.is_empty() { "y\n".to_owned() } else { options.operands.join(" ") + "\n" };
    shell.meter().fit(line.len().saturating_mul(YES_LINES))?;
    shell.print(&line.repeat(YES_LINES)).map(|()| BROKEN_PIPE)
}

pub(crate) fn seq(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let words = options.words();
    // BusyBox reads a negative first number as an option.
    let is_option = shell.has_busybox() && words.first().is_some_and(|word| word.starts_with('-'));
    let is_whole = |word: &&str| if is_option { None } else { word.parse::<i64>().ok() };
    let (first, step, last) = match words.iter().map(is_whole).collect::<Option<Vec<_>>>().as_deref() {
        Some(&[last]) => (1, 1, last),
        Some(&[first, last]) => (first, 1, last),
        Some(&[first, step, last]) if step != 0 => (first, step, last),
        _ => return Err(options.refuse(shell)),
    };
    let format = match options.value('f').map(|format| format.split_once('%')) {
        Some(Some((before, mut after))) if !options.has('w') => {
            Some((before, Conversion::take(&mut after, shell)?, after))
        }
        Some(_) => return Err(options.refuse(shell)),
        None => None,
    };
    let first_width = if words.len() > 1 { words[0].len() } else { 1 };
    let width = if options.has('w') { first_width.max(words[words.len() - 1].len()) } else { 0 };
    let mut text = String::new();
    let mut next = Some(first);
    while let Some(value) = next.filter(|value| if step > 0 { *value <= last } else { *value >= last }) {
        text += if value == first { "" } else { options.value('s').unwrap_or("\n") };
        text += &match &format {
            Some((before, conversion, after)) => {
                let is_usable = "gf".contains(conversion.letter) && !after.contains('%');
                let number = if is_usable { conversion.number(value) } else { None };
                format!("{before}{}{after}", number.ok_or_else(|| options.refuse(shell))?)
            }
            None => pad_number(&value.to_string(), width),
        };
        shell.meter().spend(16)?;
        shell.meter().fit(text.len())?;
        next = value.checked_add(step);
    }
    if text.is_empty() { Ok(0) } else { shell.print_line(&text).map(|()| 0) }
}
