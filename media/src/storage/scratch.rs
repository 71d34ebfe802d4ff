//! Checks a storage with an object that is no part of any file.

use std::io;

use bytes::Bytes;
use object_store::ObjectStoreExt;
use object_store::path::Path;
use uuid::Uuid;

use super::Storage;

impl Storage {
    /// Writes a scratch object of `bytes`, whose name starts with `prefix`, and returns that name.
    pub async fn put_scratch(&self, prefix: &str, bytes: usize) -> io::Result<String> {
        let name = format!("{prefix}hubbub-check-{}", Uuid::new_v4());
        self.put_object(&name, Bytes::from(vec![0; bytes])).await?;
        Ok(name)
    }

    pub async fn delete_scratch(&self, name: &str) -> io::Result<()> {
        Ok(self.objects.delete(&Path::parse(name).map_err(io::Error::other)?).await?)
    }
}
