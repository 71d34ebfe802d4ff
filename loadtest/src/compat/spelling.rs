//! Pure. Standard spellings of names that users type. Both forms are accepted, and only the standard one is documented. Reports and
//! the worker protocol keep the released one.

use serde_json::{Value, json};

/// Pairs of a released name and its standard spelling.
pub struct Spellings(&'static [(&'static str, &'static str)]);

pub const BENCHMARKS: Spellings = Spellings(&[
    ("group-message", "cluster-latency"),
    ("group-words", "cluster-peer-messages"),
    ("group-cpu", "cluster-cpu"),
    ("group-moves", "cluster-rebalance"),
    ("group-roll", "cluster-rolling-restart"),
    ("group-kills", "cluster-failover"),
    ("group-storm", "cluster-storm"),
    ("group-idle", "cluster-idle"),
    ("sleeping-rooms", "passive-rooms"),
]);
pub const SCENARIOS: Spellings =
    Spellings(&[("crowd", "user-memory"), ("chaos-group", "chaos-cluster"), ("group-storm", "cluster-storm"), ("roll", "rolling-restart")]);
/// The keys and values of a scenario file. Each standard spelling is also a `serde` alias.
pub const SCENARIO_KEYS: Spellings =
    Spellings(&[("about", "description"), ("people", "population"), ("lasts", "duration"), ("away", "duration")]);
pub const SCENARIO_VALUES: Spellings = Spellings(&[
    ("cut", "disconnect"),
    ("roll", "rolling_restart"),
    ("split", "partition"),
    ("deaf", "drop_inbound"),
    ("mute", "drop_outbound"),
    ("alone", "isolate"),
    ("between", "partition_pair"),
    ("ring", "partition_ring"),
    ("store_cut", "store_partition"),
    ("turn", "round_robin"),
]);

impl Spellings {
    pub fn standard<'a>(&self, name: &'a str) -> &'a str {
        self.0.iter().find(|(released, _)| *released == name).map_or(name, |(_, standard)| standard)
    }

    pub fn released<'a>(&self, name: &'a str) -> &'a str {
        self.0.iter().find(|(_, standard)| *standard == name).map_or(name, |(released, _)| released)
    }
}

/// Makes a parser's message name standard spellings only. It lists both spellings of an expected name, but only the released one of a
/// missing key.
pub fn in_parse_error(message: &str) -> String {
    let mut message = message.to_owned();
    for (released, standard) in SCENARIO_KEYS.0.iter().chain(SCENARIO_VALUES.0) {
        message = message.replace(&format!("missing field `{released}`"), &format!("missing field `{standard}`"));
        if let Some((problem, expected)) = message.split_once(", expected ") {
            let expected = expected.replace(&format!("`{released}`, "), "").replace(&format!(", `{released}`"), "");
            message = format!("{problem}, expected {expected}");
        }
    }
    message
}

/// Adds the standard spellings to the JSON Schema of scenarios, and marks the released ones as deprecated.
pub fn add_to_schema(schema: &mut Value) {
    schema.get_mut("$defs").and_then(Value::as_object_mut).into_iter().flat_map(|types| types.values_mut()).for_each(add_to_schema);
    let deprecate = |entry: &mut Value| {
        let standard = entry.clone();
        entry["deprecated"] = true.into();
        standard
    };
    for (released, standard) in SCENARIO_KEYS.0 {
        let Some(property) = schema.pointer_mut(&format!("/properties/{released}")) else { continue };
        schema["properties"][standard] = deprecate(property);
        if let Some(required) = schema["required"].as_array_mut().filter(|required| required.contains(&json!(released))) {
            required.retain(|key| key != released);
            schema["oneOf"] = json!([{ "required": [standard] }, { "required": [released] }]);
        }
    }
    if let Some(Value::String(default)) = schema.pointer_mut("/properties/node/default") {
        *default = SCENARIO_VALUES.standard(default).to_owned();
    }
    let Some(variants) = schema.get_mut("oneOf").and_then(Value::as_array_mut) else { return };
    for (released, standard) in SCENARIO_VALUES.0 {
        if let Some(mut variant) = variants.iter_mut().find(|variant| variant["const"] == *released).map(deprecate) {
            variant["const"] = json!(standard);
            variants.push(variant);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::{BUILT_IN, FaultKind, Scenario, Which, built_in};

    #[test]
    fn both_spellings_give_the_same_scenario() {
        for (name, text) in BUILT_IN {
            let scenario = built_in(SCENARIOS.standard(name)).unwrap();
            let released = scenario.to_toml();
            assert!(text.contains("[population]") && released.contains("[people]") && released.contains("lasts = "), "{name}");
            assert_eq!(Scenario::read(&released).unwrap(), scenario, "{name}");
        }
    }

    #[test]
    fn standard_values_are_read_and_released_ones_written() {
        for (released, standard) in SCENARIO_VALUES.0 {
            let as_fault = serde_json::from_value::<FaultKind>(json!(standard)).map(|kind| json!(kind));
            assert_eq!(as_fault.or_else(|_| serde_json::from_value::<Which>(json!(standard)).map(|node| json!(node))).unwrap(), *released);
        }
    }

    #[test]
    fn parse_errors_suggest_only_standard_spellings() {
        let (_, text) = BUILT_IN.iter().find(|(name, _)| *name == "chaos").unwrap();
        let error = |from: &str, to: &str| Scenario::read(&text.replace(from, to)).unwrap_err().remove(0).what;
        assert_eq!(error("\nduration = ", "\n# "), "missing field `duration`");
        let misspelt = error("\nduration = ", "\nduraton = ");
        assert!(misspelt.contains("`duration`") && !misspelt.contains("`lasts`"), "{misspelt}");
        let unknown = error("do = \"kill\"", "do = \"disconect\"");
        assert!(unknown.contains("`disconnect`") && !unknown.contains("`cut`") && !unknown.contains("`deaf`"), "{unknown}");
    }

    #[test]
    fn errors_name_a_key_as_the_file_spells_it() {
        let released = built_in("quick").unwrap().to_toml().replace("users = 200", "users = 0");
        for (text, key) in [(released.clone(), "people.users"), (released.replace("[people]", "[population]"), "population.users")] {
            let error = Scenario::read(&text).unwrap_err().remove(0);
            assert_eq!((error.key.as_str(), text.lines().nth(error.line - 1)), (key, Some("users = 0")));
        }
    }
}
