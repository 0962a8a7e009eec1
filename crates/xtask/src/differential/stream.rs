//! Compares the replication streams of both sides. The replica of this test only reads.

use rcsim_node::{ClientInput, ConnectionId, Input};
use rcsim_protocol::Command;
use rcsim_protocol::resp::{CommandDecoder, CommandLimits};

use super::nature;
use super::real::RedisClient;
use super::real_server::RealServer;
use super::simulated::Simulated;

/// The connection of the replica to the node.
const REPLICA: u32 = 99;
/// The length of the mark behind a snapshot of unknown length.
const MARK: usize = 40;

/// A replica of each side.
pub(super) struct Propagated {
    real: RedisClient,
    commands: CommandDecoder,
    /// The latest SELECT of the node's stream, and of the server's.
    selected: [Option<Command>; 2],
}

impl Propagated {
    /// Connects to both sides as a replica.
    pub(super) fn begin(
        server: &RealServer,
        control: &mut RedisClient,
        simulated: &mut Simulated,
    ) -> Result<Propagated, String> {
        let greeting = ["REPLCONF listening-port 1", "REPLCONF capa eof capa psync2"].map(words);
        let synchronise = words("PSYNC ? -1");
        let acknowledge = words("REPLCONF ACK 0");
        let mut real = RedisClient::connect(server.port)?;
        for command in &greeting {
            real.ask(command)?;
        }
        real.send(&synchronise)?;
        skip_snapshot(&mut real)?;
        // FLUSHALL would abort the synchronisation, and the stream begins after the first REPLCONF ACK.
        while !control.ask(&words("INFO replication"))?.to_string().contains("state=online") {
            std::thread::sleep(std::time::Duration::from_millis(5));
        }
        real.send(&acknowledge)?;
        simulated.open(REPLICA);
        let now_ms = control.now_ms()?;
        for command in greeting.iter().chain([&synchronise]) {
            simulated.input(Input::Client(ConnectionId(REPLICA), ClientInput::Command(command.clone())));
        }
        simulated.advance(now_ms);
        simulated.input(Input::Client(ConnectionId(REPLICA), ClientInput::Command(acknowledge)));
        simulated.forget();
        Ok(Propagated { real, commands: CommandDecoder::default(), selected: [None, None] })
    }

    /// Compares the commands that have arrived.
    pub(super) fn compare(
        &mut self,
        control: &mut RedisClient,
        simulated: &mut Simulated,
    ) -> Result<(), String> {
        let last = words("SET end-of-sequence 1");
        control.ask(&last)?;
        simulated.open(REPLICA + 1);
        let now_ms = control.now_ms()?;
        simulated.say(REPLICA + 1, &last, now_ms);
        let theirs = writes_with_databases(self.all_up_to(&last)?, &mut self.selected[1]);
        let ours = writes_with_databases(std::mem::take(&mut simulated.streamed), &mut self.selected[0]);
        let differ = ours.iter().zip(&theirs).position(|(ours, theirs)| !nature::same_write(ours, theirs));
        match differ {
            None if ours.len() == theirs.len() => Ok(()),
            None => Err(format!("{} commands were propagated here, {} there", ours.len(), theirs.len())),
            Some(index) => {
                let around = |commands: &[Command]| -> Vec<String> {
                    commands.iter().skip(index.saturating_sub(3)).take(6).map(nature::shown).collect()
                };
                Err(format!(
                    "propagated:\nthe node:   {:?}\nthe server: {:?}",
                    around(&ours),
                    around(&theirs)
                ))
            }
        }
    }

    fn all_up_to(&mut self, last: &Command) -> Result<Vec<Command>, String> {
        let mut all = Vec::new();
        loop {
            let decoded = self.commands.decode(&CommandLimits::default());
            match decoded.map_err(|error| format!("the stream has {error:?}"))? {
                Some(command) if command == *last => {
                    all.push(command);
                    return Ok(all);
                }
                Some(command) => all.push(command),
                None => {
                    let bytes = self.real.read_bytes()?;
                    self.commands.feed(&bytes);
                }
            }
        }
    }
}

/// The commands that are compared, each write in another database than 0 after its SELECT. The times of the other
/// commands depend on timers.
fn writes_with_databases(stream: Vec<Command>, selected: &mut Option<Command>) -> Vec<Command> {
    let mut compared = Vec::new();
    for command in stream {
        let is_one_of = |names: &[&str]| names.iter().any(|name| command.is(0, name));
        if command.is(0, "select") {
            *selected = Some(command).filter(|select| !select.is(1, "0"));
        } else if !is_one_of(&["ping", "replconf"]) {
            compared.extend(if is_one_of(&["multi", "exec"]) { None } else { selected.clone() });
            compared.push(command);
        }
    }
    compared
}

/// Reads up to the end of the snapshot: `$EOF:` and a mark, the snapshot, and the mark again.
fn skip_snapshot(real: &mut RedisClient) -> Result<(), String> {
    let mut bytes = Vec::new();
    loop {
        bytes.extend(real.read_bytes()?);
        let head = bytes.windows(5).position(|window| window == b"$EOF:").map(|at| at + 5);
        let mark = head.and_then(|at| bytes.get(at..at + MARK));
        if let Some(mark) = mark
            && bytes.len() >= 2 * MARK
            && bytes.ends_with(mark)
            && head.is_some_and(|at| bytes.len() > at + 2 * MARK)
        {
            return Ok(());
        }
    }
}

fn words(text: &str) -> Command {
    Command::new(text.split(' '))
}
