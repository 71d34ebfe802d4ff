//! Looks up several terms separately in one room, for a caller that ranks the results itself.

use std::collections::BTreeSet;

use futures_util::future::try_join_all;
use schema::error::RequestError;
use schema::{EventBody, RoomId};
use search::{Lookup, Position, Query, normalize};

use super::Search;
use super::scan::{EVENTS_MAX, EVENTS_PER_READ};

const MATCHES_MAX: usize = 200;

impl Search {
    /// For each normalized prefix, the newest seqs below `before` that match. The caller must check permissions and current text.
    pub(crate) async fn matches_per_term(&self, room: RoomId, terms: &[String], before: u64) -> Result<Vec<Vec<u64>>, RequestError> {
        if terms.is_empty() {
            return Ok(Vec::new());
        }
        let _permit = self.0.permits.acquire(crate::tenants::Tenants::new(self.0.host.clone()).peek_room(room)).await;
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

    async fn scan_terms(&self, room: RoomId, terms: &[String], before: u64) -> Result<Vec<Vec<u64>>, RequestError> {
        let mut matches: Vec<BTreeSet<u64>> = vec![BTreeSet::new(); terms.len()];
        let first = before.saturating_sub(EVENTS_MAX).max(1);
        let mut end = before;
        while end > first {
            let from = first.max(end.saturating_sub(EVENTS_PER_READ));
            let events = self.0.host.events_unchecked(room, from, end - 1).await?;
            for event in events.iter().rev() {
                match &event.body {
                    EventBody::Message(message) => record_matches(event.seq, &message.text, terms, &mut matches),
                    EventBody::Edit { target, text, .. } => record_matches(*target, text, terms, &mut matches),
                    _ => {}
                }
            }
            end = from;
        }
        Ok(matches.into_iter().map(|seqs| seqs.into_iter().collect()).collect())
    }
}

fn record_matches(seq: u64, text: &str, terms: &[String], matches: &mut [BTreeSet<u64>]) {
    // Tokenizing dominates the scan, and ASCII text needs only its case folded.
    let text = if text.is_ascii() { text.to_ascii_lowercase() } else { normalize(text) };
    for (term, seqs) in terms.iter().zip(matches.iter_mut()) {
        if seqs.len() < MATCHES_MAX && text.match_indices(term.as_str()).any(|(at, _)| !text[..at].ends_with(char::is_alphanumeric)) {
            seqs.insert(seq);
        }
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
