//! Restates schemas in the subset of JSON Schema that stock client generators read correctly. The wire format is the same.

use std::collections::BTreeSet;

use serde_json::{Map, Value};

use super::types::{Schemas, with_dependencies};
use super::unions;

/// `received` names the schemas that the server sends.
pub fn rewrite(schemas: &mut Schemas, received: BTreeSet<String>) {
    unions::name_variants(schemas);
    let received = with_dependencies(schemas, received);
    for (name, schema) in schemas {
        rewrite_keywords(schema);
        // Later versions add fields, which a generated client would refuse in a closed object.
        if received.contains_key(name) && schema["additionalProperties"] == false {
            schema.as_object_mut().expect("a schema is an object").remove("additionalProperties");
        }
    }
}

/// Rewrites the inline schemas of the parameters and headers anywhere below `value`.
pub fn rewrite_inline(value: &mut Value) {
    match value {
        Value::Object(map) => {
            map.iter_mut().for_each(|(key, value)| if key == "schema" { rewrite_keywords(value) } else { rewrite_inline(value) });
        }
        Value::Array(items) => items.iter_mut().for_each(rewrite_inline),
        _ => {}
    }
}

fn rewrite_keywords(schema: &mut Value) {
    let is_integer = schema["type"] == "integer" || schema["type"][0] == "integer";
    let Some(keywords) = schema.as_object_mut() else { return };
    if is_integer {
        use_signed_format(keywords);
    }
    describe_default(keywords);
    for (keyword, value) in keywords {
        match (keyword.as_str(), value) {
            ("properties", Value::Object(properties)) => properties.values_mut().for_each(rewrite_keywords),
            ("oneOf" | "anyOf" | "allOf", Value::Array(variants)) => variants.iter_mut().for_each(rewrite_keywords),
            ("items" | "additionalProperties", value) => rewrite_keywords(value),
            _ => {}
        }
    }
}

/// Generators know only `int32` and `int64`, and may use 32 bits for any other format or for none.
fn use_signed_format(keywords: &mut Map<String, Value>) {
    let fits_32_bits = keywords.get("maximum").and_then(Value::as_i64).is_some_and(|maximum| i32::try_from(maximum).is_ok());
    keywords.insert("format".into(), if fits_32_bits { "int32" } else { "int64" }.into());
}

/// Moves a default into the description. Some generators make a field with `default` required, and others fail on an object there.
fn describe_default(keywords: &mut Map<String, Value>) {
    let Some(default) = keywords.remove("default").map(|default| default.to_string()) else { return };
    if !matches!(default.as_str(), "\"\"" | "[]" | "{}" | "null") {
        let description = keywords.get("description").and_then(Value::as_str).unwrap_or_default();
        let description = format!("{description} Defaults to `{default}`.");
        keywords.insert("description".into(), description.trim_start().into());
    }
}
