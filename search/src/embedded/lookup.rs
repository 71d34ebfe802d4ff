//! Finds the newest matching documents. Each segment is sorted by time, and is read only until it cannot improve the page.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Bound;

use anyhow::Result;
use tantivy::columnar::Column;
use tantivy::query::{AllQuery, BooleanQuery, EnableScoring, PhraseQuery, Query, RangeQuery, TermQuery};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, Searcher, SegmentReader, TERMINATED, Term};
use uuid::Uuid;

use super::fields::{self, COLUMNS, TOKENS};
use crate::document::{Lookup, Position};

/// Beyond this, checking each match's room costs less than a union of the rooms' posting lists.
const ROOM_TERMS_MAX: usize = 4;

struct Positions([Column<u64>; 4]);

impl Positions {
    fn open(segment: &SegmentReader) -> Result<Self> {
        let [at, room_high, room_low, seq] = COLUMNS.map(|name| segment.fast_fields().u64(name));
        Ok(Self([at?, room_high?, room_low?, seq?]))
    }

    fn get(&self, doc: DocId) -> Position {
        let value = |column: usize| self.0[column].first(doc).unwrap_or(0);
        Position { at: value(0), room: Uuid::from_u64_pair(value(1), value(2)), seq: value(3) }
    }

    /// The first document that is not newer than `at`.
    fn first_at(&self, at: u64) -> DocId {
        let (mut low, mut high) = (0, self.0[0].num_docs());
        while low < high {
            let middle = low + (high - low) / 2;
            if self.0[0].first(middle) > Some(at) { low = middle + 1 } else { high = middle }
        }
        low
    }
}

pub fn newest(searcher: &Searcher, lookup: &Lookup) -> Result<Vec<Position>> {
    let weight = query(lookup).weight(EnableScoring::disabled_from_searcher(searcher))?;
    let mut segments = Vec::new();
    for segment in searcher.segment_readers() {
        let positions = Positions::open(segment)?;
        let first = positions.first_at(lookup.before.at);
        if first < segment.max_doc() {
            segments.push((positions.get(first).at, first, positions, segment));
        }
    }
    segments.sort_by_key(|segment| Reverse(segment.0));
    let (mut page, mut since) = (BTreeSet::<Position>::new(), lookup.since);
    for (newest, first, positions, segment) in segments {
        if newest < since {
            break;
        }
        let mut matches = weight.scorer(segment, 1.0)?;
        let mut doc = if matches.doc() < first { matches.seek(first) } else { matches.doc() };
        while doc != TERMINATED {
            let position = positions.get(doc);
            if position.at < since {
                break;
            }
            if !segment.is_deleted(doc) && lookup.covers(position) && page.insert(position) && page.len() > lookup.limit {
                since = page.pop_first().map_or(since, |oldest| oldest.at);
            }
            doc = matches.advance();
        }
    }
    Ok(page.into_iter().rev().collect())
}

fn query(lookup: &Lookup) -> Box<dyn Query> {
    let token = |text: &str| Term::from_field_text(TOKENS, text);
    let mut required: Vec<Box<dyn Query>> = lookup.has.iter().copied().map(fields::has_term).map(term_query).collect();
    for phrase in &lookup.phrases {
        match &phrase.tokens[..] {
            [] => {}
            [only] => required.push(term_query(token(only))),
            tokens => required.push(Box::new(PhraseQuery::new(tokens.iter().map(String::as_str).map(token).collect()))),
        }
        // The prefix may occur anywhere in the document; the caller checks its position.
        if let Some(prefix) = &phrase.prefix {
            let end = format!("{prefix}{}", char::MAX);
            required.push(Box::new(RangeQuery::new(Bound::Included(token(prefix)), Bound::Excluded(token(&end)))));
        }
    }
    if !lookup.authors.is_empty() {
        required.push(any_of(lookup.authors.iter().copied().map(fields::author_term)));
    }
    if lookup.rooms.len() <= ROOM_TERMS_MAX {
        required.push(any_of(lookup.rooms.iter().copied().map(fields::room_term)));
    }
    if required.is_empty() { Box::new(AllQuery) } else { Box::new(BooleanQuery::intersection(required)) }
}

fn term_query(term: Term) -> Box<dyn Query> {
    Box::new(TermQuery::new(term, IndexRecordOption::Basic))
}

fn any_of(terms: impl Iterator<Item = Term>) -> Box<dyn Query> {
    Box::new(BooleanQuery::union(terms.map(term_query).collect()))
}
