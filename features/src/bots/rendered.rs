//! Pure. Decodes only what is rendered of an incoming webhook's payload. The tree of a whole payload of 1 MiB could take 100 MiB.

use std::fmt;

use serde::de::{Deserialize, DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

/// The top-level fields that `slack::message_text` reads.
const FIELDS: [&str; 4] = ["text", "mrkdwn", "blocks", "attachments"];
/// Later values inside those fields are omitted. Slack's largest message has less than a tenth of this.
const VALUES_MAX: usize = 50_000;

pub(crate) struct Rendered(pub Value);

impl<'de> Deserialize<'de> for Rendered {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut values_left = VALUES_MAX;
        deserializer.deserialize_any(Builder { values_left: &mut values_left, is_payload: true }).map(Self)
    }
}

struct Builder<'a> {
    values_left: &'a mut usize,
    is_payload: bool,
}

impl Builder<'_> {
    fn child(&mut self) -> Builder<'_> {
        Builder { values_left: self.values_left, is_payload: false }
    }
}

impl<'de> DeserializeSeed<'de> for Builder<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        *self.values_left = self.values_left.saturating_sub(1);
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Builder<'_> {
    type Value = Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("any valid JSON value")
    }
    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }
    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_str<E>(self, text: &str) -> Result<Value, E> {
        Ok(text.into())
    }
    fn visit_seq<A: SeqAccess<'de>>(mut self, mut elements: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while *self.values_left > 0 {
            let Some(item) = elements.next_element_seed(self.child())? else { return Ok(Value::Array(items)) };
            items.push(item);
        }
        while elements.next_element::<IgnoredAny>()?.is_some() {}
        Ok(Value::Array(items))
    }
    fn visit_map<A: MapAccess<'de>>(mut self, mut entries: A) -> Result<Value, A::Error> {
        let mut fields = Map::new();
        while let Some(name) = entries.next_key::<String>()? {
            let is_kept = if self.is_payload { FIELDS.contains(&name.as_str()) } else { *self.values_left > 0 };
            if is_kept {
                fields.insert(name, entries.next_value_seed(self.child())?);
            } else {
                entries.next_value::<IgnoredAny>()?;
            }
        }
        Ok(Value::Object(fields))
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn unknown_fields_and_surplus_values_are_omitted_but_the_text_is_not() {
        let many = vec![0; 2 * VALUES_MAX];
        let payload = json!({ "a": many, "blocks": many, "text": "last" }).to_string();
        let Rendered(kept) = serde_json::from_str(&payload).unwrap();
        assert_eq!(kept, json!({ "blocks": many[..VALUES_MAX - 1], "text": "last" }));
    }
}
