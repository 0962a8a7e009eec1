//! Joins log lines that a terminal, a pager, a mail or a chat has wrapped, at a column or at a blank.
//!
//! A line without a time may as well be a heading, a crash report or the output of another program. It is joined to the log line
//! before it only if that completes a known message, or if the lines around it are wrapped too, and the log line is full.

use std::collections::{BTreeSet, VecDeque};
use std::io::{self, BufRead};
use std::mem::discriminant;

use rcsim_protocol::passwords;

use super::line::{LogLine, LoggedRole, unwrapped};
use super::lines::Lines;
use super::said::LogStatement;
use super::speaker::{OtherLine, command_target, has_clock, other_line};

/// The wrap column is found for blocks of about this many lines, or bytes.
const BLOCK_LINES: usize = 300;
const BLOCK_BYTES: usize = 1 << 20;
/// No message of a server is wrapped into more lines.
const MOST_PIECES: usize = 24;
/// The columns at which lines can be wrapped, and the usual ones.
const COLUMNS: std::ops::RangeInclusive<usize> = 40..=400;
const USUAL_COLUMNS: [usize; 7] = [72, 76, 78, 80, 100, 120, 132];
/// Some programs break a line this much earlier than they must, to make the lines even.
const SLACK: usize = 10;

/// A line of a file, with its number.
pub(crate) type Numbered = (u64, String);

/// The lines of a file, each with its wrapped pieces joined.
#[derive(Debug)]
pub(crate) struct WholeLines<R> {
    lines: Lines<R>,
    count: u64,
    /// The first line of the next block.
    ahead: Option<Numbered>,
    ready: VecDeque<Numbered>,
    /// How the last block was wrapped.
    wrap: Option<Wrap>,
}

#[derive(Clone, Copy, Debug)]
struct Wrap {
    column: usize,
    /// Whether lines are cut at the column, even within a word.
    is_hard: bool,
}

impl<R: BufRead> WholeLines<R> {
    pub(crate) fn new(lines: Lines<R>) -> WholeLines<R> {
        WholeLines { lines, count: 0, ahead: None, ready: VecDeque::new(), wrap: None }
    }

    /// The next line, with the number of its first piece.
    ///
    /// # Errors
    /// The source cannot be read.
    pub(crate) fn next(&mut self) -> io::Result<Option<Numbered>> {
        if self.ready.is_empty() {
            let block = self.read_block()?;
            if block.iter().all(|(_, line)| has_time(line)) {
                self.ready = block.into();
            } else {
                self.join(&block);
            }
        }
        Ok(self.ready.pop_front())
    }

    /// Reads up to a code fence, or until the block is full and a log line begins.
    fn read_block(&mut self) -> io::Result<Vec<Numbered>> {
        let mut block = Vec::from_iter(self.ahead.take());
        let mut bytes = 0;
        let mut line = String::new();
        while bytes < BLOCK_BYTES && self.lines.next_into(&mut line)? {
            (self.count, bytes) = (self.count + 1, bytes + line.len());
            let is_full =
                block.len() >= BLOCK_LINES && (has_time(&line) || block.len() > BLOCK_LINES + MOST_PIECES);
            if is_full || line.starts_with("```") && !block.is_empty() {
                self.ahead = Some((self.count, line));
                break;
            }
            block.push((self.count, line.clone()));
        }
        Ok(block)
    }

    fn join(&mut self, block: &[Numbered]) {
        let lines: Vec<&str> = block.iter().map(|(_, line)| line.as_str()).collect();
        let column = column(&lines);
        let before = self.wrap.filter(|wrap| column <= wrap.column && !lines[0].starts_with("```"));
        self.wrap = before.or_else(|| wrap_of(&lines, column));
        let mut index = 0;
        while index < lines.len() {
            let (text, count) = whole_line(&lines[index..], self.wrap);
            self.ready.push_back((block[index].0, text));
            index += count;
        }
    }
}

impl Wrap {
    /// Whether a line can have been broken before this piece.
    fn breaks(self, line: &str, piece: &str) -> bool {
        let word = piece.split_whitespace().next().map_or(0, width);
        match self.is_hard {
            // A blank in the last column may have been trimmed.
            true => (self.column - 1..=self.column).contains(&width(line)) && width(piece) <= self.column,
            false => {
                width(line) + 1 + word + SLACK > self.column
                    && width(piece.trim()) <= (self.column + SLACK).max(word)
            }
        }
    }

    fn joined(self, pieces: &[&str]) -> String {
        let mut text = pieces[0].to_owned();
        for pair in pieces.windows(2) {
            if !self.is_hard || width(pair[0]) < self.column {
                text.truncate(text.trim_end().len());
                text.push(' ');
                text.push_str(unquoted(pieces[0], pair[1]).trim_start());
            } else {
                text.push_str(unquoted(pieces[0], pair[1]));
            }
        }
        text
    }
}

/// The width of the widest log line, or one more if a piece has that width: the last column may have held only blanks.
fn column(lines: &[&str]) -> usize {
    let widest = lines.iter().filter(|line| has_time(line)).map(|line| width(line)).max().unwrap_or(0);
    widest
        + usize::from(lines.windows(2).any(|pair| width(pair[0]) == widest && width(pair[1]) == widest + 1))
}

/// How a block is wrapped, if several of its lines show it, or a message that is known only as a whole.
fn wrap_of(lines: &[&str], column: usize) -> Option<Wrap> {
    if !COLUMNS.contains(&column) {
        return None;
    }
    let [hard, soft] = [true, false].map(|is_hard| Wrap { column, is_hard });
    // Equal lines count once: a program that fails in a loop has the same output after the same log line each time.
    let mut at_column = BTreeSet::new();
    let mut at_blank = BTreeSet::new();
    let mut lead = 0_i32;
    let mut is_proven = false;
    for index in (0..lines.len()).filter(|index| has_time(lines[*index])) {
        let pieces = pieces(&lines[index..]);
        let [line, piece, ..] = *pieces else { continue };
        if !soft.breaks(line, piece) {
            continue;
        }
        let [hard_ids, soft_ids] = [hard, soft].map(|wrap| completed(pieces, wrap).map(|(_, ids)| ids));
        let by_hard = hard_ids.is_some() && hard_ids >= soft_ids;
        let by_soft = soft_ids.is_some() && soft_ids >= hard_ids;
        let by_hard = by_hard || !by_soft && width(line) == column && splits_id(line, piece);
        is_proven |= by_hard || by_soft || closes_bracket(line, piece);
        lead += 2 * (i32::from(by_hard) - i32::from(by_soft));
        if by_hard || by_soft || !ends_sentence(line) && !is_foreign(&lines[index..], 1) {
            if width(line) == column { &mut at_column } else { &mut at_blank }.insert(piece);
            // Only a break at a blank leaves a line that short.
            lead -= i32::from(width(line) + 1 < column);
        }
    }
    lead += match at_column.len() {
        1 => i32::from(USUAL_COLUMNS.contains(&column)),
        count => i32::try_from(count).unwrap_or(0) / 2,
    };
    (is_proven || at_column.len() + at_blank.len() >= 2).then_some(if lead > 0 { hard } else { soft })
}

/// The first of some lines with its pieces, and the number of lines that it takes.
fn whole_line(lines: &[&str], wrap: Option<Wrap>) -> (String, usize) {
    let pieces = pieces(lines);
    if pieces.len() == 1 {
        return (lines[0].to_owned(), 1);
    }
    let own = [false, true].map(|is_hard| Wrap { column: width(lines[0]), is_hard });
    let known = wrap.into_iter().chain(own).find_map(|wrap| Some((wrap, completed(pieces, wrap)?.0)));
    let mut count = known.map_or(1, |(_, count)| count);
    let Some(glue) = known.map(|(wrap, _)| wrap).or(wrap) else { return (lines[0].to_owned(), 1) };
    if let Some(wrap) = wrap
        && (count > 1 || has_time(lines[0]))
    {
        let is_cut = |count: usize| {
            wrap.is_hard && width(lines[count - 1]) == wrap.column && !ends_sentence(lines[count - 1])
        };
        while count < pieces.len()
            && wrap.breaks(lines[count - 1], lines[count])
            && (is_cut(count) || !is_foreign(lines, count))
        {
            count += 1;
        }
    }
    (glue.joined(&pieces[..count]), count)
}

/// The first line, and the following ones that may be pieces of it.
fn pieces<'a, 'b>(lines: &'a [&'b str]) -> &'a [&'b str] {
    // After a long prefix, the break may be in the server's head.
    let has_head = |text: &str| {
        LogLine::parse(&unwrapped(text))
            .is_some_and(|(line, _)| line.role != LoggedRole::Unknown && line.pid > 0)
    };
    let is_cut_head = |next: &str| {
        !has_head(lines[0])
            && !has_head(next)
            && ["", " "].iter().any(|glue| has_head(&[lines[0], glue, unquoted(lines[0], next)].concat()))
    };
    let first = match lines {
        [line, next, ..]
            if COLUMNS.contains(&width(line)) && (has_time(line) || has_time(next)) && is_cut_head(next) =>
        {
            2
        }
        [line, ..] if has_time(line) => 1,
        _ => return &lines[..1],
    };
    let more =
        lines[first..].iter().take(MOST_PIECES).take_while(|line| may_be_piece(unquoted(lines[0], line)));
    &lines[..first + more.count()]
}

fn may_be_piece(line: &str) -> bool {
    let line = line.trim();
    let is_marked = ["```", "~~~", "==> ", "=== ", "---", "$ "].iter().any(|mark| line.starts_with(mark));
    let is_logo = ["`-", "_.-", "_._"].iter().any(|mark| line.contains(mark));
    !(line.is_empty() || is_marked || is_logo || has_time(line))
}

/// Whether the line with this index reads like one of its own, although it could be a piece of the first line.
fn is_foreign(lines: &[&str], index: usize) -> bool {
    let line = unquoted(lines[0], lines[index]).trim();
    let words: Vec<&str> = line.split_whitespace().collect();
    let head =
        |text: &str| LogLine::parse(&unwrapped(text)).map(|(line, _)| (line.pid, line.role, line.at_ms));
    let own = head(lines[0]);
    let next = lines.get(index + 1).and_then(|next| head(next));
    let is_other_log = own.zip(next).is_some_and(|(own, next)| {
        next.2 < own.2 || next.0 != own.0 && ![own.1, next.1].contains(&LoggedRole::Child)
    });
    // Messages end with a full stop or in lower case, and headings mostly do not.
    let is_heading = match other_line(line) {
        OtherLine::Heading(_) if line.starts_with('#') => line.starts_with("##") || line.starts_with("# "),
        OtherLine::Heading(_) if line.ends_with([':', '：']) => next.is_some(),
        OtherLine::Heading(_) => is_other_log && !ends_sentence(line) && ends_sentence(lines[index - 1]),
        OtherLine::Gap => line.trim_matches(['.', '…', '[', ']', '(', ')']).is_empty() && line.len() > 2,
        _ => false,
    };
    // `sh: line 1: …`, `Error: …`
    let is_of_program = words.len() > 2 && words[0].ends_with(':') && ends_sentence(lines[index - 1]);
    // Part of a message is quoted in the answer, and a start script may print a password.
    let has_secret = !passwords::find(line).is_empty();
    is_heading
        || is_of_program
        || has_secret
        || command_target(&words).is_some()
        // The banner of a start ends as it begins.
 || LogStatement::parse(line).is_some_and(|said| said != LogStatement::Starting)
}

/// The number of pieces that make a known message, or a more exact one than the first piece is; and the whole IDs in it.
fn completed(pieces: &[&str], wrap: Wrap) -> Option<(usize, usize)> {
    let meaning = |count: usize| {
        let text = wrap.joined(&pieces[..count]);
        let text = unwrapped(&text);
        let (line, _) = LogLine::parse(&text)
            .filter(|(line, _)| count == 1 || line.role != LoggedRole::Unknown || !has_time(pieces[1]))?;
        let said = LogStatement::parse(line.text).map(|said| {
            let kind = if let LogStatement::Notice(notice) = &said { Some(notice.kind) } else { None };
            let has_id = matches!(said, LogStatement::Identity(id, _) if id.is_whole());
            (
                discriminant(&said),
                kind,
                said.others().filter(|id| id.is_whole()).count() + usize::from(has_id),
            )
        });
        Some((line.role, said))
    };
    let mut best = meaning(1);
    let mut found = None;
    for count in 2..=pieces.len() {
        let next = meaning(count);
        let is_better = match (&best, &next) {
            (_, None) | (Some((_, Some(_))), Some((_, None))) => false,
            (Some((_, Some((.., ids)))), Some((_, Some((.., more))))) if more < ids => false,
            _ => next != best,
        };
        if is_better {
            (best, found) = (next, Some(count));
        }
    }
    Some((found?, best.and_then(|(_, said)| said).map_or(0, |(.., ids)| ids)))
}

/// A piece without the marks of a quotation, if the first line has them too.
fn unquoted<'a>(first: &str, piece: &'a str) -> &'a str {
    let marks = &first[..first.len() - first.trim_start_matches(['>', ' ']).len()];
    piece.strip_prefix(marks).or_else(|| piece.strip_prefix(marks.trim_end())).unwrap_or(piece)
}

/// Whether a line has the time of a server or of a wrapper, in any format.
fn has_time(line: &str) -> bool {
    let has_ms = || {
        line.split([' ', '"', '=', ',', ':'])
            .take(8)
            .any(|word| word.len() == 13 && word.bytes().all(|byte| byte.is_ascii_digit()))
    };
    has_clock(line)
        || line.contains(":signal-handler (")
        || has_ms() && LogLine::parse(&unwrapped(line)).is_some()
}

/// Whether the 40 digits of an ID are partly in a line, and partly in the next one.
fn splits_id(line: &str, piece: &str) -> bool {
    let before = line.bytes().rev().take_while(u8::is_ascii_hexdigit).count();
    (1..40).contains(&before) && before + piece.bytes().take_while(u8::is_ascii_hexdigit).count() == 40
}

fn closes_bracket(line: &str, piece: &str) -> bool {
    let open = |text: &str| text.matches('(').count().cmp(&text.matches(')').count());
    open(line).is_gt() && open(piece).is_lt()
}

fn ends_sentence(line: &str) -> bool {
    line.trim_end().ends_with(['.', '!'])
}

fn width(line: &str) -> usize {
    line.chars().count()
}
