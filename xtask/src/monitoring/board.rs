//! A dashboard as people write it: rows of panels, each with its queries. Where a panel stands follows from its width.

use serde::{Deserialize, Serialize};

#[derive(Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Board {
    /// Among the others, from 1.
    pub place: u8,
    pub title: String,
    pub about: String,
    /// Labels that can be chosen at the top, besides the node, and a series that has them.
    #[serde(default)]
    pub variables: Vec<(String, String)>,
    #[serde(rename = "row")]
    pub rows: Vec<Row>,
}

#[derive(Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Row {
    pub title: String,
    /// These panels are empty where there is none.
    #[serde(default)]
    pub needs_database: bool,
    #[serde(rename = "panel")]
    pub panels: Vec<Panel>,
}

#[derive(Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Panel {
    pub title: String,
    pub about: String,
    /// As Grafana calls it.
    pub unit: String,
    #[serde(default)]
    pub kind: Kind,
    /// Legend and PromQL.
    pub lines: Vec<(String, String)>,
    /// Of 24.
    pub width: Option<u16>,
    /// A single number is red from here on, or below here.
    pub bad_above: Option<f64>,
    pub bad_below: Option<f64>,
    /// The dashboard that says more.
    pub see: Option<String>,
    /// The panel has a series but no value until the assistant is used.
    #[serde(default, skip_serializing)]
    pub needs_assistant: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    #[default]
    Graph,
    /// The last number.
    Stat,
}

impl Board {
    pub fn panels(&self) -> impl Iterator<Item = &Panel> {
        self.rows.iter().flat_map(|row| &row.panels)
    }
}

impl Panel {
    pub fn width(&self) -> u16 {
        self.width.unwrap_or(match self.kind {
            Kind::Graph => 8,
            Kind::Stat => 4,
        })
    }
    pub fn height(&self) -> u16 {
        match self.kind {
            Kind::Graph => 7,
            Kind::Stat => 4,
        }
    }
}
