//! Formats commands that users copy into their own shell: PowerShell on Windows, and a POSIX shell elsewhere.

pub mod posix;
mod powershell;

/// What ends a line that the next one continues. Each shell of Windows has its own sign, so commands stay whole there.
pub(crate) const CONTINUED: Option<&str> = if cfg!(windows) { None } else { Some(" \\") };

/// Quotes words and joins them with blanks.
pub fn command(words: &[impl AsRef<str>]) -> String {
    words.iter().map(|word| quoted(word.as_ref())).collect::<Vec<_>>().join(" ")
}

/// Quotes a word if necessary.
pub fn quoted(word: &str) -> String {
    if cfg!(windows) { powershell::quoted(word) } else { posix::quoted(word) }
}

/// A command with environment variables that only it gets. Its program may have any path.
pub fn with_variables(variables: &[(&str, String)], words: &[String]) -> String {
    if cfg!(windows) {
        powershell::with_variables(variables, words)
    } else {
        posix::with_variables(variables, words)
    }
}
