//! Partitions: nodes that ran, and had lost the majority of the masters.

use rcsim_protocol::SharedSort;

use crate::fault::{Certainty, Fault, FaultKind, is_dead, list};
use crate::incident::LoggedIncident;
use crate::isolation::{Isolation, TO_MINORITY, isolations};
use crate::outage::NodeOutage;
use crate::reading::said::LogStatement;
use crate::reading::time::clock;
use crate::sides::{Sides, sides};

/// A node that comes back writes this long before the others see it.
pub(crate) const RETURN_MS: i64 = 700;
/// Nodes need this long to find each other again, and mark some as failed meanwhile: they hear of old suspicions.
const REUNION_MS: i64 = 1_500;

const MORE_OFTEN: &str = "the network failed and recovered more often than the logs show";

/// A node that ran without the majority.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LostMajority {
    pub(crate) node: usize,
    pub(crate) since_ms: i64,
    /// When it first reached others again.
    pub(crate) until_ms: Option<i64>,
    /// Whether only others tell of it.
    pub(crate) is_silent: bool,
}

/// The partitions that explain why nodes lost the majority, and why others missed these.
pub(crate) fn faults(
    incident: &LoggedIncident,
    outages: &[NodeOutage],
    known: &[Fault],
    timeout_ms: i64,
) -> Vec<Fault> {
    let mut losses: Vec<LostMajority> = isolations(incident)
        .iter()
        .filter(|isolation| !is_majority_dead(incident, known, isolation.since_ms))
        .filter(|isolation| !outages.iter().any(|outage| is_waking(outage, isolation, timeout_ms)))
        .filter(|isolation| !stands_still(known, isolation.node, isolation.since_ms))
        .map(|isolation| of_isolation(incident, outages, isolation, timeout_ms))
        .collect();
    for outage in outages.iter().filter(|outage| !outage.is_end_of_process(known, timeout_ms)) {
        let near = outage.failed_ms - 2 * timeout_ms..=outage.cleared_ms.unwrap_or(i64::MAX);
        let is_listed =
            losses.iter().any(|loss| loss.node == outage.subject && near.contains(&loss.since_ms));
        if let Some(since_ms) = sign_of_loss(incident, outage, timeout_ms)
            .filter(|at_ms| !is_listed && !stands_still(known, outage.subject, *at_ms))
        {
            losses.push(LostMajority {
                node: outage.subject,
                since_ms,
                until_ms: outage.cleared_ms,
                is_silent: false,
            });
        }
    }
    losses.shared_sort_by_key(|loss| (loss.since_ms, loss.node));
    let mut groups: Vec<Vec<LostMajority>> = Vec::new();
    for loss in losses {
        // All nodes notice a partition before it is over for one of them.
        let is_same = |group: &&mut Vec<LostMajority>| {
            let over_ms = group.iter().filter_map(|other| other.until_ms).min().unwrap_or(i64::MAX);
            let lasts = loss.since_ms < over_ms && loss.since_ms - group[0].since_ms <= timeout_ms + 1_000;
            lasts && group.iter().all(|other| other.node != loss.node)
        };
        match groups.iter_mut().rfind(is_same) {
            Some(group) => group.push(loss),
            None => groups.push(vec![loss]),
        }
    }
    groups.iter_mut().for_each(|group| add_silent(group, outages, known, timeout_ms));
    // One node that reports the cluster as down may have many reasons; a partition needs a second witness.
    let is_complete = incident.members.iter().all(|member| !member.is_poorly_known());
    groups.retain(|group| {
        let misses_others = |loss: &LostMajority| {
            let is_miss =
                |said: &LogStatement| matches!(said, LogStatement::InMinority | LogStatement::Pfail(_));
            incident.members[loss.node].said_near(loss.since_ms, timeout_ms, is_miss)
        };
        // A slot without a master takes the cluster down for all nodes.
        let is_split = group.len() < incident.members.len() || group.iter().any(misses_others);
        is_complete && group.len() > 1 && is_split
            || outages.iter().any(|outage| is_missed(outage, group, timeout_ms))
    });
    let of_losses = |losses: &Vec<LostMajority>| of_losses(incident, outages, known, losses, timeout_ms);
    let mut faults: Vec<Fault> = groups.iter().map(of_losses).collect();
    faults.retain(|fault| !fault.nodes.is_empty());
    doubt_short_breaks(&mut faults, timeout_ms);
    faults
}

/// Whether a log states that the node is in a standstill at this time, or just waking from it.
fn stands_still(known: &[Fault], node: usize, at_ms: i64) -> bool {
    let mut stated = known.iter().filter(|it| it.kind == FaultKind::Pause && it.certainty == Certainty::Said);
    stated.any(|it| {
        it.nodes == [node]
            && it.until_ms.is_some_and(|until_ms| (it.at_ms..until_ms + RETURN_MS).contains(&at_ms))
    })
}

/// Whether a node lost the majority only long after the others had lost it: it stood still, and its timers fire on its return.
fn is_waking(outage: &NodeOutage, isolation: &Isolation, timeout_ms: i64) -> bool {
    let is_back = |cleared_ms: i64| (isolation.since_ms - cleared_ms).abs() < RETURN_MS;
    // The others hear a node as soon as it wakes, and the FAIL flag of a master with slots has then had half of its time.
    let flagged_ms = isolation.since_ms - outage.failed_ms;
    let most_ms = if outage.is_late { flagged_ms.max(RETURN_MS) } else { RETURN_MS };
    let stays_away = outage.cleared_ms.is_some_and(|cleared_ms| cleared_ms - isolation.since_ms > most_ms);
    outage.subject == isolation.node
        && flagged_ms > timeout_ms
        && !stays_away
        && (outage.contains(isolation.node, isolation.since_ms) || outage.cleared_ms.is_some_and(is_back))
}

/// Whether an outage is of one of these nodes, while they had lost the majority.
fn is_missed(outage: &NodeOutage, losses: &[LostMajority], timeout_ms: i64) -> bool {
    losses.iter().any(|loss| {
        let until_ms = loss.until_ms.map_or(loss.since_ms + 4 * timeout_ms, |until_ms| until_ms + REUNION_MS);
        loss.node == outage.subject && (loss.since_ms - timeout_ms..until_ms).contains(&outage.failed_ms)
            || is_flagged_meanwhile(outage, loss)
    })
}

/// Whether a node lost the majority while it had a FAIL flag. This holds however wrong the assumed node timeout is.
fn is_flagged_meanwhile(outage: &NodeOutage, loss: &LostMajority) -> bool {
    outage.cleared_ms.is_some() && outage.contains(loss.node, loss.since_ms)
}

/// A network that comes and goes also does so for times that are too short to leave traces.
fn doubt_short_breaks(faults: &mut [Fault], timeout_ms: i64) {
    for index in 1..faults.len() {
        let (before, after) = faults.split_at_mut(index);
        let last = &mut before[index - 1];
        let next = &mut after[0];
        let break_ms = next.at_ms - last.until_ms.unwrap_or(i64::MAX);
        if break_ms >= 4 * timeout_ms || !next.nodes.iter().any(|node| last.nodes.contains(node)) {
            continue;
        }
        for fault in [last, next].into_iter().filter(|fault| fault.kind == FaultKind::Partition) {
            if break_ms < 2 * timeout_ms {
                fault.certainty = Certainty::Unsure;
            }
            if !fault.or.contains(&MORE_OFTEN) {
                fault.or.push(MORE_OFTEN);
            }
        }
    }
}

/// Adds nodes that others missed for as short a time as these: a node needs longer to notice that it is cut off.
fn add_silent(group: &mut Vec<LostMajority>, outages: &[NodeOutage], known: &[Fault], timeout_ms: i64) {
    let since_ms = group[0].since_ms;
    for outage in outages {
        let NodeOutage { subject: node, failed_ms, cleared_ms: Some(cleared_ms), .. } = *outage else {
            continue;
        };
        let is_short =
            (failed_ms - since_ms).abs() < timeout_ms / 2 && cleared_ms - failed_ms < timeout_ms / 2;
        if is_short
            && !outage.is_end_of_process(known, timeout_ms)
            && group.iter().all(|loss| loss.node != node)
        {
            group.push(LostMajority {
                node,
                since_ms: failed_ms,
                until_ms: cleared_ms.into(),
                is_silent: true,
            });
        }
    }
}

/// Whether a partition explains that a node was held for failed.
pub(crate) fn explains(partition: &Fault, outage: &NodeOutage, timeout_ms: i64) -> bool {
    let over_ms = partition.until_ms.map_or(i64::MAX, |until_ms| until_ms + timeout_ms.max(REUNION_MS));
    let is_cut_off = |node: usize| partition.nodes.contains(&node);
    partition.kind == FaultKind::Partition
        && (partition.at_ms - timeout_ms..=over_ms).contains(&outage.failed_ms)
        && (is_cut_off(outage.subject) || outage.by.is_some_and(is_cut_off))
}

/// Whether the masters that still ran were no majority.
fn is_majority_dead(incident: &LoggedIncident, known: &[Fault], at_ms: i64) -> bool {
    let is_dead = |node: usize| is_dead(known, node, at_ms);
    // Another node has the slots of such a master.
    let is_replaced = |node: usize| {
        incident.members.iter().enumerate().any(|(index, member)| {
            member.moments().iter().any(|moment| {
                moment.at_ms <= at_ms
                    && matches!(moment.said, LogStatement::ElectionWon | LogStatement::FailoverRequested(_))
                    && incident.master_of(index, moment.at_ms - 1) == Some(node)
            })
        })
    };
    let masters: Vec<usize> = (0..incident.members.len())
        .filter(|node| incident.is_master(*node, at_ms - 1) == Some(true))
        .filter(|node| !is_dead(*node) || !is_replaced(*node))
        .collect();
    let dead = masters.iter().filter(|node| is_dead(**node)).count();
    dead > 0 && masters.len() - dead <= masters.len() / 2
}

fn of_isolation(
    incident: &LoggedIncident,
    outages: &[NodeOutage],
    isolation: &Isolation,
    timeout_ms: i64,
) -> LostMajority {
    let Isolation { node, since_ms, .. } = *isolation;
    // A master waits for the node timeout after its return.
    let up_ms = isolation.until_ms.map(|until_ms| match incident.is_master(node, until_ms) {
        Some(true) => (until_ms - timeout_ms.clamp(500, 5_000)).max(since_ms),
        _ => until_ms,
    });
    let seen_ms = outages.iter().filter(|outage| outage.subject == node && !outage.is_late);
    let seen_ms = seen_ms.filter_map(|outage| outage.cleared_ms).find(|at_ms| *at_ms > since_ms);
    let until_ms = [up_ms, isolation.heard_ms, seen_ms].into_iter().flatten().min();
    let until_ms = if up_ms.is_some() || seen_ms.is_some() { until_ms } else { None };
    LostMajority { node, since_ms, until_ms, is_silent: false }
}

/// When a node that others missed had itself lost others.
fn sign_of_loss(incident: &LoggedIncident, outage: &NodeOutage, timeout_ms: i64) -> Option<i64> {
    let back_ms = outage.cleared_ms.unwrap_or(i64::MAX);
    // What it writes on its return does not count.
    let until_ms = back_ms.saturating_sub(RETURN_MS.min(timeout_ms / 2));
    let range = outage.failed_ms - timeout_ms * 3 / 4..until_ms;
    let signs = incident.members[outage.subject].moments().iter();
    let mut signs = signs.filter(|moment| range.contains(&moment.at_ms));
    let sign = signs.find(|moment| {
        matches!(
            moment.said,
            LogStatement::StateFail
                | LogStatement::InMinority
                | LogStatement::Pfail(_)
                | LogStatement::MasterSilent
                | LogStatement::ElectionStarted(_)
        )
    });
    sign.map(|moment| moment.at_ms)
}

fn of_losses(
    incident: &LoggedIncident,
    outages: &[NodeOutage],
    known: &[Fault],
    losses: &[LostMajority],
    timeout_ms: i64,
) -> Fault {
    let middle = |mut times: Vec<i64>| {
        times.shared_sort();
        times.get(times.len() / 2).copied()
    };
    let since_ms = losses[0].since_ms;
    let noticed_ms = middle(losses.iter().map(|loss| loss.since_ms).collect()).unwrap_or(since_ms);
    let until_ms = middle(losses.iter().filter_map(|loss| loss.until_ms).collect());
    let until_ms = until_ms.map(|until_ms| until_ms.max(noticed_ms));
    let Sides { mut sides, main, is_open } = sides(incident, losses, known, timeout_ms);
    let lost: Vec<usize> = losses.iter().map(|loss| loss.node).collect();
    let heard: Vec<usize> = losses.iter().filter(|loss| !loss.is_silent).map(|loss| loss.node).collect();
    let because = format!(
        "{} kept running, and reported the cluster as down or lost contact with other nodes from {}",
        list(incident, &heard),
        clock(since_ms)
    );
    let mut fault = Fault {
        within_ms: timeout_ms / 2,
        until_ms,
        certainty: Certainty::Likely,
        ..Fault::said(noticed_ms - timeout_ms * TO_MINORITY / 100, FaultKind::Partition, lost[0], because)
    };
    let is_awake = was_awake(incident, &main, outages, losses, until_ms, timeout_ms);
    let has_master = main.iter().any(|node| incident.is_master(*node, since_ms) == Some(true));
    if has_master && !is_awake {
        fault.certainty = Certainty::Unsure;
        if until_ms.is_none_or(|until_ms| until_ms - since_ms > timeout_ms) {
            let masters = main.iter().filter(|node| incident.is_master(**node, since_ms) == Some(true));
            fault.because.push(format!("{} logged nothing during that time", list(incident, &main)));
            return Fault {
                kind: FaultKind::Pause,
                nodes: masters.copied().collect(),
                or: vec!["the network cut them off"],
                ..fault
            };
        }
        fault.or.push("the other nodes were frozen");
    }
    if heard.len() < lost.len() {
        fault.certainty = Certainty::Unsure;
        fault.or.push("the nodes that logged nothing were frozen");
    }
    if is_open {
        fault.certainty = Certainty::Unsure;
        fault.or.push("some of these nodes were on another side of the partition");
    } else if sides.iter().any(|side| side.len() > 1) {
        fault.or.push("nodes on the same side of the partition could not reach each other either");
    }
    if !outages.iter().any(|outage| is_missed(outage, losses, timeout_ms)) {
        fault.certainty = Certainty::Unsure;
        fault.or.push("the other masters were down, or some slots had no master");
    }
    add_first_fail(&mut fault, incident, outages, losses, timeout_ms);
    if !main.is_empty() {
        sides.push(main);
    }
    fault.nodes = sides[..sides.len().saturating_sub(1)].concat();
    drop_unseen_end(&mut fault, incident, losses);
    Fault { sides, ..fault }
}

/// Whether the nodes on the `main` side showed any sign of life while the others had lost the majority.
fn was_awake(
    incident: &LoggedIncident,
    main: &[usize],
    outages: &[NodeOutage],
    losses: &[LostMajority],
    until_ms: Option<i64>,
    timeout_ms: i64,
) -> bool {
    // The others must have done something meanwhile, if it was long enough.
    let range = losses[0].since_ms - timeout_ms / 2..until_ms.map_or(i64::MAX, |until_ms| until_ms - 100);
    let may_have_logged = |node: &usize| {
        let member = &incident.members[*node];
        member.log.is_none() || member.moments().iter().any(|moment| range.contains(&moment.at_ms))
    };
    // Only running masters mark a node FAIL.
    main.iter().any(may_have_logged)
        || outages.iter().any(|outage| losses.iter().any(|loss| is_flagged_meanwhile(outage, loss)))
}

/// Adds the first FAIL of a node that was cut off to the evidence, which may also show an earlier start of the partition.
fn add_first_fail(
    fault: &mut Fault,
    incident: &LoggedIncident,
    outages: &[NodeOutage],
    losses: &[LostMajority],
    timeout_ms: i64,
) {
    let range = losses[0].since_ms - timeout_ms / 2..fault.until_ms.unwrap_or(i64::MAX);
    let missed = outages.iter().filter(|outage| {
        losses.iter().any(|loss| {
            (loss.node == outage.subject && range.contains(&outage.failed_ms))
                || is_flagged_meanwhile(outage, loss)
        })
    });
    if let Some(first) = missed.min_by_key(|outage| outage.failed_ms) {
        let why = format!(
            "other nodes marked {} as FAIL at {}",
            list(incident, &[first.subject]),
            clock(first.failed_ms)
        );
        fault.because.push(why);
        fault.at_ms = fault.at_ms.min(first.began_ms(timeout_ms));
    }
}

/// Leaves the partition without an end if no line shows the return of some node that was cut off.
fn drop_unseen_end(fault: &mut Fault, incident: &LoggedIncident, losses: &[LostMajority]) {
    let own = losses.iter().filter(|loss| fault.nodes.contains(&loss.node));
    let away: Vec<usize> = own.filter(|loss| loss.until_ms.is_none()).map(|loss| loss.node).collect();
    if !away.is_empty()
        && let Some(until_ms) = fault.until_ms.take()
    {
        let away = list(incident, &away);
        fault.because.push(format!(
            "some nodes had a majority again at about {}, but no line shows the return of {away}",
            clock(until_ms)
        ));
    }
}
