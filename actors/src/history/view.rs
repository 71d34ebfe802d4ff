//! Reads a room's view (kind, settings, size and head) and its members' roles.

use std::sync::Arc;

use futures_util::future::try_join_all;
use schema::future::boxed;
use schema::peer::{PeerRequest, PeerResponse, SessionRoom};
use schema::record::MemberRow;
use schema::server::RoomState;
use schema::{Event, EventBody, Role, RoomId, UserId};
use store::{Range, RecordsExt};

use super::summary::{StoredView, view_of};
use super::{Confirmation, Reader, TailSource};
use crate::journal::{View, changes_summary};

/// Returns the user's latest role in the tail (`None` for a non-member) and the seq that set it.
pub(super) fn last_membership(user: UserId, tail: &[Arc<Event>]) -> Option<(Option<Role>, u64)> {
    tail.iter().rev().find_map(|event| match &event.body {
        EventBody::Member { user: member, role, .. } if *member == user => Some((*role, event.seq)),
        EventBody::Created { members, .. } => Some((members.iter().find(|m| m.user == user).map(|m| m.role), event.seq)),
        _ => None,
    })
}

impl Reader {
    /// Returns `None` if the room does not exist.
    pub async fn view(&self, room: RoomId) -> Result<Option<View>, store::Error> {
        let ticket = self.ticket(room);
        let tail = self.tail_outline(room).await?;
        if let Some(view) = self.known(room).and_then(|known| known.view) {
            return Ok(Some(view));
        }
        let stored = match tail.first().map(|e| &e.body) {
            Some(EventBody::Created { .. }) => None,
            _ => self.checked_stored_view(room, tail.is_empty()).await?,
        };
        // Without a summary, the room is deleted or damaged, or a later read has to store one.
        let keeps_summary = stored.as_ref().is_some_and(|stored| stored.has_summary) && !tail.iter().any(|event| changes_summary(event));
        let mut events = tail.iter();
        let Some(mut view) = stored.map(|stored| stored.view).or_else(|| events.next().and_then(|e| View::created(e))) else {
            return Ok(None);
        };
        // A power cut can keep the stored head and lose rows below it, so the whole tail is applied again.
        if let (Some(first), Some(last)) = (events.as_slice().first(), tail.last())
            && (first.seq..=last.seq).contains(&view.head)
        {
            view.head = first.seq - 1;
        }
        events.for_each(|event| view.apply(event));
        if keeps_summary {
            self.remember(room, ticket, |known| known.view = Some(view.clone()));
        }
        Ok(Some(view))
    }

    /// Like `view`, but cached per head. If a remote owner has the view in memory, it is fetched from there instead of the store.
    pub(crate) async fn cached_view(&self, room: RoomId) -> Result<Option<View>, store::Error> {
        let fetched = self.fetch_tail(room, Confirmation::Recent).await?;
        let head = match fetched.source {
            // The head has to be read anyway, and the summary comes with it.
            TailSource::Remote { broadcast_head: None } if fetched.tail.is_empty() => match boxed(self.head_and_summary(room)).await? {
                Some((head, Some(summary))) => return Ok(Some(view_of(head, summary))),
                stored => stored.map_or(0, |(head, _)| head.head),
            },
            _ => self.head_of(room, &fetched).await?,
        };
        let has_remote_view = matches!(fetched.source, TailSource::Remote { broadcast_head: Some(_) });
        let load = async {
            let remote = if has_remote_view { self.fetch_remote_view(room).await } else { None };
            if remote.is_some() { Ok(remote) } else { self.view(room).await }
        };
        self.cache.view(room, head, load).await
    }

    async fn fetch_remote_view(&self, room: RoomId) -> Option<View> {
        match self.env.peers.rpc(self.owner(room)?, &PeerRequest::View { room }).await? {
            // The view is cached for longer than its online count stays valid.
            PeerResponse::View { view } => Some(View { online: 0, ..view.into() }),
            _ => None,
        }
    }

    /// The room as of its last projection. It needs no owner.
    pub(crate) async fn stored_view(&self, room: RoomId) -> Result<Option<View>, store::Error> {
        Ok(self.checked_stored_view(room, false).await?.map(|stored| stored.view))
    }

    async fn checked_stored_view(&self, room: RoomId, is_durable: bool) -> Result<Option<StoredView>, store::Error> {
        boxed(self.read_stored_view(room, is_durable)).await.inspect_err(|error| self.report_damage(room, error))
    }

    /// Returns the user's role as of all applied events.
    pub async fn role(&self, room: RoomId, user: UserId) -> Result<Option<Role>, store::Error> {
        self.role_with_tail(room, user, &self.tail_outline(room).await?).await
    }

    /// Returns whether all `users` are members, according to an owner with this level of confirmation.
    pub(crate) async fn are_members(&self, room: RoomId, users: &[UserId], confirmation: Confirmation) -> Result<bool, store::Error> {
        let tail = self.fetch_tail(room, confirmation).await?.tail;
        let roles = try_join_all(users.iter().map(|user| self.role_with_tail(room, *user, &tail))).await?;
        Ok(roles.iter().all(Option::is_some))
    }

    pub(super) async fn role_with_tail(&self, room: RoomId, user: UserId, tail: &[Arc<Event>]) -> Result<Option<Role>, store::Error> {
        self.role_or_stored(room, user, last_membership(user, tail)).await
    }

    /// Returns the role in `membership`, which is the result of `last_membership`, or else the stored role.
    pub(super) async fn role_or_stored(
        &self,
        room: RoomId,
        user: UserId,
        membership: Option<(Option<Role>, u64)>,
    ) -> Result<Option<Role>, store::Error> {
        match membership.map(|(role, _)| role).or_else(|| self.known(room)?.role(user)) {
            Some(role) => Ok(role),
            None => Ok(self.env.records.fetch::<MemberRow>(MemberRow::key_of(room, user)).await?.map(|(row, _)| row.role)),
        }
    }

    /// Returns the members after `after`, ordered by ID, including changes in the tail.
    pub async fn members(&self, room: RoomId, after: Option<UserId>, limit: usize) -> Result<Vec<(UserId, Role)>, store::Error> {
        let tail = self.tail_outline(room).await?;
        let from = after.map(|user| [user.as_bytes().as_slice(), &[0]].concat()).unwrap_or_default();
        // Each tail event may remove one row from the page, so that many extra rows are read.
        let range = Range::all(MemberRow::key_of(room, UserId::default()), limit + tail.len()).from(from);
        let rows = self.env.records.list::<MemberRow>(range).await?;
        let complete = rows.len() < limit + tail.len();
        let last = rows.last().map(|(row, _)| row.user);
        let mut members: std::collections::BTreeMap<UserId, Role> = rows.into_iter().map(|(row, _)| (row.user, row.role)).collect();
        let in_page = |user: UserId| after.is_none_or(|after| user > after) && (complete || last.is_some_and(|last| user <= last));
        for event in &tail {
            match &event.body {
                EventBody::Created { members: first, .. } => {
                    members.extend(first.iter().filter(|m| in_page(m.user)).map(|m| (m.user, m.role)));
                }
                EventBody::Member { user, role, .. } if in_page(*user) => match role {
                    Some(role) => drop(members.insert(*user, *role)),
                    None => drop(members.remove(user)),
                },
                _ => {}
            }
        }
        Ok(members.into_iter().take(limit).collect())
    }
}

pub fn room_state(user: UserId, session_room: &SessionRoom, view: &View) -> RoomState {
    RoomState {
        room: session_room.room,
        kind: view.kind,
        settings: (*view.settings).clone(),
        role: session_room.role,
        head: view.head,
        ordinal: view.ordinal,
        at: view.at,
        read_seq: session_room.marker.seq.min(view.head),
        read_ordinal: session_room.marker.ordinal.min(view.ordinal),
        unread: None,
        unread_from: session_room.unread_from,
        mentions: session_room.mentions.clone(),
        draft: session_room.draft.clone(),
        peer: view.peer(user),
        members: view.members,
        online: view.online,
        encrypted_since: view.encrypted_since,
    }
}
