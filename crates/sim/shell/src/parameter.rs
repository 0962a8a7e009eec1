//! The values of parameters, and the operations of `${…}`.

use crate::interpreter::{Flow, Interpreter, locked};
use crate::machine::Dialect;
use crate::pattern::Pattern;
use crate::syntax::{Parameter, ParameterOperation, Word};
use crate::variables::is_name;

/// Variables that bash sets by itself and that are not implemented.
const OF_BASH: [&str; 14] = [
    "BASHPID",
    "BASH_ARGV",
    "BASH_COMMAND",
    "BASH_LINENO",
    "BASH_SUBSHELL",
    "BASH_VERSINFO",
    "EPOCHREALTIME",
    "EPOCHSECONDS",
    "FUNCNAME",
    "HOSTTYPE",
    "MACHTYPE",
    "OSTYPE",
    "SHELLOPTS",
    "SRANDOM",
];

/// The result of a parameter expansion.
pub(crate) enum Expanded<'p> {
    One(String),
    /// All arguments, or all elements of an array.
    All(Vec<String>),
    /// The word of `${NAME:-word}`, which is expanded in the parameter's place.
    Word(&'p Word),
}

impl Parameter {
    fn selector(&self) -> Option<String> {
        self.index.as_ref().map_or_else(|| Some(self.name.clone()), Word::literal)
    }

    /// Whether the parameter stands for all arguments, or for all elements of an array.
    fn is_all(&self) -> bool {
        matches!(self.selector().as_deref(), Some("@" | "*"))
    }

    /// Whether all elements form one word in quotes: `$*`.
    pub(crate) fn is_joined(&self) -> bool {
        self.selector().as_deref() == Some("*")
    }

    fn exists_in(&self, dialect: Dialect) -> bool {
        let needs_bash = self.index.is_some()
            || matches!(self.operation, ParameterOperation::Indirect | ParameterOperation::Case(..));
        let needs_ash =
            matches!(self.operation, ParameterOperation::Replace(..) | ParameterOperation::Slice(..));
        match dialect {
            Dialect::Dash => !needs_bash && !needs_ash,
            Dialect::Ash => !needs_bash,
            Dialect::Bash | Dialect::Generic => true,
        }
    }
}

impl Interpreter {
    pub(crate) fn all_arguments(&self) -> Result<Vec<String>, Flow> {
        self.meter().spend(self.arguments.iter().map(|it| 8 + it.len() / 8).sum())?;
        Ok(self.arguments.to_vec())
    }

    /// The value of a variable or a special parameter; `None` if it is unset. `SECONDS` needs the clock and is not here.
    pub(crate) fn scalar(&self, name: &str) -> Result<Option<String>, Flow> {
        if let Some(text) = self.variables.text(name) {
            return self.meter().spend(text.len() / 64).map(|()| Some(text.to_owned()));
        }
        Ok(Some(match name {
            "#" => self.arguments.len().to_string(),
            "?" => self.status.to_string(),
            "$" => self.shell_id.to_string(),
            "!" => return Ok(self.last_job.map(|job| job.to_string())),
            "RANDOM" if self.dialect != Dialect::Dash => {
                let mut processes = locked(&self.shared.processes);
                processes.random = processes.random.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
                (processes.random >> 17).to_string()
            }
            "UID" | "EUID" if self.dialect == Dialect::Bash => "0".to_owned(),
            "BASH" if self.dialect == Dialect::Bash => "/bin/bash".to_owned(),
            "PIPESTATUS" if self.is_bash() => return Ok(self.pipe_statuses.first().map(i32::to_string)),
            // Scripts print it in messages only.
            "LINENO" if self.dialect != Dialect::Dash => "?".to_owned(),
            _ if ["-", "PPID"].contains(&name)
                || self.is_bash() && (OF_BASH.contains(&name) || ["_", "SECONDS"].contains(&name)) =>
            {
                return Err(self.refuse(format_args!("the parameter ${name}")));
            }
            _ => match name.parse::<usize>() {
                Ok(0) => self.name.clone(),
                Ok(number) => return Ok(self.arguments.get(number - 1).cloned()),
                Err(_) => return Ok(None),
            },
        }))
    }

    /// The place of an element; a negative index counts from the end.
    pub(crate) fn array_place(&self, name: &str, index: i64) -> Result<i64, Flow> {
        let place = if index < 0 { index + self.variables.get(name).map_or(0, |it| it.end()) } else { index };
        if place < 0 {
            Err(self.refuse(format_args!("the index {index} before the start of {name}")))
        } else {
            Ok(place)
        }
    }

    pub(crate) fn element(&self, name: &str, index: i64) -> Result<Option<String>, Flow> {
        if name == "PIPESTATUS" {
            return Ok(usize::try_from(index)
                .ok()
                .and_then(|it| self.pipe_statuses.get(it))
                .map(i32::to_string));
        }
        match self.array_place(name, index)? {
            0 => self.scalar(name),
            place => Ok(self.variables.get(name).and_then(|it| it.elements().get(&place)).cloned()),
        }
    }

    /// The values of a parameter without its operation: none if it is unset.
    async fn values(&mut self, parameter: &Parameter) -> Result<Vec<String>, Flow> {
        let name = parameter.name.as_str();
        let value = match &parameter.index {
            None if parameter.is_all() => return self.all_arguments(),
            None if name == "SECONDS" && self.is_bash() => Some((self.now_ms().await / 1_000).to_string()),
            None => self.scalar(name)?,
            Some(_) if parameter.is_all() && name == "PIPESTATUS" => {
                return Ok(self.pipe_statuses.iter().map(i32::to_string).collect());
            }
            Some(_) if parameter.is_all() => {
                let Some(variable) = self.variables.get(name) else {
                    return Ok(self.scalar(name)?.into_iter().collect());
                };
                self.meter().spend(variable.elements().values().map(|it| 8 + it.len() / 8).sum())?;
                return Ok(variable.elements().values().cloned().collect());
            }
            Some(index) => {
                let index = self.calculate(index).await?;
                self.element(name, index)?
            }
        };
        Ok(value.into_iter().collect())
    }

    pub(crate) async fn parameter<'p>(&mut self, parameter: &'p Parameter) -> Result<Expanded<'p>, Flow> {
        let name = &parameter.name;
        let is_all = parameter.is_all();
        if !parameter.exists_in(self.dialect) {
            return Err(
                self.fail_expansion(format_args!("${{{name}…}}: Bad substitution (this is syntax of bash)"))
            );
        }
        if is_all
            && parameter.index.is_some()
            && parameter.operation == ParameterOperation::Length
            && name != "PIPESTATUS"
        {
            if self.settings.ends_at_unset && self.variables.get(name).is_none() {
                return Err(self.fail_expansion(format_args!("{name}: unbound variable")));
            }
            return Ok(Expanded::One(
                self.variables.get(name).map_or(0, |it| it.elements().len()).to_string(),
            ));
        }
        let mut values = Box::pin(self.values(parameter)).await?;
        if let ParameterOperation::Default(sign, or_empty, word) = &parameter.operation {
            let is_empty = values.len() <= 1 && values.iter().all(String::is_empty);
            let is_set = if *or_empty { !is_empty } else { !values.is_empty() || is_all && !self.is_bash() };
            match (sign, is_set) {
                ('+', true) | ('-', false) => return Ok(Expanded::Word(word)),
                ('+', false) => values.clear(),
                ('=', false) if !is_name(name) || parameter.index.is_some() => {
                    return Err(self.refuse(format_args!("${{{name}=…}}")));
                }
                ('=', false) => {
                    values = vec![self.text(word).await?];
                    self.set_variable(name, values[0].clone())?;
                }
                ('?', false) => {
                    let text = self.text(word).await?;
                    return Err(self.fail_unset(
                        name,
                        if text.is_empty() { "parameter null or not set" } else { &text },
                    ));
                }
                _ => (),
            }
        } else if values.is_empty() && !is_all && self.settings.ends_at_unset {
            return Err(
                self.fail_unset(name, if self.is_bash() { "unbound variable" } else { "parameter not set" })
            );
        } else if parameter.operation == ParameterOperation::Length {
            if is_all && !self.is_bash() {
                return Err(self.refuse(format_args!("${{#{name}}} outside of bash")));
            }
            return Ok(Expanded::One(if is_all { values.len() } else { values.concat().len() }.to_string()));
        } else if parameter.operation != ParameterOperation::None {
            values = Box::pin(self.operate(parameter, values)).await?;
        }
        Ok(if is_all { Expanded::All(values) } else { Expanded::One(values.pop().unwrap_or_default()) })
    }

    async fn operate(&mut self, parameter: &Parameter, values: Vec<String>) -> Result<Vec<String>, Flow> {
        if parameter.is_all() && !self.is_bash() {
            return Err(self.refuse(format_args!("an operation on ${} outside of bash", parameter.name)));
        }
        match &parameter.operation {
            ParameterOperation::None | ParameterOperation::Length | ParameterOperation::Default(..) => {
                Ok(values)
            }
            ParameterOperation::Indirect => self.indirect(parameter, &values),
            ParameterOperation::Trim(side, longest, word) => {
                let pattern = self.pattern(word).await?;
                let trim = |text: &String| match side {
                    '#' => Ok(text[pattern.prefix(text, *longest, self.meter())?.unwrap_or(0)..].to_owned()),
                    _ => Ok(text[..text.len() - pattern.suffix(text, *longest, self.meter())?.unwrap_or(0)]
                        .to_owned()),
                };
                values.iter().map(trim).collect()
            }
            ParameterOperation::Replace(mode, word, by) => {
                let pattern = self.pattern(word).await?;
                let by = self.text_with(by, |text, quoted| text.push_str(&quoted.replace('&', "\0"))).await?;
                if by.contains('&') && self.dialect == Dialect::Bash {
                    return Err(self.refuse("an unquoted \"&\" in the replacement of ${NAME/…/…}"));
                }
                let by = by.replace('\0', "&");
                values.iter().map(|text| self.replace(text, &pattern, &by, *mode)).collect()
            }
            ParameterOperation::Slice(offset, length) => {
                let offset = self.calculate(offset).await?;
                let length = match length {
                    Some(length) => Some(self.calculate(length).await?),
                    None => None,
                };
                self.slice(parameter, values, offset, length)
            }
            ParameterOperation::Case(sign, all) => {
                let change = |mut text: String| {
                    let end = if *all { text.len() } else { 1 };
                    text.get_mut(..end).map(if *sign == '^' {
                        str::make_ascii_uppercase
                    } else {
                        str::make_ascii_lowercase
                    });
                    text
                };
                Ok(values.into_iter().map(change).collect())
            }
        }
    }

    /// `${!NAME}` and `${!NAME[@]}`
    fn indirect(&self, parameter: &Parameter, values: &[String]) -> Result<Vec<String>, Flow> {
        match values {
            _ if parameter.is_all() && parameter.index.is_some() => {
                let indexes =
                    self.variables.get(&parameter.name).into_iter().flat_map(|it| it.elements().keys());
                Ok(indexes.map(i64::to_string).collect())
            }
            [name] if is_name(name) || name.parse::<usize>().is_ok() => match self.scalar(name)? {
                None if self.settings.ends_at_unset => Err(self.fail_unset(name, "unbound variable")),
                value => Ok(value.into_iter().collect()),
            },
            _ => Err(self.refuse(format_args!(
                "${{!{}}} with the value \"{}\"",
                parameter.name,
                values.join(" ")
            ))),
        }
    }

    /// A negative offset counts from the end, and a negative length leaves out letters there.
    fn slice(
        &self,
        parameter: &Parameter,
        mut values: Vec<String>,
        offset: i64,
        length: Option<i64>,
    ) -> Result<Vec<String>, Flow> {
        let unknown = || self.refuse(format_args!("this slice of {}", parameter.name));
        let bounds = |count: usize| {
            let count = count as i64;
            let start = if offset < 0 { count + offset } else { offset };
            let end = length.map_or(count, |length| {
                if length < 0 { count + length } else { start.saturating_add(length).min(count) }
            });
            match start {
                _ if start < 0 && !self.is_bash() => Err(unknown()),
                _ if start < 0 || start > count => Ok(0..0),
                _ if end < start => Err(unknown()),
                _ => Ok(start as usize..end as usize),
            }
        };
        if !parameter.is_all() {
            return values
                .iter()
                .map(|text| Ok(text.get(bounds(text.len())?).ok_or_else(unknown)?.to_owned()))
                .collect();
        }
        let has_holes = self
            .variables
            .get(&parameter.name)
            .is_some_and(|it| it.end() != values.len() as i64 || !it.is_array);
        if has_holes || length.is_some_and(|length| length < 0) {
            return Err(unknown());
        }
        if parameter.index.is_none() {
            values.insert(0, self.name.clone());
        }
        Ok(values[bounds(values.len())?].to_vec())
    }

    fn replace(&self, text: &str, pattern: &Pattern, by: &str, mode: Option<char>) -> Result<String, Flow> {
        let meter = self.meter();
        meter.spend(by.len())?;
        match mode {
            Some('#') => {
                return Ok(pattern
                    .prefix(text, true, meter)?
                    .map_or_else(|| text.to_owned(), |it| format!("{by}{}", &text[it..])));
            }
            Some('%') => {
                let found = pattern.suffix(text, true, meter)?;
                return Ok(
                    found.map_or_else(|| text.to_owned(), |it| format!("{}{by}", &text[..text.len() - it]))
                );
            }
            _ if text.is_empty() && pattern.literal().is_none() && pattern.matches("", meter)? => {
                return Ok(by.to_owned());
            }
            _ => (),
        }
        let mut result = String::new();
        let mut rest = text;
        while let Some(letter) = rest.chars().next() {
            let Some(length) = pattern.prefix(rest, true, meter)?.filter(|length| *length > 0) else {
                result.push(letter);
                rest = &rest[letter.len_utf8()..];
                continue;
            };
            result.push_str(by);
            meter.spend(by.len())?;
            meter.fit(result.len())?;
            rest = &rest[length..];
            if mode.is_none() {
                break;
            }
        }
        Ok(result + rest)
    }
}
