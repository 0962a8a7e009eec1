//! Expressions of `$((…))`: whole numbers with the operators of C.

use crate::interpreter::{CommandOutcome, Flow, Interpreter};
use crate::limits::DEEPEST_SYNTAX;
use crate::machine::Dialect;

/// Operators with their precedence. A longer one is before the shorter ones that it begins with.
const OPERATORS: [(&str, u8); 19] = [
    ("||", 1),
    ("&&", 2),
    ("|", 3),
    ("^", 4),
    ("&", 5),
    ("==", 6),
    ("!=", 6),
    ("<<", 8),
    (">>", 8),
    ("<=", 7),
    (">=", 7),
    ("<", 7),
    (">", 7),
    ("+", 9),
    ("-", 9),
    ("**", 11),
    ("*", 10),
    ("/", 10),
    ("%", 10),
];

enum Failure {
    /// The real shell reports this error, too.
    Error(String),
    Flow(Flow),
}

impl From<Flow> for Failure {
    fn from(flow: Flow) -> Failure {
        Failure::Flow(flow)
    }
}

type Value = Result<i64, Failure>;

fn error(message: impl Into<String>) -> Failure {
    Failure::Error(message.into())
}

impl Interpreter {
    /// The value of an expression; assignments in it change variables.
    pub(crate) fn calculate_text(&mut self, text: &str) -> Result<i64, Flow> {
        self.try_to_calculate(text)?.map_err(|message| self.fail_expansion(message))
    }

    /// The exit status of `((…))` and `let`, which an error does not end.
    pub(crate) fn calculate_status(&mut self, text: &str) -> CommandOutcome {
        match self.try_to_calculate(text)? {
            Ok(value) => Ok(i32::from(value == 0)),
            Err(message) => self.fail_special(message, 1),
        }
    }

    pub(crate) fn try_to_calculate(&mut self, text: &str) -> Result<Result<i64, String>, Flow> {
        match evaluate(self, text, 0, &[]) {
            Ok(value) => Ok(Ok(value)),
            Err(Failure::Error(message)) => Ok(Err(format!("arithmetic: {message}: \"{text}\""))),
            Err(Failure::Flow(flow)) => Err(flow),
        }
    }
}

fn evaluate(shell: &mut Interpreter, text: &str, depth: u32, open: &[String]) -> Value {
    shell.meter().spend(4 * text.len())?;
    let mut reader = ExpressionReader { rest: text, shell, depth, open, is_skipped: false };
    if reader.next().is_empty() && reader.shell.dialect != Dialect::Dash {
        return Ok(0);
    }
    let value = reader.sequence()?;
    match reader.next() {
        "" => Ok(value),
        rest => Err(error(format!("cannot read \"{rest}\""))),
    }
}

struct ExpressionReader<'t, 's> {
    rest: &'t str,
    shell: &'s mut Interpreter,
    depth: u32,
    /// The variables whose values are being evaluated, and cannot change meanwhile.
    open: &'t [String],
    /// Whether this part is only read, as the right side of `0 && …` is.
    is_skipped: bool,
}

/// A variable, or an element of an array.
type Target<'t> = (&'t str, Option<i64>);

impl<'t> ExpressionReader<'t, '_> {
    /// The rest of the text. bash drops double quotes in an expression.
    fn next(&mut self) -> &'t str {
        let drops_quotes = self.shell.is_bash();
        self.rest =
            self.rest.trim_start_matches(|it| matches!(it, ' ' | '\t' | '\n') || drops_quotes && it == '"');
        self.rest
    }

    fn take(&mut self, sign: &str) -> bool {
        let behind = self.next().strip_prefix(sign);
        self.rest = behind.unwrap_or(self.rest);
        behind.is_some()
    }

    fn expect(&mut self, sign: &str) -> Result<(), Failure> {
        if self.take(sign) { Ok(()) } else { Err(error(format!("a \"{sign}\" is missing"))) }
    }

    fn is_dash(&self) -> bool {
        self.shell.dialect == Dialect::Dash
    }

    /// Reads a part one level deeper, without its effects if it `is_skipped`.
    fn nested(&mut self, is_skipped: bool, read: impl FnOnce(&mut Self) -> Value) -> Value {
        if self.depth >= DEEPEST_SYNTAX {
            return Err(self
                .shell
                .meter()
                .exceed(format_args!("{DEEPEST_SYNTAX} levels of nesting in arithmetic"))
                .into());
        }
        let before = (self.depth, self.is_skipped);
        (self.depth, self.is_skipped) = (self.depth + 1, self.is_skipped || is_skipped);
        let value = read(self);
        (self.depth, self.is_skipped) = before;
        value
    }

    fn sequence(&mut self) -> Value {
        let mut value = self.choice()?;
        while !self.is_dash() && self.take(",") {
            value = self.choice()?;
        }
        Ok(value)
    }

    /// `a ? b : c`
    fn choice(&mut self) -> Value {
        let value = self.operation(1)?;
        if !self.take("?") {
            return Ok(value);
        }
        let first = self.nested(value == 0, Self::sequence)?;
        self.expect(":")?;
        let second = self.nested(value != 0, Self::choice)?;
        Ok(if value != 0 { first } else { second })
    }

    /// Operands with operators of at least this precedence.
    fn operation(&mut self, lowest: u8) -> Value {
        let mut left = self.operand()?;
        loop {
            let rest = self.next();
            let found = OPERATORS
                .iter()
                .find(|(sign, _)| rest.starts_with(sign) && (*sign != "**" || !self.is_dash()));
            let Some(&(sign, level)) = found.filter(|(_, level)| *level >= lowest) else { return Ok(left) };
            self.rest = &rest[sign.len()..];
            let is_decided = sign == "&&" && left == 0 || sign == "||" && left != 0;
            if is_decided
                && self.shell.dialect == Dialect::Ash
                && self.rest.contains(['/', '%', '=', '+', '-'])
            {
                return Err(self.shell.refuse("arithmetic with effects after && or || in BusyBox").into());
            }
            let right = self.nested(is_decided, |it| it.operation(level + u8::from(sign != "**")))?;
            left = self.apply(sign, left, right)?;
        }
    }

    fn operand(&mut self) -> Value {
        for (sign, step) in [("++", 1), ("--", -1)] {
            let is_before_name =
                |rest: &str| rest.trim_start().starts_with(|it: char| it.is_ascii_alphabetic() || it == '_');
            if !self.is_dash() && self.next().strip_prefix(sign).is_some_and(is_before_name) {
                self.take(sign);
                let target = self.target()?;
                let value = self.value(target)?.wrapping_add(step);
                return self.store(target, value);
            }
        }
        if let Some(sign) = ["-", "+", "!", "~"].into_iter().find(|sign| self.take(sign)) {
            let value = self.nested(false, Self::operand)?;
            return Ok(match sign {
                "-" => value.wrapping_neg(),
                "!" => i64::from(value == 0),
                "~" => !value,
                _ => value,
            });
        }
        if self.take("(") {
            let value = self.nested(false, Self::sequence)?;
            return self.expect(")").map(|()| value);
        }
        let rest = self.next();
        if rest.starts_with(|letter: char| letter.is_ascii_digit()) {
            let length = rest.find(|it: char| !it.is_ascii_alphanumeric() && it != '#').unwrap_or(rest.len());
            self.rest = &rest[length..];
            return self.number(&rest[..length]);
        }
        let target = self.target()?;
        self.variable(target)
    }

    fn number(&self, text: &str) -> Value {
        let (base, digits) = match text.split_once('#') {
            Some((base, digits)) if !self.is_dash() => (base.parse().unwrap_or(0), digits),
            _ if text.starts_with("0x") || text.starts_with("0X") => (16, &text[2..]),
            _ => (if text.starts_with('0') { 8 } else { 10 }, text),
        };
        match (2..=36).contains(&base).then(|| i64::from_str_radix(digits, base)) {
            Some(Ok(value)) if !digits.starts_with(['-', '+']) => Ok(value),
            Some(Err(failure)) if *failure.kind() == std::num::IntErrorKind::PosOverflow => Err(self
                .shell
                .refuse(format_args!("the number {text}, which needs more than 64 bits,"))
                .into()),
            _ => Err(error(format!("\"{text}\" is no number"))),
        }
    }

    fn target(&mut self) -> Result<Target<'t>, Failure> {
        let rest = self.next();
        let length =
            rest.find(|letter: char| !letter.is_ascii_alphanumeric() && letter != '_').unwrap_or(rest.len());
        self.rest = &rest[length..];
        if length == 0 {
            return Err(error("a value is missing"));
        }
        if !self.shell.is_bash() || !self.take("[") {
            return Ok((&rest[..length], None));
        }
        let index = self.nested(false, Self::sequence)?;
        self.expect("]").map(|()| (&rest[..length], Some(index)))
    }

    /// A variable, with an assignment after it.
    fn variable(&mut self, target: Target<'t>) -> Value {
        for (sign, step) in [("++", 1), ("--", -1)] {
            if !self.is_dash() && self.take(sign) {
                let value = self.value(target)?;
                return self.store(target, value.wrapping_add(step)).map(|_| value);
            }
        }
        let rest = self.next();
        let signs = ["", "+", "-", "*", "/", "%", "<<", ">>", "&", "|", "^"];
        let sign = signs.into_iter().find(|sign| {
            rest.strip_prefix(sign).is_some_and(|it| it.starts_with('=') && !it.starts_with("=="))
        });
        let Some(sign) = sign else { return self.value(target) };
        self.rest = &rest[sign.len() + 1..];
        // bash reads the variable before the right side, the others after it.
        let early = if !sign.is_empty() && self.shell.is_bash() { Some(self.value(target)?) } else { None };
        let right = self.nested(false, Self::choice)?;
        let left = if sign.is_empty() || early.is_some() { early.unwrap_or(0) } else { self.value(target)? };
        let value = if sign.is_empty() { right } else { self.apply(sign, left, right)? };
        self.store(target, value)
    }

    fn value(&mut self, (name, index): Target<'_>) -> Value {
        if self.is_skipped {
            return Ok(0);
        }
        let text = match self.shell.element(name, index.unwrap_or(0))? {
            None if self.shell.settings.ends_at_unset && self.shell.is_bash() && index.is_none() => {
                return Err(self.shell.fail_unset(name, "unbound variable").into());
            }
            text => text.unwrap_or_default(),
        };
        if !self.is_dash() {
            if index.is_none() && self.open.iter().any(|open| open == name) {
                return Err(error(format!("the value of {name} refers to itself")));
            }
            let is_plain = index.is_none()
                && !text.contains(['?', '=', '&', '|'])
                && !text.contains("++")
                && !text.contains("--");
            let open = if is_plain { [self.open, &[name.to_owned()]].concat() } else { Vec::new() };
            return self.nested(false, |it| evaluate(it.shell, &text, it.depth, &open));
        }
        match text.trim() {
            "" => Ok(0),
            text => match text.strip_prefix('-') {
                Some(digits) => self.number(digits).map(i64::wrapping_neg),
                None => self.number(text.strip_prefix('+').unwrap_or(text)),
            },
        }
    }

    fn store(&mut self, (name, index): Target<'_>, value: i64) -> Value {
        if !self.is_skipped {
            let place = self.shell.array_place(name, index.unwrap_or(0))?;
            self.shell.change_variable(name, |variable| {
                variable.put(place, value.to_string());
                variable.is_array |= index.is_some();
            })?;
        }
        Ok(value)
    }

    fn apply(&self, sign: &str, left: i64, right: i64) -> Value {
        Ok(match sign {
            _ if self.is_skipped => 0,
            "||" => i64::from(left != 0 || right != 0),
            "&&" => i64::from(left != 0 && right != 0),
            "|" => left | right,
            "^" => left ^ right,
            "&" => left & right,
            "==" => i64::from(left == right),
            "!=" => i64::from(left != right),
            "<=" => i64::from(left <= right),
            ">=" => i64::from(left >= right),
            "<" => i64::from(left < right),
            ">" => i64::from(left > right),
            "<<" => left.wrapping_shl(right as u32),
            ">>" => left.wrapping_shr(right as u32),
            "+" => left.wrapping_add(right),
            "-" => left.wrapping_sub(right),
            "*" => left.wrapping_mul(right),
            "**" => {
                left.wrapping_pow(u32::try_from(right).map_err(|_| error("the exponent is out of range"))?)
            }
            _ if right == 0 => return Err(error("division by 0")),
            "/" => left.wrapping_div(right),
            _ => left.wrapping_rem(right),
        })
    }
}
