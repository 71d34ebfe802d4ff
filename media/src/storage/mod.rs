//! Object storage for file content, in a directory or an S3 bucket.
//!
//! Content is a sequence of immutable parts named `<file id>/<part id>`. Any node can append a part, and nothing is copied when an
//! upload ends. The caller records which parts make up a file.

mod bucket;
mod bulk;
mod checksum;
mod cipher;
mod claims;
mod connector;
mod content_md5;
mod identity;
mod objects;
mod plaintext;
mod read;
mod scratch;
mod transfer;

#[cfg(test)]
mod tests;

use std::fs::DirBuilder;
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::stream::BoxStream;
use futures_util::{StreamExt, TryStreamExt};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt, PutPayload};
use uuid::Uuid;

use cipher::Cipher;
pub use claims::Claim;

pub type ByteStream = BoxStream<'static, io::Result<Bytes>>;

const ENCRYPTED_SUFFIX: &str = ".enc";

/// An S3 bucket. Without an access key, credentials come from the standard AWS environment.
pub struct Bucket<'a> {
    pub name: &'a str,
    pub endpoint: &'a str,
    pub region: &'a str,
    pub access_key: &'a str,
    pub secret: &'a str,
}

/// The name of a part. A name must never be reused for different content, because it selects the encryption key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PartName {
    pub file: Uuid,
    pub part: u64,
}

impl PartName {
    fn path(self, encrypted: bool) -> Path {
        Path::from(format!("{}/{:016x}{}", self.file, self.part, if encrypted { ENCRYPTED_SUFFIX } else { "" }))
    }

    /// The name and whether the part is encrypted. `None` for an object that is not a part.
    fn parse(path: &Path) -> Option<(Self, bool)> {
        let text: &str = path.as_ref();
        let (file, part) = text.trim_end_matches(ENCRYPTED_SUFFIX).split_once('/')?;
        let name = Self { file: Uuid::try_parse(file).ok()?, part: u64::from_str_radix(part, 16).ok()? };
        Some((name, text.ends_with(ENCRYPTED_SUFFIX)))
    }
}

#[derive(Clone)]
pub struct Storage {
    objects: Arc<dyn ObjectStore>,
    directory: Option<PathBuf>,
    /// A digest of a bucket's address.
    bucket: Option<Uuid>,
    reserve_bytes: u64,
    key: Option<[u8; 32]>,
}

impl Storage {
    /// Creates the directory if needed. Writes fail with `StorageFull` before the disk has less than `reserve_bytes` free.
    pub fn local(directory: &std::path::Path, reserve_bytes: u64) -> io::Result<Self> {
        DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
        let objects = LocalFileSystem::new_with_prefix(directory)?.with_fsync(true);
        Ok(Self { objects: Arc::new(objects), directory: Some(directory.canonicalize()?), bucket: None, reserve_bytes, key: None })
    }

    /// With a key, new parts are encrypted. Existing plain parts stay readable.
    pub fn with_key(self, key: Option<[u8; 32]>) -> Self {
        Self { key, ..self }
    }

    /// Fails with `StorageFull` if `bytes` more would not fit.
    pub fn check_space(&self, bytes: u64) -> io::Result<()> {
        self.directory.as_ref().map_or(Ok(()), |directory| check_space(directory, bytes.saturating_add(self.reserve_bytes)))
    }

    /// The part is durable on success.
    pub async fn put(&self, name: PartName, content: Bytes) -> io::Result<()> {
        let cipher = self.cipher(name);
        let encode = move || match cipher {
            Some(cipher) => cipher.seal(&content).into(),
            None => PutPayload::from_iter([content.clone(), checksum::trailer(name, crc32fast::hash(&content)).into()]),
        };
        self.write(&name.path(self.key.is_some()), tokio::task::spawn_blocking(encode).await?).await
    }

    pub async fn delete_part(&self, name: PartName) -> io::Result<()> {
        if self.key.is_some() {
            ignore_missing(self.objects.delete(&name.path(true)).await.map_err(io::Error::from))?;
        }
        ignore_missing(self.objects.delete(&name.path(false)).await.map_err(io::Error::from))
    }

    /// Deletes all parts of a file.
    pub async fn delete_file(&self, file: Uuid) -> io::Result<()> {
        match &self.directory {
            // A listing would omit the temporary files of interrupted writes.
            Some(directory) => ignore_missing(tokio::fs::remove_dir_all(directory.join(file.to_string())).await),
            None => self.prune(file, &[], i64::MAX).await,
        }
    }

    /// Deletes the file's parts that are not in `keep` and were written before the given Unix time in milliseconds.
    pub async fn prune(&self, file: Uuid, keep: &[u64], before_ms: i64) -> io::Result<()> {
        let mut listing = self.objects.list(Some(&Path::from(file.to_string())));
        let mut unused = Vec::new();
        while let Some(object) = listing.try_next().await? {
            let is_unused = PartName::parse(&object.location).is_some_and(|(name, _)| !keep.contains(&name.part));
            if is_unused && object.last_modified.timestamp_millis() < before_ms {
                unused.push(Ok(object.location));
            }
        }
        let mut deletions = self.objects.delete_stream(futures_util::stream::iter(unused).boxed());
        while let Some(deleted) = deletions.next().await {
            ignore_missing(deleted.map(drop).map_err(io::Error::from))?;
        }
        Ok(())
    }

    async fn write(&self, path: &Path, stored: PutPayload) -> io::Result<()> {
        self.check_space(stored.content_length() as u64)?;
        self.objects.put(path, stored).await?;
        Ok(())
    }

    fn cipher(&self, name: PartName) -> Option<Cipher> {
        self.key.as_ref().map(|key| Cipher::new(key, name))
    }
}

/// Fails with `StorageFull` unless the directory's disk has `bytes` free.
pub fn check_space(directory: &std::path::Path, bytes: u64) -> io::Result<()> {
    if free_bytes(directory)? < bytes {
        return Err(io::Error::new(io::ErrorKind::StorageFull, format!("the disk holding {} is nearly full", directory.display())));
    }
    Ok(())
}

fn free_bytes(directory: &std::path::Path) -> io::Result<u64> {
    let disk = rustix::fs::statvfs(directory)?;
    Ok(disk.f_bavail.saturating_mul(disk.f_frsize))
}

fn ignore_missing(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if error.kind() == io::ErrorKind::NotFound { Ok(()) } else { Err(error) })
}
