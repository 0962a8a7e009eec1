//! Tests of a comparison of two combinations, with figures that are known.

use std::collections::BTreeSet;

use rcsim_observe::summary::Availability;
use rcsim_runner::KnownWeaknesses;
use rcsim_scenario::Scenario;

use super::column::Percentiles;
use super::{Compared, Comparison, FailoverTimes, PageCommands, RunFigures, Variant};
use crate::seeds::Seeds;

const TIMEOUT: &str = "cluster.settings.cluster-node-timeout";

/// Two timeouts with two seeds: the second one recovers later, and the first one has all the trouble.
fn compared(name: &str) -> (Comparison, Compared) {
    let mut scenario = Scenario::named(name);
    scenario.clients = ["app", name].map(rcsim_scenario::ClientSpec::named).to_vec();
    let variant = |value: &str| Variant {
        values: vec![(TIMEOUT.to_owned(), value.to_owned())],
        scenario: scenario.clone(),
        binaries: Vec::new(),
    };
    let comparison = Comparison {
        variants: vec![variant("1s"), variant("5s")],
        seeds: Seeds::new(7, 2).expect("two seeds"),
        known_weaknesses: KnownWeaknesses::Allow,
    };
    let run = |index: usize, seed: u64| {
        let ms = |ms: u64| Some((ms * (index as u64 * 3 + 1) + seed) * 1000);
        let has_trouble = (index, seed) == (0, 8);
        let never = FailoverTimes { fail: ms(1500), ..FailoverTimes::default() };
        let whole = FailoverTimes { fail: ms(1500), promoted: ms(2400), served: ms(2500) };
        let client =
            |client: &str, answered| Availability { client: client.to_owned(), answered, operations: 1000 };
        let names = |names: &[&str]| -> BTreeSet<String> {
            names.iter().filter(|_| has_trouble).map(|name| (*name).to_owned()).collect()
        };
        let figures = RunFigures {
            failovers: if has_trouble { vec![whole, never] } else { vec![whole] },
            needless: u64::from(has_trouble) * 3,
            lost: u64::from(has_trouble) * 12,
            unreachable: 0,
            clients: vec![client("app", 990 - seed), client(name, 1000)],
            findings: names(&["S1"]),
            known_weaknesses: names(&["L4 as EL-05"]),
            unjudged: BTreeSet::new(),
        };
        ((index, seed), figures)
    };
    (comparison, [run(0, 7), run(0, 8), run(1, 7), run(1, 8)].into_iter().collect())
}

fn page(name: &str) -> String {
    let (comparison, runs) = compared(name);
    let of_run = |variant: &Variant, seed| format!("rcsim run '{name}' {} {seed}", variant.values[0].1);
    comparison.page(&runs, &PageCommands { again: format!("rcsim compare '{name}'"), of_run: &of_run })
}

#[test]
fn the_page_has_the_figures_of_each_combination() {
    let page = page("x");
    for part in [
        // A failover that never ended counts among those that took long.
        "<dt>Fewest writes lost</dt>",
        "median 2.51 s, 5th to 95th percentile 2.51 to 2.51 s; 1 of 3 never",
        "median 10.01 s, 5th to 95th percentile 10.01 to 10.01 s\"",
        "aria-label=\"12\"",
        "median 98.20 %, 5th to 95th percentile 98.20 to 98.30 %",
        "<li>Acknowledged writes that cannot be read at the end: none</li>",
        "<code>rcsim run &#39;x&#39; 1s 8</code>",
        "L4 as EL-05 (known weakness)",
        "<code>rcsim compare &#39;x&#39;</code>",
        "the same 2 seeds (7 to 8)",
    ] {
        assert!(page.contains(part), "{part} is missing in {page}");
    }
    assert_eq!(page.matches("<figure>").count(), 3 + 3 + 2, "times, what is not zero, and clients");
}

#[test]
fn names_stay_text_and_the_page_loads_nothing() {
    let page = page("</title><script>alert(1)</script>\"'><img src=x onerror=alert(2)>&\u{202e}");
    for part in ["<script", "<img", "src=\"", "href=", "url(", "@import", "http", "\u{202e}"] {
        let page = page.replace("http-equiv", "");
        assert!(!page.contains(part), "{part} is in {page}");
    }
    assert!(page.contains("&lt;/title&gt;&lt;script&gt;alert(1)&lt;/script&gt;&quot;&#39;&gt;&lt;img"));
}

#[test]
fn the_table_has_the_clients_and_the_json_has_all() {
    let (mut comparison, runs) = compared("batch");
    let text = comparison.human(&runs);
    assert!(
        text.contains("cluster-node-timeout      app     batch\n1s                    98.25 %  100.00 %"),
        "{text}"
    );
    let object = comparison.to_json(&runs);
    let first = &object["variants"][0];
    assert_eq!(first["clients"][0]["answered"], 1965);
    assert_eq!(
        (&first["lost"], &first["findings"]["S1"], &first["never_replaced"]),
        (&12.into(), &1.into(), &1.into())
    );
    assert_eq!(first["known_weaknesses"]["L4 as EL-05"], 1);
    assert_eq!(first["findings"].get("L4 as EL-05"), None);
    comparison.known_weaknesses = KnownWeaknesses::Fail;
    assert_eq!(comparison.to_json(&runs)["variants"][0]["findings"]["L4 as EL-05"], 1);
}

#[test]
fn the_text_shows_known_weaknesses_once_whether_or_not_they_count() {
    let (mut comparison, runs) = compared("batch");
    let text = comparison.human(&runs);
    assert!(text.contains("1s                    L4 as EL-05 × 1\n5s                    none"), "{text}");
    comparison.known_weaknesses = KnownWeaknesses::Fail;
    let text = comparison.human(&runs);
    assert!(text.matches("L4 as EL-05 × 1").count() == 1 && !text.contains("Known weaknesses"), "{text}");
}

#[test]
fn percentiles_are_taken_by_nearest_rank() {
    let of = |count| Percentiles::of(1..=count).map(|it| [it.low, it.median, it.high]);
    assert_eq!([0, 1, 10, 100].map(of), [None, Some([1, 1, 1]), Some([1, 5, 10]), Some([5, 50, 95])]);
}
