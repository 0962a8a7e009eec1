//! The disk with which a program starts, and the one that it leaves.

use std::any::Any;
use std::collections::BTreeSet;
use std::fmt;
use std::sync::Arc;

use rcsim_process_api::{BinaryError, HostFiles, Launch, LeftFiles};

use super::{TEMPORARY_DIRECTORY, system_files};
use crate::linux::kernel::Kernel;
use crate::linux::kernel::inodes::Inodes;
use crate::linux::launcher::Surroundings;
use crate::linux::overlay::{File, Overlay};
use crate::linux::system::MappedMemory;

struct LeftDisk {
    host_name: String,
    project: String,
    disk: Overlay,
    inodes: Inodes,
}

impl HostFiles for LeftDisk {
    fn host_name(&self) -> &str {
        &self.host_name
    }

    fn written(&self) -> Vec<(String, Arc<Vec<u8>>)> {
        self.disk.written_files(&self.project)
    }
}

impl fmt::Debug for LeftDisk {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("LeftDisk").field("host_name", &self.host_name).finish_non_exhaustive()
    }
}

impl Kernel {
    pub(super) fn create_disk(&mut self, surroundings: &Surroundings, launch: &Launch) -> Overlay {
        let mut disk = Overlay::new(Arc::clone(&surroundings.files));
        if let Some(files) = surroundings.earlier_files.as_deref() {
            let left: &LeftDisk = (files as &dyn Any).downcast_ref().expect("a run has one launcher");
            disk = left.disk.copy().expect("a copy has no mapped file");
            self.inodes = left.inodes.clone();
        } else {
            disk.put(TEMPORARY_DIRECTORY, File::empty_directory()).expect("the root is a directory");
            surroundings.files.compiled.add_to(&mut disk);
        }
        system_files::add_to(&mut disk, surroundings, launch, self.server_id());
        disk
    }

    pub(in crate::linux) fn written_paths(&self) -> Vec<String> {
        self.user_program.as_ref().map(|it| it.disk.written_paths(&it.project)).unwrap_or_default()
    }

    pub(in crate::linux) fn collect_compiled_files(&mut self) {
        let disk = self.disk();
        disk.machine().compiled.collect(disk);
    }

    pub(in crate::linux) fn written_bytes(&mut self) -> u64 {
        self.disk().used_bytes()
    }

    pub(in crate::linux) fn copy_files(&self) -> LeftFiles {
        let program = self.user_program.as_ref().expect("only a user's program is asked for its files");
        let disk = program.disk.copy().map_err(|_| {
            BinaryError::System(
                "cannot copy the program's files; raise `ulimit -v`, or free some memory".to_owned(),
            )
        })?;
        let host_name = self.machine.host_name().to_owned();
        let project = program.project.clone();
        Ok(Arc::new(LeftDisk { host_name, project, disk, inodes: self.inodes.clone() }))
    }

    pub(in crate::linux) fn map_files_in(&mut self, memory: MappedMemory) {
        self.disk().map_files_in(memory);
    }

    /// `munmap` goes straight to Linux, so `mapped` has to tell which windows the processes in some slots still use.
    pub(in crate::linux) fn free_unmapped_files(
        &mut self,
        mapped: impl FnOnce(&[usize]) -> Option<BTreeSet<u32>>,
    ) {
        if self.own_disk().is_some_and(|disk| disk.has_windows_to_free())
            && let Some(windows) = mapped(&Vec::from_iter(self.processes.iter().map(|(slot, _)| slot)))
        {
            self.disk().free_windows_except(&windows);
        }
    }
}
