//! `sed` with addresses, blocks and the commands `s`, `d`, `p`, `q`, and `a`, `i` and `c` on one line.

use super::lines_of;
use crate::files::Entry;
use crate::interpreter::{CommandOutcome, Flow, Interpreter};
use crate::options::Options;
use crate::posix_regex::{PosixRegex, RegexSyntax, translate, whole};

enum Address {
    Line(usize),
    Last,
    Matching(PosixRegex),
}

enum Replacement {
    Letter(char),
    Group(usize),
}

struct Substitution {
    regex: PosixRegex,
    replacement: Vec<Replacement>,
    /// The number of the first match that is replaced.
    first: usize,
    is_global: bool,
    prints: bool,
}

enum Action {
    Substitute(Substitution),
    /// `d`, `p` and `q`
    Plain(char),
    /// `a`, `i` and `c`
    Text(char, String),
    /// `{`, with the number of the command after its `}`.
    Block(usize),
}

struct Command {
    from: Option<Address>,
    to: Option<Address>,
    is_negated: bool,
    action: Action,
    is_in_range: bool,
}

pub(crate) fn sed(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let (script, paths) = match options.operands.split_first() {
        _ if options.has('e') => (options.values('e').collect::<Vec<_>>().join("\n"), &options.operands[..]),
        Some((script, paths)) if !options.has('i') || !paths.is_empty() => (script.clone(), paths),
        _ => return Err(options.refuse(shell)),
    };
    let syntax =
        if options.has('E') || options.has('r') { RegexSyntax::Extended } else { RegexSyntax::Basic };
    let commands = ScriptReader { rest: &script, syntax, shell }.commands();
    let mut commands = commands.ok_or_else(|| shell.refuse(format_args!("the sed script \"{script}\"")))?;
    if shell.has_busybox()
        && options.has('i')
        && commands.iter().any(|it| matches!(it.action, Action::Plain('q')))
    {
        return Err(shell.refuse("the command q in sed -i of BusyBox"));
    }
    let (mut texts, is_missing) = shell.inputs("sed", paths)?;
    if options.has('i') {
        for (path, text) in paths.iter().zip(&texts).filter(|(path, _)| shell.file(path).is_some()) {
            commands.iter_mut().for_each(|command| command.is_in_range = false);
            shell.put_file(path, Entry::Text(edit(&mut commands, text, options.has('n'), shell)?))?;
        }
    } else {
        texts
            .iter_mut()
            .rev()
            .skip(1)
            .filter(|text| !text.is_empty() && !text.ends_with('\n'))
            .for_each(|text| text.push('\n'));
        shell.print(&edit(&mut commands, &texts.concat(), options.has('n'), shell)?)?;
    }
    Ok(i32::from(is_missing) * if shell.has_busybox() { 1 } else { 2 })
}

/// Each method gives `None` for a script that is wrong or not implemented.
struct ScriptReader<'s> {
    rest: &'s str,
    syntax: RegexSyntax,
    shell: &'s Interpreter,
}

impl<'s> ScriptReader<'s> {
    fn take(&mut self, sign: char) -> bool {
        self.rest = self.rest.trim_start_matches([' ', '\t']);
        self.rest.strip_prefix(sign).map(|rest| self.rest = rest).is_some()
    }

    fn letter(&mut self) -> Option<char> {
        let letter = self.rest.chars().next()?;
        self.rest = &self.rest[letter.len_utf8()..];
        Some(letter)
    }

    fn take_while(&mut self, keeps: impl Fn(char) -> bool) -> &'s str {
        let (taken, rest) =
            self.rest.split_at(self.rest.find(|letter| !keeps(letter)).unwrap_or(self.rest.len()));
        self.rest = rest;
        taken
    }

    fn commands(mut self) -> Option<Vec<Command>> {
        let mut commands = Vec::<Command>::new();
        let mut blocks = Vec::<usize>::new();
        loop {
            self.take_while(|letter| " \t\n;".contains(letter));
            if self.rest.is_empty() {
                return blocks.is_empty().then_some(commands);
            }
            if self.take('}') {
                let end = commands.len();
                commands[blocks.pop()?].action = Action::Block(end);
                continue;
            }
            let from = self.address()?;
            let to = if from.is_some() && self.take(',') { Some(self.address()??) } else { None };
            let is_negated = self.take('!');
            self.rest = self.rest.trim_start_matches(' ');
            let action = match self.letter()? {
                '{' => Action::Block(0),
                's' => Action::Substitute(self.substitution()?),
                letter @ ('d' | 'p' | 'q') => Action::Plain(letter),
                letter @ ('a' | 'i' | 'c') if letter != 'c' || to.is_none() => {
                    Action::Text(letter, self.text()?)
                }
                _ => return None,
            };
            if matches!(action, Action::Block(_)) {
                blocks.push(commands.len());
            } else if !self
                .rest
                .trim_start_matches(' ')
                .chars()
                .next()
                .is_none_or(|letter| ";\n}".contains(letter))
            {
                return None;
            }
            commands.push(Command { from, to, is_negated, action, is_in_range: false });
        }
    }

    fn text(&mut self) -> Option<String> {
        if self.take('\\') {
            self.rest = self.rest.strip_prefix('\n').unwrap_or(self.rest);
        }
        Some(self.take_while(|letter| letter != '\n').replace("\\n", "\n"))
            .filter(|it| !it.is_empty() && !it.contains('\\'))
    }

    fn address(&mut self) -> Option<Option<Address>> {
        if self.take('$') {
            return Some(Some(Address::Last));
        }
        if self.take('/') {
            let text = self.delimited('/', true)?;
            return Some(Some(Address::Matching(self.regex(&text, false)?)));
        }
        match self.take_while(|letter| letter.is_ascii_digit()) {
            "" => Some(None),
            digits => digits.parse().ok().filter(|line| *line > 0).map(|line| Some(Address::Line(line))),
        }
    }

    /// The text up to the delimiter, which is taken. A delimiter in a set of an expression does not count.
    fn delimited(&mut self, delimiter: char, has_sets: bool) -> Option<String> {
        let mut text = String::new();
        let mut set_start = None;
        loop {
            match self.letter()? {
                '\n' => return None,
                letter if letter == delimiter && set_start.is_none() => return Some(text),
                '\\' if set_start.is_none() => match self.letter()? {
                    next if next == delimiter && has_sets && "|+?.*(){}".contains(next) => return None,
                    next if next == delimiter && next != '&' => text.push(next),
                    next => text.extend(['\\', next]),
                },
                letter => {
                    set_start = match (letter, set_start) {
                        ('[', None) if has_sets => {
                            Some(text.len() + 1 + usize::from(self.rest.starts_with('^')))
                        }
                        (']', Some(start))
                            if text.len() > start
                                && !(text.ends_with(':') && text[start..].contains("[:")) =>
                        {
                            None
                        }
                        _ => set_start,
                    };
                    text.push(letter);
                }
            }
        }
    }

    fn regex(&self, text: &str, ignores_case: bool) -> Option<PosixRegex> {
        let translated = if text.is_empty() { None } else { translate(text, self.syntax, true) };
        PosixRegex::of_translated(text, translated, self.syntax, ignores_case, self.shell).ok()
    }

    fn substitution(&mut self) -> Option<Substitution> {
        let delimiter = self.letter().filter(|letter| !"\\\n".contains(*letter))?;
        let pattern = self.delimited(delimiter, true)?;
        let text = self.delimited(delimiter, false)?;
        let flags = self.take_while(|letter| letter.is_ascii_digit() || "gpiI".contains(letter));
        let regex = self.regex(&pattern, flags.contains(['i', 'I']))?;
        let mut replacement = Vec::new();
        let mut letters = text.chars();
        while let Some(letter) = letters.next() {
            replacement.push(match (letter, if letter == '\\' { letters.next() } else { None }) {
                ('&', _) => Replacement::Group(0),
                (_, Some(digit @ '0'..='9')) => Replacement::Group(
                    Some(digit as usize - '0' as usize).filter(|it| *it <= regex.group_count())?,
                ),
                (_, Some('n')) => Replacement::Letter('\n'),
                (_, Some('t')) => Replacement::Letter('\t'),
                (_, Some('r')) => Replacement::Letter('\r'),
                (_, Some(next)) if next.is_ascii_alphabetic() => return None,
                (_, next) => Replacement::Letter(next.unwrap_or(letter)),
            });
        }
        let first = match flags.trim_matches(char::is_alphabetic) {
            "" => 1,
            // BusyBox lets `^` match again after the first match.
            _ if self.shell.has_busybox() && pattern.starts_with('^') => return None,
            digits => digits.parse().ok().filter(|first| *first > 0)?,
        };
        Some(Substitution {
            regex,
            replacement,
            first,
            is_global: flags.contains('g'),
            prints: flags.contains('p'),
        })
    }
}

/// A line that is being edited.
struct Line {
    text: String,
    number: usize,
    is_last: bool,
}

impl Address {
    fn names(&self, line: &Line, shell: &Interpreter) -> Result<bool, Flow> {
        match self {
            Address::Line(number) => Ok(line.number == *number),
            Address::Last => Ok(line.is_last),
            Address::Matching(regex) => regex.is_match(&line.text, shell),
        }
    }
}

impl Command {
    fn applies(&mut self, line: &Line, shell: &Interpreter) -> Result<bool, Flow> {
        let is_selected = match (&self.from, &self.to) {
            (None, _) => true,
            (Some(_), Some(Address::Line(last))) if self.is_in_range => {
                self.is_in_range = line.number < *last;
                line.number <= *last
            }
            (Some(_), Some(to)) if self.is_in_range => {
                self.is_in_range = !to.names(line, shell)?;
                true
            }
            (Some(from), to) => {
                let begins = from.names(line, shell)?;
                self.is_in_range = begins && !matches!(to, Some(Address::Line(last)) if *last <= line.number);
                begins
            }
        };
        Ok(is_selected != self.is_negated)
    }
}

impl Substitution {
    /// The text with the replacements; `None` if there are none.
    fn apply(&self, text: &str, shell: &Interpreter) -> Result<Option<String>, Flow> {
        let found = self.regex.matches(text, if self.is_global { usize::MAX } else { self.first }, shell)?;
        let mut result = String::new();
        let mut at = 0;
        for captures in found.iter().skip(self.first - 1) {
            result.push_str(&text[at..whole(captures).start]);
            shell.meter().spend(self.replacement.len())?;
            for part in &self.replacement {
                match part {
                    Replacement::Letter(letter) => result.push(*letter),
                    Replacement::Group(number) => {
                        result.push_str(captures.get(*number).map_or("", |it| it.as_str()))
                    }
                }
                shell.meter().fit(result.len())?;
            }
            at = whole(captures).end;
        }
        Ok((found.len() >= self.first).then(|| result + &text[at..]))
    }
}

fn edit(commands: &mut [Command], text: &str, is_quiet: bool, shell: &Interpreter) -> Result<String, Flow> {
    let mut result = String::new();
    let mut lines = lines_of(text).enumerate().peekable();
    // A last line without an end stays so, unless more text follows it.
    let mut lacks_end = false;
    while let Some((index, own)) = lines.next() {
        let mut line = Line { text: own.to_owned(), number: index + 1, is_last: lines.peek().is_none() };
        let has_no_end = line.is_last && !text.ends_with('\n');
        let mut push = |text: &str, is_own: bool| {
            result.extend([text, "\n"]);
            lacks_end = is_own && has_no_end;
            shell.meter().fit(result.len())
        };
        let mut appended = Vec::new();
        let mut is_deleted = false;
        let mut quits = false;
        let mut at = 0;
        while let Some(command) = commands.get_mut(at)
            && !is_deleted
            && !quits
        {
            at += 1;
            shell.meter().spend(8)?;
            match (command.applies(&line, shell)?, &command.action) {
                (false, Action::Block(end)) => at = *end,
                (false, _) | (true, Action::Block(_)) => (),
                (true, Action::Plain('d')) => is_deleted = true,
                (true, Action::Plain('q')) => quits = true,
                (true, Action::Plain(_)) => push(&line.text, !shell.has_busybox())?,
                (true, Action::Text('a', text)) => appended.push(text.clone()),
                (true, Action::Text(letter, text)) => {
                    push(text, false)?;
                    is_deleted = *letter == 'c';
                }
                (true, Action::Substitute(substitution)) => {
                    let Some(changed) = substitution.apply(&line.text, shell)? else { continue };
                    line.text = changed;
                    if substitution.prints {
                        push(&line.text, true)?;
                    }
                }
            }
        }
        if !is_deleted && !is_quiet {
            push(&line.text, !quits || shell.has_busybox())?;
        }
        appended.iter().try_for_each(|text| push(text, false))?;
        if quits {
            break;
        }
    }
    result.truncate(result.len() - usize::from(lacks_end));
    Ok(result)
}
