//! The tantivy schema. No text is stored, only terms and their positions.

use tantivy::schema::{FAST, Field, IndexRecordOption, Schema, TextFieldIndexing, TextOptions};
use tantivy::{IndexSettings, IndexSortByField, Order, TantivyDocument, Term};
use uuid::Uuid;
use uuid::fmt::Simple;

use crate::document::{Document, Has, Position, document_id};

pub const TOKENS: Field = Field::from_field_id(0);
/// The id, room, author and `has:` values.
const TAGS: Field = Field::from_field_id(1);
const FIRST_COLUMN: u32 = 2;
pub const AT: Field = Field::from_field_id(FIRST_COLUMN);
/// The parts of a position.
pub const COLUMNS: [&str; 4] = ["at", "room_high", "room_low", "seq"];
/// Enough for the encoded tags and columns of most documents.
const OTHER_FIELDS_BYTES: usize = 192;

pub fn schema() -> Schema {
    let text = |tokenizer: &str, record: IndexRecordOption| {
        let indexing = TextFieldIndexing::default().set_tokenizer(tokenizer).set_fieldnorms(false).set_index_option(record);
        TextOptions::default().set_indexing_options(indexing)
    };
    let mut schema = Schema::builder();
    schema.add_text_field("tokens", text("whitespace", IndexRecordOption::WithFreqsAndPositions));
    schema.add_text_field("tags", text("raw", IndexRecordOption::Basic));
    for column in COLUMNS {
        schema.add_u64_field(column, FAST);
    }
    schema.build()
}

/// Segments are sorted newest first, so that a lookup stops after one page.
pub fn settings() -> IndexSettings {
    let sort_by_field = Some(IndexSortByField { field: COLUMNS[0].to_owned(), order: Order::Desc });
    IndexSettings { sort_by_field, docstore_compress_dedicated_thread: false, ..IndexSettings::default() }
}

pub fn encode(document: &Document) -> TantivyDocument {
    let Position { at, room, seq } = document.position;
    let mut encoded = TantivyDocument::with_capacity(document.tokens.len() + OTHER_FIELDS_BYTES);
    encoded.add_text(TOKENS, &document.tokens);
    let mut buffer = document_id(room, seq);
    encoded.add_text(TAGS, &buffer);
    encoded.add_text(TAGS, tag(&mut buffer, '#', room));
    encoded.add_text(TAGS, tag(&mut buffer, '@', document.author));
    for has in &document.has {
        encoded.add_text(TAGS, has.name());
    }
    let (room_high, room_low) = room.as_u64_pair();
    for (field, value) in (FIRST_COLUMN..).zip([at, room_high, room_low, seq]) {
        encoded.add_u64(Field::from_field_id(field), value);
    }
    encoded
}

fn tag(buffer: &mut String, kind: char, id: Uuid) -> &str {
    buffer.clear();
    buffer.reserve(1 + Simple::LENGTH);
    buffer.push(kind);
    buffer.push_str(id.simple().encode_lower(&mut Uuid::encode_buffer()));
    buffer
}

pub(crate) fn id_term(room: Uuid, seq: u64) -> Term {
    Term::from_field_text(TAGS, &document_id(room, seq))
}

pub(crate) fn room_term(room: Uuid) -> Term {
    Term::from_field_text(TAGS, tag(&mut String::new(), '#', room))
}

pub(crate) fn author_term(author: Uuid) -> Term {
    Term::from_field_text(TAGS, tag(&mut String::new(), '@', author))
}

pub(crate) fn has_term(has: Has) -> Term {
    Term::from_field_text(TAGS, has.name())
}
