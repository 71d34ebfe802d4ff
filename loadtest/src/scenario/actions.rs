//! Pure. What a persona does. A scenario file has the weights and the two switches in one table.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

const SDK_KEY: &str = "sdk";
const DRAFTS_KEY: &str = "drafts";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(try_from = "BTreeMap<String, f64>", into = "BTreeMap<String, f64>")]
pub struct Actions {
    /// The relative frequency of each action, by its name.
    pub weights: BTreeMap<String, f64>,
    /// Send receipts, read markers and typing as the TypeScript SDK does.
    pub sdk: bool,
    /// Also save a draft after typing, and clear it with a post.
    pub drafts: bool,
}

impl TryFrom<BTreeMap<String, f64>> for Actions {
    type Error = String;

    fn try_from(mut table: BTreeMap<String, f64>) -> Result<Self, String> {
        let mut take_switch = |key: &str| match table.remove(key) {
            None | Some(0.0) => Ok(false),
            Some(1.0) => Ok(true),
            Some(_) => Err(format!("`{key}` is a switch, not a weight; use 1 or 0")),
        };
        let sdk = take_switch(SDK_KEY)?;
        let drafts = take_switch(DRAFTS_KEY)?;
        Ok(Self { weights: table, sdk, drafts })
    }
}

impl From<Actions> for BTreeMap<String, f64> {
    fn from(Actions { weights: mut table, sdk, drafts }: Actions) -> Self {
        let switches = [(SDK_KEY, sdk), (DRAFTS_KEY, drafts)];
        table.extend(switches.into_iter().filter(|(_, is_on)| *is_on).map(|(key, _)| (key.to_owned(), 1.0)));
        table
    }
}
