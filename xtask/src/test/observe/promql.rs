//! Pure. Minimal PromQL handling: finds Hubbub's metrics in a query and expands Grafana's variables.

/// The prefixes of Hubbub's metrics and of the standard process metrics.
const PREFIXES: &[&str] = &["hubbub_", "hubbub:", "process_"];

/// Expands variables as Grafana does with "All" selected. `rate` replaces `$__rate_interval`.
pub fn expand(query: &str, rate: &str) -> String {
    let any = ["$node", "$route"].iter().fold(query.to_owned(), |query, name| query.replace(name, ".*"));
    any.replace("$__rate_interval", rate).replace("$__range", "1h")
}

/// Returns the names of the metrics and recorded series in a query. A histogram's series count as the histogram.
pub fn names(query: &str) -> impl Iterator<Item = &str> {
    let words = query.split(|c: char| !c.is_ascii_alphanumeric() && c != '_' && c != ':');
    words.filter(|word| PREFIXES.iter().any(|prefix| word.starts_with(prefix))).map(family)
}

/// Strips the suffixes of the three series that make up a histogram.
pub fn family(series: &str) -> &str {
    ["_bucket", "_sum", "_count"].iter().find_map(|suffix| series.strip_suffix(suffix)).unwrap_or(series)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_returns_metrics_but_not_labels() {
        let query =
            r#"histogram_quantile(0.9, sum by (le, instance) (rate(hubbub_a_seconds_bucket{instance=~"$node"}[5m]))) / hubbub:b:rate5m"#;
        assert_eq!(names(query).collect::<Vec<_>>(), ["hubbub_a_seconds", "hubbub:b:rate5m"]);
    }

    #[test]
    fn variables_expand_to_match_any_value() {
        assert_eq!(expand(r#"rate(a{instance=~"$node"}[$__rate_interval])"#, "1m"), r#"rate(a{instance=~".*"}[1m])"#);
    }
}
