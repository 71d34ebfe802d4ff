//! Pure. Renders a dashboard as Grafana JSON, with a uniform style, a row-by-row layout and links to the other dashboards.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::dashboard::{Dashboard, Kind, Panel};
use super::promql::scoped;
use super::{graph, names, table};

const SCHEMA_VERSION: u16 = 39;
const COLUMNS: u16 = 24;
/// Every dashboard has this tag and links to all others that have it.
const TAG: &str = "hubbub";

/// `names` lists all dashboards. Fails if a panel links to one that does not exist.
pub fn render(name: &str, dashboard: &Dashboard, names: &[&str]) -> Result<Value> {
    let mut panels = Vec::new();
    let mut top = 0;
    for row in &dashboard.rows {
        let needs = if row.needs_database { " (CQL backend only)" } else { "" };
        panels.push(json!({
            "id": panels.len() + 1, "type": "row", "title": row.title.clone() + needs, "collapsed": false, "panels": [],
            "gridPos": { "h": 1, "w": COLUMNS, "x": 0, "y": top },
        }));
        top += 1;
        let mut left = 0;
        let mut height = 0;
        for panel in &row.panels {
            if left + panel.width() > COLUMNS {
                (left, top, height) = (0, top + height, 0);
            }
            let see = panel.see.as_deref();
            ensure!(see.is_none_or(|see| names.contains(&see)), "{name}: \"{}\" links to a dashboard that does not exist", panel.title);
            let grid_position = json!({ "h": panel.height(), "w": panel.width(), "x": left, "y": top });
            panels.push(render_panel(panel, panels.len() + 1, grid_position)?);
            (left, height) = (left + panel.width(), height.max(panel.height()));
        }
        top += height;
    }
    Ok(json!({
        "uid": uid(name),
        "title": format!("Hubbub: {}", dashboard.title),
        "description": dashboard.description,
        "tags": [TAG],
        "schemaVersion": SCHEMA_VERSION,
        "editable": true,
        "graphTooltip": 1,
        "refresh": "30s",
        "time": { "from": "now-1h", "to": "now" },
        "timezone": "browser",
        "links": [{
            "type": "dashboards", "title": "Hubbub", "tags": [TAG], "icon": "external link", "tooltip": "",
            "asDropdown": false, "includeVars": true, "keepTime": true, "targetBlank": false,
        }],
        "templating": { "list": variables(dashboard) },
        "annotations": { "list": annotations(dashboard) },
        "panels": panels,
    }))
}

/// The query that marks firing alerts in every graph.
const ALERTS: &str = concat!(
    r#"ALERTS{service="hubbub", alertstate="firing"} * on (instance) group_left (name) topk by (instance) (1, hubbub:node:name)"#,
    r#" or ignoring (name) ALERTS{service="hubbub", alertstate="firing"}"#
);
/// Lists the installations, also those whose targets have disappeared. Unlike `label_values`, it has a result for targets without the label.
pub const INSTALLATIONS: &str = r#"group by (installation) (up{job=~"hubbub.*"} or hubbub:nodes_up:count)"#;

fn uid(name: &str) -> String {
    format!("hubbub-{name}")
}

fn datasource() -> Value {
    json!({ "type": "prometheus", "uid": "${datasource}" })
}

fn annotations(dashboard: &Dashboard) -> Vec<Value> {
    let mut annotations = vec![annotation("Alerts", &scoped(ALERTS), "{{alertname}} {{name}}", "red")];
    for marker in &dashboard.markers {
        let mut annotation = annotation(&marker.name, &format!("1000 * ({})", marker.time), &marker.title, &marker.colour);
        annotation["useValueForTime"] = json!(true);
        annotations.push(annotation);
    }
    annotations
}

fn annotation(name: &str, expr: &str, text: &str, colour: &str) -> Value {
    json!({ "name": name, "datasource": datasource(), "enable": true, "expr": expr, "titleFormat": text, "iconColor": colour, "step": "30s" })
}

fn variables(dashboard: &Dashboard) -> Vec<Value> {
    // The source of grafana/provisioning. Without it, Grafana selects the first Prometheus source.
    let current = json!({ "text": "Hubbub", "value": "hubbub" });
    let mut variables =
        vec![json!({ "name": "datasource", "label": "Prometheus", "type": "datasource", "query": "prometheus", "current": current })];
    variables.push(installation_variable());
    variables.push(node_variable());
    for (label, series) in &dashboard.variables {
        let mut title = label.clone();
        title[..1].make_ascii_uppercase();
        variables.push(query_variable(label, &title, &format!("label_values({series}, {label})")));
    }
    variables
}

/// Exactly one installation is selected, because a sum over several would let a healthy one hide another.
fn installation_variable() -> Value {
    let query = format!("query_result({INSTALLATIONS})");
    json!({
        "name": "installation", "label": "Installation", "type": "query", "datasource": datasource(),
        "description": "The `installation` label of the scrape targets. Empty for targets without it.",
        "query": { "query": query, "refId": "installation" }, "definition": query,
        // A result is `{installation="name"} 1 TIME` or `{} 1 TIME`.
        "regex": r#"/\{(?:installation=")?([^"]*)"?\}/"#,
        "refresh": 2, "sort": 1, "multi": false, "includeAll": false,
    })
}

/// Shows each target's name, and selects its `instance`.
fn node_variable() -> Value {
    let query = format!("query_result(group by (instance, name) ({}))", scoped(names::TARGETS));
    let mut variable = query_variable("node", "Node", &query);
    variable["regex"] = json!(r#"/instance="(?<value>[^"]+)",\s*name="(?<text>[^"]+)"/"#);
    variable
}

/// Builds a template variable. "All" matches any value or a missing label, so that URLs stay short and new nodes appear at once.
fn query_variable(name: &str, label: &str, query: &str) -> Value {
    json!({
        "name": name, "label": label, "type": "query", "datasource": datasource(),
        "query": { "query": query, "refId": name }, "definition": query,
        "refresh": 2, "sort": 1, "multi": true, "includeAll": true, "allValue": ".*",
        "current": { "text": "All", "value": "$__all" },
    })
}

fn render_panel(panel: &Panel, id: usize, grid_position: Value) -> Result<Value> {
    // Over a range, a stat or table would go on showing the last value from before an outage.
    let is_range = panel.kind == Kind::Graph;
    let format = if panel.kind == Kind::Table { "table" } else { "time_series" };
    let lines = panel.lines.iter().zip('A'..).map(|((legend, query), letter)| {
        json!({
            "refId": letter.to_string(), "datasource": datasource(), "expr": query, "legendFormat": legend,
            "range": is_range, "instant": !is_range, "format": format,
        })
    });
    let mut rendered = json!({
        "id": id,
        "title": panel.title,
        "description": panel.description,
        "datasource": datasource(),
        "gridPos": grid_position,
        "targets": lines.collect::<Vec<_>>(),
        "fieldConfig": { "defaults": { "unit": panel.unit, "min": 0, "thresholds": thresholds(panel) }, "overrides": [] },
    });
    match panel.kind {
        Kind::Stat => {
            rendered["type"] = json!("stat");
            rendered["options"] = json!({
                "reduceOptions": { "calcs": ["last"] }, "colorMode": "value", "graphMode": "none", "justifyMode": "auto",
                "textMode": "auto", "wideLayout": true, "showPercentChange": false, "percentChangeColorMode": "standard",
                "orientation": "auto",
            });
            if panel.unit == "percentunit" {
                // Grafana would round 99.86% up to an objective of 99.9%.
                rendered["fieldConfig"]["defaults"]["decimals"] = json!(2);
            }
        }
        Kind::Graph => {
            rendered["type"] = json!("timeseries");
            rendered["options"] = json!({
                "legend": { "calcs": [], "displayMode": "list", "placement": "bottom", "showLegend": true },
                "tooltip": { "mode": "multi", "sort": "desc" },
            });
            rendered["fieldConfig"]["defaults"]["custom"] = graph::style(panel);
            rendered["fieldConfig"]["overrides"] = graph::overrides(panel);
        }
        Kind::Table => {
            rendered["type"] = json!("table");
            rendered["options"] = json!({ "showHeader": true, "cellHeight": "sm", "frameIndex": 0 });
            rendered["transformations"] = table::transformations(&panel.columns, &panel.lines)?;
            rendered["fieldConfig"]["overrides"] = table::overrides(&panel.columns);
        }
    }
    if let Some(empty) = &panel.empty {
        rendered["fieldConfig"]["defaults"]["noValue"] = json!(empty);
    }
    if let Some(see) = &panel.see {
        let url =
            format!("/d/{}?${{__url_time_range}}&${{datasource:queryparam}}&${{installation:queryparam}}&${{node:queryparam}}", uid(see));
        rendered["links"] = json!([{
            "type": "link", "title": "More", "url": url, "icon": "", "tooltip": "", "tags": [],
            "asDropdown": false, "includeVars": false, "keepTime": false, "targetBlank": false,
        }]);
    }
    Ok(rendered)
}

/// Grafana gives "No data" the colour of the first step, which therefore is never green.
fn thresholds(panel: &Panel) -> Value {
    let neutral = json!({ "color": "text", "value": null });
    let steps = match (panel.bad_above, panel.bad_below) {
        (Some(above), _) => json!([neutral, { "color": "green", "value": 0 }, { "color": "red", "value": above }]),
        (None, Some(below)) => json!([neutral, { "color": "red", "value": 0 }, { "color": "green", "value": below }]),
        (None, None) => json!([neutral]),
    };
    json!({ "mode": "absolute", "steps": steps })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn dashboard(see: &str) -> Dashboard {
        let panel = |title: &str, more: &str| {
            format!("[[row.panel]]\ntitle = \"{title}\"\nabout = \"x\"\nunit = \"s\"\nlines = [[\"\", \"up\"]]\n{more}\n")
        };
        let panels = [panel("a", "width = 16"), panel("b", ""), panel("c", see)].concat();
        toml::from_str(&format!("place = 1\ntitle = \"t\"\nabout = \"x\"\n[[row]]\ntitle = \"r\"\n{panels}")).unwrap()
    }

    #[test]
    fn panel_that_does_not_fit_wraps_to_the_next_line() {
        let page = render("here", &dashboard("see = \"here\""), &["here"]).unwrap();
        let positions: Vec<_> =
            page["panels"].as_array().unwrap().iter().map(|panel| (&panel["gridPos"]["x"], &panel["gridPos"]["y"])).collect();
        assert_eq!(positions, [(&json!(0), &json!(0)), (&json!(0), &json!(1)), (&json!(16), &json!(1)), (&json!(0), &json!(8))]);
    }

    #[test]
    fn stat_without_a_current_value_is_not_green() {
        for threshold in ["bad_above = 1", "bad_below = 1", ""] {
            let page = render("here", &dashboard(&format!("kind = \"stat\"\n{threshold}")), &["here"]).unwrap();
            let stat = &page["panels"][3];
            assert_eq!(stat["targets"][0]["range"], false);
            assert_eq!(stat["fieldConfig"]["defaults"]["thresholds"]["steps"][0], json!({ "color": "text", "value": null }));
        }
    }

    #[test]
    fn link_to_an_unknown_dashboard_is_rejected() {
        let error = render("here", &dashboard("see = \"elsewhere\""), &["here"]).unwrap_err().to_string();
        assert_eq!(error, "here: \"c\" links to a dashboard that does not exist");
    }
}
