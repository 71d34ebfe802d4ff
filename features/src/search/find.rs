//! Runs one search: gets candidates and verifies them until the page is full.

use std::collections::BTreeSet;

use futures_util::future::try_join_all;
use schema::rest::{CurrentMessage, SearchBackend, SearchHit, SnippetPart};
use schema::server::RoomState;
use schema::{RoomId, UserId};
use search::{Condition, Expression, Lookup, Position, Query};

use super::document::{document_of, position_of, text_of};
use super::{Search, marked, scan};
use crate::Error;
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

pub struct Found<Cursor = Position> {
    pub hits: Vec<SearchHit>,
    pub cursor: Option<Cursor>,
    pub backend: SearchBackend,
}

impl Search {
    /// Newest first.
    pub async fn find(&self, request: Request) -> Result<Found, Error> {
        let Request { user, query, authors, rooms, cursor, limit } = request;
        self.find_newest(Request { user, query: Expression::from(query), authors, rooms, cursor, limit }, Vec::new()).await
    }

    /// Also searches those of the `unjoined` channels that the user may browse.
    pub async fn find_newest(&self, request: Request<Expression>, unjoined: Vec<RoomId>) -> Result<Found, Error> {
        let _permit = self.0.permits.acquire(crate::tenants::share_of(&self.0.host, request.user).await).await;
        let (page_size, mut messages, mut cursor) = (request.limit, Vec::new(), None);
        let mut finder = Finder::new(self, request, unjoined).await?;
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
    request: Request<Expression>,
    lookup: Lookup,
    /// Channels in the lookup that the user has not joined and may be banned from.
    unchecked: BTreeSet<RoomId>,
    backend: SearchBackend,
}

impl<'a> Finder<'a> {
    pub async fn new(search: &'a Search, mut request: Request<Expression>, unjoined: Vec<RoomId>) -> Result<Self, Error> {
        search.index_recent().await;
        let rooms: Vec<RoomId> = request.rooms.iter().map(|state| state.room).chain(unjoined.iter().copied()).collect();
        marked::resolve(&search.0.host, request.user, &rooms, &mut request.query).await?;
        let end = Position { at: request.query.time.end.min(Position::NUMBER_MAX), ..Position::default() };
        let lookup = Lookup {
            phrases: Vec::new(),
            rooms: rooms.iter().map(|room| room.0).collect(),
            authors: request.authors.iter().map(|author| author.0).collect(),
            has: request.query.has.clone(),
            since: request.query.time.start.min(Position::NUMBER_MAX),
            before: request.cursor.map_or(end, |cursor| cursor.min(end)),
            limit: 0,
        };
        Ok(Self { search, request, lookup, unchecked: unjoined.into_iter().collect(), backend: search.0.backend })
    }

    /// The newest candidates that also satisfy `extra`. None is from a forbidden channel, because a cursor would reveal its match.
    pub async fn candidates(&mut self, extra: &Condition, before: Option<Position>, limit: usize) -> Result<Vec<Position>, Error> {
        let condition = Condition::all([self.request.query.condition(), extra.clone()]);
        let before = before.map_or(self.lookup.before, |before| before.min(self.lookup.before));
        loop {
            let found = self.look_up(&Lookup { before, limit, ..self.lookup.clone() }, &condition).await?;
            let rooms: Vec<RoomId> = found.iter().filter_map(|position| self.unchecked.take(&RoomId(position.room))).collect();
            let checks: Vec<_> = rooms.iter().map(|room| Access::Browse.allows(&self.search.0.host, self.request.user, *room)).collect();
            let allowed = try_join_all(checks).await?;
            if !allowed.contains(&false) {
                return Ok(found);
            }
            for (room, _) in rooms.iter().zip(allowed).filter(|(_, is_allowed)| !is_allowed) {
                self.lookup.rooms.remove(&room.0);
            }
        }
    }

    /// Switches to a scan if the index fails.
    async fn look_up(&mut self, lookup: &Lookup, condition: &Condition) -> Result<Vec<Position>, Error> {
        if let Some(index) = &self.search.0.index
            && self.backend != SearchBackend::Scan
        {
            match index.find_where(lookup, condition).await {
                Ok(candidates) => return Ok(candidates),
                Err(error) => tracing::warn!(error = format!("{error:#}"), "search index failed; scanning recent history"),
            }
        }
        self.backend = SearchBackend::Scan;
        Ok(scan::candidates(&self.search.0.host, &self.request.rooms, lookup, condition).await?)
    }

    /// The candidates that match now and that the user may see, with their scores.
    pub async fn verify(&self, extra: &Condition, candidates: &[Position]) -> Result<Vec<(CurrentMessage, f32)>, Error> {
        let references: Vec<(RoomId, u64)> = candidates.iter().map(|position| (RoomId(position.room), position.seq)).collect();
        let mut messages = current::with_reactions(&self.search.0.host, self.request.user, Access::Browse, &references).await?;
        messages.retain(|(_, reactions)| !reactions.is_empty() || !self.request.query.requires_reaction());
        let mut scored = Vec::new();
        for (message, reactions) in messages {
            if message.text.len() > YIELD_BYTES {
                tokio::task::yield_now().await;
            }
            let document = document_of(&message, 0);
            if self.lookup.filter()(&document) && extra.holds(&document) {
                let score = self.request.query.score(&text_of(&message), &document, &reactions);
                scored.extend(score.map(|score| (message, score)));
            }
        }
        Ok(scored)
    }

    pub fn page<Cursor>(&self, messages: Vec<CurrentMessage>, cursor: Option<Cursor>) -> Found<Cursor> {
        let hits = messages.into_iter().map(|message| {
            let parts = self.request.query.snippet(&text_of(&message));
            SearchHit { message, snippet: parts.into_iter().map(|(text, highlight)| SnippetPart { text, highlight }).collect() }
        });
        Found { hits: hits.collect(), cursor, backend: self.backend }
    }
}
