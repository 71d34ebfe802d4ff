//! Orders results by relevance: tier by tier, and within a tier by score in windows from newest to oldest.
//!
//! The engines' own scores differ from each other, cost a pass over all matches, and depend on messages that the user may not read.

use schema::error::RequestError;
use schema::{RoomId, UserId};
use search::{Expression, Position};

use super::Search;
use super::find::{CANDIDATES_MAX, Finder, Found, Request, Selection};

const WINDOW: usize = 100;

/// Where a page of results by relevance starts.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Rank {
    tier: usize,
    /// The window's exclusive upper bound.
    before: Option<Position>,
    offset: usize,
}

impl Rank {
    pub fn to_cursor(self) -> String {
        format!("{}_{}_{}", self.tier, self.offset, self.before.map(Position::to_cursor).unwrap_or_default())
    }

    pub fn from_cursor(cursor: &str) -> Option<Self> {
        let mut parts = cursor.splitn(3, '_');
        let tier = parts.next()?.parse().ok()?;
        let offset = parts.next()?.parse().ok()?;
        let before = parts.next()?;
        let before = if before.is_empty() { None } else { Some(Position::from_cursor(before)?) };
        (offset <= WINDOW).then_some(Self { tier, before, offset })
    }
}

impl Search {
    /// Like [`Self::find_newest`], with the best matches first.
    pub async fn find_relevant(
        &self,
        request: Request<Expression>,
        unjoined: Vec<RoomId>,
        rank: Rank,
    ) -> Result<Found<Rank>, RequestError> {
        let Request { user, query, authors, rooms, cursor, limit } = request;
        self.find_relevant_of(user, vec![Selection { query, authors, rooms, unjoined }], cursor, limit, rank).await
    }

    /// Like [`Self::find_newest_of`], with the best matches first. The last selection's words define the tiers.
    pub async fn find_relevant_of(
        &self,
        user: UserId,
        selections: Vec<Selection>,
        before: Option<Position>,
        limit: usize,
        mut rank: Rank,
    ) -> Result<Found<Rank>, RequestError> {
        let _permit = self.0.permits.acquire(crate::tenants::share_of(&self.0.host, user).await).await;
        let tiers = selections.last().map(|selection| selection.query.tiers()).unwrap_or_default();
        let mut messages = Vec::new();
        let mut verified = 0;
        let mut finder = Finder::new(self, user, selections, before).await?;
        while let Some(tier) = tiers.get(rank.tier) {
            if verified >= CANDIDATES_MAX {
                return Ok(finder.page(messages, Some(rank)));
            }
            let candidates = finder.candidates(tier, rank.before, WINDOW).await?;
            verified += candidates.len();
            let mut window = finder.verify(tier, &candidates).await?;
            window.sort_by(|(_, left), (_, right)| right.total_cmp(left));
            let end = rank.offset + limit - messages.len();
            let count = window.len();
            messages.extend(window.into_iter().take(end).skip(rank.offset).map(|(message, _)| message));
            if end < count {
                // The bound keeps new messages from shifting the window.
                let before = candidates.first().map(|newest| Position { seq: newest.seq + 1, ..*newest });
                return Ok(finder.page(messages, Some(Rank { before, offset: end, ..rank })));
            }
            let before = candidates.get(WINDOW - 1).copied();
            rank = Rank { tier: rank.tier + usize::from(before.is_none()), before, offset: 0 };
        }
        Ok(finder.page(messages, None))
    }
}
