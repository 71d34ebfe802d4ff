//! Pure. Splits JSON into tokens.
//!
//! serde_json checks the syntax first, and converts escapes and numbers, so the cursor only has to find where each token ends.

use serde::de::{DeserializeOwned, IgnoredAny};
use serde_json::Number;

use super::{Error, Result, Token};
use crate::wire::DEPTH_MAX;

pub struct Cursor<'de> {
    /// The input up to its first syntax error. The error is reported on arrival there, so that it gets a field path.
    valid: &'de [u8],
    input: &'de [u8],
    fault: Option<Fault>,
    pub offset: usize,
    /// The number of open containers.
    pub depth: usize,
}

enum Fault {
    TooDeep,
    Syntax(serde_json::Error),
}

impl<'de> Cursor<'de> {
    pub fn new(input: &'de [u8]) -> Self {
        // Counting all brackets is much faster than following strings, and settles nearly every input.
        let fault = if memchr::memchr2_iter(b'[', b'{', input).nth(DEPTH_MAX).is_some() && max_depth(input) > DEPTH_MAX {
            Some(Fault::TooDeep)
        } else {
            serde_json::from_slice::<IgnoredAny>(input).err().map(Fault::Syntax)
        };
        let length = match &fault {
            Some(Fault::TooDeep) => 0,
            Some(Fault::Syntax(error)) if !error.is_eof() => error_offset(input, error).saturating_sub(1),
            _ => input.len(),
        };
        Self { valid: &input[..length], input, fault, offset: 0, depth: 0 }
    }

    /// Returns the first byte of the next token.
    fn peek(&mut self) -> Result<u8> {
        loop {
            match self.valid.get(self.offset) {
                Some(b' ' | b'\t' | b'\r' | b'\n' | b',' | b':') => self.offset += 1,
                Some(byte) => return Ok(*byte),
                None => return Err(self.syntax_error()),
            }
        }
    }

    /// Passes the next token, and returns its text.
    fn advance(&mut self) -> Result<&'de [u8]> {
        let first = self.peek()?;
        let rest = &self.valid[self.offset..];
        let length = match first {
            b'"' => string_length(rest),
            b'[' | b'{' => {
                self.depth += 1;
                Some(1)
            }
            b']' | b'}' => {
                self.depth -= 1;
                Some(1)
            }
            b'n' | b't' => Some(4),
            b'f' => Some(5),
            _ => number_length(&self.input[self.offset..]),
        };
        let text = length.and_then(|length| rest.get(..length)).ok_or_else(|| self.syntax_error())?;
        self.offset += text.len();
        Ok(text)
    }

    pub fn token(&mut self) -> Result<Token<'de>> {
        let text = self.advance()?;
        Ok(match text {
            [b'"', content @ .., b'"'] => match str::from_utf8(content) {
                Ok(plain) if !content.contains(&b'\\') => Token::Text(plain),
                _ => Token::Unescaped(convert(text)?),
            },
            b"[" => Token::Array,
            b"{" => Token::Map,
            b"null" => Token::Null,
            b"true" => Token::Bool(true),
            b"false" => Token::Bool(false),
            _ => number(&convert(text)?),
        })
    }

    /// Reads a number or a Boolean, which has quotes if it is a key.
    pub(crate) fn scalar(&mut self) -> Result<Token<'de>> {
        let token = self.token()?;
        Ok(match token {
            Token::Text(key) if self.passed_key() && key.trim() == key => match key.parse() {
                Ok(value) => Token::Bool(value),
                Err(_) => convert(key.as_bytes()).map_or(token, |value| number(&value)),
            },
            _ => token,
        })
    }

    pub(crate) fn passed_key(&self) -> bool {
        self.valid[self.offset..].trim_ascii_start().starts_with(b":")
    }

    /// Passes the next token if it starts with this byte.
    pub fn take(&mut self, first: u8) -> Result<bool> {
        let found = self.peek()? == first;
        if found {
            self.advance()?;
        }
        Ok(found)
    }

    /// Returns whether the innermost container has another element, and closes it if not.
    pub(crate) fn has_next(&mut self) -> Result<bool> {
        let ended = matches!(self.peek()?, b']' | b'}');
        if ended {
            self.advance()?;
        }
        Ok(!ended)
    }

    /// Passes a whole value, and returns its text.
    pub fn skip(&mut self) -> Result<&'de [u8]> {
        self.peek()?;
        let start = self.offset;
        let depth = self.depth;
        self.advance()?;
        while self.depth > depth {
            self.advance()?;
        }
        Ok(&self.valid[start..self.offset])
    }

    /// Reads an earlier token again.
    pub(crate) fn token_at(&self, offset: usize) -> Result<Token<'de>> {
        Self { offset, fault: None, depth: 1, ..*self }.token()
    }

    pub fn finish(&mut self) -> Result<()> {
        if self.fault.is_some() { Err(self.syntax_error()) } else { Ok(()) }
    }

    #[cold]
    fn syntax_error(&mut self) -> Error {
        match &self.fault {
            Some(Fault::TooDeep) => Error::too_deep(),
            Some(Fault::Syntax(error)) => {
                self.offset = error_offset(self.input, error);
                // serde_json names this common mistake only when it builds a value.
                let closes = matches!(self.input.get(self.valid.len()), Some(b']' | b'}'));
                if closes && self.valid.trim_ascii_end().ends_with(b",") { Error::new(&"trailing comma") } else { without_position(error) }
            }
            None => Error::new(&"unexpected end of the input"),
        }
    }

    /// The line and column of the last byte read, unless the input was refused unread.
    pub fn position(&self) -> Option<(usize, usize)> {
        if matches!(self.fault, Some(Fault::TooDeep)) {
            return None;
        }
        let mut lines = self.input[..self.offset].rsplit(|byte| *byte == b'\n');
        let column = lines.next()?.len();
        Some((lines.count() + 1, column))
    }
}

/// Includes both quotes.
fn string_length(text: &[u8]) -> Option<usize> {
    let mut offset = 1;
    loop {
        offset += memchr::memchr2(b'"', b'\\', text.get(offset..)?)?;
        if text[offset] == b'"' {
            return Some(offset + 1);
        }
        offset += 2;
    }
}

fn number_length(text: &[u8]) -> Option<usize> {
    let length = text.iter().take_while(|byte| matches!(byte, b'0'..=b'9' | b'-' | b'+' | b'.' | b'e' | b'E')).count();
    text[..length].last()?.is_ascii_digit().then_some(length)
}

fn convert<T: DeserializeOwned>(token: &[u8]) -> Result<T> {
    serde_json::from_slice(token).map_err(|error| without_position(&error))
}

fn number(number: &Number) -> Token<'static> {
    let integer = number.as_u64().map(Token::Unsigned).or_else(|| number.as_i64().map(Token::Signed));
    integer.unwrap_or_else(|| Token::Float(number.as_f64().unwrap_or(f64::NAN)))
}

pub fn without_position(error: &serde_json::Error) -> Error {
    let position = format!(" at line {} column {}", error.line(), error.column());
    Error::new(&error.to_string().trim_end_matches(&position))
}

/// The offset after the byte that serde_json refused.
fn error_offset(input: &[u8], error: &serde_json::Error) -> usize {
    let earlier_lines = input.split_inclusive(|byte| *byte == b'\n').take(error.line().saturating_sub(1));
    let line_start: usize = earlier_lines.map(<[u8]>::len).sum();
    input.len().min(line_start + error.column())
}

/// Counts brackets outside strings, without parsing.
fn max_depth(mut text: &[u8]) -> usize {
    let mut current = 0usize;
    let mut deepest = 0;
    while let Some(byte) = text.first() {
        let mut length = 1;
        match byte {
            b'"' => length = string_length(text).unwrap_or(text.len()),
            b'[' | b'{' => current += 1,
            b']' | b'}' => current = current.saturating_sub(1),
            _ => {}
        }
        deepest = deepest.max(current);
        text = &text[length..];
    }
    deepest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn brackets_in_strings_do_not_count_as_nesting() {
        assert_eq!(max_depth(br#"{"a":"[[[\"[[["}"#), 1);
    }
}
