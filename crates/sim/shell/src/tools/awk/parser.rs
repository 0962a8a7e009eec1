//! Reads an awk program. Each method gives `None` for text that is wrong or not implemented.

use crate::builtins::printing::{Escapes, unescape};
use crate::limits::DEEPEST_SYNTAX;
use crate::machine::Dialect;

pub(super) enum Expression {
    Number(f64),
    Text(String),
    Regex(String),
    Variable(String),
    Field(Box<Expression>),
    Element(String, Box<Expression>),
    Unary(&'static str, Box<Expression>),
    /// The first operand, and operators of one precedence with theirs. The empty operator joins texts.
    Operation(Box<Expression>, Vec<(&'static str, Expression)>),
    Choice(Box<[Expression; 3]>),
    /// Target, operator before the `=`, and value.
    Assign(Box<Expression>, &'static str, Box<Expression>),
    /// `++` or `--` after a target.
    Increment(Box<Expression>, f64),
    Call(String, Vec<Expression>),
}

pub(super) enum Statement {
    Print(Vec<Expression>),
    Printf(Vec<Expression>),
    Evaluate(Expression),
    Block(Vec<Statement>),
    If(Expression, Box<[Statement; 2]>),
    /// Start, condition and step, and the body.
    For(Box<[Expression; 3]>, Box<Statement>),
    Next,
    Exit(Option<Expression>),
}

#[derive(Default)]
pub(super) struct Program {
    pub(super) begin: Vec<Statement>,
    pub(super) lines: Vec<Statement>,
    pub(super) end: Vec<Statement>,
}

/// Operators by precedence, loosest first.
const LEVELS: [&[&str]; 7] = [
    &["||"],
    &["&&"],
    &["!~", "~"],
    &["==", "!=", "<=", ">=", "<", ">"],
    &[""],
    &["+", "-"],
    &["*", "/", "%"],
];
const FUNCTIONS: [&str; 11] =
    ["length", "substr", "index", "split", "sub", "gsub", "match", "tolower", "toupper", "int", "sprintf"];
/// Words that are not variables, or are variables with a meaning that is not implemented.
const RESERVED: [&str; 28] = [
    "BEGIN", "END", "if", "else", "for", "while", "do", "in", "break", "continue", "delete", "function",
    "func", "return", "getline", "next", "exit", "print", "printf", "system", "RS", "FILENAME", "FNR",
    "ENVIRON", "ARGV", "ARGC", "OFMT", "CONVFMT",
];

pub(super) fn parse(text: &str) -> Option<Program> {
    let mut reader = Reader { rest: text, depth: 0, is_printed: false };
    let mut program = Program::default();
    loop {
        reader.skip(" \t\n;");
        if reader.rest.is_empty() {
            return Some(program);
        } else if reader.take_word("BEGIN") {
            program.begin.push(reader.block()?);
        } else if reader.take_word("END") {
            program.end.push(reader.block()?);
        } else if reader.rest.starts_with('{') {
            program.lines.push(reader.block()?);
        } else {
            let condition = reader.expression()?;
            let action = if reader.next().starts_with('{') {
                reader.block()?
            } else {
                reader.is_at_end().then(|| Statement::Print(Vec::new()))?
            };
            program.lines.push(Statement::If(condition, Box::new([action, Statement::Block(Vec::new())])));
        }
    }
}

pub(super) fn is_variable(name: &str) -> bool {
    crate::variables::is_name(name) && !RESERVED.contains(&name) && !FUNCTIONS.contains(&name)
}

/// The value of a string with escapes.
pub(super) fn unescaped(text: &str) -> Option<String> {
    let parts = text.split("\\\\").map(|part| {
        let (part, _) =
            unescape(&part.replace("\\\"", "\"").replace("\\/", "/"), Escapes::Format, Dialect::Dash).ok()?;
        // The versions of awk disagree about unknown escapes.
        (!part.contains('\\')).then_some(part)
    });
    Some(parts.collect::<Option<Vec<_>>>()?.join("\\"))
}

impl Expression {
    fn is_target(&self) -> bool {
        matches!(self, Expression::Variable(_) | Expression::Field(_) | Expression::Element(..))
    }
}

struct Reader<'t> {
    rest: &'t str,
    depth: u32,
    /// In the arguments of `print`, `>` is a redirection.
    is_printed: bool,
}

impl<'t> Reader<'t> {
    fn skip(&mut self, letters: &str) {
        self.rest = self.rest.trim_start_matches(|letter| letters.contains(letter));
    }

    fn next(&mut self) -> &'t str {
        self.skip(" \t");
        self.rest
    }

    fn is_at_end(&mut self) -> bool {
        self.next().chars().next().is_none_or(|letter| ";\n}".contains(letter))
    }

    fn take(&mut self, sign: &str) -> bool {
        self.next().strip_prefix(sign).map(|rest| self.rest = rest).is_some()
    }

    fn expect(&mut self, sign: &str) -> Option<()> {
        self.take(sign).then_some(())
    }

    fn word(&mut self) -> &'t str {
        let rest = self.next();
        &rest[..rest.find(|it: char| !it.is_ascii_alphanumeric() && it != '_').unwrap_or(rest.len())]
    }

    fn take_word(&mut self, word: &str) -> bool {
        self.word() == word && self.take(word)
    }

    fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Option<T>) -> Option<T> {
        self.depth += 1;
        let result = if self.depth > DEEPEST_SYNTAX { None } else { read(self) };
        self.depth -= 1;
        result
    }

    fn block(&mut self) -> Option<Statement> {
        self.expect("{")?;
        let mut statements = Vec::new();
        loop {
            self.skip(" \t\n;");
            if self.take("}") {
                return Some(Statement::Block(statements));
            }
            statements.push(self.nested(Self::statement)?);
        }
    }

    fn statement(&mut self) -> Option<Statement> {
        self.skip(" \t\n");
        if self.rest.starts_with('{') {
            return self.block();
        }
        if self.take_word("if") {
            self.expect("(")?;
            let condition = self.enclosed(")")?;
            let first = self.nested(Self::statement)?;
            self.skip(" \t\n;");
            let second = if self.take_word("else") {
                self.nested(Self::statement)?
            } else {
                Statement::Block(Vec::new())
            };
            return Some(Statement::If(condition, Box::new([first, second])));
        }
        if self.take_word("for") {
            self.expect("(")?;
            let parts = [self.enclosed(";")?, self.enclosed(";")?, self.enclosed(")")?];
            return Some(Statement::For(Box::new(parts), Box::new(self.nested(Self::statement)?)));
        }
        let statement = if self.take_word("next") {
            Statement::Next
        } else if self.take_word("exit") {
            Statement::Exit(if self.is_at_end() { None } else { Some(self.expression()?) })
        } else if self.take_word("print") {
            Statement::Print(self.printed()?)
        } else if self.take_word("printf") {
            Statement::Printf(self.printed().filter(|values| !values.is_empty())?)
        } else {
            Statement::Evaluate(self.expression()?)
        };
        self.is_at_end().then_some(statement)
    }

    /// The arguments of `print`, with or without parentheses around all of them.
    fn printed(&mut self) -> Option<Vec<Expression>> {
        let start = self.rest;
        if self.is_at_end() {
            return Some(Vec::new());
        }
        if let Some(values) = self.arguments()
            && self.is_at_end()
        {
            return Some(values);
        }
        (self.rest, self.is_printed) = (start, true);
        let values = self.list();
        self.is_printed = false;
        values
    }

    fn list(&mut self) -> Option<Vec<Expression>> {
        let mut values = vec![self.expression()?];
        while self.take(",") {
            self.skip(" \t\n");
            values.push(self.expression()?);
        }
        Some(values)
    }

    fn arguments(&mut self) -> Option<Vec<Expression>> {
        self.expect("(")?;
        let was_printed = std::mem::take(&mut self.is_printed);
        let values = if self.next().starts_with(')') { Some(Vec::new()) } else { self.list() };
        self.is_printed = was_printed;
        self.expect(")").and(values)
    }

    /// An expression, and the sign that ends it.
    fn enclosed(&mut self, end: &str) -> Option<Expression> {
        let was_printed = std::mem::take(&mut self.is_printed);
        let value = self.expression();
        self.is_printed = was_printed;
        self.expect(end).and(value)
    }

    fn expression(&mut self) -> Option<Expression> {
        self.nested(|reader| {
            let first = reader.operation(0)?;
            if reader.take("?") {
                let second = reader.expression()?;
                reader.expect(":")?;
                return Some(Expression::Choice(Box::new([first, second, reader.expression()?])));
            }
            match ["=", "+=", "-=", "*=", "/=", "%="]
                .into_iter()
                .find(|sign| first.is_target() && reader.take(sign))
            {
                Some(sign) => Some(Expression::Assign(
                    Box::new(first),
                    &sign[..sign.len() - 1],
                    Box::new(reader.expression()?),
                )),
                None => Some(first),
            }
        })
    }

    fn operation(&mut self, level: usize) -> Option<Expression> {
        let Some(signs) = LEVELS.get(level) else { return self.operand() };
        let first = self.operation(level + 1)?;
        let mut others = Vec::new();
        loop {
            let rest = self.next();
            let fits = |sign: &&&str| match **sign {
                "" => rest.starts_with(|it: char| it.is_ascii_alphanumeric() || "_\"$(".contains(it)),
                ">" if self.is_printed => false,
                sign => rest.strip_prefix(sign).is_some_and(|after| level < 5 || !after.starts_with('=')),
            };
            let Some(sign) = signs.iter().find(fits) else { break };
            self.rest = &rest[sign.len()..];
            self.skip(if level < 2 { " \t\n" } else { "" });
            others.push((*sign, self.operation(level + 1)?));
        }
        Some(if others.is_empty() { first } else { Expression::Operation(Box::new(first), others) })
    }

    fn operand(&mut self) -> Option<Expression> {
        if let Some(sign) = ["++", "--"].into_iter().find(|sign| self.take(sign)) {
            let target = self.primary().filter(Expression::is_target)?;
            return Some(Expression::Assign(Box::new(target), &sign[..1], Box::new(Expression::Number(1.0))));
        }
        if let Some(sign) = ["!", "-", "+"].into_iter().find(|sign| self.take(sign)) {
            return Some(Expression::Unary(sign, Box::new(self.nested(Self::operand)?)));
        }
        let value = self.primary()?;
        Some(
            match [("++", 1.0), ("--", -1.0)]
                .into_iter()
                .find(|(sign, _)| value.is_target() && self.take(sign))
            {
                Some((_, step)) => Expression::Increment(Box::new(value), step),
                None => value,
            },
        )
    }

    /// The text up to an unescaped delimiter, which is taken.
    fn delimited(&mut self, delimiter: char) -> Option<&'t str> {
        let mut is_escaped = false;
        let length = self.rest.find(|letter| {
            let is_end = letter == delimiter && !is_escaped;
            is_escaped = letter == '\\' && !is_escaped;
            is_end
        })?;
        let text = &self.rest[..length];
        self.rest = &self.rest[length + 1..];
        Some(text).filter(|text| !text.contains('\n'))
    }

    fn primary(&mut self) -> Option<Expression> {
        if self.take("$") {
            return Some(Expression::Field(Box::new(self.nested(Self::primary)?)));
        } else if self.take("(") {
            // The empty sign keeps `(a) = 1` from being an assignment.
            return Some(Expression::Unary("", Box::new(self.enclosed(")")?)));
        } else if self.take("\"") {
            return unescaped(self.delimited('"')?).map(Expression::Text);
        } else if self.take("/") {
            return Some(Expression::Regex(self.delimited('/')?.to_owned()));
        }
        let rest = self.next();
        let word = self.word();
        if word.starts_with(|letter: char| letter.is_ascii_digit()) {
            let length = rest.find(|it: char| !it.is_ascii_alphanumeric() && it != '.').unwrap_or(rest.len());
            self.rest = &rest[length..];
            return rest[..length].parse().ok().map(Expression::Number);
        }
        self.rest = &rest[word.len()..];
        if FUNCTIONS.contains(&word) {
            let arguments = if word == "length" && !self.next().starts_with('(') {
                Vec::new()
            } else {
                self.arguments()?
            };
            return Some(Expression::Call(word.to_owned(), arguments));
        }
        if !is_variable(word) || self.rest.starts_with('(') {
            return None;
        }
        Some(match self.take("[") {
            true => Expression::Element(word.to_owned(), Box::new(self.enclosed("]")?)),
            false => Expression::Variable(word.to_owned()),
        })
    }
}
