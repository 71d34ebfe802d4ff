//! Pure. The steps of decoding that do not depend on the decoded type. Nothing here is generic, so it is compiled once.

use rmp::Marker;
use serde::de::{Error as _, Expected};

use super::{Error, Result, Token, json, msgpack};
use crate::wire::{DecodeError, Format};

pub struct Reader<'de> {
    cursor: Cursor<'de>,
    /// Holds a name that had escapes while its visitor reads it.
    name: String,
}

enum Cursor<'de> {
    Json(json::Cursor<'de>),
    MessagePack(msgpack::Cursor<'de>),
}

/// Evaluates an expression that is the same for both cursors.
macro_rules! either {
    ($source:expr, $cursor:ident => $expression:expr) => {
        match $source {
            Cursor::Json($cursor) => $expression,
            Cursor::MessagePack($cursor) => $expression,
        }
    };
}

impl<'de> Reader<'de> {
    pub fn new(format: Format, bytes: &'de [u8]) -> Self {
        let cursor = match format {
            Format::Json => Cursor::Json(json::Cursor::new(bytes)),
            Format::MessagePack => Cursor::MessagePack(msgpack::Cursor::new(bytes)),
        };
        Self { cursor, name: String::new() }
    }

    pub fn is_json(&self) -> bool {
        matches!(self.cursor, Cursor::Json(_))
    }

    fn depth(&self) -> usize {
        either!(&self.cursor, cursor => cursor.depth)
    }

    pub(super) fn token(&mut self) -> Result<Token<'de>> {
        either!(&mut self.cursor, cursor => cursor.token())
    }

    /// The token for a number or a Boolean.
    pub(super) fn scalar(&mut self) -> Result<Token<'de>> {
        match &mut self.cursor {
            Cursor::Json(cursor) => cursor.scalar(),
            Cursor::MessagePack(cursor) => cursor.token(),
        }
    }

    /// Passes a whole value, and returns its bytes.
    pub fn skip(&mut self) -> Result<&'de [u8]> {
        either!(&mut self.cursor, cursor => cursor.skip())
    }

    /// Like `skip`, but a JSON key loses its quotes.
    pub fn skip_number(&mut self) -> Result<&'de [u8]> {
        Ok(match (self.skip()?, &self.cursor) {
            ([b'"', key @ .., b'"'], Cursor::Json(cursor)) if cursor.passed_key() => key,
            (value, _) => value,
        })
    }

    pub(crate) fn take_null(&mut self) -> Result<bool> {
        match &mut self.cursor {
            Cursor::Json(cursor) => cursor.take(b'n'),
            Cursor::MessagePack(cursor) => Ok(cursor.take(Marker::Null)),
        }
    }

    /// Passes a MessagePack marker that has no data, if it comes next.
    pub(crate) fn take_marker(&mut self, marker: Marker) -> bool {
        match &mut self.cursor {
            Cursor::Json(_) => false,
            Cursor::MessagePack(cursor) => cursor.take(marker),
        }
    }

    /// Reads the name of a field or variant. An index is refused, because it would make their order part of the protocol.
    pub fn name(&mut self) -> Result<&str> {
        match self.token()? {
            Token::Text(name) => Ok(name),
            Token::Unescaped(name) => {
                self.name = name;
                Ok(&self.name)
            }
            other => Err(Error::invalid_type(other.unexpected(), &"a name")),
        }
    }

    /// The elements of the container that the last token opened.
    pub fn elements(&mut self) -> Elements<'_, 'de> {
        Elements { depth: self.depth(), reader: self, fields: &[], start: 0, is_list: false, started: 0 }
    }

    pub(crate) fn open_array(&mut self, expected: &dyn Expected) -> Result<Elements<'_, 'de>> {
        let token = match &mut self.cursor {
            Cursor::Json(cursor) => cursor.token(),
            Cursor::MessagePack(cursor) => cursor.array_token(),
        };
        match token? {
            Token::Array => Ok(Elements { is_list: true, ..self.elements() }),
            other => Err(Error::invalid_type(other.unexpected(), expected)),
        }
    }

    pub(crate) fn open_map(&mut self, expected: &dyn Expected) -> Result<Elements<'_, 'de>> {
        match self.token()? {
            Token::Map => Ok(self.elements()),
            other => Err(Error::invalid_type(other.unexpected(), expected)),
        }
    }

    /// An array is refused, because it would make the order of fields part of the protocol.
    pub(crate) fn open_struct(&mut self, fields: &'static [&'static str]) -> Result<Elements<'_, 'de>> {
        Ok(Elements { fields, ..self.open_map(&"an object with named fields")? })
    }

    /// A variant is a name, or a map from its name to its content.
    pub(crate) fn open_variant(&mut self) -> Result<Variant<'_, 'de>> {
        let has_content = match &mut self.cursor {
            Cursor::Json(cursor) => cursor.take(b'{')?,
            Cursor::MessagePack(cursor) => cursor.take_variant_map()?,
        };
        Ok(Variant { reader: self, has_content })
    }

    fn has_next(&mut self) -> Result<bool> {
        match &mut self.cursor {
            Cursor::Json(cursor) => cursor.has_next(),
            Cursor::MessagePack(cursor) => Ok(cursor.has_next()),
        }
    }

    /// Closes the containers of tuples and variants, whose visitors stop after the last element that they expect. Doing that before
    /// the next read, rather than after each visitor, keeps it out of generic code.
    fn close_to(&mut self, depth: usize) -> Result<()> {
        while self.depth() > depth {
            if self.has_next()? {
                return Err(Error::new(&"more elements than expected"));
            }
        }
        Ok(())
    }

    /// Checks that the whole input was read.
    pub fn finish(&mut self) -> std::result::Result<(), DecodeError> {
        let result = self.close_to(0).and_then(|()| either!(&mut self.cursor, cursor => cursor.finish()));
        result.map_err(|error| self.describe(error))
    }

    #[cold]
    pub fn describe(&self, error: Error) -> DecodeError {
        if let Cursor::Json(cursor) = &self.cursor
            && let Some((line, column)) = cursor.position()
        {
            return DecodeError::from_decoder(format_args!("{error} at line {line} column {column}"));
        }
        DecodeError::from_decoder(error)
    }
}

/// The elements of an array, or the entries of a map or struct.
pub struct Elements<'a, 'de> {
    pub reader: &'a mut Reader<'de>,
    depth: usize,
    /// Empty unless this is a struct.
    fields: &'static [&'static str],
    /// The offset of the current element, from which an error finds its field's name.
    start: usize,
    /// Whether an error's path gets the element's index.
    is_list: bool,
    /// The number of elements so far, including the current one.
    started: usize,
}

impl Elements<'_, '_> {
    /// Moves to the next element, and returns whether there is one.
    pub fn advance(&mut self) -> Result<bool> {
        self.close_inner()?;
        self.started += 1;
        self.start = either!(&self.reader.cursor, cursor => cursor.offset);
        Ok(self.reader.depth() == self.depth && self.reader.has_next()?)
    }

    /// Ends the key or value that was read last.
    pub(crate) fn close_inner(&mut self) -> Result<()> {
        self.reader.close_to(self.depth).map_err(|error| self.locate(error))
    }

    pub fn unread(&self) -> Option<usize> {
        match &self.reader.cursor {
            Cursor::MessagePack(cursor) if cursor.depth == self.depth => Some(cursor.size_hint()),
            _ => None,
        }
    }

    /// Adds the current element of a list to the error's path.
    #[cold]
    pub(crate) fn locate_element(&self, error: Error) -> Error {
        if self.is_list { error.at_index(self.started - 1) } else { error }
    }

    /// Adds the current field to the error's path.
    #[cold]
    pub fn locate(&self, error: Error) -> Error {
        let key = either!(&self.reader.cursor, cursor => cursor.token_at(self.start));
        let name = match &key {
            Ok(Token::Text(name)) => *name,
            Ok(Token::Unescaped(name)) => name,
            _ => return error,
        };
        match self.fields.iter().find(|field| **field == name) {
            Some(field) => error.in_field(field),
            None => error,
        }
    }
}

pub struct Variant<'a, 'de> {
    pub reader: &'a mut Reader<'de>,
    pub has_content: bool,
}

impl<'a, 'de> Variant<'a, 'de> {
    pub fn content(self, expected: &str) -> Result<&'a mut Reader<'de>> {
        if self.has_content { Ok(self.reader) } else { Err(Error::invalid_type(serde::de::Unexpected::UnitVariant, &expected)) }
    }
}
