//! Results of an earlier version of rcsim. They are moved aside when a sweep or a comparison is resumed, because the
//! same seeds may give different runs in this version.

use std::fs;
use std::path::{Path, PathBuf};

use crate::folder::{
    CHANGES, FAILURES, FolderError, MARKDOWN, PROGRAM, RESULTS, SCENARIO, SUMMARY, SWEEP, io,
};
use crate::gate::EVIDENCE_FILE;

/// Results that were moved aside.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EarlierResults {
    /// The version that produced them.
    pub version: String,
    /// Whether a guided search produced them.
    pub is_guided: bool,
    /// Their new folder or file.
    pub path: PathBuf,
}

impl EarlierResults {
    /// Moves results, summary and failing scenarios to a sub-folder that is named after their version. Existing files
    /// there are kept: an interrupted attempt has moved them, and the files in the main folder are new and empty.
    pub(crate) fn move_aside(
        folder: &Path,
        version: &str,
        is_guided: bool,
    ) -> Result<EarlierResults, FolderError> {
        let path = folder.join(name_for(version) + if is_guided { "-guided" } else { "" });
        fs::create_dir_all(&path).map_err(|error| io("make", &path, &error))?;
        for name in [SUMMARY, MARKDOWN, FAILURES, CHANGES, EVIDENCE_FILE, PROGRAM, RESULTS] {
            let from = folder.join(name);
            let to = path.join(name);
            if from.exists() && !to.exists() {
                fs::rename(&from, &to).map_err(|error| io("move", &from, &error))?;
            }
        }
        // With these, the sub-folder is a whole sweep that `merge` can read.
        for name in [SCENARIO, SWEEP] {
            let from = folder.join(name);
            fs::copy(&from, path.join(name)).map_err(|error| io("copy", &from, &error))?;
        }
        Ok(EarlierResults { version: version.to_owned(), is_guided, path })
    }
}

/// A file name for the results of a version, which comes from a file that may have been edited.
pub(crate) fn name_for(version: &str) -> String {
    let is_plain = |letter: char| letter.is_ascii_alphanumeric() || ".-+".contains(letter);
    format!("rcsim-{}", version.replace(|letter| !is_plain(letter), "_"))
}
