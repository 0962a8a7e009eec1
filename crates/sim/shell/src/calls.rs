//! Finds and calls functions, builtins, programs and script files.

use std::collections::BTreeMap;
use std::sync::Arc;

use crate::command_table::{self, CommandClass, CommandEntry, Run};
use crate::files::{PathKind, split_path};
use crate::interpreter::{CommandOutcome, Flow, Interpreter, Running, Settings, locked};
use crate::machine::{Call, DETACHED, Dialect, Folder, STAYS, Writer};
use crate::options::Options;
use crate::parser::{OVER_LIMIT, SyntaxError, parse, parse_lines};
use crate::processes::MAIN_PROCESS;
use crate::redirection::Stream;
use crate::syntax::{ShellCommand, visit_commands};
use crate::variables::Variables;

/// Words of bash that are not implemented. The other shells do not find them.
const BASH_WORDS: [&str; 8] = ["[[", "function", "select", "pushd", "popd", "coproc", "builtin", "compgen"];

/// The variable that marks a container with `tty` or `stdin_open`, whose standard input never ends.
pub const OPEN_INPUT_VARIABLE: &str = "RCSIM_OPEN_INPUT";

/// The thing that a command name stands for.
pub(crate) enum Callee {
    Builtin(&'static CommandEntry),
    Tool(&'static CommandEntry),
    MachineProgram,
    /// A script file, by its path.
    Script(String),
    /// The real shell would not find it, either.
    Missing,
    /// The image may have it.
    Unknown,
}

impl Interpreter {
    /// Looks for a builtin, if they count, and then for a program.
    pub(crate) fn find(&self, name: &str, in_shell: bool) -> Callee {
        let program = name.rsplit('/').next().unwrap_or(name);
        let entry = command_table::find(program);
        if let Some(entry) =
            entry.filter(|it| in_shell && program == name && it.class.is_builtin_of(self.dialect))
        {
            return Callee::Builtin(entry);
        }
        if program != name && self.file(name).is_some() {
            return Callee::Script(name.to_owned());
        }
        if self.machine.has(program) {
            return Callee::MachineProgram;
        }
        let is_lacking = !locked(&self.shared.processes).has_installed && self.machine.lacks(program);
        if let Some(entry) = entry.filter(|it| it.class.is_program() && !is_lacking) {
            return Callee::Tool(entry);
        }
        if program != name {
            let folder = self.machine.folder(split_path(&self.absolute(name)).0);
            let is_gone = folder != Folder::Unknown && self.path_kind(name) == PathKind::Missing;
            return if is_gone || is_lacking { Callee::Missing } else { Callee::Unknown };
        }
        let folders = self.variables.text("PATH").unwrap_or_default().split(':').take(100);
        if let Some(path) =
            folders.map(|folder| format!("{folder}/{name}")).find(|path| self.file(path).is_some())
        {
            return Callee::Script(path);
        }

        match BASH_WORDS.contains(&name) {
            true if self.is_bash() => Callee::Unknown,
            false if is_program_name(name) && !is_lacking && entry.is_none() => Callee::Unknown,
            _ => Callee::Missing,
        }
    }

    /// Calls a command. Functions and builtins count only `in_shell`, not when a program such as `env` calls it.
    pub(crate) fn call(&mut self, words: Vec<String>, in_shell: bool) -> Running<'_, i32> {
        let function = if in_shell { words.first().and_then(|name| self.functions.get(name)) } else { None };
        match function.cloned() {
            Some(body) => Box::pin(self.call_function(body, words)),
            None => self.call_command(words, in_shell),
        }
    }

    /// Calls a command that is not a function.
    pub(crate) fn call_command(&mut self, words: Vec<String>, in_shell: bool) -> Running<'_, i32> {
        Box::pin(async move {
            let Some(name) = words.first() else { return Ok(0) };
            match self.find(name, in_shell) {
                Callee::Builtin(entry) | Callee::Tool(entry) => {
                    if self.waits_for_typing(entry.name, &words[1..]) {
                        return self.rest(entry.name).await;
                    }
                    let options = Options::parse(entry, &words[1..], self)?;
                    match entry.run {
                        Run::Now(run) => run(self, &options),
                        Run::Later(run) => {
                            self.descend()?;
                            let outcome = run(self, &options).await;
                            self.depth -= 1;
                            outcome
                        }
                    }
                }
                Callee::MachineProgram => Box::pin(self.call_program(words)).await,
                Callee::Script(path) => Box::pin(self.call_script(path, &words[1..])).await,
                Callee::Missing => Ok(self.report_missing(name)),
                Callee::Unknown => Err(self.refuse(format_args!("the program \"{name}\""))),
            }
        })
    }

    /// Whether a command reads the open standard input of a container, at which nobody types.
    fn waits_for_typing(&self, command: &str, arguments: &[String]) -> bool {
        let is_reader = match command {
            "sh" | "bash" | "ash" | "dash" => {
                arguments.iter().all(|word| ["-i", "-l"].contains(&word.as_str()))
            }
            "cat" => arguments.is_empty(),
            _ => command == "read",
        };
        is_reader
            && matches!(self.streams.get(&0), Some(Stream::Null))
            && self.variables.text(OPEN_INPUT_VARIABLE).is_some()
    }

    fn report_missing(&self, name: &str) -> i32 {
        let words = if self.dialect == Dialect::Bash && !name.contains('/') {
            "command not found"
        } else {
            "not found"
        };
        self.complain(format_args!("{}: {words}", name.replace('\r', "\\r")));
        127
    }

    async fn call_function(&mut self, body: Arc<ShellCommand>, mut words: Vec<String>) -> CommandOutcome {
        words.remove(0);
        let arguments = std::mem::replace(&mut self.arguments, Arc::new(words));
        let error_trap = if self.settings.inherits_error_trap { None } else { self.error_trap.take() };
        let loops = std::mem::take(&mut self.loops);
        self.is_last = false;
        self.frames.push(BTreeMap::new());
        let outcome = self.command(&body).await;
        let hidden = self.frames.pop().unwrap_or_default();
        self.variables.restore(hidden.into_values());
        (self.arguments, self.loops) = (arguments, loops);
        self.error_trap = self.error_trap.take().or(error_trap);
        match outcome {
            Err(Flow::Return(status)) => Ok(status),
            other => other,
        }
    }

    /// A call for the machine, with a new process ID.
    pub(crate) fn prepare_call(
        &self,
        words: Vec<String>,
        input: String,
        [out, err]: [Writer; 2],
    ) -> Result<Call, Flow> {
        let environment = self.variables.environment();
        self.meter()
            .spend(self.variables.count() + environment.values().map(String::len).sum::<usize>() / 16)?;
        self.meter().note_wait();
        Ok(Call {
            words,
            environment,
            input: Some(input).filter(|text| !text.is_empty()),
            out,
            err,
            is_foreground: self.process == MAIN_PROCESS,
            shared: Arc::clone(&self.shared),
            folder: self.folder.clone(),
            process: locked(&self.shared.processes).new_id(),
        })
    }

    async fn call_program(&mut self, words: Vec<String>) -> CommandOutcome {
        let input = if reads_input(&words) { self.take_input() } else { String::new() };
        let call = self.prepare_call(words.clone(), input, [self.writer(1), self.writer(2)])?;
        let id = call.process;
        if self.is_last {
            self.change_process(|process| process.replaced_by = Some(id));
        }
        match self.outside(self.machine.run(call)).await {
            DETACHED => self.register(id, 0, Some(words)).map(|()| 0),
            STAYS => {
                self.register(id, self.process, Some(words))?;
                Ok(self.wait_for(id).await)
            }
            status => Ok(status),
        }
    }

    /// Runs a file with the program that its `#!` line names.
    async fn call_script(&mut self, path: String, arguments: &[String]) -> CommandOutcome {
        let text = self.read_file(&path)?.unwrap_or_default();
        let mut words = match text.split('\n').next().and_then(|line| line.strip_prefix("#!")) {
            Some(line) => {
                let line =
                    if self.sh == Dialect::Generic { line.trim() } else { line.trim_matches([' ', '\t']) };
                line.splitn(2, [' ', '\t']).map(|word| word.trim_start().to_owned()).collect()
            }
            None => vec![if self.dialect == Dialect::Bash { "bash" } else { "sh" }.to_owned()],
        };
        if words[0].ends_with('\r') {
            return Ok(self.report_missing(&words[0]));
        }
        words.push(path);
        words.extend_from_slice(arguments);
        self.descend()?;
        let outcome = self.call_command(words, false).await;
        self.depth -= 1;
        outcome
    }

    /// A shell that a program starts: it has only the exported variables.
    pub(crate) fn child_shell(&self, dialect: Dialect, name: &str) -> Result<Box<Interpreter>, Flow> {
        let mut inner = self.subshell()?;
        inner.variables = Variables::default();
        for (name, value) in self.variables.environment() {
            self.meter().spend(name.len() + value.len())?;
            inner.variables.export(&name, &value);
        }
        Arc::make_mut(&mut inner.functions).retain(|name, _| {
            dialect == Dialect::Bash && self.variables.text(&exported_function(name)).is_some()
        });
        (inner.dialect, inner.name, inner.settings) = (dialect, name.to_owned(), Settings::default());
        (inner.frames, inner.error_trap, inner.last_job) = (Vec::new(), None, None);
        (inner.conditions, inner.loops, inner.sourced, inner.status) = (0, 0, 0, 0);
        (inner.owns_process, inner.shell_id) = (self.is_last, locked(&self.shared.processes).new_id());
        inner.set_own_variables();
        Ok(inner)
    }

    /// Executes the script that the machine was given, with the options of its `#!` line.
    pub(crate) async fn main_script(&mut self, text: &str) -> CommandOutcome {
        let line = text.lines().next().and_then(|line| line.strip_prefix("#!")).unwrap_or_default();
        let options: Vec<String> =
            line.split_whitespace().skip_while(|it| !it.starts_with('-')).map(str::to_owned).collect();
        self.apply_settings(&options)?;
        self.evaluate(text).await
    }

    /// Reads and executes a text in this shell, line by line.
    pub(crate) fn evaluate<'a>(&'a mut self, text: &'a str) -> Running<'a, i32> {
        Box::pin(async move {
            self.meter().spend(text.len())?;
            let (lines, error) = parse_lines(text, self.dialect);
            if let Some(limit) = error.as_ref().and_then(|error| error.message.strip_prefix(OVER_LIMIT)) {
                return Err(self.meter().exceed(limit));
            }
            // A tree takes far more memory than its text, and recursion keeps one for each level.
            let mut words = lines.iter().map(Vec::len).sum::<usize>();
            lines
                .iter()
                .for_each(|line| visit_commands(line, &mut |_, arguments| words += 1 + arguments.len()));
            self.meter().spend(32 * words)?;
            let mut status = 0;
            for line in &lines {
                status = match self.list(line).await {
                    Err(Flow::SkipLine) if self.settings.ends_at_error => return Err(Flow::Exit(1)),
                    Err(Flow::SkipLine) => 1,
                    outcome => outcome?,
                };
                self.status = status;
            }
            error.map_or(Ok(status), |error| Err(self.fail_syntax(text, &error)))
        })
    }

    /// A syntax error is the real shell's if only the dialect causes it. Any other may be a gap of this parser.
    fn fail_syntax(&self, text: &str, error: &SyntaxError) -> Flow {
        let line = text.bytes().take(error.at.start).filter(|byte| *byte == b'\n').count() + 1;
        if self.dialect == Dialect::Generic || parse(text).is_err() {
            return self.meter().refuse(format!("{}, line {line}: {}", self.name, error.message));
        }
        let cause = if text.contains('\r') { "the lines end in CR LF" } else { "this is syntax of bash" };
        self.complain(format_args!("{line}: syntax error: {} ({cause})", error.message));
        Flow::Exit(2)
    }
}

/// Whether an image may have a program with this name. `--port` and `host:6379` are "not found" in every image.
pub fn is_program_name(name: &str) -> bool {
    name.starts_with(|letter: char| letter.is_ascii_alphabetic() || letter == '_')
        && name.chars().all(|letter| letter.is_ascii_alphanumeric() || "_-.+".contains(letter))
}

/// The variable that marks a function as exported.
pub(crate) fn exported_function(name: &str) -> String {
    format!("BASH_FUNC_{name}%%")
}

/// Whether a program of the machine reads its standard input. redis-cli with a command does not, and so leaves the lines
/// of a `while read` loop alone.
fn reads_input(words: &[String]) -> bool {
    const WITH_VALUE: [&str; 17] = [
        "-h", "-p", "-a", "-u", "-n", "-s", "-r", "-i", "-d", "-D", "-t", "--user", "--pass", "--cert",
        "--key", "--cacert", "--sni",
    ];
    if !words[0].ends_with("-cli") {
        return words[1..].iter().any(|word| word == "-");
    }
    let mut rest = words[1..].iter().map(String::as_str);
    while let Some(word) = rest.next() {
        match word {
            "--cluster" => {
                let may_ask = rest.next().is_some_and(|it| ["create", "fix", "reshard"].contains(&it));
                return may_ask || words.iter().any(|word| word == "-x" || word == "-X");
            }
            "-x" | "-X" | "--pipe" | "--askpass" => return true,
            _ if WITH_VALUE.contains(&word) => _ = rest.next(),
            _ if word.starts_with('-') => (),
            _ => return words.iter().any(|word| word == "--cluster"),
        }
    }
    true
}

impl CommandClass {
    fn is_builtin_of(self, dialect: Dialect) -> bool {
        match self {
            CommandClass::Special | CommandClass::Builtin | CommandClass::BuiltinAndProgram => true,
            CommandClass::NotInDash => dialect != Dialect::Dash,
            CommandClass::BashOnly => matches!(dialect, Dialect::Bash | Dialect::Generic),
            CommandClass::Program => false,
        }
    }

    fn is_program(self) -> bool {
        matches!(self, CommandClass::Program | CommandClass::BuiltinAndProgram)
    }
}
