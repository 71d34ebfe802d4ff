//! Pure. Changes the version lists of one shard.

use schema::error::RequestError;
use schema::record::{FolderShard, StoredFileVersion};
use schema::wire::to_msgpack;
use schema::{ErrorCode, FileId};

const VERSIONS_MAX: usize = 100;
/// Deletions are always accepted and can double this, which still fits in a row.
pub(crate) const SHARD_BYTES_MAX: usize = 384 << 10;

/// Returns the path's latest version, which is an existing one if the path already has the wanted content.
pub fn append(
    shard: &mut FolderShard,
    path: &str,
    version: &StoredFileVersion,
    replaces: Option<FileId>,
) -> Result<StoredFileVersion, RequestError> {
    let latest = shard.paths.get(path).and_then(|versions| versions.last());
    let current = latest.and_then(|latest| latest.file);
    if current == version.file {
        return Ok(latest.ok_or(ErrorCode::NotFound)?.clone());
    }
    if current != replaces {
        return Err(RequestError::new(ErrorCode::NameTaken, "the path's current file is not `replaces`; read its versions again"));
    }
    if version.file.is_some() && to_msgpack(&*shard).len() > SHARD_BYTES_MAX {
        return Err(RequestError::new(
            ErrorCode::TooLong,
            "the room's folder is full; permanently remove deleted files or earlier versions",
        ));
    }
    let added = StoredFileVersion { number: latest.map_or(1, |latest| latest.number + 1), ..version.clone() };
    let versions = shard.paths.entry(path.to_owned()).or_default();
    versions.push(added.clone());
    if versions.len() > VERSIONS_MAX {
        let oldest = versions[0].id;
        remove(shard, |version| version.id == oldest);
    }
    Ok(added)
}

/// Removes the matching versions, and every path that is left without a file.
pub fn remove(shard: &mut FolderShard, matches: impl Fn(&StoredFileVersion) -> bool) {
    for versions in shard.paths.values_mut() {
        let removed = versions.extract_if(.., |version| matches(version));
        shard.dropped.extend(removed.filter_map(|version| Some((version.file?, version.id))));
    }
    shard.paths.retain(|_, versions| versions.iter().any(|version| version.file.is_some()));
}
