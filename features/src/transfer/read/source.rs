//! A folder, a zip or a single file as a set of named entries. Nothing is extracted, and nothing outside the set can be opened.

use std::collections::{BTreeMap, HashMap, HashSet};
use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use anyhow::{Context, ensure};
use encoding_rs::{Encoding, UTF_8};
use flate2::bufread::MultiGzDecoder;
use parking_lot::Mutex;
use unicode_normalization::UnicodeNormalization;
use zip::ZipArchive;

const ENTRIES_MAX: usize = 2_000_000;
const RATIO_MAX: u64 = 200;
/// Smaller archives may have any compression ratio.
const RATIO_FROM_BYTES: u64 = 1 << 30;
/// In a path that is not UTF-8.
const ESCAPED: &percent_encoding::AsciiSet = &percent_encoding::CONTROLS.add(b'\\');
/// The name of the only entry of a single file.
pub(crate) const SINGLE: &str = "";

/// A clone reads independently.
#[derive(Clone)]
pub struct Source {
    entries: Arc<BTreeMap<String, (Location, u64)>>,
    zip: Option<ZipArchive<SharedFile>>,
    spellings: Arc<Spellings>,
    /// The entries that were read as text, or that a message refers to.
    pub(super) used: Arc<Mutex<HashSet<String>>>,
    /// The folder around a single local file, where its attachments may be.
    beside: Option<PathBuf>,
    /// Stored bytes that `text` has read, for progress.
    pub consumed: Arc<AtomicU64>,
}

/// The name here of each folder whose name is not ASCII, by its composed form.
#[derive(Default)]
struct Spellings(HashMap<String, String>);

impl Spellings {
    fn add(&mut self, path: &str) {
        for name in path.rsplit('/').skip(1).filter(|name| !name.is_ascii()) {
            self.0.entry(name.nfc().collect()).or_insert_with(|| name.to_owned());
        }
    }
}

enum Location {
    Zip(usize),
    Path(PathBuf),
    Open(SharedFile),
}

impl Source {
    pub fn open(path: &Path) -> anyhow::Result<Self> {
        let path = path.canonicalize()?;
        if !path.is_dir() {
            let source = Self::of_file(File::open(&path)?)?;
            return Ok(Self { beside: path.parent().filter(|_| source.zip.is_none()).map(Path::to_owned), ..source });
        }
        let mut entries = BTreeMap::new();
        let mut folders = vec![path.clone()];
        let mut spellings = Spellings::default();
        while let Some(folder) = folders.pop() {
            for entry in std::fs::read_dir(folder)? {
                let entry = entry?;
                // Symbolic links are neither folders nor files here.
                let file = entry.path();
                let metadata = entry.metadata()?;
                if metadata.is_dir() {
                    folders.push(file);
                } else if metadata.is_file() {
                    let raw = file.strip_prefix(&path)?.as_os_str().as_bytes();
                    let name =
                        str::from_utf8(raw).map_or_else(|_| percent_encoding::percent_encode(raw, ESCAPED).to_string(), str::to_owned);
                    spellings.add(&name);
                    entries.insert(name, (Location::Path(file), metadata.len()));
                }
                ensure!(entries.len() <= ENTRIES_MAX, "the folder has more than {ENTRIES_MAX} files");
            }
        }
        Ok(Self { spellings: Arc::new(spellings), ..Self::new(entries, None) })
    }

    pub(crate) fn of_file(file: File) -> anyhow::Result<Self> {
        let length = file.metadata()?.len();
        let mut magic = [0; 2];
        let is_zip = file.read_at(&mut magic, 0)? == 2 && magic == *b"PK";
        let file = SharedFile { file: Arc::new(file), length, position: 0 };
        if !is_zip {
            return Ok(Self::new(BTreeMap::from([(SINGLE.to_owned(), (Location::Open(file), length))]), None));
        }
        let mut zip = ZipArchive::new(file).context("the zip is damaged or incomplete")?;
        ensure!(zip.len() <= ENTRIES_MAX, "the zip has more than {ENTRIES_MAX} entries");
        let mut entries = BTreeMap::new();
        let mut unpacked = 0_u64;
        let mut spellings = Spellings::default();
        for index in 0..zip.len() {
            let entry = zip.by_index_raw(index)?;
            // Slack writes UTF-8 names without the flag that says so.
            let name = match str::from_utf8(entry.name_raw()) {
                Ok(name) => name.to_owned(),
                Err(_) => entry.name()?.to_string(),
            };
            let name = name.replace('\\', "/");
            spellings.add(&name);
            ensure!(!escapes(&name), "the zip has an entry outside its folder: {:?}", schema::wire::excerpt(&name));
            unpacked = unpacked.saturating_add(entry.size());
            ensure!(unpacked <= unpacked_max(length), "the zip unpacks to more than {RATIO_MAX} times its size");
            if !name.ends_with('/') && !entry.is_symlink() {
                entries.insert(name, (Location::Zip(index), entry.size()));
            }
        }
        Ok(Self { spellings: Arc::new(spellings), ..Self::new(entries, Some(zip)) })
    }

    /// Drops the files that operating systems add, and wrapping folders.
    fn new(mut entries: BTreeMap<String, (Location, u64)>, zip: Option<ZipArchive<SharedFile>>) -> Self {
        entries.retain(|name, _| !name.split('/').any(|part| matches!(part, "__MACOSX" | ".DS_Store") || part.starts_with("._")));
        let first = entries.keys().next().cloned().unwrap_or_default();
        let last = entries.keys().next_back().cloned().unwrap_or_default();
        let shared = first.match_indices('/').map(|(at, _)| at + 1).take_while(|end| last.starts_with(&first[..*end])).last().unwrap_or(0);
        let entries = entries.into_iter().map(|(name, entry)| (name[shared..].to_owned(), entry)).collect();
        Self { entries: Arc::new(entries), zip, beside: None, spellings: Arc::default(), used: Arc::default(), consumed: Arc::default() }
    }

    /// The names that a folder may have here. Repacking an export can decompose its accents.
    pub(super) fn spellings(&self, folder: &str) -> Vec<String> {
        let composed: String = folder.nfc().collect();
        std::iter::once(folder.to_owned()).chain(self.spellings.0.get(&composed).cloned()).collect()
    }

    /// Whether the entry's path is not UTF-8, so that its name here may be garbled.
    pub(super) fn has_legacy_path(&mut self, name: &str) -> bool {
        match (self.entries.get(name), &mut self.zip) {
            (Some((Location::Zip(index), _)), Some(zip)) => {
                zip.by_index_raw(*index).is_ok_and(|entry| str::from_utf8(entry.name_raw()).is_err())
            }
            (Some((Location::Path(path), _)), _) => path.to_str().is_none(),
            _ => false,
        }
    }

    /// In sorted order.
    pub fn names(&self, prefix: &str, suffix: &str) -> Vec<String> {
        let names = self.entries.range(prefix.to_owned()..).map(|(name, _)| name).take_while(|name| name.starts_with(prefix));
        names.filter(|name| name.to_ascii_lowercase().ends_with(suffix)).cloned().collect()
    }

    pub fn size(&self, name: &str) -> Option<u64> {
        self.entries.get(name).map(|(_, size)| *size).or_else(|| Some(self.neighbour(name)?.metadata().ok()?.len()))
    }

    /// The entry's bytes, never more than its declared size.
    pub fn bytes(&mut self, name: &str) -> anyhow::Result<Box<dyn Read + '_>> {
        Ok(match self.entries.get(name) {
            Some((Location::Zip(index), size)) => Box::new(self.zip.as_mut().context("not a zip")?.by_index(*index)?.take(*size + 1)),
            Some((Location::Path(path), _)) => Box::new(File::open(path)?),
            Some((Location::Open(file), _)) => Box::new(file.clone()),
            None => Box::new(File::open(self.neighbour(name).with_context(|| format!("{name} is missing"))?)?),
        })
    }

    /// The entry as UTF-8: inflated if it is a gzip, and without a byte order mark.
    pub fn text(&mut self, name: &str) -> anyhow::Result<Box<dyn BufRead + '_>> {
        self.used.lock().insert(name.to_owned());
        let count = self.consumed.clone();
        let limit = unpacked_max(self.size(name).unwrap_or(0));
        let mut text: Box<dyn BufRead + '_> = Box::new(BufReader::new(Counted { inner: self.bytes(name)?, count, limit: u64::MAX }));
        if text.fill_buf()?.starts_with(&[0x1f, 0x8b]) {
            text = Box::new(BufReader::new(Counted { inner: MultiGzDecoder::new(text), count: Arc::default(), limit }));
        }
        if let Some((encoding, length)) = Encoding::for_bom(text.fill_buf()?) {
            ensure!(encoding == UTF_8, "the file is in UTF-16; save it as UTF-8");
            text.consume(length);
        }
        Ok(text)
    }

    /// Only the folders in which the supported tools put attachments.
    fn neighbour(&self, name: &str) -> Option<PathBuf> {
        let (folder, _) = name.split_once('/')?;
        let is_attachment = folder.ends_with("_Files") || folder == "data" && name.contains("/teams/");
        let folder = self.beside.as_ref().filter(|_| is_attachment && !escapes(name))?;
        folder.join(name).canonicalize().ok().filter(|path| *path == folder.join(name) && path.is_file())
    }
}

fn escapes(name: &str) -> bool {
    name.starts_with('/') || name.get(1..3) == Some(":/") || name.split('/').any(|part| part == "..")
}

fn unpacked_max(packed: u64) -> u64 {
    packed.saturating_mul(RATIO_MAX).max(RATIO_FROM_BYTES)
}

struct Counted<R> {
    inner: R,
    count: Arc<AtomicU64>,
    limit: u64,
}

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.inner.read(buffer)?;
        if self.count.fetch_add(read as u64, Ordering::Relaxed) > self.limit {
            return Err(io::Error::other(format!("the file unpacks to more than {RATIO_MAX} times its size")));
        }
        Ok(read)
    }
}

/// An open file whose clones have their own positions.
#[derive(Clone)]
struct SharedFile {
    file: Arc<File>,
    length: u64,
    position: u64,
}

impl Read for SharedFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let read = self.file.read_at(buffer, self.position)?;
        self.position += read as u64;
        Ok(read)
    }
}

impl Seek for SharedFile {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        let position = match to {
            SeekFrom::Start(position) => Some(position),
            SeekFrom::End(offset) => self.length.checked_add_signed(offset),
            SeekFrom::Current(offset) => self.position.checked_add_signed(offset),
        };
        self.position = position.ok_or(io::ErrorKind::InvalidInput)?;
        Ok(self.position)
    }
}
