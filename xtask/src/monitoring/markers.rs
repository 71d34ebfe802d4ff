//! Pure. The moments that a dashboard marks in every graph. Grafana calls them annotations.

use serde::Deserialize;

use super::names;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Marker {
    pub name: String,
    /// Like a legend, it may refer to labels.
    pub title: String,
    pub colour: String,
    /// PromQL whose values are the moments, in Unix seconds. A marker is then exact at any scrape interval and zoom.
    pub time: String,
}

impl Marker {
    /// Every dashboard has this marker, because a restart explains most sudden changes.
    pub fn restarts() -> Self {
        let mut title = "{{instance}} started".to_owned();
        let mut time = r#"process_start_time_seconds{job=~"hubbub|hubbub-store", instance=~"$node"}"#.to_owned();
        names::name_line(&mut title, &mut time);
        Self { name: "Restarts".to_owned(), title, colour: "orange".to_owned(), time }
    }
}
