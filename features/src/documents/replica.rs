//! A document in memory: the yrs text and the author of each part. Its methods can take long, so callers use the blocking pool.

use std::collections::{BTreeMap, HashMap};

use schema::error::RequestError;
use schema::{ErrorCode, UserId};
use yrs::types::text::YChange;
use yrs::updates::decoder::Decode;
use yrs::updates::encoder::Encode;
use yrs::{ClientID, Doc, GetString, OffsetKind, Options, ReadTxn, Snapshot, StateVector, Text, TextRef, Transact, Update};

use super::update::{Clocks, Item, ROOT, TextUpdate};

/// Every editing session adds a client id.
const CLIENTS_MAX: usize = 20_000;

/// Text in order, split by author.
pub type Runs = Vec<(UserId, String)>;
/// Yjs client ids with their users.
pub type Authors = Vec<(u64, UserId)>;

pub struct Replica {
    doc: Doc,
    text: TextRef,
    authors: BTreeMap<u64, UserId>,
}

impl Default for Replica {
    fn default() -> Self {
        let doc = Doc::with_options(Options { offset_kind: OffsetKind::Utf16, ..Options::default() });
        Self { text: doc.get_or_insert_text(ROOT), doc, authors: BTreeMap::new() }
    }
}

impl Replica {
    /// The updates must come from the store.
    pub fn load(updates: &[Vec<u8>], authors: Authors) -> Result<Self, RequestError> {
        let replica = Self { authors: authors.into_iter().collect(), ..Self::default() };
        for update in updates {
            replica.doc.transact_mut().apply_update(Update::decode_v1(update).map_err(internal)?).map_err(internal)?;
        }
        Ok(replica)
    }

    /// Checks a user's update, and returns the client ids that it introduces.
    pub fn check(&self, update: &TextUpdate, user: UserId) -> Result<Authors, RequestError> {
        let clocks = self.clocks();
        let mut added = Authors::new();
        for (client, items) in &update.items {
            let extends = items.last().map(|item| item.clocks.end) > clocks.get(client).copied();
            match self.authors.get(client) {
                None => added.push((*client, user)),
                Some(author) if extends && *author != user => {
                    return Err(RequestError::new(ErrorCode::Forbidden, "the update uses another user's Yjs client id"));
                }
                Some(_) => {}
            }
        }
        if !added.is_empty() && self.authors.len() + added.len() > CLIENTS_MAX {
            return Err(history_full());
        }
        if !update.applies_to(clocks) {
            return Err(RequestError::new(ErrorCode::BadRequest, "the update depends on changes that the server does not have"));
        }
        Ok(added)
    }

    /// Returns the part of the update that was new. The update must have passed `check`, or have been built by this replica.
    pub fn apply(&mut self, update: &TextUpdate, authors: &[(u64, UserId)]) -> Result<Vec<u8>, RequestError> {
        self.authors.extend(authors.iter().copied());
        let mut txn = self.doc.transact_mut();
        txn.apply_update(Update::decode_v1(&update.encode()).map_err(internal)?).map_err(internal)?;
        txn.commit();
        Ok(txn.encode_update_v1())
    }

    /// An update that replaces the whole text. Each run keeps its author, so that erasure also reaches restored text.
    pub fn replacement(&self, runs: Runs) -> (TextUpdate, Authors) {
        let mut update = self.deletion(|_| true);
        let mut next_ids = HashMap::<UserId, (u64, u32)>::new();
        let mut left = None;
        for (author, text) in runs.into_iter().filter(|(_, text)| !text.is_empty()) {
            let (client, clock) = next_ids.entry(author).or_insert_with(|| (self.unused_client(), 0));
            let end = *clock + text.encode_utf16().count() as u32;
            update.push(*client, Item { clocks: *clock..end, left, right: None, text: Some(text) });
            (*clock, left) = (end, Some((*client, end - 1)));
        }
        (update, next_ids.into_iter().map(|(author, (client, _))| (client, author)).collect())
    }

    /// An update that deletes everything that the selected authors wrote.
    pub fn deletion(&self, selects: impl Fn(UserId) -> bool) -> TextUpdate {
        let mut update = TextUpdate::default();
        for (client, clock) in self.clocks() {
            if selects(self.author(client)) {
                update.deletions.entry(client).or_default().push(0..clock);
            }
        }
        update
    }

    /// In UTF-16 code units.
    pub fn length(&self) -> u32 {
        self.text.len(&self.doc.transact())
    }

    pub fn text(&self) -> String {
        self.text.get_string(&self.doc.transact())
    }

    pub fn runs(&self) -> Runs {
        let mut txn = self.doc.transact_mut();
        let mut runs = Runs::new();
        let now = txn.snapshot();
        let parts = self.text.diff_range(&mut txn, Some(&now), Some(&Snapshot::default()), |change: YChange| change.id.client.get());
        for part in parts {
            let author = part.ychange.map_or(UserId::SYSTEM, |client| self.author(client));
            let text = part.insert.to_string(&txn);
            match runs.last_mut() {
                Some((last, run)) if *last == author => run.push_str(&text),
                _ => runs.push((author, text)),
            }
        }
        runs
    }

    /// The update that a replica with these clocks is missing.
    pub fn diff(&self, known: &Clocks) -> Vec<u8> {
        let known: StateVector = known.iter().map(|(client, clock)| (ClientID::new(*client), *clock)).collect();
        self.doc.transact().encode_diff_v1(&known)
    }

    pub(crate) fn state_vector(&self) -> Vec<u8> {
        self.doc.transact().state_vector().encode_v1()
    }

    pub fn authors(&self) -> Authors {
        self.authors.iter().map(|(client, user)| (*client, *user)).collect()
    }

    fn author(&self, client: u64) -> UserId {
        self.authors.get(&client).copied().unwrap_or(UserId::SYSTEM)
    }

    fn clocks(&self) -> Clocks {
        self.doc.transact().state_vector().iter().map(|(client, clock)| (client.get(), *clock)).collect()
    }

    /// Above the 32-bit ids that Yjs picks.
    fn unused_client(&self) -> u64 {
        loop {
            let client = (ClientID::random().get() >> 12) | (1 << 41);
            if !self.authors.contains_key(&client) {
                return client;
            }
        }
    }
}

pub(crate) fn history_full() -> RequestError {
    RequestError::new(ErrorCode::TooLong, "the document's edit history is full; copy the text into a new document")
}

/// Logs the error's type only, because its message could quote the document.
pub fn internal<E>(_: E) -> RequestError {
    tracing::error!(error = std::any::type_name::<E>(), "failed to process a document");
    ErrorCode::Internal.into()
}
