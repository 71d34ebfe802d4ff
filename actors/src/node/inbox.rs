//! A user's rooms by recent activity, unread counts, and pages of messages. Everything is computed at read time, with bounded work.

use std::cmp::Reverse;
use std::collections::HashMap;

use futures_util::future::{BoxFuture, join_all, try_join_all};
use schema::error::RequestError;
use schema::peer::SessionRoom;
use schema::rest::OlderUnread;
use schema::server::RoomState;
use schema::{ErrorCode, RoomId, RoomKind, UserId};
use store::code_of;

use super::Node;
use crate::history::{AnnotatedMessages, Counted, OverBudget, PageStart, ScanBudget, Unread, View, empty_if_damaged, room_state};
use crate::limits::shed::Class;

/// The rooms that one request tests against its filters. After that the page is returned short.
const EXAMINED_MAX: usize = 1_000;
const BATCH_MIN: usize = 8;
const BATCH_MAX: usize = 32;
/// The rooms of one list whose unread messages are counted.
const COUNTED_MAX: usize = 200;

/// A room's place in the inbox: the time of its latest event, and its ID to break ties. Higher positions come first.
/// An imported message counts with its original time.
pub type InboxPosition = (u64, RoomId);

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum UnreadFilter {
    #[default]
    Any,
    /// Rooms with messages above the read marker, even if none of them counts.
    AboveMarker,
    /// Rooms whose unread count is above 0.
    Unread,
}

#[derive(Clone, Copy, Debug, Default)]
pub struct InboxQuery {
    /// The `next` of the previous page.
    pub after: Option<InboxPosition>,
    pub limit: usize,
    pub kind: Option<RoomKind>,
    pub workspace: Option<RoomId>,
    pub archived: Option<bool>,
    pub unread: UnreadFilter,
}

impl InboxQuery {
    fn matches(&self, view: &View) -> bool {
        view.kind != RoomKind::Workspace
            && self.kind.is_none_or(|kind| kind == view.kind)
            && self.workspace.is_none_or(|workspace| view.settings.workspace == Some(workspace))
            && self.archived.is_none_or(|archived| archived == view.settings.archived)
    }
}

/// Filters an inbox by data that a feature stores.
pub trait RoomSelection: Sync {
    /// Runs for each of the user's rooms, so it must be cheap. A room that fails does not count as examined.
    fn admits(&self, room: RoomId, ordinal: u64) -> bool;

    /// Whether each room matches, in the same order. It gets only admitted rooms, and only as many as the page needs.
    fn matches<'a>(&'a self, rooms: &'a [RoomId]) -> BoxFuture<'a, Result<Vec<bool>, store::Error>>;
}

#[derive(Clone, Debug)]
pub struct InboxEntry {
    /// Includes `unread`.
    pub state: RoomState,
    /// The seqs of the messages that `state.unread` leaves out.
    pub uncounted: Vec<u64>,
    pub older: Option<OlderUnread>,
    /// The view as of which the user is a member.
    view: View,
}

/// A room that may belong on the page, with its position as of `head`.
#[derive(Clone, Copy)]
struct Candidate<'a> {
    position: InboxPosition,
    head: u64,
    entry: &'a SessionRoom,
}

/// The budgets of one request's unread counts. The first room has its own, so that every request makes progress.
struct Budgets {
    first: ScanBudget,
    others: ScanBudget,
}

impl Budgets {
    fn new(events_per_count: u64) -> Self {
        Self { first: ScanBudget::new(events_per_count), others: ScanBudget::new(events_per_count) }
    }

    fn at(&self, position: usize) -> &ScanBudget {
        if position == 0 { &self.first } else { &self.others }
    }
}

impl Node {
    /// Returns a page of the user's rooms, and where the next page starts. Workspaces are left out, because they have no messages,
    /// and so are declined requests.
    pub async fn inbox(&self, user: UserId, query: InboxQuery) -> Result<(Vec<InboxEntry>, Option<InboxPosition>), RequestError> {
        self.inbox_page(user, query, Counted::All, None).await
    }

    /// Like `inbox`, for the rooms of `selection`.
    pub async fn selected_inbox(
        &self,
        user: UserId,
        query: InboxQuery,
        selection: &dyn RoomSelection,
    ) -> Result<(Vec<InboxEntry>, Option<InboxPosition>), RequestError> {
        self.inbox_page(user, query, Counted::All, Some(selection)).await
    }

    /// Like `inbox`, but replies that were sent only to a thread are uncounted too, except in direct rooms.
    pub async fn timeline_inbox(&self, user: UserId, query: InboxQuery) -> Result<(Vec<InboxEntry>, Option<InboxPosition>), RequestError> {
        self.inbox_page(user, query, Counted::Timeline, None).await
    }

    async fn inbox_page(
        &self,
        user: UserId,
        query: InboxQuery,
        counted: Counted,
        selection: Option<&dyn RoomSelection>,
    ) -> Result<(Vec<InboxEntry>, Option<InboxPosition>), RequestError> {
        self.services.shed.check(Class::History)?;
        let mut listed = self.services.sessions.rooms_of(user).await?;
        listed.retain(|entry| query.kind.is_none_or(|kind| (kind == RoomKind::Direct) == entry.room.is_direct()));
        if let Some(source) = self.reader().restrictions.get() {
            let declined = source.declined_rooms(user).await?;
            listed.retain(|entry| !declined.contains(&entry.room));
        }
        let ids: Vec<RoomId> = listed.iter().map(|entry| entry.room).collect();
        let activity = self.reader().activity_of(&ids).await.map_err(code_of)?;
        let mut candidates: Vec<Candidate<'_>> = Vec::new();
        for (entry, (head, ordinal, at)) in listed.iter().zip(activity) {
            let position = (at, entry.room);
            let may_be_unread = ordinal > entry.marker.ordinal || entry.unread_from.is_some();
            let is_admitted = selection.is_none_or(|selection| selection.admits(entry.room, ordinal));
            if is_admitted && query.after.is_none_or(|after| position < after) && (may_be_unread || query.unread == UnreadFilter::Any) {
                candidates.push(Candidate { position, head, entry });
            }
        }
        candidates.sort_unstable_by_key(|candidate| Reverse(candidate.position));
        let mut page = Vec::new();
        let mut examined = 0;
        let end = candidates.len().min(EXAMINED_MAX);
        let budgets = Budgets::new(self.services.env.config.unread_scan_events);
        'page: while page.len() < query.limit && examined < end {
            let batch = &candidates[examined..end.min(examined + (query.limit - page.len()).clamp(BATCH_MIN, BATCH_MAX))];
            let rooms: Vec<RoomId> = batch.iter().map(|candidate| candidate.entry.room).collect();
            let matches = match selection {
                Some(selection) => selection.matches(&rooms).await.map_err(code_of)?,
                None => vec![true; rooms.len()],
            };
            let matching: Vec<usize> = (0..batch.len()).filter(|index| matches[*index]).collect();
            let reads: Vec<_> = matching
                .into_iter()
                .map(|index| self.inbox_entry(user, batch[index], &query, counted, budgets.at(examined + index)))
                .collect();
            let mut entries = try_join_all(reads).await?.into_iter();
            for is_match in matches {
                if page.len() < query.limit {
                    if is_match {
                        // The next page starts with a room that is over the budget.
                        let Some(Ok(entry)) = entries.next() else { break 'page };
                        page.extend(entry);
                    }
                    examined += 1;
                }
            }
        }
        let next = candidates[..examined].last().filter(|_| examined < candidates.len()).map(|candidate| candidate.position);
        Ok((page, next))
    }

    async fn inbox_entry(
        &self,
        user: UserId,
        candidate: Candidate<'_>,
        query: &InboxQuery,
        counted: Counted,
        budget: &ScanBudget,
    ) -> Result<Result<Option<InboxEntry>, OverBudget>, ErrorCode> {
        let Candidate { position, head, entry } = candidate;
        let reader = self.reader();
        let Some(view) = self.listed_view(entry.room).await?.filter(|view| query.matches(view)) else { return Ok(Ok(None)) };
        // The session may not have heard of a removal yet.
        if !view.is_still_member(entry.since) && !empty_if_damaged(reader.has_member(entry.room, &view, user).await).map_err(code_of)? {
            return Ok(Ok(None));
        }
        let unread_state = reader.unread_state(user, entry, &view, counted, budget).await.map_err(code_of)?;
        let Ok((entry, Unread { count, uncounted, older })) = unread_state else { return Ok(Err(OverBudget)) };
        let mut state = room_state(user, &entry, &view);
        // Clients keep their rows in order by this time.
        if view.head == head {
            state.at = position.0;
        }
        let is_listed = count > 0 || query.unread != UnreadFilter::Unread;
        Ok(Ok(is_listed.then_some(InboxEntry { state: RoomState { unread: Some(count), ..state }, uncounted, older, view })))
    }

    /// Returns the ordinal of each of `rooms` that the user is in.
    pub async fn ordinals(&self, user: UserId, rooms: Vec<RoomId>) -> Result<HashMap<RoomId, u64>, ErrorCode> {
        let listed = self.services.sessions.rooms_among(user, rooms).await?;
        let joined: Vec<RoomId> = listed.iter().map(|entry| entry.room).collect();
        let activity = self.reader().activity_of(&joined).await.map_err(code_of)?;
        Ok(joined.into_iter().zip(activity).map(|(room, (_, ordinal, _))| (room, ordinal)).collect())
    }

    /// Returns the room's last message, and its first members. Both are empty if the room is damaged.
    pub async fn inbox_preview(&self, user: UserId, entry: &InboxEntry) -> Result<(AnnotatedMessages, Vec<UserId>), store::Error> {
        let room = entry.state.room;
        let (mut last, members) = empty_if_damaged(self.reader().preview(room, &entry.view).await)?;
        last.reactions = empty_if_damaged(self.reader().reaction_totals(room, &entry.view, &last.messages, Some(user)).await)?;
        Ok((last, members))
    }

    /// Sets `unread` where it is 0, and in the most recently active of the other rooms. A count that fails or is over the budget is left unset.
    pub async fn set_unread(&self, user: UserId, states: &mut [RoomState]) {
        let mut to_count = Vec::new();
        for state in states {
            if state.ordinal > state.read_ordinal || state.unread_from.is_some() {
                to_count.push(state);
            } else {
                state.unread = Some(0);
            }
        }
        to_count.sort_unstable_by_key(|state| Reverse(state.at));
        to_count.truncate(COUNTED_MAX);
        let budgets = Budgets::new(self.services.env.config.unread_scan_events);
        for (start, batch) in (0..).step_by(BATCH_MAX).zip(to_count.chunks_mut(BATCH_MAX)) {
            if self.services.shed.check(Class::History).is_err() {
                return;
            }
            let counts: Vec<_> = batch
                .iter()
                .enumerate()
                .map(|(index, state)| self.reader().count_unread(user, state, Counted::All, budgets.at(start + index)))
                .collect();
            let counts = join_all(counts).await;
            for (state, unread) in batch.iter_mut().zip(counts) {
                state.unread = unread.ok().and_then(Result::ok).map(|unread| unread.count);
            }
        }
    }

    /// Returns up to `limit` messages. With no `member`, it checks no permission. Errors: `not_found`.
    pub async fn transcript(
        &self,
        member: Option<UserId>,
        room: RoomId,
        start: PageStart,
        limit: usize,
    ) -> Result<AnnotatedMessages, RequestError> {
        self.services.shed.check(Class::History)?;
        let view = self.view(room).await?.ok_or(ErrorCode::NotFound)?;
        if let Some(user) = member
            && !self.reader().has_member(room, &view, user).await.map_err(code_of)?
        {
            return Err(ErrorCode::NotFound.into());
        }
        let view = &view;
        let reader = self.reader();
        let (mut page, _permit) =
            reader.with_permit(room, |reader| async move { reader.annotated_messages(room, view, start, limit).await }).await?;
        page.reactions = reader.reaction_totals(room, view, &page.messages, member).await?;
        Ok(page)
    }
}
