//! Counts operations, losses and findings, and compares the numbers with the expected ones.

use rcsim_check::{OperationLog, WriteLedger};
use rcsim_observe::{Finding, OperationKind};
use rcsim_scenario::{ClientSpec, Count, LostWrites, Ratio};

use super::{Tally, sentence};

/// The index of a named client.
pub(super) fn number_of(client: Option<&str>, clients: &[ClientSpec]) -> Option<u32> {
    let index = client.and_then(|name| clients.iter().position(|client| client.name == name));
    index.map(|index| index as u32)
}

/// The number of stale reads.
pub(super) fn stale(
    client: Option<&str>,
    clients: &[ClientSpec],
    operations: &OperationLog,
    ledger: &WriteLedger,
) -> u64 {
    let index = number_of(client, clients);
    let reads = ledger.stale_reads(operations, &ledger.losses());
    reads.iter().filter(|read| index.is_none_or(|index| read.client == index)).count() as u64
}

/// The number of answered reads of one client, or of all, that could have been stale: none if nobody has written.
pub(super) fn checked_reads(client: Option<u32>, operations: &OperationLog) -> u64 {
    let mut reads = 0;
    let mut has_write = false;
    operations.visit(|_, operation| {
        operation.each_part(&mut |_, kind, outcome| {
            let is_read = matches!(kind, OperationKind::Get | OperationKind::List);
            reads += u64::from(is_read && outcome.is_ok() && client.is_none_or(|it| it == operation.client));
            has_write |= kind.is_write() && outcome.is_ok();
        });
    });
    if has_write { reads } else { 0 }
}

/// The number of lost writes that an expectation counts.
pub(super) fn lost(wanted: LostWrites, ledger: &WriteLedger) -> u64 {
    ledger.losses().iter().filter(|loss| wanted.counts(loss)).count() as u64
}

pub(super) fn share(tally: Tally, at_least: Ratio) -> Result<String, String> {
    let Tally { number: good, out_of: all } = tally;
    let enough = u128::from(good) * u128::from(at_least.denominator)
        >= u128::from(all) * u128::from(at_least.numerator);
    let seen = format!("{good} of {all}");
    if enough { Ok(seen) } else { Err(seen) }
}

pub(super) fn counted(count: Count, number: u64) -> Result<String, String> {
    if count.allows(number) { Ok(number.to_string()) } else { Err(number.to_string()) }
}

pub(super) fn seen_often(count: Count, seen: u64) -> Result<String, String> {
    let text = match seen {
        0 => "never seen".to_owned(),
        _ => format!("seen {}", sentence::often(seen)),
    };
    if count.allows(seen) { Ok(text) } else { Err(text) }
}

pub(super) fn shown(id: &str, findings: &[Finding]) -> Result<String, String> {
    let named = |finding: &&Finding| finding.id == id || finding.known_as == Some(id);
    match findings.iter().filter(named).count() {
        0 => Err("it did not occur".to_owned()),
        times => Ok(format!("occurred {}", sentence::often(times as u64))),
    }
}
