//! Confirms with the session owners that they have learnt of changes made elsewhere: memberships, and writes of a user's own state.
//!
//! A change in a tail is notified again after a link reset, a move or a takeover. Before it leaves the tail, the projector asks the user's
//! session owner to confirm it. If the request fails, the change goes to an outbox, which is retried, and this process sets a mark in the
//! store. A peer that finds the mark after this process has failed rescans all its users.
//!
//! Invariant: a watermark passes a change for a remote session only once the change is confirmed, or is in the outbox under a stored mark.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use cluster::NodeId;
use futures_util::future::join_all;
use schema::Event;
use schema::peer::{ExtraRequest, ExtraResponse};
use schema::record::{Key, Record, Table};
use serde::{Deserialize, Serialize};
use store::locks::NodeMutex;
use store::{Error, Expect, Put, RecordsExt};
use uuid::Uuid;

use super::Reader;
use crate::journal::for_each_change;
use crate::routing::{ChangeId, UnconfirmedChanges, unannounced_change};

/// Short, because a round of projection waits for the response.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(1);
/// How many marks of a node's failed processes are kept.
const FAILED_MARKS_MAX: usize = 8;

#[derive(Default)]
pub(super) struct Outbox {
    changes: NodeMutex<UnconfirmedChanges>,
    /// The store may hold a mark of this process. Changed only under `last_mark`.
    is_marked: AtomicBool,
    /// Counts the additions to `changes`.
    revision: AtomicU64,
    /// Has the last revision that was stored. It is held while the marks are written.
    last_mark: tokio::sync::Mutex<Option<Mark>>,
    /// Held by the retry that has taken `changes`.
    retry: tokio::sync::Mutex<()>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct Mark {
    /// A random ID.
    process: u64,
    /// Rises whenever the outbox grows, so that a peer which has acted on an earlier mark acts again.
    revision: u64,
}

/// The marks of one node's processes, oldest first. A process removes only its own.
#[derive(Serialize, Deserialize)]
struct Marks {
    node: NodeId,
    marks: Vec<Mark>,
}

impl Marks {
    fn key_of(node: NodeId) -> Key {
        Key::new(Table::Installations, &[format!("unconfirmed changes {}", node.0).as_bytes()], &[])
    }
}

impl Record for Marks {
    const TABLE: Table = Table::Installations;

    fn key(&self) -> Key {
        Self::key_of(self.node)
    }
}

impl Reader {
    /// Must succeed before a watermark passes `events`. Errors: the mark could not be stored.
    pub(super) async fn confirm_changes(&self, events: Vec<&Event>) -> Result<(), Error> {
        let mut unconfirmed = UnconfirmedChanges::default();
        for event in events {
            for_each_change(event, |user, (room, _, seq)| {
                if self.session_owner(user) != self.ring.node() {
                    unconfirmed.changes.push((user, room, seq));
                }
            });
        }
        // After a failure the outbox takes all changes, so that an unresponsive peer delays only one round.
        if !self.has_unconfirmed_changes() {
            unconfirmed = self.send_confirmations(unconfirmed, |_| false).await;
        }
        self.add_to_outbox(unconfirmed).await
    }

    /// Makes sure that a remote session owner, or its successor, learns of a stored change. Returns false if it will do so only by a
    /// later reread. Errors: the mark could not be stored.
    pub(crate) async fn confirm_change(&self, change: ChangeId) -> Result<bool, Error> {
        let unconfirmed = UnconfirmedChanges { changes: vec![change], ..UnconfirmedChanges::default() };
        if self.send_confirmations(unconfirmed, |_| false).await.is_empty() {
            return Ok(true);
        }
        self.add_to_outbox(UnconfirmedChanges { changes: vec![unannounced_change(change.0)], ..UnconfirmedChanges::default() }).await?;
        Ok(false)
    }

    /// Concurrent callers share one write of the mark.
    async fn add_to_outbox(&self, unconfirmed: UnconfirmedChanges) -> Result<(), Error> {
        if unconfirmed.is_empty() {
            return Ok(());
        }
        self.outbox.changes.lock().merge(unconfirmed, |user| self.session_slot(user));
        let revision = self.outbox.revision.fetch_add(1, Ordering::SeqCst) + 1;
        let mut last_mark = self.outbox.last_mark.lock().await;
        let stored = last_mark.get_or_insert_with(|| Mark { process: Uuid::now_v7().as_u64_pair().1, revision: 0 });
        if stored.revision < revision {
            let mark = Mark { revision: self.outbox.revision.load(Ordering::SeqCst), ..*stored };
            self.outbox.is_marked.store(true, Ordering::Relaxed);
            self.replace_mark(mark.process, Some(mark)).await?;
            *stored = mark;
        }
        Ok(())
    }

    pub(crate) fn has_unconfirmed_changes(&self) -> bool {
        // A caller that was cancelled may have left changes without a mark.
        self.outbox.is_marked.load(Ordering::Relaxed) || !self.outbox.changes.lock().is_empty()
    }

    pub(crate) fn is_retrying_confirmations(&self) -> bool {
        self.outbox.retry.try_lock().is_err()
    }

    /// Sends the outbox to the current session owners, and removes the mark once it is empty. `confirm_locally` takes the changes of
    /// sessions that have moved here. The future must not be cancelled.
    pub(crate) async fn retry_confirmations(&self, confirm_locally: impl Fn(&UnconfirmedChanges) -> bool) {
        let _retry = self.outbox.retry.lock().await;
        let taken = std::mem::take(&mut *self.outbox.changes.lock());
        let failed = self.send_confirmations(taken, confirm_locally).await;
        let last_mark = self.outbox.last_mark.lock().await;
        self.outbox.changes.lock().merge(failed, |user| self.session_slot(user));
        let is_done = self.outbox.is_marked.load(Ordering::Relaxed) && self.outbox.changes.lock().is_empty();
        let Some(mark) = last_mark.filter(|_| is_done) else { return };
        if self.replace_mark(mark.process, None).await.is_ok() {
            self.outbox.is_marked.store(false, Ordering::Relaxed);
        }
    }

    /// The marks of the node's processes that have unconfirmed changes, or had some when they failed.
    pub(crate) async fn marks_of(&self, node: NodeId) -> Result<Vec<Mark>, Error> {
        let stored = self.records.fetch::<Marks>(Marks::key_of(node)).await?;
        Ok(stored.map(|(row, _)| row.marks).unwrap_or_default())
    }

    /// Returns the changes that remain unconfirmed.
    async fn send_confirmations(
        &self,
        unconfirmed: UnconfirmedChanges,
        confirm_locally: impl Fn(&UnconfirmedChanges) -> bool,
    ) -> UnconfirmedChanges {
        let mut calls = Vec::new();
        for (owner, part) in unconfirmed.into_requests(|user| self.session_slot(user), |slot| self.ring.placement(slot).owner) {
            if owner != self.ring.node() || !confirm_locally(&part) {
                calls.push(self.request_confirmation(owner, part));
            }
        }
        let mut failed = UnconfirmedChanges::default();
        for part in join_all(calls).await.into_iter().flatten() {
            failed.merge(part, |user| self.session_slot(user));
        }
        failed
    }

    /// Returns `part` if `owner` did not confirm it.
    async fn request_confirmation(&self, owner: NodeId, part: UnconfirmedChanges) -> Option<UnconfirmedChanges> {
        let request = ExtraRequest::ConfirmChanges { changes: part.changes.clone(), slots: part.slots.iter().copied().collect() };
        let response = tokio::time::timeout(CONFIRM_TIMEOUT, self.peers.rpc_extra(owner, &request)).await;
        (!matches!(response, Ok(Some(ExtraResponse::ConfirmChanges {})))).then_some(part)
    }

    /// The write is conditional, so that one which timed out cannot undo a later one.
    async fn replace_mark(&self, process: u64, mark: Option<Mark>) -> Result<(), Error> {
        let node = self.ring.node();
        let (mut marks, expect) = match self.records.fetch::<Marks>(Marks::key_of(node)).await? {
            Some((row, version)) => (row.marks, Expect::Version(version)),
            None => (Vec::new(), Expect::Absent),
        };
        marks.retain(|other| other.process != process);
        marks.drain(..marks.len().saturating_sub(FAILED_MARKS_MAX));
        marks.extend(mark);
        match self.records.store(&Marks { node, marks }, expect).await? {
            Put::Done { .. } => Ok(()),
            _ => Err(Error::Unknown("the record of unconfirmed membership changes was written concurrently".into())),
        }
    }
}
