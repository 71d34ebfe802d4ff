//! The examples in the API documents: the schema crate's golden files, and `examples.json` for bodies without a typical one there.

use std::collections::BTreeMap;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use serde_json::Value;

use super::types::{Schemas, Types};
use super::unions::pascal_case;

pub struct Examples {
    /// By schema name, the most typical first.
    pub bodies: BTreeMap<String, Vec<Value>>,
    /// The frames that clients send, with the names of their golden files.
    pub client_frames: Vec<(String, Value)>,
    pub server_frames: Vec<(String, Value)>,
}

impl Examples {
    pub fn read(root: &Path, types: &Types) -> Result<Self> {
        let mut bodies: BTreeMap<String, Vec<Value>> =
            serde_json::from_str(include_str!("examples.json")).context("invalid examples.json")?;
        for (file, value) in golden(root, "rest")? {
            let name = body_type(types, &file).with_context(|| format!("the golden file {file} has no schema"))?;
            bodies.entry(name.to_owned()).or_default().push(value);
        }
        for (_, mut event) in golden(root, "event")? {
            if let Some(name) = tag(&event["body"]).map(|tag| format!("EventBody{}", pascal_case(tag))) {
                bodies.entry(name).or_default().push(event["body"].take());
            }
        }
        Ok(Self { bodies, client_frames: golden(root, "client")?, server_frames: golden(root, "server")? })
    }

    pub fn add_to(&self, schemas: &mut Schemas) {
        for (name, schema) in schemas {
            if let Some(examples) = self.bodies.get(name) {
                schema["examples"] = examples.clone().into();
            }
        }
    }
}

/// The only key of a frame or an event body.
pub fn tag(value: &Value) -> Option<&str> {
    value.as_object()?.keys().next().map(String::as_str)
}

/// A file's type is the longest type name that its name starts with: `tokens_of_a_browser` is a `Tokens`.
pub fn body_type<'a>(types: &'a Types, file: &str) -> Option<&'a str> {
    let file = pascal_case(file);
    types.all.keys().map(String::as_str).filter(|name| file.starts_with(name)).max_by_key(|name| name.len())
}

/// Returns the names and contents of the golden JSON files of one kind, sorted by name. Frames include those in `extra_<kind>`.
pub fn golden(root: &Path, kind: &str) -> Result<Vec<(String, Value)>> {
    let folder = root.join("schema/golden").join(kind);
    let mut files = BTreeMap::new();
    for entry in fs::read_dir(&folder).with_context(|| format!("cannot list {}", folder.display()))? {
        let path = entry?.path();
        if let Some(name) = path.file_name().and_then(|name| name.to_str()?.strip_suffix(".json")) {
            let value = serde_json::from_slice(&fs::read(&path)?).with_context(|| format!("invalid JSON in {}", path.display()))?;
            files.insert(name.to_owned(), value);
        }
    }
    Ok(files.into_iter().collect())
}
