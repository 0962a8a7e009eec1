//! Programs about time, the environment and the container, and `expr`.

use rcsim_protocol::{Gather, calendar};

use crate::interpreter::{CommandOutcome, Interpreter, locked};
use crate::options::Options;
use crate::variables::is_name;

/// The date at which every machine starts: Thursday, 1 January 2026, in seconds since 1970.
const START_S: u64 = 1_767_225_600;
const DAY_S: u64 = 86_400;
/// A sleep of this length outlasts every run, and only keeps its container alive.
const FOREVER_NS: u64 = 365 * DAY_S * 1_000_000_000;

/// A number of seconds, or one with a unit, with at most nine places after the point.
pub(super) fn nanoseconds(text: &str) -> Option<u64> {
    let (number, factor) = match text.char_indices().next_back()? {
        _ if ["infinity", "inf"].contains(&text) => return Some(u64::MAX),
        (end, 's') => (&text[..end], 1),
        (end, 'm') => (&text[..end], 60),
        (end, 'h') => (&text[..end], 3_600),
        (end, 'd') => (&text[..end], DAY_S),
        _ => (text, 1),
    };
    let (whole, part) = number.split_once('.').unwrap_or((number, ""));
    let is_number = |text: &str| text.bytes().all(|byte| byte.is_ascii_digit());
    if !is_number(whole) || !is_number(part) || whole.len() + part.len() == 0 {
        return None;
    }
    let whole: u64 = if whole.is_empty() { 0 } else { whole.parse().unwrap_or(u64::MAX) };
    let part: u64 = format!("{part:0<9}").get(..9)?.parse().ok()?;
    Some(whole.saturating_mul(1_000_000_000).saturating_add(part).saturating_mul(factor))
}

/// Sleeps; `command` is named if the sleep never ends and a pipe waits for it.
pub(super) async fn pause(shell: &mut Interpreter, span_ns: u64, command: &str) -> CommandOutcome {
    if span_ns >= FOREVER_NS {
        return shell.rest(command).await;
    }
    shell.sleep(span_ns).await;
    Ok(0)
}

pub(crate) async fn sleep(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let span_ns =
        options.operands.iter().try_fold(0_u64, |sum, text| Some(sum.saturating_add(nanoseconds(text)?)));
    let span_ns = if options.operands.is_empty() { None } else { span_ns };
    match span_ns {
        Some(span_ns) => pause(shell, span_ns, "sleep").await,
        None if options.operands.iter().any(|text| {
            nanoseconds(text).is_none()
                && text.contains(|it: char| it.is_ascii_digit())
                && !text.ends_with('\r')
        }) =>
        {
            Err(options.refuse(shell))
        }
        None => {
            shell.print_error(&format!(
                "sleep: invalid time interval '{}'\n",
                options.operands.join(" ").replace('\r', "\\r")
            ));
            Ok(1)
        }
    }
}

pub(crate) async fn date(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let format = match options.words()[..] {
        [] => "%a %b %e %T %Z %Y",
        [format] if format.starts_with('+') => &format[1..],
        _ => return Err(options.refuse(shell)),
    };
    let now_ms = shell.now_ms().await;
    let seconds = now_ms / 1_000;
    let (year, month, day) = calendar::date(((START_S + seconds) / DAY_S) as i64);
    let hour = seconds / 3_600 % 24;
    let minute = seconds / 60 % 60;
    let second = seconds % 60;
    let mut text = String::new();
    let mut letters = format.chars();
    while let Some(letter) = letters.next() {
        text += &match (letter, if letter == '%' { letters.next() } else { None }) {
            (_, None | Some('%')) => letter.to_string(),
            (_, Some('s')) => (START_S + seconds).to_string(),
            (_, Some('Y')) => year.to_string(),
            (_, Some('m')) => format!("{month:02}"),
            (_, Some('d')) => format!("{day:02}"),
            (_, Some('e')) => format!("{day:2}"),
            (_, Some('H')) => format!("{hour:02}"),
            (_, Some('M')) => format!("{minute:02}"),
            (_, Some('S')) => format!("{second:02}"),
            (_, Some('F')) => format!("{year}-{month:02}-{day:02}"),
            (_, Some('T')) => format!("{hour:02}:{minute:02}:{second:02}"),
            (_, Some('a')) => "ThuFriSatSunMonTueWed"[(seconds / DAY_S % 7 * 3) as usize..][..3].to_owned(),
            (_, Some('b')) => {
                "JanFebMarAprMayJunJulAugSepOctNovDec"[(month as usize - 1) * 3..][..3].to_owned()
            }
            (_, Some('Z')) => "UTC".to_owned(),
            (_, Some('z')) => "+0000".to_owned(),
            (_, Some('N')) if !shell.has_busybox() => format!("{:03}000000", now_ms % 1_000),
            (_, Some('3')) if !shell.has_busybox() && letters.next() == Some('N') => {
                format!("{:03}", now_ms % 1_000)
            }
            (_, Some(other)) => return Err(shell.refuse(format_args!("the conversion %{other} of date"))),
        };
    }
    shell.print_line(&text).map(|()| 0)
}

/// `whoami`, `id` and `uname`. Scripts run as root.
pub(crate) fn identify(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let text = match options.command {
        _ if !options.operands.is_empty() => return Err(options.refuse(shell)),
        "uname" => "Linux",
        "id" if !options.has('u') && !options.has('g') => "uid=0(root) gid=0(root) groups=0(root)",
        "id" if !options.has('n') => "0",
        _ => "root",
    };
    shell.print_line(text).map(|()| 0)
}

/// `apt-get`, `apk` and `yum` succeed at once; afterwards the image may have any program.
pub(crate) fn install_packages(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    match options.operands.first().map(String::as_str) {
        Some("install" | "add") => locked(&shell.shared.processes).has_installed = true,
        Some("update" | "upgrade" | "dist-upgrade" | "clean" | "autoclean" | "autoremove") => (),
        _ => return Err(options.refuse(shell)),
    }
    Ok(0)
}

/// `ulimit` and `umask` with a value. Open files and permissions are not modelled.
pub(crate) fn set_limit(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    match options.words()[..] {
        [value] if value == "unlimited" || value.parse::<u64>().is_ok() => Ok(0),
        _ => Err(options.refuse(shell)),
    }
}

/// `sysctl` with values. Settings of the kernel are not modelled.
pub(crate) fn sysctl(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let is_setting = !options.operands.is_empty() && options.operands.iter().all(|word| word.contains('='));
    if is_setting { Ok(0) } else { Err(options.refuse(shell)) }
}

/// `printenv`
pub(crate) fn print_variables(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let environment = shell.variables.environment();
    if options.operands.is_empty() {
        environment.iter().try_for_each(|(name, value)| shell.print_line(&format!("{name}={value}")))?;
    }
    options
        .operands
        .iter()
        .filter_map(|name| environment.get(name))
        .try_for_each(|value| shell.print_line(value))?;
    Ok(i32::from(!options.operands.iter().all(|name| environment.contains_key(name))))
}

/// The name of the `$NAME` or `${NAME}` after a `$`, and its length.
fn referenced_name(text: &str) -> Option<(&str, usize)> {
    let inside = text.strip_prefix('{').unwrap_or(text);
    let name =
        &inside[..inside.find(|it: char| !it.is_ascii_alphanumeric() && it != '_').unwrap_or(inside.len())];
    let is_braced = inside.len() < text.len();
    (is_name(name) && (!is_braced || inside[name.len()..].starts_with('}')))
        .then_some((name, name.len() + 2 * usize::from(is_braced)))
}

/// `envsubst`; an operand names the only variables that are replaced.
pub(crate) fn substitute_variables(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let chosen: Option<std::collections::BTreeSet<&str>> = match &options.operands[..] {
        [] => None,
        [names] => Some(names.split('$').skip(1).filter_map(referenced_name).map(|(name, _)| name).gather()),
        _ => return Err(options.refuse(shell)),
    };
    let text = shell.take_input();
    let environment = shell.variables.environment();
    for (index, part) in text.split('$').enumerate() {
        match referenced_name(part).filter(|(name, _)| chosen.as_ref().is_none_or(|it| it.contains(name))) {
            _ if index == 0 => shell.print(part)?,
            Some((name, length)) => shell.print(&format!(
                "{}{}",
                environment.get(name).map_or("", String::as_str),
                &part[length..]
            ))?,
            None => shell.print(&format!("${part}"))?,
        }
    }
    Ok(0)
}

/// `expr` with sums and products of whole numbers, or one comparison of two.
pub(crate) fn expr(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let words = options.words();
    let is_comparison = matches!(words[..], [_, "=" | "!=" | "<" | "<=" | ">" | ">=", _]);
    let tokens = words.iter().enumerate().map(|(index, word)| match *word {
        _ if index % 2 == 0 && word.starts_with('+') => None,
        _ if index % 2 == 0 => word.parse::<i32>().ok().map(|number| format!("({number})")),
        "=" if is_comparison => Some("==".to_owned()),
        sign => (is_comparison || ["+", "-", "*", "/", "%"].contains(&sign)).then(|| sign.to_owned()),
    });
    let expression =
        if words.len() % 2 == 1 && words.len() > 1 { tokens.collect::<Option<String>>() } else { None };
    match shell.try_to_calculate(&expression.ok_or_else(|| options.refuse(shell))?)? {
        Ok(value) => shell.print_line(&value.to_string()).map(|()| i32::from(value == 0)),
        Err(message) => {
            shell.print_error(&format!("expr: {message}\n"));
            Ok(2)
        }
    }
}
