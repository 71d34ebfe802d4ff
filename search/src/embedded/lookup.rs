//! Finds the newest matching documents. Each segment is sorted by time, and is read only until it cannot improve the page.

use std::cmp::Reverse;
use std::collections::BTreeSet;
use std::ops::Bound;

use anyhow::Result;
use tantivy::columnar::Column;
use tantivy::query::{AllQuery, BooleanQuery, EmptyQuery, EnableScoring, Occur, PhraseQuery, Query, RangeQuery, TermQuery, TermSetQuery};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, Searcher, SegmentReader, TERMINATED, Term};
use uuid::Uuid;

use super::excluded::Excluded;
use super::fields::{self, COLUMNS, TOKENS};
use crate::analysis::DERIVED;
use crate::condition::Condition;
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
        let mut low = 0;
        let mut high = self.0[0].num_docs();
        while low < high {
            let middle = low + (high - low) / 2;
            if self.0[0].first(middle) > Some(at) { low = middle + 1 } else { high = middle }
        }
        low
    }
}

pub fn newest(searcher: &Searcher, lookup: &Lookup, extra: &Condition) -> Result<Vec<Position>> {
    let rooms = (lookup.rooms.len() <= ROOM_TERMS_MAX).then(|| Condition::Rooms(lookup.rooms.clone()));
    let condition = Condition::all(rooms.into_iter().chain([lookup.condition(extra)]));
    let weight = translate(&condition, any_lacks(searcher, DERIVED)?).weight(EnableScoring::disabled_from_searcher(searcher))?;
    let mut segments = Vec::new();
    for segment in searcher.segment_readers() {
        let positions = Positions::open(segment)?;
        let first = positions.first_at(lookup.before.at);
        if first < segment.max_doc() {
            segments.push((positions.get(first).at, first, positions, segment));
        }
    }
    segments.sort_by_key(|segment| Reverse(segment.0));
    let mut page = BTreeSet::<Position>::new();
    let mut since = lookup.since;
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

/// Whether any document, deleted or not, lacks the term.
pub(crate) fn any_lacks(searcher: &Searcher, term: &str) -> Result<bool> {
    Ok(searcher.doc_freq(&token(term))? < searcher.segment_readers().iter().map(|segment| u64::from(segment.max_doc())).sum())
}

fn translate(condition: &Condition, has_outdated: bool) -> Box<dyn Query> {
    match condition {
        Condition::All(parts) => all_of(parts, has_outdated),
        Condition::Not(_) => all_of(std::slice::from_ref(condition), has_outdated),
        Condition::Any(parts) => Box::new(BooleanQuery::union(parts.iter().map(|part| translate(part, has_outdated)).collect())),
        Condition::Terms(text) if text.trim().contains(' ') => Box::new(PhraseQuery::new(text.trim().split(' ').map(token).collect())),
        Condition::Terms(text) => term_query(token(text.trim())),
        Condition::Prefix(text) => range(token(text.trim()), token(&format!("{}{}", text.trim(), char::MAX))),
        Condition::Has(has) => term_query(fields::has_term(*has)),
        Condition::Authors(authors) => any_of(authors.iter().copied().map(fields::author_term)),
        Condition::Rooms(rooms) => any_of(rooms.iter().copied().map(fields::room_term)),
        Condition::Messages(messages) => Box::new(TermSetQuery::new(messages.iter().map(|(room, seq)| fields::id_term(*room, *seq)))),
        Condition::Time(time) if time.is_empty() => Box::new(EmptyQuery),
        Condition::Time(time) => range(Term::from_field_u64(fields::AT, time.start), Term::from_field_u64(fields::AT, time.end)),
        Condition::Outdated if has_outdated => all_of(&[Condition::term(DERIVED).negated()], has_outdated),
        Condition::Outdated => Box::new(EmptyQuery),
    }
}

fn all_of(parts: &[Condition], has_outdated: bool) -> Box<dyn Query> {
    let clause = |part: &Condition| match part {
        Condition::Not(inner) => (Occur::MustNot, Box::new(Excluded(translate(inner, has_outdated))) as Box<dyn Query>),
        _ => (Occur::Must, translate(part, has_outdated)),
    };
    let mut clauses: Vec<_> = parts.iter().map(clause).collect();
    if clauses.iter().all(|(occur, _)| *occur == Occur::MustNot) {
        clauses.push((Occur::Must, Box::new(AllQuery)));
    }
    Box::new(BooleanQuery::new(clauses))
}

fn token(text: &str) -> Term {
    Term::from_field_text(TOKENS, text)
}

fn range(start: Term, end: Term) -> Box<dyn Query> {
    Box::new(RangeQuery::new(Bound::Included(start), Bound::Excluded(end)))
}

fn term_query(term: Term) -> Box<dyn Query> {
    Box::new(TermQuery::new(term, IndexRecordOption::Basic))
}

fn any_of(terms: impl Iterator<Item = Term>) -> Box<dyn Query> {
    Box::new(BooleanQuery::union(terms.map(term_query).collect()))
}
