//! The configuration reference, from the doc comments and defaults of the section structs.

use hubbub_config::Config;
use schemars::JsonSchema;
use schemars::generate::SchemaSettings;
use serde_json::Value;

use super::{Setting, check, settings};

const INTRODUCTION: &str = r#"# Configuration reference

```toml
[listen]
http = "0.0.0.0:8080"    # or HUBBUB_LISTEN_HTTP=0.0.0.0:8080
```

Environment variables (`HUBBUB_<SECTION>_<KEY>`) override the file, which overrides the defaults. In variables, lists are comma-separated.
`HUBBUB_<SECTION>_<KEY>_FILE` reads a value from a file; use it for secrets. Keys ending in `_ms` are in milliseconds.
Limits that cannot be configured are in [Limits](limits.md).

"#;

fn description(schema: &Value) -> String {
    schema["description"].as_str().unwrap_or_default().to_owned()
}

fn schema_of<T: JsonSchema>() -> Value {
    let generator = SchemaSettings::default().with(|settings| settings.inline_subschemas = true).into_generator();
    generator.into_root_schema_for::<T>().to_value()
}

#[test]
fn the_page_is_current() {
    let schema = schema_of::<Config>();
    let mut defaults = serde_json::to_value(Config::default()).unwrap();
    defaults.sort_all_objects();
    let mut page = INTRODUCTION.to_owned();
    for (section, keys) in defaults.as_object().unwrap() {
        let schema = &schema["properties"][section];
        let keys = keys.as_object().unwrap().iter().map(|(key, default)| Setting {
            name: format!("{section}.{key}"),
            default: default.to_string(),
            description: description(&schema["properties"][key]),
        });
        page += &format!("## {section}\n\n{}\n\n{}", description(schema), settings("Key", keys));
    }
    check("config.md", &page);
}
