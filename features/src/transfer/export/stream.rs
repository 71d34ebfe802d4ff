//! Writes a zip to a channel as it is produced, so that memory does not depend on the archive's size.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures_util::TryStreamExt;
use parking_lot::Mutex;
use tokio::sync::mpsc;
use zip::write::{SimpleFileOptions, StreamWriter};
use zip::{CompressionMethod, ZipWriter};

use crate::files::ByteStream;

/// A receiver that stalls for this long ends the export.
const STALL_TIMEOUT: Duration = Duration::from_secs(60);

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

    pub async fn add_text(&mut self, name: &str, text: &[u8]) -> anyhow::Result<()> {
        self.zip.start_file(name, SimpleFileOptions::default().compression_method(CompressionMethod::Deflated))?;
        self.zip.write_all(text)?;
        self.buffer.send(&self.sender).await
    }

    pub async fn add_file(&mut self, name: &str, size: u64, mut content: ByteStream) -> anyhow::Result<()> {
        self.zip
            .start_file(name, SimpleFileOptions::default().compression_method(CompressionMethod::Stored).large_file(size >= 1 << 31))?;
        while let Some(chunk) = content.try_next().await? {
            self.zip.write_all(&chunk)?;
            self.buffer.send(&self.sender).await?;
        }
        Ok(())
    }

    pub async fn finish(self) -> anyhow::Result<()> {
        self.zip.finish()?;
        self.buffer.send(&self.sender).await
    }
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
