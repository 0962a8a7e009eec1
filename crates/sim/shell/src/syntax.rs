//! The tree of a script.

use std::ops::Range;
use std::sync::Arc;

/// Commands, one after the other.
pub type List = Vec<Statement>;

/// One command of a list.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Statement {
    /// Pipelines that are joined by `&&` and `||`.
    pub chain: Chain,
    /// Whether the statement ends with `&`.
    pub in_background: bool,
}

/// Pipelines that are joined by `&&` and `||`, from left to right.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Chain {
    /// The first one.
    pub first: Pipeline,
    /// The others, each with whether it runs after a success (`&&`) or after a failure.
    pub rest: Vec<(bool, Pipeline)>,
}

/// Commands that are joined by `|`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Pipeline {
    /// Whether `!` stands before it.
    pub negated: bool,
    /// The commands of the pipeline; there is at least one.
    pub commands: Vec<ShellCommand>,
}

/// A command with its redirections.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShellCommand {
    /// The kind of command, with its parts.
    pub kind: CommandKind,
    /// The command's redirections, in their order.
    pub redirections: Vec<Redirection>,
    /// Where the command's first word stands in the text.
    pub at: Range<usize>,
}

/// The kinds of commands.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommandKind {
    /// Assignments, and the words of a command.
    Simple {
        /// The assignments before the words.
        assignments: Vec<Assignment>,
        /// None if there are only assignments.
        words: Vec<Word>,
    },
    /// `{ …; }`
    Group(List),
    /// `( … )`
    Subshell(List),
    /// `if`, with conditions and what follows them, and `else`.
    If(Vec<(List, List)>, Option<List>),
    /// `while` and `until`.
    Loop {
        /// The condition.
        condition: List,
        /// Whether the loop ends at a success: `until`.
        until: bool,
        /// What is repeated.
        body: List,
    },
    /// `for NAME in …`
    For {
        /// The variable.
        name: String,
        /// The values; `None` for the arguments of the script.
        values: Option<Vec<Word>>,
        /// What is repeated.
        body: List,
    },
    /// `for ((…; …; …))`
    Count {
        /// Start, condition and step.
        parts: [Word; 3],
        /// What is repeated.
        body: List,
    },
    /// `case`, with patterns and what follows them.
    Case(Word, Vec<(Vec<Word>, List)>),
    /// A function with this name.
    Function(String, Arc<ShellCommand>),
    /// `((…))`
    Arithmetic(Word),
    /// `[[ … ]]`
    Condition(Test),
}

/// The condition between `[[` and `]]`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Test {
    /// `! …`
    Not(Box<Test>),
    /// `… && …`
    All(Vec<Test>),
    /// `… || …`
    Any(Vec<Test>),
    /// An operator such as `-f`, and its operand.
    Unary(String, Word),
    /// Two operands with an operator such as `==` between them.
    Binary(Word, String, Word),
}

/// `NAME=value`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Assignment {
    /// The variable.
    pub name: String,
    /// `NAME[index]=value`.
    pub index: Option<Word>,
    /// Whether the assignment uses `+=`.
    pub appends: bool,
    /// The value.
    pub value: Assigned,
}

/// An assigned value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Assigned {
    /// One text.
    Text(Word),
    /// `(a b c)`
    Array(Vec<Word>),
}

/// A redirection.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Redirection {
    /// The file descriptor; `None` for `&>`, which means 1 and 2.
    pub descriptor: Option<u32>,
    /// What the descriptor is connected to.
    pub to: RedirectionTarget,
}

/// What a file descriptor is connected to.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RedirectionTarget {
    /// `< file`
    Read(Word),
    /// `> file`
    Write(Word),
    /// `>> file`
    Append(Word),
    /// `<> file`
    ReadWrite(Word),
    /// `>&2`
    Duplicate(Word),
    /// A here-document or here-string.
    Text(Word),
}

/// A word: pieces without blanks between them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Word {
    /// The pieces, in order.
    pub pieces: Vec<Piece>,
    /// Where the word stands in the text.
    pub at: Range<usize>,
}

/// A piece of a word. The flag says whether it is quoted.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Piece {
    /// Text.
    Text(String, bool),
    /// `$NAME` and `${…}`
    Parameter(Parameter, bool),
    /// `$(…)`
    Command(Arc<List>, bool),
    /// `$((…))`
    Arithmetic(Word, bool),
    /// `<(…)`
    Process(Arc<List>),
    /// An assignment as the argument of `export`, `local` and the like; it is the only piece of its word.
    Assignment(Box<Assignment>),
}

/// A parameter expansion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Parameter {
    /// A variable, a number, or one of `@*#?$!-`.
    pub name: String,
    /// `${NAME[index]}`; `@` and `*` stand for all elements.
    pub index: Option<Word>,
    /// What is done with the value.
    pub operation: ParameterOperation,
}

/// What is done with the value of a parameter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ParameterOperation {
    /// Nothing.
    None,
    /// `${#NAME}`
    Length,
    /// `${!NAME}`, and the indexes of an array for `${!NAME[@]}`
    Indirect,
    /// `-`, `=`, `?` and `+`, with whether an empty value counts as unset.
    Default(char, bool, Word),
    /// `#` and `%` remove a prefix or a suffix; with whether the longest.
    Trim(char, bool, Word),
    /// `${NAME/pattern/text}`, with the `/`, `#` or `%` before the pattern.
    Replace(Option<char>, Word, Word),
    /// `${NAME:offset:length}`
    Slice(Word, Option<Word>),
    /// `^` and `,`, with whether all letters change.
    Case(char, bool),
}

impl Word {
    /// The text if nothing in it is expanded.
    pub fn literal(&self) -> Option<String> {
        let texts = self.pieces.iter().map(|piece| match piece {
            Piece::Text(text, _) => Some(text.as_str()),
            _ => None,
        });
        texts.collect()
    }
}

/// Calls `visit` for each simple command of a list that begins with a literal word.
pub fn visit_commands<'l>(list: &'l List, visit: &mut dyn FnMut(&'l Word, &'l [Word])) {
    for statement in list {
        let others = statement.chain.rest.iter().map(|(_, pipeline)| pipeline);
        for command in std::iter::once(&statement.chain.first).chain(others).flat_map(|it| &it.commands) {
            visit_command(command, visit);
        }
    }
}

fn visit_command<'l>(command: &'l ShellCommand, visit: &mut dyn FnMut(&'l Word, &'l [Word])) {
    match &command.kind {
        CommandKind::Simple { assignments, words } => {
            if let Some((name, values)) = words.split_first() {
                visit(name, values);
            }
            assignments.iter().for_each(|assignment| visit_assignment(assignment, visit));
            words.iter().for_each(|word| visit_word(word, visit));
        }
        CommandKind::Group(list) | CommandKind::Subshell(list) => visit_commands(list, visit),
        CommandKind::If(branches, otherwise) => {
            for (condition, body) in branches {
                visit_commands(condition, visit);
                visit_commands(body, visit);
            }
            otherwise.iter().for_each(|list| visit_commands(list, visit));
        }
        CommandKind::Loop { condition, body, .. } => {
            visit_commands(condition, visit);
            visit_commands(body, visit);
        }
        CommandKind::For { values, body, .. } => {
            values.iter().flatten().for_each(|word| visit_word(word, visit));
            visit_commands(body, visit);
        }
        CommandKind::Count { body, .. } => visit_commands(body, visit),
        CommandKind::Case(_, arms) => arms.iter().for_each(|(_, body)| visit_commands(body, visit)),
        CommandKind::Function(_, body) => visit_command(body, visit),
        CommandKind::Arithmetic(_) => (),
        CommandKind::Condition(test) => visit_test(test, visit),
    }
}

fn visit_assignment<'l>(assignment: &'l Assignment, visit: &mut dyn FnMut(&'l Word, &'l [Word])) {
    match &assignment.value {
        Assigned::Text(word) => visit_word(word, visit),
        Assigned::Array(words) => words.iter().for_each(|word| visit_word(word, visit)),
    }
}

fn visit_test<'l>(test: &'l Test, visit: &mut dyn FnMut(&'l Word, &'l [Word])) {
    match test {
        Test::Not(inner) => visit_test(inner, visit),
        Test::All(tests) | Test::Any(tests) => tests.iter().for_each(|test| visit_test(test, visit)),
        Test::Unary(_, word) => visit_word(word, visit),
        Test::Binary(left, _, right) => [left, right].into_iter().for_each(|word| visit_word(word, visit)),
    }
}

fn visit_word<'l>(word: &'l Word, visit: &mut dyn FnMut(&'l Word, &'l [Word])) {
    for piece in &word.pieces {
        match piece {
            Piece::Command(list, _) | Piece::Process(list) => visit_commands(list, visit),
            Piece::Assignment(assignment) => visit_assignment(assignment, visit),
            _ => (),
        }
    }
}
