//! Pure. Who is in a scenario's rooms, and how the rooms follow the number of accounts.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::Scenario;
use super::validate::KeyErrors;

/// A number of accounts, or a number for each persona, as in `{ buyer = 1, seller = 1 }`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(untagged, expecting = "expected a number of members, or a number for each persona, as in { buyer = 1, seller = 1 }")]
pub enum Members {
    Any(u32),
    ByPersona(BTreeMap<String, u32>),
}

impl Members {
    pub fn total(&self) -> u32 {
        match self {
            Self::Any(count) => *count,
            Self::ByPersona(counts) => counts.values().copied().fold(0, u32::saturating_add),
        }
    }
}

impl Scenario {
    /// Divides `total` among the personas, in the order of their names and in exact proportion to their shares.
    pub(crate) fn persona_counts(&self, total: u32) -> Vec<u32> {
        let total_share: f64 = self.persona.values().map(|persona| persona.share).sum();
        let mut counts = Vec::new();
        let mut cumulative = 0.0;
        let mut assigned = 0;
        for persona in self.persona.values() {
            cumulative += persona.share / total_share * f64::from(total);
            let end = (cumulative.round() as u32).clamp(assigned, total);
            counts.push(end - assigned);
            assigned = end;
        }
        counts
    }

    pub(crate) fn has_rooms_by_persona(&self) -> bool {
        self.rooms.iter().any(|rooms| matches!(rooms.members, Members::ByPersona(_)))
    }

    /// The fewest accounts that each persona has on any independent node.
    fn accounts_by_persona(&self) -> BTreeMap<String, u32> {
        let accounts = self.population.accounts();
        let nodes = self.population.nodes();
        let on_smallest = self.persona_counts(accounts / nodes);
        let on_largest = self.persona_counts(accounts.div_ceil(nodes));
        let fewest = on_smallest.into_iter().zip(on_largest).map(|(one, other)| one.min(other));
        self.persona.keys().cloned().zip(fewest).collect()
    }

    /// Keeps the number of rooms per account after the accounts have changed, and shrinks the rooms that no longer fill.
    /// Rooms with viewers keep their number, because it multiplies the viewers.
    pub(crate) fn scale_rooms(&mut self, accounts_before: u32) {
        let accounts = self.population.accounts();
        let available = self.accounts_by_persona();
        for rooms in &mut self.rooms {
            if rooms.viewers.unwrap_or(0) == 0 {
                let count = (u64::from(rooms.count) * u64::from(accounts)).div_ceil(accounts_before.max(1).into());
                rooms.count = u32::try_from(count).unwrap_or(u32::MAX);
            }
            match &mut rooms.members {
                Members::Any(count) => *count = accounts.min(*count),
                Members::ByPersona(counts) => {
                    for (name, count) in counts {
                        *count = available.get(name).map_or(*count, |available| (*available).max(1).min(*count));
                    }
                }
            }
        }
    }

    pub(super) fn validate_members(&self, errors: &mut KeyErrors) {
        let nodes = self.population.nodes();
        let accounts = self.population.accounts() / nodes;
        let per_node = if nodes > 1 { format!(" on each of {nodes} nodes") } else { String::new() };
        let available = self.accounts_by_persona();
        for (index, rooms) in self.rooms.iter().enumerate() {
            let mut reject = |message: String| errors.push((format!("rooms.{index}.members"), message));
            let total = rooms.members.total();
            if total == 0 || total > accounts {
                reject(format!("cannot choose {total} members from {accounts} accounts{per_node}"));
                continue;
            }
            let Members::ByPersona(counts) = &rooms.members else { continue };
            for (name, count) in counts {
                match available.get(name) {
                    None => reject(format!("unknown persona `{name}`; add [persona.{name}]")),
                    Some(accounts) if count > accounts => reject(format!(
                        "cannot choose {count} members from {accounts} accounts of the persona `{name}`{per_node}; raise its `share`"
                    )),
                    Some(_) => {}
                }
            }
        }
    }
}
