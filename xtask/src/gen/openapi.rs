//! The REST API as OpenAPI 3.1: the route table with the bodies of the schema crate.

use std::collections::{BTreeMap, BTreeSet};

use schema::ErrorCode;
use schema::routes::{ROUTES, Route, TAGS};
use serde_json::{Map, Value, json};

use super::examples::Examples;
use super::types::{Direction, Schemas, Types, body_name, reference, with_dependencies};
use super::{binary, constraints, parameters, portable, webhooks};

const DESCRIPTION: &str = "The REST API uses the same types as the WebSocket protocol. Live events (new messages, typing, presence) \
arrive only over the WebSocket: see the AsyncAPI document.\n\n\
Errors are `application/problem+json` with a stable `code`. If `temporary` is true, retry the same request with the same \
`Idempotency-Key` after `Retry-After`.\n\nLater versions may add response fields, enum values and event kinds; ignore \
those you do not know. The server refuses unknown fields in a request.";

pub fn render(types: &Types, examples: &Examples) -> Value {
    let mut paths: BTreeMap<&str, Map<String, Value>> = BTreeMap::new();
    for route in ROUTES.iter() {
        paths.entry(route.path).or_default().insert(route.method.to_owned(), operation(types, route));
    }
    for (path, item) in &mut paths {
        let parameters: Vec<Value> = path.split('/').filter_map(|segment| parameters::path(path, segment)).collect();
        if !parameters.is_empty() {
            item.insert("parameters".into(), parameters.into());
        }
    }
    let tags: Vec<Value> = TAGS.iter().map(|(name, description)| json!({ "name": name, "description": description })).collect();
    let mut document = json!({
        "openapi": "3.1.0",
        "info": {
            "title": "Hubbub",
            "version": schema::limits::LEVEL.to_string(),
            "summary": "Chat over REST",
            "description": DESCRIPTION,
            "license": { "name": "Apache-2.0", "identifier": "Apache-2.0" },
        },
        "servers": [{ "url": "/", "description": "The node that serves this document" }],
        "tags": tags,
        "security": [{ "access": [] }],
        "paths": paths,
        "webhooks": webhooks::operations(),
        "components": {
            "responses": refusals(),
            "parameters": {
                "HubbubClient": {
                    "name": "Hubbub-Client",
                    "in": "header",
                    "description": "`native`: return the refresh token in the body instead of a cookie. Other values are ignored.",
                    "schema": { "type": "string", "anyOf": [{ "enum": ["native"] }, { "type": "string" }] },
                },
                "HubbubUser": {
                    "name": "Hubbub-User",
                    "in": "header",
                    "description": "With an API key: the user as whom the key acts. A user id, or `ext:` and a percent-encoded external \
                        id. The user's permissions in the room apply. Administrators and disabled accounts are refused.",
                    "schema": { "type": "string", "minLength": 1 },
                },
                "IdempotencyKey": {
                    "name": "Idempotency-Key",
                    "in": "header",
                    "description": "A unique key, such as a UUIDv7, reused for every retry of this request. \
                        Reusing a key with a different body returns `id_conflict`. Without a key, a repeated request is applied twice.",
                    "schema": { "type": "string", "minLength": 1, "maxLength": 128, "pattern": "^[!-~]([ -~]*[!-~])?$" },
                },
            },
            "headers": {
                "RetryAfter": { "description": "Seconds to wait before retrying.", "schema": { "type": "integer", "minimum": 0 } },
            },
            "securitySchemes": {
                "apiKey": {
                    "type": "http",
                    "scheme": "bearer",
                    "description": "A key from `hubbub apikey create`, for servers only. \
                        The header `Hubbub-Workspace` limits a request to one tenant.",
                },
                "access": {
                    "type": "http",
                    "scheme": "bearer",
                    "bearerFormat": "JWT",
                    "description": "The `access` token from sign-up, sign-in or refresh.",
                },
            },
        },
    });
    portable::rewrite_inline(&mut document);
    document["components"]["schemas"] = json!(schemas(types, examples));
    document
}

/// Returns the schemas of the REST and webhook bodies, and of the types that they reference.
fn schemas(types: &Types, examples: &Examples) -> Schemas {
    let mut all = types.all.clone();
    all.insert("StateHash".into(), state_hash(types));
    let mut wanted: BTreeSet<String> = ["Problem", "ErrorCode"].map(str::to_owned).into();
    wanted.extend(ROUTES.iter().filter_map(|route| response_name(types, route)));
    for (name, schema) in webhooks::schemas(types) {
        assert!(all.insert(name.clone(), schema).is_none(), "the webhook body {name} has the name of another type");
        wanted.insert(name);
    }
    let requests = ROUTES.iter().filter_map(|route| route.request).map(|body| types.name(Direction::ToServer, &body_name(body)));
    let mut requests = with_dependencies(&all, requests.collect());
    constraints::apply(&mut requests);
    let mut schemas = with_dependencies(&all, wanted.clone());
    schemas.extend(requests);
    portable::rewrite(&mut schemas, wanted);
    examples.add_to(&mut schemas);
    schemas
}

fn response_name(types: &Types, route: &Route) -> Option<String> {
    route.response.map(body_name).map(|name| if name == "StateHash" { name } else { types.name(Direction::ToClient, &name) })
}

/// `None` for the document's default, the access token.
fn security(route: &Route) -> Option<Value> {
    let user_only = matches!((route.method, route.path), ("get", "/v1/bots") | (_, "/v1/commands" | "/v1/rooms/{room}/commands"));
    let user_only =
        user_only || route.path.starts_with("/v1/me/") || matches!(route.name, "createReport" | "reportProfile" | "dryRunModerationRules");
    let accepts_key =
        route.tag == "webhooks" || (matches!(route.tag, "bots" | "moderation") && !user_only) || route.description.contains("` scope");
    match () {
        () if !route.authenticated => Some(json!([])),
        () if route.path.starts_with("/v1/server/") => Some(json!([{ "apiKey": [] }])),
        () => (accepts_key || route.acting_scope().is_some()).then(|| json!([{ "access": [] }, { "apiKey": [] }])),
    }
}

/// The WebSocket schema without the request ID.
fn state_hash(types: &Types) -> Value {
    let mut schema = types.all["ServerStateHash"].clone();
    if let Some(properties) = schema["properties"].as_object_mut() {
        properties.remove("id");
    }
    if let Some(required) = schema["required"].as_array_mut() {
        required.retain(|name| name != "id");
    }
    schema
}

fn operation(types: &Types, route: &Route) -> Value {
    let mut operation =
        json!({ "operationId": route.name, "tags": [route.tag], "summary": route.summary, "responses": responses(types, route) });
    if !route.description.is_empty() {
        operation["description"] = route.description.into();
    }
    if let Some(scope) = route.acting_scope() {
        let description = format!("{} An API key needs `Hubbub-User` and the `{}` scope.", route.description, scope.name());
        operation["description"] = description.trim_start().into();
    }
    if let Some(security) = security(route) {
        operation["security"] = security;
    }
    if let Some(body) = &route.request.map(|body| types.name(Direction::ToServer, &body_name(body))) {
        let required = types.all[body].get("required").is_some();
        operation["requestBody"] = json!({ "required": required, "content": { "application/json": { "schema": reference(body) } } });
        if route.merge_patch {
            operation["requestBody"]["content"]["application/merge-patch+json"] = json!({ "schema": reference(body) });
        }
    }
    let mut parameters: Vec<Value> = route.query.iter().map(|query| parameters::query(route.name, query)).collect();
    let key = route.ordered.then_some("IdempotencyKey");
    let headers = route.headers.iter().copied().chain(key);
    parameters.extend(headers.map(parameters::header));
    if !parameters.is_empty() {
        operation["parameters"] = parameters.into();
    }
    binary::describe(route, &mut operation);
    if route.acting_scope().is_some() {
        let mut all = operation["parameters"].as_array().cloned().unwrap_or_default();
        all.push(parameters::header("HubbubUser"));
        operation["parameters"] = all.into();
    }
    operation
}

fn responses(types: &Types, route: &Route) -> Value {
    let mut responses = Map::new();
    match &response_name(types, route) {
        Some(body) => {
            let description = if route.ordered { "The event is durably stored." } else { "Success." };
            let content = json!({ "application/json": { "schema": reference(body) } });
            responses.insert("200".into(), json!({ "description": description, "content": content }));
        }
        None if route.redirects => {
            responses.insert("303".into(), json!({ "description": "`Location` is the page to open." }));
        }
        None => {
            responses.insert("204".into(), json!({ "description": "Success." }));
        }
    }
    // A path parameter that cannot be parsed yields `not_found`.
    let acting = route.acting_scope().into_iter().flat_map(|_| [ErrorCode::Forbidden, ErrorCode::NotFound]);
    for code in route.error_codes().into_iter().chain(route.path.contains('{').then_some(ErrorCode::NotFound)).chain(acting) {
        let status = code.http_status().to_string();
        let refusal = json!({ "$ref": format!("#/components/responses/Refused{status}") });
        responses.insert(status, refusal);
    }
    responses.into()
}

/// One response per status, naming the codes that come with it.
fn refusals() -> BTreeMap<String, Value> {
    let mut by_status: BTreeMap<u16, Vec<ErrorCode>> = BTreeMap::new();
    for code in ErrorCode::ALL {
        by_status.entry(code.http_status()).or_default().push(*code);
    }
    let response = |codes: Vec<ErrorCode>| {
        let lines: Vec<String> = codes.iter().map(|code| format!("- `{}`: {}", code.text(), code.sentence())).collect();
        let mut response = json!({
            "description": lines.join("\n"),
            "content": { "application/problem+json": { "schema": reference("Problem") } },
        });
        if codes.iter().any(|code| code.is_temporary()) {
            response["headers"] = json!({ "Retry-After": { "$ref": "#/components/headers/RetryAfter" } });
        }
        response
    };
    by_status.into_iter().map(|(status, codes)| (format!("Refused{status}"), response(codes))).collect()
}
