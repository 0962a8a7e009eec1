//! A hash: fields with their values, and in later versions the times at which fields expire (DV-82).
//!
//! A small hash is a listpack in Redis, with the fields in insertion order and those with a TTL first, earliest first;
//! that order is reproduced here. A large hash has hash-table order in Redis; here it has insertion order until a field
//! is removed. Expired fields are hidden and deleted by the callers.

use indexmap::IndexMap;
use rcsim_protocol::key_hash::KeyHash;

use super::Bytes;
use super::deadlines::Deadlines;
use super::digest::Totals;

/// The size limits for the listpack encoding of a collection.
#[derive(Clone, Copy, Debug)]
pub struct PackLimits {
    /// The maximum number of elements.
    pub entries: usize,
    /// The maximum length of an element, in bytes.
    pub value: usize,
}

type FieldMap = IndexMap<Bytes, Bytes, KeyHash>;

/// Fields with their values.
#[derive(Clone, Debug)]
pub struct HashValue {
    form: HashForm,
    pub(super) totals: Totals,
}

/// The encoding of a hash with its fields. It is an enum so that a hash without TTLs needs no extra memory.
#[derive(Clone, Debug)]
enum HashForm {
    Packed(FieldMap),
    /// `hashtable`: the hash has outgrown the listpack limits.
    Table(FieldMap),
    /// An encoding that can hold field TTLs; the hash keeps it even when no field has one.
    Timed(Box<TimedFields>),
}

#[derive(Clone, Debug)]
struct TimedFields {
    fields: FieldMap,
    is_packed: bool,
    times: Deadlines,
}

impl HashValue {
    /// The value of a field, even if the field has expired.
    pub fn get(&self, field: &[u8]) -> Option<&Bytes> {
        self.fields().get(field)
    }

    /// How many fields there are, expired ones included.
    pub fn len(&self) -> usize {
        self.fields().len()
    }

    /// Whether there is no field.
    pub fn is_empty(&self) -> bool {
        self.fields().is_empty()
    }

    /// All fields with their values, expired ones included.
    pub fn iter(&self) -> impl ExactSizeIterator<Item = (&Bytes, &Bytes)> + Clone {
        self.fields().iter()
    }

    /// The field and value at this index.
    pub fn nth(&self, place: usize) -> Option<(&Bytes, &Bytes)> {
        self.fields().get_index(place)
    }

    /// Whether the encoding is a listpack.
    pub fn is_packed(&self) -> bool {
        match &self.form {
            HashForm::Packed(_) => true,
            HashForm::Table(_) => false,
            HashForm::Timed(timed) => timed.is_packed,
        }
    }

    /// Sets a field and clears its TTL; returns whether the field is new.
    pub fn set(&mut self, field: &[u8], value: Bytes, limits: PackLimits) -> bool {
        if self.expiry(field).is_some() {
            self.set_expiry(field, None);
        }
        self.set_keeping_expiry(field, value, limits)
    }

    /// Sets a field and keeps its TTL; returns whether the field is new.
    pub fn set_keeping_expiry(&mut self, field: &[u8], value: Bytes, limits: PackLimits) -> bool {
        self.totals.add(Totals::of_parts([field, &value]));
        let is_long = field.len().max(value.len()) > limits.value;
        let is_new = match self.fields_mut().get_mut(field) {
            Some(old) => {
                let old = std::mem::replace(old, value);
                self.totals.take(Totals::of_parts([field, &old]));
                false
            }
            None => self.fields_mut().insert(Bytes::from(field), value).is_none(),
        };
        if self.is_packed() && (is_long || self.len() > limits.entries) {
            self.set_packed(false);
        }
        is_new
    }

    /// Chooses the encoding anew from the current size, as after loading.
    pub fn pack(&mut self, limits: PackLimits) {
        let fits = |(field, value): (&Bytes, &Bytes)| field.len().max(value.len()) <= limits.value;
        self.set_packed(self.len() <= limits.entries && self.iter().all(fits));
        if let HashForm::Timed(timed) = &mut self.form
            && let TimedFields { fields, is_packed: true, times } = &mut **timed
        {
            fields.sort_by_cached_key(|field, _| times.get(field).unwrap_or(i64::MAX));
        }
    }

    /// Removes a field; returns whether it existed.
    pub fn remove(&mut self, field: &[u8]) -> bool {
        let removed = match self.is_packed() {
            true => self.fields_mut().shift_remove(field),
            false => self.fields_mut().swap_remove(field),
        };
        if let Some(value) = &removed {
            self.totals.take(Totals::of_parts([field, value]));
            self.replace_field_expiry(field, None);
        }
        removed.is_some()
    }

    /// A field's expiry time in Unix ms. The field still exists during this millisecond.
    pub fn expiry(&self, field: &[u8]) -> Option<i64> {
        self.times()?.get(field)
    }

    /// The earliest expiry time among the fields.
    #[inline]
    pub fn next_expiry(&self) -> Option<i64> {
        self.times()?.iter().next().map(|(at_ms, _)| *at_ms)
    }

    /// Whether a field exists and has expired.
    pub fn is_expired(&self, field: &[u8], now_ms: i64) -> bool {
        self.expiry(field).is_some_and(|at_ms| at_ms < now_ms)
    }

    /// The expired fields, earliest first.
    pub fn expired(&self, now_ms: i64) -> impl Iterator<Item = &Bytes> {
        self.times().into_iter().flat_map(move |times| times.due(now_ms))
    }

    /// The value of a field, unless it has expired.
    pub fn get_live(&self, field: &[u8], now_ms: i64) -> Option<&Bytes> {
        let value = self.get(field)?;
        if self.is_expired(field, now_ms) { None } else { Some(value) }
    }

    /// The fields that have not expired, with their values.
    pub fn live(&self, now_ms: i64) -> impl Iterator<Item = (&Bytes, &Bytes)> {
        self.iter().filter(move |(field, _)| !self.is_expired(field, now_ms))
    }

    /// Changes when a field expires; does nothing if the field is not there.
    pub fn set_expiry(&mut self, field: &[u8], at_ms: Option<i64>) {
        let Some(from) = self.fields().get_index_of(field) else {
            return;
        };
        if self.expiry(field) == at_ms {
            return;
        }
        self.enable_field_ttls();
        self.replace_field_expiry(field, at_ms);
        if self.is_packed() {
            let is_earlier = |other: &&Bytes| match at_ms {
                Some(at_ms) => self.expiry(other).is_some_and(|other| other < at_ms),
                None => ***other != *field,
            };
            let to = self.fields().keys().filter(is_earlier).count();
            self.fields_mut().move_index(from, to);
        }
    }

    /// Whether the encoding can hold field TTLs; such a listpack is called `listpackex`.
    pub fn supports_field_ttls(&self) -> bool {
        self.times().is_some()
    }

    /// Converts to an encoding that can hold field TTLs. Redis never converts back.
    pub fn enable_field_ttls(&mut self) {
        if !self.supports_field_ttls() {
            let is_packed = self.is_packed();
            let fields = std::mem::take(self.fields_mut());
            self.form =
                HashForm::Timed(Box::new(TimedFields { fields, is_packed, times: Deadlines::default() }));
        }
    }

    /// Sets whether the encoding is a listpack, regardless of the size limits.
    pub fn set_packed(&mut self, is_packed: bool) {
        match &mut self.form {
            HashForm::Timed(timed) => timed.is_packed = is_packed,
            HashForm::Packed(fields) | HashForm::Table(fields) => {
                let fields = std::mem::take(fields);
                self.form = if is_packed { HashForm::Packed(fields) } else { HashForm::Table(fields) };
            }
        }
    }

    fn replace_field_expiry(&mut self, field: &[u8], at_ms: Option<i64>) {
        let HashForm::Timed(timed) = &mut self.form else { return };
        // The empty third part keeps the digest of a TTL distinct from that of a value. A TTL adds no bytes.
        let totals = |at_ms: i64| Totals { bytes: 0, ..Totals::of_parts([field, &at_ms.to_le_bytes(), b""]) };
        if let Some(old) = timed.times.set(field, at_ms) {
            self.totals.take(totals(old));
        }
        if let Some(new) = at_ms {
            self.totals.add(totals(new));
        }
    }

    fn times(&self) -> Option<&Deadlines> {
        if let HashForm::Timed(timed) = &self.form { Some(&timed.times) } else { None }
    }

    fn fields(&self) -> &FieldMap {
        match &self.form {
            HashForm::Packed(fields) | HashForm::Table(fields) => fields,
            HashForm::Timed(timed) => &timed.fields,
        }
    }

    fn fields_mut(&mut self) -> &mut FieldMap {
        match &mut self.form {
            HashForm::Packed(fields) | HashForm::Table(fields) => fields,
            HashForm::Timed(timed) => &mut timed.fields,
        }
    }
}

impl Default for HashValue {
    fn default() -> HashValue {
        HashValue { form: HashForm::Packed(FieldMap::default()), totals: Totals::default() }
    }
}

impl PartialEq for HashValue {
    fn eq(&self, other: &HashValue) -> bool {
        let [mine, others] = [self, other].map(|hash| hash.times().into_iter().flat_map(Deadlines::iter));
        self.fields() == other.fields() && mine.eq(others)
    }
}

impl Eq for HashValue {}

const _: () = assert!(
    size_of::<HashValue>() <= size_of::<(FieldMap, bool, Totals)>(),
    "expiry costs a plain hash nothing"
);
