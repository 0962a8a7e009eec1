//! `test`, `[ … ]` and `[[ … ]]`.

use std::cmp::Ordering;

use crate::expansion::push_escaped;
use crate::files::PathKind;
use crate::interpreter::{CommandOutcome, Flow, Interpreter, Running};
use crate::limits::DEEPEST_SYNTAX;
use crate::machine::Dialect;
use crate::options::Options;
use crate::posix_regex::{PosixRegex, RegexSyntax};
use crate::syntax::{Piece, Test, Word};

const BINARY: [&str; 14] =
    ["=", "==", "!=", "<", ">", "-eq", "-ne", "-lt", "-le", "-gt", "-ge", "-nt", "-ot", "-ef"];

/// Whether a condition holds; `None` after an error, which gives the status 2.
type Verdict = Result<Option<bool>, Flow>;

pub(crate) fn is_unary(word: &str) -> bool {
    matches!(word.as_bytes(), [b'-', letter] if b"bcdefghknprstuvwxzGLNORS".contains(letter))
}

fn satisfies(order: Ordering, operator: &str) -> bool {
    match operator {
        "=" | "==" | "-eq" => order.is_eq(),
        "!=" | "-ne" => order.is_ne(),
        "<" | "-lt" => order.is_lt(),
        ">" | "-gt" => order.is_gt(),
        "-le" => order.is_le(),
        _ => order.is_ge(),
    }
}

fn has_quotes_in_set(word: &Word) -> bool {
    let mut depth = 0_usize;
    word.pieces.iter().any(|piece| match piece {
        Piece::Text(text, false) => {
            depth = (depth + text.matches('[').count()).saturating_sub(text.matches(']').count());
            false
        }
        Piece::Text(_, true) | Piece::Parameter(_, true) => depth > 0,
        _ => false,
    })
}

pub(crate) fn test(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let mut words = options.words();
    if options.command == "[" && words.pop() != Some("]") {
        shell.complain("[: missing ]");
        return Ok(2);
    }
    Ok(Condition { shell, options }.judge(&words)?.map_or(2, |holds| i32::from(!holds)))
}

struct Condition<'c> {
    shell: &'c Interpreter,
    options: &'c Options,
}

impl Condition<'_> {
    fn fail(&self, word: &str, message: &str) -> Verdict {
        self.shell.complain(format_args!("{}: {word}: {message}", self.options.command));
        Ok(None)
    }

    /// POSIX decides by the number of words, so that operands may look like operators.
    fn judge(&self, words: &[&str]) -> Verdict {
        match *words {
            [] => Ok(Some(false)),
            [word] => Ok(Some(!word.is_empty())),
            [left, operator, right] if BINARY.contains(&operator) => self.compare(left, operator, right),
            // bash and dash negate all of `! a -o b`, and BusyBox only `a`.
            ["!", ref rest @ ..]
                if words.len() <= 4
                    && !matches!(rest, ["-a" | "-o", _])
                    && !(self.shell.dialect == Dialect::Ash && matches!(rest, [_, "-a" | "-o", _])) =>
            {
                Ok(self.judge(rest)?.map(|holds| !holds))
            }
            [operator, operand] if is_unary(operator) => self.shell.check(operator, operand).map(Some),
            [first, last] if ![first, last].iter().any(|it| ["-a", "-o", "(", ")"].contains(it)) => {
                self.fail(first, "unexpected operator")
            }
            _ => {
                let mut rest = words;
                let verdict = self.alternatives(&mut rest, 0)?;
                match rest.first() {
                    Some(word) if verdict.is_some() => self.fail(word, "unexpected operator"),
                    _ => Ok(verdict),
                }
            }
        }
    }

    /// Conditions that are joined by `-a` and `-o`.
    fn alternatives(&self, rest: &mut &[&str], depth: u32) -> Verdict {
        let mut any = false;
        let mut all = true;
        loop {
            let Some(holds) = self.single(rest, depth)? else { return Ok(None) };
            all &= holds;
            match rest.first() {
                Some(&"-a") => (),
                Some(&"-o") => (any, all) = (any || all, true),
                _ => return Ok(Some(any || all)),
            }
            *rest = &rest[1..];
        }
    }

    fn single(&self, rest: &mut &[&str], depth: u32) -> Verdict {
        if depth > DEEPEST_SYNTAX {
            return Err(self
                .shell
                .meter()
                .exceed(format_args!("{DEEPEST_SYNTAX} levels of nesting in a condition")));
        }
        let (verdict, length) = match **rest {
            [left, operator, right, ..] if BINARY.contains(&operator) => {
                (self.compare(left, operator, right), 3)
            }
            ["!", _, ..] => {
                *rest = &rest[1..];
                return Ok(self.single(rest, depth + 1)?.map(|holds| !holds));
            }
            ["(", _, ..] => {
                *rest = &rest[1..];
                let verdict = self.alternatives(rest, depth + 1);
                if rest.first() != Some(&")") {
                    return Err(self.options.refuse(self.shell));
                }
                (verdict, 1)
            }
            [operator, operand, ..] if is_unary(operator) => {
                (self.shell.check(operator, operand).map(Some), 2)
            }
            [word, ..] if !["-a", "-o"].contains(&word) => (Ok(Some(!word.is_empty())), 1),
            // The shells disagree about an operator without its operand.
            _ => return Err(self.options.refuse(self.shell)),
        };
        *rest = &rest[length..];
        verdict
    }

    fn compare(&self, left: &str, operator: &str, right: &str) -> Verdict {
        match operator {
            "==" if self.shell.dialect == Dialect::Dash => {
                self.fail(left, "unexpected operator (== is syntax of bash)")
            }
            "-nt" | "-ot" | "-ef" => Err(self.shell.refuse(format_args!("the condition {operator}"))),
            _ if !operator.starts_with('-') => Ok(Some(satisfies(left.cmp(right), operator))),
            _ => {
                // bash does not skip the carriage return that ends a line of redis-cli's INFO; the others do.
                let blanks: &[char] =
                    if self.shell.dialect == Dialect::Bash { &[' ', '\t'] } else { &[' ', '\t', '\n', '\r'] };
                match [left, right]
                    .map(|text| text.trim_start().trim_end_matches(blanks).parse::<i64>().map_err(|_| text))
                {
                    [Ok(left), Ok(right)] => Ok(Some(satisfies(left.cmp(&right), operator))),
                    [Err(text), _] | [_, Err(text)] => self.fail(text, "integer expression expected"),
                }
            }
        }
    }
}

impl Interpreter {
    /// A condition with one operand.
    fn check(&self, operator: &str, operand: &str) -> Result<bool, Flow> {
        Ok(match operator {
            "-z" => operand.is_empty(),
            "-n" => !operand.is_empty(),
            // A container without `tty` has no terminal.
            "-t" => false,
            "-v" if self.is_bash() && crate::variables::is_name(operand) => {
                self.variables.text(operand).is_some()
            }
            "-e" | "-r" | "-w" if operand == "/dev/null" => true,
            "-f" => self.known_kind(operand)? == PathKind::File,
            "-d" => self.known_kind(operand)? == PathKind::Folder,
            "-e" | "-r" | "-w" => self.known_kind(operand)? != PathKind::Missing,
            "-s" => {
                self.known_kind(operand)? == PathKind::Folder
                    || self.read_file(operand)?.is_some_and(|it| !it.is_empty())
            }
            "-x" if self.is_program_path(operand) || self.path_kind(operand) == PathKind::Folder => true,
            "-x" | "-L" | "-h" | "-S" | "-p" if self.known_kind(operand)? == PathKind::Missing => false,
            _ => return Err(self.refuse(format_args!("the condition {operator} {operand}"))),
        })
    }

    /// Whether the condition of a `[[ … ]]` holds.
    pub(crate) fn holds<'a>(&'a mut self, test: &'a Test) -> Running<'a, bool> {
        Box::pin(async move {
            match test {
                Test::Not(inner) => Ok(!self.holds(inner).await?),
                Test::All(tests) | Test::Any(tests) => {
                    let decides = matches!(test, Test::Any(_));
                    self.descend()?;
                    let mut outcome = Ok(!decides);
                    for test in tests {
                        if outcome == Ok(!decides) {
                            outcome = self.holds(test).await;
                        }
                    }
                    self.depth -= 1;
                    outcome
                }
                Test::Unary(operator, word) => {
                    let operand = self.text(word).await?;
                    self.check(operator, &operand)
                }
                Test::Binary(left, operator, right) => Box::pin(self.compare(left, operator, right)).await,
            }
        })
    }

    async fn compare(&mut self, left: &Word, operator: &str, right: &Word) -> Result<bool, Flow> {
        let left = self.text(left).await?;
        let is_ash = self.dialect == Dialect::Ash;
        match operator {
            // BusyBox removes the quotes before it reads the pattern.
            "=" | "==" | "!=" if is_ash => {
                let pattern = Word { pieces: vec![Piece::Text(self.text(right).await?, false)], at: 0..0 };
                Ok(self.pattern(&pattern).await?.matches(&left, self.meter())? == (operator != "!="))
            }
            "=" | "==" | "!=" => {
                let text = self.text_with(right, push_escaped).await?;
                // bash always has extended globs here. The parser refuses those that come from no variable.
                if ["?(", "*(", "+(", "@(", "!("].iter().any(|start| text.contains(start)) {
                    return Err(self.refuse(format_args!("the extended glob \"{text}\"")));
                }
                Ok(self.compile_pattern(&text).matches(&left, self.meter())? == (operator != "!="))
            }
            // The backslash that escapes such a letter would become a member of the set.
            "=~" if !is_ash && left.contains('\\') && has_quotes_in_set(right) => {
                Err(self
                    .refuse("a regular expression with quoted letters in [ ], on a text with a backslash"))
            }
            "=~" => {
                let escape =
                    |text: &mut String, quoted: &str| {
                        text.extend(quoted.chars().flat_map(|it| {
                            ".[\\()*+?{|^$".contains(it).then_some('\\').into_iter().chain([it])
                        }));
                    };
                let text =
                    if is_ash { self.text(right).await? } else { self.text_with(right, escape).await? };
                let found = PosixRegex::new(&text, RegexSyntax::Extended, self)?.matches(&left, 1, self)?;
                let groups = found
                    .iter()
                    .flat_map(|it| it.iter())
                    .map(|it| it.map_or("", |it| it.as_str()).to_owned());
                self.set_array("BASH_REMATCH", groups.collect(), false)?;
                Ok(!found.is_empty())
            }
            "<" | ">" => Ok(satisfies(left.cmp(&self.text(right).await?), operator)),
            "-nt" | "-ot" | "-ef" => Err(self.refuse(format_args!("the condition {operator}"))),
            _ => {
                let right = self.text(right).await?;
                let mut numbers = [0; 2];
                for (number, text) in numbers.iter_mut().zip([left, right]) {
                    let value = match is_ash {
                        true => text
                            .trim()
                            .parse()
                            .map_err(|_| {
                                self.refuse(format_args!("[[ ]] of BusyBox with the number \"{text}\""))
                            })
                            .map(Ok),
                        false => self.try_to_calculate(&text),
                    };
                    match value? {
                        Ok(value) => *number = value,
                        Err(message) => {
                            self.complain(message);
                            return Ok(false);
                        }
                    }
                }
                Ok(satisfies(numbers[0].cmp(&numbers[1]), operator))
            }
        }
    }
}
