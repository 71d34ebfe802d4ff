//! The built-in tantivy index. Its methods block.
//!
//! No file exists before the first commit, and the writer's threads and memory exist only during one. Adding does not look for an
//! existing copy, so a replay after a crash can leave duplicates: lookups merge them, and a deletion removes them all.

mod encrypted;
mod excluded;
mod fields;
mod lookup;
#[cfg(test)]
mod tests;

use std::os::unix::fs::DirBuilderExt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow, ensure};
use parking_lot::{Mutex, RwLock};
use tantivy::directory::{CompositeFile, MmapDirectory};
use tantivy::indexer::{IndexWriterOptions, LogMergePolicy, NoMergePolicy, UserOperation};
use tantivy::termdict::TermDictionary;
use tantivy::{Directory, Index, IndexReader, IndexWriter, ReloadPolicy, Searcher, SegmentReader};
use uuid::Uuid;

use crate::analysis::REVISION;
use crate::condition::Condition;
use crate::document::{Change, Lookup, Position};
use crate::index::{WRITER_BYTES_PER_BYTE, weight};
use crate::tokenizer::normalize;
use encrypted::EncryptedDirectory;

/// Starts every generation. An index of another format is rebuilt.
const FORMAT: &str = "v1-";
const META_FILE: &str = "meta.json";
/// The smallest budget that tantivy accepts. A writer allocates only what it uses.
const WRITER_BYTES_MIN: usize = 15_000_000;
const WRITER_BYTES_MAX: usize = 32 << 20;
/// Changes per hand-over to the indexing thread, each of which may wake it.
const CHANGES_PER_GROUP: usize = 512;
/// Larger segments are not merged further, which bounds the time of a merge and of an erasure.
const MERGE_DOCUMENTS_MAX: usize = 100_000;

#[derive(Clone)]
struct State {
    generation: String,
    /// `None` until the first commit.
    reader: Option<IndexReader>,
}

pub struct Embedded {
    path: PathBuf,
    key: Option<[u8; 32]>,
    state: RwLock<Option<State>>,
    writing: Mutex<()>,
}

fn directory(path: &Path, key: Option<[u8; 32]>) -> Result<Box<dyn Directory>> {
    let plain = MmapDirectory::open(path)?;
    match key {
        Some(key) => Ok(Box::new(EncryptedDirectory::new(plain, &key))),
        None => Ok(Box::new(plain)),
    }
}

fn open_reader(index: &Index) -> Result<IndexReader> {
    Ok(index.reader_builder().reload_policy(ReloadPolicy::Manual).try_into()?)
}

fn open_writer(reader: &IndexReader, change_bytes: usize) -> Result<IndexWriter> {
    let bytes = (change_bytes * WRITER_BYTES_PER_BYTE).clamp(WRITER_BYTES_MIN, WRITER_BYTES_MAX);
    let options = IndexWriterOptions::builder().memory_budget_per_thread(bytes).num_merge_threads(1).build();
    let writer: IndexWriter = reader.searcher().index().writer_with_options(options)?;
    // An interrupted commit can leave a file whose name its repetition needs.
    writer.garbage_collect_files().wait()?;
    Ok(writer)
}

impl State {
    fn empty() -> Self {
        Self { generation: format!("{FORMAT}{}", Uuid::new_v4().simple()), reader: None }
    }
}

impl Embedded {
    /// With a `key`, every file is encrypted with AES-256-GCM.
    pub fn new(path: PathBuf, key: Option<[u8; 32]>) -> Self {
        let state = RwLock::new((!path.exists()).then(State::empty));
        Self { path, key, state, writing: Mutex::new(()) }
    }

    /// `None` if the index has to be opened, or its files are gone.
    fn intact_state(&self) -> Option<State> {
        let state = self.state.read().clone();
        state.filter(|state| state.reader.is_none() || self.path.join(META_FILE).exists())
    }

    pub(crate) fn known_generation(&self) -> Option<String> {
        self.intact_state().map(|state| state.generation)
    }

    pub(crate) fn generation(&self) -> Result<String> {
        let _writing = self.writing.lock();
        Ok(self.ensure_open()?.generation)
    }

    /// The caller must hold `writing`.
    fn ensure_open(&self) -> Result<State> {
        if let Some(state) = self.intact_state() {
            return Ok(state);
        }
        // Tantivy panics on some truncated files.
        match catch_unwind(AssertUnwindSafe(|| self.open())).unwrap_or_else(|_| Err(anyhow!("an index file is truncated"))) {
            Ok(state) => Ok(self.state.write().insert(state).clone()),
            Err(error) => {
                tracing::warn!(error = format!("{error:#}"), "search index is unusable; rebuilding it from history");
                self.reset()
            }
        }
    }

    fn open(&self) -> Result<State> {
        let index = Index::open(directory(&self.path, self.key)?)?;
        let generation = index.load_metas()?.payload.filter(|payload| payload.starts_with(FORMAT)).context("unknown index format")?;
        ensure!(index.validate_checksum()?.is_empty(), "an index file is damaged");
        Ok(State { generation, reader: Some(open_reader(&index)?) })
    }

    fn reset(&self) -> Result<State> {
        if self.path.exists() {
            std::fs::remove_dir_all(&self.path).context("cannot remove the search index")?;
        }
        Ok(self.state.write().insert(State::empty()).clone())
    }

    pub(crate) fn clear(&self) -> Result<()> {
        let _writing = self.writing.lock();
        self.reset().map(drop)
    }

    fn create(&self, generation: &str) -> Result<IndexReader> {
        if !self.path.exists() {
            std::fs::DirBuilder::new().mode(0o700).create(&self.path).context("cannot create the search index directory")?;
        }
        let reader = open_reader(&Index::create(directory(&self.path, self.key)?, fields::schema(), fields::settings())?)?;
        *self.state.write() = Some(State { generation: generation.to_owned(), reader: Some(reader.clone()) });
        Ok(reader)
    }

    pub(crate) fn apply(&self, changes: &[&Change]) -> Result<()> {
        let _writing = self.writing.lock();
        let State { generation, reader } = self.ensure_open()?;
        let reader = reader.map_or_else(|| self.create(&generation), Ok)?;
        let mut writer = open_writer(&reader, changes.iter().copied().map(weight).sum())?;
        let mut policy = LogMergePolicy::default();
        policy.set_max_docs_before_merge(MERGE_DOCUMENTS_MAX);
        writer.set_merge_policy(Box::new(policy));
        let is_upgrading = lookup::any_lacks(&reader.searcher(), REVISION)?;
        for group in changes.chunks(CHANGES_PER_GROUP) {
            writer.run(operations(group, is_upgrading))?;
        }
        commit(&mut writer, &generation)?;
        writer.wait_merging_threads()?;
        Ok(reader.reload()?)
    }

    pub(crate) fn erase_author(&self, author: Uuid) -> Result<()> {
        self.rewrite(Some(author))
    }

    pub(crate) fn purge(&self) -> Result<()> {
        self.rewrite(None)
    }

    /// Rewrites segments without their deleted documents: those in which `author` occurs, or all of them.
    fn rewrite(&self, author: Option<Uuid>) -> Result<()> {
        let _writing = self.writing.lock();
        let State { generation, reader: Some(reader) } = self.ensure_open()? else { return Ok(()) };
        let mut writer = open_writer(&reader, 0)?;
        writer.set_merge_policy(Box::new(NoMergePolicy));
        let term = author.map(fields::author_term);
        if let Some(term) = &term {
            writer.delete_term(term.clone());
            commit(&mut writer, &generation)?;
        }
        reader.reload()?;
        for segment in reader.searcher().segment_readers() {
            if segment.has_deletes() && term.as_ref().map_or(Ok(true), |term| has_term(segment, term))? {
                writer.merge(&[segment.segment_id()]).wait()?;
            }
        }
        reader.reload()?;
        writer.wait_merging_threads()?;
        self.remove_obsolete_files(&reader.searcher())
    }

    /// Tantivy keeps a replaced segment's files while anything in memory refers to it.
    fn remove_obsolete_files(&self, searcher: &Searcher) -> Result<()> {
        let live: Vec<String> = searcher.segment_readers().iter().map(|segment| segment.segment_id().uuid_string()).collect();
        for entry in std::fs::read_dir(&self.path)? {
            let name = entry?.file_name().to_string_lossy().into_owned();
            if name.split_once('.').is_some_and(|(segment, _)| Uuid::try_parse(segment).is_ok() && live.iter().all(|id| id != segment)) {
                std::fs::remove_file(self.path.join(name))?;
            }
        }
        Ok(())
    }

    fn searcher(&self) -> Option<Searcher> {
        self.state.read().as_ref()?.reader.as_ref().map(IndexReader::searcher)
    }

    pub(crate) fn find(&self, request: &Lookup, condition: &Condition) -> Result<Vec<Position>> {
        if self.state.read().is_none() {
            self.generation()?;
        }
        self.searcher().map_or(Ok(Vec::new()), |searcher| lookup::newest(&searcher, request, condition))
    }

    pub(crate) fn documents(&self) -> u64 {
        self.searcher().map_or(0, |searcher| searcher.num_docs())
    }
}

/// During an upgrade, any document may replace one from an older release.
fn operations(changes: &[&Change], is_upgrading: bool) -> Vec<UserOperation> {
    let mut operations = Vec::with_capacity(changes.len());
    for change in changes {
        match change {
            Change::Delete { room, seq } => operations.push(UserOperation::Delete(fields::id_term(*room, *seq))),
            Change::Put(document) => {
                if is_upgrading || document.version > document.position.seq {
                    operations.push(UserOperation::Delete(fields::id_term(document.position.room, document.position.seq)));
                }
                operations.push(UserOperation::Add(fields::encode(document)));
            }
        }
    }
    operations
}

fn commit(writer: &mut IndexWriter, generation: &str) -> Result<()> {
    let mut prepared = writer.prepare_commit()?;
    prepared.set_payload(generation);
    prepared.commit()?;
    Ok(())
}

/// Deleted documents count too.
fn has_term(segment: &SegmentReader, term: &tantivy::Term) -> Result<bool> {
    Ok(segment.inverted_index(term.field())?.doc_freq(term)? > 0)
}

/// Counts the terms that contain `word` in every term dictionary under `path`, including those of deleted documents and
/// obsolete segments. It verifies an erasure, and may run beside a node.
pub fn count_terms(path: &Path, key: Option<[u8; 32]>, word: &str) -> Result<u64> {
    if !path.join(META_FILE).exists() {
        return Ok(0);
    }
    let index = Index::open(directory(path, key)?)?;
    let word = normalize(word);
    let mut count = 0;
    for entry in std::fs::read_dir(path)? {
        let name = PathBuf::from(entry?.file_name());
        if name.extension().is_none_or(|extension| extension != "term") {
            continue;
        }
        // A file that a running node is writing or has just removed is unreadable.
        let Ok(file) = index.directory().open_read(&name) else { continue };
        let Some(tokens) = CompositeFile::open(&file)?.open_read(fields::TOKENS) else { continue };
        let dictionary = TermDictionary::open(tokens)?;
        let mut terms = dictionary.stream()?;
        while terms.advance() {
            count += u64::from(String::from_utf8_lossy(terms.key()).contains(word.trim()));
        }
    }
    Ok(count)
}
