//! A tantivy directory whose files are encrypted with AES-256-GCM, in chunks that allow random access.
//!
//! A file is a random salt followed by sealed chunks. Its key is HMAC-SHA-256 of the salt and the file name under the index key. The
//! nonce is the chunk's number. The last chunk is always short, possibly empty, which makes truncation detectable.

use std::io::{self, BufWriter, Write};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::error::Unspecified;
use aws_lc_rs::hmac;
use tantivy::directory::error::{DeleteError, LockError, OpenReadError, OpenWriteError};
use tantivy::directory::{
    AntiCallToken, DirectoryLock, FileHandle, Lock, MmapDirectory, OwnedBytes, TerminatingWrite, WatchCallback, WatchHandle, WritePtr,
};
use tantivy::{Directory, HasLen};

const SALT_BYTES: usize = 32;
const TAG_BYTES: usize = 16;
pub const CHUNK_BYTES: usize = 8192;
const SEALED_BYTES: usize = CHUNK_BYTES + TAG_BYTES;

fn invalid(_: Unspecified) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "the index file is damaged or has another key")
}

fn nonce(chunk: usize) -> Nonce {
    let mut bytes = [0; NONCE_LEN];
    bytes[..8].copy_from_slice(&(chunk as u64).to_be_bytes());
    Nonce::assume_unique_for_key(bytes)
}

#[derive(Clone, Debug)]
pub(crate) struct EncryptedDirectory {
    inner: MmapDirectory,
    key: Arc<hmac::Key>,
}

impl EncryptedDirectory {
    pub fn new(inner: MmapDirectory, key: &[u8; 32]) -> Self {
        Self { inner, key: Arc::new(hmac::Key::new(hmac::HMAC_SHA256, key)) }
    }

    fn file_key(&self, salt: &[u8], path: &Path) -> io::Result<LessSafeKey> {
        let derived = hmac::sign(&self.key, &[salt, path.as_os_str().as_encoded_bytes()].concat());
        UnboundKey::new(&AES_256_GCM, derived.as_ref()).map(LessSafeKey::new).map_err(invalid)
    }

    fn reader(&self, path: &Path, file: OwnedBytes) -> io::Result<Reader> {
        if file.len().saturating_sub(SALT_BYTES) % SEALED_BYTES < TAG_BYTES {
            return Err(invalid(Unspecified));
        }
        let reader = Reader { key: self.file_key(&file[..SALT_BYTES], path)?, sealed: file.slice(SALT_BYTES..file.len()) };
        reader.decrypt(reader.sealed.len() / SEALED_BYTES, &mut Vec::new())?;
        Ok(reader)
    }

    fn writer<W: Write>(&self, path: &Path, mut output: W) -> io::Result<Writer<W>> {
        let mut salt = [0; SALT_BYTES];
        aws_lc_rs::rand::fill(&mut salt).map_err(|_| io::Error::other("no random numbers are available"))?;
        output.write_all(&salt)?;
        Ok(Writer { key: self.file_key(&salt, path)?, output, chunk: Vec::new(), number: 0 })
    }
}

impl Directory for EncryptedDirectory {
    fn get_file_handle(&self, path: &Path) -> Result<Arc<dyn FileHandle>, OpenReadError> {
        let reader = self.inner.open_read(path)?.read_bytes().and_then(|file| self.reader(path, file));
        Ok(Arc::new(reader.map_err(|error| OpenReadError::wrap_io_error(error, path.into()))?))
    }

    fn open_write(&self, path: &Path) -> Result<WritePtr, OpenWriteError> {
        let writer = self.writer(path, self.inner.open_write(path)?).map_err(|error| OpenWriteError::wrap_io_error(error, path.into()))?;
        let writer: Box<dyn TerminatingWrite + Send + Sync> = Box::new(writer);
        Ok(BufWriter::new(writer))
    }

    fn atomic_read(&self, path: &Path) -> Result<Vec<u8>, OpenReadError> {
        let reader = self.reader(path, OwnedBytes::new(self.inner.atomic_read(path)?));
        let content = reader.and_then(|reader| reader.read_bytes(0..reader.len()));
        content.map(|bytes| bytes.to_vec()).map_err(|error| OpenReadError::wrap_io_error(error, path.into()))
    }

    fn atomic_write(&self, path: &Path, data: &[u8]) -> io::Result<()> {
        let mut writer = self.writer(path, Vec::<u8>::new())?;
        writer.write_all(data)?;
        writer.seal()?;
        self.inner.atomic_write(path, &writer.output)
    }

    fn delete(&self, path: &Path) -> Result<(), DeleteError> {
        self.inner.delete(path)
    }

    fn exists(&self, path: &Path) -> Result<bool, OpenReadError> {
        self.inner.exists(path)
    }

    fn sync_directory(&self) -> io::Result<()> {
        self.inner.sync_directory()
    }

    fn acquire_lock(&self, lock: &Lock) -> Result<DirectoryLock, LockError> {
        self.inner.acquire_lock(lock)
    }

    fn watch(&self, callback: WatchCallback) -> tantivy::Result<WatchHandle> {
        self.inner.watch(callback)
    }
}

#[derive(Debug)]
struct Reader {
    key: LessSafeKey,
    sealed: OwnedBytes,
}

impl Reader {
    /// Appends the chunk's content to `plain`.
    fn decrypt(&self, chunk: usize, plain: &mut Vec<u8>) -> io::Result<()> {
        let start = plain.len();
        plain.extend_from_slice(&self.sealed[chunk * SEALED_BYTES..self.sealed.len().min((chunk + 1) * SEALED_BYTES)]);
        self.key.open_in_place(nonce(chunk), Aad::empty(), &mut plain[start..]).map_err(invalid)?;
        plain.truncate(plain.len() - TAG_BYTES);
        Ok(())
    }
}

impl HasLen for Reader {
    fn len(&self) -> usize {
        self.sealed.len() - self.sealed.len().div_ceil(SEALED_BYTES) * TAG_BYTES
    }
}

impl FileHandle for Reader {
    fn read_bytes(&self, range: Range<usize>) -> io::Result<OwnedBytes> {
        let chunks = range.start / CHUNK_BYTES..range.end.div_ceil(CHUNK_BYTES);
        let mut plain = Vec::with_capacity((chunks.end - chunks.start) * CHUNK_BYTES + TAG_BYTES);
        let skipped = chunks.start * CHUNK_BYTES;
        for chunk in chunks {
            self.decrypt(chunk, &mut plain)?;
        }
        Ok(OwnedBytes::new(plain).slice(range.start - skipped..range.end - skipped))
    }
}

struct Writer<W> {
    key: LessSafeKey,
    output: W,
    chunk: Vec<u8>,
    number: usize,
}

impl<W: Write> Writer<W> {
    fn seal(&mut self) -> io::Result<()> {
        let mut chunk = std::mem::take(&mut self.chunk);
        let nonce = nonce(self.number);
        self.number += 1;
        self.key.seal_in_place_append_tag(nonce, Aad::empty(), &mut chunk).map_err(invalid)?;
        self.output.write_all(&chunk)
    }
}

impl<W: Write> Write for Writer<W> {
    fn write(&mut self, data: &[u8]) -> io::Result<usize> {
        let length = data.len().min(CHUNK_BYTES - self.chunk.len());
        self.chunk.extend_from_slice(&data[..length]);
        if self.chunk.len() == CHUNK_BYTES {
            self.seal()?;
        }
        Ok(length)
    }

    /// A partial chunk waits for `terminate`; tantivy reads no file before that.
    fn flush(&mut self) -> io::Result<()> {
        self.output.flush()
    }
}

impl TerminatingWrite for Writer<WritePtr> {
    fn terminate_ref(&mut self, token: AntiCallToken) -> io::Result<()> {
        self.seal()?;
        self.output.terminate_ref(token)
    }
}
