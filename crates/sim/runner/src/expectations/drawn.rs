//! Tells the judge which processes a failed step of a drawn plan depended on. A user's expectations always count.

use rcsim_check::Dependence;
use rcsim_observe::{Explanation, Place};
use rcsim_protocol::Reply;
use rcsim_scenario::{Argument, Expectation, Target};
use rcsim_world::{CommandResult, World};

use super::{Answer, Expectations};
use crate::judge::Judge;

/// The commands whose replies depend on no other node.
const LOCAL_COMMANDS: [&str; 6] = ["BGREWRITEAOF", "BGSAVE", "CONFIG", "ECHO", "PING", "SAVE"];
/// The error code with which any node may answer while a master is down.
const CLUSTER_DOWN: &str = "CLUSTERDOWN";

impl Expectations {
    /// Asks for the causes of drawn misses, after [`Expectations::evaluate`].
    pub(crate) fn explain_misses(&mut self, judge: &mut Judge, world: &World, now_ns: u64) {
        let mut explain = |dependence: Option<Dependence>, at_ns| match judge.explain_step(
            dependence?,
            at_ns,
            &world.at(now_ns),
        )? {
            Explanation::Weakness(name) | Explanation::Exemption(name) => {
                Some(format!("its failure has a known cause ({name})"))
            }
            _ => None,
        };
        for item in self.items.iter_mut().filter(|item| matches!(item.answer, Some(Answer::Missed(..)))) {
            item.known_cause = explain(item.dependence.take(), item.missed_ns(now_ns));
        }
        for reply in self.replies.iter_mut().filter(|it| it.verdict.is_err() && it.known_cause.is_none()) {
            reply.known_cause = explain(reply.dependence.take(), reply.ended_ns);
        }
    }
}

/// `None` for the expectations that no plan draws.
pub(super) fn dependence_of_check(spec: &Expectation, world: &World) -> Option<Dependence> {
    let targets: Vec<&Target> = match spec {
        Expectation::Now { .. } | Expectation::Eventually { .. } => return Some(Dependence::Cluster),
        Expectation::Owner { is, .. } => vec![is],
        Expectation::Role { node, of, .. } => of.iter().chain([node]).collect(),
        _ => return None,
    };
    Some(Dependence::Shards(targets.into_iter().flat_map(|target| world.nodes_of_target(target)).collect()))
}

pub(super) fn dependence_of_command(argv: &[Argument], result: &CommandResult, world: &World) -> Dependence {
    let is_local = |name: &Argument| LOCAL_COMMANDS.contains(&&*name.to_string().to_ascii_uppercase());
    match (&result.reply, &world.nodes_of_target(&Target::Node(result.node.clone()))[..]) {
        (_, [place]) if argv.first().is_some_and(is_local) => Dependence::Node(*place),
        (Some(Reply::Error(error)), _) if error.starts_with(CLUSTER_DOWN) => Dependence::Cluster,
        (_, places) => Dependence::Shards(places.to_vec()),
    }
}

pub(super) fn dependence_of_program(output: &str, dialed: Vec<Place>) -> Dependence {
    if output.contains(CLUSTER_DOWN) { Dependence::Cluster } else { Dependence::Shards(dialed) }
}

#[cfg(test)]
mod tests {
    use rcsim_observe::Verdict::{self, Passed, Violated};

    use crate::Options;

    /// Crashes n1 (X-30). Its replica is n4.
    const KNOWN: &str = r#""session": { "node": "n1", "name": "a", "commands": ["MULTI", "CLUSTER SETSLOT 0 STABLE", "EXEC"] }"#;
    const PING: &str = r#""command": { "node": "NODE", "argv": ["PING"] }, "reply": "a""#;

    /// The verdict if n1 ends at 200 ms, and a step on this node fails.
    fn verdict(end: &str, origin: &str, at: &str, step: &str, node: &str) -> Verdict {
        let step = step.replace("NODE", node);
        let text = format!(
            r#"{{ "name": "x", "generated": true, "end": "until", "cluster": {{ "version": "valkey-9.1" }}, "until": "400ms", "timeline": [
                {{ "at": "200ms", {end} }}, {{ "origin": "{origin}", "at": "{at}", {step}, "must-fire": false }}] }}"#
        );
        let scenario = rcsim_scenario::parse(&text, "x.json", &crate::vocabulary());
        let run = crate::run(&scenario.unwrap_or_else(|errors| panic!("{errors}")), &Options::seeded(1));
        let is_counted = run.judgement().exemptions().any(|(name, _)| name == "known-crash");
        assert_eq!(run.expectations[0].held(), (!is_counted).then_some(false));
        run.verdict
    }

    #[test]
    #[ignore = "slow"]
    fn a_known_crash_of_n1_explains_no_failed_step_on_n2() {
        for (step, on_replica) in [
            (PING, Violated),
            (r#""command": { "node": "NODE", "argv": ["DBSIZE"] }, "reply": "7""#, Passed),
            (r#""sh": "redis-cli -h NODE DBSIZE", "prints": ["seven"]"#, Passed),
            (r#""check": [{ "role": { "node": "NODE", "is": "replica", "of": "n3" } }]"#, Passed),
        ] {
            let verdicts = ["n1", "n2", "n4"].map(|node| verdict(KNOWN, "nemesis", "300ms", step, node));
            assert_eq!(verdicts, [Passed, Violated, on_replica], "{step}");
        }
    }

    #[test]
    fn only_a_known_crash_explains_only_drawn_steps_that_come_after_it() {
        assert_eq!(verdict(KNOWN, "nemesis", "100ms", PING, "n1"), Violated);
        assert_eq!(verdict(KNOWN, "user", "300ms", PING, "n1"), Violated);
        assert_eq!(verdict(r#""crash": "n1""#, "nemesis", "300ms", PING, "n1"), Violated);
    }
}
