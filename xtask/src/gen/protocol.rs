//! Fills the generated sections of the protocol reference: the tables of events, routes, errors, close codes and limits, and the worked
//! example of the state hash. The text outside the markers is not generated.

use std::collections::BTreeSet;
use std::fmt::Write;

use anyhow::{Context, Result, bail};
use schema::event::{Member, Message};
use schema::fold::RoomFold;
use schema::routes::ROUTES;
use schema::wire::{to_json, to_msgpack};
use schema::{CloseCode, Cmid, ErrorCode, Event, EventBody, Role, RoomId, RoomKind, RoomSettings, UserId};
use serde_json::Value;

use super::tables::LIMITS;
use super::types::{Types, body_name, body_names, fields_in_order, ref_name};

/// Replaces every generated section. Fails on an unterminated marker or an unknown section.
pub fn fill(document: &str, types: &Types) -> Result<String> {
    let mut filled = String::new();
    let mut rest = document;
    while let Some((before, after)) = rest.split_once("<!-- generated: ") {
        let (name, after) = after.split_once(" -->").context("unterminated marker in the protocol reference")?;
        let (_, after) =
            after.split_once("<!-- end -->").with_context(|| format!("section {name} of the protocol reference has no end marker"))?;
        write!(filled, "{before}<!-- generated: {name} -->\n{}<!-- end -->", section(name, types)?)?;
        rest = after;
    }
    Ok(filled + rest)
}

fn section(name: &str, types: &Types) -> Result<String> {
    Ok(match name {
        "client" => events(types, "ClientEvent"),
        "server" => events(types, "ServerEvent"),
        "body" => events(types, "EventBody"),
        "types" => type_table(types),
        "routes" => routes(),
        "errors" => errors(),
        "closes" => closes(),
        "limits" => limits(),
        "hash" => hash(),
        other => bail!("unknown section {other:?} in the protocol reference"),
    })
}

/// Renders one row per event, with its name, fields and description.
fn events(types: &Types, union: &str) -> String {
    let mut out = "| event | fields | |\n|---|---|---|\n".to_owned();
    for variant in types.all[union]["oneOf"].as_array().expect("an event is a union") {
        let Some((tag, body)) = variant["properties"].as_object().and_then(|map| map.iter().next()) else {
            let value = variant["const"].as_str().unwrap_or_default();
            row(&mut out, &[&format!("`{value}`"), "none (sent as a plain string)", &description(variant)]);
            continue;
        };
        let (fields, about) = match body["$ref"].as_str() {
            Some(reference) => (fields(&types.all[ref_name(reference)]), description(&types.all[ref_name(reference)])),
            None => (fields(body), String::new()),
        };
        let about = if description(variant).is_empty() { about } else { description(variant) };
        row(&mut out, &[&format!("`{tag}`"), &fields, &about]);
    }
    out
}

/// Renders the types that events contain, and the REST bodies.
fn type_table(types: &Types) -> String {
    let in_events =
        ["Event", "RoomState", "RoomSettings", "Message", "Member", "Origin", "Resume", "ReadMark", "UserStatus", "ClientLimits"];
    let for_viewers = ["RoomAccess", "Author", "ReadCount"];
    let listed = ["Profile", "Device", "MemberEntry", "ChannelEntry", "ReceiptEntry", "Problem"];
    let bodies = body_names();
    let mut out = "| type | fields | |\n|---|---|---|\n".to_owned();
    let mut seen = BTreeSet::new();
    for name in in_events.into_iter().chain(for_viewers).chain(bodies.iter().map(String::as_str)).chain(listed) {
        if let Some(schema) = types.all.get(name).filter(|_| seen.insert(name)) {
            row(&mut out, &[&format!("`{name}`"), &fields(schema), &description(schema)]);
        }
    }
    for name in ["Role", "RoomKind", "Status", "ViewerPolicy", "SubscriptionStart", "UnsubscribeReason"] {
        let schema = &types.all[name];
        row(&mut out, &[&format!("`{name}`"), &format!("one of {}", enum_values(schema)), &description(schema)]);
    }
    out
}

/// Lists the values of a string enum.
fn enum_values(schema: &Value) -> String {
    let plain = schema["enum"].as_array().into_iter().flatten();
    let described = schema["oneOf"]
        .as_array()
        .into_iter()
        .flatten()
        .flat_map(|variant| variant["enum"].as_array().into_iter().flatten().chain(variant.get("const")));
    plain.chain(described).map(|value| format!("`{}`", value.as_str().unwrap_or_default())).collect::<Vec<_>>().join(", ")
}

fn fields(schema: &Value) -> String {
    let fields = fields_in_order(schema);
    if fields.is_empty() {
        return "none".into();
    }
    let one = |(name, field, required): &(&str, &Value, bool)| format!("`{name}`{} {}", if *required { "" } else { "?" }, kind(field));
    fields.iter().map(one).collect::<Vec<_>>().join(", ")
}

fn kind(field: &Value) -> String {
    if let Some(reference) = field["$ref"].as_str() {
        return ref_name(reference).to_owned();
    }
    if let Some(items) = field.get("items") {
        return format!("list of {}", kind(items));
    }
    if let Some(choices) = field["anyOf"].as_array() {
        return choices.iter().map(kind).collect::<Vec<_>>().join(" or ");
    }
    match (field["format"].as_str(), field["type"].as_str()) {
        (Some("uint16"), _) => "u16".into(),
        (Some("uint32"), _) => "u32".into(),
        (Some("uint64"), _) => "u64".into(),
        (_, Some("boolean")) => "bool".into(),
        (_, Some("string")) => "text".into(),
        (_, other) => other.unwrap_or("anything").into(),
    }
}

fn description(schema: &Value) -> String {
    schema["description"].as_str().unwrap_or_default().replace('\n', " ")
}

fn row(out: &mut String, cells: &[&str]) {
    writeln!(out, "| {} |", cells.iter().map(|cell| cell.replace('|', "\\|")).collect::<Vec<_>>().join(" | "))
        .expect("writing to a String cannot fail");
}

fn routes() -> String {
    let mut out = "| | path | request | response | |\n|---|---|---|---|---|\n".to_owned();
    for route in ROUTES.iter() {
        let query: String = route.query.iter().map(|query| format!(" `?{}`", query.name)).collect();
        let footnote = if route.ordered { " ¹" } else { "" };
        let request = route.request.map_or(if route.raw && route.method != "get" { "raw" } else { "–" }.into(), body_name);
        let response = match route.response {
            Some(body) => body_name(body),
            None if route.redirects => "303".into(),
            None if route.raw && matches!(route.method, "get" | "post") => "raw".into(),
            None => "204".into(),
        };
        row(
            &mut out,
            &[&route.method.to_uppercase(), &format!("`{}`{query}", route.path), &request, &format!("{response}{footnote}"), route.summary],
        );
    }
    out
}

fn errors() -> String {
    let mut out = "| number | code | REST status | temporary | message |\n|---|---|---|---|---|\n".to_owned();
    for code in ErrorCode::ALL {
        let number = code.number().to_string();
        let status = code.http_status().to_string();
        let temporary = if code.is_temporary() { "yes" } else { "" };
        row(&mut out, &[&number, &format!("`{}`", code.text()), &status, temporary, code.sentence()]);
    }
    out
}

fn closes() -> String {
    let mut out = "| code | reconnect | reason |\n|---|---|---|\n".to_owned();
    for code in CloseCode::ALL {
        row(&mut out, &[&code.number().to_string(), if code.may_reconnect() { "yes" } else { "no" }, code.sentence()]);
    }
    out
}

fn limits() -> String {
    let mut out = "| limit | value | applies to |\n|---|---|---|\n".to_owned();
    for (name, value, sentence) in LIMITS {
        row(&mut out, &[&format!("`{}`", name.to_lowercase()), &value.to_string(), sentence]);
    }
    out
}

/// Renders an example room, its canonical bytes and their hash.
fn hash() -> String {
    let events = example();
    let fold = RoomFold::of(events[0].room, &events);
    let mut out = "The events:\n```json\n".to_owned();
    for event in &events {
        writeln!(out, "{}", String::from_utf8_lossy(&to_json(event))).expect("writing to a String cannot fail");
    }
    out.push_str("```\nfold to (shown as JSON):\n```json\n");
    writeln!(out, "{}", String::from_utf8_lossy(&to_json(&fold))).expect("writing to a String cannot fail");
    out.push_str("```\nwhich as canonical MessagePack is, in hex:\n```\n");
    for line in to_msgpack(&fold).chunks(32) {
        let digits: String = line.iter().map(|byte| format!("{byte:02x}")).collect();
        writeln!(out, "{digits}").expect("writing to a String cannot fail");
    }
    writeln!(out, "```\nand its SHA-256, which is the state hash:\n```\n{}\n```", fold.hash()).expect("writing to a String cannot fail");
    out
}

fn example() -> Vec<Event> {
    let room = RoomId::from_bytes([0x10; 16]);
    let ann = UserId::from_bytes([0x0a; 16]);
    let bob = UserId::from_bytes([0x0b; 16]);
    let members = vec![Member { user: ann, role: Role::Owner }, Member { user: bob, role: Role::Member }];
    let settings = RoomSettings { name: "tea".into(), ..RoomSettings::default() };
    let bodies = [
        (ann, 0, EventBody::Created { kind: RoomKind::Group, settings, members }),
        (ann, 1, EventBody::Message(Message { text: "hello".into(), reply: None, origin: None, ..Default::default() })),
        (bob, 2, EventBody::Message(Message { text: "oops".into(), reply: None, origin: None, ..Default::default() })),
        (ann, 2, EventBody::Edit { target: 2, text: "hello, Bob".into(), silent: false }),
        (bob, 2, EventBody::React { target: 2, emoji: "👋".into(), on: true }),
        (bob, 2, EventBody::Delete { target: 3, reason: None }),
    ];
    let event = |((user, ordinal, body), seq): ((UserId, u64, EventBody), u64)| {
        let cmid = Cmid::from_bytes([seq as u8; 16]);
        Event { room, seq, ordinal, at: 1_732_181_400_000 + seq, user, cmid, body }
    };
    bodies.into_iter().zip(1..).map(event).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_text_between_markers_is_replaced() {
        let types = Types::collect();
        let filled = fill("before\n<!-- generated: closes -->\nstale row\n<!-- end -->\nafter\n", &types).unwrap();
        assert!(filled.starts_with("before\n<!-- generated: closes -->\n| code |"));
        assert!(filled.ends_with("|\n<!-- end -->\nafter\n") && !filled.contains("stale"));
        assert_eq!(fill(&filled, &types).unwrap(), filled);
    }

    #[test]
    fn a_download_is_not_listed_as_an_empty_response() {
        assert!(routes().contains("| GET | `/v1/rooms/{room}/archive` | – | raw |"));
    }

    #[test]
    fn unknown_or_unterminated_section_is_rejected() {
        let error = fill("<!-- generated: jokes -->\n<!-- end -->", &Types::collect()).unwrap_err();
        assert!(error.to_string().contains("jokes"));
        assert!(fill("<!-- generated: closes -->", &Types::collect()).is_err());
    }
}
