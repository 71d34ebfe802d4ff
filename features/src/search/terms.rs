//! Looks up several terms separately in one room, for a caller that ranks the results itself.

use std::collections::BTreeSet;

use futures_util::future::try_join_all;
use schema::{EventBody, RoomId};
use search::{Lookup, Position, Query, normalize};

use super::Search;
use super::scan::{EVENTS_MAX, EVENTS_PER_READ};
use crate::Error;

const MATCHES_MAX: usize = 200;

impl Search {
    /// For each normalized prefix, the newest seqs below `before` that match. The caller must check permissions and current text.
    pub(crate) async fn matches_per_term(&self, room: RoomId, terms: &[String], before: u64) -> Result<Vec<Vec<u64>>, Error> {
        if terms.is_empty() {
            return Ok(Vec::new());
        }
        let _permit = self.0.permits.acquire().await;
        if let Some(index) = &self.0.index {
            let lookups: Vec<Lookup> = terms.iter().map(|term| lookup(room, term)).collect();
            let searches: Vec<_> = lookups.iter().map(|lookup| index.find(lookup)).collect();
            match try_join_all(searches).await {
                Ok(found) => {
                    return Ok(found.iter().map(|hits| hits.iter().map(|hit| hit.seq).filter(|seq| *seq < before).collect()).collect());
                }
                Err(error) => tracing::warn!(error = format!("{error:#}"), "search index failed; scanning recent history"),
            }
        }
        self.scan_terms(room, terms, before).await
    }

    async fn scan_terms(&self, room: RoomId, terms: &[String], before: u64) -> Result<Vec<Vec<u64>>, Error> {
        let mut matches: Vec<(String, BTreeSet<u64>)> = terms.iter().map(|term| (format!(" {term}"), BTreeSet::new())).collect();
        for from in (before.saturating_sub(EVENTS_MAX).max(1)..before).step_by(EVENTS_PER_READ as usize) {
            for event in self.0.host.events(room, from, before.min(from + EVENTS_PER_READ) - 1).await? {
                let (seq, text) = match &event.body {
                    EventBody::Message(message) => (event.seq, normalize(&message.text)),
                    EventBody::Edit { target, text } => (*target, normalize(text)),
                    _ => continue,
                };
                for (_, seqs) in matches.iter_mut().filter(|(prefix, _)| text.contains(prefix.as_str())) {
                    seqs.insert(seq);
                }
            }
        }
        Ok(matches.into_iter().map(|(_, seqs)| seqs.into_iter().rev().take(MATCHES_MAX).collect()).collect())
    }
}

fn lookup(room: RoomId, term: &str) -> Lookup {
    Lookup {
        phrases: Query::parse(&format!("{}*", term.replace(' ', "")), "UTC", 0).phrases,
        rooms: BTreeSet::from([room.0]),
        authors: Vec::new(),
        has: Vec::new(),
        since: 0,
        before: Position { at: Position::NUMBER_MAX, ..Position::default() },
        limit: MATCHES_MAX,
    }
}
