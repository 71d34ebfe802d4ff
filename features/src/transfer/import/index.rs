//! Maps the ids of a room's imported events to their seqs. All but the latest entries are in a sorted temporary file.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;

use schema::Cmid;
use schema::hash::FastMap;

const RECENT_MIN: usize = 1 << 16;
const PAGE_ENTRIES: usize = 64;

/// The end of an id.
type Key = [u8; 12];
/// A key, a seq and a count.
type Entry = [u8; 20];

#[derive(Clone, Copy, Default)]
pub struct Known {
    /// 0 until the room has the event.
    pub seq: u32,
    /// How often this run has met the id.
    pub occurrences: u32,
}

#[derive(Default)]
pub struct Index {
    recent: FastMap<Key, Known>,
    older: Option<Sorted>,
}

struct Sorted {
    file: File,
    length: usize,
    /// The first key of each page.
    fences: Vec<Key>,
}

impl Index {
    pub fn entry(&mut self, id: Cmid) -> io::Result<&mut Known> {
        use std::collections::hash_map::Entry::{Occupied, Vacant};
        let key = *id.as_bytes().last_chunk().expect("an id has 16 bytes");
        Ok(match self.recent.entry(key) {
            Occupied(entry) => entry.into_mut(),
            Vacant(entry) => entry.insert(self.older.as_ref().map_or(Ok(Known::default()), |older| older.get(&key))?),
        })
    }

    /// The limit grows with the file, so that all merges together take linear time.
    pub(crate) async fn limit_memory(&mut self, scratch_dir: &Path) -> anyhow::Result<()> {
        if self.recent.len() > RECENT_MIN.max(self.older.as_ref().map_or(0, |older| older.length / 16)) {
            let full = std::mem::take(self);
            let scratch_dir = scratch_dir.to_owned();
            *self = tokio::task::spawn_blocking(move || full.spill(&scratch_dir)).await??;
        }
        Ok(())
    }

    /// Merges all entries into a new file. It blocks.
    fn spill(self, scratch_dir: &Path) -> io::Result<Self> {
        let mut file = BufWriter::new(tempfile::tempfile_in(scratch_dir)?);
        let mut length = 0;
        let mut fences = Vec::new();
        let mut write = |(key, known): (Key, Known)| {
            fences.extend((length % PAGE_ENTRIES == 0).then_some(key));
            length += 1;
            [&key[..], &known.seq.to_le_bytes(), &known.occurrences.to_le_bytes()].iter().try_for_each(|bytes| file.write_all(bytes))
        };
        let mut recent: Vec<_> = self.recent.into_iter().filter(|(_, known)| known.seq > 0 || known.occurrences > 0).collect();
        recent.sort_unstable_by_key(|(key, _)| *key);
        let mut recent = recent.into_iter().peekable();
        if let Some(older) = &self.older {
            for page in 0..older.fences.len() {
                for stored in older.page(page)?.iter().map(decode) {
                    while let Some(entry) = recent.next_if(|(key, _)| *key < stored.0) {
                        write(entry)?;
                    }
                    write(recent.next_if(|(key, _)| *key == stored.0).unwrap_or(stored))?;
                }
            }
        }
        recent.try_for_each(write)?;
        Ok(Self { recent: FastMap::default(), older: Some(Sorted { file: file.into_inner()?, length, fences }) })
    }
}

impl Sorted {
    fn get(&self, key: &Key) -> io::Result<Known> {
        let Some(page) = self.fences.partition_point(|first| first <= key).checked_sub(1) else { return Ok(Known::default()) };
        Ok(self.page(page)?.iter().find(|entry| entry.starts_with(key)).map(|entry| decode(entry).1).unwrap_or_default())
    }

    fn page(&self, number: usize) -> io::Result<Vec<Entry>> {
        let first = number * PAGE_ENTRIES;
        let mut entries = vec![Entry::default(); PAGE_ENTRIES.min(self.length - first)];
        self.file.read_exact_at(entries.as_flattened_mut(), (first * size_of::<Entry>()) as u64)?;
        Ok(entries)
    }
}

fn decode(entry: &Entry) -> (Key, Known) {
    let [key @ .., a, b, c, d, e, f, g, h] = *entry;
    (key, Known { seq: u32::from_le_bytes([a, b, c, d]), occurrences: u32::from_le_bytes([e, f, g, h]) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_and_their_updates_survive_spills() {
        let (mut index, id) = (Index::default(), |number: u32| crate::derive_cmid(&[&number.to_le_bytes()]));
        for numbers in [0..0, 0..300, 200..640, 0..0] {
            for number in numbers {
                let known = index.entry(id(number)).unwrap();
                *known = Known { seq: number + 1, occurrences: known.occurrences + 1 };
            }
            index = index.spill(&std::env::temp_dir()).unwrap();
        }
        for number in 0..700 {
            let Known { seq, occurrences } = *index.entry(id(number)).unwrap();
            assert_eq!((seq, occurrences), if number < 640 { (number + 1, 1 + u32::from(number / 100 == 2)) } else { (0, 0) });
        }
    }
}
