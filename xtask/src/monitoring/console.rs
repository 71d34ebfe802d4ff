//! Pure. Renders all dashboards as one page that Prometheus serves, for installations without Grafana. `console.html` draws them.

use anyhow::{Result, ensure};
use serde_json::{Value, json};

use super::dashboard::Dashboard;

const PAGE: &str = include_str!("console.html");
const PLACEHOLDER: &str = "/*BOARDS*/[]";

pub fn render(dashboards: &[(String, Dashboard)]) -> Result<String> {
    let dashboards: Vec<Value> = dashboards.iter().map(|(name, dashboard)| with_name(name, dashboard)).collect::<Result<_>>()?;
    ensure!(PAGE.contains(PLACEHOLDER), "console.html has no placeholder for the dashboards");
    // Prometheus would treat `{{` as a template, and a browser would treat a tag as the end of the script.
    let dashboards = serde_json::to_string(&dashboards)?.replace("{{", "\\u007b\\u007b").replace('<', "\\u003c");
    Ok(PAGE.replace(PLACEHOLDER, &dashboards))
}

fn with_name(name: &str, dashboard: &Dashboard) -> Result<Value> {
    let mut dashboard = serde_json::to_value(dashboard)?;
    dashboard["name"] = json!(name);
    Ok(dashboard)
}
