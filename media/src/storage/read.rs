//! Streams a byte range of a file, holding one block in memory at a time.

use std::fs::File;
use std::io::{self, Seek, SeekFrom};
use std::ops::Range;
use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use crc32fast::Hasher;
use futures_util::stream::{self, BoxStream};
use futures_util::{StreamExt, TryStreamExt};
use object_store::path::Path;
use object_store::{GetOptions, GetResultPayload};
use uuid::Uuid;

use super::checksum::{TRAILER_BYTES, damaged, trailer};
use super::cipher::{CHUNK_BYTES, Cipher, SEALED_CHUNK_BYTES};
use super::{ByteStream, PartName, Storage};

const BLOCK_CHUNKS: usize = 8;

impl Storage {
    /// `parts` lists the id and plain length of each part, in order. If a damaged part is encrypted or lies wholly in the range, the
    /// stream fails before that part ends.
    pub fn read(&self, file: Uuid, parts: &[(u64, u32)], range: Range<u64>) -> ByteStream {
        let mut start = 0;
        let mut wanted = Vec::new();
        for &(part, length) in parts {
            let end = start + u64::from(length);
            let from = range.start.max(start);
            let to = range.end.min(end);
            if from < to {
                wanted.push((PartName { file, part }, from - start..to - start, to - from == u64::from(length)));
            }
            start = end;
        }
        let storage = self.clone();
        stream::iter(wanted).then(move |(name, range, is_whole)| storage.clone().read_part(name, range, is_whole)).try_flatten().boxed()
    }

    async fn read_part(self, name: PartName, range: Range<u64>, is_whole: bool) -> io::Result<ByteStream> {
        let reader = match self.open_part(name, range.clone(), is_whole).await {
            // The part may have been encrypted in place between the two lookups.
            Err(error) if error.kind() == io::ErrorKind::NotFound && self.key.is_some() => self.open_part(name, range, is_whole).await?,
            reader => reader?,
        };
        Ok(stream::try_unfold(reader, PartReader::advance).boxed())
    }

    async fn open_part(&self, name: PartName, range: Range<u64>, is_whole: bool) -> io::Result<PartReader> {
        let remaining = (range.end - range.start) as usize;
        if let Some(cipher) = self.cipher(name) {
            let plain = CHUNK_BYTES as u64;
            let sealed = SEALED_CHUNK_BYTES as u64;
            let chunk = range.start / plain;
            let skip = (range.start % plain) as usize;
            match self.open_object(&name.path(true), chunk * sealed..range.end.div_ceil(plain) * sealed).await {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                source => return Ok(PartReader { source: source?, cipher: Some(cipher), checksum: None, chunk, skip, remaining }),
            }
        }
        let end = range.end + if is_whole { TRAILER_BYTES as u64 } else { 0 };
        let source = self.open_object(&name.path(false), range.start..end).await?;
        let checksum = is_whole.then(|| (name, Hasher::new()));
        Ok(PartReader { source, cipher: None, checksum, chunk: 0, skip: 0, remaining })
    }

    async fn open_object(&self, path: &Path, range: Range<u64>) -> io::Result<Source> {
        let result = self.objects.get_opts(path, GetOptions { range: Some(range.into()), ..GetOptions::default() }).await?;
        Ok(match result.payload {
            // The library's own stream reads a file in 8 KiB steps, each on a blocking thread.
            GetResultPayload::File(mut file, _) => {
                file.seek(SeekFrom::Start(result.range.start))?;
                Source::Local(Arc::new(file))
            }
            GetResultPayload::Stream(body) => Source::Remote(body.fuse().boxed(), BytesMut::new()),
        })
    }
}

struct PartReader {
    source: Source,
    cipher: Option<Cipher>,
    /// Set if the whole of an unencrypted part is read.
    checksum: Option<(PartName, Hasher)>,
    /// The index of the next chunk, and how many of its bytes precede the range.
    chunk: u64,
    skip: usize,
    remaining: usize,
}

impl PartReader {
    async fn advance(mut self) -> io::Result<Option<(Bytes, Self)>> {
        if self.remaining == 0 {
            return Ok(None);
        }
        let end = (self.skip + self.remaining).min(BLOCK_CHUNKS * CHUNK_BYTES);
        let stored_length = if self.cipher.is_some() { end.div_ceil(CHUNK_BYTES) * SEALED_CHUNK_BYTES } else { end };
        let is_before_trailer = self.checksum.is_some() && end == self.remaining;
        let mut block = self.source.fill(stored_length + if is_before_trailer { TRAILER_BYTES } else { 0 }).await?;
        if let Some(cipher) = &self.cipher {
            block = cipher.open(self.chunk, &block)?;
        }
        if block.len() < end {
            return Err(io::Error::new(io::ErrorKind::UnexpectedEof, "a stored file is truncated"));
        }
        if let Some((name, crc)) = &mut self.checksum {
            crc.update(&block[..end]);
            if block.len() > end && block[end..] != trailer(*name, crc.clone().finalize()) {
                return Err(damaged(*name));
            }
        }
        let block = block.slice(self.skip..end);
        (self.chunk, self.skip, self.remaining) = (self.chunk + BLOCK_CHUNKS as u64, 0, self.remaining - block.len());
        Ok(Some((block, self)))
    }
}

enum Source {
    Local(Arc<File>),
    Remote(BoxStream<'static, object_store::Result<Bytes>>, BytesMut),
}

impl Source {
    /// Returns `length` bytes, or fewer at the end of the object.
    async fn fill(&mut self, length: usize) -> io::Result<Bytes> {
        match self {
            Self::Local(file) => {
                let block = read_cached(file, length);
                if block.len() == length {
                    return Ok(block.into());
                }
                let file = file.clone();
                tokio::task::spawn_blocking(move || read_rest(&file, block, length)).await?
            }
            Self::Remote(body, buffer) => {
                while buffer.len() < length {
                    let Some(bytes) = body.try_next().await? else { break };
                    buffer.extend_from_slice(&bytes);
                }
                let available = length.min(buffer.len());
                Ok(buffer.split_to(available).freeze())
            }
        }
    }
}

/// Reads what the page cache holds without blocking, which saves two thread switches per block.
#[cfg(target_os = "linux")]
fn read_cached(file: &File, length: usize) -> Vec<u8> {
    const CURRENT_OFFSET: u64 = u64::MAX;
    let mut block = vec![0u8; length];
    let read = rustix::io::preadv2(file, &mut [io::IoSliceMut::new(&mut block)], CURRENT_OFFSET, rustix::io::ReadWriteFlags::NOWAIT);
    block.truncate(read.unwrap_or(0));
    block
}

#[cfg(not(target_os = "linux"))]
fn read_cached(_: &File, length: usize) -> Vec<u8> {
    Vec::with_capacity(length)
}

/// `block` must have a capacity of `length`.
fn read_rest(file: &File, mut block: Vec<u8>, length: usize) -> io::Result<Bytes> {
    while block.len() < length && rustix::io::read(file, rustix::buffer::spare_capacity(&mut block))? > 0 {}
    Ok(block.into())
}
