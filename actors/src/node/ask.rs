//! What may be asked about rooms and people without changing anything. Members get answers, others `not_found`; a node that
//! is short of memory says `busy` to all but operators.

use std::collections::BTreeMap;
use std::sync::Arc;

use cluster::NodeId;
use futures_util::future::join_all;
use futures_util::{StreamExt, TryStreamExt, stream};
use schema::authz::Action;
use schema::client::Status;
use schema::peer::{Answer, Question};
use schema::record::Receipt;
use schema::server::{RoomState, UserStatus};
use schema::wire::Format;
use schema::{ErrorCode, Role, RoomId, UserId, limits, rest};
use store::{Range, RecordsExt};

use super::Node;
use crate::delivery::room_state;
use crate::error::{Refused, code_of};
use crate::history::EncodedPage;
use crate::history::{PageQuery, Pinned, Sure, View};
use crate::limits::shed::Class;
use crate::restrictions::Concealed;

/// Rooms of one list that are looked at together.
const VIEWS_MAX: usize = 64;

impl Node {
    /// Errors: as `Reader::page`.
    pub async fn history(&self, user: UserId, query: PageQuery) -> Result<Arc<rest::Page>, Refused> {
        self.services.shed.check(Class::History)?;
        let view = self.view(query.room).await?.ok_or(ErrorCode::NotFound)?;
        self.services.reader.page_of(&view, user, query).await
    }

    /// The same as bytes, for a connection or for REST.
    pub async fn page(&self, user: UserId, query: PageQuery, format: Format) -> Result<EncodedPage, Refused> {
        self.services.shed.check(Class::History)?;
        let view = self.view(query.room).await?.ok_or(ErrorCode::NotFound)?;
        self.services.reader.encoded_page_of(&view, user, query, format).await
    }

    /// The same without waiting, if it is in memory and the user may have it. `None`: ask for it.
    pub fn page_at_hand(&self, user: UserId, query: PageQuery, format: Format) -> Option<EncodedPage> {
        self.services.shed.check(Class::History).ok()?;
        let reader = &self.services.reader;
        let view = Some(query.room).filter(|room| reader.is_certain(reader.slot(*room)));
        let view = view.and_then(|room| self.services.subscribers.view(room))?;
        reader.page_at_hand(&view, user, query, format)
    }

    /// A page in which edits, reactions and pins do not count towards the limit. Errors: as `Reader::page`.
    pub async fn compact_page(&self, user: UserId, query: PageQuery) -> Result<rest::Page, Refused> {
        self.services.shed.check(Class::History)?;
        let view = self.view(query.room).await?.ok_or(ErrorCode::NotFound)?;
        self.services.reader.compact_page(&view, user, query).await
    }

    /// The room as it is here, if that is all there is of it, or by whoever has it. `None`: there is none.
    async fn view(&self, room: RoomId) -> Result<Option<View>, ErrorCode> {
        let (reader, subscribers) = (&self.services.reader, &self.services.subscribers);
        let shown = match reader.owner(room) {
            None if reader.makes_certain(reader.slot(room)).await.map_err(code_of)? => subscribers.view(room),
            None => None,
            Some(_) => match subscribers.view(room) {
                // As far as it is shown here it need not be read.
                Some(view) if view.head >= reader.head(room, Sure::Lately).await.map_err(code_of)? => Some(view),
                _ => None,
            },
        };
        if shown.is_some() {
            return Ok(shown);
        }
        reader.kept_view(room).await.map_err(code_of)
    }

    /// Errors: `not_found`; `too_long` for more than `limits::RESUME_ROOM_EVENTS_MAX` events; `bad_request` beyond the head.
    pub async fn state_hash(&self, user: UserId, room: RoomId, from: u64, to: u64) -> Result<String, Refused> {
        self.services.shed.check(Class::History)?;
        self.check_member(room, user).await?;
        let view = self.services.reader.view(room).await.map_err(code_of)?.ok_or(ErrorCode::NotFound)?;
        if from == 0 || from > to || to > view.head {
            return Err(Refused::bad("fields `from`, `to`: must satisfy 1 <= from <= to <= the room's head"));
        }
        if to - from >= limits::RESUME_ROOM_EVENTS_MAX {
            return Err(Refused { code: ErrorCode::TooLong, why: "fields `from`, `to`: range exceeds `resume_room_events_max`" });
        }
        let events = self.services.reader.events(room, from, to).await.map_err(code_of)?;
        Ok(schema::fold::RoomFold::of(room, events.iter().map(|event| &**event)).hash())
    }

    pub async fn rooms(&self, user: UserId) -> Result<Vec<RoomState>, ErrorCode> {
        self.rooms_that(user, |_| true).await
    }

    /// Of the others nothing is read.
    async fn rooms_that(&self, user: UserId, are_wanted: impl Fn(RoomId) -> bool) -> Result<Vec<RoomState>, ErrorCode> {
        let own = match self.services.router.home(user) {
            None => self.services.sessions.own_rooms(user).await?,
            Some(home) => match self.services.peers.ask(home, &Question::Rooms { user }).await {
                Some(Answer::Rooms { rooms }) => rooms,
                _ => return Err(ErrorCode::Unavailable),
            },
        };
        let own = own.into_iter().filter(|own| are_wanted(own.room));
        let rooms = stream::iter(own).map(async |own| {
            let Some(view) = self.view(own.room).await? else { return Ok::<_, ErrorCode>(None) };
            Ok(Some(room_state(user, &self.services.reader.with_mentions(user, own, &view).await, &view)))
        });
        rooms.buffered(VIEWS_MAX).try_filter_map(async |room| Ok(room)).try_collect().await
    }

    pub async fn room(&self, user: UserId, room: RoomId) -> Result<RoomState, ErrorCode> {
        self.check_member(room, user).await?;
        self.rooms_that(user, |own| own == room).await?.pop().ok_or(ErrorCode::NotFound)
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
    pub async fn pins(&self, user: UserId, room: RoomId, after: u64, limit: usize) -> Result<Pinned, ErrorCode> {
        self.services.shed.check(Class::History).map_err(|refused| refused.code)?;
        self.check_member(room, user).await?;
        self.services.reader.pins(room, after, limit).await.map_err(code_of)
    }

    /// How far the members of a room have read, as sockets were told.
    pub async fn receipts(
        &self,
        user: UserId,
        room: RoomId,
        after: Option<UserId>,
        limit: usize,
    ) -> Result<Vec<rest::ReceiptEntry>, ErrorCode> {
        self.services.shed.check(Class::History).map_err(|refused| refused.code)?;
        self.check_member(room, user).await?;
        let from = after.map(|user| [user.as_bytes().as_slice(), &[0]].concat()).unwrap_or_default();
        let range = Range::all(Receipt::key_of(room, UserId::default()), limit).from(from);
        let rows = self.services.reader.records.list::<Receipt>(range).await.map_err(code_of)?;
        let last = rows.last().map(|(row, _)| row.user).filter(|_| rows.len() == limit);
        let mut receipts: BTreeMap<UserId, (u64, u64)> = rows.into_iter().map(|(row, _)| (row.user, (row.seq, row.delivered))).collect();
        // Sessions save it seconds later.
        let is_here = |user: &UserId| after.is_none_or(|after| *user > after) && last.is_none_or(|last| *user <= last);
        for (user, seq, delivered) in self.recent_receipts(room).await.into_iter().filter(|(user, ..)| is_here(user)) {
            let known = receipts.entry(user).or_default();
            *known = (known.0.max(seq), known.1.max(delivered));
        }
        // On a full page a concealed member keeps an empty entry, because a short page would end the list.
        let (members, is_full): (Vec<UserId>, _) = (receipts.keys().copied().take(limit).collect(), receipts.len() >= limit);
        let concealed = join_all(members.iter().map(|member| self.reader().is_concealed_in(*member, room)).collect::<Vec<_>>()).await;
        for (member, _) in members.into_iter().zip(concealed).filter(|(member, is_concealed)| *is_concealed && *member != user) {
            _ = if is_full { receipts.insert(member, (0, 0)) } else { receipts.remove(&member) };
        }
        let entries = receipts.into_iter().map(|(user, (seq, delivered))| rest::ReceiptEntry { user, seq, delivered });
        Ok(entries.take(limit).collect())
    }
    /// What is not heard is read a few seconds later.
    async fn recent_receipts(&self, room: RoomId) -> Vec<(UserId, u64, u64)> {
        let Some(owner) = self.services.reader.owner(room) else { return self.services.relay.recent_receipts(room) };
        match self.services.peers.ask(owner, &Question::Receipts { room }).await {
            Some(Answer::Receipts { receipts }) => receipts,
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

    /// The page of at most `limit` events after `after`, for an operator: no right to read is asked for. Errors: `not_found`.
    pub async fn export(&self, room: RoomId, after: u64, limit: u64) -> Result<rest::Page, ErrorCode> {
        self.services.reader.page_after(room, after, limit).await.map_err(code_of)?.ok_or(ErrorCode::NotFound)
    }

    /// How these people are, as this one may know it: a status is for those who share a room. One look into the store,
    /// and one question to a node, however many are asked for.
    pub async fn presence_of(&self, user: UserId, users: &[UserId]) -> Result<Vec<UserStatus>, ErrorCode> {
        self.services.shed.check(Class::Presence).map_err(|refused| refused.code)?;
        let rooms = self.services.reader.rooms_of(user).await.map_err(code_of)?;
        let rooms: Vec<RoomId> = rooms.into_keys().collect();
        let mut statuses = self.presence_among(user, rooms.clone(), users).await;
        let Some(source) = self.reader().restrictions.get() else { return Ok(statuses) };
        let is_visible = |seen: &UserStatus| seen.user != user && seen.status != Status::Offline;
        let visible: Vec<UserId> = statuses.iter().filter(|seen| is_visible(seen)).map(|seen| seen.user).collect();
        if let Some(load) = source.load_concealed(&visible) {
            load.await?;
        }
        for seen in statuses.iter_mut().filter(|seen| is_visible(seen)) {
            let shared = match source.concealed(seen.user, user) {
                Some(Concealed::Rooms(hidden)) if !hidden.iter().any(|room| rooms.binary_search(room).is_ok()) => continue,
                Some(Concealed::Rooms(hidden)) => rooms.iter().copied().filter(|room| !hidden.contains(room)).collect(),
                Some(Concealed::Everything) | None => Vec::new(),
            };
            *seen = self.presence_among(user, shared, &[seen.user]).await.remove(0);
        }
        Ok(statuses)
    }

    /// The presence of `users`, in the same order, as `user` would see it as a member of `rooms`.
    pub async fn presence_among(&self, user: UserId, rooms: Vec<RoomId>, users: &[UserId]) -> Vec<UserStatus> {
        let mut seen = self.services.presence.seen_from(user, rooms.iter().copied(), users);
        let mut homes: BTreeMap<NodeId, Vec<UserId>> = BTreeMap::new();
        for user in users {
            if let Some(home) = self.services.router.home(*user) {
                homes.entry(home).or_default().push(*user);
            }
        }
        let asks = homes.into_iter().map(async |(home, users)| {
            let question = Question::Presence { user, rooms: rooms.clone(), users };
            self.services.peers.ask(home, &question).await
        });
        for answer in join_all(asks).await {
            // Of those whose home cannot be asked it is said that they are offline.
            let Some(Answer::Presence { users: told }) = answer else { continue };
            for status in told {
                seen.iter_mut().filter(|known| known.user == status.user).for_each(|known| *known = status.clone());
            }
        }
        seen
    }

    pub(super) async fn check_member(&self, room: RoomId, user: UserId) -> Result<(), ErrorCode> {
        self.authorize(user, room, Action::Read).await
    }
}
