//! Reads the log at startup. The log ends at the first group that is not intact. If that group was acknowledged, or a later group or file
//! exists, the log is damaged. Otherwise a crash tore the group, and [`repair`] removes all of its pages.

use std::fs::OpenOptions;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::frame::{self, Block};
use super::{FOLDER, Files, Location, OpenFile, list, read_file, remove};
use crate::Error;
use crate::embedded::backup::cannot_write;
use crate::embedded::open::{create_folder, sync_folder};

#[derive(Default)]
pub struct Scan {
    pub last_group: u64,
    /// Describes the first acknowledged group that is missing. The other fields are then incomplete.
    pub damage: Option<String>,
    files: Vec<ScannedFile>,
    /// Files that were released, or that have no intact group.
    obsolete: Vec<PathBuf>,
}

struct ScannedFile {
    first_group: u64,
    path: PathBuf,
    /// The end of the last intact group.
    end: usize,
    /// Whether anything other than zeros follows `end`.
    is_torn: bool,
}

/// Visits the blocks of the groups after `released`, in order. The log must reach group `acknowledged`. Changes no file.
pub fn scan(
    store: &Path,
    released: u64,
    acknowledged: u64,
    mut visit: impl FnMut(&Block<'_>, Location) -> Result<(), Error>,
) -> Result<Scan, Error> {
    let mut scan = Scan { last_group: released, ..Scan::default() };
    for (first_group, path) in list(store)? {
        if first_group <= released {
            scan.obsolete.push(path);
            continue;
        }
        if first_group - 1 != scan.last_group {
            return Ok(scan.damaged());
        }
        let bytes = read_file(&path)?;
        let mut end = 0;
        for group in frame::groups(&bytes) {
            if group.number != scan.last_group + 1 || !group.is_intact() {
                break;
            }
            for block in group.blocks() {
                let offset = (block.end - block.value.len()) as u32;
                let length = block.value.len() as u32;
                visit(&block, Location { file: first_group, offset, length })?;
            }
            (scan.last_group, end) = (group.number, group.end);
        }
        // Each group is durable before the next is written, so a later one proves an acknowledgement that the mark may lack.
        let is_continued = frame::groups(&bytes).any(|group| group.number > scan.last_group + 1 && group.is_intact());
        if end == 0 {
            scan.obsolete.push(path);
        } else {
            scan.files.push(ScannedFile { first_group, path, end, is_torn: bytes[end..].iter().any(|byte| *byte != 0) });
        }
        if is_continued {
            return Ok(scan.damaged());
        }
    }
    Ok(if scan.last_group < acknowledged { scan.damaged() } else { scan })
}

impl Scan {
    fn damaged(self) -> Self {
        let place = self.files.last().map(|file| format!(" after byte {} of {}", file.end, file.path.display())).unwrap_or_default();
        Self { damage: Some(format!("write {} is missing or unreadable{place}", self.last_group + 1)), ..self }
    }
}

/// Leaves exactly the scanned groups on disk, and opens their files. It syncs even if nothing is torn, because a killed process may have
/// written a group without syncing it, and its blocks are about to become visible.
pub fn repair(store: &Path, scan: &Scan) -> Result<Files, Error> {
    let folder = store.join(FOLDER);
    create_folder(&folder)?;
    scan.obsolete.iter().try_for_each(|path| remove(path))?;
    let mut files = Files::default();
    for (index, ScannedFile { first_group, path, end, is_torn }) in scan.files.iter().enumerate() {
        let file = OpenOptions::new().read(true).write(true).open(path).map_err(|error| cannot_write(path, &error))?;
        if index + 1 == scan.files.len() {
            if *is_torn {
                tracing::warn!(file = %path.display(), end, "discarded an incomplete, unacknowledged write at the end of the journal log");
            }
            file.set_len(*end as u64).and_then(|()| file.sync_all()).map_err(|error| cannot_write(path, &error))?;
        }
        files.0.insert(*first_group, Arc::new(OpenFile { path: path.clone(), file }));
    }
    sync_folder(&folder)?;
    Ok(files)
}
