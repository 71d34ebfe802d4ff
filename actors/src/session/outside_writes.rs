//! The rule for a user's own state: whoever writes it outside the session makes the session's owner learn of it. The owner then reads the
//! user's rows again, and has every connection compared with them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use cluster::NodeId;
use futures_util::future::try_join;
use futures_util::{StreamExt, stream};
use schema::peer::{PeerMessage, ReadMarker, Topic};
use schema::record::DraftRow;
use schema::timing::Backoff;
use schema::{RoomId, UserId};
use store::{Error, RecordsExt};
use tokio::sync::{Semaphore, oneshot};

use super::core::Input;
use super::unsaved_markers::{UnsavedMarker, marker_row};
use super::{SessionMessage, Sessions};
use crate::delivery::stored_receipts::UnsavedReceipt;
use crate::delivery::write_buffer::{Position, WriteBuffer};
use crate::history::Confirmation;
use crate::routing::Change;
use crate::routing::reconciler::CHANGES_MAX;

const BACKGROUND_TASKS_MAX: usize = 10_000;
const CONFIRMATIONS_PER_TASK: usize = 64;
const BACKOFF: Backoff = Backoff::new(Duration::from_millis(500), Duration::from_secs(2));

/// The writes that continue without their sessions' actors.
pub struct BackgroundSaves {
    pub(super) markers: Arc<WriteBuffer<UnsavedMarker>>,
    /// Counts and limits the tasks that confirm late writes.
    confirmations: Arc<Semaphore>,
}

impl BackgroundSaves {
    pub fn is_empty(&self) -> bool {
        self.markers.len() == 0 && self.is_confirmed()
    }

    pub(crate) fn is_confirmed(&self) -> bool {
        self.confirmations.available_permits() == BACKGROUND_TASKS_MAX
    }
}

impl Default for BackgroundSaves {
    fn default() -> Self {
        Self { markers: Arc::default(), confirmations: Arc::new(Semaphore::new(BACKGROUND_TASKS_MAX)) }
    }
}

impl Sessions {
    /// Stores a marker that came over REST, and passes it to the session. Errors: the outcome is unknown.
    pub(crate) async fn store_marker(self: &Arc<Self>, user: UserId, room: RoomId, marker: ReadMarker) -> Result<(), Error> {
        let receipt = UnsavedReceipt { read: marker.seq, delivered: marker.delivered };
        self.env.records.put_max_many(receipt.rows((room, user)).chain([marker_row(user, room, marker)]).collect()).await?;
        if self.env.peers.is_clustered() {
            self.env.peers.record_marker(user, room, marker);
        }
        let Some(owner) = self.env.router.session_owner(user) else { return self.apply_stored_marker(user, room, marker).await };
        let ReadMarker { seq, ordinal, delivered } = marker;
        self.env.peers.send(owner, &PeerMessage::ReadMarker { user, room, seq, ordinal, is_resend: false, delivered });
        // The marker is acknowledged even if its message is still on its way, so that message must not clear a later unread flag.
        let confirmed = self.confirmations.confirm_change(Change::Marker { user, room, seq });
        let (_, draft) = try_join(confirmed, self.env.records.fetch::<DraftRow>(DraftRow::key_of(user, room))).await?;
        let has_flag = draft.is_some_and(|(row, _)| row.unread_from.is_some());
        if has_flag && !self.confirmations.confirm_change(Change::ClearUnread { user, room }).await? {
            return Err(Error::Unknown("the session's owner did not clear the unread flag".into()));
        }
        Ok(())
    }

    /// Has a local session take a stored marker and clear the room's unread flag. Errors: the flag may still be set in the store.
    pub(crate) async fn apply_stored_marker(self: &Arc<Self>, user: UserId, room: RoomId, marker: ReadMarker) -> Result<(), Error> {
        let grant = self.env.router.session_grant(user);
        let input = Input::stored_marker(room, marker);
        if !self.handle_passively(user, &input) {
            let (response, is_saved) = oneshot::channel();
            self.send_to_session(user, SessionMessage::StoredMarker { input, response });
            if is_saved.await != Ok(true) {
                return Err(Error::Unknown("the session could not store its state".into()));
            }
        }
        self.confirm_grant(user, grant).await
    }

    /// Handles another node's message about a marker that it has stored. The session stays passive if it can.
    pub(crate) fn receive_stored_marker(self: &Arc<Self>, user: UserId, room: RoomId, marker: ReadMarker) {
        if !self.handle_passively(user, &Input::stored_marker(room, marker)) {
            self.resend_marker(user, room, marker);
        }
    }

    /// Must follow any other write that another owner of these sessions may not have read. Each comes with the grant under which the
    /// change was accepted. Returns false if too many confirmations are pending.
    pub(super) fn confirm_later(self: &Arc<Self>, sessions: Vec<(UserId, u64)>) -> bool {
        let Ok(permit) = self.background_saves.confirmations.clone().try_acquire_owned() else { return false };
        let ctx = Arc::downgrade(self);
        tokio::spawn(async move {
            let _permit = permit;
            let ctx = &ctx;
            let confirm = |(user, grant)| async move {
                let mut backoff = BACKOFF;
                while let Some(ctx) = ctx.upgrade()
                    && ctx.confirm_write(user, grant).await.is_err()
                {
                    drop(ctx);
                    tokio::time::sleep(backoff.next_delay()).await;
                }
            };
            stream::iter(sessions).for_each_concurrent(CONFIRMATIONS_PER_TASK, confirm).await;
        });
        true
    }

    /// Errors: it must be called again.
    async fn confirm_write(&self, user: UserId, grant: u64) -> Result<(), Error> {
        if self.env.router.owns_session(user, grant) {
            return self.confirm_grant(user, grant).await;
        }
        if self.env.router.session_owner(user).is_some() {
            return self.confirmations.confirm_change(Change::Unannounced { user }).await.map(drop);
        }
        let grant = self.env.router.session_grant(user);
        self.invalidate_cached_updates(user, true);
        self.reread([user]);
        self.confirm_grant(user, grant).await
    }

    /// Succeeds if no other node can have loaded the session since `grant`, so that any later owner reads what has been written so far.
    pub(super) async fn confirm_grant(&self, user: UserId, grant: u64) -> Result<(), Error> {
        let is_confirmed = self.reader.confirm_ownership(self.env.router.session_slot(user), Confirmation::Now).await?;
        if is_confirmed && self.env.router.owns_session(user, grant) { Ok(()) } else { Err(Error::Unknown("the session has moved".into())) }
    }

    /// The users' snapshots must have been invalidated. A passive session is not activated: the repair of a connection reads its rows.
    pub(crate) fn reread(&self, users: impl IntoIterator<Item = UserId>) {
        self.repair_connections(users.into_iter().filter(|user| !self.directory.send_if_active(*user, SessionMessage::Reload)));
    }

    /// Asks the nodes that hold the users' connections to compare them with the session.
    pub(super) fn repair_connections(&self, users: impl IntoIterator<Item = UserId>) {
        let mut remote: BTreeMap<NodeId, Vec<Topic>> = BTreeMap::new();
        for user in users {
            for attachment in self.presence.attachments(user) {
                match self.env.peers.remote_connection(attachment.connection) {
                    Some((node, _)) => remote.entry(node).or_default().push(Topic::Session(user)),
                    None => self.env.peers.schedule_repair(user, self.env.router.session_slot(user)),
                }
            }
        }
        for (node, topics) in remote {
            topics.chunks(CHANGES_MAX).for_each(|topics| _ = self.env.peers.send(node, &PeerMessage::Renew { topics: topics.to_vec() }));
        }
    }
}
