//! Resolves `extends`: a service is put over the service that it names, in the same file or in another one.

use std::collections::BTreeMap;

use rcsim_protocol::Gather;
use rcsim_scenario::{TextRange, TreeData, TreeNode, code};

use super::merge::{Resets, merge, remove_mounts_of_base, remove_replaced};
use super::paths::{self, Base};
use super::tree::{child, remove};
use super::{Import, loader, plain, shapes};
use crate::yaml;

/// Maximum length of a chain of services that extend each other.
const DEEPEST: usize = 64;

/// A service of a file; the file is `None` for the one that is being resolved.
type ServiceName = (Option<String>, String);

/// Replaces `extends` in all services of a file; `None` if there was an error, which has been reported.
pub(super) fn resolve(root: &mut TreeNode, resets: &Resets, import: &mut Import<'_>) -> Option<()> {
    let Some(TreeNode { data: TreeData::Object(fields), .. }) = child(root, "services") else {
        return Some(());
    };
    if fields.iter().all(|field| field.value.get("extends").is_none()) {
        return Some(());
    }
    let services = fields.iter().map(|field| ((None, field.key.clone()), field.value.clone())).gather();
    let mut resolver =
        Resolver { services, resets, other_resets: BTreeMap::new(), chain: Vec::new(), import };
    for field in fields.iter_mut().filter(|field| field.value.get("extends").is_some()) {
        field.value = resolver.service(&(None, field.key.clone()), field.key_place)?;
    }
    Some(())
}

struct Resolver<'a, 's> {
    /// The services of all files that were read. A resolved service has no `extends`.
    services: BTreeMap<ServiceName, TreeNode>,
    resets: &'a Resets,
    other_resets: BTreeMap<String, Resets>,
    /// The services that are being resolved.
    chain: Vec<ServiceName>,
    import: &'a mut Import<'s>,
}

impl Resolver<'_, '_> {
    /// A copy of the resolved service; `place` refers to it.
    fn service(&mut self, name: &ServiceName, place: TextRange) -> Option<TreeNode> {
        let refusal = match self.services.get(name) {
            _ if self.chain.contains(name) => format!("the service \"{}\" extends itself", name.1),
            _ if self.chain.len() > DEEPEST => {
                format!("services extend each other too deeply: the limit is {DEEPEST} levels")
            }
            None => {
                let file = name.0.as_deref().unwrap_or("this file");
                format!("{file} has no service \"{}\" that could be extended", name.1)
            }
            Some(service) => {
                let (values, bytes) = yaml::size(service);
                let service = self.import.spend(values, bytes, place).map(|()| service.clone())?;
                return self.extend(service, name);
            }
        };
        self.import.error(code::NOT_COMPOSE, place, refusal);
        None
    }

    fn extend(&mut self, mut service: TreeNode, name: &ServiceName) -> Option<TreeNode> {
        let Some(mut extends) = remove(&mut service, "extends") else { return Some(service) };
        shapes::check(&mut extends, &shapes::EXTENDS, "extends", self.import)?;
        let file = match extends.get("file").and_then(plain) {
            Some(path) => Some(self.load(&path, extends.place)?),
            None => name.0.clone(),
        };
        let base = (file, plain(extends.get("service").unwrap_or(&extends)).unwrap_or_default());
        self.chain.push(name.clone());
        let mut whole = self.service(&base, extends.place)?;
        self.chain.pop();
        let resets = name.0.as_ref().map_or(self.resets, |file| &self.other_resets[file]);
        resets.of_service(&name.1).into_iter().for_each(|resets| resets.apply(&mut whole));
        remove_mounts_of_base(&mut service, &whole);
        merge(&mut whole, service, &["services", &name.1], self.import);
        self.services.insert(name.clone(), whole.clone());
        Some(whole)
    }

    /// Reads the services of another file, once; returns the name of the file.
    fn load(&mut self, path: &str, place: TextRange) -> Option<String> {
        let file = paths::normalized(path);
        if !self.other_resets.contains_key(&file) {
            let mut root = loader::documents(&file, place, self.import)?.into_iter().next()?;
            let base = Base { folder: paths::folder_of(&file), surroundings: self.import.surroundings };
            let resets = loader::prepare(&mut root, &base, self.import)?;
            shapes::check_extended_file(&mut root, self.import)?;
            remove_replaced(&mut root);
            if let Some(TreeNode { data: TreeData::Object(fields), .. }) = remove(&mut root, "services") {
                self.services
                    .extend(fields.into_iter().map(|field| ((Some(file.clone()), field.key), field.value)));
            }
            self.other_resets.insert(file.clone(), resets);
        }
        Some(file)
    }
}
