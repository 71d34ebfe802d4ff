//! What the server accepts in request bodies beyond their types: limits, and `null` for an optional field.
//!
//! JSON Schema counts characters, so a limit in bytes becomes an upper bound plus a sentence.

use std::collections::BTreeMap;

use schema::limits::*;
use serde_json::{Value, json};

const USERNAME_PATTERN: &str = "^[A-Za-z0-9][A-Za-z0-9._-]+$";
const ID_OR_EXTERNAL_PATTERN: &str = "^(ext:[!-~]+|[0-9a-fA-F]{8}(-[0-9a-fA-F]{4}){3}-[0-9a-fA-F]{12})$";
const LABEL_PATTERN: &str = r"^[^,\s\x00-\x1f\x7f-\x9f]+$";

fn bytes(min: usize, max: usize) -> Value {
    json!({ "minLength": min, "maxLength": max, "description": format!("At most {max} bytes of UTF-8.") })
}

/// Schema keywords, each with the `Type.field` names that they apply to.
fn limits() -> Vec<(&'static str, Value)> {
    let username = json!({ "minLength": 2, "maxLength": USERNAME_BYTES_MAX, "pattern": USERNAME_PATTERN });
    let mut label = bytes(1, 64);
    add_keywords(&mut label, &json!({ "type": "string", "pattern": LABEL_PATTERN }));
    let count = json!({ "type": "integer", "format": "uint32", "minimum": 1, "maximum": 100_000 });
    vec![
        ("SignUp.name ChangeProfile.name CreateBot.name", username),
        ("SignUp.password ChangePassword.new ResetPassword.password", bytes(PASSWORD_BYTES_MIN, PASSWORD_BYTES_MAX)),
        (
            "SignUp.display ChangeProfile.display CreateBot.display RoomSettings.name UpdateRoom.name",
            json!({ "minLength": 0, "maxLength": NAME_CHARS_MAX }),
        ),
        ("ChangeProfile.status_text", json!({ "maxLength": 140 })),
        ("RoomSettings.topic UpdateRoom.topic", json!({ "minLength": 0, "maxLength": TOPIC_CHARS_MAX })),
        ("PostMessage.text EditMessage.text ServerMessage.text BatchMessage.text SystemMessage.text", bytes(0, TEXT_BYTES_MAX)),
        ("EditMessage.text", json!({ "minLength": 1 })),
        ("BatchMessage.room BatchMessage.user", json!({ "pattern": ID_OR_EXTERNAL_PATTERN })),
        ("CreateRoom.members", json!({ "maxItems": CREATE_MEMBERS_MAX })),
        ("OpenGroup.members", json!({ "minItems": 2, "maxItems": CREATE_MEMBERS_MAX })),
        ("RoomLabels.labels EnsureRoom.labels", json!({ "maxItems": 16, "items": label })),
        (
            "FloatingReactions.counts",
            json!({
                "minProperties": 1,
                "maxProperties": 16,
                "additionalProperties": count,
                "description": "The counts add up to at most 100,000.",
            }),
        ),
        ("ClaimKeys.devices SendToDevices.messages", json!({ "maxItems": 250 })),
        ("QueryKeys.users ReadBatch.paths SetSidebarSections.sections", json!({ "maxItems": 100 })),
        ("MakeInvite.uses CreateWorkspaceInvite.uses", json!({ "minimum": 1, "maximum": 1000 })),
        ("MakeInvite.days CreateWorkspaceInvite.days", json!({ "minimum": 1, "maximum": 365 })),
        ("CreateWorkspaceInvite.channels", json!({ "maxItems": 50 })),
        ("StartOidc.redirect_uri StartOidcLink.redirect_uri", json!({ "format": "uri" })),
        ("CreateWebhook.url UpdateWebhook.url SetBeforeSendHook.url SetSlashCommand.url", json!({ "format": "uri" })),
        // The unused bits of the salt's and the digest's last character must be zero.
        (
            "UpsertUser.password_hash",
            json!({ "pattern": r"^\$2[aby]\$(0[4-9]|1[0-5])\$[./A-Za-z0-9]{21}[.Oeu][./A-Za-z0-9]{30}[.CGKOSWaeimquy26]$" }),
        ),
        ("PostMessage.attachments BatchMessage.attachments ScheduleMessage.attachments", json!({ "maxItems": ATTACHMENTS_MAX })),
        ("PutSanction.reason BulkDelete.reason ClientModerationRule.reason", bytes(0, REASON_BYTES_MAX)),
        ("PutSanction.seconds", json!({ "minimum": 1 })),
        ("BulkDelete.seqs", json!({ "maxItems": 200 })),
        ("ClientModerationRules.rules DryRunRules.rules", json!({ "maxItems": 2000 })),
        ("ClientModerationRule.name", json!({ "minLength": 1, "maxLength": 100 })),
        ("ClientPostingLimits.slow_mode_seconds", json!({ "maximum": 6 * 3600 })),
        ("UpdateNotifyPreferences.keywords", json!({ "maxItems": 100, "items": { "type": "string", "maxLength": 100 } })),
        ("CreatePushSubscription.endpoint CreatePushSubscription.token", bytes(1, 4096)),
    ]
}

/// `schemas` are the request bodies and their parts.
pub fn apply(schemas: &mut BTreeMap<String, Value>) {
    for (fields, keywords) in limits() {
        for (name, field) in fields.split_whitespace().filter_map(|field| field.split_once('.')) {
            let property = schemas.get_mut(name).and_then(|schema| schema["properties"].get_mut(field));
            add_keywords(property.unwrap_or_else(|| panic!("no request has the field {name}.{field}")), &keywords);
        }
    }
    for schema in schemas.values_mut() {
        let required = schema["required"].as_array().cloned().unwrap_or_default();
        for (name, property) in schema.get_mut("properties").and_then(Value::as_object_mut).into_iter().flatten() {
            bound_integer(property);
            if !required.iter().any(|field| field == name) {
                allow_null(property);
            }
        }
    }
}

fn add_keywords(property: &mut Value, keywords: &Value) {
    for (keyword, value) in keywords.as_object().into_iter().flatten() {
        property[keyword] = match (property[keyword].as_str(), value.as_str()) {
            (Some(old), Some(new)) if keyword == "description" => format!("{old} {new}").into(),
            _ => value.clone(),
        };
    }
}

fn bound_integer(property: &mut Value) {
    if property["format"] == "uint32" && property.get("maximum").is_none() {
        property["maximum"] = u32::MAX.into();
    }
}

fn allow_null(property: &mut Value) {
    let Some(keywords) = property.as_object_mut() else { return };
    if let Some(reference) = keywords.remove("$ref") {
        keywords.insert("anyOf".into(), json!([{ "$ref": reference }, { "type": "null" }]));
    } else if let Some(kind) = keywords.get_mut("type").filter(|kind| kind.is_string()) {
        *kind = json!([kind.take(), "null"]);
    }
}
