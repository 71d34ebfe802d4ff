//! Builds a route's requests from its declaration, its body's schema in the OpenAPI document, and `samples.toml`.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};
use schema::routes::{ROUTES, Route};
use serde::Deserialize;
use serde_json::Value;

use super::{Body, FOLDER, Request, read};

pub fn is_read(route: &Route) -> bool {
    matches!(route.method, "get" | "head")
}

pub fn is_in_room(route: &Route) -> bool {
    route.path.contains("{room}") || route.path.contains("{file}")
}

/// Whether the path's `{room}` is a workspace.
pub fn is_in_workspace(route: &Route) -> bool {
    route.path.contains("/workspaces/") || route.path.contains("/tenants/")
}

/// Where a route differs from what its declaration implies.
#[derive(Clone, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Sample {
    path: Option<String>,
    body: Option<String>,
    /// A script that creates what the route shows, if that expires during a run.
    pub before: Option<String>,
    /// A marker that an entitled caller must see.
    pub shows: Option<String>,
    /// The route concerns only the caller's own data about a room, so it need not refuse a non-member.
    pub own_data: bool,
    /// An administrator may call it for any room.
    pub admits_admin: bool,
    /// Only callers who must be refused can try the route.
    pub ends_session: bool,
    /// Why no entitled caller can succeed. The other callers are still tried.
    pub untested: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Samples {
    /// JSON by the name of a parameter or field.
    values: BTreeMap<String, String>,
    routes: BTreeMap<String, Sample>,
    #[serde(skip)]
    openapi: Value,
}

impl Samples {
    pub fn load() -> Result<Self> {
        let samples: Self = toml::from_str(&read(&format!("{FOLDER}/samples.toml"))?)?;
        for name in samples.routes.keys() {
            ensure!(ROUTES.iter().any(|route| route.name == name), "samples.toml: no route is named {name}");
        }
        Ok(Self { openapi: serde_json::from_str(&read("docs/api/openapi.json")?)?, ..samples })
    }

    pub fn of(&self, route: &Route) -> Sample {
        self.routes.get(route.name).cloned().unwrap_or_default()
    }

    pub fn untested(&self) -> BTreeMap<&String, &String> {
        self.routes.iter().filter_map(|(name, sample)| Some((name, sample.untested.as_ref()?))).collect()
    }

    /// The smallest request. A read also gets one for each optional parameter that is a flag or has a value in `samples.toml`.
    pub fn requests(&self, route: &Route) -> Vec<Request> {
        let sample = self.of(route);
        let path = sample.path.unwrap_or_else(|| self.path(route));
        let body = match sample.body {
            Some(json) => Body::Json(json),
            None if route.request.is_some() => {
                let content = &self.openapi["paths"][route.path][route.method]["requestBody"]["content"];
                Body::Json(self.json(&content["application/json"]["schema"]))
            }
            None if route.raw && !is_read(route) => Body::Picture,
            None => Body::Empty,
        };
        let mut required = Vec::new();
        let mut options = vec![None];
        for parameter in route.query {
            let value = if parameter.kind == "boolean" { Some("true") } else { self.text(parameter.name) };
            if parameter.required {
                required.push(format!("{}={}", parameter.name, value.unwrap_or("1")));
            } else if let Some(value) = value.filter(|_| is_read(route)) {
                options.push(Some(format!("{}={value}", parameter.name)));
            }
        }
        let request = |option: Option<String>| {
            let query = required.iter().cloned().chain(option).collect::<Vec<_>>().join("&");
            let path = if query.is_empty() { path.clone() } else { format!("{path}?{query}") };
            Request { method: route.method.to_uppercase(), path, body: body.clone() }
        };
        options.into_iter().map(request).collect()
    }

    fn path(&self, route: &Route) -> String {
        let segments = route.path.split('/').map(|segment| match segment.strip_prefix('{').and_then(|rest| rest.strip_suffix('}')) {
            Some("room") if is_in_workspace(route) => "{workspace}",
            Some(name) => self.text(name).unwrap_or("{new}"),
            None => segment,
        });
        segments.collect::<Vec<_>>().join("/")
    }

    fn text(&self, name: &str) -> Option<&str> {
        self.values.get(name).map(|json| json.trim_matches(['"', '[', ']']))
    }

    /// A value with only the required fields.
    fn json(&self, schema: &Value) -> String {
        if let Some(reference) = schema["$ref"].as_str() {
            return self.json(self.openapi.pointer(&reference[1..]).unwrap_or(&Value::Null));
        }
        if let Some(value) = schema["enum"].get(0).or(schema.get("const")) {
            return value.to_string();
        }
        if let Some(variant) = ["oneOf", "anyOf", "allOf"].iter().find_map(|key| schema[*key].get(0)) {
            return self.json(variant);
        }
        match schema["type"].as_str() {
            Some("string") if schema["format"] == "uuid" => "\"{new}\"".to_owned(),
            Some("string") => "\"sample\"".to_owned(),
            Some("integer") => "1".to_owned(),
            Some("boolean") => "false".to_owned(),
            Some("array") => format!("[{}]", self.json(&schema["items"])),
            _ => {
                let field = |name: &str| {
                    let value = self.values.get(name).cloned().unwrap_or_else(|| self.json(&schema["properties"][name]));
                    format!("\"{name}\": {value}")
                };
                let names = schema["required"].as_array().into_iter().flatten().filter_map(Value::as_str);
                format!("{{{}}}", names.map(field).collect::<Vec<_>>().join(", "))
            }
        }
    }
}
