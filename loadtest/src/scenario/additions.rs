//! Pure. The keys of a scenario file that the released types have no field for. They are read from the same text.

use std::ops::Deref;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use toml::de::{DeTable, DeValue};

use super::validate::{KeyErrors, locate_errors};
use super::{Scenario, ScenarioError};
use crate::measure::ActionKind;
use crate::plan::Headcount;

/// The array and key of each field below.
const KEYS: [(&str, &str); 5] =
    [("rooms", "viewers"), ("phase", "users"), ("phase", "users_to"), ("phase", "viewers"), ("phase", "viewers_to")];
const VIEWERS_MAX: u64 = 10_000_000;

/// Each list has the order of the scenario's, or is empty.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Additions {
    pub rooms: Vec<RoomAdditions>,
    pub phase: Vec<PhaseAdditions>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct RoomAdditions {
    /// Anonymous viewers of each room. They need an API key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub viewers: Option<u32>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct PhaseAdditions {
    /// Connected users at the start of the phase. By default, as many as before, or at first all.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub users: Option<u32>,
    /// Connected users at the end of the phase; the number changes linearly.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub users_to: Option<u32>,
    /// Like `users`, for the viewers of all rooms together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub viewers: Option<u32>,
    /// Like `users_to`, for the viewers of all rooms together.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub viewers_to: Option<u32>,
}

impl Additions {
    pub fn is_empty(&self) -> bool {
        self.rooms.iter().all(|it| *it == RoomAdditions::default()) && self.phase.iter().all(|it| *it == PhaseAdditions::default())
    }

    pub(crate) fn users_online(&self, scenario: &Scenario) -> Headcount {
        Headcount::new(&scenario.phase, scenario.population.users, self.phase.iter().map(|phase| (phase.users, phase.users_to)))
    }

    /// `all` is the number of viewers of all rooms together.
    pub(crate) fn viewers_online(&self, scenario: &Scenario, all: u32) -> Headcount {
        Headcount::new(&scenario.phase, all, self.phase.iter().map(|phase| (phase.viewers, phase.viewers_to)))
    }

    /// Keeps each phase's share of the users when the population changes from `from` to `to`.
    pub fn scale_users(&mut self, from: u32, to: u32) {
        for users in self.phase.iter_mut().flat_map(|phase| [&mut phase.users, &mut phase.users_to]).flatten() {
            *users = (u64::from(*users) * u64::from(to)).div_ceil(from.into()) as u32;
        }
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
        let full = Self::parse(text).map_err(|error| vec![parse_error(&error, text)])?;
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
        let viewers = viewers.fold(0, u64::saturating_add);
        if viewers > VIEWERS_MAX {
            errors.push(("rooms".to_owned(), format!("all rooms together have more than {VIEWERS_MAX} viewers")));
        }
        for (index, phase) in self.additions.phase.iter().enumerate() {
            let mut check = |key: &str, count: Option<u32>, max: u64, source: &str| {
                if let Some(count) = count.filter(|count| u64::from(*count) > max) {
                    errors.push((format!("phase.{index}.{key}"), format!("{count} is more than the {max} {source}")));
                }
            };
            check("users", phase.users, self.population.users.into(), "users of the population");
            check("users_to", phase.users_to, self.population.users.into(), "users of the population");
            check("viewers", phase.viewers, viewers, "viewers of all rooms");
            check("viewers_to", phase.viewers_to, viewers, "viewers of all rooms");
        }
        let users = self.additions.users_online(self);
        if self.population.users > 0 && !self.phase.is_empty() && users.is_constant() && users.at(0) == 0 {
            errors.push(("phase.0.users".to_owned(), "no phase has a user; set `users` or `users_to` in one".to_owned()));
        }
        errors
    }

    /// Validates the scenario again after a change.
    pub fn validated(self) -> anyhow::Result<Self> {
        Self::read(&self.to_toml()).map_err(|errors| anyhow::anyhow!("{}", errors[0].message))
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

    pub fn needs_api_key(&self) -> bool {
        self.has_action(ActionKind::needs_api_key) || self.viewers().any(|viewers| viewers > 0)
    }

    /// The number of viewers of each room, by room number.
    pub fn viewers(&self) -> impl Iterator<Item = u32> {
        let sizes = self.rooms.iter().zip(&self.additions.rooms);
        sizes.flat_map(|(rooms, added)| std::iter::repeat_n(added.viewers.unwrap_or(0), rooms.count as usize))
    }
}

/// The released types list only their own keys as expected, so this appends the added keys of the same table.
fn parse_error(error: &toml::de::Error, text: &str) -> ScenarioError {
    let mut located = ScenarioError::from_toml(error, text);
    for (array, key) in KEYS {
        if located.message.starts_with("unknown field") && error.span().is_some_and(|span| has_key_at(text, array, span.start)) {
            located.message = format!("{}, `{key}`", located.message);
        }
    }
    located
}

/// Whether a table of `array` has a key that starts at this byte offset.
fn has_key_at(text: &str, array: &str, offset: usize) -> bool {
    let Ok(root) = DeTable::parse(text) else { return false };
    let Some(DeValue::Array(items)) = root.get_ref().get(array).map(toml::Spanned::get_ref) else { return false };
    items.iter().any(|item| match item.get_ref() {
        DeValue::Table(table) => table.iter().any(|(key, _)| key.span().start == offset),
        _ => false,
    })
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
            let text = text.replacen("viewers = 5000", wrong, 1);
            let error = FullScenario::read(&text).unwrap_err().remove(0);
            assert_eq!(text.lines().nth(error.line - 1), Some(wrong), "{error}");
        }
        assert!(FullScenario::read(&text.replace("viewers = 5000", "viewers = 20000000")).is_err());
    }

    #[test]
    fn hint_for_an_unknown_key_lists_the_added_keys_of_its_table() {
        let hint = |table: &str| {
            let text = built_in_text("live-event").unwrap().replacen(table, &format!("{table}veiwers = 1\n"), 1);
            FullScenario::read(&text).unwrap_err().remove(0).message
        };
        let rooms = hint("[[rooms]]\n");
        assert!(rooms.ends_with("`zipf`, `viewers`"), "{rooms}");
        let phase = hint("[[phase]]\n");
        assert!(phase.ends_with("`measured`, `users`, `users_to`, `viewers`, `viewers_to`"), "{phase}");
        let population = hint("[population]\n");
        assert!(population.starts_with("unknown field") && !population.contains("`viewers`"), "{population}");
    }

    #[test]
    fn phases_continue_with_the_previous_number_of_users_and_stay_within_the_population() {
        let read = |keys: [&str; 3]| {
            let phases = keys.map(|keys| format!("[[phase]]\nname = \"p\"\nduration = \"2s\"\n{keys}\n")).concat();
            let start = "name = \"x\"\npopulation.users = 100\nrooms = [{ count = 1, members = 2 }]\npersona.a.per_minute = 0\n";
            FullScenario::read(&format!("{start}{phases}")).map_err(|errors| errors[0].to_string())
        };
        let each_second = |full: &FullScenario| [0, 1, 2, 3, 4, 5, 6, 7].map(|s| full.additions.users_online(full).at(s * 1_000_000));
        assert_eq!(each_second(&read(["", "users = 3", ""]).unwrap()), [100, 100, 3, 3, 3, 3, 3, 3]);
        let mut full = read(["users = 20\nusers_to = 100", "", "users_to = 0"]).unwrap();
        assert_eq!(each_second(&full), [20, 60, 100, 100, 100, 50, 0, 0]);
        full.additions.scale_users(100, 10);
        assert_eq!(each_second(&full), [2, 6, 10, 10, 10, 5, 0, 0]);
        let error = |keys| read([keys, "", ""]).unwrap_err();
        assert_eq!(error("users_to = 101"), "line 8, `phase.0.users_to`: 101 is more than the 100 users of the population");
        assert!(error("viewers = 1").contains("more than the 0 viewers"));
        assert!(error("users = 0").contains("no phase has a user"));
    }
}
