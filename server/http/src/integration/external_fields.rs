//! Replaces the external ids in the query and the body of an API key's request, so that handlers see only ids.

use axum::body::Body;
use axum::http::request::Parts;
use futures_util::future::try_join_all;
use schema::routes::Route;
use schema::{ErrorCode, limits};
use serde_json::Value;
use url::form_urlencoded;

use super::ServerKey;
use super::acting::Acting;
use super::external::{Resolver, in_field, is_external};
use crate::{Http, Problem, json};

const READS_IN_FLIGHT: usize = 64;
const EXTERNAL_IDS_MAX: usize = 1_000;
/// Bounds the memory of a body's tree. No valid body has more values.
const VALUES_MAX: usize = limits::MESSAGE_BYTES_MAX;

#[derive(Clone, Copy)]
enum Kind {
    User,
    Room,
}

/// Each is a path that passes through lists, and what its values name.
type Fields = &'static [(&'static str, Kind)];

/// An external id in a request.
struct Found<'a> {
    path: String,
    value: &'a mut String,
}

/// `postBatch` resolves its own, because an unknown author fails only one message.
fn body_fields(route: &Route) -> Fields {
    use Kind::{Room, User};
    match route.name {
        "serverPost" => &[("room", Room), ("user", User)],
        "ensureRoom" => &[("owner", User), ("members", User), ("settings.workspace", Room)],
        "changeMembers" => &[("add.user", User), ("remove", User)],
        "createRoom" => &[("members", User), ("settings.workspace", Room)],
        "openGroup" => &[("members", User)],
        "changeRoom" => &[("workspace", Room)],
        "forwardMessage" | "createIncomingWebhook" | "replayWebhook" => &[("room", Room)],
        "createWebhook" | "updateWebhook" => &[("rooms", Room)],
        "bulkDelete" => &[("user", User)],
        "saveModerationRules" => &[("rules.exempt_rooms", Room), ("rules.exempt_users", User)],
        _ => &[],
    }
}

/// `serverRooms` resolves its own, which are not percent-encoded twice.
fn query_fields(route: &Route) -> Fields {
    use Kind::{Room, User};
    match route.name {
        "inbox" => &[("workspace", Room)],
        "users" => &[("ids", User), ("workspace", Room)],
        "members" | "affiliations" => &[("ids", User)],
        "getPictures" => &[("users", User), ("rooms", Room)],
        "reports" => &[("scope", Room)],
        _ => &[],
    }
}

/// Runs after the key's checks, which skip external ids: each is resolved in the key's own tenant. Returns the body.
pub async fn resolve(http: &Http, route: &Route, parts: &mut Parts, body: Body) -> Result<Body, Problem> {
    let tenant = match (parts.extensions.get::<Acting>(), parts.extensions.get::<ServerKey>()) {
        (Some(acting), _) => acting.workspace,
        (None, Some(key)) => key.workspace(),
        (None, None) => return Ok(body),
    };
    let resolver = Resolver::in_tenant(http, tenant)?;
    resolve_query(&resolver, query_fields(route), parts).await?;
    let fields = body_fields(route);
    if fields.is_empty() {
        return Ok(body);
    }
    let text = json::read_for(route, body).await?;
    let may_have_any = text.windows(4).any(|window| window == b"\"ext");
    if !may_have_any || text.iter().filter(|byte| matches!(byte, b'[' | b'{' | b',')).count() > VALUES_MAX {
        return Ok(Body::from(text));
    }
    // The handler's own error names the field.
    let Ok(mut tree) = json::parse::<Value>(&text) else { return Ok(Body::from(text)) };
    let mut replaced = 0;
    for (field, kind) in fields {
        let mut found = Vec::new();
        find(&mut tree, field, String::new(), &mut found);
        replaced += found.len();
        replace(&resolver, *kind, found).await?;
    }
    Ok(if replaced > 0 { Body::from(tree.to_string()) } else { Body::from(text) })
}

async fn resolve_query(resolver: &Resolver<'_>, fields: Fields, parts: &mut Parts) -> Result<(), Problem> {
    let Some(query) = parts.uri.query().filter(|query| !fields.is_empty() && query.contains("ext")) else { return Ok(()) };
    let mut pairs: Vec<(String, String)> = form_urlencoded::parse(query.as_bytes()).into_owned().collect();
    for (name, list) in &mut pairs {
        let Some(&(field, kind)) = fields.iter().find(|(field, _)| *field == name.as_str()) else { continue };
        let mut items: Vec<String> = list.split(',').map(str::to_owned).collect();
        let found = items.iter_mut().filter(|item| is_external(item)).map(|value| Found { path: field.to_owned(), value }).collect();
        replace(resolver, kind, found).await?;
        *list = items.join(",");
    }
    let query = form_urlencoded::Serializer::new(String::new()).extend_pairs(pairs).finish();
    let too_long = |_| Problem::new(ErrorCode::TooLong, "the query names too many ids; split the request");
    parts.uri = format!("{}?{query}", parts.uri.path()).parse().map_err(too_long)?;
    Ok(())
}

/// `field` is the part of the path that is left, and `path` the part that led to `value`.
fn find<'a>(value: &'a mut Value, field: &str, path: String, found: &mut Vec<Found<'a>>) {
    match value {
        Value::Array(items) => {
            for (index, item) in items.iter_mut().enumerate() {
                find(item, field, format!("{path}[{index}]"), found);
            }
        }
        Value::Object(object) if !field.is_empty() => {
            let (name, rest) = field.split_once('.').unwrap_or((field, ""));
            if let Some(inner) = object.get_mut(name) {
                let separator = if path.is_empty() { "" } else { "." };
                find(inner, rest, format!("{path}{separator}{name}"), found);
            }
        }
        Value::String(text) if field.is_empty() && is_external(text) => found.push(Found { path, value: text }),
        _ => {}
    }
}

async fn replace(resolver: &Resolver<'_>, kind: Kind, mut found: Vec<Found<'_>>) -> Result<(), Problem> {
    if let Some(excess) = found.get(EXTERNAL_IDS_MAX) {
        let problem = Problem::new(ErrorCode::BadRequest, format!("a list can have at most {EXTERNAL_IDS_MAX} external ids"));
        return Err(in_field(&excess.path, problem));
    }
    for page in found.chunks_mut(READS_IN_FLIGHT) {
        let mut reads = Vec::with_capacity(page.len());
        for Found { path, value } in page {
            reads.push(replace_one(resolver, kind, path, value));
        }
        try_join_all(reads).await?;
    }
    Ok(())
}

async fn replace_one(resolver: &Resolver<'_>, kind: Kind, path: &str, value: &mut String) -> Result<(), Problem> {
    let id = match kind {
        Kind::User => resolver.user_in_body(value).await.map(|user| user.to_string()),
        Kind::Room => resolver.room_in_body(value).map(|room| room.to_string()),
    };
    *value = id.map_err(|problem| in_field(path, problem))?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_the_listed_field_is_searched() {
        let mut body = json!({
            "add": [{ "user": "ext:a", "role": "ext:b" }, { "user": "plain" }, { "user": "ext%3Ac" }, "ext:d"],
            "custom": { "add": [{ "user": "ext:e" }] },
        });
        let mut found = Vec::new();
        find(&mut body, "add.user", String::new(), &mut found);
        let found: Vec<_> = found.iter().map(|each| (each.path.as_str(), each.value.as_str())).collect();
        assert_eq!(found, [("add[0].user", "ext:a"), ("add[2].user", "ext%3Ac")]);
    }

    #[test]
    fn every_listed_query_parameter_exists() {
        for route in schema::routes::ROUTES.iter() {
            for (field, _) in query_fields(route) {
                assert!(route.query.iter().any(|parameter| parameter.name == *field), "{} has no parameter {field}", route.name);
            }
        }
    }
}
