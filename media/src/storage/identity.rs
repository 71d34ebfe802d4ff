//! Tells storages apart. A path may lead to any volume, so a directory holds a marker file. A bucket is identified by its address.

use std::io;

use aws_lc_rs::digest::{SHA256, digest};
use futures_util::TryStreamExt;
use object_store::path::Path;
use object_store::{ObjectStore, PutMode};
use uuid::Uuid;

use super::{Bucket, Storage};

const MARKER: &str = "hubbub-storage";

pub fn of_bucket(bucket: &Bucket<'_>) -> Uuid {
    digest_id(format!("{}/{}", bucket.endpoint.trim_end_matches('/'), bucket.name).as_bytes())
}

fn digest_id(bytes: &[u8]) -> Uuid {
    Uuid::from_slice(&digest(&SHA256, bytes).as_ref()[..16]).expect("sixteen bytes")
}

impl Storage {
    /// `None` for a directory without a marker.
    pub async fn identity(&self) -> io::Result<Option<Uuid>> {
        let Some(directory) = &self.directory else { return Ok(self.bucket) };
        match tokio::fs::read(directory.join(MARKER)).await {
            Ok(marker) => Ok(Some(digest_id(marker.trim_ascii()))),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            Err(error) => Err(error),
        }
    }

    /// Returns the identity, after writing a marker if there is none.
    pub async fn mark(&self) -> io::Result<Uuid> {
        if self.identity().await?.is_none() {
            let (path, marker) = (Path::from(MARKER), format!("{}\n", Uuid::new_v4()));
            match self.objects.put_opts(&path, marker.clone().into(), PutMode::Create.into()).await {
                Ok(_) | Err(object_store::Error::AlreadyExists { .. }) => {}
                // An exclusive write needs hard links, which some network file systems lack.
                Err(_) => drop(self.objects.put_opts(&path, marker.into(), PutMode::Overwrite.into()).await?),
            }
        }
        self.identity().await?.ok_or_else(|| io::Error::other("the storage marker has disappeared"))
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
