//! Full-text search: the query parser, the tokenizer and the indexes.
//!
//! An index only proposes candidates, newest first. The caller must check each against the current message with [`Expression::score`].
//! Text is tokenized here for every backend, so that all of them find the same messages.

mod analysis;
mod condition;
mod document;
mod embedded;
mod emoji;
mod expression;
mod filter;
mod forms;
mod german;
mod index;
mod language;
mod matching;
mod opensearch;
mod pattern;
mod priority;
mod query;
mod spellings;
mod stem_cache;
mod term;
#[cfg(test)]
mod tests;
mod tokenizer;
mod unspaced;
mod verbatim;

pub use analysis::{REVISION, index_terms};
pub use condition::Condition;
pub use document::{Change, Document, Has, Lookup, Position};
pub use embedded::{Embedded, count_terms};
pub use expression::Expression;
pub use filter::Filter;
pub use index::{Backend, Index};
pub use opensearch::Refused;
pub use opensearch::{IndexPolicy, OpenSearch, OpenSearchConfig};
pub use query::{Phrase, Query};
pub use term::Term;
pub use tokenizer::normalize;
