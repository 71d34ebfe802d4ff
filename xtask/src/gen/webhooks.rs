//! The requests that the server sends to an application's endpoints, as OpenAPI `webhooks`.
//!
//! The features crate builds these bodies without named types. `web/e2e/clients/generated.test.ts` checks real ones against this file.

use serde_json::{Value, json};

use super::types::{Schemas, Types, reference};

const SIGNED: &str = "The request is signed as Standard Webhooks defines. Verify the signature before you parse the body.";
const ACCOUNT_EVENTS: [&str; 5] = ["user.created", "user.updated", "user.disabled", "user.enabled", "user.erased"];

pub fn operations() -> Value {
    let room_event = "Delivery is at least once, and in order within a room. A failed attempt is retried until it succeeds.";
    let mut room_event = operation("onRoomEvent", "A room event was stored", room_event, "WebhookPayload");
    room_event["responses"] = json!({
        "200": { "description": "Any 2xx status acknowledges the event." },
        "410": { "description": "Pauses the webhook." },
    });
    let before_send = "Sent for each post and edit, except those of the server API, imports and encrypted rooms.";
    let mut before_send = operation("onBeforeSend", "A message is about to be stored", before_send, "BeforeSendPayload");
    before_send["responses"] = responses("BeforeSendVerdict", "Allows the message.");
    let command = "Respond within 5 seconds. The server does not retry.";
    let mut command = operation("onSlashCommand", "A user ran a slash command", command, "SlashCommandPayload");
    command["responses"] = responses("SlashCommandReply", "Shows nothing.");
    let named = "Sent to webhooks whose `events` name the type, at least once and in no particular order.";
    let mut account = operation("onAccountEvent", "An account changed", named, "AccountEventPayload");
    let mut click = operation("onButtonClick", "A user clicked a button", named, "ButtonClickPayload");
    let batch = "Replaces the room event requests of a webhook that has `batch` set. A 2xx status acknowledges all of its events.";
    let mut batch = operation("onRoomEventBatch", "Room events were stored", batch, "WebhookBatchPayload");
    for operation in [&mut account, &mut click, &mut batch] {
        operation["responses"] = room_event["responses"].clone();
    }
    json!({
        "roomEvent": { "post": room_event },
        "roomEventBatch": { "post": batch },
        "accountEvent": { "post": account },
        "buttonClick": { "post": click },
        "beforeSend": { "post": before_send },
        "slashCommand": { "post": command },
    })
}

/// It has no tag, because OpenAPI Generator would overwrite that tag's client class with it.
fn operation(id: &str, summary: &str, description: &str, payload: &str) -> Value {
    let headers = [
        ("webhook-id", "string", "Identifies the request. A webhook event has the same id in every attempt."),
        ("webhook-timestamp", "integer", "When this attempt was made, as Unix time in seconds."),
        ("webhook-signature", "string", "One signature for each valid secret, separated by spaces."),
    ];
    let header = |(name, kind, description): (&str, &str, &str)| json!({ "name": name, "in": "header", "required": true, "description": description, "schema": { "type": kind } });
    json!({
        "operationId": id,
        "summary": summary,
        "description": format!("{description} {SIGNED}"),
        "security": [],
        "parameters": headers.map(header),
        "requestBody": { "required": true, "content": { "application/json": { "schema": reference(payload) } } },
    })
}

fn responses(body: &str, without_body: &str) -> Value {
    json!({
        "200": { "description": "The endpoint's answer.", "content": { "application/json": { "schema": reference(body) } } },
        "204": { "description": without_body },
    })
}

/// The bodies of [`operations`], without the schema crate's types that they reference.
pub fn schemas(types: &Types) -> Schemas {
    let schemas = [
        ("WebhookPayload", payload("The body of a webhook request.", reference("WebhookEventType"), "WebhookEvent")),
        ("WebhookEvent", in_room(webhook_event(types))),
        ("WebhookBatchPayload", payload("The body of a batch. It has the time of its first event.", literal("batch"), "WebhookBatch")),
        ("WebhookBatch", batch()),
        ("WebhookBatchItem", batch_item()),
        ("ExternalUserId", with_user(json!({ "description": "How your system knows a user.", "type": "object", "properties": {} }))),
        (
            "AccountEventPayload",
            payload("The body of an account event.", json!({ "type": "string", "enum": ACCOUNT_EVENTS }), "AccountEvent"),
        ),
        ("AccountEvent", with_user(account_event())),
        ("ButtonClickPayload", payload("The body of a click event.", literal("button.clicked"), "ButtonClickEvent")),
        ("ButtonClickEvent", in_room(click_event(types))),
        ("BeforeSendPayload", payload("The body of a before-send request.", literal("message.before_send"), "BeforeSendData")),
        ("BeforeSendData", in_room(before_send_data())),
        ("BeforeSendVerdict", before_send_verdict()),
        ("SlashCommandPayload", payload("The body of a slash command request.", literal("command.invoked"), "SlashCommandData")),
        ("SlashCommandData", in_room(slash_command_data())),
        ("SlashCommandReply", slash_command_reply()),
    ];
    schemas.into_iter().map(|(name, schema)| (name.to_owned(), schema)).collect()
}

fn literal(text: &str) -> Value {
    json!({ "type": "string", "enum": [text] })
}

fn payload(description: &str, kind: Value, data: &str) -> Value {
    json!({
        "description": description,
        "type": "object",
        "properties": { "type": kind, "timestamp": { "type": "string", "format": "date-time" }, "data": reference(data) },
        "required": ["type", "timestamp", "data"],
    })
}

fn webhook_event(types: &Types) -> Value {
    let mut event = types.all["Event"].clone();
    event["description"] = "An `Event`, with the ids that your system uses.".into();
    event["properties"]["room_external_id"] = room_external_id();
    event["properties"]["external_ids"] = json!({
        "type": "object",
        "additionalProperties": reference("ExternalUserId"),
        "description": "By user id, the members in a `member` or `created` body who have an external id.",
    });
    event["properties"]["replay"] = json!({ "type": "boolean", "description": "Whether a replay sent the event." });
    event["required"].as_array_mut().expect("an event has required fields").push("replay".into());
    event
}

fn batch() -> Value {
    json!({
        "description": "Up to 100 events of one room, in order.",
        "type": "object",
        "properties": { "room": reference("RoomId"), "events": { "type": "array", "items": reference("WebhookBatchItem") } },
        "required": ["room", "events"],
    })
}

fn batch_item() -> Value {
    let mut item = payload("A `WebhookPayload` in a batch.", reference("WebhookEventType"), "WebhookEvent");
    item["properties"]["id"] = json!({ "type": "string", "description": "The same in every attempt. Use it to drop duplicates." });
    item["required"].as_array_mut().expect("a payload has required fields").push("id".into());
    item
}

fn click_event(types: &Types) -> Value {
    let mut click = types.all["ButtonClick"].clone();
    click["description"] = "A `ButtonClick`, with the ids that your system uses.".into();
    click["properties"]["room_external_id"] = room_external_id();
    click
}

fn account_event() -> Value {
    json!({
        "description": "An account as it is when the request is sent.",
        "type": "object",
        "properties": {
            "user": reference("UserId"),
            "name": { "type": "string" },
            "display": { "type": "string" },
            "disabled": { "type": "boolean" },
        },
        "required": ["user", "name", "display", "disabled"],
    })
}

fn with_user(mut data: Value) -> Value {
    let properties = &mut data["properties"];
    properties["user_external_id"] = json!({ "type": "string", "description": "The user's id in your system, if they have one." });
    properties["user_issuer"] = json!({ "type": "string", "description": "The issuer of that id, unless it is `jwt.issuer`." });
    properties["user_tenant"] = tenant();
    data
}

fn in_room(mut data: Value) -> Value {
    data["properties"]["room_tenant"] = tenant();
    with_user(data)
}

fn tenant() -> Value {
    json!({ "type": "string", "format": "uuid", "description": "The tenant's workspace, if any. External ids are unique within it." })
}

fn room_external_id() -> Value {
    json!({ "type": "string", "description": "The room's id in your system, if it has one." })
}

fn nullable_external_id() -> Value {
    json!({ "type": ["string", "null"], "description": "The room's id in your system, or null." })
}

fn before_send_data() -> Value {
    json!({
        "description": "A post or edit that is not yet stored or authorised.",
        "type": "object",
        "properties": {
            "room": reference("RoomId"),
            "room_external_id": nullable_external_id(),
            "user": reference("UserId"),
            "message": reference("Message"),
            "target": { "type": ["integer", "null"], "minimum": 0, "description": "The seq of the edited message, or null for a post." },
        },
        "required": ["room", "user", "message"],
    })
}

fn before_send_verdict() -> Value {
    json!({
        "description": "The response to a before-send request. `rewrite` needs `text` or `custom`.",
        "type": "object",
        "properties": {
            "action": { "type": "string", "enum": ["allow", "reject", "rewrite"] },
            "reason": { "type": "string", "description": "For `reject`: shown to the author." },
            "text": { "type": "string", "description": "For `rewrite`: replaces the text." },
            "custom": reference("Custom"),
        },
        "required": ["action"],
    })
}

fn slash_command_data() -> Value {
    json!({
        "description": "One use of a slash command.",
        "type": "object",
        "properties": {
            "command": { "type": "string", "description": "The name, without the slash." },
            "text": { "type": "string", "description": "Everything after the name." },
            "user": reference("UserId"),
            "room": reference("RoomId"),
            "room_external_id": nullable_external_id(),
            "thread": { "anyOf": [reference("Thread"), { "type": "null" }] },
        },
        "required": ["command", "text", "user", "room"],
    })
}

fn slash_command_reply() -> Value {
    json!({
        "description": "The response to a slash command request.",
        "type": "object",
        "properties": {
            "text": { "type": "string", "description": "Markdown." },
            "response_type": { "type": "string", "description": "`in_channel` posts the text. Otherwise only the caller sees it." },
        },
    })
}
