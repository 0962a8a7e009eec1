//! All pairs of runs with few marks, before and after one of the two gets a blind spot.

use super::*;
use crate::gate::comparison::Standing;

/// One mark for each way in which the gate treats marks.
fn marks() -> Vec<Mark> {
    let names = [
        CRASH,
        (Kind::Finding, "L4: late"),
        (Kind::Expectation, "expect-1: unmet"),
        (Kind::Repeat, "L4/2: again"),
        WEAKNESS,
        LOSS,
        (Kind::Loss, "unknown"),
        (Kind::Damage, "down"),
        (Kind::Outage, ""),
        (Kind::Setback, "failovers without a fault"),
        (Kind::Setback, "exits of a server"),
        (Kind::Setback, "lost writes"),
        (Kind::Setback, "full syncs"),
        (Kind::Exemption, "silent-owner"),
        (Kind::Unjudged, "L9"),
        (Kind::Inconclusive, "vacuous"),
    ];
    names.map(|(kind, name)| Mark::new(kind, name)).into()
}

fn with(mut run: Shown, mark: &Mark) -> Shown {
    match mark {
        Mark::Outage => run.outage_us = u64::MAX,
        Mark::Setback(setback) => _ = run.setbacks.insert(setback.clone(), 100),
        Mark::Repeat { .. } => run
            .marks
            .extend([Mark::new(Kind::Finding, "L4: late"), mark.clone()].map(|it| (it, String::new()))),
        _ => _ = run.marks.insert(mark.clone(), String::new()),
    }
    run
}

/// All pairs whose runs have at most this many marks each.
fn pairs(most: usize) -> Vec<Pair> {
    let mut runs = vec![(0, Shown::default())];
    for mark in marks() {
        let open = runs.clone().into_iter().filter(|(count, _)| *count < most);
        runs.extend(open.map(|(count, run)| (count + 1, with(run, &mark))));
    }
    runs.iter()
        .flat_map(|(_, one)| runs.iter().map(|(_, other)| Pair::new(one.clone(), other.clone())))
        .collect()
}

/// The ways in which a run may look if rcsim cannot observe this invariant or expectation.
fn blinded(run: &Shown, id: &str) -> [Shown; 3] {
    let mut hidden = Shown { unobserved: [id.to_owned()].into(), ..run.clone() };
    hidden.marks.retain(|mark, _| !mark.name().starts_with(id));
    hidden.marks.insert(Mark::Unjudged(id.to_owned()), "hidden".to_owned());
    if id == "S10" {
        hidden.marks.retain(|mark, _| mark.kind() != "loss");
        hidden.setbacks.remove(&Setback::LostWrites);
    }
    let without_cause = |(mark, text)| match mark {
        Mark::Exemption(_) => None,
        Mark::Loss(_) => Some((Mark::Loss("unseen".to_owned()), text)),
        _ => Some((mark, text)),
    };
    let without_causes = Shown {
        marks: hidden.marks.clone().into_iter().filter_map(without_cause).collect(),
        ..hidden.clone()
    };
    let feigned = [Mark::Outage, Mark::Damage("down".to_owned()), Mark::Setback(Setback::NeedlessFailovers)];
    [feigned.iter().fold(hidden.clone(), with), without_causes, hidden]
}

fn with_a_blind_spot(Pair { patched, base, .. }: &Pair) -> impl Iterator<Item = Pair> {
    ["L4", "S10", "expect-1"].into_iter().flat_map(|id| {
        let of_patched = blinded(patched, id).map(|run| Pair::new(run, base.clone()));
        of_patched.into_iter().chain(blinded(base, id).map(|run| Pair::new(patched.clone(), run)))
    })
}

fn check_pairs(most: usize) {
    for truth in pairs(most) {
        let fails = !truth.suspects(Side::Patched).is_empty();
        assert_eq!(truth.uncompared().next(), None, "{truth:?}");
        for pair in with_a_blind_spot(&truth) {
            let suspects = Side::BOTH.map(|side| pair.suspects(side));
            let passes = suspects[0].is_empty() && pair.uncompared().next().is_none();
            assert!(!(fails && passes), "a silent pass:\n{truth:?}\n{pair:?}");
            for (side, marks) in Side::BOTH.into_iter().zip(suspects) {
                for mark in marks.iter().filter(|mark| !pair.of(side).unobserved.contains(&mark.name())) {
                    // A loss without its cause is still a loss.
                    let is_true = match mark.name() == "unseen" {
                        true => !truth.of(side.other()).marks.keys().any(Mark::is_loss),
                        false => truth.has_alone(side, mark),
                    };
                    assert!(is_true, "{side:?} is accused of {mark}:\n{truth:?}\n{pair:?}");
                    assert_eq!(pair.standing(side.other(), mark), Standing::Better);
                }
            }
        }
    }
}

#[test]
fn a_blind_spot_neither_invents_a_difference_nor_passes_a_failure() {
    check_pairs(1);
}

#[test]
#[ignore = "long"]
fn nor_does_it_with_two_marks_in_each_run() {
    check_pairs(2);
}

#[test]
#[ignore = "long"]
fn the_verdict_of_a_gate_follows_from_that() {
    let gate = gate_of(&definition(1));
    let verdict = |pair: Pair| {
        let gated = try_run(&gate, &ONE_JOB, None, &move |side, _, _| pair.of(side).clone());
        gated.expect("it runs").0.conclusion.ended.name()
    };
    for truth in pairs(1) {
        let wrong = match verdict(truth.clone()) {
            "violated" => "passed",
            _ if truth.is_identical() && truth.patched.outage_us == truth.base.outage_us => "violated",
            _ => continue,
        };
        for pair in with_a_blind_spot(&truth) {
            assert_ne!(verdict(pair.clone()), wrong, "{truth:?}\n{pair:?}");
        }
    }
}
