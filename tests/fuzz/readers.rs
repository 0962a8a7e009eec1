//! The bodies of the fuzz targets: each gives arbitrary bytes to one reader, and panics if the reader breaks a guarantee.
//!
//! The suite includes this file and calls each function with its seeds, so the functions always compile.

use std::future::{Future, ready};
use std::net::IpAddr;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::{Context, Waker};

use rcsim_doctor::{ClusterState, Input};
use rcsim_formats::rdb;
use rcsim_import::compose::{ComposeOptions, ComposeProject, Imported, Surroundings};
use rcsim_import::fuzzer::{import_fuzzer, is_fuzzer_file};
use rcsim_logs::{IncidentExplanation, LoggedIncident, Window};
use rcsim_protocol::Version;
use rcsim_protocol::bus::codec;
use rcsim_protocol::resp::{CommandDecoder, CommandLimits, ReplyDecoder};
use rcsim_protocol::{Registry, RespVersion};
use rcsim_scenario::{Colour, Diagnostics, Scenario};
use rcsim_shell::{Call, Interpreter, Machine, RunningCall, Writer};

/// A scenario is refused with an error, or is the same after it was written and read again.
pub fn scenario(bytes: &[u8]) {
    let Ok(text) = str::from_utf8(bytes) else { return };
    let (scenario, diagnostics) = rcsim_scenario::check(text, "fuzz.json", &rcsim_runner::vocabulary(), &[]);
    assert_eq!(scenario.is_none(), diagnostics.has_errors());
    diagnostics.render(Colour::Plain);
    if let Some(scenario) = scenario {
        assert_eq!(read_back(&scenario), scenario);
    }
}

/// A compose file or a file of valkey-fuzzer is refused with an error, or gives a valid scenario.
pub fn yaml(bytes: &[u8]) {
    let Ok(text) = str::from_utf8(bytes) else { return };
    check_import(match is_fuzzer_file(text) {
        true => import_fuzzer(text, "fuzz.yaml"),
        false => import_compose(text, "cluster-enabled yes\n"),
    });
}

/// The same for a redis.conf that a compose file mounts.
pub fn conf(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    for image in ["redis:7.0", "valkey/valkey:9.1"] {
        let file = format!(
            "services:\n  a:\n    image: {image}\n    command: redis-server /redis.conf\n    volumes: [./redis.conf:/redis.conf]\n"
        );
        check_import(import_compose(&file, &text));
    }
}

/// A script is refused, ends, or waits.
pub fn shell(bytes: &[u8]) {
    let text = String::from_utf8_lossy(bytes);
    let discard: Writer = Arc::new(|_| {});
    let shell = Interpreter::new(Arc::new(InstantMachine), Arc::clone(&discard), discard, true).hurried();
    let _ = pin!(shell.execute(&text)).poll(&mut Context::from_waker(Waker::noop()));
}

/// A paste is refused, or each of its clusters can be written as a scenario.
pub fn paste(bytes: &[u8]) {
    let mut input = Input::default();
    if input.add("paste.txt", &String::from_utf8_lossy(bytes)).is_ok() {
        for cluster in ClusterState::all_of(input) {
            read_back(&cluster.to_scenario());
        }
    }
}

/// A log is refused, or gives a report and a valid scenario.
pub fn logs(bytes: &[u8]) {
    let Ok(logs) = rcsim_logs::read("fuzz.log", bytes, Window::default()) else { return };
    if logs.iter().all(|log| log.activity.is_empty()) {
        return;
    }
    let incident = LoggedIncident::of(logs);
    let explanation = IncidentExplanation::of(&incident, None);
    let (scenario, assumed) = rcsim_logs::scenario(&incident, &explanation);
    rcsim_logs::report(&incident, &explanation, &assumed);
    rcsim_logs::answer::to_json(&incident, &explanation);
    read_back(&scenario);
}

/// Commands and replies are the same whether their bytes arrive at once or in pieces, and can be written again.
pub fn resp(bytes: &[u8]) {
    let commands = |piece_length: usize| {
        let mut decoder = CommandDecoder::default();
        let mut written = Vec::new();
        for piece in bytes.chunks(piece_length) {
            decoder.feed(piece);
            while let Ok(Some(command)) = decoder.decode(&CommandLimits::default()) {
                command.write_resp(&mut written);
            }
        }
        written
    };
    let replies = |piece_length: usize| {
        let mut decoder = ReplyDecoder::default();
        let mut written = Vec::new();
        for piece in bytes.chunks(piece_length) {
            decoder.feed(piece);
            while let Ok(Some(reply)) = decoder.decode() {
                reply.write_resp(RespVersion::Resp3, &mut written);
            }
        }
        written
    };
    assert_eq!(commands(3), commands(usize::MAX));
    assert_eq!(replies(3), replies(usize::MAX));
}

/// A snapshot or a RESTORE payload is refused, or its values can be dumped and restored again.
pub fn rdb(bytes: &[u8]) {
    static CRC: crc::Crc<u64> = crc::Crc::<u64>::new(&crc::CRC_64_REDIS);
    // The fuzzer cannot guess a checksum, so the payload gets a correct footer.
    let mut payload = [bytes, &[10, 0]].concat();
    payload.extend(CRC.checksum(&payload).to_le_bytes());
    // A loaded set is a listpack until the node packs it by its settings, and 7.0 reads no such set.
    for (server, reader) in [
        (Version::Redis70, Version::Redis8),
        (Version::Redis8, Version::Redis8),
        (Version::Valkey91, Version::Valkey91),
    ] {
        let records = rdb::load(bytes, None, server).map(|loaded| loaded.records).unwrap_or_default();
        for value in records.into_iter().map(|record| record.value).chain(rdb::restore(&payload, server)) {
            rdb::restore(&rdb::dump(&value, false, server), reader).expect("a dump can be restored");
        }
    }
}

/// A bus packet is refused, or is the same message after it was encoded and decoded again.
pub fn bus(bytes: &[u8]) {
    // The fuzzer rarely changes the length and the length field together.
    let mut packet = bytes.to_vec();
    if let Some(length) = packet.get_mut(4..8) {
        length.copy_from_slice(&(bytes.len() as u32).to_be_bytes());
    }
    let mut registry = Registry::new();
    let _ = codec::decode(bytes, &mut registry);
    if let Ok(message) = codec::decode(&packet, &mut registry) {
        let encoded = codec::encode(&message, &registry);
        assert_eq!(codec::decode(&encoded, &mut registry), Ok(message));
    }
}

fn import_compose(file: &str, conf: &str) -> (Option<Imported>, Diagnostics) {
    ComposeProject::of_file("compose.yml", file).import(&ConfFolder(conf), &ComposeOptions::default())
}

fn check_import((imported, diagnostics): (Option<Imported>, Diagnostics)) {
    assert_eq!(imported.is_none(), diagnostics.has_errors());
    diagnostics.render(Colour::Plain);
    if let Some(imported) = imported {
        read_back(&imported.scenario);
    }
}

fn read_back(scenario: &Scenario) -> Scenario {
    rcsim_scenario::parse(&scenario.to_json(), "written.json", &rcsim_runner::vocabulary())
        .unwrap_or_else(|errors| panic!("rcsim refuses a scenario that it wrote:\n{errors}"))
}

/// A project folder in which every `.conf` file has this text.
struct ConfFolder<'a>(&'a str);

impl Surroundings for ConfFolder<'_> {
    fn read(&self, path: &str) -> Result<String, String> {
        path.ends_with(".conf").then(|| self.0.to_owned()).ok_or_else(|| "there is no such file".to_owned())
    }

    fn variable(&self, _: &str) -> Option<String> {
        None
    }
}

/// A machine on which sleeping takes no time, and redis-cli prints PONG.
struct InstantMachine;

impl Machine for InstantMachine {
    fn has(&self, program: &str) -> bool {
        program == "redis-cli"
    }

    fn run(&self, call: Call) -> RunningCall<'_> {
        (call.out)("PONG\n");
        Box::pin(ready(0))
    }

    fn sleep(&self, _: u64) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(ready(()))
    }

    fn now_ms(&self) -> Pin<Box<dyn Future<Output = u64> + Send + '_>> {
        Box::pin(ready(0))
    }

    fn read(&self, _: &str) -> Option<String> {
        None
    }

    fn address(&self, _: &str) -> Option<IpAddr> {
        Some(IpAddr::from([172, 18, 0, 2]))
    }

    fn beside(&self) -> Arc<dyn Machine> {
        Arc::new(InstantMachine)
    }
}
