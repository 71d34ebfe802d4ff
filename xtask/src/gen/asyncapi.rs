//! Describes the WebSocket protocol as AsyncAPI 3: one channel, one message per event and one operation per direction.

use std::collections::BTreeMap;

use serde_json::{Map, Value, json};

use super::examples::{self, Examples};
use super::portable;
use super::types::{Direction, Schemas, Types, ref_name, with_dependencies};

const DESCRIPTION: &str = "A WebSocket at `/v1/ws` with the subprotocol `hubbub.v1.json` (text messages) or `hubbub.v1.msgpack` (binary messages; \
field names as in JSON, ids as 16 bytes). Each message is an object with one key, the event's name. The first message is `hello`, \
and the server replies with `ready`; an anonymous viewer starts with `subscribe` instead. \
Add `?level=2` to the URL to receive batched `events`. See `docs/integrate/protocol/README.md` for the flow.\n\n\
Ignore events and fields that you do not know: later protocol levels add them.";

pub fn render(types: &Types, examples: &Examples) -> Value {
    let mut schemas = with_dependencies(&types.all, ["ClientEvent".to_owned(), "ServerEvent".to_owned()].into());
    portable::rewrite(&mut schemas, ["ServerEvent".to_owned()].into());
    examples.add_to(&mut schemas);
    let mut messages = BTreeMap::new();
    let mut operations = Map::new();
    for (direction, union, action, summary) in
        [(Direction::ToServer, "ClientEvent", "receive", "Client requests"), (Direction::ToClient, "ServerEvent", "send", "Server events")]
    {
        let found = events(&schemas, examples, direction, union);
        let references: Vec<Value> = found.keys().map(|name| json!({ "$ref": format!("#/channels/socket/messages/{name}") })).collect();
        let operation = json!({ "action": action, "channel": { "$ref": "#/channels/socket" }, "summary": summary, "messages": references });
        operations.insert(if direction == Direction::ToServer { "clientSays".into() } else { "nodeSays".into() }, operation);
        messages.extend(found);
    }
    let listed: BTreeMap<&String, Value> =
        messages.keys().map(|name| (name, json!({ "$ref": format!("#/components/messages/{name}") }))).collect();
    json!({
        "asyncapi": "3.1.0",
        "info": {
            "title": "Hubbub",
            "version": schema::limits::LEVEL.to_string(),
            "description": DESCRIPTION,
            "license": { "name": "Apache-2.0" },
        },
        "defaultContentType": "application/json",
        "servers": { "node": { "host": "localhost:8080", "protocol": "ws", "description": "Any node of the cluster; use `wss` except on localhost." } },
        "channels": {
            "socket": {
                "address": "/v1/ws",
                "description": "One connection of one device.",
                "messages": listed,
                "bindings": { "ws": { "method": "GET", "bindingVersion": "0.1.0" } },
            },
        },
        "operations": operations,
        "components": { "messages": messages, "schemas": schemas },
    })
}

/// Returns the messages of one direction. Each payload is a variant of the union, as on the wire.
fn events(schemas: &Schemas, examples: &Examples, direction: Direction, union: &str) -> BTreeMap<String, Value> {
    let (side, frames) =
        if direction == Direction::ToServer { ("client", &examples.client_frames) } else { ("node", &examples.server_frames) };
    let variants = schemas[union]["oneOf"].as_array().expect("an event is a union");
    variants
        .iter()
        .map(|variant| {
            let (tag, body) = variant["properties"].as_object().and_then(|map| map.iter().next()).expect("one field");
            let described = body["$ref"].as_str().map(|reference| &schemas[ref_name(reference)]["description"]);
            let summary = [Some(&variant["description"]), described].into_iter().flatten().find_map(Value::as_str);
            let frames = frames.iter().filter(|(_, frame)| examples::tag(frame) == Some(tag));
            let frames: Vec<Value> = frames.map(|(name, frame)| json!({ "name": name, "payload": frame })).collect();
            let mut message = json!({ "name": tag, "title": tag, "payload": variant, "examples": frames });
            if let Some(summary) = summary {
                message["summary"] = summary.into();
            }
            (format!("{side}.{tag}"), message)
        })
        .collect()
}
