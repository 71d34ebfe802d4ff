//! The JSON schemas of all client and server types by name, for the API documents and the TypeScript types.
//!
//! Client types are described as they are deserialised, so fields with defaults are optional. Server types are described as they are
//! serialised. A name whose schema differs by direction gets a prefix: `ClientRead`, `ServerRead`.

use std::collections::{BTreeMap, BTreeSet};

use schema::routes::{Body, ROUTES};
use schema::{client::ClientEvent, rest, server::ServerEvent};
use schemars::generate::{SchemaGenerator, SchemaSettings};
use serde_json::Value;

/// The location of the schemas in every document.
pub const REF_PREFIX: &str = "#/components/schemas/";

/// Types that keep their name in the server's direction, where the prefix would suggest the server API.
const UNPREFIXED_TO_CLIENT: [&str; 2] = ["RoomAccess", "RoomAccessSettings"];

/// JSON schemas by name.
pub type Schemas = BTreeMap<String, Value>;

pub struct Types {
    pub all: Schemas,
    /// The names that get a direction prefix.
    split: BTreeSet<String>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Direction {
    ToServer,
    ToClient,
}

impl Direction {
    fn prefix(self) -> &'static str {
        match self {
            Self::ToServer => "Client",
            Self::ToClient => "Server",
        }
    }
}

impl Types {
    pub fn collect() -> Self {
        let client = definitions(SchemaSettings::draft2020_12().for_deserialize(), |g| {
            g.subschema_for::<ClientEvent>();
            // No request has this type any more, but the SDK has released it as `ClientRoomAccess`.
            g.subschema_for::<schema::access::RoomAccess>();
            for body in ROUTES.iter().filter_map(|route| route.request) {
                (body.register)(g);
            }
        });
        let server = definitions(SchemaSettings::draft2020_12().for_serialize(), |g| {
            g.subschema_for::<ServerEvent>();
            for body in ROUTES.iter().filter_map(|route| route.response) {
                (body.register)(g);
            }
            g.subschema_for::<rest::Problem>();
        });
        let split = split_names(&client, &server);
        let mut types = Self { all: BTreeMap::new(), split };
        for (direction, definitions) in [(Direction::ToServer, client), (Direction::ToClient, server)] {
            for (name, mut schema) in definitions {
                types.rename_references(direction, &mut schema);
                remove_optional_nulls(&mut schema);
                schema.sort_all_objects();
                types.all.insert(types.name(direction, &name), schema);
            }
        }
        // The crate uses a string so that it can hold a newer node's code, but the value is always an `ErrorCode`.
        types.all.get_mut("Problem").expect("Problem was collected")["properties"]["code"] =
            serde_json::json!({ "$ref": format!("{REF_PREFIX}ErrorCode") });
        types
    }

    /// Returns the name of a schema crate type in the documents.
    pub fn name(&self, direction: Direction, name: &str) -> String {
        let is_exempt = direction == Direction::ToClient && UNPREFIXED_TO_CLIENT.contains(&name);
        if self.split.contains(name) && !is_exempt { format!("{}{name}", direction.prefix()) } else { name.to_owned() }
    }

    fn rename_references(&self, direction: Direction, schema: &mut Value) {
        match schema {
            Value::Object(map) => {
                for (key, value) in map {
                    match value {
                        Value::String(text) if key == "$ref" => {
                            *text = format!("{REF_PREFIX}{}", self.name(direction, ref_name(text)));
                        }
                        other => self.rename_references(direction, other),
                    }
                }
            }
            Value::Array(items) => items.iter_mut().for_each(|item| self.rename_references(direction, item)),
            _ => {}
        }
    }
}

/// Optional fields are omitted and never `null`. The server writes them that way, and clients should too.
fn remove_optional_nulls(schema: &mut Value) {
    let required: Vec<Value> = schema["required"].as_array().cloned().unwrap_or_default();
    if let Some(properties) = schema.get_mut("properties").and_then(Value::as_object_mut) {
        for (name, property) in properties {
            if !required.contains(&Value::from(name.as_str())) {
                remove_null(property);
            }
            remove_optional_nulls(property);
        }
    }
    if let Some(variants) = schema.get_mut("oneOf").and_then(Value::as_array_mut) {
        variants.iter_mut().for_each(remove_optional_nulls);
    }
}

fn remove_null(property: &mut Value) {
    let Some(property) = property.as_object_mut() else { return };
    if let Some(types) = property.get_mut("type").filter(|types| types.is_array()) {
        *types = types[0].take();
    }
    if let Some(choices) = property.remove("anyOf") {
        let reference = choices[0].as_object().cloned().unwrap_or_default();
        property.extend(reference);
    }
}

/// Returns an object's fields and whether each is required: the required ones in declaration order, then the others.
pub fn fields_in_order(schema: &Value) -> Vec<(&str, &Value, bool)> {
    let Some(properties) = schema["properties"].as_object() else { return Vec::new() };
    let required: Vec<&str> = schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str).collect();
    let needed = required.iter().map(|name| (*name, &properties[*name], true));
    let others =
        properties.iter().filter(|(name, _)| !required.contains(&name.as_str())).map(|(name, field)| (name.as_str(), field, false));
    needed.chain(others).collect()
}

/// The name of a REST body in the API documents.
pub fn body_name(body: Body) -> String {
    (body.schema_name)().into_owned()
}

/// The names of all request and response bodies, in route order.
pub fn body_names() -> Vec<String> {
    ROUTES.iter().flat_map(|route| [route.request, route.response]).flatten().map(body_name).collect()
}

pub fn reference(name: &str) -> Value {
    serde_json::json!({ "$ref": format!("{REF_PREFIX}{name}") })
}

/// Returns the last segment of a `$ref`.
pub fn ref_name(reference: &str) -> &str {
    reference.rsplit('/').next().unwrap_or(reference)
}

/// Panics if two types of one direction have the same name. Rename one of them.
fn definitions(settings: SchemaSettings, collect: impl FnOnce(&mut SchemaGenerator)) -> BTreeMap<String, Value> {
    let settings = settings.with(|settings| settings.definitions_path = "/components/schemas".into());
    let mut generator = settings.into_generator();
    collect(&mut generator);
    let found: BTreeMap<String, Value> = generator.take_definitions(true).into_iter().collect();
    for name in found.keys() {
        assert!(!name.ends_with(|last: char| last.is_ascii_digit()), "two types of one direction are named {name}");
    }
    found
}

/// Returns the names whose schema differs by direction, and the names that reference those.
fn split_names(client: &BTreeMap<String, Value>, server: &BTreeMap<String, Value>) -> BTreeSet<String> {
    let shared: Vec<&String> = client.keys().filter(|name| server.contains_key(*name)).collect();
    let mut split: BTreeSet<String> = shared.iter().filter(|name| client[**name] != server[**name]).map(|name| (*name).clone()).collect();
    loop {
        let more: Vec<String> = shared
            .iter()
            .filter(|name| !split.contains(**name) && references(&client[**name]).iter().any(|used| split.contains(used)))
            .map(|name| (*name).clone())
            .collect();
        if more.is_empty() {
            return split;
        }
        split.extend(more);
    }
}

fn references(schema: &Value) -> BTreeSet<String> {
    match schema {
        Value::Object(map) => map
            .iter()
            .flat_map(|(key, value)| match value {
                Value::String(text) if key == "$ref" => BTreeSet::from([ref_name(text).to_owned()]),
                other => references(other),
            })
            .collect(),
        Value::Array(items) => items.iter().flat_map(references).collect(),
        _ => BTreeSet::new(),
    }
}

/// Returns the wanted schemas and all that they reference, transitively.
pub fn with_dependencies(all: &Schemas, wanted: BTreeSet<String>) -> Schemas {
    let mut found = BTreeMap::new();
    let mut pending: Vec<String> = wanted.into_iter().collect();
    while let Some(name) = pending.pop() {
        if found.contains_key(&name) {
            continue;
        }
        let schema = all.get(&name).unwrap_or_else(|| panic!("unknown type {name}"));
        pending.extend(references(schema));
        found.insert(name, schema.clone());
    }
    found
}
