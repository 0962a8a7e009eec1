//! Confirms the lost and evicted keys with those that the nodes themselves have at the start and at the end.

use std::collections::BTreeSet;

use rcsim_observe::{Event, Observer, Place, Process, WorldView};
use rcsim_protocol::phrases::with_commas;
use rcsim_protocol::{SlotSet, key_slot};

use super::generator::SCRIPT_KEYS;
use super::{Report, application, ensure, list};

/// Lists the masters' keys after the first and the last event. Only an earlier run can tell which event is the last.
#[derive(Clone, Default)]
pub(super) struct KeyLists {
    samples: u64,
    last_sample: Option<u64>,
    start: MasterKeys,
    end: MasterKeys,
}

#[derive(Clone, Default)]
struct MasterKeys {
    /// Those in the slots that their master owns.
    names: BTreeSet<String>,
    /// The slots that are not migrating, and whose one master has loaded its data and sees the cluster as up.
    settled: SlotSet,
}

impl KeyLists {
    pub(super) fn for_repetition(&self) -> KeyLists {
        KeyLists { last_sample: Some(self.samples), ..KeyLists::default() }
    }
}

impl Observer for KeyLists {
    fn sample_every_ns(&self) -> u64 {
        0
    }

    fn sample(&mut self, view: &dyn WorldView) {
        self.samples += 1;
        match self.last_sample {
            Some(_) if self.samples == 1 => self.start = MasterKeys::of(view),
            Some(last) if self.samples == last => self.end = MasterKeys::of(view),
            _ => {}
        }
    }
}

impl MasterKeys {
    fn of(view: &dyn WorldView) -> MasterKeys {
        let mut names = BTreeSet::new();
        let mut claimed = SlotSet::empty();
        let mut unsettled = SlotSet::empty();
        for (place, node) in (0..view.place_count()).filter_map(|it| Some((Place(it), view.node(Place(it))?)))
        {
            let serves = view.process(place) == Process::Running && node.state_ok() && !node.is_loading();
            let own = node.peer(node.me()).expect("a node knows itself").slots;
            let keys = own.iter().flat_map(|slot| node.keys_in_slot(slot, usize::MAX));
            names.extend(keys.map(|it| String::from_utf8(it).expect("text")));
            unsettled = unsettled.union(&own.intersection(if serves { &claimed } else { &own }));
            claimed = claimed.union(&own);
            node.migrating().into_iter().for_each(|(slot, _)| unsettled.insert_range(slot, slot));
        }
        MasterKeys { names, settled: claimed.without(&unsettled) }
    }
}

/// The keys and the bytes that these names stand for.
fn weigh<'a>(names: impl IntoIterator<Item = &'a String>) -> [u64; 2] {
    names.into_iter().fold([0, 0], |[keys, bytes], name| match name.split(':').collect::<Vec<_>>()[..] {
        ["rcsim-bulk", count, _, memory, ..] => {
            [keys + count.parse::<u64>().unwrap(), bytes + memory.parse::<u64>().unwrap()]
        }
        _ => [keys + 1, bytes],
    })
}

pub(super) fn check(report: &Report) -> Result<(), String> {
    let (Report { run, answer, plan, .. }, Some(KeyLists { start, end, .. })) = (report, &report.keys) else {
        return ensure(report.answer["lost_keys"].is_null(), || {
            "the keys of binaries are counted".to_owned()
        });
    };
    let data = &plan["data"];
    let plan_text = plan.to_string();
    let planned = 3 * data["keys"].as_u64().unwrap_or(0) + list(&data["big-keys"]).len() as u64;
    ensure(weigh(&start.names)[0] == planned, || format!("the nodes do not start with {planned} keys"))?;

    let evictions = run.records.iter().filter_map(|record| match &record.event {
        Event::KeyEvicted { key } => Some(String::from_utf8_lossy(key).into_owned()),
        _ => None,
    });
    let evictions: Vec<String> = evictions.collect();
    let [keys, bytes] = weigh(&evictions);
    let evicted = BTreeSet::from_iter(&evictions);
    ensure(answer["evicted_keys"] == keys && answer["evicted_bytes"] == bytes, || {
        format!("{keys} keys with {bytes} bytes were evicted")
    })?;

    // Whether an unserved key is lost depends on the disks. A failover can undo an eviction, and the key be lost later.
    let has_flush = plan_text.contains("FLUSHALL");
    let confirm = |names: &BTreeSet<String>, figure: usize, claim: u64, what: &str| {
        let is_settled = |name: &String| end.settled.contains(key_slot(name.as_bytes()));
        let may_be_undone = !list(&answer["outages"]).is_empty() || !run.failovers.is_empty();
        let doubtful = names.iter().filter(|it| {
            !(is_settled(it) && end.names.contains(*it))
                && (may_be_undone || !evicted.contains(it) || has_flush)
        });
        let is_wanted = |name: &String| !has_flush || name.starts_with("rcsim-bulk:");
        let certain = doubtful.clone().filter(|it| is_settled(it) && !evicted.contains(it) && is_wanted(it));
        let range = weigh(certain)[figure]..=weigh(doubtful)[figure];
        ensure(range.contains(&claim), || format!("the nodes lack {range:?} {what}, not {claim}"))
    };
    let mut data_set = start.names.clone();
    data_set.extend(SCRIPT_KEYS.split(' ').filter(|_| plan_text.contains(SCRIPT_KEYS)).map(str::to_owned));
    let [keys, bytes] = ["keys", "bytes"]
        .map(|key| list(&answer["data_losses"]).iter().filter_map(|it| it[key].as_u64()).sum());
    confirm(&data_set, 0, keys, "keys of the data set")?;
    confirm(&data_set, 1, bytes, "bytes")?;
    let row = report.row("lost");
    ensure((keys > 0) == row.starts_with(&format!("{} key", with_commas(keys))), || {
        format!("{keys} keys are lost, but: {row}")
    })?;

    let Some(all) = answer["lost_keys"].as_u64() else {
        return ensure(row.contains("not judged") || row.contains("at least"), || {
            format!("keys are not counted, but: {row}")
        });
    };
    ensure(answer["lost_bytes"] == bytes && all >= keys, || "the totals lack the data set".to_owned())?;
    let mut written = BTreeSet::from_iter(application::acknowledged_keys(run));
    let of_application = run.losses.iter().filter(|loss| loss.client > 0).count() as u64;
    confirm(&written, 0, of_application, "writes of the application")?;
    written.extend(
        run.operations
            .iter()
            .filter(|it| it.kind.is_write() && it.outcome.is_ok())
            .map(|it| it.key.to_string()),
    );
    confirm(&written, 0, all - keys, "keys of clients")
}
