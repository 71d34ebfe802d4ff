//! Runs one search: gets candidates and verifies them until the page is full.

use std::cell::LazyCell;
use std::cmp::Reverse;
use std::collections::BTreeSet;

use futures_util::future::try_join_all;
use schema::error::RequestError;
use schema::rest::{CurrentMessage, SearchBackend, SearchHit, SnippetPart};
use schema::server::RoomState;
use schema::{RoomId, UserId};
use search::{Condition, Expression, Lookup, Position, Query};

use super::document::{document_of, position_of, text_of};
use super::{Search, marked, scan};
use crate::platform::current::{self, Access};

/// After verifying this many candidates, a request returns a short page with a cursor.
pub(super) const CANDIDATES_MAX: usize = 500;
/// Stemming a batch of longer messages without yielding would stall the worker's other tasks.
const YIELD_BYTES: usize = 1_024;

pub struct Request<Q = Query> {
    pub user: UserId,
    /// `from` and `rooms` are ignored: the caller resolves them into the next two fields.
    pub query: Q,
    /// Empty: any author.
    pub authors: Vec<UserId>,
    pub rooms: Vec<RoomState>,
    pub cursor: Option<Position>,
    pub limit: usize,
}

/// One of a query's [interpretations](Expression::interpretations), with the authors and rooms that its filters select.
pub struct Selection {
    pub query: Expression,
    /// Empty: any author.
    pub authors: Vec<UserId>,
    pub rooms: Vec<RoomState>,
    /// Channels that are searched if the user may browse them.
    pub unjoined: Vec<RoomId>,
}

pub struct Found<Cursor = Position> {
    pub hits: Vec<SearchHit>,
    pub cursor: Option<Cursor>,
    pub backend: SearchBackend,
}

impl Search {
    /// Newest first.
    pub async fn find(&self, request: Request) -> Result<Found, RequestError> {
        let Request { user, query, authors, rooms, cursor, limit } = request;
        self.find_newest(Request { user, query: Expression::from(query), authors, rooms, cursor, limit }, Vec::new()).await
    }

    /// Also searches those of the `unjoined` channels that the user may browse.
    pub(crate) async fn find_newest(&self, request: Request<Expression>, unjoined: Vec<RoomId>) -> Result<Found, RequestError> {
        let Request { user, query, authors, rooms, cursor, limit } = request;
        self.find_newest_of(user, vec![Selection { query, authors, rooms, unjoined }], cursor, limit).await
    }

    /// The messages that match any of the selections, newest first.
    pub async fn find_newest_of(
        &self,
        user: UserId,
        selections: Vec<Selection>,
        before: Option<Position>,
        page_size: usize,
    ) -> Result<Found, RequestError> {
        let _permit = self.0.permits.acquire(crate::tenants::share_of(&self.0.host, user).await).await;
        let mut messages = Vec::new();
        let mut cursor = None;
        let mut finder = Finder::new(self, user, selections, before).await?;
        // The first round fills the page unless candidates are stale or only approximate. One more tells whether another page exists.
        for limit in [page_size + 1, CANDIDATES_MAX] {
            let candidates = finder.candidates(&Condition::TRUE, cursor, limit).await?;
            for chunk in candidates.chunks((page_size + 1).max(32)) {
                messages.extend(finder.verify(&Condition::TRUE, chunk).await?.into_iter().map(|(message, _)| message));
                if messages.len() > page_size {
                    messages.truncate(page_size);
                    let cursor = messages.last().map(position_of);
                    return Ok(finder.page(messages, cursor));
                }
            }
            cursor = candidates.get(limit - 1).copied();
            if cursor.is_none() {
                break;
            }
        }
        Ok(finder.page(messages, cursor))
    }
}

/// The state of one request.
pub(super) struct Finder<'a> {
    search: &'a Search,
    user: UserId,
    lookups: Vec<(Selection, Lookup)>,
    /// Channels in the lookups that the user has not joined and may be banned from.
    unchecked: BTreeSet<RoomId>,
    backend: SearchBackend,
}

impl<'a> Finder<'a> {
    pub async fn new(search: &'a Search, user: UserId, selections: Vec<Selection>, before: Option<Position>) -> Result<Self, RequestError> {
        search.index_recent().await;
        let mut finder = Self { search, user, lookups: Vec::new(), unchecked: BTreeSet::new(), backend: search.0.backend };
        for mut selection in selections {
            let rooms: Vec<RoomId> = selection.rooms.iter().map(|state| state.room).chain(selection.unjoined.iter().copied()).collect();
            marked::resolve(&search.0.host, user, &rooms, &mut selection.query).await?;
            let end = Position { at: selection.query.time.end.min(Position::NUMBER_MAX), ..Position::default() };
            let lookup = Lookup {
                phrases: Vec::new(),
                rooms: rooms.iter().map(|room| room.0).collect(),
                authors: selection.authors.iter().map(|author| author.0).collect(),
                has: selection.query.has.clone(),
                since: selection.query.time.start.min(Position::NUMBER_MAX),
                before: before.map_or(end, |before| before.min(end)),
                limit: 0,
            };
            finder.unchecked.extend(selection.unjoined.iter().copied());
            finder.lookups.push((selection, lookup));
        }
        Ok(finder)
    }

    /// The newest candidates that also satisfy `extra`. None is from a forbidden channel, because a cursor would reveal its match.
    pub async fn candidates(&mut self, extra: &Condition, before: Option<Position>, limit: usize) -> Result<Vec<Position>, RequestError> {
        loop {
            let mut found = Vec::new();
            for (selection, lookup) in &self.lookups {
                let condition = Condition::all([selection.query.condition(), extra.clone()]);
                let lookup = Lookup { before: before.map_or(lookup.before, |before| before.min(lookup.before)), limit, ..lookup.clone() };
                found.extend(look_up(self.search, &mut self.backend, &selection.rooms, &lookup, &condition).await?);
            }
            found.sort_unstable_by_key(|position| Reverse(*position));
            found.dedup();
            found.truncate(limit);
            let rooms: Vec<RoomId> = found.iter().filter_map(|position| self.unchecked.take(&RoomId(position.room))).collect();
            let checks: Vec<_> = rooms.iter().map(|room| Access::Browse.allows(&self.search.0.host, self.user, *room)).collect();
            let allowed = try_join_all(checks).await?;
            if !allowed.contains(&false) {
                return Ok(found);
            }
            for (room, _) in rooms.iter().zip(allowed).filter(|(_, is_allowed)| !is_allowed) {
                for (_, lookup) in &mut self.lookups {
                    lookup.rooms.remove(&room.0);
                }
            }
        }
    }

    /// The candidates that match now and that the user may see, with their scores.
    pub async fn verify(&self, extra: &Condition, candidates: &[Position]) -> Result<Vec<(CurrentMessage, f32)>, RequestError> {
        let references: Vec<(RoomId, u64)> = candidates.iter().map(|position| (RoomId(position.room), position.seq)).collect();
        let reads_reactions = self.lookups.iter().any(|(selection, _)| selection.query.has_reaction_filter());
        let messages = current::with_reactions(&self.search.0.host, self.user, Access::Browse, &references, reads_reactions).await?;
        let mut scored = Vec::new();
        for (message, reactions) in messages {
            if message.text.len() > YIELD_BYTES {
                tokio::task::yield_now().await;
            }
            let score = self.score(&message, &reactions, extra);
            scored.extend(score.map(|score| (message, score)));
        }
        Ok(scored)
    }

    fn score(&self, message: &CurrentMessage, reactions: &[String], extra: &Condition) -> Option<f32> {
        let text = text_of(message);
        let document = LazyCell::new(|| document_of(message, 0));
        self.lookups.iter().find_map(|(Selection { query, .. }, lookup)| {
            // Most messages have no reaction. This spares them the analysis of their text.
            if reactions.is_empty() && query.requires_reaction() {
                return None;
            }
            let document = LazyCell::force(&document);
            if lookup.filter()(document) && extra.holds(document) { query.score(&text, document, reactions) } else { None }
        })
    }

    pub fn page<Cursor>(&self, messages: Vec<CurrentMessage>, cursor: Option<Cursor>) -> Found<Cursor> {
        let hits = messages.into_iter().map(|message| {
            let snippet = self.snippet(&text_of(&message));
            SearchHit { message, snippet }
        });
        Found { hits: hits.collect(), cursor, backend: self.backend }
    }

    fn snippet(&self, text: &str) -> Vec<SnippetPart> {
        let Some(((last, _), others)) = self.lookups.split_last() else { return Vec::new() };
        let selection = others.iter().map(|(selection, _)| selection).find(|selection| selection.query.matches(text)).unwrap_or(last);
        selection.query.snippet(text).into_iter().map(|(text, highlight)| SnippetPart { text, highlight }).collect()
    }
}

/// Switches `backend` to a scan if the index fails, or refuses writes.
async fn look_up(
    search: &Search,
    backend: &mut SearchBackend,
    joined: &[RoomState],
    lookup: &Lookup,
    condition: &Condition,
) -> Result<Vec<Position>, RequestError> {
    if let Some(index) = &search.0.index
        && *backend != SearchBackend::Scan
        && !search.is_index_stale()
    {
        match index.find_where(lookup, condition).await {
            Ok(candidates) => return Ok(candidates),
            Err(error) => tracing::warn!(error = search.describe(&error), "search index failed; scanning recent history"),
        }
    }
    *backend = SearchBackend::Scan;
    Ok(scan::candidates(&search.0.host, joined, lookup, condition).await?)
}
