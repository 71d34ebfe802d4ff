//! The TOML format of a dashboard: rows of panels with their queries. Panel positions follow from their widths.

use serde::{Deserialize, Serialize};

use super::markers::Marker;
use super::table::Column;
use super::{names, promql};

#[derive(Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Dashboard {
    /// The position among the dashboards, from 1.
    pub place: u8,
    pub title: String,
    #[serde(rename = "about")]
    pub description: String,
    /// The labels that can be selected besides the node, each with a series that has it.
    #[serde(default)]
    pub variables: Vec<(String, String)>,
    #[serde(rename = "marker", default, skip_serializing)]
    pub markers: Vec<Marker>,
    #[serde(rename = "row")]
    pub rows: Vec<Row>,
}

#[derive(Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Row {
    pub title: String,
    /// The row's panels have data only with the CQL backend.
    #[serde(default)]
    pub needs_database: bool,
    #[serde(rename = "panel")]
    pub panels: Vec<Panel>,
}

#[derive(Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Panel {
    pub title: String,
    #[serde(rename = "about")]
    pub description: String,
    /// Grafana's name for the unit.
    pub unit: String,
    #[serde(default)]
    pub kind: Kind,
    /// Legend and PromQL. [`Dashboard::limit_to_installation`] adds the installation's matcher.
    pub lines: Vec<(String, String)>,
    /// Only for a table.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub columns: Vec<Column>,
    /// The text that replaces "No data".
    #[serde(skip_serializing_if = "Option::is_none")]
    pub empty: Option<String>,
    /// A regular expression for the legends of the lines that would dwarf the others.
    #[serde(skip_serializing)]
    pub right_axis: Option<String>,
    /// The width in grid columns, of 24.
    pub width: Option<u16>,
    /// The threshold from which a stat panel is red. `bad_below` is the opposite.
    pub bad_above: Option<f64>,
    pub bad_below: Option<f64>,
    /// The dashboard with more detail.
    pub see: Option<String>,
    /// The panel has no data until its feature is used.
    #[serde(default, skip_serializing)]
    pub may_be_empty: bool,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Kind {
    #[default]
    Graph,
    /// Shows the latest value.
    Stat,
    /// Shows the labels and latest values of several series.
    Table,
}

impl Dashboard {
    pub fn panels(&self) -> impl Iterator<Item = &Panel> {
        self.rows.iter().flat_map(|row| &row.panels)
    }

    pub fn name_nodes(&mut self) {
        let lines = self.rows.iter_mut().flat_map(|row| &mut row.panels).flat_map(|panel| &mut panel.lines);
        lines.for_each(|(legend, query)| names::name_line(legend, query));
    }

    pub fn limit_to_installation(&mut self) {
        let lines = self.rows.iter_mut().flat_map(|row| &mut row.panels).flat_map(|panel| &mut panel.lines);
        let queries = lines.chain(&mut self.variables).map(|(_, query)| query);
        for query in queries.chain(self.markers.iter_mut().map(|marker| &mut marker.time)) {
            *query = promql::scoped(query);
        }
    }
}

impl Panel {
    pub fn width(&self) -> u16 {
        self.width.unwrap_or(match self.kind {
            Kind::Graph => 8,
            Kind::Stat => 4,
            Kind::Table => 12,
        })
    }
    pub fn height(&self) -> u16 {
        match self.kind {
            Kind::Graph => 7,
            Kind::Stat => 4,
            Kind::Table => 8,
        }
    }
}
