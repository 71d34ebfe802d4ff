//! Translates a condition into OpenSearch's query language.

use serde_json::{Value, json};

use crate::analysis::DERIVED;
use crate::condition::Condition;
use crate::document::{Position, document_id};

pub fn translate(condition: &Condition) -> Value {
    match condition {
        Condition::All(parts) => {
            let mut required = Vec::new();
            let mut excluded = Vec::new();
            for part in parts {
                match part {
                    Condition::Not(inner) => excluded.push(translate(inner)),
                    _ => required.push(translate(part)),
                }
            }
            json!({ "bool": { "filter": required, "must_not": excluded } })
        }
        Condition::Any(parts) => {
            // Single terms share a clause, because a query may have only 1,024.
            let mut terms = Vec::new();
            let mut clauses = Vec::new();
            for part in parts {
                match part {
                    Condition::Terms(text) if !text.trim().contains(' ') => terms.push(text.trim()),
                    _ => clauses.push(translate(part)),
                }
            }
            clauses.push(json!({ "terms": { "tokens": terms } }));
            json!({ "bool": { "should": clauses, "minimum_should_match": 1 } })
        }
        Condition::Not(part) => json!({ "bool": { "must_not": translate(part) } }),
        Condition::Terms(text) => json!({ "match_phrase": { "tokens": text.trim() } }),
        Condition::Prefix(text) => json!({ "prefix": { "tokens": text.trim() } }),
        Condition::Has(has) => json!({ "term": { "has": has.name() } }),
        Condition::Authors(authors) => json!({ "terms": { "author": authors } }),
        Condition::Rooms(rooms) => json!({ "terms": { "room": rooms } }),
        Condition::Messages(messages) => {
            json!({ "ids": { "values": messages.iter().map(|(room, seq)| document_id(*room, *seq)).collect::<Vec<_>>() } })
        }
        Condition::Time(time) => {
            json!({ "range": { "at": { "gte": time.start.min(Position::NUMBER_MAX), "lt": time.end.min(Position::NUMBER_MAX) } } })
        }
        Condition::Outdated => translate(&Condition::term(DERIVED).negated()),
    }
}
