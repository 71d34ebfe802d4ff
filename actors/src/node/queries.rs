//! Read-only queries about rooms and users. Non-members get `not_found`. Load shedding rejects most with `busy`, but never an operator's.

use std::collections::BTreeMap;
use std::sync::Arc;

use cluster::NodeId;
use futures_util::future::join_all;
use futures_util::{StreamExt, TryStreamExt, stream};
use schema::authz::Action;
use schema::client::Status;
use schema::error::RequestError;
use schema::peer::{PeerRequest, PeerResponse, SessionRoom};
use schema::server::{RoomState, UserStatus};
use schema::wire::Format;
use schema::{ErrorCode, Role, RoomId, RoomKind, UserId, limits, rest};
use store::code_of;

use super::Node;
use crate::delivery::presence::ANY_ROOM;
use crate::delivery::stored_receipts;
use crate::history::{Confirmation, PageQuery, Pinned, ReadPermit, View, empty_if_damaged, presence_rooms};
use crate::history::{EncodedPage, room_state};
use crate::limits::shed::Class;
use crate::restrictions::{Concealed, RestrictionSource};

/// Maximum concurrent view reads for one room list.
const CONCURRENT_VIEWS_MAX: usize = 64;

impl Node {
    /// Errors: as `Reader::page`.
    pub async fn history(&self, user: UserId, query: PageQuery) -> Result<Arc<rest::Page>, RequestError> {
        self.services.shed.check(Class::History)?;
        let view = self.view(query.room).await?.ok_or(ErrorCode::NotFound)?;
        self.services.reader.page_of(&view, user, query).await
    }

    /// Like [`Self::history`], but returns the page encoded for a connection or for REST.
    pub async fn page(&self, user: UserId, query: PageQuery, format: Format) -> Result<EncodedPage, RequestError> {
        self.services.shed.check(Class::History)?;
        let view = self.view(query.room).await?.ok_or(ErrorCode::NotFound)?;
        self.services.reader.encoded_page_of(&view, user, query, format).await
    }

    /// Returns the page without waiting if it is cached and the user may read it. On `None`, call [`Self::page`].
    pub fn cached_page(&self, user: UserId, query: PageQuery, format: Format) -> Option<EncodedPage> {
        self.services.shed.check(Class::History).ok()?;
        let reader = &self.services.reader;
        let view = Some(query.room).filter(|room| reader.is_ownership_confirmed(reader.slot(*room)));
        let view = view.and_then(|room| self.services.subscribers.view(room))?;
        reader.cached_page(&view, user, query, format)
    }

    /// A page in which edits, reactions and pins do not count towards the limit. Errors: as `Reader::page`.
    pub async fn compact_page(&self, user: UserId, query: PageQuery) -> Result<(rest::Page, ReadPermit), RequestError> {
        self.services.shed.check(Class::History)?;
        let view = self.view(query.room).await?.ok_or(ErrorCode::NotFound)?;
        self.services.reader.compact_page(&view, user, query).await
    }

    /// Returns the room's view, from local subscribers if theirs is current and otherwise through the reader. `None`: no such room.
    pub(super) async fn view(&self, room: RoomId) -> Result<Option<View>, ErrorCode> {
        self.read_view(room).await.map_err(code_of)
    }

    /// Like `view`, for a list of rooms, which leaves out a room whose summary is unreadable.
    pub(super) async fn listed_view(&self, room: RoomId) -> Result<Option<View>, ErrorCode> {
        empty_if_damaged(self.read_view(room).await).map_err(code_of)
    }

    async fn read_view(&self, room: RoomId) -> Result<Option<View>, store::Error> {
        let reader = &self.services.reader;
        let subscribers = &self.services.subscribers;
        let broadcast_view = match reader.owner(room) {
            None if reader.ensure_ownership_confirmed(reader.slot(room)).await? => subscribers.view(room),
            None => None,
            Some(_) => match subscribers.view(room) {
                // The local view is usable if it has reached the owner's head.
                Some(view) if view.head >= reader.head(room, Confirmation::Recent).await? => Some(view),
                _ => None,
            },
        };
        if broadcast_view.is_some() {
            return Ok(broadcast_view);
        }
        reader.cached_view(room).await
    }

    /// Errors: `not_found`; `too_long` for more than `limits::RESUME_ROOM_EVENTS_MAX` events; `bad_request` beyond the head.
    pub async fn state_hash(&self, user: UserId, room: RoomId, from: u64, to: u64) -> Result<String, RequestError> {
        self.services.shed.check(Class::History)?;
        self.check_member(room, user).await?;
        let view = self.services.reader.view(room).await.map_err(code_of)?.ok_or(ErrorCode::NotFound)?;
        if from == 0 || from > to || to > view.head {
            return Err(RequestError::bad_request("fields `from`, `to`: must satisfy 1 <= from <= to <= the room's head"));
        }
        if to - from >= limits::RESUME_ROOM_EVENTS_MAX {
            return Err(RequestError::new(ErrorCode::TooLong, "fields `from`, `to`: range exceeds `resume_room_events_max`"));
        }
        let events = self.services.reader.events(room, from, to).await.map_err(code_of)?;
        Ok(schema::fold::RoomFold::of(room, events.iter().map(|event| &**event)).hash())
    }

    /// The user's rooms, each with a lookup of its unread mentions. Only a list that shows those needs it.
    pub async fn rooms(&self, user: UserId) -> Result<Vec<RoomState>, ErrorCode> {
        let listed = self.services.sessions.rooms_of(user).await?;
        self.room_states(user, listed, true).await
    }

    /// The user's rooms. `mentions` and the read marker are as the session knows them.
    pub async fn listed_rooms(&self, user: UserId) -> Result<Vec<RoomState>, ErrorCode> {
        let listed = self.services.sessions.rooms_of(user).await?;
        self.room_states(user, listed, false).await
    }

    /// Like `listed_rooms`, for those of `rooms` that the user is in.
    pub async fn listed_rooms_among(&self, user: UserId, rooms: Vec<RoomId>) -> Result<Vec<RoomState>, ErrorCode> {
        let listed = self.services.sessions.rooms_among(user, rooms).await?;
        self.room_states(user, listed, false).await
    }

    /// Like `listed_rooms`, for the rooms of some kinds. It reads a room of another kind only once, to learn its kind.
    pub async fn listed_rooms_of_kinds(&self, user: UserId, kinds: &[RoomKind]) -> Result<Vec<RoomState>, ErrorCode> {
        let known = &self.reader().kinds;
        let mut listed = self.services.sessions.rooms_of(user).await?;
        listed.retain(|entry| known.get(entry.room).is_none_or(|kind| kinds.contains(&kind)));
        let mut states = self.room_states(user, listed, false).await?;
        states.iter().for_each(|state| known.insert(state.room, state.kind));
        states.retain(|state| kinds.contains(&state.kind));
        Ok(states)
    }

    async fn room_states(&self, user: UserId, listed: Vec<SessionRoom>, needs_mentions: bool) -> Result<Vec<RoomState>, ErrorCode> {
        let rooms = stream::iter(listed).map(async |entry| {
            let Some(view) = self.listed_view(entry.room).await? else { return Ok::<_, ErrorCode>(None) };
            let entry = if needs_mentions { self.services.reader.with_mentions(user, entry, &view).await } else { entry };
            Ok(Some(room_state(user, &entry, &view)))
        });
        rooms.buffered(CONCURRENT_VIEWS_MAX).try_filter_map(async |room| Ok(room)).try_collect().await
    }

    pub async fn room(&self, user: UserId, room: RoomId) -> Result<RoomState, ErrorCode> {
        self.check_member(room, user).await?;
        let listed = self.services.sessions.rooms_among(user, vec![room]).await?;
        self.room_states(user, listed, true).await?.pop().ok_or(ErrorCode::NotFound)
    }

    pub async fn members(
        &self,
        user: UserId,
        room: RoomId,
        after: Option<UserId>,
        limit: usize,
    ) -> Result<Vec<rest::MemberEntry>, ErrorCode> {
        self.services.shed.check(Class::History).map_err(|refused| refused.code)?;
        self.check_member(room, user).await?;
        let members = self.services.reader.members(room, after, limit).await.map_err(code_of)?;
        Ok(members.into_iter().map(|(user, role)| rest::MemberEntry { user, role }).collect())
    }

    /// Those of `users` who are members, in the same order. `user` must be a member.
    pub async fn members_among(&self, user: UserId, room: RoomId, users: &[UserId]) -> Result<Vec<rest::MemberEntry>, ErrorCode> {
        self.services.shed.check(Class::History).map_err(|refused| refused.code)?;
        self.check_member(room, user).await?;
        let roles = self.services.reader.roles(room, users).await.map_err(code_of)?;
        Ok(users.iter().zip(roles).filter_map(|(user, role)| Some(rest::MemberEntry { user: *user, role: role? })).collect())
    }

    /// The public channels of a workspace, and those private ones that the user is in. Guests see only their own.
    pub async fn channels(
        &self,
        user: UserId,
        workspace: RoomId,
        after: Option<RoomId>,
        limit: usize,
    ) -> Result<Vec<rest::ChannelEntry>, ErrorCode> {
        self.services.shed.check(Class::History).map_err(|refused| refused.code)?;
        let may_browse = match self.authorize(user, workspace, Action::BrowseChannels).await {
            Ok(()) => true,
            Err(ErrorCode::Forbidden) => false,
            Err(code) => return Err(code),
        };
        self.reader().list_channels(user, workspace, after, limit, |entry| may_browse && entry.settings.public).await.map_err(code_of)
    }

    /// Every channel of a workspace, for its owners and moderators.
    pub async fn all_channels(
        &self,
        user: UserId,
        workspace: RoomId,
        after: Option<RoomId>,
        limit: usize,
    ) -> Result<Vec<rest::ChannelEntry>, ErrorCode> {
        self.services.shed.check(Class::History).map_err(|refused| refused.code)?;
        self.authorize(user, workspace, Action::ListAllChannels).await?;
        self.reader().list_channels(user, workspace, after, limit, |_| true).await.map_err(code_of)
    }

    /// The pinned messages of a room above `after`. Errors: `not_found`.
    pub async fn pins(&self, user: UserId, room: RoomId, after: u64, limit: usize, totals: bool) -> Result<Pinned, ErrorCode> {
        self.services.shed.check(Class::History).map_err(|refused| refused.code)?;
        let view = self.readable_view(user, room).await?;
        let reader = self.services.reader.with_reaction_marks(!totals);
        let read = reader.with_permit(room, |reader| async move { reader.pins(room, after, limit).await });
        let (mut pinned, permit) = read.await.map_err(code_of)?;
        pinned.permit = permit;
        if totals {
            pinned.reactions = reader.reaction_totals(room, &view, &pinned.events, Some(user)).await.map_err(code_of)?;
        }
        Ok(pinned)
    }

    /// The read receipts of a room's members, consistent with those sent over WebSockets.
    pub async fn receipts(
        &self,
        user: UserId,
        room: RoomId,
        after: Option<UserId>,
        limit: usize,
    ) -> Result<Vec<rest::ReceiptEntry>, ErrorCode> {
        self.services.shed.check(Class::History).map_err(|refused| refused.code)?;
        self.check_member(room, user).await?;
        let stored = stored_receipts::list(&*self.services.env.records, room, after, limit).await.map_err(code_of)?;
        let last = stored.last().map(|entry| entry.user).filter(|_| stored.len() == limit);
        let mut receipts: BTreeMap<UserId, _> = stored.into_iter().map(|entry| (entry.user, (entry.seq, entry.delivered))).collect();
        // Receipts are saved a few seconds late, so recent ones are merged in.
        let is_on_page = |user: &UserId| after.is_none_or(|after| *user > after) && last.is_none_or(|last| *user <= last);
        for (user, seq, delivered) in self.recent_receipts(room).await.into_iter().filter(|(user, ..)| is_on_page(user)) {
            let receipt = receipts.entry(user).or_default();
            *receipt = (receipt.0.max(seq), receipt.1.max(delivered));
        }
        // On a full page a concealed member keeps an empty entry, because a short page would end the list.
        let members: Vec<UserId> = receipts.keys().copied().take(limit).collect();
        let is_full = receipts.len() >= limit;
        let concealed = join_all(members.iter().map(|member| self.reader().is_concealed_in(*member, room)).collect::<Vec<_>>()).await;
        for (member, _) in members.into_iter().zip(concealed).filter(|(member, is_concealed)| *is_concealed && *member != user) {
            _ = if is_full { receipts.insert(member, (0, 0)) } else { receipts.remove(&member) };
        }
        let entries = receipts.into_iter().map(|(user, (seq, delivered))| rest::ReceiptEntry { user, seq, delivered });
        Ok(entries.take(limit).collect())
    }
    /// If the owner is unreachable, returns nothing; the receipts reach the store a few seconds later.
    async fn recent_receipts(&self, room: RoomId) -> Vec<(UserId, u64, u64)> {
        let Some(owner) = self.services.reader.owner(room) else { return self.services.relay.recent_receipts(room) };
        match self.services.env.peers.rpc(owner, &PeerRequest::Receipts { room }).await {
            Some(PeerResponse::Receipts { receipts }) => receipts,
            _ => Vec::new(),
        }
    }

    /// The user's role in a room, as of everything applied.
    pub async fn role(&self, room: RoomId, user: UserId) -> Result<Option<Role>, ErrorCode> {
        self.services.reader.role(room, user).await.map_err(code_of)
    }

    /// The room's last applied seq. Errors: `not_found`.
    pub async fn head(&self, room: RoomId) -> Result<u64, ErrorCode> {
        Ok(self.services.reader.view(room).await.map_err(code_of)?.ok_or(ErrorCode::NotFound)?.head)
    }

    /// At most `limit` events after `after`, for an operator, without a permission check. Errors: `not_found`.
    pub async fn export(&self, room: RoomId, after: u64, limit: u64) -> Result<rest::Page, ErrorCode> {
        self.services.reader.page_after(room, after, limit).await.map_err(code_of)?.ok_or(ErrorCode::NotFound)
    }

    /// The presence of `users` as `user` may see it. Costs one store lookup and one RPC per node in all, or two with open presence.
    pub async fn presence_of(&self, user: UserId, users: &[UserId]) -> Result<Vec<UserStatus>, ErrorCode> {
        self.services.shed.check(Class::Presence).map_err(|refused| refused.code)?;
        let mut rooms = self.services.reader.rooms_of(user).await.map_err(code_of)?;
        self.services.reader.remove_hidden(user, &mut rooms).await.map_err(code_of)?;
        self.presence_through(user, rooms.into_keys().collect(), users).await
    }

    /// The presence of `users` as `user` may see it through `rooms`, which are sorted and which `user` is in.
    pub(super) async fn presence_through(&self, user: UserId, rooms: Vec<RoomId>, users: &[UserId]) -> Result<Vec<UserStatus>, ErrorCode> {
        let mut statuses = self.presence_among(user, rooms.clone(), users).await;
        let Some(source) = self.reader().restrictions.get() else { return Ok(statuses) };
        let is_visible = |presence: &UserStatus| presence.user != user && presence.status != Status::Offline;
        let visible: Vec<UserId> = statuses.iter().filter(|presence| is_visible(presence)).map(|presence| presence.user).collect();
        if let Some(load) = source.load_concealed(&visible) {
            load.await?;
        }
        for presence in statuses.iter_mut().filter(|presence| is_visible(presence)) {
            let shared = match source.concealed(presence.user, user) {
                Some(Concealed::Rooms(hidden)) if !hidden.iter().any(|room| rooms.binary_search(room).is_ok()) => continue,
                Some(Concealed::Rooms(hidden)) => rooms.iter().copied().filter(|room| !hidden.contains(room)).collect(),
                Some(Concealed::Everything) | None => Vec::new(),
            };
            *presence = self.presence_among(user, shared, &[presence.user]).await.remove(0);
        }
        if source.has_open_presence() {
            self.reveal_open_presence(&*source, user, &mut statuses).await?;
        }
        Ok(statuses)
    }

    /// Replaces `offline` with the real status where the viewer needs no shared room to see it.
    async fn reveal_open_presence(
        &self,
        source: &dyn RestrictionSource,
        viewer: UserId,
        statuses: &mut [UserStatus],
    ) -> Result<(), ErrorCode> {
        let hidden: Vec<UserId> = statuses.iter().filter(|seen| seen.status == Status::Offline).map(|seen| seen.user).collect();
        let mut online = self.presence_among(UserId::SYSTEM, vec![ANY_ROOM], &hidden).await;
        online.retain(|real| real.status != Status::Offline);
        let involved: Vec<UserId> = online.iter().map(|real| real.user).chain([viewer]).collect();
        if let Some(load) = source.load_concealed(&involved) {
            load.await?;
        }
        for real in online.iter().filter(|real| source.is_presence_open(real.user, viewer) == Some(true)) {
            statuses.iter_mut().filter(|seen| seen.user == real.user).for_each(|seen| *seen = real.clone());
        }
        Ok(())
    }

    /// The presence of `users`, in the same order, as `user` would see it as a member of `rooms`.
    pub async fn presence_among(&self, user: UserId, rooms: Vec<RoomId>, users: &[UserId]) -> Vec<UserStatus> {
        let mut statuses = self.services.presence.statuses_for(user, rooms.iter().copied(), users);
        let mut users_by_owner: BTreeMap<NodeId, Vec<UserId>> = BTreeMap::new();
        for user in users {
            if let Some(owner) = self.services.env.router.session_owner(*user) {
                users_by_owner.entry(owner).or_default().push(*user);
            }
        }
        let calls = users_by_owner.into_iter().map(async |(owner, users)| {
            let request = PeerRequest::Presence { user, rooms: presence_rooms(rooms.clone()), users };
            self.services.env.peers.rpc(owner, &request).await
        });
        for response in join_all(calls).await {
            // Users whose session owner is unreachable are reported as offline.
            let Some(PeerResponse::Presence { users: remote }) = response else { continue };
            for status in remote {
                statuses.iter_mut().filter(|current| current.user == status.user).for_each(|current| *current = status.clone());
            }
        }
        statuses
    }

    pub(super) async fn check_member(&self, room: RoomId, user: UserId) -> Result<(), ErrorCode> {
        self.authorize(user, room, Action::Read).await
    }
}
