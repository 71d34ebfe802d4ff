//! For tests: checks the generated schemas against what serde writes.

use std::collections::BTreeMap;

use boon::{Compiler, Format, SchemaIndex};
use serde_json::{Value, json};

use super::types::Schemas;

const LOCATION: &str = "file:///schemas.json";

/// The integer formats that schemars writes without their bounds.
const FORMATS: [Format; 2] = [Format { name: "uint32", func: fits::<u32> }, Format { name: "int32", func: fits::<i32> }];

pub struct Validator {
    compiled: boon::Schemas,
    by_name: BTreeMap<String, SchemaIndex>,
}

impl Validator {
    pub fn new(all: &Schemas) -> Self {
        let mut document = json!({ "components": { "schemas": all } });
        forbid_unknown_fields(&mut document);
        let mut compiler = Compiler::new();
        compiler.enable_format_assertions();
        FORMATS.into_iter().for_each(|format| compiler.register_format(format));
        compiler.add_resource(LOCATION, document).unwrap();
        let mut compiled = boon::Schemas::new();
        let mut by_name = BTreeMap::new();
        for name in all.keys() {
            let index = compiler.compile(&format!("{LOCATION}#/components/schemas/{name}"), &mut compiled);
            by_name.insert(name.clone(), index.unwrap_or_else(|error| panic!("{name} is not a valid schema: {error:#}")));
        }
        Self { compiled, by_name }
    }

    pub fn check(&self, name: &str, value: &Value) -> Result<(), String> {
        self.compiled.validate(value, self.by_name[name]).map_err(|error| format!("{error:#}"))
    }
}

/// A published schema allows fields that later versions add, but it must describe all that serde writes today.
fn forbid_unknown_fields(schema: &mut Value) {
    match schema {
        Value::Object(keywords) => {
            keywords.values_mut().for_each(forbid_unknown_fields);
            if keywords.contains_key("properties") {
                keywords.insert("additionalProperties".to_owned(), false.into());
            }
        }
        Value::Array(items) => items.iter_mut().for_each(forbid_unknown_fields),
        _ => {}
    }
}

fn fits<T: TryFrom<i128>>(value: &Value) -> Result<(), Box<dyn std::error::Error>> {
    let number = value.as_number().and_then(serde_json::Number::as_i128);
    if number.is_none_or(|number| T::try_from(number).is_ok()) { Ok(()) } else { Err("out of range".into()) }
}

#[cfg(test)]
mod tests {
    use super::super::types::Types;
    use super::super::{examples, root};
    use super::*;

    fn golden(kind: &str) -> Vec<(String, Value)> {
        examples::golden(&root().unwrap(), kind).unwrap()
    }

    fn assert_valid(validator: &Validator, name: &str, file: &str, value: &Value) {
        validator.check(name, value).unwrap_or_else(|reason| panic!("{name} does not describe {file}: {reason}"));
    }

    #[test]
    fn golden_events_match_their_schemas() {
        let validator = Validator::new(&Types::collect().all);
        for (kind, name) in [("client", "ClientEvent"), ("server", "ServerEvent"), ("event", "Event")] {
            for (file, value) in golden(kind) {
                assert_valid(&validator, name, &file, &value);
            }
        }
    }

    #[test]
    fn golden_bodies_match_their_schemas() {
        let types = Types::collect();
        let validator = Validator::new(&types.all);
        for (file, value) in golden("rest") {
            let name = examples::body_type(&types, &file).unwrap_or_else(|| panic!("{file} has no schema"));
            assert_valid(&validator, name, &file, &value);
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
        let validator = Validator::new(&Types::collect().all);
        let error_of = |value: Value| validator.check("ClientEvent", &value).unwrap_err();
        assert!(error_of(json!({ "ping": { "id": -1 } })).contains("out of range"));
        assert!(error_of(json!({ "ping": { "id": 4_294_967_296_u64 } })).contains("out of range"));
        assert!(error_of(json!({ "ping": {} })).contains("missing properties 'id'"));
        assert!(error_of(json!({ "ping": { "id": 1, "more": 1 } })).contains("'more' not allowed"));
    }
}
