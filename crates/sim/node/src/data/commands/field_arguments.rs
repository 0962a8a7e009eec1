//! Argument parsing for hash commands with `FIELDS numfields field…`. Rules: DV-82.
//!
//! Redis 7.4, Redis 8 and Valkey each have a grammar and error texts of their own; all were compared with running servers.

use std::ops::Range;

use rcsim_protocol::{Change, Command, Reply, Version};

use super::expiry::{Conditions, Expiry, invalid_expire_time};
use crate::text::arguments::{
    argument_for_error, integer, required_integer, syntax_error, word, wrong_arity,
};

/// The latest time at which a field of Redis can expire, in Unix ms.
const LATEST_IN_REDIS: i64 = (1 << 46) - 1;

const CONDITIONS: [&str; 4] = ["nx", "xx", "gt", "lt"];
const TIME_OPTIONS: [&str; 4] = ["ex", "px", "exat", "pxat"];

const MISPLACED: &str = "Mandatory argument FIELDS is missing or not at the right position";
const MISCOUNTED: &str = "The `numfields` parameter must match the number of arguments";
const NOT_POSITIVE: &str = "Parameter `numFields` should be greater than 0";
const REPEATED: &str = "FIELDS keyword specified multiple times";
const MISSING: &str = "missing FIELDS argument";
const MISCOUNTED_IN_VALKEY: &str =
    "numfields should be greater than 0 and match the provided number of fields";

/// The indexes of the arguments after `FIELDS numfields`.
pub(super) type FieldWords = Range<usize>;

/// Parses the expiry time of hash fields, as Unix time in ms. The argument may be 0, but not negative.
pub(super) fn parse_field_expiry(
    command: &Command,
    expiry: Expiry,
    now_ms: i64,
    version: Version,
) -> Result<i64, Reply> {
    let number = required_integer(command, expiry.index)?;
    let is_redis = !version.has(Change::OwnFieldTtlSyntax);
    if number < 0 && is_redis {
        return Err(Reply::err("invalid expire time, must be >= 0"));
    }
    let at_ms = expiry
        .to_unix_ms(number, now_ms)
        .filter(|at_ms| number >= 0 && (!is_redis || *at_ms <= LATEST_IN_REDIS));
    at_ms.ok_or_else(|| invalid_expire_time(command))
}

/// Parses `key FIELDS numfields field…`. Valkey does not check the keyword FIELDS.
pub(super) fn parse_fields(
    command: &Command,
    version: Version,
    only_reads: bool,
) -> Result<FieldWords, Reply> {
    if !version.has(Change::OwnFieldTtlSyntax) {
        parse_trailing_fields(command, 2, "Number of fields must be a positive integer")
    } else if required_integer(command, 3)? == command.len() as i64 - 4 {
        Ok(4..command.len())
    } else if only_reads {
        Err(syntax_error())
    } else {
        Err(Reply::err(MISCOUNTED_IN_VALKEY))
    }
}

/// Parses the Redis syntax in which FIELDS is at index `keyword` and the fields are the last arguments.
fn parse_trailing_fields(command: &Command, keyword: usize, not_positive: &str) -> Result<FieldWords, Reply> {
    if !command.is(keyword, "fields") {
        return Err(Reply::err(MISPLACED));
    }
    let fields = field_range_from_count(command, keyword, 1).ok_or_else(|| Reply::err(not_positive))?;
    if fields.end == command.len() { Ok(fields) } else { Err(Reply::err(MISCOUNTED)) }
}

/// The argument range that the count after FIELDS announces, with `width` arguments per field. `None` if the count is not
/// a positive number.
fn field_range_from_count(command: &Command, keyword: usize, width: usize) -> Option<FieldWords> {
    let count = integer(command, keyword + 1).filter(|count| *count > 0)?;
    let words = usize::try_from(count).unwrap_or(usize::MAX).saturating_mul(width);
    Some(keyword + 2..words.saturating_add(keyword + 2))
}

/// Parses the Valkey syntax: options from index `first` up to FIELDS, then the fields as the last arguments.
fn parse_options_then_fields<T>(
    command: &Command,
    first: usize,
    width: usize,
    options: impl FnOnce(Range<usize>) -> Result<T, Reply>,
) -> Result<(T, FieldWords), Reply> {
    let miscounted = || Reply::err(MISCOUNTED_IN_VALKEY);
    let keyword =
        (first..command.len() - 1).find(|index| command.is(*index, "fields")).ok_or_else(miscounted)?;
    let options = options(first..keyword)?;
    required_integer(command, keyword + 1)?;
    let fields = field_range_from_count(command, keyword, width).filter(|fields| fields.end == command.len());
    Ok((options, fields.ok_or_else(miscounted)?))
}

fn argument_is_one_of(command: &Command, index: usize, words: &[&str]) -> bool {
    words.iter().any(|word| command.is(index, word))
}

fn unknown_argument(command: &Command, index: usize) -> Reply {
    Reply::err(format_args!("unknown argument: {}", argument_for_error(command, index)))
}

/// Parses the conditions and fields that follow the time in HEXPIRE and related commands.
pub(super) fn parse_conditions_and_fields(
    command: &Command,
    version: Version,
) -> Result<(Conditions, FieldWords), Reply> {
    if version.has(Change::OwnFieldTtlSyntax) {
        return parse_options_then_fields(command, 3, 1, |options| Conditions::parse(command, options));
    }
    if !version.has(Change::FieldOptionsGoAnywhere) {
        let keyword = 3 + usize::from(argument_is_one_of(command, 3, &CONDITIONS));
        return Ok((
            Conditions::parse(command, 3..keyword)?,
            parse_trailing_fields(command, keyword, NOT_POSITIVE)?,
        ));
    }
    let mut index = 3;
    let mut fields = None;
    let mut conditions = Vec::new();
    while index < command.len() {
        if argument_is_one_of(command, index, &CONDITIONS) {
            conditions.push(index);
            index += 1;
            continue;
        }
        match () {
            () if !command.is(index, "fields") => return Err(unknown_argument(command, index)),
            () if fields.is_some() => return Err(Reply::err(REPEATED)),
            () if index + 2 >= command.len() => {
                return Err(Reply::err("FIELDS requires at least numfields and one field argument"));
            }
            () => index = fields.insert(parse_non_trailing_fields(command, index, 1, NOT_POSITIVE)?).end,
        }
    }
    let fields = fields.ok_or_else(|| Reply::err(MISSING))?;
    if conditions
        .iter()
        .any(|index| !word(command, *index).eq_ignore_ascii_case(word(command, conditions[0])))
    {
        return Err(Reply::err("Multiple condition flags specified"));
    }
    Ok((Conditions::parse(command, conditions)?, fields))
}

/// Redis 8: options may follow the fields.
fn parse_non_trailing_fields(
    command: &Command,
    keyword: usize,
    width: usize,
    not_positive: &str,
) -> Result<FieldWords, Reply> {
    let fields = field_range_from_count(command, keyword, width)
        .filter(|fields| fields.len() / width <= i32::MAX as usize);
    let fields = fields.ok_or_else(|| Reply::err(not_positive))?;
    if fields.end <= command.len() { Ok(fields) } else { Err(Reply::err("wrong number of arguments")) }
}

/// The options of HGETEX and HSETEX.
#[derive(Default)]
pub(super) struct FieldOptions {
    pub(super) expiry: Option<Expiry>,
    /// PERSIST of HGETEX, or KEEPTTL of HSETEX.
    pub(super) persists_or_keeps: bool,
    /// FXX or FNX: all fields must be there, or none.
    pub(super) fields_exist: Option<bool>,
    /// XX or NX of Valkey 9.1: the key must be there, or not.
    pub(super) key_exists: Option<bool>,
}

/// The two commands that have these options.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum FieldAccess {
    Get,
    Set,
}

impl FieldAccess {
    /// The command's name, its option that conflicts with an expiry time, and the number of arguments per field.
    fn grammar(self) -> (&'static str, &'static str, usize) {
        match self {
            FieldAccess::Get => ("hgetex", "PERSIST", 1),
            FieldAccess::Set => ("hsetex", "KEEPTTL", 2),
        }
    }

    /// Parses options and fields. Redis validates an expiry time while parsing; for Valkey the caller does it later.
    pub(super) fn read(
        self,
        command: &Command,
        now_ms: i64,
        version: Version,
    ) -> Result<(FieldOptions, FieldWords), Reply> {
        if !version.has(Change::OwnFieldTtlSyntax) {
            return self.parse_redis_syntax(command, now_ms, version);
        }
        let options = |words| self.parse_valkey_options(command, words, version).ok_or_else(syntax_error);
        parse_options_then_fields(command, 2, self.grammar().2, options)
    }

    fn parse_redis_syntax(
        self,
        command: &Command,
        now_ms: i64,
        version: Version,
    ) -> Result<(FieldOptions, FieldWords), Reply> {
        let (name, flag, width) = self.grammar();
        let only_one =
            |options: &str| Reply::err(format_args!("Only one of {options} arguments can be specified"));
        let mut index = 2;
        let mut fields = None;
        let mut options = FieldOptions::default();
        while index < command.len() {
            if command.is(index, "fields") {
                match () {
                    () if fields.is_some() => return Err(Reply::err(REPEATED)),
                    () if index + 1 == command.len() => return Err(wrong_arity(name)),
                    () => {
                        index = fields
                            .insert(parse_non_trailing_fields(
                                command,
                                index,
                                width,
                                "invalid number of fields",
                            )?)
                            .end
                    }
                }
                continue;
            }
            let is_time = argument_is_one_of(command, index, &TIME_OPTIONS);
            if (is_time || command.is(index, flag)) && (options.expiry.is_some() || options.persists_or_keeps)
            {
                return Err(only_one(&format!("EX, PX, EXAT, PXAT or {flag}")));
            } else if is_time {
                let expiry =
                    Expiry::parse_option(command, index).ok_or_else(|| Reply::err("missing expire time"))?;
                parse_field_expiry(command, expiry, now_ms, version)?;
                (options.expiry, index) = (Some(expiry), index + 1);
            } else if command.is(index, flag) {
                options.persists_or_keeps = true;
            } else if self == FieldAccess::Get || !argument_is_one_of(command, index, &["fxx", "fnx"]) {
                return Err(unknown_argument(command, index));
            } else if options.fields_exist.replace(command.is(index, "fxx")).is_some() {
                return Err(only_one("FXX or FNX"));
            }
            index += 1;
        }
        Ok((options, fields.ok_or_else(|| Reply::err(MISSING))?))
    }

    /// An option may be repeated, but not contradicted.
    fn parse_valkey_options(
        self,
        command: &Command,
        mut words: Range<usize>,
        version: Version,
    ) -> Option<FieldOptions> {
        let mut options = FieldOptions::default();
        let agrees = |known: &mut Option<bool>, wanted| known.replace(wanted) != Some(!wanted);
        while let Some(index) = words.next() {
            let is_allowed = if let Some(expiry) = Expiry::parse_option(command, index) {
                let old = options.expiry.replace(expiry);
                words.next().is_some() && old.is_none_or(|old| old.is_same_option(expiry))
            } else if command.is(index, self.grammar().1) {
                options.persists_or_keeps = true;
                true
            } else if self == FieldAccess::Set && argument_is_one_of(command, index, &["fxx", "fnx"]) {
                agrees(&mut options.fields_exist, command.is(index, "fxx"))
            } else if self == FieldAccess::Set
                && version.has(Change::HsetexChecksKey)
                && argument_is_one_of(command, index, &["xx", "nx"])
            {
                agrees(&mut options.key_exists, command.is(index, "xx"))
            } else {
                false
            };
            if !is_allowed || options.expiry.is_some() && options.persists_or_keeps {
                return None;
            }
        }
        Some(options)
    }
}
