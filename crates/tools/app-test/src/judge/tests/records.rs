//! Runs that are written down as text.
//!
//! A record is `COMMAND = END MARKS`, with semicolons between the requests, which are a second apart unless a mark says
//! otherwise. The commands `connect`, `idle` and `push` stand for a failed connect, a lost idle connection and a message.
//!
//! | Mark | Meaning |
//! |---|---|
//! | `hit`, `lost` | it has triggered the fault; its write was lost |
//! | `direct`, `later` | it repeats the last equal command |
//! | `#N`, `@N` | its connection; its node, of which the third is a replica; `@-` is an address without a node |
//! | `+MS`, `~MS` | the time since the previous request; the time that it takes |
//! | `KEY:MS` | a new TTL |
//! | `KEY>VALUE` | the key's new content; a `!` at the end gives it a TTL, and `-` deletes it |

use std::collections::BTreeMap;

use rcsim_node::{key_words_of, may_change_keys};
use rcsim_observe::change_log::{KeyChange, KeyContent};
use rcsim_observe::request::Resend;
use rcsim_observe::summary::{Names, NodeSummary, ProgramEnd, ProgramRun, Said};
use rcsim_observe::{
    ActionKind, Application, ClusterState, FaultExecution, FaultLedger, NodeStatus, Place, RequestEnd,
    RequestSubject, Summary, Verdict,
};
use rcsim_protocol::key_hash::digest;
use rcsim_protocol::{Command, Reply};
use rcsim_scenario::{Plan, Scenario, Span};
use serde_json::json;

use crate::fault::{Dose, Fault, RequestTrigger};
use crate::suite::{Suite, TestReport};
use crate::{Abilities, Ending, Observed, Search};

pub(crate) const PASSES: &str = "passed";
pub(crate) const HANGS: &str = "";
const MS: u64 = 1_000_000;

/// The program ends with its last request. `end = ok +MS` as the last line lets it live longer, and with
/// `close` instead of `end` it closes its connections then.
pub(crate) fn observed(faults: &[Fault], record: &str, output: &str) -> Observed {
    let mut writer = Writer::default();
    writer.application.name = "app".to_owned();
    writer.application.has_met_fault = true;
    writer.application.requests.set_connected_until(u64::MAX);
    record.split("; ").for_each(|line| writer.add(line));
    let Writer { application, now_ns, .. } = writer;
    let requests = application.requests.all();
    let lost = requests.iter().filter(|it| it.is_lost);
    let lost_writes = lost.map(|it| (it.keys().next().unwrap().to_vec(), it.ended_ns.unwrap())).collect();
    let hit_ns = requests.iter().find(|it| it.fault.is_some()).map(|it| it.sent_ns);
    let scenario = scenario(faults);
    let ending = match output {
        HANGS => Ending::Hangs(String::new()),
        PASSES => Ending::Passed,
        _ => Ending::Failed(output.to_owned()),
    };
    let mut summary = summary(application, now_ns + MS);
    summary.faults = Plan::of(&scenario).iter().map(|it| ledger(&it.id, it.kind(), hit_ns)).collect();
    summary.programs.push(ProgramRun {
        id: "app".to_owned(),
        terminal: "app".to_owned(),
        line: String::new(),
        started_ns: 0,
        ended: (output != HANGS)
            .then_some(ProgramEnd { at_ns: summary.sim_ns, status: i32::from(output != PASSES) }),
        output: vec![Said { at_ns: summary.sim_ns, is_error: true, text: output.to_owned() }],
    });
    Observed { scenario, summary, ending, lost_writes }
}

/// The search of a program that sends these requests.
pub(crate) fn search_of(record: &str) -> Search {
    Search::plan(&Scenario::named("x"), &observed(&[], record, PASSES).summary, &Abilities::default())
        .unwrap()
}

/// The same for a suite with a report, in which each of these requests has a test of its own.
pub(crate) fn search_with_tests(record: &str) -> Search {
    let mut lines = vec![(0, json!({ "event": "started" }).to_string().into_bytes())];
    for number in 1..=record.split("; ").count() as u64 {
        let event = json!({ "event": "passed", "names": [number] });
        lines.push(((1000 * number + 500) * MS, event.to_string().into_bytes()));
    }
    let mut search = search_of(record);
    search.use_suite(Suite::reported(&TestReport::read(&lines)).unwrap());
    search
}

#[derive(Default)]
struct Writer {
    application: Application,
    now_ns: u64,
    contents: BTreeMap<String, u64>,
}

impl Writer {
    fn add(&mut self, line: &str) {
        let (words, marks) = line.split_once(" = ").unwrap();
        let marks = Vec::from_iter(marks.split(' '));
        let number = |sign| marks[1..].iter().find_map(|it| it.strip_prefix(sign)?.parse::<u32>().ok());
        let sent_ns = self.now_ns + u64::from(number('+').unwrap_or(1000)) * MS;
        self.now_ns = sent_ns + u64::from(number('~').unwrap_or(1)) * MS;
        let command = Command::new(words.split(' '));
        let subject = match words {
            "end" => return,
            "close" => return self.application.requests.set_connected_until(self.now_ns),
            "connect" => RequestSubject::Connect,
            "idle" => RequestSubject::Disconnect,
            "push" => RequestSubject::Push,
            _ => RequestSubject::Command(command.clone()),
        };
        let log = &mut self.application.requests;
        let equal = log.all().iter().rfind(|it| it.command() == Some(&command)).map(|it| it.number);
        if marks[0] == "given-up" {
            log.give_up_until(self.now_ns);
        }
        let node = (!marks.contains(&"@-")).then(|| Place(number('@').unwrap_or(0)));
        let request = log.begin(subject, number('#').unwrap_or(0), node, sent_ns, 999);
        (request.end, request.reply) = end_and_reply(marks[0], words == "push");
        request.ended_ns = (marks[0] != "waits").then_some(self.now_ns);
        request.key_words = key_words_of(&command);
        request.has_changed_data = Some(request.has_run() && may_change_keys(&command) && marks[0] != ":0");
        request.fault = marks.contains(&"hit").then_some(0);
        request.is_lost = marks.contains(&"lost");
        for (key, ms) in marks[1..].iter().filter_map(|it| it.split_once(':')) {
            request.note_ttl((key.as_bytes().into(), ms.parse().unwrap()));
        }
        for (mark, resend) in [("direct", Resend::Direct), ("later", Resend::AfterOtherWork)] {
            if marks.contains(&mark) {
                request.set_resend(equal.unwrap(), resend);
            }
        }
        let number = request.number;
        for (key, content) in marks[1..].iter().filter_map(|it| it.split_once('>')) {
            self.change(key, content, number, sent_ns);
        }
    }

    fn change(&mut self, key: &str, content: &str, request: u64, at_ns: u64) {
        let after = (content != "-").then(|| KeyContent {
            digest: digest(content.as_bytes()),
            value: digest(content.trim_end_matches('!').as_bytes()),
            has_ttl: content.ends_with('!'),
        });
        let before = match after {
            Some(content) => self.contents.insert(key.to_owned(), content.digest),
            None => self.contents.remove(key),
        };
        let key = key.as_bytes().into();
        let change = KeyChange { database: 0, key, at_ns, request: Some(request), before, after };
        self.application.requests.changes_mut().add(change);
    }
}

fn end_and_reply(word: &str, is_push: bool) -> (RequestEnd, Option<Reply>) {
    let reply = match word {
        "waits" => return (RequestEnd::Waiting, None),
        "ends" | "given-up" => return (RequestEnd::Abandoned, None),
        "reset" => return (RequestEnd::Reset, None),
        "refused" => return (RequestEnd::Refused, None),
        "unseen" => return (RequestEnd::Reset, Some(Reply::ok())),
        "unseen-data" => return (RequestEnd::Reset, Some(Reply::Bulk("data".into()))),
        _ if is_push => Reply::Array(vec![Reply::Bulk(word.into())]),
        _ if word.len() > 2 && word.bytes().all(|it| it.is_ascii_uppercase()) => {
            Reply::error(format!("{word} 1 n2"))
        }
        _ => match word.strip_prefix(':') {
            Some(number) => Reply::Integer(number.parse().unwrap()),
            None => Reply::Bulk(word.into()),
        },
    };
    (RequestEnd::Answered, Some(reply))
}

fn scenario(faults: &[Fault]) -> Scenario {
    let mut scenario = Scenario::named("x");
    let dose = Dose { length: Span::from_secs(1), spare_key: "spare".to_owned(), ..Dose::default() };
    for fault in faults {
        fault.add_to(&mut scenario, &RequestTrigger::first_get(*fault), &dose, true);
    }
    scenario
}

fn ledger(id: &str, kind: ActionKind, start_ns: Option<u64>) -> FaultLedger {
    let execution = start_ns.map(|start_ns| FaultExecution { start_ns, ..FaultExecution::default() });
    FaultLedger {
        id: id.to_owned(),
        kind: Some(kind),
        executions: Vec::from_iter(execution),
        ..FaultLedger::default()
    }
}

fn summary(application: Application, sim_ns: u64) -> Summary {
    let places = ["n1", "n2", "n3"].map(str::to_owned).to_vec();
    let node = |name: &String| NodeSummary {
        name: name.clone(),
        role: NodeStatus::Master,
        config_epoch: Default::default(),
        slots: Default::default(),
        state: ClusterState::Ok,
        master: (name == "n3").then(|| "n1".to_owned()),
        offset: None,
        lag: None,
    };
    Summary {
        scenario: "x".to_owned(),
        seed: 1,
        verdict: Verdict::Violated,
        fingerprint: String::new(),
        sim_ns,
        events: 0,
        messages: 0,
        findings: Vec::new(),
        faults: Vec::new(),
        coverage: Default::default(),
        programs: Vec::new(),
        clients: Default::default(),
        availability: Vec::new(),
        client_failures: Vec::new(),
        losses: Vec::new(),
        late_writes: Vec::new(),
        ending: Default::default(),
        consistency: None,
        failovers: Vec::new(),
        nodes: places.iter().map(node).collect(),
        expectations: Vec::new(),
        records: Vec::new(),
        operations: Vec::new(),
        names: Names { places, ..Names::default() },
        judgement: Default::default(),
        impact: Default::default(),
        circumstances: Default::default(),
        applications: vec![application],
        unchecked: Vec::new(),
        is_aborted: false,
        best_confirmation: None,
        catalogue: Vec::new(),
    }
}
