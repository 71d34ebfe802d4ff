//! Pure. The settings of a report's scenario, in a form that can be compared across releases.

use toml::{Table, Value};

use crate::report::RunReport;

/// Reports up to release 0.6.0 store the first name of each pair.
const KEYS: [(&str, &str); 4] = [("about", "description"), ("people", "population"), ("lasts", "duration"), ("away", "duration")];
const VALUES: [(&str, &str); 10] = [
    ("cut", "disconnect"),
    ("roll", "rolling_restart"),
    ("split", "partition"),
    ("deaf", "drop_inbound"),
    ("mute", "drop_outbound"),
    ("alone", "isolate"),
    ("between", "partition_pair"),
    ("ring", "partition_ring"),
    ("store_cut", "store_partition"),
    ("turn", "round_robin"),
];

/// Omits the description, which does not affect a run. Text that is not TOML is compared as it is.
pub fn of(run: &RunReport) -> Value {
    let Ok(table) = run.scenario.toml.parse::<Table>() else { return run.scenario.toml.as_str().into() };
    let mut table = with_current_names(table);
    table.remove("description");
    table.into()
}

fn with_current_names(table: Table) -> Table {
    table.into_iter().map(|(key, value)| (current(&KEYS, key), convert(value))).collect()
}

fn convert(value: Value) -> Value {
    match value {
        Value::Table(table) => Value::Table(with_current_names(table)),
        Value::Array(items) => Value::Array(items.into_iter().map(convert).collect()),
        Value::String(text) => Value::String(current(&VALUES, text)),
        other => other,
    }
}

fn current(names: &[(&str, &str)], name: String) -> String {
    names.iter().find(|(earlier, _)| *earlier == name).map_or(name, |(_, current)| (*current).to_owned())
}
