//! Reads a unified diff, as `git diff`, `git format-patch` and `diff -u` write it.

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
    let mut files: Vec<FileDiff> = Vec::new();
    let mut lines = text.lines().map(|line| line.trim_end_matches('\r')).zip(1..).peekable();
    while let Some((line, _)) = lines.next() {
        let Some(old) = line.strip_prefix("--- ") else { continue };
        let Some((new, _)) = lines.next_if(|(line, _)| line.starts_with("+++ ")) else { continue };
        let path = match path_in(&new["+++ ".len()..], "b/") {
            path if path == "/dev/null" => path_in(old, "a/"),
            path => path,
        };
        let mut hunks = Vec::new();
        while let Some((header, number)) = lines.next_if(|(line, _)| line.starts_with("@@")) {
            let hunk = read_hunk(header, &mut lines.by_ref().map(|(line, _)| line));
            hunks.push(hunk.ok_or(PatchError::DamagedHunk(number))?);
            lines.next_if(|(line, _)| line.starts_with('\\'));
        }
        match files.iter_mut().find(|file| file.path == path) {
            Some(file) => file.hunks.append(&mut hunks),
            None => files.extend((!hunks.is_empty()).then_some(FileDiff { path, hunks })),
        }
    }
    if files.is_empty() { Err(PatchError::NoChanges) } else { Ok(files) }
}

/// The header says how many lines follow, so a removed line may well look like the header of a file.
fn read_hunk(header: &str, lines: &mut dyn Iterator<Item = &str>) -> Option<Hunk> {
    let range = |text: &str| -> Option<(usize, usize)> {
        let (start, count) = text.split_once(',').unwrap_or((text, "1"));
        Some((start.parse().ok()?, count.parse().ok()?))
    };
    let (old, new) = header.strip_prefix("@@ -")?.split_once(" @@")?.0.split_once(" +")?;
    let (_, mut old_count) = range(old)?;
    let (start, new_count) = range(new)?;
    let mut hunk = Hunk { start, ..Hunk::default() };
    let mut is_removing = false;
    while old_count > 0 || hunk.lines.len() < new_count {
        // Mail programs remove the space from an empty line of context.
        let line = lines.next().map(|line| if line.is_empty() { " " } else { line })?;
        let (mark, text) = line.split_at_checked(1)?;
        match mark {
            "\\" => continue,
            "+" => {}
            " " | "-" => old_count = old_count.checked_sub(1)?,
            _ => return None,
        }
        hunk.removals += u64::from(is_removing && mark == " ");
        is_removing = mark == "-";
        hunk.lines.extend((!is_removing).then(|| (text.to_owned(), mark == "+")));
    }
    hunk.removals += u64::from(is_removing);
    (hunk.lines.len() == new_count).then_some(hunk)
}

/// The path in a header. A tab ends it, and git puts one with unusual letters in quotes.
fn path_in(header: &str, prefix: &str) -> String {
    let text = header.split('\t').next().unwrap_or(header);
    let quoted = text.strip_prefix('"').and_then(|text| text.strip_suffix('"'));
    let path = quoted.map_or_else(|| text.to_owned(), unescaped);
    path.strip_prefix(prefix).unwrap_or(&path).to_owned()
}

fn unescaped(text: &str) -> String {
    let mut bytes = Vec::new();
    let mut rest = text.as_bytes();
    loop {
        let (byte, length) = match *rest {
            [] => return String::from_utf8_lossy(&bytes).into_owned(),
            [b'\\', a @ b'0'..=b'3', b @ b'0'..=b'7', c @ b'0'..=b'7', ..] => {
                ((a - b'0') * 64 + (b - b'0') * 8 + (c - b'0'), 4)
            }
            [b'\\', b't', ..] => (b'\t', 2),
            [b'\\', b'n', ..] => (b'\n', 2),
            [b'\\', byte, ..] => (byte, 2),
            [byte, ..] => (byte, 1),
        };
        bytes.push(byte);
        rest = &rest[length..];
    }
}

impl Hunk {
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
        for hunk in ["@@ -1,2 +1,2 @@\n one\n", "@@ -1,2 +1 @@\n one\n two\n", "@@@ -1 -1 +1 @@@\n  one\n"] {
            assert_eq!(parse(&format!("--- a/f\n+++ b/f\n{hunk}")), Err(PatchError::DamagedHunk(3)));
        }
    }
}
