//! How the types that are not declared by keys stand in the format.

use std::net::IpAddr;

use rcsim_observe::{Aspect, LossCause};
use rcsim_protocol::bus::MessageKind;
use rcsim_protocol::{Rule, RuleSet, Version};

use super::KeyValue;
use crate::json::Json;
use crate::model::{
    Anchor, Bandwidth, Edge, FaultRef, Ppm, Rate, Ratio, Shift, Size, SlotRange, Span, Target, Traffic,
};
use crate::read::Reading;
use crate::shape::{quantile, seed};
use crate::source::TreeNode;
use crate::table::{NODES, NameOf, Quantity, ValueKind};
use crate::{settings, words};

/// The value of a key that can only be `true`.
#[derive(Debug)]
pub(crate) struct Yes;

impl<T: KeyValue> KeyValue for Option<T> {
    const KIND: ValueKind = T::KIND;

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Option<T>> {
        // A key that allows a word in place of an object says with it that there is no such object.
        if matches!((kind, T::KIND), (ValueKind::Or(..), ValueKind::Object(_))) && node.text().is_some() {
            return Some(None);
        }
        T::read(node, kind, reading).map(Some)
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        self.as_ref()?.write(kind)
    }

    fn absent() -> Option<Option<T>> {
        Some(None)
    }
}

impl<T: KeyValue> KeyValue for Vec<T> {
    const KIND: ValueKind = T::LIST;

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Vec<T>> {
        T::read_all(node, kind, reading)
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        T::write_all(self, kind)
    }

    fn absent() -> Option<Vec<T>> {
        Some(Vec::new())
    }
}

impl<T: KeyValue> KeyValue for Box<T> {
    const KIND: ValueKind = T::KIND;

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Box<T>> {
        T::read(node, kind, reading).map(Box::new)
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        T::write(self, kind)
    }
}

/// Types that are written as text: what the text may be (and a list of them, where that is more than a list), how it is
/// read, and how it is written.
macro_rules! texts {
    ($($type:ty: $kind:expr $(; $list:expr)?, $read:expr, $write:expr;)+) => {
        $(impl KeyValue for $type {
            const KIND: ValueKind = $kind;
            $(const LIST: ValueKind = $list;)?

            fn read(node: &TreeNode, _: &ValueKind, _: &mut Reading<'_>) -> Option<$type> {
                let read: fn(&str) -> Option<$type> = $read;
                read(node.text()?)
            }

            fn write(&self, _: &ValueKind) -> Option<Json> {
                Some(Json::text($write(self)))
            }
        })+
    };
}

texts! {
    Shift: ValueKind::Quantity(Quantity::Shift), |text| text.parse().ok(), Shift::to_string;
    Ppm: ValueKind::Quantity(Quantity::Ppm), |text| text.parse().ok(), Ppm::to_string;
    Ratio: ValueKind::Quantity(Quantity::Ratio), |text| text.parse().ok(), Ratio::to_string;
    Rate: ValueKind::Quantity(Quantity::Rate), |text| text.parse().ok(), Rate::to_string;
    Bandwidth: ValueKind::Quantity(Quantity::Bandwidth), |text| text.parse().ok(), Bandwidth::to_string;
    Size: ValueKind::Quantity(Quantity::Size), |text| text.parse().ok(), Size::to_string;
    IpAddr: ValueKind::Ip, |text| text.parse().ok(), IpAddr::to_string;
    Version: ValueKind::Word(&meanings::<_, { Version::ALL.len() }>(Version::ALL)), Version::typed_or_stand_in, Version::to_string;
    LossCause: ValueKind::Word(&meanings::<_, { LossCause::ALL.len() }>(LossCause::ALL)), LossCause::from_word, |it: &LossCause| it.word();
    Aspect: ValueKind::Word(&meanings::<_, { Aspect::ALL.len() }>(Aspect::ALL)), Aspect::from_word, |it: &Aspect| it.word();
    MessageKind: ValueKind::Messages; ValueKind::Messages, MessageKind::from_name, |it: &MessageKind| it.name();
    Traffic: ValueKind::Traffic; ValueKind::Traffic, Traffic::from_word, |it: &Traffic| it.word();
}

/// The words of a type of another crate, each with its meaning.
const fn meanings<T, const COUNT: usize>(
    all: &[(T, &'static str, &'static str)],
) -> [(&'static str, &'static str); COUNT] {
    let mut words = [("", ""); COUNT];
    let mut next = 0;
    while next < COUNT {
        words[next] = (all[next].1, all[next].2);
        next += 1;
    }
    words
}

impl KeyValue for Anchor {
    const KIND: ValueKind = ValueKind::Anchor;

    fn read(node: &TreeNode, _: &ValueKind, reading: &mut Reading<'_>) -> Option<Anchor> {
        let mut anchor = words::anchor(node.text()?).ok()?;
        // A file that is older than an action may have its word as an id.
        if let FaultRef::Kind(kind) = anchor.fault
            && reading.entry_ids.contains(kind.word())
        {
            anchor.fault = FaultRef::Id(kind.word().to_owned());
        }
        let last_step = match &anchor {
            Anchor { fault: FaultRef::Id(id), edge: Edge::End } => reading.last_steps.get(id),
            _ => None,
        };
        Some(last_step.map_or(anchor, |id| Anchor { fault: FaultRef::Id(id.clone()), edge: Edge::Begin }))
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(Json::text(self))
    }
}

impl KeyValue for Span {
    const KIND: ValueKind = ValueKind::Quantity(Quantity::Span);

    fn read(node: &TreeNode, _: &ValueKind, _: &mut Reading<'_>) -> Option<Span> {
        node.text()?.parse().ok()
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(Json::text(self))
    }

    fn absent() -> Option<Span> {
        Some(Span::ZERO)
    }
}

/// Whole numbers.
macro_rules! numbers {
    ($($type:ty: $kind:expr;)+) => {
        $(impl KeyValue for $type {
            const KIND: ValueKind = $kind;

            fn read(node: &TreeNode, kind: &ValueKind, _: &mut Reading<'_>) -> Option<$type> {
                let number = node.number()?;
                let fits = match kind {
                    ValueKind::Whole(least, most) => (*least..=*most).contains(&number.parse().ok()?),
                    _ => true,
                };
                if fits { number.parse().ok() } else { None }
            }

            fn write(&self, _: &ValueKind) -> Option<Json> {
                Some(Json::raw(self))
            }
        })+
    };
}

numbers! {
    u8: ValueKind::Whole(0, u8::MAX as u64);
    u16: ValueKind::Whole(0, u16::MAX as u64);
    u32: ValueKind::Whole(0, u32::MAX as u64);
    i64: ValueKind::Integer;
}

/// A whole number or a seed.
impl KeyValue for u64 {
    const KIND: ValueKind = ValueKind::Whole(0, u64::MAX);

    fn read(node: &TreeNode, kind: &ValueKind, _: &mut Reading<'_>) -> Option<u64> {
        match kind {
            ValueKind::Seed => seed(node.text().or(node.number())?),
            ValueKind::Whole(least, _) => node.number()?.parse().ok().filter(|number| number >= least),
            _ => None,
        }
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        Some(if let ValueKind::Seed = kind { Json::text(self) } else { Json::raw(self) })
    }
}

impl KeyValue for Yes {
    const KIND: ValueKind = ValueKind::Yes;

    fn read(node: &TreeNode, _: &ValueKind, _: &mut Reading<'_>) -> Option<Yes> {
        node.flag()?.then_some(Yes)
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(Json::raw(true))
    }
}

/// A flag, or a key that is only there with its one word.
impl KeyValue for bool {
    const KIND: ValueKind = ValueKind::Flag;

    fn read(node: &TreeNode, kind: &ValueKind, _: &mut Reading<'_>) -> Option<bool> {
        match kind {
            ValueKind::Word(_) => node.text().map(|_| true),
            _ => node.flag(),
        }
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        match kind {
            ValueKind::Word(words) => self.then(|| Json::text(words[0].0)),
            _ => Some(Json::raw(self)),
        }
    }

    fn absent() -> Option<bool> {
        Some(false)
    }
}

/// A text. A name that refers to something is looked up.
impl KeyValue for String {
    const KIND: ValueKind = ValueKind::Text;

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<String> {
        match kind {
            ValueKind::Lines if node.text().is_none() => {
                let lines: Vec<&str> = node.elements().iter().filter_map(TreeNode::text).collect();
                return Some(lines.join("\n"));
            }
            ValueKind::Event => reading.check_event_name(node),
            ValueKind::Finding | ValueKind::Weakness => reading.check_finding(node, kind),
            ValueKind::Name(NameOf::Node) => reading.check_node(node, node.text()?, false),
            ValueKind::Name(NameOf::Client) => reading.check_client(node),
            _ => (),
        }
        node.text().map(str::to_owned)
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        match kind {
            ValueKind::Lines if self.contains('\n') => {
                Some(Json::List(self.split('\n').map(Json::text).collect()))
            }
            _ => Some(Json::text(self)),
        }
    }
}

/// Ranges of slots, which are one text.
impl KeyValue for SlotRange {
    const KIND: ValueKind = ValueKind::Slots;
    const LIST: ValueKind = ValueKind::Slots;

    fn read(node: &TreeNode, _: &ValueKind, _: &mut Reading<'_>) -> Option<SlotRange> {
        node.text()?.parse().ok()
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(Json::text(self))
    }

    fn read_all(node: &TreeNode, _: &ValueKind, _: &mut Reading<'_>) -> Option<Vec<SlotRange>> {
        words::own_slots(node.text()?).ok()
    }

    fn write_all(all: &[SlotRange], _: &ValueKind) -> Option<Json> {
        let ranges: Vec<String> = all.iter().map(SlotRange::to_string).collect();
        Some(Json::text(if all.is_empty() { "none".to_owned() } else { ranges.join(",") }))
    }
}

/// A setting and its value; several are one object.
impl KeyValue for (String, String) {
    const KIND: ValueKind = ValueKind::Settings;
    const LIST: ValueKind = ValueKind::Settings;

    fn read(node: &TreeNode, _: &ValueKind, _: &mut Reading<'_>) -> Option<(String, String)> {
        settings::read(node).pop()
    }

    fn write(&self, kind: &ValueKind) -> Option<Json> {
        Self::write_all(std::slice::from_ref(self), kind)
    }

    fn read_all(node: &TreeNode, _: &ValueKind, _: &mut Reading<'_>) -> Option<Vec<(String, String)>> {
        Some(settings::read(node))
    }

    fn write_all(all: &[(String, String)], _: &ValueKind) -> Option<Json> {
        let pair = |(name, value): &(String, String)| (name.clone(), Json::text(settings::show(name, value)));
        Some(Json::Object(all.iter().map(pair).collect()))
    }
}

/// A point of a measured distribution: percentile in tenths of a percent, and value.
impl KeyValue for (u16, Span) {
    const KIND: ValueKind = ValueKind::Quantiles;
    const LIST: ValueKind = ValueKind::Quantiles;

    fn read(node: &TreeNode, _: &ValueKind, _: &mut Reading<'_>) -> Option<(u16, Span)> {
        quantile(node)
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        let (permille, time) = self;
        let percentile = match permille % 10 {
            0 => Json::raw(permille / 10),
            tenths => Json::text(format!("{}.{tenths}%", permille / 10)),
        };
        Some(Json::List(vec![percentile, Json::text(time)]))
    }
}

/// The smaller one comes first.
impl KeyValue for (Span, Span) {
    const KIND: ValueKind = ValueKind::Pair(&Span::KIND);

    fn read(node: &TreeNode, _: &ValueKind, reading: &mut Reading<'_>) -> Option<(Span, Span)> {
        let [least, most] = node.elements() else { return None };
        let least = least.text()?.parse().ok()?;
        let most = most.text()?.parse().ok()?;
        if least > most {
            reading.refuse_order(node, format!("{least} is more than {most}"));
        }
        Some((least, most))
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(Json::List(vec![Json::text(self.0), Json::text(self.1)]))
    }
}

impl KeyValue for Target {
    const KIND: ValueKind = NODES;

    fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Target> {
        reading.target(node, kind)
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(match self {
            Target::List(members) => Json::List(members.iter().map(Json::text).collect()),
            single => Json::text(single),
        })
    }

    fn read_all(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<Vec<Target>> {
        reading.targets(node, kind.of_each())
    }
}

/// Two values of a list.
macro_rules! pairs {
    ($($type:ty)+) => {
        $(impl KeyValue for ($type, $type) {
            const KIND: ValueKind = ValueKind::Pair(&<$type>::KIND);

            fn read(node: &TreeNode, kind: &ValueKind, reading: &mut Reading<'_>) -> Option<($type, $type)> {
                let [first, second] = node.elements() else { return None };
                let first = <$type>::read(first, kind.of_each(), reading);
                first.zip(<$type>::read(second, kind.of_each(), reading))
            }

            fn write(&self, kind: &ValueKind) -> Option<Json> {
                Some(Json::List(vec![self.0.write(kind.of_each())?, self.1.write(kind.of_each())?]))
            }
        })+
    };
}

pairs! { Target i64 }

impl KeyValue for RuleSet {
    const KIND: ValueKind = ValueKind::List(0, &ValueKind::Safeguard);

    fn read(node: &TreeNode, _: &ValueKind, _: &mut Reading<'_>) -> Option<RuleSet> {
        node.elements().iter().map(|name| Rule::named(name.text()?)).collect()
    }

    fn write(&self, _: &ValueKind) -> Option<Json> {
        Some(Json::List(self.iter().map(Json::text).collect()))
    }
}
