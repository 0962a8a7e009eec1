//! The files of a multi-part AOF (base, incremental and history files), and the manifest that lists them.
//!
//! Rules: AO-1 … AO-3. This module only builds disk steps; the caller requests them.

use std::fmt::Write;

use rcsim_protocol::Settings;
use rcsim_protocol::arguments::quoted;

use super::into_shared_bytes;
use crate::data::disk::DiskStep;
use crate::text::words;

/// Every manifest line must be shorter than this many bytes.
const LONGEST_LINE: usize = 1024;

/// The AOF directory and the common prefix of its file names (CF-28).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FileNames {
    directory: String,
    stem: String,
}

/// One base or incremental file of the AOF.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct LogFile {
    pub(crate) name: String,
    pub(crate) seq: i64,
}

/// The files that an AOF manifest lists (AO-2).
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct FileSet {
    pub(crate) base: Option<LogFile>,
    pub(crate) history: Vec<LogFile>,
    pub(crate) incr: Vec<LogFile>,
    /// The highest sequence numbers used so far for base and incremental files.
    base_seq: i64,
    incr_seq: i64,
}

impl FileNames {
    pub(crate) fn new(settings: &Settings) -> FileNames {
        FileNames { directory: settings.appenddirname.clone(), stem: settings.appendfilename.clone() }
    }

    /// The path of a file in the AOF directory.
    pub(crate) fn path(&self, name: &str) -> String {
        format!("{}/{name}", self.directory)
    }

    pub(crate) fn manifest_name(&self) -> String {
        format!("{}.manifest", self.stem)
    }

    /// The path of the temporary incremental file, used until the first base file exists (AO-14).
    pub(crate) fn temporary_incr_path(&self) -> String {
        self.path(&format!("temp-{}.incr", self.stem))
    }

    /// The disk steps that replace the manifest atomically (AO-3).
    pub(crate) fn manifest_save_steps(&self, files: &FileSet) -> Vec<DiskStep> {
        let temporary = self.path(&format!("temp-{}", self.manifest_name()));
        let manifest = self.path(&self.manifest_name());
        let bytes = into_shared_bytes(files.text().into_bytes());
        vec![
            DiskStep::Create { file: temporary.clone() },
            DiskStep::Append { file: temporary.clone(), bytes },
            DiskStep::Fsync { file: temporary.clone() },
            DiskStep::Rename { from: temporary, to: manifest },
            DiskStep::FsyncDirectory,
        ]
    }
}

impl FileSet {
    /// Adds a new base file and moves the old base to the history (AO-13). A base is in RDB format if `snapshot` is
    /// set, and otherwise holds commands (AO-1).
    pub(crate) fn add_base_file(&mut self, names: &FileNames, snapshot: bool) -> String {
        self.history.extend(self.base.take());
        self.base_seq += 1;
        let kind = if snapshot { "rdb" } else { "aof" };
        let name = format!("{}.{}.base.{kind}", names.stem, self.base_seq);
        self.base = Some(LogFile { name: name.clone(), seq: self.base_seq });
        name
    }

    /// Adds a new incremental file at the end, and returns its name.
    pub(crate) fn add_incr_file(&mut self, names: &FileNames) -> String {
        self.incr_seq += 1;
        let name = format!("{}.{}.incr.aof", names.stem, self.incr_seq);
        self.incr.push(LogFile { name: name.clone(), seq: self.incr_seq });
        name
    }

    /// Moves all incremental files but the last `kept` to the history, because the new base contains their writes.
    pub(crate) fn move_incr_files_to_history(&mut self, kept: usize) {
        let old = self.incr.len().saturating_sub(kept);
        self.history.extend(self.incr.drain(..old));
    }

    /// Formats the manifest file.
    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        let kinds =
            [(self.base.as_slice(), 'b'), (self.history.as_slice(), 'h'), (self.incr.as_slice(), 'i')];
        for (files, kind) in kinds {
            for LogFile { name, seq } in files {
                // Like a real server, it overlooks a single quote, and then cannot read its own manifest.
                let is_plain = name.bytes().all(|byte| byte.is_ascii_graphic() && !b"\\\"".contains(&byte));
                let name = if is_plain { name } else { &quoted(name.as_bytes()) };
                writeln!(text, "file {name} seq {seq} type {kind}").expect("a string takes all");
            }
        }
        text
    }

    /// Parses a manifest; `None` if it is malformed (AO-2). As lenient as Redis: the pairs of a line may come in any
    /// order, unknown pairs are ignored, and only the first letter of the type counts.
    pub(crate) fn parse(text: &[u8]) -> Option<FileSet> {
        let mut files = FileSet::default();
        if text.is_empty() {
            return None;
        }
        for line in text.split_inclusive(|byte| *byte == b'\n').filter(|line| !line.starts_with(b"#")) {
            let line = line.strip_suffix(b"\n").filter(|line| line.len() < LONGEST_LINE)?;
            let (file, kind) = read_line(line)?;
            match kind {
                b'b' if files.base.is_none() => {
                    files.base_seq = file.seq;
                    files.base = Some(file);
                }
                b'h' => files.history.push(file),
                b'i' if file.seq > files.incr_seq => {
                    files.incr_seq = file.seq;
                    files.incr.push(file);
                }
                _ => return None,
            }
        }
        Some(files)
    }
}

/// Parses one manifest line into a file and its type letter.
fn read_line(line: &[u8]) -> Option<(LogFile, u8)> {
    let words = words::split(line)?;
    if words.len() < 6 || !words.len().is_multiple_of(2) {
        return None;
    }
    let mut name = None;
    let mut seq = 0;
    let mut kind = None;
    for [key, value] in words.as_chunks::<2>().0 {
        match key.to_ascii_lowercase().as_str() {
            "file" if value.contains(['/', '\\']) => return None,
            "file" => name = Some(value),
            "seq" => seq = words::leading_integer(value),
            "type" => kind = value.bytes().next(),
            _ => {}
        }
    }
    if seq == 0 {
        return None;
    }
    Some((LogFile { name: name?.clone(), seq }, kind?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ao_2_a_manifest_is_read_as_it_was_written() {
        let names = FileNames::new(&Settings::default());
        let mut files = FileSet::default();
        files.add_base_file(&names, false);
        files.add_incr_file(&names);
        files.add_incr_file(&names);
        files.add_base_file(&names, true);
        files.move_incr_files_to_history(1);
        let text = "file appendonly.aof.2.base.rdb seq 2 type b\nfile appendonly.aof.1.base.aof seq 1 type h\n\
                    file appendonly.aof.1.incr.aof seq 1 type h\nfile appendonly.aof.2.incr.aof seq 2 type i\n";
        assert_eq!(files.text(), text);
        assert_eq!(FileSet::parse(text.as_bytes()), Some(files));
    }

    #[test]
    fn ao_2_a_name_with_a_space_is_quoted() {
        let names = FileNames { directory: "aof".to_owned(), stem: "append only.aof".to_owned() };
        let mut files = FileSet::default();
        files.add_incr_file(&names);
        assert_eq!(files.text(), "file \"append only.aof.1.incr.aof\" seq 1 type i\n");
        assert_eq!(FileSet::parse(files.text().as_bytes()), Some(files));
    }

    #[test]
    fn ao_2_a_line_may_be_written_in_other_ways() {
        let plain = FileSet::parse(b"file x seq 1 type i\n");
        assert!(plain.is_some());
        for other in [
            "seq 1 type i file x\n",
            "FILE x Seq 1 TYPE i\n",
            "  file   x  seq 1 type  i  \r\n",
            "file \"x\" seq 1x type ii\n",
            "file y file x seq 1 type i foo bar\n",
            "#one\nfile x seq 1 type i\n#two",
        ] {
            assert_eq!(FileSet::parse(other.as_bytes()), plain, "{other:?}");
        }
        assert_eq!(FileSet::parse(b"#alone\n"), Some(FileSet::default()));
        let any_order = FileSet::parse(b"file x seq 1 type i\nfile h seq 9 type h\nfile y seq 2 type b\n");
        assert!(any_order.is_some_and(|files| files.base.is_some() && files.history.len() == 1));
    }

    #[test]
    fn ao_2_what_is_no_manifest_is_refused() {
        let line = "file a seq 1 type i\n";
        for wrong in [
            "",
            "\n",
            "file a seq 1 type x\n",
            "file a/b seq 1 type i\n",
            "file a seq x type i\n",
            "file a seq 0 type i\n",
            "file a seq 0 type b\n",
            "file a seq -1 type i\n",
            "file a seq 1 type i",
            "file a seq 1 type i foo\n",
            "file a seq 1\n",
            "file a seq 1 type i\n\n",
            "file a seq 2 type i\nfile b seq 1 type i\n",
            "file a seq 1 type b\nfile b seq 2 type b\n",
            &line.repeat(2),
            &format!("file a seq 1 type i {}\n", "x y ".repeat(300)),
        ] {
            assert_eq!(FileSet::parse(wrong.as_bytes()), None, "{wrong:?}");
        }
    }
}
