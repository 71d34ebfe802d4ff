//! The one zip writer. It sends the archive to a channel as it is produced, so that memory does not depend on its size.

use std::collections::BTreeSet;
use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::{Stream, TryStreamExt};
use parking_lot::Mutex;
use schema::RoomId;
use tokio::sync::mpsc;
use zip::write::{SimpleFileOptions, StreamWriter};
use zip::{CompressionMethod, DateTime, ZipWriter};

/// A receiver that stalls for this long ends the export.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

/// Entries that may come near 4 GiB use ZIP64, which some tools cannot read.
const ZIP64_FROM: u64 = 1 << 31;

pub type Sender = mpsc::Sender<io::Result<Bytes>>;

pub struct ZipStream {
    zip: ZipWriter<StreamWriter<Buffer>>,
    buffer: Buffer,
    sender: Sender,
}

impl ZipStream {
    pub fn new(sender: Sender) -> Self {
        let buffer = Buffer::default();
        Self { zip: ZipWriter::new_stream(buffer.clone()), buffer, sender }
    }

    /// Starts a compressed entry of at most `size_bound` bytes.
    pub fn start(&mut self, name: &str, size_bound: u64) -> anyhow::Result<()> {
        Ok(self.zip.start_file(name, options(CompressionMethod::Deflated, size_bound))?)
    }

    /// Appends to the entry that was started last.
    pub async fn write(&mut self, data: &[u8]) -> anyhow::Result<()> {
        self.zip.write_all(data)?;
        self.buffer.send(&self.sender).await
    }

    pub async fn add_text(&mut self, name: &str, text: &[u8]) -> anyhow::Result<()> {
        self.start(name, text.len() as u64)?;
        self.write(text).await
    }

    /// Adds `INCOMPLETE.txt`, unless `rooms` is empty.
    pub(crate) async fn list_damaged_rooms(&mut self, rooms: &BTreeSet<RoomId>) -> anyhow::Result<()> {
        if rooms.is_empty() {
            return Ok(());
        }
        let ids: Vec<String> = rooms.iter().map(RoomId::to_string).collect();
        let text = format!("These rooms are damaged and may lack messages. Export again after they are repaired.\n{}\n", ids.join("\n"));
        self.add_text("INCOMPLETE.txt", text.as_bytes()).await
    }

    /// Stores the content uncompressed: most uploads are compressed already.
    pub(crate) async fn add_file(
        &mut self,
        name: &str,
        size: u64,
        mut content: impl Stream<Item = io::Result<Bytes>> + Unpin,
    ) -> anyhow::Result<()> {
        self.zip.start_file(name, options(CompressionMethod::Stored, size))?;
        while let Some(chunk) = content.try_next().await? {
            self.write(&chunk).await?;
        }
        Ok(())
    }

    pub async fn finish(self) -> anyhow::Result<()> {
        self.zip.finish()?;
        self.buffer.send(&self.sender).await
    }
}

fn options(method: CompressionMethod, size_bound: u64) -> SimpleFileOptions {
    let now = jiff::Timestamp::now().to_zoned_datetime(jiff::tz::TimeZone::UTC);
    let modified =
        DateTime::from_date_and_time(now.year() as u16, now.month() as u8, now.day() as u8, now.hour() as u8, now.minute() as u8, 0);
    let options = SimpleFileOptions::default().compression_method(method).last_modified_time(modified.unwrap_or_default());
    options.large_file(size_bound >= ZIP64_FROM)
}

#[derive(Clone, Default)]
struct Buffer(Arc<Mutex<Vec<u8>>>);

impl Buffer {
    async fn send(&self, sender: &Sender) -> anyhow::Result<()> {
        let bytes = std::mem::take(&mut *self.0.lock());
        sender.send_timeout(Ok(bytes.into()), STALL_TIMEOUT).await.map_err(|_| anyhow::anyhow!("the download stopped"))
    }
}

impl Write for Buffer {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.lock().write(bytes)
    }
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
