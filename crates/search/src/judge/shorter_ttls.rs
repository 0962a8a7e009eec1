//! Whether a delay has changed nothing but the TTLs that the application has read.

use rcsim_protocol::Reply;

use super::evidence::Evidence;
use crate::kinds::Call;

/// How much a TTL in ms varies with the latency.
const MARGIN_MS: i64 = 10;

impl<'a> Evidence<'a> {
    /// The first request that has found a shorter TTL than without faults, if the replies differ in nothing else.
    pub(super) fn only_shorter_ttl(&self) -> Option<&Call<'a>> {
        let is_answered = |it: &&Call<'a>| it.is_answered();
        let (mut calm, mut first) = (self.calm.iter().filter(is_answered), None);
        for call in self.calls.iter().filter(is_answered) {
            let usual = calm.next().filter(|it| it.keys().next() == call.keys().next())?;
            let (values, usual_values) = (call.reply_values(), usual.reply_values());
            (values.len() == usual_values.len()).then_some(())?;
            for pair in values.into_iter().zip(usual_values).filter(|(value, usual)| value != usual) {
                let (Reply::Integer(ttl @ 0..), Reply::Integer(usual_ttl @ 0..)) = pair else { return None };
                let is_shorter = match usual_ttl - ttl {
                    loss if call.is_any(&["PTTL"]) => loss > MARGIN_MS,
                    loss if call.is_any(&["TTL"]) => loss > 0,
                    loss => is_delay(loss, call, usual).then_some(true)?,
                };
                first = first.or(is_shorter.then_some(call));
            }
        }
        first
    }
}

/// A number from a script or a transaction is taken for a TTL if it has fallen by the delay of the call, in s or ms.
fn is_delay(loss: i64, call: &Call<'_>, usual: &Call<'_>) -> bool {
    let late_ms =
        (call.request.ended_ns.unwrap_or(0).saturating_sub(usual.request.sent_ns) / 1_000_000) as i64;
    let is_in_ms = late_ms > 2 * MARGIN_MS && loss.abs_diff(late_ms) <= MARGIN_MS.unsigned_abs();
    let is_in_s = late_ms >= 1_000 && loss.saturating_mul(1_000).abs_diff(late_ms) < 1_000;
    (call.asks_for_ttl() || call.is_script()) && (is_in_ms || is_in_s)
}
