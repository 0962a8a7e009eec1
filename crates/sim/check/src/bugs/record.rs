//! Reads the record of a bug: a block of `key: value` lines, and its description.

use rcsim_observe::reason::ExitCause;

use super::releases::{ReleaseRanges, Trials, parse_release};
use super::{Avoidance, Bug, BugReport, Crash, Demonstration, Harm, UpstreamState};

type Text = &'static str;

/// The fix of a record that names none.
const NO_FIX: &str = "none is known";

pub(super) fn read(id: Text, record: Text) -> Result<Bug, String> {
    let parts = record.strip_prefix("```text").and_then(|rest| rest.split_once("\n```"));
    let (head, text) = parts.ok_or("it must begin with a ```text block")?;
    let pair = |line: Text| line.split_once(": ").ok_or_else(|| format!("\"{line}\" is not `key: value`"));
    let mut keys = Keys(head.trim().lines().map(pair).collect::<Result<_, _>>()?);

    let title = keys.require("title")?;
    let report = keys.report(id)?;
    let mut aliases = keys.list("aliases");
    aliases.extend(report.iter().map(|it| it.name).filter(|name| *name != id));
    let trials = keys.trials()?;
    let fixed = keys.ranges("fixed")?;
    let bug = Bug {
        id,
        aliases,
        title,
        topic: keys.take("topic"),
        text: text.trim(),
        effect: if report.is_some() { Some(keys.require("effect")?) } else { keys.take("effect") },
        fix: if fixed.is_some() { keys.require("fix")? } else { keys.take("fix").unwrap_or(NO_FIX) },
        fixed: fixed.unwrap_or_default(),
        upstream: keys.take("upstream").unwrap_or_default(),
        breaks: keys.list("breaks"),
        finds: keys.list("finds"),
        shown: keys.demonstration(report.is_some())?,
        avoidance: keys.take("avoid").map(|left_out| keys.avoidance(left_out)).transpose()?,
        crash: keys.crash()?,
        affects: keys.ranges("affects")?.unwrap_or_else(|| ReleaseRanges::series_of(&trials.seen())),
        partly: keys.ranges("partly")?.unwrap_or_default(),
        is_suspected: keys.choice("suspected", &[("yes", ())])?.is_some(),
        trials,
        report,
    };
    match keys.0.first() {
        Some((key, _)) => Err(format!("the key \"{key}\" is unknown, repeated, or without effect here")),
        None => Ok(bug),
    }
}

/// The keys that have not been read yet, with their values.
struct Keys(Vec<(Text, Text)>);

impl Keys {
    fn trials(&mut self) -> Result<Trials, String> {
        let lists = ["seen", "seen-in-virtual-time", "not-seen"].map(|key| self.list(key));
        if let Some(wrong) = lists.iter().flatten().find(|it| parse_release(it).is_none()) {
            return Err(format!("\"{wrong}\" is not a release such as Redis 7.0.15"));
        }
        let [in_real_time, in_virtual_time, missed] = lists;
        Ok(Trials { in_real_time, in_virtual_time, missed, note: self.take("releases-note") })
    }

    fn demonstration(&mut self, has_script: bool) -> Result<Demonstration, String> {
        if let Some(name) = self.take("scenario") {
            return Ok(Demonstration::By(name));
        }
        let why = self.take("no-scenario").or(has_script.then_some("a script shows it with real processes"));
        Ok(Demonstration::Not(why.ok_or("it needs \"scenario\", \"no-scenario\" or a report")?))
    }

    fn avoidance(&mut self, left_out: Text) -> Result<Avoidance, String> {
        Ok(Avoidance {
            left_out,
            reason: self.require("avoid-because")?,
            releases: ReleaseRanges::parse(self.take("avoid-on").unwrap_or("Redis, Valkey"))?,
            needs_field_ttls: self.choice("avoid-in", &[("plans with field TTLs", ())])?.is_some(),
            commands: self.list("avoid-commands"),
        })
    }

    fn crash(&mut self) -> Result<Option<Crash>, String> {
        let causes = [("assertion", ExitCause::Assertion), ("signal", ExitCause::Signal)];
        let Some(cause) = self.choice("crash", &causes)? else { return Ok(None) };
        Ok(Some(Crash {
            cause,
            text: self.require("crash-text")?,
            frames: self.require("crash-frames")?.split(", ").collect(),
            evidence: self.require("crash-evidence")?,
        }))
    }

    fn report(&mut self, id: Text) -> Result<Option<BugReport>, String> {
        use UpstreamState::{FixProposed, Fixed, Gone, Known, Untold};
        let states = [Untold, Known, FixProposed, Fixed, Gone].map(|state| (state.word(), state));
        let harms =
            [("leak", Harm::Leak), ("hang", Harm::Hang), ("crash", Harm::Crash), ("other", Harm::Other)];
        let Some(state) = self.choice("upstream-state", &states)? else { return Ok(None) };
        Ok(Some(BugReport {
            name: self.take("report-name").unwrap_or(id),
            state,
            harm: self.choice("harm", &harms)?.ok_or("a report needs \"harm\"")?,
            project: self.require("project")?,
            needs: if state.is_settled() {
                self.take("needs").unwrap_or_default()
            } else {
                self.require("needs")?
            },
        }))
    }

    fn take(&mut self, key: &str) -> Option<Text> {
        let index = self.0.iter().position(|(name, value)| *name == key && !value.trim().is_empty())?;
        Some(self.0.remove(index).1.trim())
    }

    fn require(&mut self, key: &str) -> Result<Text, String> {
        self.take(key).ok_or_else(|| format!("the key \"{key}\" is missing"))
    }

    fn list(&mut self, key: &str) -> Vec<Text> {
        self.take(key).map_or_else(Vec::new, |list| list.split(", ").collect())
    }

    fn ranges(&mut self, key: &str) -> Result<Option<ReleaseRanges>, String> {
        self.take(key).map(ReleaseRanges::parse).transpose()
    }

    fn choice<T: Copy>(&mut self, key: &str, choices: &[(&str, T)]) -> Result<Option<T>, String> {
        let Some(value) = self.take(key) else { return Ok(None) };
        let allowed = || Vec::from_iter(choices.iter().map(|it| it.0)).join(", ");
        let found = choices.iter().find(|it| it.0 == value).map(|it| Some(it.1));
        found.ok_or_else(|| format!("\"{key}\" is \"{value}\"; allowed are {}", allowed()))
    }
}
