//! `--keep-files`: saves the files that the programs of a run have written.

mod record;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::mpsc::{self, Receiver};

use rcsim_observe::Summary;
use rcsim_processes::LeftFiles;
use rcsim_protocol::phrases::counted_with_commas;
use rcsim_scenario::{ActionKind, Plan, Scenario};

use crate::exit::CommandError;
use crate::input::program_inputs;
use crate::interrupt;
use crate::output::destination::{Destination, OutputKind, cannot_write};
use crate::output::terminal::Terminal;
use crate::output::used_files;
use record::Record;

/// The folder for files outside the working directory.
const OUTSIDE: &str = "_root";

pub(crate) struct KeptFiles {
    folder: PathBuf,
    record: Record,
    has_several_hosts: bool,
    disks: Receiver<LeftFiles>,
}

impl KeptFiles {
    /// Creates the folder, and collects the files of the programs that start from now on.
    pub(crate) fn collect(folder: &Path, scenario: &Scenario) -> Result<KeptFiles, CommandError> {
        let plan = Plan::of(scenario);
        let programs = plan.iter().filter(|entry| entry.kind() == ActionKind::Exec);
        let hosts = BTreeSet::from_iter(programs.filter_map(|entry| Some(entry.program()?.terminal)));
        if hosts.is_empty() {
            return Err(CommandError::Message(
                "--keep-files needs a program; add `-- PROGRAM`, or use --logs for the files of servers"
                    .to_owned(),
            ));
        }
        let record = Record::read(folder)?;
        fs::create_dir_all(folder).map_err(|error| cannot_write(folder, &error))?;
        let (collector, disks) = mpsc::channel();
        program_inputs::launcher().send_files_to(Some(collector));
        Ok(KeptFiles { folder: folder.to_owned(), record, has_several_hosts: hosts.len() > 1, disks })
    }

    /// Leaves out the programs of later runs.
    pub(crate) fn stop_collecting(self) -> KeptFiles {
        program_inputs::launcher().send_files_to(None);
        self
    }

    /// Saves as many files as possible, and removes them from the run's discarded ones. Of two starts of a program, the
    /// later one wins.
    pub(crate) fn save(mut self, run: &mut Summary, terminal: &Terminal) -> Result<(), CommandError> {
        let mut contents = BTreeMap::new();
        let mut result = Ok(());
        let mut count = 0;
        for disk in self.disks.try_iter() {
            let disk = disk.map_err(|error| CommandError::Message(error.to_string()))?;
            for (path, bytes) in disk.written() {
                contents.insert((disk.host_name().to_owned(), path), bytes);
            }
        }
        program_inputs::protect_all_read()?;
        // After a signal that has ended the run, the files are still wanted. A signal from now on is meant for this work.
        let was_run_interrupted = interrupt::was_pressed();
        for application in &mut run.applications {
            for path in std::mem::take(&mut application.discarded_files) {
                if interrupt::was_pressed() && !was_run_interrupted {
                    application.discarded_files.push(path);
                    continue;
                }
                let bytes = contents.get(&(application.name.clone(), path.clone()));
                match bytes.map(|bytes| self.save_file(&application.name, &path, bytes, terminal)) {
                    Some(Ok(())) => count += 1,
                    failure => {
                        result = result.and(failure.unwrap_or(Ok(())));
                        application.discarded_files.push(path);
                    }
                }
            }
        }
        terminal.note(&format!("saved {} in {}", counted_with_commas(count, "file"), self.folder.display()));
        result.and(self.record.write())
    }

    /// Saves all that was written in a run which has no summary.
    pub(crate) fn save_after_error(&mut self, terminal: &Terminal) {
        let mut contents = BTreeMap::new();
        for disk in self.disks.try_iter().flatten() {
            contents.extend(
                disk.written().into_iter().map(|(path, bytes)| ((disk.host_name().to_owned(), path), bytes)),
            );
        }
        if let Err(CommandError::Message(text)) = program_inputs::protect_all_read() {
            return terminal.warning(&text);
        }
        for ((host, path), bytes) in contents {
            if let Err(CommandError::Message(text)) = self.save_file(&host, &path, &bytes, terminal) {
                terminal.warning(&text);
            }
        }
        if let Err(CommandError::Message(text)) = self.record.write() {
            terminal.warning(&text);
        }
    }

    fn save_file(
        &mut self,
        host: &str,
        path: &str,
        bytes: &[u8],
        terminal: &Terminal,
    ) -> Result<(), CommandError> {
        let mut target = self.folder.clone();
        target.extend(self.has_several_hosts.then_some(host));
        target.extend(path.starts_with('/').then_some(OUTSIDE));
        target.push(path.trim_start_matches('/'));
        if !used_files::resolved(&target).starts_with(used_files::resolved(&self.folder))
            || fs::metadata(&target).is_ok_and(|there| !there.is_file())
        {
            return Err(CommandError::Message(format!(
                "cannot write {}: it leads out of {}, or is no regular file; give --keep-files a new folder",
                target.display(),
                self.folder.display()
            )));
        }
        // The program may have renamed the real file, whose contents are then saved nowhere.
        if used_files::is_same_file(&target, Path::new(path)) {
            used_files::protect(&target, "a file of the program")?;
        }
        let mut file = Destination::open(&target, OutputKind::Kept)?;
        let free = self.record.free_path(&target, bytes);
        if free != target {
            file = Destination::open(&free, OutputKind::Kept)?;
            terminal.warning(&format!(
                "{} is not as --keep-files has left it, so it stays; the program's file is {}",
                target.display(),
                free.display()
            ));
        }
        file.write_protected(bytes)?;
        self.record.add(&free, bytes);
        Ok(())
    }
}
