//! Writes the entries of a backup to a directory, a bucket or a tar stream.

use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use bytes::Bytes;
use features::files::Storage;
use futures_util::future::join_all;
use hubbub_config as config;
use tokio::io::{AsyncBufRead, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use tokio::sync::Mutex;

use super::index::{Checksum, Index};
use super::storage::{DIRECTORY, open_bucket, open_directory};
use super::{Location, MANIFEST, STORE_FILES};

const TAR_BLOCK_BYTES: u64 = 512;
const PARALLEL_COPIES: usize = 32;

pub enum Destination {
    Directory(PathBuf, Storage),
    Bucket(String, Storage),
    Tar(Mutex<UnixStream>),
}

impl Destination {
    /// A directory must hold the store's files already.
    pub async fn open(to: &Location, s3: &config::Backup, reserve_bytes: u64) -> anyhow::Result<Self> {
        Ok(match to {
            Location::Path(path) => Self::Directory(path.clone(), open_directory(path, reserve_bytes)?),
            Location::Bucket { name, prefix } => {
                let bucket = open_bucket(name, s3)?;
                bucket.probe().await.map_err(|error| anyhow::anyhow!("cannot use the bucket {name}: {error}"))?;
                ensure!(!bucket.has_object(&format!("{prefix}{MANIFEST}")).await?, "{to} holds a backup already; use a new prefix");
                Self::Bucket(prefix.clone(), bucket)
            }
            Location::Stream(socket) => Self::Tar(UnixStream::connect(socket).await.context("cannot reach the command's output")?.into()),
        })
    }

    pub async fn put(&self, name: &str, content: Bytes) -> io::Result<()> {
        match self {
            Self::Directory(_, directory) => directory.put_object(name, content).await,
            Self::Bucket(prefix, bucket) => bucket.put_object(&format!("{prefix}{name}"), content).await,
            Self::Tar(stream) => write_entry(stream, name, content.len() as u64, &content[..]).await,
        }
    }

    pub(crate) async fn put_store_files(&self, from: &Path) -> io::Result<()> {
        for name in STORE_FILES {
            match self {
                Self::Directory(..) => {}
                Self::Bucket(prefix, bucket) => bucket.upload(&from.join(name), &format!("{prefix}{name}")).await?,
                Self::Tar(stream) => {
                    let file = tokio::fs::File::open(from.join(name)).await?;
                    write_entry(stream, name, file.metadata().await?.len(), BufReader::with_capacity(1 << 20, file)).await?;
                }
            }
        }
        Ok(())
    }

    /// Takes file objects over from the previous backup, and returns those for which that worked.
    pub(crate) async fn reuse(&self, previous: &Location, objects: Vec<(String, Checksum)>) -> io::Result<Vec<(String, Checksum)>> {
        let mut reused = Vec::new();
        match (self, previous) {
            (Self::Directory(to, _), Location::Path(from)) => {
                let from = from.join(DIRECTORY);
                let to = to.join(DIRECTORY);
                reused = tokio::task::spawn_blocking(move || link_all(&from, &to, objects)).await??;
            }
            (Self::Bucket(to, bucket), Location::Bucket { prefix: from, .. }) => {
                let copy = |(name, checksum): (String, Checksum)| async move {
                    bucket.copy_object(&format!("{from}{DIRECTORY}/{name}"), &format!("{to}{DIRECTORY}/{name}")).await?;
                    io::Result::Ok((name, checksum))
                };
                for batch in objects.chunks(PARALLEL_COPIES) {
                    let copies = join_all(batch.iter().cloned().map(copy)).await;
                    // During an outage, each further batch would be retried for minutes.
                    if copies.iter().all(|copy| copy.as_ref().is_err_and(|error| error.kind() != io::ErrorKind::NotFound)) {
                        break;
                    }
                    reused.extend(copies.into_iter().flatten());
                }
            }
            _ => {}
        }
        Ok(reused)
    }

    pub async fn finish(self, manifest: String) -> io::Result<()> {
        self.put(MANIFEST, manifest.into()).await?;
        let Self::Tar(stream) = self else { return Ok(()) };
        stream.into_inner().write_all(&[0; 2 * TAR_BLOCK_BYTES as usize]).await
    }
}

/// The index of the backup that `to` may reuse files from. It is empty for a backup of an earlier release.
pub(crate) async fn previous_index(to: &Location, previous: &Location, s3: &config::Backup) -> anyhow::Result<Index> {
    let index = match (to, previous) {
        (Location::Path(_), Location::Path(path)) if path.is_dir() => Index::read(&open_directory(path, 0)?, "").await,
        (Location::Bucket { name: own, .. }, Location::Bucket { name, prefix }) if own == name => {
            Index::read(&open_bucket(name, s3)?, prefix).await
        }
        (Location::Path(_), Location::Path(_)) => bail!("the previous backup {previous} is not a directory"),
        _ => bail!("--incremental needs both backups to be directories, or both to be in one bucket"),
    };
    Ok(index.with_context(|| format!("cannot use {previous} as the previous backup"))?.unwrap_or_default())
}

/// Hard links keep each backup complete by itself.
fn link_all(from: &Path, to: &Path, mut objects: Vec<(String, Checksum)>) -> io::Result<Vec<(String, Checksum)>> {
    let mut directories = BTreeSet::new();
    objects.retain(|(name, checksum)| {
        let source = from.join(name);
        let link = to.join(name);
        let directory = link.parent().unwrap_or(to);
        let is_whole = std::fs::metadata(&source).is_ok_and(|found| found.len() == checksum.bytes);
        let is_linked = is_whole && std::fs::create_dir_all(directory).and_then(|()| std::fs::hard_link(&source, &link)).is_ok();
        if is_linked {
            directories.extend([directory.to_owned(), to.to_owned()]);
        }
        is_linked
    });
    directories.iter().try_for_each(|directory| File::open(directory)?.sync_all())?;
    Ok(objects)
}

async fn write_entry(stream: &Mutex<UnixStream>, name: &str, size: u64, mut content: impl AsyncBufRead + Unpin) -> io::Result<()> {
    let mut header = tar::Header::new_gnu();
    header.set_path(name)?;
    header.set_entry_type(tar::EntryType::Regular);
    header.set_size(size);
    header.set_mode(0o600);
    header.set_uid(0);
    header.set_gid(0);
    header.set_mtime(actors::now_ms() / 1000);
    header.set_cksum();
    let mut stream = stream.lock().await;
    stream.write_all(header.as_bytes()).await?;
    tokio::io::copy_buf(&mut content, &mut *stream).await?;
    stream.write_all(&vec![0; (size.next_multiple_of(TAR_BLOCK_BYTES) - size) as usize]).await
}
