//! What the page may ask: one JSON object, with `ask` and what that needs.

use rcsim_observe::Aspect;
use rcsim_scenario::{Colour, Diagnostics, Scenario, Severity};
use serde_json::Value;

use crate::exercise::Answer;
use crate::questions::PageQuestion;

/// A scenario may have this many bytes.
pub(crate) const SCENARIO_BYTES: usize = 512 * 1024;
/// A cluster in the lab may have this many nodes: more than a browser can show.
pub(crate) const NODES: usize = 200;

/// What the page wants to know.
#[derive(Debug)]
pub(crate) enum Request {
    /// With which run the lab begins, and what else there is.
    Start,
    /// An embedded scenario.
    Open(String),
    /// The text of a scenario or an answer.
    OpenText(String),
    /// The text of an answer, and the answer that it is to replace.
    OpenAnswer(String, Box<Answer>),
    /// A run.
    Run(RunInput),
    /// The steps of a scenario's lesson.
    Lesson(RunInput),
    /// The bus message with this number.
    Message(RunInput, usize),
    /// The grade of an answer to an exercise.
    Grade(Box<Answer>),
    /// The traffic of a period, in virtual ns.
    Packets(RunInput, u64, u64),
    /// The way to a key at a time in virtual ns, from the node with this name and port.
    Key(RunInput, String, (String, u16), u64),
    /// The diagnosis of a pasted text.
    Doctor(String),
    /// Why a finding of the run came about.
    WhyFinding(RunInput, usize),
    /// Why something is as it is at a time, in virtual ns, or is not.
    Why(RunInput, PageQuestion, u64),
    /// One side of the state at a time, as a table.
    Table(RunInput, Aspect, u64),
}

/// What decides a run.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RunInput {
    pub(crate) scenario: Scenario,
    pub(crate) seed: u64,
}

impl Request {
    /// Reads a request.
    ///
    /// # Errors
    /// What is wrong with it, for the reader of the page.
    pub(crate) fn read(text: &str) -> Result<Request, String> {
        if text.len() > 2 * SCENARIO_BYTES {
            return Err(format!("the request has {} bytes: allowed are {}", text.len(), 2 * SCENARIO_BYTES));
        }
        let value: Value =
            serde_json::from_str(text).map_err(|error| format!("this is not JSON: {error}"))?;
        let word = |key: &str| {
            value[key]
                .as_str()
                .map(str::to_owned)
                .ok_or_else(|| format!("the request needs a text \"{key}\""))
        };
        let time = |key: &str| {
            let ms = value[key].as_f64().filter(|ms| (0.0..1e12).contains(ms));
            ms.map(|ms| (ms * 1e6) as u64).ok_or_else(|| format!("the request needs a time \"{key}\" in ms"))
        };
        Ok(match word("ask")?.as_str() {
            "start" => Request::Start,
            "open" if value["text"].is_string() => Request::OpenText(word("text")?),
            "open" => Request::Open(word("name")?),
            "open-answer" => Request::OpenAnswer(word("text")?, answer_of(&value)?),
            "run" => Request::Run(run_of(&value)?),
            "lesson" => Request::Lesson(run_of(&value)?),
            "message" => {
                let number = value["number"].as_u64().ok_or("the request needs a \"number\"")?;
                Request::Message(run_of(&value)?, number as usize)
            }
            "grade" => Request::Grade(answer_of(&value)?),
            "packets" => Request::Packets(run_of(&value)?, time("from")?, time("to")?),
            "key" => {
                let port = value["port"].as_u64().and_then(|port| u16::try_from(port).ok());
                let port = port.ok_or("the request needs a \"port\"")?;
                Request::Key(run_of(&value)?, word("key")?, (word("node")?, port), time("at")?)
            }
            "doctor" => Request::Doctor(word("text")?),
            "why" => match value["finding"].as_u64() {
                Some(finding) => Request::WhyFinding(run_of(&value)?, finding as usize),
                // Events of the same microsecond as the one that is shown belong to it.
                None => {
                    Request::Why(run_of(&value)?, question_of(&value)?, time("until")?.saturating_add(999))
                }
            },
            "table" => {
                let side = word("side")?;
                let side = Aspect::from_word(&side).ok_or_else(|| format!("there is no table \"{side}\""))?;
                Request::Table(run_of(&value)?, side, time("at")?)
            }
            other => return Err(format!("the lab has no answer to \"{other}\"")),
        })
    }
}

/// What a request asks why.
pub(crate) fn question_of(request: &Value) -> Result<PageQuestion, String> {
    let word = |key: &str| request[key].as_str().map(str::to_owned);
    let question = if let Some(subject) = word("belief") {
        word("node").map(|node| PageQuestion::Belief(node, subject))
    } else if let Some(node) = word("role") {
        Some(PageQuestion::Role(node))
    } else if let Some(node) = word("candidate") {
        Some(PageQuestion::Candidate(node))
    } else if let Some(node) = word("service") {
        Some(PageQuestion::Service(node))
    } else if let Some(master) = word("successor") {
        Some(PageQuestion::Successor(master))
    } else if request["losses"] == true {
        Some(PageQuestion::LostWrites)
    } else {
        word("event").map(|event| PageQuestion::Event(event, word("node")))
    };
    question.ok_or_else(|| {
        "a question needs an \"event\", a \"role\", a \"candidate\", a \"successor\", a \"service\", or a \"belief\" and its \"node\""
            .to_owned()
    })
}

fn answer_of(request: &Value) -> Result<Box<Answer>, String> {
    let answer = Answer::of_file(&request["answer"])?;
    check_fit(answer.exercise())?;
    Ok(answer.into())
}

/// The scenario with its seed, which is a text: JavaScript has no whole numbers of 64 bits.
fn run_of(request: &Value) -> Result<RunInput, String> {
    let scenario = match &request["scenario"] {
        Value::String(text) => scenario(text)?,
        Value::Null => return Err("the request needs a \"scenario\"".to_owned()),
        // The page has it from the lab, or from a link of an earlier release.
        built => read_scenario(&built.to_string(), rcsim_scenario::parse_saved, first_error)?,
    };
    let seed = request["seed"].as_str().map(str::parse);
    let seed = seed.unwrap_or(Ok(1)).map_err(|_| "the seed is a number of 64 bits, such as 7".to_owned())?;
    Ok(RunInput { scenario, seed })
}

/// Reads a scenario that fits into the lab.
pub(crate) fn scenario(text: &str) -> Result<Scenario, String> {
    read_scenario(text, rcsim_scenario::parse, |wrong| wrong.render(Colour::Plain))
}

/// The first error as a sentence. The reader never sees the JSON that the page builds, so quoting it would not help.
fn first_error(wrong: &Diagnostics) -> String {
    let Some(error) = wrong.iter().find(|it| it.severity == Severity::Error) else {
        return wrong.render(Colour::Plain);
    };
    let label = error.label.as_ref().map(|label| format!(": {label}")).unwrap_or_default();
    let help = error.help.as_ref().map(|help| format!("; {help}")).unwrap_or_default();
    format!("{}{label}{help}", error.message)
}

type Parser = fn(&str, &str, &rcsim_scenario::Vocabulary<'_>) -> Result<Scenario, Diagnostics>;

fn read_scenario(
    text: &str,
    parse: Parser,
    describe: fn(&Diagnostics) -> String,
) -> Result<Scenario, String> {
    if text.len() > SCENARIO_BYTES {
        return Err(format!("the scenario has {} bytes: allowed are {SCENARIO_BYTES}", text.len()));
    }
    let read = parse(text, "the scenario", &rcsim_runner::vocabulary());
    let scenario = read.map_err(|wrong| describe(&wrong))?;
    check_fit(&scenario)?;
    Ok(scenario)
}

/// Refuses a scenario that the lab cannot run or show.
pub(crate) fn check_fit(scenario: &Scenario) -> Result<(), String> {
    if scenario.runs_programs() {
        return Err("the lab never runs the programs of \"exec\"; use `rcsim run --allow-exec`".to_owned());
    }
    let nodes = scenario.node_names().len();
    match nodes > NODES {
        true => Err(format!(
            "the cluster has {nodes} nodes: the lab shows up to {NODES}; use `rcsim run` for more"
        )),
        false => Ok(()),
    }
}
