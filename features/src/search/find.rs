//! Runs one search: gets candidates and verifies them until the page is full.

use schema::rest::{CurrentMessage, SearchBackend, SearchHit, SnippetPart};
use schema::server::RoomState;
use schema::{RoomId, UserId};
use search::{Lookup, Position, Query};

use super::document::{document_of, position_of, text_of};
use super::{Search, scan};
use crate::Error;
use crate::platform::current;

/// After verifying this many candidates, a request returns a short page with a cursor.
const CANDIDATES_MAX: usize = 1_000;

pub struct Request {
    pub user: UserId,
    /// `from` and `rooms` are ignored: the caller resolves them into the next two fields.
    pub query: Query,
    /// Empty: any author.
    pub authors: Vec<UserId>,
    pub rooms: Vec<RoomState>,
    pub cursor: Option<Position>,
    pub limit: usize,
}

pub struct Found {
    pub hits: Vec<SearchHit>,
    pub cursor: Option<Position>,
    pub backend: SearchBackend,
}

impl Request {
    fn lookup(&self) -> Lookup {
        let end = Position { at: self.query.time.end.min(Position::NUMBER_MAX), ..Position::default() };
        Lookup {
            phrases: self.query.phrases.clone(),
            rooms: self.rooms.iter().map(|room| room.room.0).collect(),
            authors: self.authors.iter().map(|author| author.0).collect(),
            has: self.query.has.clone(),
            since: self.query.time.start.min(Position::NUMBER_MAX),
            before: self.cursor.map_or(end, |cursor| cursor.min(end)),
            // One more tells whether another page exists.
            limit: self.limit + 1,
        }
    }

    fn verify(&self, lookup: &Lookup, messages: Vec<CurrentMessage>) -> Vec<SearchHit> {
        let (accepts, mut hits) = (lookup.filter(), Vec::new());
        for message in messages {
            let text = text_of(&message);
            if accepts(&document_of(&message, 0)) && (self.query.literals.is_empty() || self.query.matches(&text)) {
                let snippet = self.query.snippet(&text).into_iter().map(|(text, highlight)| SnippetPart { text, highlight }).collect();
                hits.push(SearchHit { message, snippet });
            }
        }
        hits
    }
}

impl Search {
    pub async fn find(&self, request: Request) -> Result<Found, Error> {
        let _permit = self.0.permits.acquire().await;
        self.index_recent().await;
        let mut found = Found { hits: Vec::new(), cursor: None, backend: self.0.backend };
        let mut lookup = request.lookup();
        // The first round fills the page unless candidates are stale or only approximate.
        for limit in [lookup.limit, CANDIDATES_MAX] {
            lookup.limit = limit;
            let candidates = self.candidates(&request, &lookup, &mut found.backend).await?;
            for chunk in candidates.chunks((request.limit + 1).max(32)) {
                let references: Vec<(RoomId, u64)> = chunk.iter().map(|position| (RoomId(position.room), position.seq)).collect();
                let messages = current::visible(&self.0.host, request.user, &references).await?;
                found.hits.extend(request.verify(&lookup, messages));
                if found.hits.len() > request.limit {
                    found.hits.truncate(request.limit);
                    found.cursor = found.hits.last().map(|hit| position_of(&hit.message));
                    return Ok(found);
                }
            }
            found.cursor = candidates.get(limit - 1).copied();
            let Some(last) = found.cursor else { break };
            lookup.before = last;
        }
        Ok(found)
    }

    /// Switches `backend` to a scan if the index fails.
    async fn candidates(&self, request: &Request, lookup: &Lookup, backend: &mut SearchBackend) -> Result<Vec<Position>, Error> {
        if let Some(index) = &self.0.index
            && *backend != SearchBackend::Scan
        {
            match index.find(lookup).await {
                Ok(candidates) => return Ok(candidates),
                Err(error) => tracing::warn!(error = format!("{error:#}"), "search index failed; scanning recent history"),
            }
        }
        *backend = SearchBackend::Scan;
        Ok(scan::candidates(&self.0.host, &request.rooms, lookup).await?)
    }
}
