//! Gates in which rcsim cannot observe an invariant in one of the builds.

use rcsim_observe::BinaryReport;
use rcsim_runner::Options;

use super::*;
use crate::gate::pair::Pair;

/// A run that has not judged an invariant for this reason, and shows these marks.
fn blind(id: &str, reason: &str, marks: &[((Kind, &str), bool)]) -> Shown {
    let mut run = Shown { unobserved: [id.to_owned()].into(), ..showing(marks) };
    run.marks.insert(Mark::new(Kind::Unjudged, id), reason.to_owned());
    run
}

/// The verdict of a gate with `--fail-fast`, if the patched build also has this mark in plan 5.
fn verdict(reason: &'static str, mark: Option<(Kind, &'static str)>) -> String {
    let shows = move |side, plan, _| match side {
        Side::Base => Shown::default(),
        Side::Patched => blind("L10", reason, mark.map(|mark| (mark, plan == 5)).as_slice()),
    };
    let gate = Gate { stops_at_first: true, ..gate_of(&definition(30)) };
    told(&try_run(&gate, &ONE_JOB, None, &shows).expect("it runs").0.conclusion)
}

#[test]
fn a_blind_spot_is_neither_a_regression_nor_a_pass() {
    assert_eq!(verdict("hidden", None), "unknown; unconfirmed L10 not judged in 1");
}

#[test]
fn a_blind_spot_does_not_end_the_search_for_a_regression() {
    for (kind, name) in [CRASH, WEAKNESS, LOSS] {
        let expected =
            format!("violated; regression {} in 5; unconfirmed L10 not judged in 1", Mark::new(kind, name));
        assert_eq!(verdict("hidden", Some((kind, name))), expected);
    }
}

#[test]
fn a_blind_spot_excuses_damage_and_the_cause_of_a_loss_but_no_setback_behind_them() {
    for full_syncs in [0, 1] {
        let shows = move |side, plan, _| match side {
            Side::Base => showing(&[(LOSS, plan != 5)]),
            Side::Patched => Shown {
                setbacks: [("full syncs".into(), if plan == 5 { full_syncs } else { 0 })].into(),
                ..blind(
                    "L10",
                    "hidden",
                    &[((Kind::Loss, "unknown"), plan != 5), ((Kind::Damage, "down"), true)],
                )
            },
        };
        let told =
            told(&try_run(&gate_of(&definition(30)), &ONE_JOB, None, &shows).expect("it runs").0.conclusion);
        let verdict = if full_syncs == 0 { "unknown" } else { "violated; regression more full syncs in 5" };
        assert_eq!(told, format!("{verdict}; unconfirmed L10 not judged in 1"));
    }
}

#[test]
fn a_run_is_not_accused_of_what_the_other_could_not_show() {
    for (hidden, (kind, name), is_accused) in [
        ("S10", (Kind::Exemption, "empty-successor"), false),
        ("S10", LOSS, false),
        ("L10", LOSS, true),
        ("S10", CRASH, true),
    ] {
        let seen = showing(&[((kind, name), true)]);
        let unseen = blind(hidden, "hidden", &[]);
        let mark = Mark::new(kind, name);
        assert_eq!(
            Pair::new(seen.clone(), unseen.clone()).accuses(Side::Patched, &mark),
            is_accused,
            "{mark}"
        );
        assert_eq!(Pair::new(unseen, seen).accuses(Side::Base, &mark), is_accused, "{mark}");
    }
}

#[test]
fn a_patch_that_loses_writes_does_not_pass_against_a_blind_base() {
    for (hidden, loses, expected) in
        [("S10", true, "unknown"), ("L10", true, "violated"), ("S10", false, "passed")]
    {
        let shows = move |side, _, _| match side {
            Side::Base => blind(hidden, "hidden", &[]),
            Side::Patched => showing(&[(LOSS, loses)]),
        };
        let gated = try_run(&gate_of(&definition(3)), &ONE_JOB, None, &shows).expect("it runs").0;
        assert_eq!(gated.conclusion.ended.name(), expected, "{hidden} {loses}");
    }
}

#[test]
fn a_stored_result_without_a_reason_stays_a_regression() {
    assert_eq!(verdict("", None), "violated; regression L10 not judged in 1");
}

#[test]
fn an_entry_that_lasts_to_the_end_is_no_blind_spot() {
    let plan =
        parse(r#"{ "name": "endless", "timeline": [{ "at": "1s", "sh": "sleep 9999" }], "until": "2s" }"#);
    let run = rcsim_runner::run(&plan, &Options::seeded(1));
    assert!(run.judgement().unjudged.iter().any(|it| it.missing_ns.is_none()));
    assert_eq!(Shown::of_summary(&run, &BinaryReport::default(), &plan).unobserved, [].into());
}
