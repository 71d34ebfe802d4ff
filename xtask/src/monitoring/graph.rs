//! Pure. The Grafana settings that keep a graph's axes, colours and legend readable.

use serde_json::{Value, json};

use super::dashboard::Panel;

/// Grafana colours lines in their order, which would make `failed` green.
const OUTCOME_COLOURS: [(&str, &str); 4] = [("ok|sent", "green"), ("limited", "yellow"), ("refused", "orange"), ("failed|lost", "red")];

pub fn style(panel: &Panel) -> Value {
    // Without this bound, the axis of a graph that stays at zero goes up to 100, which reads "10000%" or "1.67 mins".
    let axis_top_min = match panel.unit.as_str() {
        "s" => 0.001,
        "percentunit" => 0.01,
        // One event in a minute must be visible.
        "ops" | "reqps" | "cps" => 0.1,
        "bytes" | "Bps" => 100.0,
        _ => 1.0,
    };
    json!({ "fillOpacity": 0, "lineWidth": 2, "showPoints": "never", "axisSoftMax": axis_top_min })
}

pub fn overrides(panel: &Panel) -> Value {
    let set = |matcher: Value, id: &str, value: Value| json!({ "matcher": matcher, "properties": [{ "id": id, "value": value }] });
    let legends = |pattern: &str| json!({ "id": "byRegexp", "options": format!("/^({pattern})$/") });
    let mut overrides = Vec::new();
    if panel.lines.iter().any(|(legend, _)| matches!(legend.as_str(), "{{outcome}}" | "{{result}}")) {
        for (outcomes, colour) in OUTCOME_COLOURS {
            overrides.push(set(legends(outcomes), "color", json!({ "mode": "fixed", "fixedColor": colour })));
        }
    }
    if has_many_lines(panel) {
        let always_zero = json!({ "id": "byValue", "options": { "reducer": "max", "op": "eq", "value": 0 } });
        overrides.push(set(always_zero, "custom.hideFrom", json!({ "legend": true, "tooltip": true, "viz": false })));
    }
    if let Some(pattern) = &panel.right_axis {
        overrides.push(set(legends(pattern), "custom.axisPlacement", json!("right")));
    }
    overrides.into()
}

/// Whether the panel has a line for each value of a label, such as a close code, or several lines for each node.
fn has_many_lines(panel: &Panel) -> bool {
    let legends = || panel.lines.iter().map(|(legend, _)| legend);
    legends().any(|legend| legend.replace("{{name}}", "").contains("{{")) || legends().filter(|legend| legend.contains("{{")).count() > 1
}

#[cfg(test)]
mod tests {
    use super::*;

    fn panel(legends: &[&str]) -> Panel {
        let lines: Vec<_> = legends.iter().map(|legend| [*legend, "up"]).collect();
        serde_json::from_value(json!({ "title": "t", "about": "x", "unit": "s", "lines": lines })).unwrap()
    }

    #[test]
    fn only_crowded_legends_hide_lines_that_stay_at_zero() {
        let hides = |legends: &[&str]| overrides(&panel(legends)).to_string().contains("custom.hideFrom");
        assert!(hides(&["{{code}}"]) && hides(&["{{name}} sent", "{{name}} received"]));
        assert!(!hides(&["{{name}}"]) && !hides(&["p50", "p99"]));
    }
}
