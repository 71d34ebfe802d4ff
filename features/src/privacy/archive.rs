//! Holds a zip archive of any size until its length is known.
//!
//! The archive goes to an unnamed temporary file, encrypted with a key that exists only in memory, so it leaves nothing on the disk.

use std::fs::File;
use std::io::{self, BufWriter, Seek, Write};
use std::path::{Path, PathBuf};

use anyhow::Context;
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use store::encryption::Keys;
use tokio::io::AsyncReadExt;
use tokio::sync::mpsc;

use crate::files::ByteStream;

const CHUNK_BYTES: usize = 256 * 1024;

/// Returns the length and content of everything that was sent, once the sender is dropped.
pub(crate) async fn spool(directory: PathBuf, chunks: mpsc::Receiver<io::Result<Bytes>>) -> anyhow::Result<(u64, ByteStream)> {
    let Spool { file, keys, length } = tokio::task::spawn_blocking(move || write_all(&directory, chunks)).await??;
    Ok((length, stream::try_unfold((tokio::fs::File::from_std(file), keys, length), read_chunk).boxed()))
}

fn write_all(directory: &Path, mut chunks: mpsc::Receiver<io::Result<Bytes>>) -> anyhow::Result<Spool> {
    let file = tempfile::tempfile_in(directory).with_context(|| format!("cannot create a temporary file in {}", directory.display()))?;
    let mut writer = BufWriter::with_capacity(CHUNK_BYTES, Spool { file, keys: Keys::new(&rand::random()), length: 0 });
    while let Some(chunk) = chunks.blocking_recv() {
        writer.write_all(&chunk?)?;
    }
    let mut spool = writer.into_inner().map_err(|error| error.into_error())?;
    spool.file.rewind()?;
    Ok(spool)
}

/// A file of length-prefixed encrypted chunks.
struct Spool {
    file: File,
    keys: Keys,
    /// Of the plaintext.
    length: u64,
}

impl Write for Spool {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let encrypted = self.keys.encrypt(&[], data);
        self.file.write_all(&(encrypted.len() as u64).to_be_bytes())?;
        self.file.write_all(&encrypted)?;
        self.length += data.len() as u64;
        Ok(data.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// A spool, and the plaintext bytes that remain to be read.
type SpoolReader = (tokio::fs::File, Keys, u64);

async fn read_chunk((mut file, keys, remaining): SpoolReader) -> io::Result<Option<(Bytes, SpoolReader)>> {
    if remaining == 0 {
        return Ok(None);
    }
    let length = file.read_u64().await?;
    let mut encrypted = Vec::new();
    (&mut file).take(length).read_to_end(&mut encrypted).await?;
    let data = keys.decrypt(&[], &encrypted).ok_or_else(|| io::Error::other("the temporary archive is damaged"))?;
    let remaining = remaining - data.len() as u64;
    Ok(Some((data, (file, keys, remaining))))
}
