//! Pure. Makes legends and alert summaries call a node by its ID, as commands and logs do. The sources say `instance`, and the recording
//! rule `hubbub:node:name` maps that to a name.

/// The `name` of every target. The second term keeps panels filled where the rules are not loaded. It leaves out a target that has a name
/// by the end of the range, which would otherwise appear twice. `topk` keeps a join from failing when a target has two names, as it does for
/// five minutes if its name changes while Prometheus restarts.
pub const TARGETS: &str = concat!(
    "topk by (instance) (1, hubbub:node:name) or on (instance) ",
    r#"label_replace(group by (instance) (up{job=~"hubbub.*"} unless on (instance) hubbub:node:name @ end()), "name", "$1", "instance", "(.*)")"#
);

const LEGEND_INSTANCE: &str = "{{instance}}";
const SUMMARY_INSTANCE: &str = "{{ $labels.instance }}";
/// Expands to "node 7 (10.0.1.1:9090)", or to the instance alone. A join in the alert's expression could instead keep it from firing.
const SUMMARY_NAME: &str = concat!(
    r#"{{ with printf "hubbub:node:name{installation=%q, instance=%q, name!=%[2]q}" $labels.installation $labels.instance | query }}"#,
    r#"{{ first . | label "name" }} ({{ $labels.instance }}){{ else }}{{ $labels.instance }}{{ end }}"#
);

pub fn name_line(legend: &mut String, query: &mut String) {
    if legend.contains(LEGEND_INSTANCE) {
        *legend = legend.replace(LEGEND_INSTANCE, "{{name}}");
        *query = format!("({query}) * on (instance) group_left (name) ({TARGETS})");
    }
}

pub fn named_summary(summary: &str) -> String {
    summary.replace(SUMMARY_INSTANCE, SUMMARY_NAME)
}
