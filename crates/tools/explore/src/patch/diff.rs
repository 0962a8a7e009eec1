//! Reads a unified diff, as `git diff`, `git format-patch` and `diff -u` write it.

use diffy::Line;
use diffy::patch_set::{ParseOptions, PatchSet};

use super::PatchError;

/// The changes of one file.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct FileDiff {
    /// The new path, or the old one of a deleted file; without git's `a/` or `b/`.
    pub(super) path: String,
    pub(super) hunks: Vec<Hunk>,
}

/// The new side of a hunk.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Hunk {
    /// The number of its first line, according to its header.
    pub(super) start: usize,
    /// The text of each line, and whether the patch adds it.
    pub(super) lines: Vec<(String, bool)>,
    /// The number of places at which lines are removed and none are added.
    pub(super) removals: u64,
}

/// The files that have hunks. Any other text, such as a commit message, is skipped.
pub(super) fn parse(text: &str) -> Result<Vec<FileDiff>, PatchError> {
    if !text.lines().any(|line| line.starts_with("@@")) {
        return Err(PatchError::NoChanges);
    }
    // The lines are compared with those of the source files without their ends.
    let text: String = text.lines().flat_map(|line| [line.trim_end_matches('\r'), "\n"]).collect();
    let mut files: Vec<FileDiff> = Vec::new();
    let mut place = "its first file".to_owned();
    for file in PatchSet::parse(&text, ParseOptions::unidiff()) {
        let file = file.map_err(|_| PatchError::Damaged(place.clone()))?;
        let Some(patch) = file.patch().as_text() else { continue };
        // A line of a commit message may look like one half of a header.
        let Some((old, new)) = patch.original().zip(patch.modified()) else { continue };
        let (path, prefix) = if new == "/dev/null" { (old, "a/") } else { (new, "b/") };
        let path = path.strip_prefix(prefix).unwrap_or(path).to_owned();
        // The hunks of a merge are skipped like other text, and its lines would be missing from the result.
        if patch.hunks().is_empty() {
            return Err(PatchError::Damaged(path));
        }
        place = format!("the file after {path}");
        let hunks = patch.hunks().iter().map(Hunk::new_side_of);
        match files.iter_mut().find(|file| file.path == path) {
            Some(file) => file.hunks.extend(hunks),
            None => files.push(FileDiff { path, hunks: hunks.collect() }),
        }
    }
    if files.is_empty() { Err(PatchError::NoChanges) } else { Ok(files) }
}

impl Hunk {
    fn new_side_of(whole: &diffy::Hunk<'_, str>) -> Hunk {
        let mut hunk = Hunk { start: whole.new_range().start(), ..Hunk::default() };
        for (index, line) in whole.lines().iter().enumerate() {
            match line {
                Line::Context(text) => hunk.lines.push((text.trim_end_matches('\n').to_owned(), false)),
                Line::Insert(text) => hunk.lines.push((text.trim_end_matches('\n').to_owned(), true)),
                Line::Delete(_) => {
                    let is_not_replaced =
                        matches!(whole.lines().get(index + 1), None | Some(Line::Context(_)));
                    hunk.removals += u64::from(is_not_replaced);
                }
            }
        }
        hunk
    }

    /// The numbers of the added lines in a file; `None` if the file does not have the hunk. Like `patch`, this takes the
    /// nearest place at which it fits.
    pub(super) fn added_lines(&self, file: &[&str]) -> Option<Vec<u32>> {
        let fits = |start: &usize| self.lines.iter().zip(&file[*start..]).all(|((own, _), line)| own == line);
        let starts = 0..=file.len().checked_sub(self.lines.len())?;
        let start = starts.filter(fits).min_by_key(|start| (start + 1).abs_diff(self.start))?;
        let numbered = self.lines.iter().zip(start as u32 + 1..);
        Some(numbered.filter(|((_, is_added), _)| *is_added).map(|(_, number)| number).collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAIL: &str = "Subject: [PATCH] Mend it\n\n--- a list in the message\n---\n 3 files changed\n\n\
        diff --git a/old.c b/new name.c\nrename from old.c\nrename to new name.c\n--- a/old.c\n+++ b/new name.c\t\n\
        @@ -1,5 +1,4 @@ f()\n one\n--- two\n+++ 2\n\n-four\n five\n\\ No newline at end of file\n\
        --- /dev/null\n+++ \"b/caf\\303\\251 \\\".c\"\n@@ -0,0 +1 @@\n+only\n\
        --- a/gone.c\n+++ /dev/null\n@@ -1 +0,0 @@\n-only\n-- \n2.39.5\n";

    #[test]
    fn a_mail_with_a_rename_a_new_and_a_deleted_file_is_read_with_either_line_end() {
        let files = parse(MAIL).unwrap();
        let outline: Vec<_> = files
            .iter()
            .map(|it| (it.path.as_str(), it.hunks[0].lines.len(), it.hunks[0].removals))
            .collect();
        assert_eq!(outline, [("new name.c", 4, 1), ("café \".c", 1, 0), ("gone.c", 0, 1)]);
        assert_eq!(parse(&MAIL.replace('\n', "\r\n")).unwrap(), files);
    }

    #[test]
    fn a_hunk_is_found_where_it_has_moved_and_nowhere_in_the_unpatched_file() {
        let hunk = &parse(MAIL).unwrap()[0].hunks[0];
        assert_eq!(hunk.added_lines(&["new", "one", "++ 2", "", "five"]), Some(vec![3]));
        assert_eq!(hunk.added_lines(&["one", "-- two", "", "four", "five"]), None);
        assert_eq!(hunk.added_lines(&["one"]), None);
    }

    #[test]
    fn text_that_is_no_whole_diff_is_refused() {
        assert_eq!(parse("hello\n"), Err(PatchError::NoChanges));
        let damaged = |place: &str| Err(PatchError::Damaged(place.to_owned()));
        for hunk in ["@@ -1,2 +1,2 @@\n one\n", "@@ -1,2 +1 @@\n one\n two\n"] {
            let diff = format!("--- a/f\n+++ b/f\n{hunk}");
            assert_eq!(parse(&diff), damaged("its first file"));
            assert_eq!(parse(&format!("{MAIL}{diff}")), damaged("the file after gone.c"));
        }
        assert_eq!(parse(&format!("{MAIL}--- a/f\n+++ b/f\n@@@ -1 -1 +1 @@@\n  one\n")), damaged("f"));
    }
}
