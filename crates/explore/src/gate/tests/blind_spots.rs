//! Gates in which rcsim cannot observe an invariant in the patched build.

use rcsim_observe::BinaryReport;
use rcsim_runner::Options;

use super::*;

/// A run that has not judged L10 for this reason, and shows these marks.
fn blind(reason: &str, marks: &[((Kind, &str), bool)]) -> Shown {
    let mut run = Shown { unobserved: ["L10".to_owned()].into(), ..showing(marks) };
    run.marks.insert(Mark::new(Kind::Unjudged, "L10"), reason.to_owned());
    run
}

/// The verdict of a gate with `--fail-fast`, if the builds also have these marks in plan 5.
fn verdict(
    reason: &'static str,
    patched: Option<(Kind, &'static str)>,
    base: Option<(Kind, &'static str)>,
) -> String {
    let shows = move |side, plan, _| match side {
        Side::Base => showing(base.map(|mark| (mark, plan == 5)).as_slice()),
        Side::Patched => blind(reason, patched.map(|mark| (mark, plan == 5)).as_slice()),
    };
    let gate = Gate { stops_at_first: true, ..gate_of(&definition(30)) };
    told(&try_run(&gate, &ONE_JOB, None, &shows).expect("it runs").0.conclusion)
}

#[test]
fn a_blind_spot_is_neither_a_regression_nor_a_pass() {
    assert_eq!(verdict("hidden", None, None), "unknown; unconfirmed L10 not judged in 1");
}

#[test]
fn a_blind_spot_does_not_end_the_search_for_a_regression() {
    for (kind, name) in [CRASH, WEAKNESS, LOSS] {
        let expected =
            format!("violated; regression {} in 5; unconfirmed L10 not judged in 1", Mark::new(kind, name));
        assert_eq!(verdict("hidden", Some((kind, name)), None), expected);
    }
}

#[test]
fn a_blind_spot_may_hide_the_cause_of_a_loss_that_the_base_shares() {
    let told = verdict("hidden", Some((Kind::Loss, "unknown")), Some(LOSS));
    assert!(told.starts_with("unknown"), "{told}");
}

#[test]
fn a_blind_spot_excuses_no_setback() {
    let shows = |side, plan, _| match side {
        Side::Base => Shown::default(),
        Side::Patched => Shown {
            setbacks: [("full syncs".to_owned(), u64::from(plan == 5))].into(),
            ..blind("hidden", &[])
        },
    };
    let told =
        told(&try_run(&gate_of(&definition(30)), &ONE_JOB, None, &shows).expect("it runs").0.conclusion);
    assert!(told.starts_with("violated") && told.contains("full syncs"), "{told}");
}

#[test]
fn a_stored_result_without_a_reason_stays_a_regression() {
    assert_eq!(verdict("", None, None), "violated; regression L10 not judged in 1");
}

#[test]
fn an_entry_that_lasts_to_the_end_is_no_blind_spot() {
    let plan =
        parse(r#"{ "name": "endless", "timeline": [{ "at": "1s", "sh": "sleep 9999" }], "until": "2s" }"#);
    let run = rcsim_runner::run(&plan, &Options::seeded(1));
    assert!(run.judgement().unjudged.iter().any(|it| it.missing_ns.is_none()));
    assert_eq!(Shown::of_summary(&run, &BinaryReport::default(), &plan).unobserved, [].into());
}
