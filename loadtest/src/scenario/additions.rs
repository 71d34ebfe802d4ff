//! Pure. The keys of a scenario file that the released types have no field for. They are read from the same text.

use std::ops::Deref;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use toml::de::{DeTable, DeValue};

use super::validate::{KeyErrors, locate_errors};
use super::{Scenario, ScenarioError};

/// The array and key of each field below.
const KEYS: [(&str, &str); 3] = [("rooms", "viewers"), ("phase", "users"), ("phase", "users_to")];
const VIEWERS_MAX: u64 = 10_000_000;

/// Each list has the order of the scenario's, or is empty.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Additions {
    pub rooms: Vec<RoomAdditions>,
    pub phase: Vec<PhaseAdditions>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RoomAdditions {
    /// Anonymous viewers of each room, who stay subscribed for the whole run. They need an API key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub viewers: Option<u32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PhaseAdditions {
    /// Connected users during the phase.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub users: Option<u32>,
    /// Connected users at the end of a ramp.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub users_to: Option<u32>,
}

impl Additions {
    pub fn is_empty(&self) -> bool {
        self.rooms.iter().all(|it| *it == RoomAdditions::default()) && self.phase.iter().all(|it| *it == PhaseAdditions::default())
    }

    /// Adds the keys to the JSON Schema of `Scenario`.
    pub fn add_to_schema(schema: &mut Value) {
        for (name, added) in [("Rooms", schemars::schema_for!(RoomAdditions)), ("Phase", schemars::schema_for!(PhaseAdditions))] {
            for (key, property) in added.get("properties").and_then(Value::as_object).into_iter().flatten() {
                schema["$defs"][name]["properties"][key] = property.clone();
            }
        }
    }
}

/// Everything in a scenario file.
#[derive(Clone, Debug, PartialEq)]
pub struct FullScenario {
    pub scenario: Scenario,
    pub additions: Additions,
}

impl Deref for FullScenario {
    type Target = Scenario;

    fn deref(&self) -> &Scenario {
        &self.scenario
    }
}

impl From<&Scenario> for FullScenario {
    fn from(scenario: &Scenario) -> Self {
        Self { scenario: scenario.clone(), additions: Additions::default() }
    }
}

impl FullScenario {
    /// Parses and validates a scenario file. Each error has a line and a key.
    pub fn read(text: &str) -> Result<Self, Vec<ScenarioError>> {
        let full = Self::parse(text).map_err(|error| vec![ScenarioError::from_toml(&error, text)])?;
        let mut errors = full.scenario.validate(text);
        errors.extend(locate_errors(full.validate_additions(), text));
        if errors.is_empty() { Ok(full) } else { Err(errors) }
    }

    fn parse(text: &str) -> Result<Self, toml::de::Error> {
        let mut root = DeTable::parse(text)?;
        for (array, key) in KEYS {
            let Some(DeValue::Array(items)) = root.get_mut().get_mut(array).map(toml::Spanned::get_mut) else { continue };
            for item in items.iter_mut() {
                if let DeValue::Table(table) = item.get_mut() {
                    table.remove(key);
                }
            }
        }
        Ok(Self { scenario: Scenario::deserialize(toml::de::Deserializer::from(root))?, additions: toml::from_str(text)? })
    }

    fn validate_additions(&self) -> KeyErrors {
        let mut errors = KeyErrors::new();
        let sizes = self.rooms.iter().zip(&self.additions.rooms);
        let viewers = sizes.map(|(rooms, added)| u64::from(rooms.count) * u64::from(added.viewers.unwrap_or(0)));
        if viewers.fold(0, u64::saturating_add) > VIEWERS_MAX {
            errors.push(("rooms".to_owned(), format!("all rooms together have more than {VIEWERS_MAX} viewers")));
        }
        errors
    }

    /// Validates the scenario again after a change.
    pub fn validated(self) -> anyhow::Result<Self> {
        Self::read(&self.to_toml()).map_err(|errors| anyhow::anyhow!("{}", errors[0].what))
    }

    pub fn to_toml(&self) -> String {
        if self.additions.is_empty() {
            return self.scenario.to_toml();
        }
        let mut root = toml::Table::try_from(&self.scenario).unwrap_or_default();
        let additions = toml::Table::try_from(&self.additions).unwrap_or_default();
        for (array, key) in KEYS {
            let items = root.get_mut(array).and_then(toml::Value::as_array_mut).into_iter().flatten();
            let added = additions.get(array).and_then(toml::Value::as_array).into_iter().flatten();
            for (item, added) in items.filter_map(toml::Value::as_table_mut).zip(added) {
                item.extend(added.get(key).map(|value| (key.to_owned(), value.clone())));
            }
        }
        root.to_string()
    }

    /// The number of viewers of each room, by room number.
    pub fn viewers(&self) -> impl Iterator<Item = u32> {
        let sizes = self.rooms.iter().zip(&self.additions.rooms);
        sizes.flat_map(|(rooms, added)| std::iter::repeat_n(added.viewers.unwrap_or(0), rooms.count as usize))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::scenario::built_in_text;

    #[test]
    fn added_keys_round_trip_and_errors_name_their_line() {
        let text = built_in_text("live-event").unwrap();
        let full = FullScenario::read(text).unwrap();
        assert_eq!(full.viewers().take(2).collect::<Vec<_>>(), [5_000, 0]);
        assert_eq!(FullScenario::read(&full.to_toml()).unwrap(), full);
        for wrong in ["viewers = -1", "veiwers = 1"] {
            let text = text.replace("viewers = 5000", wrong);
            let error = FullScenario::read(&text).unwrap_err().remove(0);
            assert_eq!(text.lines().nth(error.line - 1), Some(wrong), "{error}");
        }
        assert!(FullScenario::read(&text.replace("viewers = 5000", "viewers = 20000000")).is_err());
    }
}
