//! History pages: their range, their events and the later annotations of their messages.

use std::sync::Arc;

use bytes::Bytes;
use schema::authz::{Action, Context, Facts, Principal, decide};
use schema::error::RequestError;
use schema::future::boxed;
use schema::record::RoomFloor;
use schema::wire::Format;
use schema::{ErrorCode, Event, EventBody, RoomId, UserId, limits, rest};
use store::code_of;

use super::{ReadPermit, Reader, View};
use crate::journal::weight;

/// Selects a page. At most one of `before`, `after`, `around` and `at` may be set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct PageQuery {
    pub room: RoomId,
    pub before: Option<u64>,
    pub after: Option<u64>,
    pub around: Option<u64>,
    /// Selects the page around the first message at or after this time, in milliseconds since the Unix epoch.
    pub at: Option<u64>,
    pub limit: Option<u16>,
    /// Whether reactions are returned as totals instead of marks.
    pub totals: bool,
}

/// A page that is encoded once and shared by all readers of this format.
#[derive(Clone, Debug)]
pub struct EncodedPage {
    pub room: RoomId,
    /// The seq of the page's last event.
    pub to: u64,
    pub head: u64,
    pub format: Format,
    /// The REST body. On a WebSocket, the request ID is inserted before its fields (`schema::wire::page_envelope`).
    pub bytes: Bytes,
}

impl Reader {
    /// Fails with `not_found` if the room is missing or the user may not read it, and `bad_request` for a bad limit or several positions.
    pub async fn page(&self, user: UserId, query: PageQuery) -> Result<Arc<rest::Page>, RequestError> {
        let view = self.view(query.room).await.map_err(code_of)?.ok_or(ErrorCode::NotFound)?;
        self.page_of(&view, user, query).await
    }

    /// Like `page`, for a caller that already has the room's view.
    pub async fn page_of(&self, view: &View, user: UserId, query: PageQuery) -> Result<Arc<rest::Page>, RequestError> {
        let room = query.room;
        let span = self.span_for(view, user, query).await?;
        let mut permit = ReadPermit::default();
        let mut page = self.cache.page(room, view, span, self.read_permitted(room, view, span, &mut permit)).await?;
        if query.totals {
            let reactions = self.reaction_totals(room, view, &page.events, Some(user)).await?;
            Arc::make_mut(&mut page).reactions = reactions;
        }
        Ok(page)
    }

    /// Like `page_of`, but returns the encoded page.
    pub(crate) async fn encoded_page_of(
        &self,
        view: &View,
        user: UserId,
        query: PageQuery,
        format: Format,
    ) -> Result<EncodedPage, RequestError> {
        let room = query.room;
        // Totals differ between users, so only the rest of the page is shared.
        if query.totals {
            let page = boxed(self.page_of(view, user, query)).await?;
            return Ok(EncodedPage { room, to: page.to, head: page.head, format, bytes: format.encode(&*page) });
        }
        let span = self.span_for(view, user, query).await?;
        let mut permit = ReadPermit::default();
        let page = self.cache.encoded(room, view, span, format, self.read_permitted(room, view, span, &mut permit)).await?;
        Ok(EncodedPage { bytes: permit.attach(page.bytes), ..page })
    }

    /// Returns the encoded page if it needs no read or encoding. After `None`, call `encoded_page_of`.
    pub fn cached_page(&self, view: &View, user: UserId, query: PageQuery, format: Format) -> Option<EncodedPage> {
        let span = span(view, query, self.hides_edit_history(user)).ok()??;
        self.cache.cached_page(query.room, view, user, span, format)
    }

    /// Returns whether the user may read the room, using the role cache.
    pub(crate) async fn has_member(&self, room: RoomId, view: &View, user: UserId) -> Result<bool, store::Error> {
        let role = match self.may_hide(view) {
            true => Box::pin(self.visible_role(room, user)).await?,
            false => self.cache.role(room, view, user, self.role(room, user)).await?,
        };
        Ok(decide(Principal::of(user), Action::Read, &Facts::of(Context::member(role))).is_ok())
    }

    /// Authorises the user and resolves the query to a span. Fails with `not_found` if the user may not read the room.
    pub(super) async fn span_for(&self, view: &View, user: UserId, query: PageQuery) -> Result<Span, RequestError> {
        let room = query.room;
        if !self.has_member(room, view, user).await.map_err(code_of)? {
            return Err(ErrorCode::NotFound.into());
        }
        let is_current_only = self.hides_edit_history(user);
        match (span(view, query, is_current_only)?, query.at) {
            (Some(span), _) => Ok(span),
            (None, at) => {
                let middle = self.first_at(room, view.head, at.unwrap_or(0)).await.map_err(code_of)?;
                let query = PageQuery { around: Some(middle), at: None, ..query };
                Ok(span(view, query, is_current_only)?.expect("an `around` query needs no lookup"))
            }
        }
    }

    /// Returns at most `limit` events after `after`, without authorisation. Returns `None` if the room does not exist.
    pub async fn page_after(&self, room: RoomId, after: u64, limit: u64) -> Result<Option<rest::Page>, store::Error> {
        let Some(view) = self.view(room).await? else { return Ok(None) };
        let from = after.saturating_add(1);
        let span = Span { from, to: after.saturating_add(limit).min(view.head), focus: from, is_current_only: false, has_reactions: true };
        self.read_page(room, &view, span).await.map(Some)
    }

    /// Stores the read's permit in `permit`, which the caller holds for as long as the page.
    async fn read_permitted(&self, room: RoomId, view: &View, span: Span, permit: &mut ReadPermit) -> Result<rest::Page, store::Error> {
        let reader = self.with_reaction_marks(span.has_reactions);
        let (page, acquired) = boxed(reader.with_permit(room, |reader| async move { reader.read_page(room, view, span).await })).await?;
        *permit = acquired;
        Ok(page)
    }

    async fn read_page(&self, room: RoomId, view: &View, span: Span) -> Result<rest::Page, store::Error> {
        boxed(async move {
            let Span { from, to, focus, is_current_only, .. } = span;
            let mut page = rest::Page {
                room,
                from,
                to,
                head: view.head,
                ordinal: view.ordinal,
                events: Vec::new(),
                marks: Vec::new(),
                reactions: Vec::new(),
            };
            if from > to {
                return Ok(page);
            }
            let tail = self.tail_outline(room).await?;
            let events = self.events(room, from, to).await?;
            let mut events = trim_to_fit(&events, focus, PAGE_BYTES_MAX);
            // Every message below the floor is erased, so other pages need not read it.
            let has_erased = events.iter().any(|event| event.body == EventBody::Erased);
            let floor = if has_erased { self.floor(room).await? } else { RoomFloor::default() };
            loop {
                page.from = events.first().map_or(from, |e| e.seq);
                page.to = events.last().map_or(from - 1, |e| e.seq);
                page.marks = self.annotations(room, page.from.max(floor.through + 1), page.to, &tail).await?;
                if events.len() <= 1 || marks_fit(&page.marks) {
                    break;
                }
                self.discard_annotations(&mut page.marks);
                events = trim_to_fit(events, focus, events.iter().map(|event| weight(event)).sum::<usize>() / 2);
            }
            page.marks.extend(self.floor_deletions(floor, page.from, page.to).await?);
            page.marks.sort_by_key(|annotation| annotation.seq);
            page.events = match is_current_only {
                true => Box::pin(self.current_versions(events, &page.marks, &tail)).await?,
                false => events.iter().map(|event| (**event).clone()).collect(),
            };
            Ok(page)
        })
        .await
    }
}

/// Returns `None` for an `at` query, which needs a lookup.
fn span(view: &View, query: PageQuery, is_current_only: bool) -> Result<Option<Span>, RequestError> {
    let limit = query.limit.map_or(limits::PAGE_DEFAULT, usize::from);
    if limit == 0 || limit > limits::PAGE_MAX {
        return Err(RequestError::bad_request("field `limit`: must be between 1 and `page_max`"));
    }
    let limit = limit as u64;
    let has_reactions = !query.totals;
    let ending = |to: u64| Span { from: to.saturating_sub(limit - 1).max(1), to, focus: to, is_current_only, has_reactions };
    let around = |middle: u64| Span { focus: middle, ..ending((middle + limit / 2).min(view.head)) };
    match (query.before, query.after, query.around, query.at) {
        (None, None, None, None) => Ok(Some(ending(view.head))),
        (Some(before), None, None, None) => Ok(Some(ending(before.saturating_sub(1).min(view.head)))),
        (None, Some(after), None, None) => {
            let from = after.saturating_add(1);
            Ok(Some(Span { from, to: after.saturating_add(limit).min(view.head), focus: from, is_current_only, has_reactions }))
        }
        (None, None, Some(middle), None) => Ok(Some(around(middle.clamp(1, view.head)))),
        (None, None, None, Some(_)) => Ok(None),
        _ => Err(RequestError::bad_request("fields `before`, `after`, `around`, `at`: specify at most one")),
    }
}

/// A range of seqs. If the page is too large, the events nearest to `focus` are retained.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Span {
    pub from: u64,
    pub to: u64,
    pub focus: u64,
    /// Whether edited-out text is left out. As part of the cache key, it keeps the pages of viewers apart from those of members.
    pub is_current_only: bool,
    /// Whether the marks include reactions.
    pub has_reactions: bool,
}

/// Maximum bytes of events in a page, and of its marks other than reactions.
pub(super) const PAGE_BYTES_MAX: usize = 512 * 1024;

/// Reactions do not count, because a shorter page does not help with one popular message.
pub(super) fn marks_fit(marks: &[Event]) -> bool {
    marks.iter().filter(|mark| !matches!(mark.body, EventBody::React { .. })).map(weight).sum::<usize>() <= PAGE_BYTES_MAX
}

fn trim_to_fit(mut events: &[Arc<Event>], focus: u64, bytes_max: usize) -> &[Arc<Event>] {
    let mut bytes: usize = events.iter().map(|event| weight(event)).sum();
    while let [first, .., last] = events
        && bytes > bytes_max
    {
        let cut_last = last.seq.abs_diff(focus) > first.seq.abs_diff(focus);
        bytes -= weight(if cut_last { last } else { first });
        events = if cut_last { &events[..events.len() - 1] } else { &events[1..] };
    }
    events
}
