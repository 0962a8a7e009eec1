//! Splits the calls of one script by what they do. A queue may have a single script for all its operations.

use std::collections::{BTreeMap, BTreeSet};

use rcsim_observe::Application;
use rcsim_protocol::Reply;
use rcsim_report::secrets::Secrets;

use super::{Call, Kind, group};
use crate::pattern;

/// A script whose key names have random words would otherwise get a variant for each call.
const MOST_VARIANTS: usize = 32;

/// The calls of a kind that do the same.
pub(crate) struct Variant<'a> {
    pub(crate) kind: Kind,
    /// The position of its first call among those of its kind, from 1; `None` if the kind has no other variant.
    pub(crate) first_call: Option<usize>,
    pub(crate) calls: Vec<Call<'a>>,
}

/// The form of a reply, without its values.
#[derive(Clone, Copy, PartialEq, Eq)]
enum ReplyForm {
    Nothing,
    Number,
    Text,
    Other,
}

/// The patterns of the keys that each request has changed, by its number.
type ChangedKeys = BTreeMap<u64, BTreeSet<String>>;

/// Like [`group`], but calls of a script differ if they change other keys or get another form of reply.
pub(crate) fn group_by_effect(application: &Application) -> Vec<Variant<'_>> {
    let mut changed = None;
    let mut variants = Vec::new();
    for (kind, calls) in group(application) {
        if calls.len() > 1 && calls[0].is_script() {
            variants.extend(split(&kind, calls, changed.get_or_insert_with(|| changed_keys(application))));
        } else {
            variants.push(Variant { kind, first_call: None, calls });
        }
    }
    variants
}

fn split<'a>(kind: &Kind, calls: Vec<Call<'a>>, changed: &ChangedKeys) -> Vec<Variant<'a>> {
    let mut effects = Vec::new();
    let mut variants = Vec::<Variant<'a>>::new();
    for (call, position) in calls.into_iter().zip(1..) {
        let effect = (changed.get(&call.request.number), call.request.reply.as_ref().map(ReplyForm::of));
        let index =
            effects.iter().position(|it| *it == effect).unwrap_or(effects.len().min(MOST_VARIANTS - 1));
        if index == variants.len() {
            effects.push(effect);
            variants.push(Variant { kind: kind.clone(), first_call: Some(position), calls: Vec::new() });
        }
        variants[index].calls.push(call);
    }
    if let [only] = &mut variants[..] {
        only.first_call = None;
    }
    variants
}

fn changed_keys(application: &Application) -> ChangedKeys {
    let mut changed = ChangedKeys::new();
    for change in application.requests.changes().all().unwrap_or_default() {
        if let Some(number) = change.request {
            changed.entry(number).or_default().insert(pattern::of_key(&change.key, &Secrets::default()));
        }
    }
    changed
}

impl ReplyForm {
    fn of(reply: &Reply) -> ReplyForm {
        match reply {
            Reply::Null | Reply::NullArray => ReplyForm::Nothing,
            Reply::Array(items) if items.is_empty() => ReplyForm::Nothing,
            Reply::Integer(_) => ReplyForm::Number,
            Reply::Bulk(_) | Reply::Simple(_) => ReplyForm::Text,
            _ => ReplyForm::Other,
        }
    }
}

#[cfg(test)]
mod tests {
    use crate::judge::tests::records::search_of;

    #[test]
    fn calls_of_a_script_differ_by_their_keys_and_replies_but_not_by_their_values() {
        for (later, kinds) in [
            ("EVALSHA f 1 q = :7 job8>2", &["EVALSHA f q"][..]),
            ("EVALSHA f 1 q = :1 taken>1", &["EVALSHA f q (call 1)", "EVALSHA f q (call 3)"]),
            ("EVALSHA f 1 q = mail job8>2", &["EVALSHA f q (call 1)", "EVALSHA f q (call 3)"]),
        ] {
            let search = search_of(&format!("EVALSHA f 1 q = :1 job1>1; EVALSHA f 1 q = :2 job2>1; {later}"));
            assert_eq!(search.outline().kinds, kinds, "{later}");
        }
    }
}
