//! A minimal JSON Schema validator for tests, which checks the generated schemas against what serde writes.
//!
//! It supports only the keywords that our types use and rejects all others, so that nothing goes unchecked.

use serde_json::Value;

use super::constraints::{ID_OR_EXTERNAL_PATTERN, LABEL_PATTERN, USERNAME_PATTERN};
use super::types::{Schemas, ref_name};

/// Validates `value` against `schema`. `path` is its location from the root, for error messages.
pub fn check(all: &Schemas, schema: &Value, value: &Value, path: &str) -> Result<(), String> {
    let keywords = schema.as_object().ok_or_else(|| format!("{path}: a schema is an object"))?;
    for (keyword, rule) in keywords {
        let result = match keyword.as_str() {
            "description" | "default" | "examples" | "required" | "additionalProperties" => Ok(()),
            "$ref" => check(all, &all[ref_name(rule.as_str().unwrap_or_default())], value, path),
            "type" => kind(rule, value),
            "format" => format(rule, value),
            "minimum" => at_least(rule, value),
            "maximum" => at_most(rule, value),
            "enum" => rule.as_array().filter(|values| values.contains(value)).map(drop).ok_or_else(|| format!("is none of {rule}")),
            "const" => (rule == value).then_some(()).ok_or_else(|| format!("is not {rule}")),
            "minLength" | "minItems" | "minProperties" => at_least(rule, &length(value)),
            "maxLength" | "maxItems" | "maxProperties" => at_most(rule, &length(value)),
            "items" => items(all, rule, value, path),
            "properties" => properties(all, schema, value, path),
            "propertyNames" => property_names(all, rule, value, path),
            "not" => check(all, rule, value, path).err().map(drop).ok_or_else(|| format!("is {rule}")),
            "pattern" => pattern(rule, value),
            "oneOf" => one_of(all, rule, value, path),
            "allOf" => rule.as_array().into_iter().flatten().try_for_each(|part| check(all, part, value, path)),
            "anyOf" => any_of(all, rule, value, path),
            other => Err(format!("unsupported keyword {other:?}; add it to the validator")),
        };
        result.map_err(|reason| if reason.starts_with(path) { reason } else { format!("{path} {reason}") })?;
    }
    Ok(())
}

fn kind(rule: &Value, value: &Value) -> Result<(), String> {
    let actual = match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_f64() => "number",
        Value::Number(_) => "integer",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    };
    let allowed = rule == actual || rule.as_array().is_some_and(|kinds| kinds.iter().any(|kind| kind == actual));
    if allowed { Ok(()) } else { Err(format!("is {actual}, not {rule}")) }
}

fn format(rule: &Value, value: &Value) -> Result<(), String> {
    let is_valid = match rule.as_str() {
        Some("uuid") => value.as_str().is_some_and(is_uuid),
        Some("uint16") => value.as_u64().is_some_and(|number| number <= u64::from(u16::MAX)),
        Some("uint32") => value.as_u64().is_some_and(|number| number <= u64::from(u32::MAX)),
        Some("uint64") => value.as_u64().is_some(),
        Some("int32") => value.as_i64().is_some_and(|number| i32::try_from(number).is_ok()),
        Some("int64") => value.is_i64(),
        Some("uri") => value.as_str().is_some_and(|text| text.contains("://")),
        Some("date-time") => {
            value.as_str().is_some_and(|text| text.replace(|c: char| c.is_ascii_digit(), "0") == "0000-00-00T00:00:00.000Z")
        }
        _ => return Err(format!("has an unsupported format: {rule}")),
    };
    if is_valid || value.is_null() { Ok(()) } else { Err(format!("is no {rule}")) }
}

fn is_uuid(text: &str) -> bool {
    text.split('-').map(str::len).eq([8, 4, 4, 4, 12])
}

/// xtask has no regular expressions, so this knows only the patterns that the examples need.
fn pattern(rule: &Value, value: &Value) -> Result<(), String> {
    let is_allowed = |(index, c): (usize, char)| c.is_ascii_alphanumeric() || (index > 0 && "._-".contains(c));
    let is_match = match rule.as_str() {
        Some(USERNAME_PATTERN) => value.as_str().is_none_or(|text| text.char_indices().all(is_allowed)),
        Some(LABEL_PATTERN) => value.as_str().is_none_or(|text| !text.contains(|c: char| c == ',' || c.is_whitespace() || c.is_control())),
        Some(ID_OR_EXTERNAL_PATTERN) => value.as_str().is_none_or(|text| match text.strip_prefix("ext:") {
            Some(name) => !name.is_empty() && name.chars().all(|c| c.is_ascii_graphic()),
            None => is_uuid(text),
        }),
        Some(r"^app\.") => value.as_str().is_none_or(|text| text.starts_with("app.")),
        _ => return Err(format!("has an unsupported pattern: {rule}")),
    };
    if is_match { Ok(()) } else { Err(format!("does not match {rule}")) }
}

fn length(value: &Value) -> Value {
    match value {
        Value::String(text) => text.chars().count().into(),
        Value::Array(items) => items.len().into(),
        Value::Object(fields) => fields.len().into(),
        _ => Value::Null,
    }
}

fn at_least(rule: &Value, value: &Value) -> Result<(), String> {
    if value.is_null() || value.as_u64() >= rule.as_u64() { Ok(()) } else { Err(format!("is below {rule}")) }
}

fn at_most(rule: &Value, value: &Value) -> Result<(), String> {
    if value.as_u64() <= rule.as_u64() { Ok(()) } else { Err(format!("is above {rule}")) }
}

fn items(all: &Schemas, rule: &Value, value: &Value, path: &str) -> Result<(), String> {
    let items = value.as_array().map_or(&[][..], Vec::as_slice);
    items.iter().enumerate().try_for_each(|(index, item)| check(all, rule, item, &format!("{path}[{index}]")))
}

/// Requires every field to be described, even where the schema allows others, because the schema must name all that serde writes.
fn properties(all: &Schemas, schema: &Value, value: &Value, path: &str) -> Result<(), String> {
    let Some(fields) = value.as_object() else { return Ok(()) };
    for (name, field) in fields {
        let rule = schema["properties"].get(name).ok_or_else(|| format!("has the field {name:?}, which is not described"))?;
        check(all, rule, field, &format!("{path}.{name}"))?;
    }
    let required = schema["required"].as_array().map_or(&[][..], Vec::as_slice);
    match required.iter().find(|name| !fields.contains_key(name.as_str().unwrap_or_default())) {
        Some(missing) => Err(format!("lacks the field {missing}")),
        None => Ok(()),
    }
}

fn property_names(all: &Schemas, rule: &Value, value: &Value, path: &str) -> Result<(), String> {
    value.as_object().into_iter().flatten().try_for_each(|(name, _)| check(all, rule, &name.as_str().into(), &format!("{path}.{name}")))
}

fn one_of(all: &Schemas, rule: &Value, value: &Value, path: &str) -> Result<(), String> {
    let variants = rule.as_array().map_or(&[][..], Vec::as_slice);
    let results: Vec<Result<(), String>> = variants.iter().map(|variant| check(all, variant, value, path)).collect();
    match results.iter().filter(|result| result.is_ok()).count() {
        1 => Ok(()),
        0 => Err(format!("is none of its variants: {results:?}")),
        many => Err(format!("is {many} of its variants at once")),
    }
}

fn any_of(all: &Schemas, rule: &Value, value: &Value, path: &str) -> Result<(), String> {
    let variants = rule.as_array().map_or(&[][..], Vec::as_slice);
    if variants.iter().any(|variant| check(all, variant, value, path).is_ok()) { Ok(()) } else { Err("is none of its choices".into()) }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::super::types::Types;
    use super::super::{examples, root};
    use super::*;

    fn golden(kind: &str) -> Vec<(String, Value)> {
        examples::golden(&root().unwrap(), kind).unwrap()
    }

    fn assert_valid(types: &Types, name: &str, file: &str, value: &Value) {
        check(&types.all, &types.all[name], value, file).unwrap_or_else(|reason| panic!("{name} does not describe {file}: {reason}"));
    }

    #[test]
    fn golden_events_match_their_schemas() {
        let types = Types::collect();
        for (kind, name) in [("client", "ClientEvent"), ("server", "ServerEvent"), ("event", "Event")] {
            for (file, value) in golden(kind) {
                assert_valid(&types, name, &file, &value);
            }
        }
    }

    #[test]
    fn golden_bodies_match_their_schemas() {
        let types = Types::collect();
        for (file, value) in golden("rest") {
            let name = examples::body_type(&types, &file).unwrap_or_else(|| panic!("{file} has no schema"));
            assert_valid(&types, name, &file, &value);
        }
    }

    #[test]
    fn golden_events_cover_every_variant() {
        let types = Types::collect();
        for (kind, name) in [("client", "ClientEvent"), ("server", "ServerEvent")] {
            let seen: Vec<String> =
                golden(kind).iter().map(|(_, value)| value.as_object().unwrap().keys().next().unwrap().clone()).collect();
            for variant in types.all[name]["oneOf"].as_array().unwrap() {
                let tag = variant["properties"].as_object().unwrap().keys().next().unwrap();
                assert!(seen.contains(tag), "{name} has {tag}, but no golden file contains it");
            }
        }
    }

    #[test]
    fn invalid_values_are_rejected_with_a_reason() {
        let types = Types::collect();
        let error_of = |value: Value| check(&types.all, &types.all["ClientEvent"], &value, "here").unwrap_err();
        assert!(error_of(json!({ "ping": { "id": -1 } })).contains("is no"));
        assert!(error_of(json!({ "ping": { "id": 4_294_967_296_u64 } })).contains("is no"));
        assert!(error_of(json!({ "ping": {} })).contains("lacks the field"));
        assert!(error_of(json!({ "ping": { "id": 1, "more": 1 } })).contains("which is not described"));
    }
}
