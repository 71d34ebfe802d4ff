//! Pure. A table panel's columns, and the Grafana settings that turn its queries into them.
//!
//! The first query yields the rows, and those with a higher value come first. Each further query fills the column that its legend names,
//! in the rows with the same labels.

use anyhow::{Context, Result};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

#[derive(Debug, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct Column {
    pub title: String,
    /// The label of the first query that the column shows. Without one, it shows a query's value.
    pub label: Option<String>,
    pub unit: Option<String>,
    /// In pixels. Columns without a width share the rest.
    pub width: Option<u16>,
    /// Regular expressions for the whole cell, each with a background: green, orange or red. The first match applies.
    #[serde(default)]
    pub colours: Vec<(String, String)>,
    /// The URL that a cell opens in Grafana. `${__data.fields.LABEL}` stands for a label of its row.
    #[serde(skip_serializing)]
    pub link: Option<String>,
}

/// `lines` are the panel's legends and queries.
pub fn transformations(columns: &[Column], lines: &[(String, String)]) -> Result<Value> {
    let fields: Vec<String> = columns.iter().map(|column| column.field(lines)).collect::<Result<_>>()?;
    let first = fields.first().context("a table needs columns")?;
    let order: Map<String, Value> = fields.iter().cloned().zip((0..).map(|index: u8| json!(index))).collect();
    let titles: Map<String, Value> = fields.iter().cloned().zip(columns.iter().map(|column| json!(column.title))).collect();
    Ok(json!([
        { "id": "merge", "options": {} },
        // Each transformation sorts by one field, and keeps the order of equal rows.
        { "id": "sortBy", "options": { "sort": [{ "field": first }] } },
        { "id": "sortBy", "options": { "sort": [{ "field": value_field(0, lines.len()), "desc": true }] } },
        { "id": "filterFieldsByName", "options": { "include": { "names": fields } } },
        { "id": "organize", "options": { "indexByName": order, "renameByName": titles } },
    ]))
}

pub fn overrides(columns: &[Column]) -> Value {
    let overrides =
        columns.iter().map(|column| json!({ "matcher": { "id": "byName", "options": column.title }, "properties": column.properties() }));
    overrides.collect()
}

/// The name that Grafana gives to the values of one of `count` queries.
fn value_field(index: usize, count: usize) -> String {
    match ('A'..='Z').nth(index) {
        Some(letter) if count > 1 => format!("Value #{letter}"),
        _ => "Value".to_owned(),
    }
}

impl Column {
    fn field(&self, lines: &[(String, String)]) -> Result<String> {
        if let Some(label) = &self.label {
            return Ok(label.clone());
        }
        let index = lines.iter().position(|(legend, _)| *legend == self.title);
        let index = index.with_context(|| format!("the column \"{}\" has neither a label nor a query", self.title))?;
        Ok(value_field(index, lines.len()))
    }

    fn properties(&self) -> Vec<Value> {
        let property = |id: &str, value: Value| json!({ "id": id, "value": value });
        // An empty cell would otherwise show the text for an empty table.
        let mut properties = vec![property("noValue", json!("-"))];
        properties.extend(self.unit.as_ref().map(|unit| property("unit", json!(unit))));
        properties.extend(self.width.map(|width| property("custom.width", json!(width))));
        let links = |url: &String| json!([{ "title": self.title, "url": url, "targetBlank": true }]);
        properties.extend(self.link.as_ref().map(|url| property("links", links(url))));
        if !self.colours.is_empty() {
            let mapping = |(pattern, colour): &(String, String)| {
                let options = json!({ "pattern": pattern, "result": { "color": format!("dark-{colour}") } });
                json!({ "type": "regex", "options": options })
            };
            properties.push(property("mappings", self.colours.iter().map(mapping).collect()));
            properties.push(property("custom.cellOptions", json!({ "type": "color-background", "mode": "basic" })));
        }
        properties
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn render(columns: Value) -> Result<Value> {
        let columns: Vec<Column> = serde_json::from_value(columns).unwrap();
        let lines = ["", "Slots"].map(|legend| (legend.to_owned(), "up".to_owned()));
        transformations(&columns, &lines)
    }

    #[test]
    fn columns_take_a_label_or_the_query_of_their_title() {
        let steps = render(json!([{ "title": "Node", "label": "name" }, { "title": "Slots" }])).unwrap();
        assert_eq!(steps[4]["options"]["renameByName"], json!({ "name": "Node", "Value #B": "Slots" }));
    }

    #[test]
    fn column_without_a_source_is_rejected() {
        let error = render(json!([{ "title": "Uptime" }])).unwrap_err().to_string();
        assert_eq!(error, "the column \"Uptime\" has neither a label nor a query");
    }
}
