//! Checks the finished API documents for what client generators depend on.

use std::sync::LazyLock;

use serde_json::{Value, json};

use super::examples::{Examples, golden};
use super::types::{Schemas, Types, ref_name, with_dependencies};
use super::validate::Validator;
use super::{asyncapi, openapi, root};

static TYPES: LazyLock<Types> = LazyLock::new(Types::collect);
static EXAMPLES: LazyLock<Examples> = LazyLock::new(|| Examples::read(&root().unwrap(), &TYPES).unwrap());
static OPENAPI: LazyLock<Value> = LazyLock::new(|| openapi::render(&TYPES, &EXAMPLES));
static ASYNCAPI: LazyLock<Value> = LazyLock::new(|| asyncapi::render(&TYPES, &EXAMPLES));

fn schemas(document: &Value) -> Schemas {
    serde_json::from_value(document["components"]["schemas"].clone()).unwrap()
}

/// Returns `value` and everything below it.
fn descendants(value: &Value) -> Vec<&Value> {
    let children = value.as_object().into_iter().flat_map(|map| map.values()).chain(value.as_array().into_iter().flatten());
    children.flat_map(descendants).chain([value]).collect()
}

#[test]
fn every_example_is_published_and_matches_its_schema() {
    for all in [schemas(&OPENAPI), schemas(&ASYNCAPI)] {
        let validator = Validator::new(&all);
        for (name, schema) in &all {
            for example in schema["examples"].as_array().into_iter().flatten() {
                validator.check(name, example).unwrap();
            }
        }
    }
    for name in EXAMPLES.bodies.keys() {
        assert!(OPENAPI["components"]["schemas"][name]["examples"].is_array(), "{name} has examples but no schema");
    }
}

#[test]
fn every_frame_has_examples_that_match_its_payload() {
    let messages = ASYNCAPI["components"]["messages"].as_object().unwrap();
    let mut all = schemas(&ASYNCAPI);
    all.extend(messages.iter().map(|(name, message)| (format!("frame.{name}"), message["payload"].clone())));
    let validator = Validator::new(&all);
    for (name, message) in messages {
        let examples = message["examples"].as_array().unwrap();
        assert!(!examples.is_empty(), "{name} has no example");
        examples.iter().for_each(|example| validator.check(&format!("frame.{name}"), &example["payload"]).unwrap());
    }
}

#[test]
fn the_server_api_and_the_webhooks_have_an_example_of_every_body() {
    let server_api = OPENAPI["paths"].as_object().unwrap().iter().filter(|(path, _)| path.starts_with("/v1/server/"));
    let parts = server_api.map(|(_, item)| item).chain([&OPENAPI["webhooks"]]).flat_map(descendants);
    let bodies = parts.filter_map(|part| part["application/json"]["schema"]["$ref"].as_str()).map(ref_name);
    let missing: Vec<_> = bodies.filter(|name| !EXAMPLES.bodies.contains_key(*name)).collect();
    assert!(missing.is_empty(), "add to examples.json: {missing:?}");
}

#[test]
fn integers_have_a_signed_format_and_no_field_has_a_default() {
    for part in descendants(&OPENAPI).into_iter().chain(descendants(&ASYNCAPI)) {
        if part["type"] == "integer" || part["type"][0] == "integer" {
            let fits_32_bits = part["maximum"].as_i64().is_some_and(|maximum| maximum <= i64::from(i32::MAX));
            assert_eq!(part["format"], if fits_32_bits { "int32" } else { "int64" }, "{part}");
        }
        assert!(part.get("default").is_none(), "{part}");
    }
    let days = &OPENAPI["components"]["schemas"]["MakeInvite"]["properties"]["days"];
    assert!(days["description"].as_str().unwrap().ends_with("Defaults to `7`."), "{days}");
}

#[test]
fn an_event_body_matches_exactly_one_named_variant() {
    let all = schemas(&OPENAPI);
    let validator = Validator::new(&all);
    let matches = |body: &Value| -> Vec<&str> {
        let variants = all["EventBody"]["anyOf"].as_array().unwrap().iter().map(|variant| ref_name(variant["$ref"].as_str().unwrap()));
        variants.filter(|variant| validator.check(variant, body).is_ok()).collect()
    };
    for (file, event) in golden(&root().unwrap(), "event").unwrap() {
        assert_eq!(matches(&event["body"]).len(), 1, "{file}");
    }
    assert_eq!(matches(&json!({ "room_deleted": { "workspace": uuid::Uuid::nil().to_string() } })), ["EventBodyRoomDeleted"]);
    assert_eq!(matches(&json!("erased")), ["EventBodyLiteral"]);
    assert_eq!(matches(&json!({ "poll": { "question": "Lunch?" } })), ["UnknownEventBody"]);
    assert!(matches(&json!({ "edit": { "target": "one" } })).is_empty());
}

#[test]
fn responses_allow_new_fields_and_requests_do_not() {
    let all = schemas(&OPENAPI);
    let responses = descendants(&OPENAPI["paths"]).into_iter().flat_map(|part| descendants(&part["responses"]));
    let bodies = responses.filter_map(|part| part["schema"]["$ref"].as_str()).map(|reference| ref_name(reference).to_owned());
    let received = with_dependencies(&all, bodies.collect());
    assert!(received.contains_key("RoomSettings"));
    for (name, schema) in &received {
        assert!(descendants(schema).iter().all(|part| part["additionalProperties"] != false), "{name} is closed");
    }
    assert_eq!(all["PostMessage"]["additionalProperties"], false);
}
