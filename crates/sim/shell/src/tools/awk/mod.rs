//! The part of awk that one-line programs use: patterns, fields, variables, arrays, `if`, `for` and the text functions.

mod parser;

use std::collections::BTreeMap;
use std::rc::Rc;

use self::parser::{Expression, Statement};
use super::columns::leading_number;
use super::lines_of;
use crate::builtins::printing::Conversion;
use crate::interpreter::{CommandOutcome, Flow, Interpreter};
use crate::options::Options;
use crate::posix_regex::{PosixRegex, RegexSyntax, whole};

/// The highest field that a program may assign.
const MOST_FIELDS: usize = 10_000;

#[derive(Clone)]
enum Value {
    Number(f64),
    Text(String),
    /// Text from the input, which compares as a number if it looks like one.
    Input(String),
    Unset,
}

impl Value {
    fn number(&self) -> f64 {
        match self {
            Value::Number(number) => *number,
            Value::Text(text) | Value::Input(text) => self
                .comparable()
                .unwrap_or_else(|| leading_number(text.trim_start_matches('+')).parse().unwrap_or(0.0)),
            Value::Unset => 0.0,
        }
    }

    /// The number, if the value compares as one.
    fn comparable(&self) -> Option<f64> {
        match self {
            Value::Number(number) => Some(*number),
            Value::Input(text) => {
                text.trim_matches([' ', '\t']).parse().ok().filter(|number: &f64| number.is_finite())
            }
            Value::Text(_) => None,
            Value::Unset => Some(0.0),
        }
    }

    fn is_true(&self) -> bool {
        match (self.comparable(), self) {
            (None, Value::Text(text) | Value::Input(text)) => !text.is_empty(),
            (number, _) => number != Some(0.0),
        }
    }
}

fn truth(holds: bool) -> Value {
    Value::Number(f64::from(u8::from(holds)))
}

/// The place that an assignment changes.
enum Target {
    /// A variable, or an element as `name[key]`.
    Named(String),
    Field(usize),
}

struct Awk<'s> {
    shell: &'s Interpreter,
    variables: BTreeMap<String, Value>,
    /// The line, and then its fields.
    fields: Vec<String>,
    regexes: BTreeMap<String, Rc<PosixRegex>>,
    status: i32,
}

pub(crate) fn awk(shell: &mut Interpreter, options: &Options) -> CommandOutcome {
    let (text, paths) = options.operands.split_first().ok_or_else(|| options.refuse(shell))?;
    shell.meter().spend(16 * text.len())?;
    let program =
        parser::parse(text).ok_or_else(|| shell.refuse(format_args!("the awk program \"{text}\"")))?;
    let mut awk = Awk {
        shell,
        variables: BTreeMap::new(),
        fields: vec![String::new()],
        regexes: BTreeMap::new(),
        status: 0,
    };
    let defaults = [("FS", options.value('F').unwrap_or(" ")), ("OFS", " "), ("ORS", "\n"), ("NR", "0")];
    for assignment in defaults.into_iter().map(Some).chain(options.values('v').map(|it| it.split_once('='))) {
        let known = assignment
            .filter(|(name, _)| parser::is_variable(name) && !paths.iter().any(|it| it.contains('=')));
        let (name, value) = known
            .and_then(|(name, value)| Some((name, parser::unescaped(value)?)))
            .ok_or_else(|| options.refuse(shell))?;
        awk.variables.insert(name.to_owned(), Value::Input(value));
    }
    if awk.run_all(&program.begin)? && program.lines.len() + program.end.len() > 0 {
        let (texts, is_missing) = shell.inputs("awk", paths)?;
        if is_missing {
            return if paths.len() > 1 {
                Err(options.refuse(shell))
            } else {
                Ok(if shell.has_busybox() { 1 } else { 2 })
            };
        }
        for line in texts.iter().flat_map(|text| lines_of(text)) {
            awk.variables.insert("NR".to_owned(), Value::Number(awk.variable("NR").number() + 1.0));
            awk.store(&Target::Field(0), Value::Input(line.to_owned()))?;
            if !awk.run_all(&program.lines)? {
                break;
            }
        }
    }
    awk.run_all(&program.end)?;
    Ok(awk.status)
}

impl Awk<'_> {
    /// Runs statements up to `next`. Returns whether the program continues.
    fn run_all(&mut self, statements: &[Statement]) -> Result<bool, Flow> {
        match statements.iter().try_for_each(|statement| self.run(statement)) {
            Ok(()) | Err(Flow::Continue(_)) => Ok(true),
            Err(Flow::Exit(_)) => Ok(false),
            Err(other) => Err(other),
        }
    }

    fn run(&mut self, statement: &Statement) -> Result<(), Flow> {
        match statement {
            Statement::Print(expressions) => {
                let texts = if expressions.is_empty() {
                    vec![self.fields[0].clone()]
                } else {
                    self.texts(expressions)?
                };
                self.shell.print(&(self.join(&texts)? + &self.text(self.variable("ORS"))?))
            }
            Statement::Printf(expressions) => self.shell.print(&self.format(expressions)?),
            Statement::Evaluate(expression) => self.value(expression).map(drop),
            Statement::Block(statements) => statements.iter().try_for_each(|statement| self.run(statement)),
            Statement::If(condition, branches) => {
                let holds = self.value(condition)?.is_true();
                self.run(&branches[usize::from(!holds)])
            }
            Statement::For(parts, body) => {
                self.value(&parts[0])?;
                while self.value(&parts[1])?.is_true() {
                    self.run(body)?;
                    self.value(&parts[2])?;
                }
                Ok(())
            }
            Statement::Next => Err(Flow::Continue(1)),
            Statement::Exit(status) => {
                if let Some(status) = status {
                    self.status = self.value(status)?.number() as i32 & 0xff;
                }
                Err(Flow::Exit(0))
            }
        }
    }

    fn variable(&self, name: &str) -> Value {
        match name {
            "NF" => Value::Number((self.fields.len() - 1) as f64),
            _ => self.variables.get(name).cloned().unwrap_or(Value::Unset),
        }
    }

    /// The versions of awk print large numbers differently, so those are refused.
    fn text(&self, value: Value) -> Result<String, Flow> {
        let text = match value {
            Value::Text(text) | Value::Input(text) => text,
            Value::Unset => String::new(),
            Value::Number(number) if number.fract() == 0.0 && number.abs() <= f64::from(i32::MAX) => {
                (number as i64).to_string()
            }
            Value::Number(number) if (0.001..100_000.0).contains(&number.abs()) => {
                format!("{number:.5e}").parse::<f64>().unwrap_or(number).to_string()
            }
            Value::Number(number) => {
                return Err(self.shell.refuse(format_args!("printing the number {number} in awk")));
            }
        };
        self.shell.meter().spend(text.len()).map(|()| text)
    }

    fn text_of(&mut self, expression: &Expression) -> Result<String, Flow> {
        let value = self.value(expression)?;
        self.text(value)
    }

    fn texts(&mut self, expressions: &[Expression]) -> Result<Vec<String>, Flow> {
        expressions.iter().map(|expression| self.text_of(expression)).collect()
    }

    fn join(&self, texts: &[String]) -> Result<String, Flow> {
        let separator = self.text(self.variable("OFS"))?;
        self.shell.meter().spend(texts.len().saturating_mul(1 + separator.len()))?;
        Ok(texts.join(&separator))
    }

    fn regex(&mut self, text: &str) -> Result<Rc<PosixRegex>, Flow> {
        if !self.regexes.contains_key(text) {
            self.regexes
                .insert(text.to_owned(), Rc::new(PosixRegex::new(text, RegexSyntax::Awk, self.shell)?));
        }
        Ok(Rc::clone(&self.regexes[text]))
    }

    /// The text of an expression that stands for a regular expression.
    fn pattern(&mut self, expression: &Expression) -> Result<String, Flow> {
        if let Expression::Regex(text) = expression { Ok(text.clone()) } else { self.text_of(expression) }
    }

    fn split(&mut self, text: &str, separator: &str) -> Result<Vec<String>, Flow> {
        self.shell.meter().spend(2 * text.len())?;
        Ok(match separator {
            "" => return Err(self.shell.refuse("an empty field separator in awk")),
            _ if text.is_empty() => Vec::new(),
            // BusyBox splits at a carriage return, too.
            " " => {
                let blanks: &[char] =
                    if self.shell.has_busybox() { &[' ', '\t', '\n', '\r'] } else { &[' ', '\t', '\n'] };
                text.split(blanks).filter(|field| !field.is_empty()).map(str::to_owned).collect()
            }
            _ if separator.len() == 1 => text.split(separator).map(str::to_owned).collect(),
            _ => {
                let mut fields = Vec::new();
                let mut start = 0;
                for found in self
                    .regex(separator)?
                    .matches(text, usize::MAX, self.shell)?
                    .iter()
                    .map(whole)
                    .filter(|it| !it.is_empty())
                {
                    fields.push(text[start..found.start].to_owned());
                    start = found.end;
                }
                fields.push(text[start..].to_owned());
                fields
            }
        })
    }

    fn target(&mut self, expression: &Expression) -> Result<Target, Flow> {
        match expression {
            Expression::Variable(name) => Ok(Target::Named(name.clone())),
            Expression::Element(name, key) => Ok(Target::Named(format!("{name}[{}]", self.text_of(key)?))),
            Expression::Field(index) => match self.value(index)?.number() {
                index if index >= 0.0 => Ok(Target::Field(index as usize)),
                _ => Err(self.shell.refuse("a negative field number in awk")),
            },
            _ => Err(self.shell.refuse("changing a constant in awk")),
        }
    }

    fn load(&self, target: &Target) -> Value {
        match target {
            Target::Named(name) => self.variable(name),
            Target::Field(index) => Value::Input(self.fields.get(*index).cloned().unwrap_or_default()),
        }
    }

    fn store(&mut self, target: &Target, value: Value) -> Result<(), Flow> {
        match target {
            Target::Named(name) if name == "NF" => {
                return Err(self.shell.refuse("an assignment to NF in awk"));
            }
            Target::Named(name) => _ = self.variables.insert(name.clone(), value),
            Target::Field(0) => {
                let line = self.text(value)?;
                let separator = self.text(self.variable("FS"))?;
                self.fields = self.split(&line, &separator)?;
                self.fields.insert(0, line);
            }
            Target::Field(index) if *index > MOST_FIELDS => {
                return Err(self.shell.meter().exceed(format_args!("{MOST_FIELDS} fields in awk")));
            }
            Target::Field(index) => {
                self.fields.resize(self.fields.len().max(index + 1), String::new());
                self.fields[*index] = self.text(value)?;
                self.fields[0] = self.join(&self.fields[1..])?;
            }
        }
        Ok(())
    }

    fn value(&mut self, expression: &Expression) -> Result<Value, Flow> {
        let value = match expression {
            Expression::Number(number) => Value::Number(*number),
            Expression::Text(text) => Value::Text(text.clone()),
            Expression::Regex(text) => truth(self.regex(text)?.is_match(&self.fields[0], self.shell)?),
            Expression::Variable(_) | Expression::Field(_) | Expression::Element(..) => {
                self.target(expression).map(|it| self.load(&it))?
            }
            Expression::Unary("", inner) => self.value(inner)?,
            Expression::Unary("!", inner) => truth(!self.value(inner)?.is_true()),
            Expression::Unary(sign, inner) => {
                Value::Number(self.value(inner)?.number() * if *sign == "-" { -1.0 } else { 1.0 })
            }
            Expression::Operation(first, others) => {
                let first = self.value(first)?;
                others.iter().try_fold(first, |left, (sign, right)| self.operate(left, sign, right))?
            }
            Expression::Choice(parts) => {
                let holds = self.value(&parts[0])?.is_true();
                self.value(&parts[if holds { 1 } else { 2 }])?
            }
            Expression::Assign(target, sign, right) => {
                let target = self.target(target)?;
                let value = if sign.is_empty() {
                    self.value(right)?
                } else {
                    self.operate(self.load(&target), sign, right)?
                };
                self.store(&target, value.clone()).map(|()| value)?
            }
            Expression::Increment(target, step) => {
                let target = self.target(target)?;
                let before = self.load(&target).number();
                self.store(&target, Value::Number(before + step)).map(|()| Value::Number(before))?
            }
            Expression::Call(name, arguments) => self.call(name, arguments)?,
        };
        // The sign of "not a number" differs between platforms, and only infinite numbers lead to it.
        if matches!(value, Value::Number(number) if !number.is_finite()) {
            return Err(self.shell.refuse("an infinite number in awk"));
        }
        let size = if let Value::Text(text) | Value::Input(text) = &value { text.len() } else { 0 };
        self.shell.meter().spend(8 + size / 8)?;
        self.shell.meter().fit(size).map(|()| value)
    }

    fn operate(&mut self, left: Value, sign: &str, right: &Expression) -> Result<Value, Flow> {
        match sign {
            "||" => return Ok(truth(left.is_true() || self.value(right)?.is_true())),
            "&&" => return Ok(truth(left.is_true() && self.value(right)?.is_true())),
            "" => return Ok(Value::Text(self.text(left)? + &self.text_of(right)?)),
            "~" | "!~" => {
                let pattern = self.pattern(right)?;
                return Ok(truth(
                    self.regex(&pattern)?.is_match(&self.text(left)?, self.shell)? == (sign == "~"),
                ));
            }
            _ => (),
        }
        let right = self.value(right)?;
        let first = left.number();
        let second = right.number();
        let order = || match left.comparable().zip(right.comparable()) {
            Some(_) => Ok::<_, Flow>((first + 0.0).total_cmp(&(second + 0.0))),
            None => Ok(self.text(left.clone())?.cmp(&self.text(right.clone())?)),
        };
        Ok(match sign {
            "+" => Value::Number(first + second),
            "-" => Value::Number(first - second),
            "*" => Value::Number(first * second),
            "/" | "%" if second == 0.0 => return Err(self.shell.refuse("a division by 0 in awk")),
            "/" => Value::Number(first / second),
            "%" => Value::Number(first % second),
            "==" => truth(order()?.is_eq()),
            "!=" => truth(order()?.is_ne()),
            "<" => truth(order()?.is_lt()),
            "<=" => truth(order()?.is_le()),
            ">" => truth(order()?.is_gt()),
            _ => truth(order()?.is_ge()),
        })
    }

    fn call(&mut self, name: &str, arguments: &[Expression]) -> Result<Value, Flow> {
        let count = |count: usize| Value::Number(count as f64);
        let shell = self.shell;
        let refuse = || shell.refuse(format_args!("this call of {name} in awk"));
        Ok(match (name, arguments) {
            ("length", []) => count(self.fields[0].len()),
            ("length", [Expression::Variable(array)]) if self.keys(array).next().is_some() => {
                return Err(refuse());
            }
            ("length", [text]) => count(self.text_of(text)?.len()),
            ("int", [number]) => Value::Number(self.value(number)?.number().trunc()),
            ("tolower", [text]) => Value::Text(self.text_of(text)?.to_ascii_lowercase()),
            ("toupper", [text]) => Value::Text(self.text_of(text)?.to_ascii_uppercase()),
            ("sprintf", [_, ..]) => Value::Text(self.format(arguments)?),
            ("index", [text, part]) => {
                count(self.text_of(text)?.find(&self.text_of(part)?).map_or(0, |at| at + 1))
            }
            ("substr", [text, start, length @ ..]) if length.len() < 2 => {
                Value::Text(self.substring(text, start, length.first())?.ok_or_else(refuse)?)
            }
            ("match", [text, pattern]) => self.find_match(text, pattern)?,
            ("split", [text, Expression::Variable(array), separator @ ..]) if separator.len() < 2 => {
                count(self.split_into_array(text, array, separator.first())?)
            }
            ("sub" | "gsub", [pattern, by, target @ ..]) if target.len() < 2 => {
                let pattern = self.pattern(pattern)?;
                let by = self.text_of(by)?;
                let target = target.first().map_or(Ok(Target::Field(0)), |it| self.target(it))?;
                if by.contains('\\') {
                    return Err(refuse());
                }
                count(self.substitute(&pattern, &by, &target, if name == "sub" { 1 } else { usize::MAX })?)
            }
            _ => return Err(refuse()),
        })
    }

    /// `substr`. Returns `None` if it starts before the first letter, or would cut a letter in two.
    fn substring(
        &mut self,
        text: &Expression,
        start: &Expression,
        length: Option<&Expression>,
    ) -> Result<Option<String>, Flow> {
        let text = self.text_of(text)?;
        let start = self.value(start)?.number() as usize;
        let length = match length {
            Some(length) => self.value(length)?.number() as usize,
            None => text.len(),
        };
        let Some(start) = start.checked_sub(1) else { return Ok(None) };
        let start = start.min(text.len());
        let end = start.saturating_add(length).min(text.len());
        Ok(text.get(start..end).map(str::to_owned))
    }

    /// `match`. Sets `RSTART` and `RLENGTH`, and returns the former.
    fn find_match(&mut self, text: &Expression, pattern: &Expression) -> Result<Value, Flow> {
        let shell = self.shell;
        let text = self.text_of(text)?;
        let pattern = self.pattern(pattern)?;
        let found = self.regex(&pattern)?.matches(&text, 1, shell)?.first().map(whole);
        let start = Value::Number(found.as_ref().map_or(0, |it| it.start + 1) as f64);
        let length = Value::Number(found.map_or(-1.0, |it| it.len() as f64));
        self.variables.insert("RLENGTH".to_owned(), length);
        self.variables.insert("RSTART".to_owned(), start.clone());
        Ok(start)
    }

    /// `split`. Replaces the elements of the array, and returns their number.
    fn split_into_array(
        &mut self,
        text: &Expression,
        array: &str,
        separator: Option<&Expression>,
    ) -> Result<usize, Flow> {
        let text = self.text_of(text)?;
        let separator = match separator {
            Some(Expression::Regex(text)) => format!("({text})"),
            Some(other) => self.text_of(other)?,
            None => self.text(self.variable("FS"))?,
        };
        let parts = self.split(&text, &separator)?;
        self.shell.meter().spend(parts.len().saturating_mul(16 + array.len()))?;
        for key in self.keys(array).cloned().collect::<Vec<_>>() {
            self.variables.remove(&key);
        }
        for (part, index) in parts.iter().zip(1..) {
            self.variables.insert(format!("{array}[{index}]"), Value::Input(part.clone()));
        }
        Ok(parts.len())
    }
    /// The names of the elements of an array.
    fn keys(&self, array: &str) -> impl Iterator<Item = &String> {
        self.variables.range(format!("{array}[")..format!("{array}\\")).map(|(key, _)| key)
    }

    fn substitute(&mut self, pattern: &str, by: &str, target: &Target, most: usize) -> Result<usize, Flow> {
        let text = self.text(self.load(target))?;
        let found = self.regex(pattern)?.matches(&text, most, self.shell)?;
        let mut result = String::new();
        let mut start = 0;
        for range in found.iter().map(whole) {
            self.shell
                .meter()
                .spend(by.len().saturating_add(by.matches('&').count().saturating_mul(range.len())))?;
            result += &text[start..range.start];
            start = range.end;
            result += &by.replace('&', &text[range]);
        }
        if !found.is_empty() {
            self.store(target, Value::Text(result + &text[start..]))?;
        }
        Ok(found.len())
    }

    /// `printf` and `sprintf`
    fn format(&mut self, expressions: &[Expression]) -> Result<String, Flow> {
        let format = self.text_of(&expressions[0])?;
        let shell = self.shell;
        let refuse = || shell.refuse(format_args!("the format \"{format}\" with these values in awk"));
        let mut values = expressions[1..].iter();
        let mut rest = format.as_str();
        let mut result = String::new();
        while let Some((before, after)) = rest.split_once('%') {
            result += before;
            rest = after;
            let conversion = Conversion::take(&mut rest, shell)?;
            result += &match conversion.letter {
                '%' => "%".to_owned(),
                's' => conversion.text(&self.text_of(values.next().ok_or_else(refuse)?)?),
                letter => {
                    let number = self.value(values.next().ok_or_else(refuse)?)?.number();
                    let is_usable = number.abs() <= f64::from(i32::MAX)
                        && (letter == 'd' || number >= 0.0 && number.fract() == 0.0);
                    if !is_usable {
                        return Err(refuse());
                    }
                    conversion.number(number as i64).ok_or_else(refuse)?
                }
            };
            shell.meter().fit(result.len())?;
        }
        Ok(result + rest)
    }
}
