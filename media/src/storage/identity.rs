//! Tells storages apart by a marker object, because a path or an address may lead to any volume.

use std::io;

use aws_lc_rs::digest::{SHA256, digest};
use futures_util::TryStreamExt;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt, PutMode};
use uuid::Uuid;

use super::{Bucket, Storage};

const MARKER: &str = "hubbub-storage";

pub(crate) fn of_bucket(bucket: &Bucket<'_>) -> Uuid {
    digest_id(format!("{}/{}", bucket.endpoint.trim_end_matches('/'), bucket.name).as_bytes())
}

fn digest_id(bytes: &[u8]) -> Uuid {
    Uuid::from_slice(&digest(&SHA256, bytes).as_ref()[..16]).expect("sixteen bytes")
}

impl Storage {
    /// Identifies a bucket that has no marker yet.
    pub fn address(&self) -> Option<Uuid> {
        self.bucket
    }

    /// The identity in the marker.
    pub async fn marker(&self) -> io::Result<Option<Uuid>> {
        match self.objects.get(&Path::from(MARKER)).await {
            Ok(marker) => Ok(Some(digest_id(marker.bytes().await?.trim_ascii()))),
            Err(object_store::Error::NotFound { .. }) => Ok(None),
            Err(error) => Err(error.into()),
        }
    }

    /// Returns the identity, after writing a marker if there is none.
    pub async fn mark(&self) -> io::Result<Uuid> {
        if self.marker().await?.is_none() {
            let path = Path::from(MARKER);
            let marker = format!("{}\n", Uuid::new_v4());
            match self.objects.put_opts(&path, marker.clone().into(), PutMode::Create.into()).await {
                Ok(_) | Err(object_store::Error::AlreadyExists { .. }) => {}
                // Some network file systems and S3 services have no exclusive write.
                Err(_) => drop(self.objects.put_opts(&path, marker.into(), PutMode::Overwrite.into()).await?),
            }
        }
        self.marker().await?.ok_or_else(|| io::Error::other("the storage marker has disappeared"))
    }

    /// Checks that the storage responds and accepts the credentials. Returns the free bytes of a directory's disk.
    pub async fn probe(&self) -> io::Result<Option<u64>> {
        match self.directory.clone() {
            Some(directory) => tokio::task::spawn_blocking(move || super::free_bytes(&directory).map(Some)).await?,
            // Unlike a read, a listing tells a missing bucket from a missing object.
            None => Ok(self.objects.list(Some(&Path::from(MARKER))).try_next().await.map(|_| None)?),
        }
    }
}
