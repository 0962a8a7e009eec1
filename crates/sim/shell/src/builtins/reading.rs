//! `read` and `mapfile`.

use crate::interpreter::{CommandOutcome, Interpreter};
use crate::machine::Dialect;
use crate::options::Options;
use crate::variables::is_name;

/// A letter of a line, with whether a `\` was before it.
type Letter = (char, bool);

pub(crate) fn read(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let lacking = match shell.dialect {
        Dialect::Dash => "adu",
        Dialect::Ash => "a",
        Dialect::Bash | Dialect::Generic => "",
    };
    if let Some(letter) = lacking.chars().find(|letter| options.has(*letter)) {
        shell.complain(format_args!("read: Illegal option -{letter} (it is one of bash)"));
        return Ok(2);
    }
    if options.operands.is_empty() && shell.dialect == Dialect::Dash {
        shell.complain("read: arg count");
        return Ok(2);
    }
    if !options.words().into_iter().chain(options.value('a')).all(is_name) {
        return Err(options.refuse(shell));
    }
    let end = options.value('d').map_or('\n', |text| text.chars().next().unwrap_or('\0'));
    let (line, is_complete) =
        take_line(shell, options.number('u', shell)?.unwrap_or(0), end, options.has('r'));
    let splitter = Splitter { separators: shell.separators()? };
    let text = |letters: &[Letter]| letters.iter().map(|(letter, _)| letter).collect::<String>();
    let mut rest = splitter.trim(&line);
    if let Some(name) = options.value('a') {
        let fields = std::iter::from_fn(|| (!rest.is_empty()).then(|| text(splitter.take_field(&mut rest))));
        shell.set_array(name, fields.collect(), false)?;
    } else if let Some((last, others)) = options.operands.split_last() {
        for name in others {
            shell.set_variable(name, text(splitter.take_field(&mut rest)))?;
        }
        // The last variable takes the rest of the line, but a single field loses its separator.
        let all = rest;
        let field = splitter.take_field(&mut rest);
        shell.set_variable(last, text(if rest.is_empty() { field } else { all }))?;
    } else {
        shell.set_variable("REPLY", text(&line))?;
    }
    Ok(i32::from(!is_complete))
}

/// A line without its end, and whether it had one.
fn take_line(shell: &Interpreter, descriptor: u32, end: char, is_raw: bool) -> (Vec<Letter>, bool) {
    let mut line = Vec::new();
    loop {
        let text = shell.take_input_to(descriptor, Some(end));
        let mut letters = text.chars();
        while let Some(letter) = letters.next() {
            match letter {
                '\\' if !is_raw => {
                    line.extend(letters.next().filter(|next| *next != '\n').map(|next| (next, true)))
                }
                _ if letter == end => return (line, true),
                _ => line.push((letter, false)),
            }
        }
        if text.is_empty() {
            return (line, false);
        }
    }
}

struct Splitter {
    separators: String,
}

impl Splitter {
    fn separates(&self, (letter, is_escaped): Letter) -> bool {
        !is_escaped && self.separators.contains(letter)
    }

    fn is_space(&self, letter: Letter) -> bool {
        matches!(letter.0, ' ' | '\t' | '\n') && self.separates(letter)
    }

    fn trim<'l>(&self, letters: &'l [Letter]) -> &'l [Letter] {
        let start = letters.iter().position(|letter| !self.is_space(*letter)).unwrap_or(letters.len());
        let end = letters.iter().rposition(|letter| !self.is_space(*letter)).map_or(start, |last| last + 1);
        &letters[start..end]
    }

    /// Takes a field and the separator after it.
    fn take_field<'l>(&self, rest: &mut &'l [Letter]) -> &'l [Letter] {
        let (field, after) =
            rest.split_at(rest.iter().position(|letter| self.separates(*letter)).unwrap_or(rest.len()));
        *rest = self.trim(after);
        if rest.first().is_some_and(|letter| self.separates(*letter)) {
            *rest = self.trim(&rest[1..]);
        }
        field
    }
}

/// `mapfile` and `readarray`
pub(crate) fn read_lines(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let name = match options.words()[..] {
        [] => "MAPFILE",
        [name] if is_name(name) => name,
        _ => return Err(options.refuse(shell)),
    };
    let text = shell.take_input();
    let lines = text
        .split_inclusive('\n')
        .map(|line| if options.has('t') { line.trim_end_matches('\n') } else { line });
    shell.set_array(name, lines.map(str::to_owned).collect(), false).map(|()| 0)
}
