//! Pure. Minimal PromQL handling: finds the series in a query, limits them to one installation and expands Grafana's variables.

/// The prefixes of Hubbub's metrics and of the standard process metrics.
const PREFIXES: &[&str] = &["hubbub_", "hubbub:", "process_"];
/// The series that Prometheus itself adds.
const BUILT_IN: &[&str] = &["up", "ALERTS"];

/// A metric name in a query.
pub struct Selector<'a> {
    pub name: &'a str,
    /// The rest of the query.
    after: &'a str,
}

impl<'a> Selector<'a> {
    /// Returns each matcher's label with its operator, such as `job=~`, and its value.
    pub fn matchers(&self) -> Vec<(&'a str, &'a str)> {
        let mut parts = self.after.strip_prefix('{').unwrap_or_default().split('"');
        let pairs = std::iter::from_fn(|| Some((parts.next()?.trim_matches([',', ' ']), parts.next()?)));
        pairs.take_while(|(label, _)| !label.starts_with('}')).collect()
    }
}

pub fn selectors(query: &str) -> Vec<Selector<'_>> {
    let mut found = Vec::new();
    let mut start = 0;
    let mut is_quoted = false;
    for (end, character) in query.char_indices().chain([(query.len(), ' ')]) {
        if character.is_ascii_alphanumeric() || matches!(character, '_' | ':') {
            continue;
        }
        let name = &query[start..end];
        if !is_quoted && (BUILT_IN.contains(&name) || PREFIXES.iter().any(|prefix| name.starts_with(prefix))) {
            found.push(Selector { name, after: &query[end..] });
        }
        is_quoted ^= character == '"';
        start = end + character.len_utf8();
    }
    found
}

/// Adds a matcher to every selector. An empty value matches the series that lack the label.
pub fn with_matcher(query: &str, matcher: &str) -> String {
    let mut scoped = query.to_owned();
    for Selector { after, .. } in selectors(query).into_iter().rev() {
        let at = query.len() - after.len();
        match after.starts_with('{') {
            true => scoped.insert_str(at + 1, &format!("{matcher}, ")),
            false => scoped.insert_str(at, &format!("{{{matcher}}}")),
        }
    }
    scoped
}

/// Limits a query to the installation that a dashboard has selected.
pub fn scoped(query: &str) -> String {
    with_matcher(query, r#"installation="$installation""#)
}

/// Expands variables as Grafana does with "All" nodes selected. `rate` replaces `$__rate_interval`.
pub fn expand(query: &str, installation: &str, rate: &str) -> String {
    let any = ["$node", "$route", "$run"].iter().fold(query.to_owned(), |query, name| query.replace(name, ".*"));
    any.replace("$installation", installation).replace("$__rate_interval", rate).replace("$__range", "1h")
}

/// Returns the names of the metrics and recorded series in a query. A histogram's series count as the histogram.
pub fn names(query: &str) -> impl Iterator<Item = &str> {
    selectors(query).into_iter().map(|selector| family(selector.name)).filter(|name| !BUILT_IN.contains(name))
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
    fn every_selector_is_limited_to_the_installation() {
        let query = scoped(r#"rate(hubbub_a{instance=~"$node", b="up"}[$__rate_interval]) / group by (b) (up) or hubbub:c"#);
        let expected = concat!(
            r#"rate(hubbub_a{installation="x", instance=~".*", b="up"}[1m])"#,
            r#" / group by (b) (up{installation="x"}) or hubbub:c{installation="x"}"#
        );
        assert_eq!(expand(&query, "x", "1m"), expected);
    }

    #[test]
    fn matchers_end_with_their_selector() {
        let found = selectors(r#"up{route="/{room}", job=~"a|b"} / up + up{c!="d"}"#);
        let matchers: Vec<_> = found.iter().map(Selector::matchers).collect();
        assert_eq!(matchers, [vec![("route=", "/{room}"), ("job=~", "a|b")], vec![], vec![("c!=", "d")]]);
    }
}
