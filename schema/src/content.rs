//! What a message can carry besides text.

mod bounded;
mod transcode;

use std::fmt;
use std::sync::{Arc, OnceLock};

use bytes::Bytes;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_json::{Map, Value};

use crate::FileId;
use crate::limits::{CUSTOM_BYTES_MAX, CUSTOM_DEPTH_MAX};
use crate::wire::{from_msgpack, to_json, to_msgpack};

/// A file as the sender describes it. It grants no access: downloads are authorised from the file's own record.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
pub struct Attachment {
    pub id: FileId,
    pub name: String,
    /// In bytes.
    pub size: u64,
    pub content_type: String,
    /// In pixels, as displayed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub width: Option<u32>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub height: Option<u32>,
    /// A PNG of a few pixels in base64, to show while the preview loads.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub placeholder: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub duration_ms: Option<u32>,
    /// Marks a voice note: its loudness over time, each value from 0 to 100.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub waveform: Vec<u16>,
    /// Whether the image is shown as a sticker.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub sticker: bool,
}

impl Attachment {
    /// The file names, one per line. Angle brackets are dropped, so that a name cannot form a mention.
    pub fn fallback_text(attachments: &[Self]) -> String {
        attachments.iter().map(|attachment| attachment.name.replace(['<', '>'], "")).collect::<Vec<_>>().join("\n")
    }
}

/// The thread that a reply belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
pub struct Thread {
    /// Seq of the thread's first message.
    pub root: u64,
    /// Whether the reply also appears in the room's main timeline.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub broadcast: bool,
}

/// Application data: a JSON object of at most 4 KiB and 8 levels.
#[derive(Clone)]
#[cfg_attr(feature = "generate", derive(schemars::JsonSchema))]
pub struct Custom(#[cfg_attr(feature = "generate", schemars(with = "Map<String, Value>"))] Arc<Packed>);

/// Custom data stays encoded, because the tree of 4 KiB can take 400 KiB, and a batch has a thousand of them.
struct Packed {
    msgpack: Bytes,
    /// Built by the first call of `fields`.
    tree: OnceLock<Map<String, Value>>,
}

impl Custom {
    /// Errors: a message that names the exceeded limit.
    pub fn new(fields: Map<String, Value>) -> Result<Self, String> {
        if fields.values().any(|value| depth(value) >= CUSTOM_DEPTH_MAX) {
            return Err(format!("`custom` is nested deeper than {CUSTOM_DEPTH_MAX} levels"));
        }
        if to_json(&fields).len() > CUSTOM_BYTES_MAX {
            return Err(bounded::too_large());
        }
        Ok(Self::pack(&fields))
    }

    /// The tree stays in memory, shared by all clones.
    pub fn fields(&self) -> &Map<String, Value> {
        self.0.tree.get_or_init(|| self.unpack())
    }

    /// Unlike `fields`, this leaves no tree in memory.
    pub fn field(&self, name: &str) -> Option<Value> {
        memchr::memmem::find(&self.0.msgpack, name.as_bytes())?;
        self.unpack().remove(name)
    }

    pub(crate) fn is_empty(&self) -> bool {
        // Only an empty map takes a single byte.
        self.0.msgpack.len() == 1
    }

    fn pack(fields: &Map<String, Value>) -> Self {
        // Copied, to drop the encoder's spare capacity.
        Self(Arc::new(Packed { msgpack: Bytes::copy_from_slice(&to_msgpack(fields)), tree: OnceLock::new() }))
    }

    fn unpack(&self) -> Map<String, Value> {
        from_msgpack::<bounded::Fields>(&self.0.msgpack).expect("`new` has checked the limits").0
    }
}

impl Default for Custom {
    fn default() -> Self {
        Self::pack(&Map::new())
    }
}

impl PartialEq for Custom {
    /// The keys are sorted, so equal data has one encoding.
    fn eq(&self, other: &Self) -> bool {
        self.0.msgpack == other.0.msgpack
    }
}

impl Eq for Custom {}

impl fmt::Debug for Custom {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_tuple("Custom").field(&self.unpack()).finish()
    }
}

impl Serialize for Custom {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        transcode::Encoded::new(&self.0.msgpack).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Custom {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Self::new(bounded::Fields::deserialize(deserializer)?.0).map_err(de::Error::custom)
    }
}

fn depth(value: &Value) -> usize {
    match value {
        Value::Array(items) => 1 + items.iter().map(depth).max().unwrap_or(0),
        Value::Object(fields) => 1 + fields.values().map(depth).max().unwrap_or(0),
        _ => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::from_json;

    fn nested(levels: usize) -> String {
        format!("{}[1.5,null,-2]{}", r#"{"a":"#.repeat(levels - 1), "}".repeat(levels - 1))
    }

    #[test]
    fn custom_data_within_the_limits_survives_storage() {
        let custom: Custom = from_json(nested(CUSTOM_DEPTH_MAX).as_bytes()).unwrap();
        assert_eq!(from_msgpack::<Custom>(&to_msgpack(&custom)).unwrap(), custom);
    }

    #[test]
    fn custom_data_is_returned_as_it_was_given() {
        let json = r#"{"a":[0.1,-2,18446744073709551615,null,true,{},[]],"b":{"c":"é"}}"#;
        let custom: Custom = from_json(json.as_bytes()).unwrap();
        assert_eq!(to_json(&custom), json);
        assert_eq!(custom.field("b").as_ref(), custom.fields().get("b"));
        assert_eq!(custom.field("c"), None);
    }

    #[test]
    fn decoding_stops_at_the_size_limit_and_not_before() {
        let zeros = |count: usize| format!(r#"{{"ab":[{}0"#, "0,".repeat(count - 1));
        let largest = zeros(2_044) + "]}";
        assert_eq!(largest.len(), CUSTOM_BYTES_MAX);
        assert!(from_json::<Custom>(largest.as_bytes()).is_ok());
        // A decoder that read on would report the missing brackets.
        assert!(from_json::<Custom>(zeros(3_000).as_bytes()).unwrap_err().to_string().contains("4096 bytes"));
    }

    #[test]
    fn custom_data_past_a_limit_is_refused() {
        let large = format!(r#"{{"a":"{}"}}"#, "x".repeat(CUSTOM_BYTES_MAX));
        for (json, reason) in [(nested(CUSTOM_DEPTH_MAX + 1), "8 levels"), (large, "4096 bytes")] {
            assert!(from_json::<Custom>(json.as_bytes()).unwrap_err().to_string().contains(reason));
        }
    }
}
