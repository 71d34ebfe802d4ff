//! Pure. Finds the ids in a request, without building its body in memory.

use std::collections::HashSet;
use std::fmt;

use serde::de::{Deserialize, DeserializeSeed, Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use uuid::Uuid;

/// Fields and query parameters whose values may look like ids, but name no user or room.
const NOT_IDS: &[&str] = &[
    "attachments",
    "cursor",
    "custom",
    "data",
    "device",
    "display",
    "external_id",
    "issuer",
    "key",
    "kind",
    "labels",
    "name",
    "origin",
    "q",
    "room_type",
    "text",
    "topic",
];

pub(crate) fn ids_in_query(query: &str) -> HashSet<Uuid> {
    let pairs = url::form_urlencoded::parse(query.as_bytes()).filter(|(name, _)| !NOT_IDS.contains(&&**name));
    pairs.flat_map(|(_, list)| list.split(',').filter_map(|id| id.trim().parse::<Uuid>().ok()).collect::<Vec<_>>()).collect()
}

/// The ids in a body. It ignores the body's type, so it also finds the ids of a struct that is sent as an array.
pub(crate) struct BodyIds(pub HashSet<Uuid>);

impl<'de> Deserialize<'de> for BodyIds {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut ids = Self(HashSet::new());
        deserializer.deserialize_any(&mut ids)?;
        Ok(ids)
    }
}

impl<'de> DeserializeSeed<'de> for &mut BodyIds {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for &mut BodyIds {
    type Value = ();

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("any valid JSON value")
    }
    fn visit_unit<E>(self) -> Result<(), E> {
        Ok(())
    }
    fn visit_bool<E>(self, _: bool) -> Result<(), E> {
        Ok(())
    }
    fn visit_u64<E>(self, _: u64) -> Result<(), E> {
        Ok(())
    }
    fn visit_i64<E>(self, _: i64) -> Result<(), E> {
        Ok(())
    }
    fn visit_f64<E>(self, _: f64) -> Result<(), E> {
        Ok(())
    }
    fn visit_str<E>(self, text: &str) -> Result<(), E> {
        self.0.extend(text.parse::<Uuid>().ok());
        Ok(())
    }
    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(&mut *self)?.is_some() {}
        Ok(())
    }
    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<(), A::Error> {
        while let Some(name) = fields.next_key::<String>()? {
            if NOT_IDS.contains(&name.as_str()) {
                fields.next_value::<IgnoredAny>()?;
            } else {
                fields.next_value_seed(&mut *self)?;
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn ids_are_found_at_any_depth_and_in_any_spelling_but_not_in_the_applications_own_data() {
        let [a, b, c, own] = [1, 2, 3, 4].map(Uuid::from_u128);
        let body = json!({
            "add": [{ "user": a.simple().to_string() }, [b.urn().to_string()]],
            "settings": { "workspace": c.to_string(), "name": own.to_string() },
            "custom": { "user": own.to_string() },
        });
        let BodyIds(ids) = schema::wire::from_json(body.to_string().as_bytes()).unwrap();
        assert_eq!(ids, HashSet::from([a, b, c]));
        assert_eq!(ids_in_query(&format!("member={a}%2C{b}&external_id={own}")), HashSet::from([a, b]));
    }
}
