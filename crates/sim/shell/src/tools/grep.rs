//! `grep`, `egrep` and `fgrep`.

use super::lines_of;
use crate::interpreter::{CommandOutcome, Flow, Interpreter};
use crate::options::Options;
use crate::posix_regex::{PosixRegex, RegexSyntax, translate, whole};

pub(crate) fn grep(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let (patterns, paths) = match options.operands.split_first() {
        _ if options.has('e') => (options.values('e').collect::<Vec<_>>().join("\n"), &options.operands[..]),
        Some((pattern, paths)) => (pattern.clone(), paths),
        None => return Err(options.refuse(shell)),
    };
    let context =
        |letter| Ok::<_, Flow>(options.number::<usize>(letter, shell)?.or(options.number('C', shell)?));
    let before = context('B')?;
    let after = context('A')?;
    if options.has('o') && (options.has('v') || before.or(after).is_some()) {
        return Err(options.refuse(shell));
    }
    if shell.has_busybox() && options.has('m') && after.is_some() {
        return Err(shell.refuse("grep of BusyBox with both -m and lines after a match"));
    }
    let (regex, printed_group) = compile(&patterns, options, shell)?;
    let mut search = Search { shell, options, regex, printed_group, before, after, has_printed: false };
    let mut is_found = false;
    let mut is_missing = false;
    let standard_input = ["-".to_owned()];
    for path in if paths.is_empty() { &standard_input[..] } else { paths } {
        let text = if path == "-" { Some(shell.take_input()) } else { shell.read_file(path)? };
        match text {
            Some(text) => {
                is_found |= search.search(&text, (paths.len() > 1 && !options.has('h')).then_some(path))?
            }
            None if options.has('s') => is_missing = true,
            None => {
                shell.report_missing_file("grep", path);
                is_missing = true;
            }
        }
    }
    Ok(if is_missing && !(is_found && options.has('q')) { 2 } else { i32::from(!is_found) })
}

/// The expression for all patterns, and the group that `-o` prints.
fn compile(patterns: &str, options: &Options, shell: &Interpreter) -> Result<(PosixRegex, usize), Flow> {
    let syntax = match options.command {
        _ if options.has('P') => RegexSyntax::Perl,
        command if options.has('F') || command == "fgrep" => RegexSyntax::Fixed,
        command if options.has('E') || command == "egrep" => RegexSyntax::Extended,
        _ => RegexSyntax::Basic,
    };
    let kept = patterns
        .split_once("\\K")
        .filter(|(before, _)| syntax == RegexSyntax::Perl && !before.contains(['(', '|']));
    let translated = match kept {
        Some((before, after)) => Some(format!("{before}({after})")),
        None => patterns
            .split('\n')
            .map(|it| translate(it, syntax, false))
            .collect::<Option<Vec<_>>>()
            .map(|it| it.join("|")),
    };
    let translated = translated.map(|inner| match (options.has('x'), options.has('w')) {
        (true, _) => format!("^(?:{inner})$"),
        (_, true) => format!("\\b{{start-half}}(?:{inner})\\b{{end-half}}"),
        _ => inner,
    });
    Ok((
        PosixRegex::of_translated(patterns, translated, syntax, options.has('i'), shell)?,
        usize::from(kept.is_some()),
    ))
}

struct Search<'s> {
    shell: &'s Interpreter,
    options: &'s Options,
    regex: PosixRegex,
    printed_group: usize,
    /// The lines of context.
    before: Option<usize>,
    after: Option<usize>,
    has_printed: bool,
}

impl Search<'_> {
    /// Searches one file. Returns whether a line was selected.
    fn search(&mut self, text: &str, name: Option<&String>) -> Result<bool, Flow> {
        let Search { shell, options, .. } = *self;
        let lines: Vec<&str> = lines_of(text).collect();
        let most = options.number('m', shell)?.unwrap_or(usize::MAX);
        let is_inverted = options.has('v');
        let is_numbered = options.has('n');
        let mut selected = Vec::new();
        for (index, line) in lines.iter().enumerate() {
            if selected.len() < most && self.regex.is_match(line, shell)? != is_inverted {
                selected.push(index);
            }
        }
        let name = |sign: char| name.map(|name| format!("{name}{sign}")).unwrap_or_default();
        let prefix = |index: usize, sign: char| {
            if is_numbered { format!("{}{}{sign}", name(sign), index + 1) } else { name(sign) }
        };
        if options.has('q') {
            return Ok(!selected.is_empty());
        } else if options.has('c') {
            shell.print_line(&format!("{}{}", name(':'), selected.len()))?;
        } else if options.has('o') {
            for index in &selected {
                for found in self.regex.matches(lines[*index], usize::MAX, shell)? {
                    let part = found.get(self.printed_group).map_or(whole(&found), |it| it.range());
                    if !part.is_empty() {
                        shell.print_line(&(prefix(*index, ':') + &lines[*index][part]))?;
                    }
                }
            }
        } else {
            let mut next = None;
            for index in &selected {
                let start = index.saturating_sub(self.before.unwrap_or(0)).max(next.unwrap_or(0));
                let end = index.saturating_add(self.after.unwrap_or(0)).min(lines.len() - 1);
                if self.before.or(self.after).is_some() && self.has_printed && next != Some(start) {
                    shell.print_line("--")?;
                }
                for (shown, line) in lines.iter().enumerate().take(end + 1).skip(start) {
                    shell.print_line(
                        &(prefix(shown, if selected.binary_search(&shown).is_ok() { ':' } else { '-' })
                            + line),
                    )?;
                }
                (next, self.has_printed) = (Some(end + 1), true);
            }
        }
        Ok(!selected.is_empty())
    }
}
