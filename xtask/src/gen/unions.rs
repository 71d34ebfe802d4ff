//! Rewrites Rust's enums into schemas that client generators turn into usable types.
//!
//! The names that this module derives are public, because generated clients use them as class names.

use serde_json::{Value, json};

use super::types::{Schemas, reference};

/// The unions of WebSocket frames. AsyncAPI names their variants as messages.
const FRAMES: [&str; 2] = ["ClientEvent", "ServerEvent"];

/// Replaces each `oneOf` with a plain `enum` if all variants are strings, or else with a union of named schemas.
pub fn name_variants(schemas: &mut Schemas) {
    let mut added = Vec::new();
    for (name, schema) in schemas.iter_mut().filter(|(name, _)| !FRAMES.contains(&name.as_str())) {
        let Some(Value::Array(variants)) = schema.as_object_mut().and_then(|keywords| keywords.remove("oneOf")) else { continue };
        let (strings, objects): (Vec<Value>, Vec<Value>) = variants.into_iter().partition(|variant| variant["type"] == "string");
        if objects.is_empty() {
            *schema = string_enum(schema["description"].as_str(), &strings);
        } else {
            schema["anyOf"] = union(name, &strings, objects, &mut added);
        }
    }
    for (name, schema) in added {
        assert!(schemas.insert(name.clone(), schema).is_none(), "the variant {name} has the name of another type");
    }
}

/// Returns the references for an `anyOf`, and appends their schemas to `added`.
///
/// The variants exclude each other, but generators ignore the keyword that makes the last one do so. With `oneOf`, their clients would
/// find two matches and fail. With `anyOf`, they take the first.
fn union(name: &str, strings: &[Value], objects: Vec<Value>, added: &mut Vec<(String, Value)>) -> Value {
    let mut variants = Vec::new();
    let mut tags = Vec::new();
    for mut variant in objects {
        let tag = variant["required"][0].as_str().expect("an object variant has one required field").to_owned();
        let variant_name = format!("{name}{}", pascal_case(&tag));
        let content = &mut variant["properties"][&tag];
        if content["type"] == "object" {
            let content_name = format!("{variant_name}Data");
            let content = std::mem::replace(content, reference(&content_name));
            added.push((content_name, content));
        }
        variants.push((variant_name, variant));
        tags.push(tag);
    }
    if !strings.is_empty() {
        variants.push((format!("{name}Literal"), string_enum(None, strings)));
    }
    variants.push((format!("Unknown{name}"), unknown_variant(&tags)));
    assert!(name < "Unknown", "generated Go clients try variants in alphabetical order, so Unknown{name} would hide the others");
    let references = variants.iter().map(|(name, _)| reference(name)).collect();
    added.extend(variants);
    references
}

fn unknown_variant(known_tags: &[String]) -> Value {
    json!({
        "description": "A variant that a later version added. Ignore it.",
        "type": "object",
        // `allOf` makes OpenAPI Generator write a class. Its Java clients cannot read a plain object in a union.
        "allOf": [{ "type": "object", "propertyNames": { "not": { "enum": known_tags } } }],
    })
}

/// An `enum` has no place for the descriptions of its values, so they become a list in its own.
fn string_enum(description: Option<&str>, variants: &[Value]) -> Value {
    let values = variants.iter().flat_map(|variant| variant["enum"].as_array().into_iter().flatten().chain(variant.get("const")));
    let describe = |variant: &Value| Some(format!("- `{}`: {}", variant["const"].as_str()?, variant["description"].as_str()?));
    let list = variants.iter().filter_map(describe).collect::<Vec<_>>().join("\n");
    let description = format!("{}\n\n{list}", description.unwrap_or_default());
    json!({ "type": "string", "enum": values.collect::<Vec<_>>(), "description": description.trim() })
}

pub fn pascal_case(snake_case: &str) -> String {
    let capitalise = |(index, letter): (usize, char)| if index == 0 { letter.to_ascii_uppercase() } else { letter };
    snake_case.split('_').flat_map(|word| word.char_indices().map(capitalise)).collect()
}
