//! The classes of events about keys: `notify-keyspace-events`.

use super::Reason;
use super::directive::Directive;
use super::value::SettingValue;

/// The letters in the order in which CONFIG GET shows them. `A` stands for those before `a`.
const LETTERS: &[u8] = b"g$lshzxetdanocKEmSTIV";
/// The letters that all releases have. Of the other classes, a simulated node publishes only `o` and `c`.
const COMMON_LETTERS: &str = "Ag$lshzxetdnKEm";
/// The classes behind `A`.
const ALL: u32 = (1 << 10) - 1;
/// The position of `K` among the letters; `E` follows it.
const FIRST_CHANNEL: usize = 14;

/// Checks for a release that has the common letters and `later_letters`.
pub(super) fn check(text: &str, later_letters: &str) -> Result<(), Reason> {
    let is_known = |letter: char| COMMON_LETTERS.contains(letter) || later_letters.contains(letter);
    if text.chars().all(is_known) { Ok(()) } else { Err(Reason::NotAnEventClass) }
}

/// Checks for a release that has all letters.
pub(super) fn check_all(text: &str) -> Result<(), Reason> {
    check(text, "ocaSTIV")
        .map_err(|_| Reason::Invalid("Invalid event class character. Use 'Ag$lshzxeKEtmdnocaSTIV'."))
}

/// A set of classes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct EventClasses(u32);

impl EventClasses {
    /// Whether any event is published: a class of events and a kind of channel are needed for that.
    pub fn is_any(self) -> bool {
        (self.has('K') || self.has('E')) && self.without_channels() != 0
    }

    fn without_channels(self) -> u32 {
        self.0 & !(0b11 << FIRST_CHANNEL)
    }

    /// Whether the class with this letter is among them.
    pub fn has(self, letter: char) -> bool {
        LETTERS.iter().position(|known| char::from(*known) == letter).is_some_and(|at| self.0 >> at & 1 == 1)
    }
}

impl SettingValue for EventClasses {
    fn parse(_: &Directive, text: &str) -> Result<EventClasses, Reason> {
        let class = |letter: u8| match letter {
            b'A' => Ok(ALL),
            _ => LETTERS
                .iter()
                .position(|known| *known == letter)
                .map(|at| 1 << at)
                .ok_or(Reason::NotAnEventClass),
        };
        text.bytes().try_fold(0, |classes, letter| Ok(classes | class(letter)?)).map(EventClasses)
    }

    fn print(&self) -> String {
        let has_all = self.0 & ALL == ALL;
        // With all of them, the other classes before `K` are not shown either.
        let shown = |at: &usize| self.0 >> at & 1 == 1 && !(has_all && *at < FIRST_CHANNEL);
        let letters = (0..LETTERS.len()).filter(shown).map(|at| char::from(LETTERS[at]));
        has_all.then_some('A').into_iter().chain(letters).collect()
    }
}
