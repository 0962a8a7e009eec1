//! The commands on keys that 7.0 does not have, each with the change that brought it. Rules: DV-82.

use rcsim_protocol::Change::{
    self, FieldsAreSetWithExpiry, FieldsAreTaken, FieldsExpire, KeysAreSetWithExpiry,
};

use crate::command_table::key_places::{COUNTED_PAIRS, KeyPlaces, one};
use crate::command_table::{Declaration, data};
use crate::data::Data;

const READ: KeyPlaces = one("RO access");
const UPDATE: KeyPlaces = one("RW update");

/// In the order of their names.
#[rustfmt::skip]
pub(crate) const LATER_COMMANDS: &[(Change, Declaration)] = &[
    (FieldsExpire, data("hexpire", -6, "write fast @hash", UPDATE, Data::hexpire_command)),
    (FieldsExpire, data("hexpireat", -6, "write fast @hash", UPDATE, Data::hexpireat_command)),
    (FieldsExpire, data("hexpiretime", -5, "readonly fast @hash", READ, Data::hexpiretime_command)),
    (FieldsAreTaken, data("hgetdel", -5, "write fast @hash", one("RW access delete"), Data::hgetdel_command)),
    (FieldsAreSetWithExpiry, data("hgetex", -5, "write fast @hash", one("RW access update"), Data::hgetex_command)),
    (FieldsExpire, data("hpersist", -5, "write fast @hash", UPDATE, Data::hpersist_command)),
    (FieldsExpire, data("hpexpire", -6, "write fast @hash", UPDATE, Data::hpexpire_command)),
    (FieldsExpire, data("hpexpireat", -6, "write fast @hash", UPDATE, Data::hpexpireat_command)),
    (FieldsExpire, data("hpexpiretime", -5, "readonly fast @hash", READ, Data::hpexpiretime_command)),
    (FieldsExpire, data("hpttl", -5, "readonly fast @hash", READ, Data::hpttl_command)),
    (FieldsAreSetWithExpiry, data("hsetex", -6, "write denyoom fast @hash", UPDATE, Data::hsetex_command)),
    (FieldsExpire, data("httl", -5, "readonly fast @hash", READ, Data::httl_command)),
    (
        KeysAreSetWithExpiry,
        data("msetex", -4, "write denyoom movablekeys @string", COUNTED_PAIRS, Data::msetex_command)
            .tips("request_policy:multi_shard response_policy:all_succeeded"),
    ),
];
