//! The bytes of a file, shared when cloned, and perhaps not made yet.
//!
//! Each of the thousand nodes of a large cluster has a file with a thousand lines. Together they would take more memory
//! than all else, and most are never read.

use std::any::Any;
use std::fmt;
use std::ops::Deref;
use std::sync::{Arc, OnceLock};

/// A text whose bytes are made only when they are read.
pub trait Document: Any + Send + Sync {
    /// The document's length in bytes.
    fn size(&self) -> usize;
    /// Makes the bytes.
    fn bytes(&self) -> Vec<u8>;
}

/// The bytes of a file.
#[derive(Clone, Default)]
pub(super) struct FileContent(Arc<ContentBytes>);

#[derive(Clone, Default)]
struct ContentBytes {
    made: OnceLock<Vec<u8>>,
    /// Until the bytes are edited: their document, and their length with the line feeds behind it.
    source: Option<(Arc<dyn Document>, usize)>,
}

impl FileContent {
    /// A document, padded with line feeds if it is shorter than `length`.
    pub(super) fn padded(document: Arc<dyn Document>, length: usize) -> FileContent {
        let length = length.max(document.size());
        FileContent(Arc::new(ContentBytes { made: OnceLock::new(), source: Some((document, length)) }))
    }

    /// The document, if the bytes are all of it and nothing else but line feeds.
    pub(super) fn document(&self) -> Option<&Arc<dyn Document>> {
        self.0.source.as_ref().map(|(document, _)| document)
    }

    /// The number of bytes, which are not made for this.
    pub(super) fn len(&self) -> usize {
        self.0.source.as_ref().map_or_else(|| self.0.get().len(), |(_, length)| *length)
    }

    /// Cuts the bytes, or adds zeros.
    pub(super) fn resize(&mut self, length: usize) {
        match self.document().filter(|it| (it.size()..=self.len()).contains(&length)) {
            Some(document) => *self = FileContent::padded(Arc::clone(document), length),
            None => self.edit().resize(length, 0),
        }
    }

    /// The bytes, to change them. They are copied if they are shared.
    pub(super) fn edit(&mut self) -> &mut Vec<u8> {
        let bytes = Arc::make_mut(&mut self.0);
        bytes.get();
        bytes.source = None;
        bytes.made.get_mut().expect("they were made just now")
    }
}

impl ContentBytes {
    fn get(&self) -> &Vec<u8> {
        self.made.get_or_init(|| {
            let Some((document, length)) = &self.source else { return Vec::new() };
            let mut bytes = document.bytes();
            debug_assert_eq!(bytes.len(), document.size());
            bytes.resize(*length, b'\n');
            bytes
        })
    }
}

impl Deref for FileContent {
    type Target = [u8];

    fn deref(&self) -> &[u8] {
        self.0.get()
    }
}

impl From<Vec<u8>> for FileContent {
    fn from(bytes: Vec<u8>) -> FileContent {
        FileContent(Arc::new(ContentBytes { made: OnceLock::from(bytes), source: None }))
    }
}

impl PartialEq for FileContent {
    fn eq(&self, other: &FileContent) -> bool {
        Arc::ptr_eq(&self.0, &other.0) || **self == **other
    }
}

impl fmt::Debug for FileContent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Content").field(&self.0.made).finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    struct Abc;

    impl Document for Abc {
        fn size(&self) -> usize {
            3
        }

        fn bytes(&self) -> Vec<u8> {
            b"abc".to_vec()
        }
    }

    #[test]
    fn bytes_are_made_when_they_are_needed() {
        let content = FileContent::padded(Arc::new(Abc), 0);
        let mut other = content.clone();
        assert!(content.0.made.get().is_none());
        other.edit().push(b'd');
        assert_eq!((&*content, &*other), (&b"abc"[..], &b"abcd"[..]));
    }
}
