//! The lines at the end of a sweep's report, which answer the same questions as those of a run.

use rcsim_observe::impact::KeyCount;
use rcsim_protocol::SharedSort;
use rcsim_protocol::phrases::{counted_with_commas, with_commas};
use rcsim_report::answer::{AnswerRow, DEGRADED_LINKS, keys_in_words, percent};
use rcsim_report::narration::shortened_list;
use rcsim_report::{Style, rounded};

use crate::damage::in_seeds;
use crate::judged::catalogue_order;
use crate::outcome::Weight;
use crate::spread::Spread;
use crate::tally::Tally;

/// The rows for the runs of a sweep.
pub fn rows(tally: &Tally) -> Vec<AnswerRow> {
    if tally.runs == 0 {
        return Vec::new();
    }
    let mut closing = closing_rows(tally);
    closing.insert(1, findings(tally));
    [cost_rows(tally), closing].concat()
}

/// The same for a report on one screen, without the findings and without the rows that have nothing to say.
pub(crate) fn short_rows(tally: &Tally) -> Vec<AnswerRow> {
    let mut rows = cost_rows(tally);
    rows.extend(
        closing_rows(tally).into_iter().filter(|row| row.style != Style::Good && row.label != "weaknesses"),
    );
    // A weakness that fails a run is among the findings. The others are beside the question of the sweep.
    let allowed = tally.weaknesses();
    let names = allowed.keys().map(|name| format!("W-{name}")).collect();
    let line = format!("{} showed without failing a run (-v)", shortened_list(names));
    rows.extend((!allowed.is_empty()).then(|| AnswerRow::new("weaknesses", Style::Down, line)));
    rows
}

fn cost_rows(tally: &Tally) -> Vec<AnswerRow> {
    if tally.runs == 0 {
        return Vec::new();
    }
    let mut rows = vec![down(tally)];
    rows.extend(no_writes(tally));
    rows.extend([failovers(tally), requests(tally), lost(tally)]);
    rows.extend(evicted(tally).into_iter().chain(elections(tally)));
    rows.extend(assumed(tally));
    rows.extend(tally.damage.untested_clause().map(|line| AnswerRow::new("untested", Style::Doubt, line)));
    rows
}

/// The damage at the end, the known weaknesses, and what was not judged.
fn closing_rows(tally: &Tally) -> Vec<AnswerRow> {
    let damage = tally.damage.at_the_end();
    let has_losses = tally.damage.lost_writes.sum() > 0 || tally.damage.lost_keys.sum() > 0;
    let otherwise =
        if has_losses { "no damage found other than the losses above" } else { "no damage found" };
    let mut rows = vec![AnswerRow::listing("at the end", Style::Down, damage, otherwise)];
    let weaknesses = tally.weakness_clauses();
    if !weaknesses.is_empty() {
        rows.push(AnswerRow::listing("weaknesses", Style::Down, weaknesses, ""));
    }
    let unjudged = [tally.judgements.summary(), tally.unchecked_clause().into_iter().collect()].concat();
    rows.push(AnswerRow::listing("not judged", Style::Doubt, unjudged, "nothing"));
    rows
}

fn down(tally: &Tally) -> AnswerRow {
    let damage = &tally.damage;
    let spread = &tally.damage.down_ms;
    let never_served =
        damage.never_served.map(|runs| format!("some slots were never served {}", in_seeds(runs)));
    let unfinished =
        damage.stays_down.map(|runs| format!("at least; still down at the end {}", in_seeds(runs)));
    let row = match (spread.affected_runs(), never_served) {
        (0, Some(line)) => AnswerRow::new("down", Style::Down, line),
        (0, None) if unfinished.is_none() && damage.refused_writes.is_some() => {
            AnswerRow::new("down", Style::Doubt, "only for writes")
        }
        (0, None) if unfinished.is_none() => AnswerRow::new("down", Style::Good, "never"),
        (_, never_served) => AnswerRow::new("down", Style::Down, in_runs(spread))
            .with(spread.in_words(&|ms| rounded(ms.saturating_mul(1_000_000))))
            .with(unfinished)
            .with(never_served),
    };
    let measured = spread.runs() + damage.never_served.map_or(0, |runs| runs.count);
    as_measured(row.with(damage.degraded_links.map(|_| DEGRADED_LINKS.to_owned())), measured, tally)
}

fn no_writes(tally: &Tally) -> Option<AnswerRow> {
    let line = format!("for longer than the time down {}", in_seeds(tally.damage.refused_writes?));
    let times = tally.damage.no_writes_ms.in_words(&|ms| rounded(ms.saturating_mul(1_000_000)));
    Some(AnswerRow::new("no writes", Style::Down, line).with(times))
}

fn evicted(tally: &Tally) -> Option<AnswerRow> {
    let spread = &tally.damage.evicted_keys;
    let line = format!(
        "{}, {}",
        keys_in_words(KeyCount::new(spread.sum(), tally.damage.evicted_bytes)),
        in_runs(spread)
    );
    (spread.sum() > 0).then(|| AnswerRow::new("evicted", Style::Down, line))
}

fn failovers(tally: &Tally) -> AnswerRow {
    let spread = &tally.damage.failovers;
    let row = match spread.sum() {
        0 => AnswerRow::new("failovers", Style::Good, "none"),
        sum => AnswerRow::new("failovers", Style::Down, format!("{}, {}", with_commas(sum), in_runs(spread))),
    };
    as_measured(row, spread.runs(), tally)
}

fn requests(tally: &Tally) -> AnswerRow {
    let spread = &tally.damage.not_served;
    let served = tally.damage.served;
    let row = match spread.sum() {
        0 => AnswerRow::new("requests", Style::Good, format!("all {} served", with_commas(served))),
        missed => {
            let share = percent(served, served.saturating_add(missed));
            let line = format!("{share} served; {} not served, {}", with_commas(missed), in_runs(spread));
            AnswerRow::new("requests", Style::Down, line).with(spread.in_words(&with_commas))
        }
    };
    as_measured(row, spread.runs(), tally)
}

fn elections(tally: &Tally) -> Option<AnswerRow> {
    let line = format!("several shards competed for votes {}", in_seeds(tally.damage.competing_elections?));
    Some(AnswerRow::new("elections", Style::Doubt, line))
}

fn assumed(tally: &Tally) -> Option<AnswerRow> {
    let (seed, lines) = tally.assumed.as_ref()?;
    let lines = lines.iter().map(|line| format!("seed {seed}: {line}")).collect();
    Some(AnswerRow { label: "assumed", lines, style: Style::Doubt })
}

fn lost(tally: &Tally) -> AnswerRow {
    let spread = &tally.damage.lost_keys;
    let mut writes = lost_writes(tally);
    if spread.sum() == 0 {
        return writes;
    }
    if tally.damage.lost_writes.runs() == 0 {
        writes.lines[0].insert_str(0, "writes were ");
    }
    let mut line =
        format!("{} of the data set, {}", keys_in_words(tally.damage.lost_data()), in_runs(spread));
    if spread.runs() < tally.runs {
        line += " that had one";
    }
    let writes = if writes.style == Style::Good { Vec::new() } else { writes.lines };
    AnswerRow::new("lost", Style::Down, line).with(spread.in_words(&with_commas)).with(writes)
}

fn lost_writes(tally: &Tally) -> AnswerRow {
    let spread = &tally.damage.lost_writes;
    let row = match spread.sum() {
        0 => AnswerRow::new("lost", Style::Good, "no acknowledged write"),
        sum => {
            let line = format!("{}, {}", counted_with_commas(sum, "acknowledged write"), in_runs(spread));
            AnswerRow::new("lost", Style::Down, line).with(spread.in_words(&with_commas))
        }
    };
    as_measured(row, spread.runs(), tally)
}

fn in_runs(spread: &Spread) -> String {
    format!("in {} of {}", with_commas(spread.affected_runs()), counted_with_commas(spread.runs(), "run"))
}

/// Limits a row to the runs that have measured its figure.
fn as_measured(mut row: AnswerRow, measured: u64, tally: &Tally) -> AnswerRow {
    match tally.runs.saturating_sub(measured) {
        0 => row,
        _ if measured == 0 => AnswerRow::new(row.label, Style::Doubt, "not measured (`rcsim run` says why)"),
        others => {
            // In the first line, which no cut of a report leaves out.
            row.lines[0] += &format!(
                "; {} could not measure it (`rcsim run` says why)",
                counted_with_commas(others, "other run")
            );
            row
        }
    }
}

/// The findings that count, by invariant. The report lists them in full.
fn findings(tally: &Tally) -> AnswerRow {
    let mut all: Vec<_> = tally.of_weight(Weight::Counts).collect();
    all.shared_sort_by_key(|(signature, _)| catalogue_order(&signature.id));
    let mut ids: Vec<&str> = all.iter().map(|(signature, _)| signature.id.as_str()).collect();
    ids.dedup();
    let line = match all.as_slice() {
        [] => return AnswerRow::new("findings", Style::Good, "none that counts"),
        [(signature, group)] => format!("{} {}", signature.id, in_seeds(group.runs)),
        _ => format!("{} kinds, listed above: {}", all.len(), ids.join(", ")),
    };
    AnswerRow::new("findings", Style::Bad, line)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::damage::Damage;

    fn down_with(damage: Damage) -> String {
        let mut tally = Tally::default();
        tally.damage.add(1, damage);
        tally.runs += 1;
        down(&tally).lines.join("\n")
    }

    #[test]
    fn failovers_are_counted_with_the_runs_that_had_one() {
        let mut tally = Tally::default();
        for (seed, count) in [(1, 0), (2, 2), (3, 1)] {
            tally.damage.add(seed, Damage { failovers: Some(count), ..Damage::default() });
            tally.runs += 1;
        }
        assert_eq!(failovers(&tally).lines, ["3, in 2 of 3 runs"]);
    }

    #[test]
    fn lost_keys_say_why_they_have_fewer_runs() {
        let mut tally = Tally::default();
        let mut line_after = |seed, keys: Option<u64>| {
            let lost_data = keys.map(|keys| KeyCount::new(keys, 0));
            tally.damage.add(seed, Damage { lost_data, ..Damage::default() });
            tally.runs += 1;
            lost(&tally).lines.remove(0)
        };
        line_after(1, Some(3));
        assert_eq!(line_after(2, Some(0)), "3 keys of the data set, in 1 of 2 runs");
        assert_eq!(line_after(3, None), "3 keys of the data set, in 1 of 2 runs that had one");
    }

    #[test]
    fn the_time_down_says_what_it_leaves_out() {
        let open = down_with(Damage { down_ms: Some(7_000), stays_down: true, ..Damage::default() });
        assert!(open.ends_with("at least; still down at the end in 1 run (seed 1)"), "{open}");
        let unserved = down_with(Damage { never_served: true, ..Damage::default() });
        assert_eq!(unserved, "some slots were never served in 1 run (seed 1)");
        let lossy = down_with(Damage { down_ms: Some(0), has_degraded_links: true, ..Damage::default() });
        assert_eq!(lossy, format!("never\n{DEGRADED_LINKS}"));
    }
}
