//! Copies all parts from one storage to another, for store copies and scans.

use std::collections::BTreeSet;
use std::io;
use std::sync::Arc;

use futures_util::{StreamExt, TryStreamExt};
use object_store::{ObjectMeta, ObjectStoreExt};
use uuid::Uuid;

use super::{PartName, Storage, checksum};

const PARALLEL_PARTS: usize = 8;

/// The files to copy; `None` selects all.
type Selection = Option<Arc<BTreeSet<Uuid>>>;

impl Storage {
    /// The files that have at least one part.
    pub async fn files(&self) -> io::Result<BTreeSet<Uuid>> {
        Ok(self.parts().await?.into_iter().map(|name| name.file).collect())
    }

    /// Copies the parts that `target` lacks, so a repeated call resumes. Returns the size of all parts and reports the running total.
    ///
    /// Parts are decrypted with this storage's key and encrypted with the target's. Without keys they are copied as they are. If both
    /// storages are the same location, each plain part is replaced by its encrypted copy.
    pub async fn copy_to(&self, target: &Self, only: Option<BTreeSet<Uuid>>, progress: &mut (dyn FnMut(u64) + Send)) -> io::Result<u64> {
        let source = self.clone();
        let target = target.clone();
        let only = only.map(Arc::new);
        let copies = self.objects.list(None).map(move |object| source.clone().copy_part(target.clone(), only.clone(), object));
        let mut copies = copies.buffer_unordered(PARALLEL_PARTS).boxed();
        let mut total = 0;
        while let Some(bytes) = copies.try_next().await? {
            total += bytes;
            progress(total);
        }
        Ok(total)
    }

    async fn copy_part(self, target: Self, only: Selection, object: object_store::Result<ObjectMeta>) -> io::Result<u64> {
        let object = object?;
        let Some((name, encrypted)) = PartName::parse(&object.location) else { return Ok(0) };
        if only.is_some_and(|files| !files.contains(&name.file)) {
            return Ok(0);
        }
        let cipher = self.cipher(name).filter(|_| encrypted);
        let is_opaque = encrypted && cipher.is_none();
        let path = name.path(is_opaque || target.key.is_some());
        let in_place = self.objects.to_string() == target.objects.to_string();
        if in_place && cipher.is_some() && self.key != target.key {
            return Err(io::Error::other("files cannot be re-encrypted in place; configure a new directory or bucket"));
        }
        if in_place && path != object.location {
            return target.encrypt_part(name).await;
        }
        if !target.has_object(path.as_ref()).await? {
            let stored = match self.objects.get(&object.location).await {
                // The file was deleted after the listing.
                Err(object_store::Error::NotFound { .. }) => return Ok(0),
                result => result?.bytes().await?,
            };
            match cipher {
                Some(cipher) => target.put(name, cipher.open(0, &stored)?).await?,
                None if is_opaque || target.key.is_none() => target.write(&path, stored.into()).await?,
                None => target.put(name, checksum::content(name, &stored)?).await?,
            }
        } else if target.key.is_some() && target.key != self.key {
            target.require_own_key(name).await?;
        }
        Ok(object.size)
    }

    /// Fails unless this storage's key opens every encrypted object. Reports the running total of their sizes.
    pub async fn require_own_objects(&self, progress: &mut (dyn FnMut(u64) + Send)) -> io::Result<()> {
        let storage = self.clone();
        let checks = self.objects.list(None).map(move |object| storage.clone().check_object(object));
        let mut checks = checks.buffer_unordered(PARALLEL_PARTS).boxed();
        let mut total = 0;
        while let Some(bytes) = checks.try_next().await? {
            total += bytes;
            progress(total);
        }
        Ok(())
    }

    async fn check_object(self, object: object_store::Result<ObjectMeta>) -> io::Result<u64> {
        let object = object?;
        let Some((name, true)) = PartName::parse(&object.location) else { return Ok(0) };
        self.require_own_key(name).await?;
        Ok(object.size)
    }

    /// Each new store has its own data key, so it cannot read the parts that a copy into another store has left.
    async fn require_own_key(&self, name: PartName) -> io::Result<()> {
        match self.fetch_part(name, None).await {
            Err(error) if error.kind() == io::ErrorKind::InvalidData => Err(io::Error::other(format!(
                "the object {} is damaged or was encrypted for another store, as by an earlier copy; configure an empty directory or \
                 bucket, or keep that store if it holds the only copy of the files",
                name.object(true)
            ))),
            result => result.map(drop),
        }
    }
}
