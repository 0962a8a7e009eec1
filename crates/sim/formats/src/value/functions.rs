//! Function libraries, which are saved, loaded and replicated together with the keys.
//!
//! This file stores only the name and source code of each library. The node runs the code to find its functions.
//! Rules: CM-33.

use std::collections::BTreeMap;
use std::sync::Arc;

use rcsim_protocol::words;

use super::Bytes;
use super::digest::of_bytes;

/// The memory that a library uses in addition to its source code, in bytes; measured with short names.
const OVERHEAD: u64 = 160;

/// A node's function libraries. Clones share the memory.
#[derive(Clone, Debug, Default)]
pub struct Functions {
    /// The source code of each library, by name.
    libraries: Arc<BTreeMap<String, Bytes>>,
    digest: u64,
    bytes: u64,
}

impl Functions {
    /// How many libraries there are.
    pub fn len(&self) -> usize {
        self.libraries.len()
    }

    /// Whether there are no libraries.
    pub fn is_empty(&self) -> bool {
        self.libraries.is_empty()
    }

    /// The name and source code of each library, sorted by name.
    pub fn libraries(&self) -> impl ExactSizeIterator<Item = (&str, &Bytes)> {
        self.libraries.iter().map(|(name, text)| (name.as_str(), text))
    }

    /// The source code of a library.
    pub fn get(&self, name: &str) -> Option<&Bytes> {
        self.libraries.get(name)
    }

    /// Adds a library, and returns the name from its shebang line. With `replaces` it overwrites a library of the same
    /// name. The error texts are those of Redis.
    pub fn add(&mut self, text: Bytes, replaces: bool) -> Result<String, String> {
        let name = library_name(&text)?;
        if !replaces && self.libraries.contains_key(&name) {
            return Err(format!("Library '{name}' already exists"));
        }
        self.remove(&name);
        self.digest = self.digest.wrapping_add(of_bytes(&text));
        self.bytes += text.len() as u64;
        Arc::make_mut(&mut self.libraries).insert(name.clone(), text);
        Ok(name)
    }

    /// Removes a library; returns whether it existed.
    pub fn remove(&mut self, name: &str) -> bool {
        if !self.libraries.contains_key(name) {
            return false;
        }
        let Some(text) = Arc::make_mut(&mut self.libraries).remove(name) else { return false };
        self.digest = self.digest.wrapping_sub(of_bytes(&text));
        self.bytes -= text.len() as u64;
        true
    }

    /// Adds all libraries of `others`, for FUNCTION RESTORE. Without `replace`, a name conflict changes nothing and
    /// returns that name as the error.
    pub fn join(&mut self, others: &Functions, replace: bool) -> Result<(), String> {
        if let Some((name, _)) = self.libraries().find(|(name, _)| !replace && others.get(name).is_some()) {
            return Err(name.to_owned());
        }
        for (_, text) in others.libraries() {
            self.add(Bytes::clone(text), true).expect("its first line was read before");
        }
        Ok(())
    }

    /// Whether both share the same memory, which means that neither changed since the clone.
    pub fn is_clone_of(&self, other: &Functions) -> bool {
        Arc::ptr_eq(&self.libraries, &other.libraries)
    }

    /// A hash of all source code; 0 if there are no libraries.
    pub fn digest(&self) -> u64 {
        self.digest
    }

    /// The total size of all source code, in bytes.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }

    /// An estimate of the memory that the libraries use, in bytes.
    pub fn memory(&self) -> u64 {
        self.bytes + OVERHEAD * self.len() as u64
    }
}

impl PartialEq for Functions {
    fn eq(&self, other: &Functions) -> bool {
        self.is_clone_of(other) || self.libraries == other.libraries
    }
}

impl Eq for Functions {}

/// The name in the first line of a library, such as `#!lua name=stock`.
fn library_name(text: &[u8]) -> Result<String, String> {
    let line = text.strip_prefix(b"#!").ok_or("Missing library metadata")?;
    let end = line.iter().position(|byte| *byte == b'\n').ok_or("Invalid library metadata")?;
    let line = words::split(&text[..end + 2]).ok_or("Invalid library metadata")?;
    let (engine, options) = line.split_first().expect("it begins with two characters that are no blanks");
    let mut name = None;
    for option in options {
        let value = option.split_at_checked("name=".len());
        let Some((_, value)) = value.filter(|(key, _)| key.eq_ignore_ascii_case("name=")) else {
            return Err(format!("Invalid metadata value given: {option}"));
        };
        if name.replace(value).is_some() {
            return Err("Invalid metadata value, name argument was given multiple times".to_owned());
        }
    }
    let name = name.ok_or("Library name was not given")?;
    if !is_name(name) {
        return Err(format!("Library {WRONG_NAME}"));
    }
    let engine = &engine["#!".len()..];
    if engine.eq_ignore_ascii_case("lua") {
        Ok(name.to_owned())
    } else {
        Err(format!("Engine '{engine}' not found"))
    }
}

/// The end of the error message for an invalid library or function name.
pub const WRONG_NAME: &str =
    "names can only contain letters, numbers, or underscores(_) and must be at least one character long";

/// Whether a library or a function may have this name.
pub fn is_name(name: &str) -> bool {
    !name.is_empty() && name.bytes().all(|byte| byte == b'_' || byte.is_ascii_alphanumeric())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cm_33_the_first_line_names_the_library() {
        let named = |line: &str| library_name(format!("{line}\nreturn 1").as_bytes());
        for line in ["#!lua name=lib", "#!LUA  NAME=lib", "#!lua name=\"lib\""] {
            assert_eq!(named(line), Ok("lib".to_owned()), "{line}");
        }
        for (line, refused) in [
            ("", "Missing library metadata"),
            ("#!lua name=\"l", "Invalid library metadata"),
            ("#!", "Library name was not given"),
            ("#!js", "Library name was not given"),
            ("#!js name=l", "Engine 'js' not found"),
            ("#!lua name=a name=b", "Invalid metadata value, name argument was given multiple times"),
            ("#! lua name=l", "Invalid metadata value given: lua"),
            ("#!lua flags=no-writes", "Invalid metadata value given: flags=no-writes"),
        ] {
            assert_eq!(named(line), Err(refused.to_owned()), "{line}");
        }
        assert!(named("#!lua name=l-b").is_err_and(|error| error.starts_with("Library names can only")));
        assert_eq!(library_name(b"#!lua name=lib"), Err("Invalid library metadata".to_owned()));
    }

    #[test]
    fn cm_33_libraries_that_are_the_same_have_the_same_digest() {
        let library = |name: &str| Bytes::from(format!("#!lua name={name}\n").into_bytes());
        let mut one = Functions::default();
        let mut other = Functions::default();
        for name in ["a", "b", "c"] {
            assert_eq!(one.add(library(name), false), Ok(name.to_owned()));
        }
        for name in ["c", "b", "b"] {
            assert_eq!(other.add(library(name), true), Ok(name.to_owned()));
        }
        assert_eq!(one.add(library("a"), false), Err("Library 'a' already exists".to_owned()));
        assert!(one != other && one.digest() != other.digest());
        assert!(one.remove("a") && !one.remove("a"));
        assert!(one == other && one.digest() == other.digest() && one.bytes() == other.bytes());
        assert!(one.remove("b") && one.remove("c"));
        assert_eq!((one.digest(), one.bytes(), one.is_empty()), (0, 0, true));
    }
}
