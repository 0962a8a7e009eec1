//! Gates in which rcsim cannot observe an invariant in the patched build.

use rcsim_observe::BinaryReport;
use rcsim_runner::Options;

use super::*;

/// The verdict of a gate with `--fail-fast`, if the patched build also has this mark in plan 5.
fn with_blind_spot(mark: Option<(Kind, &'static str)>) -> String {
    let shows = move |side, plan, _| match side {
        Side::Base => Shown::default(),
        Side::Patched => {
            let own = (mark.unwrap_or(CRASH), mark.is_some() && plan == 5);
            Shown {
                unobserved: ["L10".to_owned()].into(),
                ..showing(&[((Kind::Unjudged, "L10"), true), own])
            }
        }
    };
    let gate = Gate { stops_at_first: true, ..gate_of(&definition(30)) };
    told(&try_run(&gate, &ONE_JOB, None, &shows).expect("it runs").0.conclusion)
}

#[test]
fn a_blind_spot_is_neither_a_regression_nor_a_pass() {
    assert_eq!(with_blind_spot(None), "unknown; unconfirmed L10 not judged in 1");
}

#[test]
fn a_blind_spot_does_not_end_the_search_for_a_regression() {
    for mark in [CRASH, WEAKNESS] {
        let expected = format!("violated; regression {} in 5; unconfirmed L10 not judged in 1", mark.1);
        assert_eq!(with_blind_spot(Some(mark)), expected);
    }
}

#[test]
fn an_entry_that_lasts_to_the_end_is_no_blind_spot() {
    let plan =
        parse(r#"{ "name": "endless", "timeline": [{ "at": "1s", "sh": "sleep 9999" }], "until": "2s" }"#);
    let run = rcsim_runner::run(&plan, &Options::seeded(1));
    assert!(run.judgement().unjudged.iter().any(|it| it.missing_ns.is_none()));
    assert_eq!(Shown::of_summary(&run, &BinaryReport::default(), &plan).unobserved, [].into());
}
