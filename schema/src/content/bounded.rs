//! Pure. Decodes custom data, and stops as soon as it is certain to exceed its size limit.
//!
//! A tree takes up to a hundred times the memory of its encoding, so it must not be built first and measured afterwards.

use std::fmt;

use serde::de::{self, Deserialize, DeserializeSeed, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Value};

use crate::limits::CUSTOM_BYTES_MAX;

pub(super) struct Fields(pub Map<String, Value>);

impl<'de> Deserialize<'de> for Fields {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(Object).map(Self)
    }
}

pub(super) fn too_large() -> String {
    format!("`custom` exceeds {CUSTOM_BYTES_MAX} bytes")
}

/// A lower bound of the bytes that the values decoded so far take as JSON.
struct Size(usize);

impl Size {
    fn add<E: de::Error>(&mut self, bytes: usize) -> Result<(), E> {
        self.0 += bytes;
        if self.0 > CUSTOM_BYTES_MAX { Err(E::custom(too_large())) } else { Ok(()) }
    }

    fn fields<'de, A: MapAccess<'de>>(&mut self, mut entries: A) -> Result<Map<String, Value>, A::Error> {
        let mut fields = Map::new();
        while let Some(name) = entries.next_key::<String>()? {
            self.add::<A::Error>(name.len() + r#""":"#.len())?;
            fields.insert(name, entries.next_value_seed(&mut *self)?);
        }
        Ok(fields)
    }
}

struct Object;

impl<'de> Visitor<'de> for Object {
    type Value = Map<String, Value>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("a map")
    }
    fn visit_unit<E: de::Error>(self) -> Result<Self::Value, E> {
        Ok(Map::new())
    }
    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<Self::Value, A::Error> {
        Size(0).fields(entries)
    }
}

impl<'de> DeserializeSeed<'de> for &mut Size {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        // The value's first byte, and the comma or bracket after it.
        self.add::<D::Error>(2)?;
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &mut Size {
    type Value = Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("any valid JSON value")
    }
    fn visit_unit<E: de::Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }
    fn visit_none<E: de::Error>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }
    fn visit_bool<E: de::Error>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_u64<E: de::Error>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_i64<E: de::Error>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_f64<E: de::Error>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }
    fn visit_str<E: de::Error>(self, text: &str) -> Result<Value, E> {
        self.add::<E>(text.len())?;
        Ok(text.into())
    }
    fn visit_seq<A: SeqAccess<'de>>(self, mut elements: A) -> Result<Value, A::Error> {
        let mut items = Vec::new();
        while let Some(item) = elements.next_element_seed(&mut *self)? {
            items.push(item);
        }
        Ok(Value::Array(items))
    }
    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<Value, A::Error> {
        self.fields(entries).map(Value::Object)
    }
}
