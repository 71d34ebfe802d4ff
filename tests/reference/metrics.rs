//! The metrics reference, from calls such as `counter!(description: "Help. Optional note.", "hubbub_x_total", "label" => value)`.
//! It reads the source, because no single process registers the metrics of every backend.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use super::{check, table};

const INTRODUCTION: &str = "# Metrics reference

```sh
curl http://127.0.0.1:9090/metrics
```

Nodes and store processes serve Prometheus metrics on their admin port, along with the standard `process_*` metrics.
A process exports only the metrics of the components it uses. For dashboards and alerts, see [Monitoring](../operate/monitoring.md).
The label `lot` is the number of an I/O worker, and `why` is a reason.

";

#[derive(Default)]
struct Metric {
    kind: &'static str,
    labels: BTreeSet<String>,
    /// From all call sites, which must agree or omit the description.
    descriptions: BTreeSet<String>,
}

type Metrics = BTreeMap<String, Metric>;

/// The string literals of a macro call, each with the code that follows it. `call` starts after the opening parenthesis.
fn literals(call: &str) -> Vec<(&str, &str)> {
    let mut parts = call.split('"');
    let (mut code, mut depth, mut found) = (parts.next().unwrap_or_default(), 1, Vec::new());
    loop {
        for character in code.chars() {
            depth += i32::from(character == '(') - i32::from(character == ')');
            if depth == 0 {
                return found;
            }
        }
        let (Some(literal), Some(after)) = (parts.next(), parts.next()) else { return found };
        found.push((literal, after));
        code = after;
    }
}

fn scan(source: &str, metrics: &mut Metrics) {
    let lines = source.lines().take_while(|line| *line != "mod tests {");
    let code: String = lines.filter(|line| !line.trim_start().starts_with("//")).collect();
    for kind in ["counter", "gauge", "histogram"] {
        for call in code.split(&format!("{kind}!(")).skip(1) {
            let mut literals = literals(call).into_iter();
            let description = if call.trim_start().starts_with("description:") { literals.next() } else { None };
            let name = literals.next().map(|(name, _)| name).filter(|name| name.starts_with("hubbub_") && !name.contains('{'));
            let name = name.unwrap_or_else(|| panic!("a metric's name must be a literal starting with `hubbub_`: {kind}!({call:.120}"));
            let metric = metrics.entry(name.to_owned()).or_default();
            metric.kind = kind;
            metric.descriptions.extend(description.map(|(text, _)| text.to_owned()));
            metric.labels.extend(literals.filter(|(_, after)| after.trim_start().starts_with("=>")).map(|(key, _)| format!("`{key}`")));
        }
    }
}

fn scan_directory(directory: &Path, metrics: &mut Metrics) {
    for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        if path.is_dir() {
            scan_directory(&path, metrics);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            scan(&fs::read_to_string(path).unwrap(), metrics);
        }
    }
}

fn render(metrics: Metrics) -> String {
    let rows = metrics.into_iter().map(|(name, Metric { kind, labels, descriptions })| {
        assert!(descriptions.len() == 1, "{name} needs exactly one `description:`, found {descriptions:?}");
        let help = descriptions.first().unwrap().trim_end_matches('.');
        let (summary, note) = help.split_once(". ").unwrap_or((help, ""));
        [format!("`{name}`"), kind.to_owned(), Vec::from_iter(labels).join(", "), summary.to_owned(), note.to_owned()]
    });
    table(["Metric", "Type", "Labels", "Description", "Notes"], rows)
}

#[test]
fn the_page_is_current() {
    let manifest: toml::Table = fs::read_to_string("Cargo.toml").unwrap().parse().unwrap();
    let members = manifest["workspace"]["members"].as_array().unwrap().iter().filter_map(toml::Value::as_str);
    let mut metrics = Metrics::new();
    for member in members.chain(["."]) {
        scan_directory(&Path::new(member).join("src"), &mut metrics);
    }
    check("metrics.md", &format!("{INTRODUCTION}{}", render(metrics)));
}

#[test]
fn call_sites_of_one_metric_become_one_row() {
    let source = r#"
        gauge!(description: "Depth (items). Act at 9.", "hubbub_depth", "queue" => name("a"), "lane" => "b").set(1.0);
        match text { "unrelated" => gauge!("hubbub_depth", "queue" => "c") }
    "#;
    let mut metrics = Metrics::new();
    scan(source, &mut metrics);
    assert!(render(metrics).ends_with("---|\n| `hubbub_depth` | gauge | `lane`, `queue` | Depth (items) | Act at 9 |\n\n"));
}

#[test]
#[should_panic(expected = "hubbub_posts_total needs exactly one `description:`")]
fn a_metric_without_help_is_rejected() {
    let mut metrics = Metrics::new();
    scan(r#"counter!("hubbub_posts_total")"#, &mut metrics);
    render(metrics);
}
