//! A client command: its name and arguments, as bytes.
//!
//! A simulated client sends millions of them, so a command is one allocation. Commands are equal exactly when its bytes
//! are.

use std::fmt;
use std::sync::Arc;

use smallvec::SmallVec;

use crate::resp::write::{bulk, headline};

/// Where the table begins in the buffer, behind the length in RESP.
const TABLE: usize = size_of::<u64>();
/// Bytes of one entry of the table.
const ENTRY: usize = size_of::<u32>();
/// A buffer up to this length is put together on the stack.
const SHORT: usize = 128;

/// The words of a command, wherever they are; of a short one, on the stack.
pub(crate) type BorrowedWords<'a> = SmallVec<&'a [u8], 8>;

/// A command as a client or a replication stream sends it. Cheap to clone: the bytes are shared.
///
/// The buffer holds the length in RESP, a table of where each word begins and the last one ends, and the words. The
/// first word begins where the table ends, which tells how many words there are.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Command(Arc<[u8]>);

impl Command {
    /// The command made of these words; the first is its name. Panics without any word, and if all together have
    /// 4 GiB.
    pub fn new<W: AsRef<[u8]>>(words: impl IntoIterator<Item = W>) -> Command {
        let mut draft = CommandBuilder::default();
        words.into_iter().for_each(|word| draft.push_word(word.as_ref()));
        draft.finish().expect("a command has at least a name")
    }

    /// Builds a command like [`Command::new`], but faster, and long words are copied only once.
    pub fn from_slices(words: &[&[u8]]) -> Command {
        assert!(!words.is_empty(), "a command has at least a name");
        let first = TABLE + (words.len() + 1) * ENTRY;
        let size = words.iter().fold(first, |size, word| size + word.len());
        assert!(u32::try_from(size).is_ok(), "a command is shorter than 4 GiB");
        let fill = |buffer: &mut [u8]| {
            let mut begin = first;
            let mut resp_len = 3 + decimal_len(words.len());
            for (index, word) in words.iter().enumerate() {
                buffer[TABLE + index * ENTRY..][..ENTRY].copy_from_slice(&(begin as u32).to_le_bytes());
                buffer[begin..][..word.len()].copy_from_slice(word);
                begin += word.len();
                resp_len += 5 + decimal_len(word.len()) + word.len() as u64;
            }
            buffer[first - ENTRY..first].copy_from_slice(&(size as u32).to_le_bytes());
            buffer[..TABLE].copy_from_slice(&resp_len.to_le_bytes());
        };
        if size <= SHORT {
            let mut buffer = [0; SHORT];
            fill(&mut buffer);
            return Command(Arc::from(&buffer[..size]));
        }
        let mut buffer: Arc<[u8]> = std::iter::repeat_n(0, size).collect();
        fill(Arc::get_mut(&mut buffer).expect("nothing else has it yet"));
        Command(buffer)
    }

    /// Makes it count as at least this many bytes in [`Command::resp_len`], for the bulk that it stands for.
    pub fn padded_to(mut self, bytes: u64) -> Command {
        if bytes > self.resp_len() {
            Arc::make_mut(&mut self.0)[..TABLE].copy_from_slice(&bytes.to_le_bytes());
        }
        self
    }

    /// The command's name, as sent.
    #[inline]
    pub fn name(&self) -> &[u8] {
        self.slice(0)
    }

    /// How many words it has, the name included.
    #[inline]
    pub fn len(&self) -> usize {
        (self.begin(0) - TABLE) / ENTRY - 1
    }

    /// Never: a command has at least a name.
    pub fn is_empty(&self) -> bool {
        false
    }

    /// The word at this index; 0 is the name.
    #[inline]
    pub fn word(&self, index: usize) -> Option<&[u8]> {
        (index < self.len()).then(|| self.slice(index))
    }

    /// All words, the name first.
    pub fn words(&self) -> impl ExactSizeIterator<Item = &[u8]> {
        (0..self.len()).map(|index| self.slice(index))
    }

    /// Whether the word at this index is `text`, letters compared without case. As in Redis, the word ends at its first
    /// zero byte.
    #[inline]
    pub fn is(&self, index: usize, text: &str) -> bool {
        let has_length = |word: &[u8]| word.len() == text.len() || word.get(text.len()) == Some(&0);
        self.word(index).is_some_and(|word| has_length(word) && are_alike(word, text.as_bytes()))
    }

    /// Whether the command's name [is](Command::is) one of these.
    #[inline]
    pub fn is_any(&self, names: &[&str]) -> bool {
        let name = self.name();
        let length = name.iter().position(|byte| *byte == 0).unwrap_or(name.len());
        names.iter().any(|it| it.len() == length && are_alike(name, it.as_bytes()))
    }

    /// Writes it as a RESP array of bulk strings, as replication streams and append-only files hold it.
    pub fn write_resp(&self, bytes: &mut Vec<u8>) {
        headline('*', self.len() as i64, bytes);
        self.words().for_each(|word| bulk('$', &[word], bytes));
    }

    /// The command's length as a RESP array of bulk strings, in bytes: what it adds to a replication offset (rule RP-3).
    #[inline]
    pub fn resp_len(&self) -> u64 {
        u64::from_le_bytes(*self.0.first_chunk().expect("the buffer begins with the length"))
    }

    /// Where in the buffer the word begins.
    #[inline]
    fn begin(&self, index: usize) -> usize {
        let entry = self.0[TABLE + index * ENTRY..].first_chunk();
        u32::from_le_bytes(*entry.expect("the table has an entry for each word")) as usize
    }

    #[inline]
    fn slice(&self, index: usize) -> &[u8] {
        let entries = self.0[TABLE + index * ENTRY..].first_chunk();
        let both =
            u64::from_le_bytes(*entries.expect("the table has an entry for each word and for the end"));
        &self.0[both as u32 as usize..(both >> 32) as usize]
    }
}

/// The words of a command while it is put together; of a short one, on the stack.
#[derive(Clone, Debug, Default)]
pub(crate) struct CommandBuilder {
    /// Where each word begins among the bytes.
    begins: SmallVec<usize, 8>,
    bytes: SmallVec<u8, 96>,
}

impl CommandBuilder {
    /// A word begins; its bytes follow.
    pub(crate) fn begin_word(&mut self) {
        self.begins.push(self.bytes.len());
    }

    /// A byte of the word that began last.
    pub(crate) fn push(&mut self, byte: u8) {
        self.bytes.push(byte);
    }

    /// A whole word.
    pub(crate) fn push_word(&mut self, word: &[u8]) {
        self.begin_word();
        self.bytes.extend_from_slice_copy(word);
    }

    /// How many bytes it holds.
    pub(crate) fn size(&self) -> usize {
        self.begins.len() * size_of::<usize>() + self.bytes.len()
    }

    /// The command; none without a word. Panics if all words together have 4 GiB.
    pub(crate) fn finish(&self) -> Option<Command> {
        (!self.begins.is_empty()).then(|| Command::from_slices(&self.words()))
    }

    /// The command with a last word, which is copied only once.
    pub(crate) fn finish_with(&self, last: &[u8]) -> Command {
        let mut words = self.words();
        words.push(last);
        Command::from_slices(&words)
    }

    fn words(&self) -> BorrowedWords<'_> {
        let ends = self.begins.iter().skip(1).copied().chain([self.bytes.len()]);
        self.begins.iter().zip(ends).map(|(begin, end)| &self.bytes[*begin..end]).collect()
    }
}

/// Whether two words have the same letters, in any case, up to the end of the shorter word.
#[inline(never)]
fn are_alike(one: &[u8], other: &[u8]) -> bool {
    one.iter().zip(other).all(|(one, other)| one == other || (one ^ other == 32 && one.is_ascii_alphabetic()))
}

fn decimal_len(number: usize) -> u64 {
    match number {
        0..10 => 1,
        10..100 => 2,
        _ => u64::from(number.ilog10()) + 1,
    }
}

/// For people: the words separated by spaces.
impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, word) in self.words().enumerate() {
            let space = if index == 0 { "" } else { " " };
            write!(f, "{space}{}", String::from_utf8_lossy(word))?;
        }
        Ok(())
    }
}

impl fmt::Debug for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Command({self})")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_come_back_as_they_were_given_however_many_and_long() {
        let long = "x".repeat(1_000);
        for words in [vec!["GET"], vec![""], vec!["", "", ""], vec!["SET", "", "a b", &long], vec!["w"; 300]]
        {
            let command = Command::new(&words);
            let expected: Vec<&[u8]> = words.iter().map(|word| word.as_bytes()).collect();
            assert_eq!(command.words().collect::<Vec<_>>(), expected);
            assert_eq!((command.len(), command.name()), (words.len(), expected[0]));
            assert_eq!(command.word(words.len() - 1), expected.last().copied());
            assert_eq!(command.word(words.len()), None);
        }
    }

    #[test]
    fn a_long_last_word_makes_the_same_command() {
        for length in 0..3 * SHORT {
            let last = "x".repeat(length);
            let mut draft = CommandBuilder::default();
            ["SET", "key"].iter().for_each(|word| draft.push_word(word.as_bytes()));
            assert_eq!(draft.finish_with(last.as_bytes()), Command::new(["SET", "key", &last]), "{length}");
        }
        let long = "x".repeat(SHORT);
        assert_eq!(CommandBuilder::default().finish_with(long.as_bytes()), Command::new([&long]));
    }

    #[test]
    fn commands_are_equal_if_all_their_words_are() {
        assert_eq!(Command::new(["GET", "ab"]), Command::new([&b"GET"[..], b"ab"]));
        for other in [vec!["GETa", "b"], vec!["GET", "a", "b"], vec!["GETab"], vec!["GET", "ab", ""]] {
            assert_ne!(Command::new(["GET", "ab"]), Command::new(other));
        }
    }

    #[test]
    fn rp_3_lengths_of_the_stream() {
        assert_eq!(Command::new(["SELECT", "0"]).resp_len(), 23);
        assert_eq!(Command::new(["PING"]).resp_len(), 14);
        let mut bytes = Vec::new();
        Command::new(["SELECT", "0"]).write_resp(&mut bytes);
        assert_eq!(bytes, b"*2\r\n$6\r\nSELECT\r\n$1\r\n0\r\n");
        assert_eq!(Command::new(["REPLCONF", "GETACK", "*"]).resp_len(), 37);
    }
}
