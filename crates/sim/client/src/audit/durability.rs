//! Whether a restart has changed the node table, the masters' data or the settings.

use rcsim_observe::audit::{AuditCheck, Flaw};
use rcsim_protocol::passwords::is_password_setting;
use rcsim_protocol::{Reply, key_slot};

use super::AuditedNode;
use super::node::{Named, Values, first_difference, with_key};
use super::tables::{Row, Tables};
use crate::program::Shell;

/// What must survive the restart of a settled cluster.
pub(super) struct Snapshot<'a> {
    tables: Tables<'a>,
    /// For each node; `None` for a replica, which has been compared with its master.
    masters: Vec<Option<MasterData>>,
    settings: Option<(&'a AuditedNode, Named)>,
}

/// The data of a node that INFO or its table calls a master.
struct MasterData {
    is_replicating: bool,
    digest: Reply,
    /// The keys in its own slots.
    own_values: Values,
    has_foreign_keys: bool,
    libraries: Named,
}

impl<'a> Snapshot<'a> {
    pub(super) async fn take(
        shell: &Shell,
        tables: Tables<'a>,
        rewritten: Option<&'a AuditedNode>,
    ) -> Snapshot<'a> {
        let mut masters = Vec::new();
        let mut settings = None;
        for own in Vec::from_iter(tables.own_rows()) {
            masters.push(MasterData::read(shell, own).await);
        }
        if let Some(node) = rewritten {
            let mut all = node.read_settings(shell, "*").await;
            // A node's master is left to the node table.
            all.retain(|name, _| name != "replicaof" && name != "slaveof");
            settings = Some((node, all));
        }
        Snapshot { tables, masters, settings }
    }

    /// A changed role comes before the data that go with it.
    pub(super) fn compare(&self, after: &Snapshot<'_>) -> Vec<Flaw> {
        let rows = self.tables.own_rows().zip(after.tables.own_rows());
        let mut flaws =
            Vec::from_iter(rows.filter_map(|(old, new)| self.compare_rows(old, new, &after.tables)));
        for (own, (old, new)) in self.tables.own_rows().zip(self.masters.iter().zip(&after.masters)) {
            let [did, does] = [old, new].map(|data| data.as_ref().is_none_or(|it| it.is_replicating));
            if did != does {
                let predicate = if does { "has begun to replicate" } else { "no longer replicates" };
                flaws.push(own.viewer.flaw(AuditCheck::RoleChanged, predicate));
            }
            if let (Some(old), Some(new)) = (old, new) {
                old.compare(new, own.viewer, &mut flaws);
            }
        }
        flaws.extend(self.compare_settings(after));
        flaws
    }

    fn compare_rows(&self, old: &Row<'_>, new: &Row<'_>, after: &Tables<'_>) -> Option<Flaw> {
        let check = match old.agrees_with(new) {
            false => AuditCheck::TableChanged,
            // An epoch on which the tables disagree is a flaw already.
            true if self.tables.agreed_epoch(old)? != after.agreed_epoch(new)? => AuditCheck::EpochChanged,
            true => return None,
        };
        let [was, is] = [old, new].map(|row| self.tables.describe(row));
        let mut flaw = old.viewer.flaw(check, &format!("has changed from {was} to {is}"));
        flaw.slot = old.disputed_slot(new);
        Some(flaw)
    }

    fn compare_settings(&self, after: &Snapshot<'_>) -> Option<Flaw> {
        let (node, old) = self.settings.as_ref()?;
        let (_, new) = after.settings.as_ref()?;
        let name = first_difference(old, new)?;
        let [was, is] = [old, new].map(|settings| match settings.get(name) {
            None => "nothing".to_owned(),
            Some(value) if !value.is_empty() && is_password_setting(name) => "(hidden)".to_owned(),
            Some(value) => format!("{value:?}"),
        });
        Some(node.flaw(AuditCheck::SettingChanged, &format!("has changed {name} from {was} to {is}")))
    }
}

impl MasterData {
    async fn read(shell: &Shell, own: &Row<'_>) -> Option<MasterData> {
        let node = own.viewer;
        let is_replicating = !node.read_info(shell).await.is_master();
        if is_replicating && !own.is_master() {
            return None;
        }
        let mut own_values = node.read_values(shell).await;
        own_values.retain(|key, _| own.listed.slots.contains(key_slot(key)));
        Some(MasterData {
            is_replicating,
            digest: node.ask(shell, "DEBUG DIGEST").await,
            // KEYS can hide them.
            has_foreign_keys: node.ask(shell, "DBSIZE").await != Reply::Integer(own_values.len() as i64),
            own_values,
            libraries: node.read_libraries(shell).await,
        })
    }

    fn compare(&self, new: &MasterData, node: &AuditedNode, flaws: &mut Vec<Flaw>) {
        let has_same_keys = self.own_values == new.own_values;
        if has_same_keys && self.has_foreign_keys && !new.has_foreign_keys && self.digest != new.digest {
            flaws.push(
                node.flaw(AuditCheck::ForeignKeysLost, "has lost its keys in the slots of other nodes"),
            );
        } else if !has_same_keys || self.digest != new.digest {
            let flaw = node.flaw(AuditCheck::KeysChanged, "has other keys than before");
            flaws.push(with_key(flaw, &self.own_values, &new.own_values));
        }
        if let Some(name) = first_difference(&self.libraries, &new.libraries) {
            let predicate = format!("has other functions in the library {name:?} than before");
            flaws.push(node.flaw(AuditCheck::FunctionsChanged, &predicate));
        }
    }
}
