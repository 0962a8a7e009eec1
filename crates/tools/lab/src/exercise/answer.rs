//! Reads what a learner hands in: the file of "Save my answer", a text with a link of the lab, or an edited copy of the
//! exercise, which is also what release 0.4 saved.

use std::io::Read;

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use flate2::read::DeflateDecoder;
use rcsim_protocol::SharedSort;
use rcsim_scenario::{Scenario, Severity, code};
use serde_json::{Map, Value};

use super::changes::Changes;
use super::{BUILT_IN, built_in};
use crate::request::SCENARIO_BYTES;

/// The key of an answer's file that has the name of a built-in exercise, or any other one whole.
const ANSWER_TO: &str = "answer-to";
/// The keys for those changes in the lab that no exercise allows, with their meaning.
const NEVER_ALLOWED: [(&str, &str); 3] =
    [("size", "the number of nodes"), ("version", "the server version"), ("wait", "the clients")];

/// A learner's actions and settings.
#[derive(Clone, Debug)]
pub struct Answer {
    /// The exercise as the learner has it.
    copy: Scenario,
    /// The name of `copy`, if it is a built-in one.
    built_in: Option<&'static str>,
    /// `None` if the learner has edited `copy` instead.
    changes: Option<Changes>,
    never_allowed: Map<String, Value>,
    /// The seed that the learner was looking at. It does not count for the grade.
    seed: Option<u64>,
}

impl Answer {
    /// Reads an answer in any of its forms.
    ///
    /// # Errors
    /// Why the text is no answer, in one line.
    pub fn read(text: &str) -> Result<Answer, String> {
        Answer::saved(text).unwrap_or_else(|| match scenario(text) {
            Ok(copy) => Ok(Answer::edited(copy)),
            Err(why) if text.trim_start().starts_with(['{', '/']) && links(text).is_empty() => Err(why),
            Err(_) => Answer::linked(text),
        })
    }

    /// Reads the file of "Save my answer"; `None` if the text is something else.
    pub fn saved(text: &str) -> Option<Result<Answer, String>> {
        if !text.contains(&format!("\"{ANSWER_TO}\"")) {
            return None;
        }
        match serde_json::from_str::<Value>(text) {
            Ok(file) => file.get(ANSWER_TO).map(|_| Answer::of_file(&file)),
            Err(error) => {
                scenario(text).is_err().then(|| Err(format!("the answer is not valid JSON: {error}")))
            }
        }
    }

    /// The run that the learner was looking at.
    ///
    /// # Errors
    /// Why the changes do not fit the learner's copy of the exercise.
    pub fn to_scenario(&self) -> Result<Scenario, String> {
        let scenario = self.changes_to(&self.copy)?.added_to(&self.copy)?;
        Ok(Scenario { seed: self.seed, lesson: Vec::new(), ..scenario })
    }

    pub(crate) fn edited(copy: Scenario) -> Answer {
        Answer { seed: copy.seed, copy, built_in: None, changes: None, never_allowed: Map::new() }
    }

    pub(crate) fn of_file(file: &Value) -> Result<Answer, String> {
        let is_known = |key: &str| {
            [ANSWER_TO, "actions", "settings", "seed"].contains(&key)
                || NEVER_ALLOWED.iter().any(|it| it.0 == key)
        };
        match file.as_object().into_iter().flatten().find(|(key, _)| !is_known(key)) {
            Some((key, _)) => Err(format!(r#"an answer has no key "{key}"; use "actions" and "settings""#)),
            None => Answer::new(&file[ANSWER_TO], Changes::read(&file["settings"], &file["actions"])?, file),
        }
    }

    /// The exercise as the learner has it.
    pub(crate) fn exercise(&self) -> &Scenario {
        &self.copy
    }

    /// The answer as the page's plan. If its copy is a built-in exercise with allowed changes, those become the
    /// learner's. `None` for any other plain scenario.
    pub(crate) fn to_plan(&self, seed: Option<u64>) -> Option<Value> {
        self.copy.exercise.as_ref()?;
        let known = BUILT_IN.iter().filter_map(|(name, text)| Some((*name, scenario(text).ok()?)));
        let mut alike = known.filter(|(_, exercise)| self.has_task_of(exercise));
        Some(match alike.find_map(|(name, exercise)| Some((name, self.edits_to(&exercise)?, exercise))) {
            Some((name, edits, exercise)) => {
                self.plan(Some(name), &exercise, edits.then(self.changes.clone().unwrap_or_default()), seed)
            }
            None => self.plan(self.built_in, &self.copy, self.changes.clone()?, seed),
        })
    }

    /// The plan in which it replaces the answer that is open, and so belongs to that one's exercise.
    pub(crate) fn replacing(&self, open: &Answer) -> Result<Value, String> {
        Ok(self.plan(open.built_in, &open.copy, self.changes_to(&open.copy)?, None))
    }

    fn plan(&self, name: Option<&str>, exercise: &Scenario, changes: Changes, seed: Option<u64>) -> Value {
        let mut plan = crate::lab::plan(name.unwrap_or_default(), exercise, seed.or(self.seed).unwrap_or(1));
        changes.write_into(&mut plan);
        for (key, value) in &self.never_allowed {
            plan[key] = value.clone();
        }
        plan
    }

    /// What it changes in the lecturer's copy, which may be newer than the learner's.
    pub(super) fn changes_to(&self, exercise: &Scenario) -> Result<Changes, String> {
        let is_changed = |key: &str| {
            self.never_allowed
                .get(key)
                .is_some_and(|it| key != "version" || *it != exercise.cluster.version.to_string())
        };
        if let Some((_, what)) = NEVER_ALLOWED.iter().find(|(key, _)| is_changed(key)) {
            return Err(format!("the exercise does not let you change {what}"));
        }
        match (Changes::between(exercise, &self.copy), &self.changes) {
            (Err(_), _) if self.copy.name != exercise.name => {
                Err(format!("it answers another exercise, \"{}\"", self.copy.name))
            }
            (edits, None) => edits,
            // The learner may have begun in an editor, and continued in the lab.
            (_, Some(changes)) => Ok(self.edits_to(exercise).unwrap_or_default().then(changes.clone())),
        }
    }

    /// The differences of the copy, if it has some and all could be a learner's.
    fn edits_to(&self, exercise: &Scenario) -> Option<Changes> {
        let edits = Changes::between(exercise, &self.copy).ok()?;
        let rules = exercise.exercise.as_ref()?;
        let are_edits = self.built_in.is_none() && edits != Changes::default();
        (are_edits && edits.clone().checked(exercise, rules).is_ok()).then_some(edits)
    }

    /// Tells an answer from a lecturer's variant. The exercise may have gained a goal since it was copied.
    fn has_task_of(&self, exercise: &Scenario) -> bool {
        let [own, other] = [&self.copy, exercise]
            .map(|it| it.exercise.as_ref().map(|it| (&it.settings, &it.actions, it.most_actions)));
        self.copy.name == exercise.name
            && own == other
            && self.copy.expect.iter().all(|it| exercise.expect.contains(it))
    }

    fn linked(text: &str) -> Result<Answer, String> {
        match &links(text)[..] {
            [] => Err("it has no saved answer and no complete link of the lab".to_owned()),
            [link] => {
                let mut changes = Changes::read(&link["settings"], &link["acts"])?;
                if let Some(ms) = link["timeout"].as_u64() {
                    changes.set("cluster-node-timeout", ms.to_string().into());
                }
                Answer::new(link.get("scenario").unwrap_or(&link["from"]), changes, link)
            }
            _ => Err("it has several different links; hand in one".to_owned()),
        }
    }

    /// `rest` has the keys that a file and a link share.
    fn new(exercise: &Value, changes: Changes, rest: &Value) -> Result<Answer, String> {
        let (built_in, copy) = match exercise.as_str() {
            Some(name) => {
                let (name, text) =
                    built_in(name).ok_or_else(|| format!("{name} is not a built-in exercise"))?;
                (Some(name), scenario(text)?)
            }
            None => (None, scenario(&exercise.to_string())?),
        };
        let given =
            NEVER_ALLOWED.iter().filter(|(key, _)| !matches!(rest[key], Value::Null | Value::Bool(false)));
        let never_allowed = given.map(|(key, _)| ((*key).to_owned(), rest[key].clone())).collect();
        let seed =
            rest["seed"].as_str().and_then(|it| it.parse().ok()).or(rest["seed"].as_u64()).or(copy.seed);
        Ok(Answer { copy, built_in, changes: Some(changes), never_allowed, seed })
    }
}

/// Reads a plain scenario, and no other file: an import or a redis.conf could read those of the lecturer.
pub(super) fn scenario(text: &str) -> Result<Scenario, String> {
    rcsim_scenario::parse(text, "the answer", &rcsim_runner::vocabulary()).map_err(|errors| {
        if errors.iter().any(|it| it.code == code::BAD_CONF) {
            return "an answer cannot use \"redis-conf\", because no other file is read for it; replace that key with \
                    the \"settings\" that `rcsim plan` prints"
                .to_owned();
        }
        let first = errors.iter().find(|it| it.severity == Severity::Error);
        format!("it is not valid: {}", first.map_or("", |it| it.message.as_str()))
    })
}

/// The contents of the different links in a text, such as a mail, a web page or a browser's shortcut (page/link.js).
fn links(text: &str) -> Vec<Value> {
    let unpacked = |fragment: &str| {
        let mut json = Vec::new();
        let packed = URL_SAFE_NO_PAD.decode(fragment).ok()?;
        DeflateDecoder::new(&packed[..]).take(4 * SCENARIO_BYTES as u64).read_to_end(&mut json).ok()?;
        serde_json::from_slice::<Value>(&json).ok().filter(|link| link["acts"].is_array())
    };
    let is_end = |letter: char| !letter.is_ascii_alphanumeric() && !['-', '_'].contains(&letter);
    let mut fragments = Vec::from_iter(text.split('#').skip(1).filter_map(|rest| rest.split(is_end).next()));
    fragments.shared_sort();
    fragments.dedup();
    // A second one already makes the text ambiguous.
    fragments.into_iter().filter_map(unpacked).take(2).collect()
}
