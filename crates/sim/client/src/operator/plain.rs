//! redis-cli without `--cluster`: a single command, or an interactive session.
//!
//! Rules: RD-9 (as seen by a client). After SUBSCRIBE it prints messages until it is killed, like redis-cli. With
//! `-c` it follows redirections, without a limit.

use rcsim_protocol::resp::line::command_of_line;
use rcsim_protocol::{Command, Reply, RespVersion};

use super::arguments::ConnectionOptions;
use super::listing::{Endpoint, number_in};
use super::manager::Reported;
use super::reply_text::{formatted, is_text, raw};
use super::terminal::CliTerminal;
use super::tool::Tool;
use crate::program::{Connection, ConnectionClosed};

/// The duration of a command is printed if it took longer than this, in ms.
const SLOW_MS: u64 = 500;

/// redis-cli with one connection.
pub(crate) struct PlainClient {
    terminal: CliTerminal,
    tool: Tool,
    options: ConnectionOptions,
    connection: Option<Connection>,
    is_in_transaction: bool,
    /// Whether commands are typed interactively.
    is_session: bool,
    /// The session has ended; further input is ignored.
    is_over: bool,
}

/// The result of one attempt to execute a command.
enum AttemptResult {
    Done,
    /// The command was redirected; `asking` if by ASK.
    Redirected {
        asking: bool,
    },
}

impl PlainClient {
    pub(crate) fn new(terminal: CliTerminal, tool: Tool, options: ConnectionOptions) -> PlainClient {
        PlainClient {
            terminal,
            tool,
            options,
            connection: None,
            is_in_transaction: false,
            is_session: false,
            is_over: false,
        }
    }

    /// Executes one command, repeatedly if requested. Returns the exit status.
    pub(crate) async fn command(&mut self, mut words: Vec<String>) -> i32 {
        if self.options.appends_input {
            let mut lines = String::new();
            while let Some(line) = self.terminal.typed().await {
                lines.push_str(&line);
                lines.push('\n');
            }
            words.push(lines);
        }
        if self.connect().await.is_err() {
            return 1;
        }
        let command = Command::new(&words);
        let mut left = self.options.repeat;
        while left != 0 {
            if self.run_redirected(&command).await.is_err() {
                return 1;
            }
            left -= 1;
            if self.options.interval_ns > 0 {
                self.terminal.shell().sleep(self.options.interval_ns).await;
            }
        }
        0
    }

    /// Executes commands as they are typed. Returns the exit status.
    pub(crate) async fn session(&mut self) -> i32 {
        self.is_session = true;
        // If there is no connection, the prompt shows it.
        let _ = self.connect().await;
        while let Some(line) = self.next_line().await {
            let command = match command_of_line(line.as_bytes()) {
                Ok(Some(command)) => command,
                Ok(None) => continue,
                Err(_) => {
                    self.terminal.line("Invalid argument(s)");
                    continue;
                }
            };
            if command.is(0, "quit") || command.is(0, "exit") {
                break;
            }
            self.run_typed(command).await;
            if self.is_over {
                return 1;
            }
        }
        0
    }

    async fn run_typed(&mut self, command: Command) {
        let (times, command) = repeated(command);
        if command.is(0, "connect") && command.len() == 3 {
            let [host, port] = [1, 2].map(|at| String::from_utf8_lossy(command.word(at).unwrap_or_default()));
            self.options.host = host.into_owned();
            self.options.port = u16::try_from(number_in(&port)).unwrap_or(0);
            let _ = self.connect().await;
            return;
        }
        for _ in 0..times {
            let began_ms = self.terminal.shell().now_ms().await;
            if self.connection.is_none() && self.connect().await.is_err()
                || self.run_redirected(&command).await.is_err()
            {
                return;
            }
            let took_ms = self.terminal.shell().now_ms().await - began_ms;
            if took_ms >= SLOW_MS && !self.is_raw() {
                self.terminal.line(&format!("({}.{:02}s)", took_ms / 1000, took_ms % 1000 / 10));
            }
        }
    }

    /// The next line of input; prints a prompt at a terminal.
    async fn next_line(&mut self) -> Option<String> {
        if self.terminal.is_interactive() && self.terminal.has_more() {
            let database = self.options.database;
            let database = if database == 0 { String::new() } else { format!("[{database}]") };
            let transaction = if self.is_in_transaction { "(TX)" } else { "" };
            match self.connection {
                Some(_) => self.terminal.print(&format!("{}{database}{transaction}> ", self.address())),
                None => self.terminal.print("not connected> "),
            }
        }
        self.terminal.typed().await
    }

    fn address(&self) -> String {
        format!("{}:{}", self.options.host, self.options.port)
    }

    fn is_raw(&self) -> bool {
        self.options.is_raw.unwrap_or(!self.terminal.is_interactive())
    }

    /// Connects, and sends the commands for authentication and database. An error reply to these is printed and
    /// otherwise ignored.
    async fn connect(&mut self) -> Result<(), Reported> {
        self.connection = None;
        self.is_in_transaction = false;
        match self.terminal.shell().connect(&self.options.host, self.options.port).await {
            Ok(connection) => self.connection = Some(connection),
            Err(why) => {
                let server = self.tool.words.server;
                self.terminal
                    .print_error(&format!("Could not connect to {server} at {}: {why}", self.address()));
                return Err(Reported);
            }
        }
        let ConnectionOptions { user, password, database, speaks_resp3, .. } = self.options.clone();
        if let Some(password) = password {
            let words = ["AUTH"].into_iter().chain(user.as_deref()).chain([password.as_str()]);
            self.introduce(Command::new(words), "AUTH").await?;
        }
        if database != 0 {
            let number = database.to_string();
            self.introduce(Command::new(["SELECT", &number]), &format!("SELECT {number}")).await?;
        }
        if speaks_resp3 {
            self.introduce(Command::new(["HELLO", "3"]), "HELLO 3").await?;
        }
        Ok(())
    }

    async fn introduce(&mut self, command: Command, what: &str) -> Result<(), Reported> {
        if let Reply::Error(text) = self.ask(command).await? {
            self.terminal.print_error(&format!("{what} failed: {text}"));
        }
        Ok(())
    }

    /// Sends a command and returns the reply. Prints an error if the connection breaks.
    async fn ask(&mut self, command: Command) -> Result<Reply, Reported> {
        let is_farewell = command.is(0, "SHUTDOWN");
        let answer = self.connection.as_mut().ok_or(Reported)?.ask(command).await;
        self.check_reply(answer, is_farewell)
    }

    /// Checks a reply. A broken connection is printed unless it was expected.
    fn check_reply(
        &mut self,
        answer: Result<Reply, ConnectionClosed>,
        is_expected: bool,
    ) -> Result<Reply, Reported> {
        let version = if self.options.speaks_resp3 { RespVersion::Resp3 } else { RespVersion::Resp2 };
        answer.map(|reply| reply.as_received(version)).map_err(|why| {
            self.connection = None;
            if !is_expected {
                self.terminal.print_error(&format!("Error: {why}"));
            }
            Reported
        })
    }

    /// Prints the messages of a subscription until the program is killed or the connection breaks, which ends
    /// redis-cli.
    async fn listen(&mut self, command: &Command) -> Result<(), Reported> {
        while let Some(connection) = &mut self.connection {
            let answer = connection.next_reply().await;
            let Ok(reply) = self.check_reply(answer, false) else { break };
            self.terminal.print(&self.shown(command, &reply));
            if reply.is_error() {
                return Ok(());
            }
        }
        self.is_over = true;
        Err(Reported)
    }

    /// Executes a command and follows its redirections.
    async fn run_redirected(&mut self, command: &Command) -> Result<(), Reported> {
        let mut asking = false;
        loop {
            if asking {
                self.ask(Command::new(["ASKING"])).await?;
            }
            match self.attempt(command).await? {
                AttemptResult::Done => return Ok(()),
                AttemptResult::Redirected { asking: is_ask } => asking = is_ask,
            }
            self.connect().await?;
        }
    }

    async fn attempt(&mut self, command: &Command) -> Result<AttemptResult, Reported> {
        let listens = ["SUBSCRIBE", "PSUBSCRIBE", "SSUBSCRIBE"].iter().any(|name| command.is(0, name));
        if listens && !self.is_raw() {
            self.terminal.line("Reading messages... (press Ctrl-C to quit)");
        }
        let reply = match self.ask(command.clone()).await {
            // After SHUTDOWN there is no reply.
            Err(Reported) if command.is(0, "SHUTDOWN") => return Ok(AttemptResult::Done),
            Err(Reported) if listens => {
                self.is_over = true;
                return Err(Reported);
            }
            answer => answer?,
        };
        if let Reply::Error(text) = &reply {
            if let Some((slot, target, asking)) = redirection(text)
                && self.options.follows
            {
                (self.options.host, self.options.port) = (target.host, target.port);
                if self.is_session {
                    let address = self.address();
                    self.terminal.line(&format!("-> Redirected to slot [{slot}] located at {address}"));
                }
                return Ok(AttemptResult::Redirected { asking });
            } else if self.options.fails_on_errors && !self.is_session {
                self.terminal.print_error(text);
                return Err(Reported);
            }
        }
        self.follow_transaction(command, &reply);
        self.terminal.print(&self.shown(command, &reply));
        // The real program also keeps printing after MONITOR; that is not simulated.
        if listens && !reply.is_error() {
            self.listen(command).await?;
        }
        Ok(AttemptResult::Done)
    }

    fn follow_transaction(&mut self, command: &Command, reply: &Reply) {
        if command.is(0, "MULTI") && !reply.is_error() {
            self.is_in_transaction = true;
        } else if command.is(0, "EXEC") || command.is(0, "DISCARD") || command.is(0, "RESET") {
            self.is_in_transaction = false;
        }
    }

    fn shown(&self, command: &Command, reply: &Reply) -> String {
        if is_text(command) {
            raw(reply, &self.options.between_items)
        } else if self.is_raw() {
            raw(reply, &self.options.between_items) + &self.options.behind_reply
        } else {
            formatted(reply)
        }
    }
}

/// Parses a repetition such as `3 PING`.
fn repeated(command: Command) -> (u64, Command) {
    let times = std::str::from_utf8(command.name()).ok().and_then(|word| word.parse().ok());
    match times.filter(|times| *times > 0 && command.len() > 1) {
        Some(times) => (times, Command::new(command.words().skip(1))),
        None => (1, command),
    }
}

/// Parses a redirection: slot, node, and whether it is an ASK.
fn redirection(error: &str) -> Option<(&str, Endpoint, bool)> {
    let mut words = error.split(' ');
    let asking = match words.next()? {
        "MOVED" => false,
        "ASK" => true,
        _ => return None,
    };
    let slot = words.next()?;
    let address = words.next()?;
    Some((slot, Endpoint::read(address)?, asking))
}
