//! Finds the unencrypted parts in a storage, and encrypts them in place.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::DirEntry;
use std::io;
use std::path::{Path, PathBuf};

use bytes::Bytes;
use futures_util::TryStreamExt;
use object_store::ObjectStoreExt;
use uuid::Uuid;

use super::checksum::{self, TRAILER_BYTES};
use super::{PartName, Storage, ignore_missing};

impl Storage {
    /// The parts of each file that have an unencrypted object, or the temporary file of an interrupted write of one.
    pub async fn plain_files(&self) -> io::Result<BTreeMap<Uuid, BTreeSet<u64>>> {
        let mut parts = Vec::new();
        let mut listing = self.objects.list(None);
        while let Some(object) = listing.try_next().await? {
            parts.extend(PartName::parse(&object.location).map(|(name, _)| name).filter(|name| name.path(false) == object.location));
        }
        if let Some(directory) = self.directory.clone() {
            parts.extend(tokio::task::spawn_blocking(move || interrupted_parts(&directory)).await??);
        }
        let mut files: BTreeMap<Uuid, BTreeSet<u64>> = BTreeMap::new();
        for name in parts {
            files.entry(name.file).or_default().insert(name.part);
        }
        Ok(files)
    }

    /// Replaces a part's unencrypted object, and returns its size. The part stays readable with this storage's key throughout.
    ///
    /// Errors: `InvalidData` if the part is damaged, or has an encrypted object that cannot replace the unencrypted one. Both stay then.
    pub async fn encrypt_part(&self, name: PartName) -> io::Result<u64> {
        let cipher = self.cipher(name).ok_or_else(|| io::Error::other("the storage has no encryption key"))?;
        if let Some(directory) = self.directory.clone() {
            tokio::task::spawn_blocking(move || remove_interrupted_writes(&directory, name)).await??;
        }
        let Some(stored) = self.find_object(&name.object(false)).await? else { return Ok(0) };
        let content = checksum::content(name, &stored);
        match self.find_object(&name.object(true)).await? {
            None => self.put(name, content?).await?,
            Some(sealed) => {
                // An object that is cut off between two chunks still decrypts.
                let length = content.map_or_else(|_| stored.len() - TRAILER_BYTES, |content| content.len());
                let opened = tokio::task::spawn_blocking(move || cipher.open(0, &sealed)).await?;
                if !opened.is_ok_and(|kept| kept.len() >= length) {
                    let message = format!("the object {} is damaged or was encrypted for another store", name.object(true));
                    return Err(io::Error::new(io::ErrorKind::InvalidData, message));
                }
            }
        }
        ignore_missing(self.objects.delete(&name.path(false)).await.map_err(io::Error::from))?;
        Ok(stored.len() as u64)
    }

    async fn find_object(&self, name: &str) -> io::Result<Option<Bytes>> {
        match self.get_object(name).await {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            stored => stored.map(Some),
        }
    }
}

fn interrupted_parts(directory: &Path) -> io::Result<Vec<PartName>> {
    let mut parts = Vec::new();
    for entry in entries(directory)? {
        if let Some(file) = entry.file_name().to_str().and_then(|name| Uuid::try_parse(name).ok()) {
            parts.extend(interrupted_writes(directory, file)?.into_iter().map(|(name, _)| name));
        }
    }
    Ok(parts)
}

fn remove_interrupted_writes(directory: &Path, name: PartName) -> io::Result<()> {
    let writes = interrupted_writes(directory, name.file)?;
    writes.into_iter().filter(|(part, _)| *part == name).try_for_each(|(_, path)| ignore_missing(std::fs::remove_file(path)))
}

/// The library writes an object to `<object>#<number>` first, and omits such files from its listings.
fn interrupted_writes(directory: &Path, file: Uuid) -> io::Result<Vec<(PartName, PathBuf)>> {
    let parse = |entry: &DirEntry| {
        let name = entry.file_name().into_string().ok()?;
        let (part, _) = name.split_once('#')?;
        Some((PartName { file, part: u64::from_str_radix(part, 16).ok()? }, entry.path()))
    };
    Ok(entries(&directory.join(file.to_string()))?.iter().filter_map(parse).collect())
}

fn entries(directory: &Path) -> io::Result<Vec<DirEntry>> {
    match std::fs::read_dir(directory) {
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => Ok(Vec::new()),
        entries => entries?.collect(),
    }
}
