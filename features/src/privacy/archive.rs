//! Builds a zip archive of any size on a blocking thread.
//!
//! The archive goes to an unnamed temporary file, encrypted with a key that exists only in memory, so it leaves nothing on the disk.

use std::fs::File;
use std::io::{self, BufWriter, Seek, Write};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use bytes::Bytes;
use futures_util::{StreamExt, stream};
use store::encryption::Keys;
use tokio::io::AsyncReadExt;
use tokio::sync::mpsc;
use tokio::task::JoinHandle;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, DateTime, ZipWriter};

use crate::files::ByteStream;

const CHUNK_BYTES: usize = 256 * 1024;
/// Entries that may come near 4 GiB use ZIP64, which some tools cannot read.
const ZIP64_FROM: u64 = 1 << 31;

enum Part {
    Entry { name: String, size_bound: u64 },
    Data(Bytes),
}

pub struct Archive {
    parts: mpsc::Sender<Part>,
    writer: JoinHandle<anyhow::Result<Spool>>,
}

impl Archive {
    pub fn new(directory: PathBuf) -> Self {
        let (parts, received) = mpsc::channel(4);
        Self { parts, writer: tokio::task::spawn_blocking(move || write_zip(&directory, received)) }
    }

    pub async fn start(&mut self, name: &str, size_bound: u64) -> anyhow::Result<()> {
        self.send(Part::Entry { name: name.to_owned(), size_bound }).await
    }

    /// Appends to the entry that was started last.
    pub async fn write(&mut self, data: Bytes) -> anyhow::Result<()> {
        self.send(Part::Data(data)).await
    }

    pub async fn add_json(&mut self, name: &str, value: &serde_json::Value) -> anyhow::Result<()> {
        let text = format!("{value:#}\n");
        self.start(name, text.len() as u64).await?;
        self.write(text.into()).await
    }

    /// The archive's length and content.
    pub async fn finish(self) -> anyhow::Result<(u64, ByteStream)> {
        drop(self.parts);
        let Spool { file, keys, length } = self.writer.await??;
        Ok((length, stream::try_unfold((tokio::fs::File::from_std(file), keys, length), read_chunk).boxed()))
    }

    async fn send(&mut self, part: Part) -> anyhow::Result<()> {
        if self.parts.send(part).await.is_err() {
            (&mut self.writer).await??;
            bail!("the archive writer stopped");
        }
        Ok(())
    }
}

fn write_zip(directory: &Path, mut parts: mpsc::Receiver<Part>) -> anyhow::Result<Spool> {
    let file = tempfile::tempfile_in(directory).with_context(|| format!("cannot create a temporary file in {}", directory.display()))?;
    let spool = Spool { file, keys: Keys::new(&rand::random()), length: 0 };
    let mut zip = ZipWriter::new_stream(BufWriter::with_capacity(CHUNK_BYTES, spool));
    let now = jiff::Timestamp::now().to_zoned(jiff::tz::TimeZone::UTC);
    let modified =
        DateTime::from_date_and_time(now.year() as u16, now.month() as u8, now.day() as u8, now.hour() as u8, now.minute() as u8, 0);
    let options = SimpleFileOptions::default()
        .compression_method(CompressionMethod::Deflated)
        .compression_level(Some(1))
        .last_modified_time(modified.unwrap_or_default());
    while let Some(part) = parts.blocking_recv() {
        match part {
            Part::Entry { name, size_bound } => zip.start_file(name, options.large_file(size_bound >= ZIP64_FROM))?,
            Part::Data(data) => zip.write_all(&data)?,
        }
    }
    let mut spool = zip.finish()?.into_inner().into_inner().map_err(|error| error.into_error())?;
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
    let (length, mut encrypted) = (file.read_u64().await?, Vec::new());
    (&mut file).take(length).read_to_end(&mut encrypted).await?;
    let data = keys.decrypt(&[], &encrypted).ok_or_else(|| io::Error::other("the temporary archive is damaged"))?;
    let remaining = remaining - data.len() as u64;
    Ok(Some((data, (file, keys, remaining))))
}
