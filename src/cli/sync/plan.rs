//! Decides what to do with each path by comparing both sides with the last sync. Clocks play no part, and an edit beats a deletion.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::ensure;
use schema::FileId;

use super::state::Synced;

const MASS_DELETE_MIN: usize = 10;

/// What to do about synced files that are missing locally.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Missing {
    DeleteUnlessMost,
    Delete,
    Restore,
}

/// In the order of execution. Deletions come first, because they free names.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    Forget,
    DeleteRemote,
    DeleteLocal,
    Download,
    /// Both sides changed, though perhaps to the same content.
    Reconcile,
    Upload,
}

pub fn decide(hash: Option<&String>, synced: Option<&Synced>, remote: Option<FileId>) -> Option<Step> {
    let local_changed = hash != synced.map(|synced| &synced.hash);
    let remote_changed = remote != synced.map(|synced| synced.file);
    Some(match (hash, remote) {
        _ if !local_changed && !remote_changed => return None,
        (None, None) => Step::Forget,
        (None, Some(_)) if remote_changed => Step::Download,
        (None, Some(_)) => Step::DeleteRemote,
        (Some(_), None) if !local_changed => Step::DeleteLocal,
        (Some(_), Some(_)) if !local_changed => Step::Download,
        (Some(_), Some(_)) if remote_changed => Step::Reconcile,
        (Some(_), _) => Step::Upload,
    })
}

/// Fails if the directory looks emptied. Renamed files count as present, and hidden ones do not, since `rm -r *` leaves them.
pub(crate) fn check_deletions(
    steps: &[(Step, String)],
    synced: &BTreeMap<String, Synced>,
    hashes: &BTreeMap<String, String>,
) -> anyhow::Result<()> {
    let paths_of = |wanted: Step| steps.iter().filter(move |(step, _)| *step == wanted).map(|(_, path)| path);
    let renamed: BTreeSet<&String> = paths_of(Step::Upload).map(|path| &hashes[path]).collect();
    let deleted = paths_of(Step::DeleteRemote).filter(|path| !renamed.contains(&synced[*path].hash)).count();
    let is_emptied = deleted > 1 && hashes.keys().all(|path| path.starts_with('.'));
    let is_most = deleted >= MASS_DELETE_MIN && deleted * 2 > synced.len();
    ensure!(
        !is_emptied && !is_most,
        "{deleted} of {} synced files are missing locally, so syncing is paused; \
         run again with --restore-missing to download them, or with --allow-mass-delete to delete them from the room",
        synced.len()
    );
    Ok(())
}
