//! Full-text search: the query parser, the tokenizer and the indexes.
//!
//! An index only proposes candidates, newest first. The caller must check each against the current message with [`Query::matches`].
//! Text is tokenized here for every backend, so that all of them find the same messages.

mod document;
mod embedded;
mod index;
mod matching;
mod opensearch;
mod query;
mod tokenizer;

pub use document::{Change, Document, Has, Lookup, Position};
pub use embedded::{Embedded, count_terms};
pub use index::{Backend, Index};
pub use opensearch::{IndexPolicy, OpenSearch, OpenSearchConfig};
pub use query::{Phrase, Query};
pub use tokenizer::normalize;
