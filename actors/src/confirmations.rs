//! Confirms with the session owners that they have learnt of changes made elsewhere: memberships, and writes of a user's own state.
//!
//! A change in a tail is notified again after a link reset, a move or a takeover. Before it leaves the tail, the projector asks the user's
//! session owner to confirm it. If the request fails, the change goes to an outbox, which is retried, and this process sets a mark in the
//! store. A peer that finds the mark after this process has failed rescans all its users.
//!
//! Invariant: a watermark passes a change for a remote session only once the change is confirmed, or is in the outbox under a stored mark.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use cluster::NodeId;
use futures_util::future::join_all;
use schema::Event;
use schema::peer::{PeerRequest, PeerResponse};
use schema::record::{Key, Record, Table};
use serde::{Deserialize, Serialize};
use store::locks::NodeMutex;
use store::{Error, Expect, Put, RecordsExt};
use uuid::Uuid;

use crate::env::NodeEnv;
use crate::journal::for_each_change;
use crate::routing::{Change, UnconfirmedChanges};

/// Short, because a round of projection waits for the response.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(1);
/// How many marks of a node's failed processes are kept.
const FAILED_MARKS_MAX: usize = 8;

/// Sends confirmation requests, and keeps the changes that are not confirmed yet.
pub struct Confirmations {
    env: Arc<NodeEnv>,
    outbox: NodeMutex<UnconfirmedChanges>,
    /// The store may hold a mark of this process. Changed only under `last_mark`.
    is_marked: AtomicBool,
    /// Counts the additions to `outbox`.
    revision: AtomicU64,
    /// Has the last revision that was stored. It is held while the marks are written.
    last_mark: tokio::sync::Mutex<Option<Mark>>,
    /// Held by the retry that has taken `outbox`.
    retry_lock: tokio::sync::Mutex<()>,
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

impl Confirmations {
    pub fn new(env: Arc<NodeEnv>) -> Self {
        Self {
            env,
            outbox: NodeMutex::default(),
            is_marked: AtomicBool::new(false),
            revision: AtomicU64::new(0),
            last_mark: tokio::sync::Mutex::default(),
            retry_lock: tokio::sync::Mutex::default(),
        }
    }

    /// Must succeed before a watermark passes `events`. Errors: the mark could not be stored.
    pub(crate) async fn confirm_changes(&self, events: Vec<&Event>) -> Result<(), Error> {
        let mut unconfirmed = UnconfirmedChanges::default();
        for event in events {
            for_each_change(event, |user, (room, _, seq)| {
                if self.env.router.session_owner(user).is_some() {
                    unconfirmed.changes.push(Change::Membership { user, room, seq });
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
    pub(crate) async fn confirm_change(&self, change: Change) -> Result<bool, Error> {
        let unconfirmed = UnconfirmedChanges { changes: vec![change], ..UnconfirmedChanges::default() };
        if self.send_confirmations(unconfirmed, |_| false).await.is_empty() {
            return Ok(true);
        }
        let changes = vec![Change::Unannounced { user: change.user() }];
        self.add_to_outbox(UnconfirmedChanges { changes, ..UnconfirmedChanges::default() }).await?;
        Ok(false)
    }

    /// Concurrent callers share one write of the mark.
    async fn add_to_outbox(&self, unconfirmed: UnconfirmedChanges) -> Result<(), Error> {
        if unconfirmed.is_empty() {
            return Ok(());
        }
        self.outbox.lock().merge(unconfirmed, |user| self.env.router.session_slot(user));
        let revision = self.revision.fetch_add(1, Ordering::SeqCst) + 1;
        let mut last_mark = self.last_mark.lock().await;
        let stored = last_mark.get_or_insert_with(|| Mark { process: Uuid::now_v7().as_u64_pair().1, revision: 0 });
        if stored.revision < revision {
            let mark = Mark { revision: self.revision.load(Ordering::SeqCst), ..*stored };
            self.is_marked.store(true, Ordering::Relaxed);
            self.replace_mark(mark.process, Some(mark)).await?;
            *stored = mark;
        }
        Ok(())
    }

    pub(crate) fn has_unconfirmed_changes(&self) -> bool {
        // A caller that was cancelled may have left changes without a mark.
        self.is_marked.load(Ordering::Relaxed) || !self.outbox.lock().is_empty()
    }

    pub(crate) fn is_retrying(&self) -> bool {
        self.retry_lock.try_lock().is_err()
    }

    /// Sends the outbox to the current session owners, and removes the mark once it is empty. `confirm_locally` takes the changes of
    /// sessions that have moved here. The future must not be cancelled.
    pub(crate) async fn retry(&self, confirm_locally: impl Fn(&UnconfirmedChanges) -> bool) {
        let _retry = self.retry_lock.lock().await;
        let taken = std::mem::take(&mut *self.outbox.lock());
        let failed = self.send_confirmations(taken, confirm_locally).await;
        let last_mark = self.last_mark.lock().await;
        self.outbox.lock().merge(failed, |user| self.env.router.session_slot(user));
        let is_done = self.is_marked.load(Ordering::Relaxed) && self.outbox.lock().is_empty();
        let Some(mark) = last_mark.filter(|_| is_done) else { return };
        if self.replace_mark(mark.process, None).await.is_ok() {
            self.is_marked.store(false, Ordering::Relaxed);
        }
    }

    /// The marks of the node's processes that have unconfirmed changes, or had some when they failed.
    pub(crate) async fn marks_of(&self, node: NodeId) -> Result<Vec<Mark>, Error> {
        let stored = self.env.records.fetch::<Marks>(Marks::key_of(node)).await?;
        Ok(stored.map(|(row, _)| row.marks).unwrap_or_default())
    }

    /// Returns the changes that remain unconfirmed.
    async fn send_confirmations(
        &self,
        unconfirmed: UnconfirmedChanges,
        confirm_locally: impl Fn(&UnconfirmedChanges) -> bool,
    ) -> UnconfirmedChanges {
        let mut calls = Vec::new();
        for (owner, part) in
            unconfirmed.into_requests(|user| self.env.router.session_slot(user), |slot| self.env.ring.placement(slot).owner)
        {
            if owner != self.env.ring.node() || !confirm_locally(&part) {
                calls.push(self.request_confirmation(owner, part));
            }
        }
        let mut failed = UnconfirmedChanges::default();
        for part in join_all(calls).await.into_iter().flatten() {
            failed.merge(part, |user| self.env.router.session_slot(user));
        }
        failed
    }

    /// Returns `part` if `owner` did not confirm it.
    async fn request_confirmation(&self, owner: NodeId, part: UnconfirmedChanges) -> Option<UnconfirmedChanges> {
        let changes = part.changes.iter().copied().map(Change::to_wire).collect();
        let request = PeerRequest::ConfirmChanges { changes, slots: part.slots.iter().copied().collect() };
        let response = tokio::time::timeout(CONFIRM_TIMEOUT, self.env.peers.rpc(owner, &request)).await;
        (!matches!(response, Ok(Some(PeerResponse::ConfirmChanges {})))).then_some(part)
    }

    /// The write is conditional, so that one which timed out cannot undo a later one.
    async fn replace_mark(&self, process: u64, mark: Option<Mark>) -> Result<(), Error> {
        let node = self.env.ring.node();
        let (mut marks, expect) = match self.env.records.fetch::<Marks>(Marks::key_of(node)).await? {
            Some((row, version)) => (row.marks, Expect::Version(version)),
            None => (Vec::new(), Expect::Absent),
        };
        marks.retain(|other| other.process != process);
        marks.drain(..marks.len().saturating_sub(FAILED_MARKS_MAX));
        marks.extend(mark);
        match self.env.records.store(&Marks { node, marks }, expect).await? {
            Put::Done { .. } => Ok(()),
            _ => Err(Error::Unknown("the record of unconfirmed membership changes was written concurrently".into())),
        }
    }
}
