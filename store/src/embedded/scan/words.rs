//! Counts several words at once in bytes and in plain files, ignoring ASCII case.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use crate::Error;
use crate::embedded::open::unusable;

const CHUNK_BYTES: u64 = 1 << 20;

pub struct Words {
    words: Vec<Vec<u8>>,
    is_first_byte: [bool; 256],
}

impl Words {
    pub fn new(words: &[String]) -> Result<Self, Error> {
        let mut is_first_byte = [false; 256];
        for word in words {
            let first = word.bytes().next().ok_or_else(|| unusable("cannot scan for an empty word".into()))?;
            is_first_byte[usize::from(first.to_ascii_lowercase())] = true;
            is_first_byte[usize::from(first.to_ascii_uppercase())] = true;
        }
        Ok(Self { words: words.iter().map(|word| word.as_bytes().to_vec()).collect(), is_first_byte })
    }

    pub fn len(&self) -> usize {
        self.words.len()
    }

    /// One counter per word.
    pub fn zeros(&self) -> Vec<u64> {
        vec![0; self.len()]
    }

    pub fn count(&self, bytes: &[u8], counts: &mut [u64]) {
        self.count_starting_before(bytes.len(), bytes, counts);
    }

    fn count_starting_before(&self, end: usize, bytes: &[u8], counts: &mut [u64]) {
        for (at, byte) in bytes[..end].iter().enumerate() {
            if self.is_first_byte[*byte as usize] {
                for (word, count) in self.words.iter().zip(&mut *counts) {
                    *count += u64::from(bytes.get(at..at + word.len()).is_some_and(|found| found.eq_ignore_ascii_case(word)));
                }
            }
        }
    }

    pub(crate) fn count_in_file(&self, file: &File, counts: &mut [u64]) -> io::Result<()> {
        // A match that starts in the last bytes of a chunk is counted with the next chunk.
        let overlap = self.words.iter().map(Vec::len).max().unwrap_or(0);
        let mut buffer = Vec::new();
        while file.take(CHUNK_BYTES).read_to_end(&mut buffer)? > 0 {
            let end = buffer.len().saturating_sub(overlap);
            self.count_starting_before(end, &buffer, counts);
            buffer.drain(..end);
        }
        self.count(&buffer, counts);
        Ok(())
    }

    /// Counts in a file, or in all files below a directory. A missing path has no matches.
    pub(crate) fn count_below(&self, path: &Path) -> io::Result<Vec<u64>> {
        let mut counts = self.zeros();
        if path.try_exists()? {
            for file in super::files::list(path)? {
                self.count_in_file(&File::open(file)?, &mut counts)?;
            }
        }
        Ok(counts)
    }
}
