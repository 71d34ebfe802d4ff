//! The operations on open rooms and large audiences.

use std::collections::BTreeSet;

use schema::client::{Messages, Status};
use schema::error::RequestError;
use schema::server::UserStatus;
use schema::snapshot::ViewerPage;
use schema::viewer::MessagePage;
use schema::{ErrorCode, RoomId, ServerEvent, UserId, limits, rest};
use store::code_of;

use super::Node;
use crate::delivery::ViewerRequest;
use crate::delivery::worker_queue::EncodedEvent;
use crate::history::{PageQuery, finish};
use crate::limits::RETRY_NODE_MS;
use crate::limits::shed::Class;

/// The members that one request for online members examines.
const MEMBERS_SCANNED_MAX: usize = 2_000;

impl Node {
    /// Subscribes a connection to an open room, and responds to its request. On error, the caller must send the refusal.
    pub async fn subscribe_viewer(&self, request: ViewerRequest) -> Result<(), RequestError> {
        let shed = self.services.shed.check(Class::History);
        shed.map_err(|error| RequestError { retry_after_ms: Some(RETRY_NODE_MS), ..error })?;
        self.services.delivery.subscribe_viewer(&self.services.env.config, request).await
    }

    /// Reports a change in the number of the room's viewers on an I/O worker.
    pub fn add_viewers(&self, room: RoomId, change: i32) {
        self.services.delivery.add_viewers(room, change);
    }

    /// The room's viewers on all nodes if this node owns the room. The other nodes report their shares every few seconds.
    pub fn viewer_total(&self, room: RoomId) -> u32 {
        self.services.delivery.relay.viewer_total(room)
    }

    /// Ends the user's subscriptions as a viewer to the room `scope`, or to the channels of that workspace, on all nodes.
    pub fn end_viewing(&self, user: UserId, scope: RoomId) {
        self.services.delivery.end_viewing(user, scope);
    }

    /// A compact page with the names of its authors. Errors: as [`Self::compact_page`].
    pub async fn message_page(&self, user: UserId, request: Messages) -> Result<MessagePage, RequestError> {
        let Messages { id, room, before, limit, totals } = request;
        let (page, _permit) = self.compact_page(user, PageQuery { room, before, limit, totals, ..PageQuery::default() }).await?;
        let rest::Page { from, to, head, events, marks, reactions, .. } = page;
        let authors = self.reader().authors_of(&events).await.map_err(code_of)?;
        Ok(MessagePage { id, room, from, to, head, events, marks, reactions, authors })
    }

    /// The response to `messages` for a viewer of level 5. The caller must know that the connection views the room.
    pub async fn viewer_page(
        &self,
        user: Option<UserId>,
        Messages { id, room, before, limit, .. }: Messages,
    ) -> Result<EncodedEvent, RequestError> {
        self.services.shed.check(Class::History)?;
        let view = self.view(room).await?.ok_or(ErrorCode::NotFound)?;
        let reader = self.services.reader.without_reactions();
        let (page, _permit) = reader.compact_page(&view, UserId::SYSTEM, PageQuery { room, before, limit, ..PageQuery::default() }).await?;
        let rest::Page { from, to, head, events, marks, .. } = page;
        let authors = reader.authors_of(&events).await.map_err(code_of)?;
        let messages = finish(events, &marks);
        let seqs: BTreeSet<u64> = messages.iter().map(|message| message.event.seq).collect();
        let counted = self.services.subscribers.page_totals(room, &seqs, user).await.ok_or(ErrorCode::Unavailable)?;
        // Clients keep the totals with the highest head, so the page must not claim one that this node has yet to announce.
        let head = head.min(counted.head);
        let page = ViewerPage { id, room, from, to, head, messages, totals: counted.totals, own: counted.own, authors };
        Ok(EncodedEvent::new(ServerEvent::ViewerPage(Box::new(page))))
    }

    /// Up to `limit` members after `after` who are not offline, and the member to continue after. A short page may not be the last.
    pub async fn online_members(
        &self,
        user: UserId,
        room: RoomId,
        mut after: Option<UserId>,
        limit: usize,
    ) -> Result<(Vec<UserStatus>, Option<UserId>), ErrorCode> {
        self.services.shed.check(Class::Presence).map_err(|refused| refused.code)?;
        let rooms = self.reader().without_hidden(user, vec![room]).await.map_err(code_of)?;
        let mut online = Vec::new();
        for _ in 0..MEMBERS_SCANNED_MAX / limits::PAGE_MAX {
            let members: Vec<UserId> = self.members(user, room, after, limits::PAGE_MAX).await?.iter().map(|member| member.user).collect();
            let statuses = self.presence_through(user, rooms.clone(), &members).await?;
            online.extend(statuses.into_iter().filter(|presence| presence.status != Status::Offline));
            after = members.get(limits::PAGE_MAX - 1).copied();
            if online.len() > limit {
                online.truncate(limit);
                after = online.last().map(|presence| presence.user);
            }
            if after.is_none() || online.len() == limit {
                break;
            }
        }
        Ok((online, after))
    }
}
