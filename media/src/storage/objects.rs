//! Whole objects as they are stored, for backups and checks.

use std::io;

use bytes::Bytes;
use futures_util::TryStreamExt;
use object_store::buffered::BufWriter;
use object_store::path::Path;
use object_store::{GetOptions, ObjectStoreExt};
use tokio::io::{AsyncWriteExt, BufReader};

use super::{PartName, Storage, checksum};

/// S3 allows 10,000 parts in an upload.
const UPLOAD_PARTS_MAX: u64 = 9_000;
const UPLOAD_PART_BYTES_MIN: u64 = 8 << 20;

impl PartName {
    /// The name of the part's object.
    pub fn object(self, encrypted: bool) -> String {
        self.path(encrypted).into()
    }

    /// The inverse of [`Self::object`].
    pub fn of_object(object: &str) -> Option<Self> {
        Self::parse(&Path::from(object)).filter(|(name, encrypted)| name.object(*encrypted) == object).map(|(name, _)| name)
    }
}

impl Storage {
    /// Every stored part.
    pub async fn parts(&self) -> io::Result<Vec<PartName>> {
        let mut listing = self.objects.list(None);
        let mut parts = Vec::new();
        while let Some(object) = listing.try_next().await? {
            parts.extend(PartName::parse(&object.location).map(|(name, _)| name));
        }
        Ok(parts)
    }

    pub async fn has_part(&self, name: PartName) -> io::Result<bool> {
        Ok(self.has_object(&name.object(false)).await? || self.has_object(&name.object(true)).await?)
    }

    /// Returns the name and bytes of a part's object. It checks the content's `length` and checksum, unless that needs a missing key.
    ///
    /// Errors: `NotFound`, and `InvalidData` for a damaged part.
    pub async fn fetch_part(&self, name: PartName, length: Option<u32>) -> io::Result<(String, Bytes)> {
        let (encrypted, stored) = match self.get_part(name).await {
            // The part may have been encrypted in place between the two lookups.
            Err(error) if error.kind() == io::ErrorKind::NotFound && self.key.is_some() => self.get_part(name).await?,
            found => found?,
        };
        let cipher = self.cipher(name);
        let verify = move || {
            let content = if encrypted { cipher.map(|cipher| cipher.open(0, &stored)) } else { Some(checksum::content(name, &stored)) };
            match content.transpose()?.zip(length) {
                Some((content, length)) if content.len() != length as usize => Err(checksum::damaged(name)),
                _ => Ok((name.object(encrypted), stored)),
            }
        };
        tokio::task::spawn_blocking(verify).await?
    }

    /// Returns whether the part's object is encrypted, and its bytes.
    async fn get_part(&self, name: PartName) -> io::Result<(bool, Bytes)> {
        let likely = self.key.is_some();
        match self.get_object(&name.object(likely)).await {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok((!likely, self.get_object(&name.object(!likely)).await?)),
            stored => Ok((likely, stored?)),
        }
    }

    pub async fn has_object(&self, name: &str) -> io::Result<bool> {
        match self.objects.head(&path(name)?).await {
            Ok(_) => Ok(true),
            Err(object_store::Error::NotFound { .. }) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }

    pub async fn get_object(&self, name: &str) -> io::Result<Bytes> {
        Ok(self.objects.get(&path(name)?).await?.bytes().await?)
    }

    pub async fn put_object(&self, name: &str, stored: Bytes) -> io::Result<()> {
        self.write(&path(name)?, stored.into()).await
    }

    /// A bucket copies the object without sending it through this process.
    pub async fn copy_object(&self, from: &str, to: &str) -> io::Result<()> {
        Ok(self.objects.copy(&path(from)?, &path(to)?).await?)
    }

    /// Stores a local file of any size.
    pub async fn upload(&self, file: &std::path::Path, name: &str) -> io::Result<()> {
        let file = tokio::fs::File::open(file).await?;
        let part_bytes = (file.metadata().await?.len() / UPLOAD_PARTS_MAX).max(UPLOAD_PART_BYTES_MIN);
        let mut writer = BufWriter::with_capacity(self.objects.clone(), path(name)?, part_bytes as usize).with_max_concurrency(2);
        if let Err(error) = tokio::io::copy_buf(&mut BufReader::with_capacity(1 << 20, file), &mut writer).await {
            let _ = writer.abort().await;
            return Err(error);
        }
        writer.shutdown().await
    }

    /// Fails with `StorageFull` unless the file's disk would keep `reserve_bytes` free.
    pub async fn download(&self, name: &str, file: &std::path::Path, reserve_bytes: u64) -> io::Result<()> {
        let object = self.objects.get(&path(name)?).await?;
        super::check_space(file.parent().unwrap_or(file), object.meta.size.saturating_add(reserve_bytes))?;
        let meta = object.meta.clone();
        let mut body = object.into_stream();
        let mut file = tokio::fs::File::create(file).await?;
        let mut requested_from = 0;
        let mut written = 0;
        loop {
            match body.try_next().await {
                Ok(Some(bytes)) => {
                    file.write_all(&bytes).await?;
                    written += bytes.len() as u64;
                }
                Ok(None) => return file.flush().await,
                // The library stops resuming a request some minutes after its start, but a download can take hours.
                Err(_) if written > requested_from => {
                    let rest =
                        GetOptions { range: Some((written..meta.size).into()), if_match: meta.e_tag.clone(), ..GetOptions::default() };
                    body = self.objects.get_opts(&meta.location, rest).await?.into_stream();
                    requested_from = written;
                }
                Err(error) => return Err(error.into()),
            }
        }
    }
}

fn path(name: &str) -> io::Result<Path> {
    Path::parse(name).map_err(|error| io::Error::new(io::ErrorKind::InvalidInput, error))
}
