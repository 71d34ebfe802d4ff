//! The rule for a user's own state: whoever writes it outside the session makes the session's owner learn of it. The owner then reads the
//! user's rows again, and has every connection compared with them.

use std::collections::BTreeMap;

use cluster::NodeId;
use schema::peer::{ExtraMessage, ReadMarker, Topic};
use schema::{RoomId, UserId};
use store::Error;

use super::unsaved::Unsaved;
use super::{SessionMessage, Sessions};
use crate::history::Confirmation;
use crate::routing::reconciler::CHANGES_MAX;
use crate::routing::{marker_change, unannounced_change};

impl Sessions {
    /// Stores a marker that came over REST, and passes it to the session. Errors: the outcome is unknown.
    pub(crate) async fn store_marker(&self, user: UserId, room: RoomId, marker: ReadMarker) -> Result<(), Error> {
        let mut unsaved = Unsaved::default();
        unsaved.add_markers(vec![(room, marker)]);
        unsaved.write(&*self.reader.records, user).await?;
        if self.peers.is_clustered() {
            self.peers.record_marker(user, room, marker);
        }
        let grant = self.router.session_grant(user);
        self.send_marker(user, room, marker, false);
        match self.router.session_owner(user) {
            Some(_) => self.reader.confirm_change(marker_change(user, room, marker.seq)).await,
            None => self.confirm_grant(user, grant).await,
        }
    }

    /// Must follow any other write. Errors: it must be called again.
    pub(super) async fn report_write(&self, user: UserId) -> Result<(), Error> {
        if self.router.session_owner(user).is_some() {
            return self.reader.confirm_change(unannounced_change(user)).await;
        }
        let grant = self.router.session_grant(user);
        self.invalidate_cached_updates(user, true);
        self.reread([user]);
        self.confirm_grant(user, grant).await
    }

    /// Succeeds if no other node can have loaded the session since `grant`, so that any later owner reads what has been written so far.
    pub(super) async fn confirm_grant(&self, user: UserId, grant: u64) -> Result<(), Error> {
        let is_confirmed = self.reader.confirm_ownership(self.router.session_slot(user), Confirmation::Now).await?;
        if is_confirmed && self.router.owns_session(user, grant) { Ok(()) } else { Err(Error::Unknown("the session has moved".into())) }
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
                match self.peers.remote_connection(attachment.connection) {
                    Some((node, _)) => remote.entry(node).or_default().push(Topic::Session(user)),
                    None => self.peers.schedule_repair(user, self.router.session_slot(user)),
                }
            }
        }
        for (node, topics) in remote {
            topics.chunks(CHANGES_MAX).for_each(|topics| _ = self.peers.send_extra(node, &ExtraMessage::Renew { topics: topics.to_vec() }));
        }
    }
}
