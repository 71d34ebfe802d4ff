//! Streaming and lenient JSON reading, shared by the formats.

use std::fmt;
use std::io::{BufRead, BufReader, Read};

use serde::Deserializer;
use serde::de::{self, DeserializeOwned, DeserializeSeed, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

use crate::transfer::model::Item;

/// A Mattermost line holds a whole thread.
const LINE_BYTES_MAX: u64 = 16 << 20;
/// A shorter file is parsed from memory, which is several times faster.
const STREAM_BYTES_MIN: usize = 1 << 20;

/// Receives items. An error stops the reader.
pub type Sink<'a> = &'a mut dyn FnMut(Item) -> anyhow::Result<()>;

/// Empty if the value is absent or not a string.
pub fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) fn first_text<'a>(values: impl IntoIterator<Item = &'a Value>) -> &'a str {
    values.into_iter().map(text).find(|text| !text.is_empty()).unwrap_or_default()
}

pub fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

/// Passes each line that is not blank with its number. Returns the number of lines.
pub(crate) fn for_each_line<T: DeserializeOwned>(
    mut reader: impl BufRead,
    mut each: impl FnMut(u64, Result<T, String>) -> anyhow::Result<()>,
) -> anyhow::Result<u64> {
    let mut number = 0;
    let mut line = Vec::new();
    while reader.by_ref().take(LINE_BYTES_MAX).read_until(b'\n', &mut line)? > 0 {
        number += 1;
        let content = line.trim_ascii_end();
        if line.len() as u64 == LINE_BYTES_MAX && !line.ends_with(b"\n") {
            each(number, Err(format!("longer than {LINE_BYTES_MAX} bytes")))?;
            reader.skip_until(b'\n')?;
        } else if !content.is_empty() {
            each(number, serde_json::from_slice(content).map_err(|error| within_line(&error) + hint(content)))?;
        }
        line.clear();
    }
    Ok(number)
}

/// Names a cause that an editor does not show.
fn hint(line: &[u8]) -> &'static str {
    if encoding_rs::Encoding::for_bom(line).is_some() {
        "; only the first line may start with a byte order mark"
    } else if line.contains(&b'\r') {
        "; lines must end with LF or CRLF, not CR alone"
    } else {
        ""
    }
}

fn within_line(error: &serde_json::Error) -> String {
    let message = error.to_string();
    let what = message.rsplit_once(" at line ").map_or(message.as_str(), |(what, _)| what);
    format!("{} (column {})", &what[..what.floor_char_boundary(200)], error.column())
}

/// Streams the elements of a top-level array, or of the `messages` array of a top-level object. Returns that object's other fields.
pub(crate) fn for_each_element(mut reader: impl BufRead, mut each: impl FnMut(Value) -> anyhow::Result<()>) -> serde_json::Result<Value> {
    let mut start = Vec::new();
    let read = reader.by_ref().take(STREAM_BYTES_MIN as u64).read_to_end(&mut start);
    if start.len() == STREAM_BYTES_MIN {
        return Elements(&mut each).deserialize(&mut serde_json::Deserializer::from_reader(BufReader::new(start.as_slice().chain(reader))));
    }
    // The elements before a read error are still passed on.
    let parsed = Elements(&mut each).deserialize(&mut serde_json::Deserializer::from_slice(&start));
    parsed.map_err(|error| read.err().filter(|_| error.is_eof()).map_or(error, serde_json::Error::io))
}

struct Elements<'a>(&'a mut dyn FnMut(Value) -> anyhow::Result<()>);

impl<'de> DeserializeSeed<'de> for Elements<'_> {
    type Value = Value;
    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Elements<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array or an object")
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Value, A::Error> {
        while let Some(element) = elements.next_element()? {
            (self.0)(element).map_err(de::Error::custom)?;
        }
        Ok(Value::Null)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Value, A::Error> {
        let mut others = Map::new();
        while let Some(name) = fields.next_key::<String>()? {
            let value = if name == "messages" { fields.next_value_seed(Elements(&mut *self.0))? } else { fields.next_value()? };
            others.insert(name, value);
        }
        Ok(Value::Object(others))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn elements(reader: impl Read) -> (Vec<Value>, serde_json::Result<Value>) {
        let mut found = Vec::new();
        let result = for_each_element(BufReader::new(reader), |element| {
            found.push(element);
            Ok(())
        });
        (found, result)
    }

    #[test]
    fn files_around_the_streaming_size_are_read_whole() {
        for padding in STREAM_BYTES_MIN - 7..STREAM_BYTES_MIN - 3 {
            let (found, result) = elements(format!("[1,{}23]", " ".repeat(padding)).as_bytes());
            assert_eq!((found, result.unwrap()), (vec![1.into(), 23.into()], Value::Null));
        }
    }

    #[test]
    fn a_read_error_follows_the_elements_before_it() {
        let unreadable = std::fs::File::open(std::env::temp_dir()).unwrap();
        let (found, result) = elements(b"[{}, {".as_slice().chain(unreadable));
        assert_eq!((found.len(), result.unwrap_err().is_io()), (1, true));
    }
}
