//! Path, query and header parameters of the OpenAPI document.

use schema::limits::{EMOJI_BYTES_MAX, PAGE_MAX, REASON_BYTES_MAX};
use schema::routes::Parameter;
use serde_json::{Value, json};

use super::types::reference;

/// `None` for a literal path segment.
pub fn path(template: &str, segment: &str) -> Option<Value> {
    let name = segment.strip_prefix('{')?.strip_suffix('}')?;
    let generic = format!("Identifies the {}.", name.replace('_', " "));
    let (schema, description) = match name {
        "room" | "user" if template.starts_with("/v1/server/") => {
            (json!({ "type": "string", "minLength": 1 }), "The id, or `ext:` and the external id.")
        }
        "room" | "workspace" => (reference("RoomId"), "The room id."),
        "user" | "bot" => (reference("UserId"), "The user id."),
        "login" => (reference("LoginId"), "The `login` of a signed-in device."),
        "invite" => (reference("InviteId"), "The invitation id."),
        "file" => (reference("FileId"), "The file id."),
        "document" => (reference("DocumentId"), "The document id."),
        "scheduled" => (reference("ScheduledId"), "A UUID that you generate for the message."),
        "credential" => (json!({ "type": "string", "minLength": 1 }), "The `id` of a listed credential."),
        "revision" => (json!({ "type": "integer", "minimum": 0 }), "The `revision` of the version."),
        "run" => (json!({ "type": "string", "format": "uuid" }), "The id of a running import."),
        "variant" => (json!({ "type": "string", "enum": ["original", "preview", "web"] }), "The version of the file."),
        "seq" | "root" => (json!({ "type": "integer", "minimum": 1 }), "The seq of the message."),
        "emoji" => (json!({ "type": "string", "minLength": 1, "maxLength": EMOJI_BYTES_MAX }), "The emoji, percent-encoded UTF-8."),
        _ => (json!({ "type": "string", "minLength": 1 }), generic.as_str()),
    };
    Some(json!({ "name": name, "in": "path", "required": true, "description": description, "schema": schema }))
}

pub fn query(operation: &str, query: &Parameter) -> Value {
    let schema = match (query.name, query.kind) {
        ("limit", "integer") => json!({ "type": "integer", "minimum": 1, "maximum": stated_maximum(query).unwrap_or(PAGE_MAX) }),
        ("level", "integer") => json!({ "type": "integer", "minimum": 0, "maximum": u16::MAX }),
        (_, "integer") => json!({ "type": "integer", "minimum": 0 }),
        ("workspace" | "user", "string") if !query.description.contains("name") => json!({ "type": "string", "format": "uuid" }),
        ("reason", "string") => json!({ "type": "string", "maxLength": REASON_BYTES_MAX }),
        ("kind" | "type" | "sort", _) if matches!(operation, "serverRooms" | "activity" | "search") => {
            json!({ "type": "string", "enum": stated_values(query) })
        }
        ("name", _) if matches!(operation, "uploadFile" | "serverUploadFile") => {
            json!({ "type": "string", "minLength": 1, "maxLength": 255 })
        }
        (_, kind) => json!({ "type": kind }),
    };
    json!({ "name": query.name, "in": "query", "required": query.required, "description": query.description, "schema": schema })
}

/// The words in backticks in the description.
fn stated_values(query: &Parameter) -> Vec<&'static str> {
    query.description.split('`').skip(1).step_by(2).collect()
}

/// The number after "at most" in the description.
fn stated_maximum(query: &Parameter) -> Option<usize> {
    let (_, rest) = query.description.split_once("at most ")?;
    rest.replace(',', "").split(|c: char| !c.is_ascii_digit()).next()?.parse().ok()
}

/// `name` is a shared parameter of the document, or a literal header name.
pub fn header(name: &str) -> Value {
    match name.replace('-', "").as_str() {
        shared @ ("HubbubClient" | "HubbubUser" | "IdempotencyKey") => json!({ "$ref": format!("#/components/parameters/{shared}") }),
        _ => json!({ "name": name, "in": "header", "schema": { "type": "string" } }),
    }
}
