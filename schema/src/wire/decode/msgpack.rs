//! Pure. Splits MessagePack into tokens.

use rmp::Marker;

use super::{Error, Result, Token};
use crate::wire::DEPTH_MAX;

pub struct Cursor<'de> {
    input: &'de [u8],
    pub offset: usize,
    /// The number of open containers.
    pub depth: usize,
    /// The unread elements or pairs of the container at each depth.
    unread: [u32; DEPTH_MAX],
    /// Whether the innermost container is a binary value, which is being read as an array of bytes.
    in_binary: bool,
}

impl<'de> Cursor<'de> {
    pub fn new(input: &'de [u8]) -> Self {
        Self { input, offset: 0, depth: 0, unread: [0; DEPTH_MAX], in_binary: false }
    }

    fn bytes(&mut self, length: usize) -> Result<&'de [u8]> {
        let bytes = self.input[self.offset..].get(..length).ok_or_else(|| Error::new(&"unexpected end of the input"))?;
        self.offset += length;
        Ok(bytes)
    }

    fn array<const N: usize>(&mut self) -> Result<[u8; N]> {
        Ok(self.bytes(N)?.try_into().expect("the slice has N bytes"))
    }

    fn peek(&self) -> Option<Marker> {
        self.input.get(self.offset).filter(|_| !self.in_binary).map(|byte| Marker::from_u8(*byte))
    }

    /// Reads a marker, and its length if it has one.
    #[inline]
    fn header(&mut self) -> Result<(Marker, u32)> {
        let [byte] = self.array()?;
        let marker = if self.in_binary { Marker::FixPos(byte) } else { Marker::from_u8(byte) };
        let length = match marker {
            Marker::FixStr(length) | Marker::FixArray(length) | Marker::FixMap(length) => length.into(),
            Marker::Str8 | Marker::Bin8 | Marker::Ext8 => u8::from_be_bytes(self.array()?).into(),
            Marker::Str16 | Marker::Bin16 | Marker::Ext16 | Marker::Array16 | Marker::Map16 => u16::from_be_bytes(self.array()?).into(),
            Marker::Str32 | Marker::Bin32 | Marker::Ext32 | Marker::Array32 | Marker::Map32 => u32::from_be_bytes(self.array()?),
            Marker::FixExt1 => 1,
            Marker::FixExt2 => 2,
            Marker::FixExt4 => 4,
            Marker::FixExt8 => 8,
            Marker::FixExt16 => 16,
            _ => 0,
        };
        Ok((marker, length))
    }

    pub fn token(&mut self) -> Result<Token<'de>> {
        let (marker, length) = self.header()?;
        Ok(match marker {
            Marker::Null => Token::Null,
            Marker::True => Token::Bool(true),
            Marker::False => Token::Bool(false),
            Marker::FixPos(value) => Token::Unsigned(value.into()),
            Marker::U8 => Token::Unsigned(u8::from_be_bytes(self.array()?).into()),
            Marker::U16 => Token::Unsigned(u16::from_be_bytes(self.array()?).into()),
            Marker::U32 => Token::Unsigned(u32::from_be_bytes(self.array()?).into()),
            Marker::U64 => Token::Unsigned(u64::from_be_bytes(self.array()?)),
            Marker::FixNeg(value) => Token::Signed(value.into()),
            Marker::I8 => Token::Signed(i8::from_be_bytes(self.array()?).into()),
            Marker::I16 => Token::Signed(i16::from_be_bytes(self.array()?).into()),
            Marker::I32 => Token::Signed(i32::from_be_bytes(self.array()?).into()),
            Marker::I64 => Token::Signed(i64::from_be_bytes(self.array()?)),
            Marker::F32 => Token::Float(f32::from_be_bytes(self.array()?).into()),
            Marker::F64 => Token::Float(f64::from_be_bytes(self.array()?)),
            Marker::FixStr(_) | Marker::Str8 | Marker::Str16 | Marker::Str32 => {
                // Encoders that predate the binary type write bytes as strings.
                let bytes = self.bytes(length as usize)?;
                str::from_utf8(bytes).map_or(Token::Bytes(bytes), Token::Text)
            }
            Marker::Bin8 | Marker::Bin16 | Marker::Bin32 => Token::Bytes(self.bytes(length as usize)?),
            Marker::FixArray(_) | Marker::Array16 | Marker::Array32 => self.open(length).map(|()| Token::Array)?,
            Marker::FixMap(_) | Marker::Map16 | Marker::Map32 => self.open(length).map(|()| Token::Map)?,
            Marker::Reserved => return Err(Error::new(&"invalid MessagePack marker")),
            _ => Token::Extension(self.bytes((length as usize).saturating_add(1))?),
        })
    }

    fn open(&mut self, length: u32) -> Result<()> {
        *self.unread.get_mut(self.depth + 1).ok_or_else(Error::too_deep)? = length;
        self.depth += 1;
        Ok(())
    }

    /// Like `token`, but a binary value opens as an array of its bytes.
    pub(crate) fn array_token(&mut self) -> Result<Token<'de>> {
        if !matches!(self.peek(), Some(Marker::Bin8 | Marker::Bin16 | Marker::Bin32)) {
            return self.token();
        }
        let (_, length) = self.header()?;
        self.open(length)?;
        self.in_binary = true;
        Ok(Token::Array)
    }

    /// Passes the next marker if it is this one, which must have no data.
    pub fn take(&mut self, marker: Marker) -> bool {
        let found = self.peek() == Some(marker);
        self.offset += usize::from(found);
        found
    }

    /// Passes the header of the map around a variant and its content, if there is one. That map does not count as a level.
    pub(crate) fn take_variant_map(&mut self) -> Result<bool> {
        if !matches!(self.peek(), Some(Marker::FixMap(_) | Marker::Map16 | Marker::Map32)) {
            return Ok(false);
        }
        match self.header()? {
            (_, 1) => Ok(true),
            (_, length) => Err(Error::new(&format_args!("expected a map with one entry, found {length}"))),
        }
    }

    /// Returns whether the innermost container has another element, and closes it if not.
    pub(crate) fn has_next(&mut self) -> bool {
        let found = self.unread[self.depth] > 0;
        if found {
            self.unread[self.depth] -= 1;
        } else {
            self.depth -= 1;
            self.in_binary = false;
        }
        found
    }

    /// An element takes at least one byte, which bounds what a false length can make a collection reserve.
    pub fn size_hint(&self) -> usize {
        (self.unread[self.depth] as usize).min(self.input.len() - self.offset)
    }

    /// Passes a whole value, and returns its bytes.
    pub fn skip(&mut self) -> Result<&'de [u8]> {
        let start = self.offset;
        let token = self.token()?;
        while matches!(token, Token::Array | Token::Map) && self.has_next() {
            self.skip()?;
            if matches!(token, Token::Map) {
                self.skip()?;
            }
        }
        Ok(&self.input[start..self.offset])
    }

    /// Reads an earlier token again.
    pub(crate) fn token_at(&self, offset: usize) -> Result<Token<'de>> {
        Self::new(&self.input[offset..]).token()
    }

    pub fn finish(&self) -> Result<()> {
        if self.offset < self.input.len() { Err(Error::new(&"trailing bytes after the value")) } else { Ok(()) }
    }
}
