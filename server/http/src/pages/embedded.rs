//! The client files that `build.rs` embeds, as a read-only file system for `ServeDir`.
//!
//! A file that has a gzip copy is embedded only in compressed form. Browsers never ask for the original.

use std::collections::BTreeMap;
use std::future::{Ready, ready};
use std::io::{self, Cursor, Read, SeekFrom};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use flate2::read::GzDecoder;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncSeek, ReadBuf};
use tower_http::services::fs::{Backend, File, Metadata};

/// Empty in development builds.
pub static CLIENT: Embedded = Embedded(include!(concat!(env!("OUT_DIR"), "/web_assets.rs")));

#[derive(Clone, Copy)]
pub struct Embedded(pub &'static [Asset]);

#[derive(Clone, Copy)]
pub struct Asset {
    pub path: &'static str,
    pub bytes: &'static [u8],
    /// Seconds since the Unix epoch. `ServeDir` derives the ETag from it.
    pub modified_s: u64,
}

#[derive(Clone, Copy)]
pub struct AssetMetadata {
    len: u64,
    modified_s: u64,
}

pub struct OpenAsset {
    metadata: AssetMetadata,
    cursor: Cursor<&'static [u8]>,
}

impl Embedded {
    /// Returns a file, from its gzip copy if necessary.
    pub fn find(&self, path: &Path) -> io::Result<Asset> {
        self.stored(path).or_else(|_| {
            let copy = self.stored(&path.with_added_extension("gz"))?;
            Ok(Asset { bytes: decompress_once(copy.bytes)?, ..copy })
        })
    }

    fn stored(&self, path: &Path) -> io::Result<Asset> {
        let path = path.strip_prefix(".").unwrap_or(path);
        self.0.iter().find(|asset| Path::new(asset.path) == path).copied().ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    /// Decompresses nothing, because `ServeDir` also asks for the original's metadata before it serves a copy.
    fn describe(&self, path: &Path) -> io::Result<AssetMetadata> {
        self.stored(path).map(Asset::metadata).or_else(|_| {
            let copy = self.stored(&path.with_added_extension("gz"))?;
            // A gzip file ends with the length of its content (RFC 1952, 2.3.1).
            let len = u32::from_le_bytes(*copy.bytes.last_chunk().ok_or(io::ErrorKind::InvalidData)?);
            Ok(AssetMetadata { len: len.into(), ..copy.metadata() })
        })
    }
}

impl Asset {
    fn metadata(self) -> AssetMetadata {
        AssetMetadata { len: self.bytes.len() as u64, modified_s: self.modified_s }
    }
}

/// The result stays in memory, so that repeated requests cost no CPU time.
fn decompress_once(gzip: &'static [u8]) -> io::Result<&'static [u8]> {
    static BY_ADDRESS: Mutex<BTreeMap<usize, &'static [u8]>> = Mutex::new(BTreeMap::new());
    let mut cache = BY_ADDRESS.lock();
    if let Some(content) = cache.get(&gzip.as_ptr().addr()) {
        return Ok(content);
    }
    let mut content = Vec::new();
    GzDecoder::new(gzip).read_to_end(&mut content)?;
    Ok(cache.entry(gzip.as_ptr().addr()).or_insert(Box::leak(content.into_boxed_slice())))
}

impl Backend for Embedded {
    type File = OpenAsset;
    type Metadata = AssetMetadata;
    type OpenFuture = Ready<io::Result<OpenAsset>>;
    type MetadataFuture = Ready<io::Result<AssetMetadata>>;

    fn open(&self, path: PathBuf) -> Self::OpenFuture {
        ready(self.find(&path).map(|asset| OpenAsset { metadata: asset.metadata(), cursor: Cursor::new(asset.bytes) }))
    }
    fn metadata(&self, path: PathBuf) -> Self::MetadataFuture {
        ready(self.describe(&path))
    }
}

impl Metadata for AssetMetadata {
    fn is_dir(&self) -> bool {
        false
    }
    fn modified(&self) -> io::Result<SystemTime> {
        Ok(UNIX_EPOCH + Duration::from_secs(self.modified_s))
    }
    fn len(&self) -> u64 {
        self.len
    }
}

impl File for OpenAsset {
    type Metadata = AssetMetadata;
    type MetadataFuture<'a> = Ready<io::Result<AssetMetadata>>;

    fn metadata(&self) -> Self::MetadataFuture<'_> {
        ready(Ok(self.metadata))
    }
}

impl AsyncRead for OpenAsset {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.cursor).poll_read(context, buffer)
    }
}

impl AsyncSeek for OpenAsset {
    fn start_seek(mut self: Pin<&mut Self>, position: SeekFrom) -> io::Result<()> {
        Pin::new(&mut self.cursor).start_seek(position)
    }
    fn poll_complete(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<u64>> {
        Pin::new(&mut self.cursor).poll_complete(context)
    }
}
