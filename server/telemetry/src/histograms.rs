//! Histograms that count straight into their buckets.
//!
//! The exporter's own histograms read the clock and store every sample until the next scrape, so a weighted sample costs as much as that
//! many single ones. Here any sample costs two atomic updates.

use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use metrics::{Counter, Gauge, GaugeFn, Histogram, HistogramFn, Key, KeyName, Metadata, Recorder, SharedString, Unit};
use metrics_exporter_prometheus::PrometheusRecorder;
use metrics_exporter_prometheus::formatting::{sanitize_description, sanitize_label_value};
use parking_lot::Mutex;

const SECONDS: &[f64] =
    &[0.000_05, 0.000_1, 0.000_25, 0.000_5, 0.001, 0.002_5, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0];
const SIZES: &[f64] = &[1.0, 2.0, 4.0, 8.0, 16.0, 32.0, 64.0, 128.0, 256.0, 1024.0, 4096.0, 16384.0, 65536.0, 1_048_576.0];

/// A process's histograms. They display in Prometheus's text format.
pub(crate) struct Histograms {
    descriptions: Mutex<BTreeMap<KeyName, SharedString>>,
    /// Ordered by name first.
    series: Mutex<BTreeMap<Key, Arc<Buckets>>>,
}

struct Buckets {
    bounds: &'static [f64],
    /// One for each bound and one for larger values. Not cumulative.
    counts: Box<[AtomicU64]>,
    /// The bits of an `f64`.
    sum: AtomicU64,
}

impl Buckets {
    fn new(name: &str) -> Self {
        let bounds = if name.ends_with("_seconds") { SECONDS } else { SIZES };
        Self { bounds, counts: (0..=bounds.len()).map(|_| AtomicU64::new(0)).collect(), sum: AtomicU64::new(0) }
    }

    fn write(&self, page: &mut Formatter<'_>, key: &Key) -> fmt::Result {
        let name = key.name();
        let labels: String = key.labels().map(|label| format!("{}=\"{}\",", label.key(), sanitize_label_value(label.value()))).collect();
        let mut total = 0;
        for (index, count) in self.counts.iter().enumerate() {
            total += count.load(Ordering::Relaxed);
            let bound = self.bounds.get(index).map_or_else(|| "+Inf".to_owned(), f64::to_string);
            writeln!(page, "{name}_bucket{{{labels}le=\"{bound}\"}} {total}")?;
        }
        let selector = labels.strip_suffix(',').map_or_else(String::new, |labels| format!("{{{labels}}}"));
        writeln!(page, "{name}_sum{selector} {}", f64::from_bits(self.sum.load(Ordering::Relaxed)))?;
        writeln!(page, "{name}_count{selector} {total}")
    }
}

impl HistogramFn for Buckets {
    fn record(&self, value: f64) {
        self.record_many(value, 1);
    }

    fn record_many(&self, value: f64, count: usize) {
        let index = self.bounds.partition_point(|bound| *bound < value);
        self.counts[index].fetch_add(count as u64, Ordering::Relaxed);
        GaugeFn::increment(&self.sum, value * count as f64);
    }
}

impl Histograms {
    pub const fn new() -> Self {
        Self { descriptions: Mutex::new(BTreeMap::new()), series: Mutex::new(BTreeMap::new()) }
    }

    fn register(&self, key: &Key) -> Histogram {
        let mut series = self.series.lock();
        let buckets = series.entry(key.clone()).or_insert_with(|| Arc::new(Buckets::new(key.name())));
        Histogram::from_arc(buckets.clone())
    }
}

impl Display for Histograms {
    fn fmt(&self, page: &mut Formatter<'_>) -> fmt::Result {
        // Copied, so that a scrape does not hold up a thread that registers a histogram.
        let series = self.series.lock().clone();
        let descriptions = self.descriptions.lock().clone();
        let mut previous = "";
        for (key, buckets) in &series {
            let name = key.name();
            if std::mem::replace(&mut previous, name) != name {
                if let Some(description) = descriptions.get(name) {
                    writeln!(page, "# HELP {name} {}", sanitize_description(description))?;
                }
                writeln!(page, "# TYPE {name} histogram")?;
            }
            buckets.write(page, key)?;
        }
        Ok(())
    }
}

/// Keeps histograms in `histograms`, and counters and gauges in `exporter`.
pub(crate) struct SplitRecorder {
    pub histograms: &'static Histograms,
    pub exporter: PrometheusRecorder,
}

impl Recorder for SplitRecorder {
    fn describe_counter(&self, name: KeyName, unit: Option<Unit>, description: SharedString) {
        self.exporter.describe_counter(name, unit, description);
    }
    fn describe_gauge(&self, name: KeyName, unit: Option<Unit>, description: SharedString) {
        self.exporter.describe_gauge(name, unit, description);
    }
    fn describe_histogram(&self, name: KeyName, _: Option<Unit>, description: SharedString) {
        self.histograms.descriptions.lock().entry(name).or_insert(description);
    }
    fn register_counter(&self, key: &Key, metadata: &Metadata<'_>) -> Counter {
        self.exporter.register_counter(key, metadata)
    }
    fn register_gauge(&self, key: &Key, metadata: &Metadata<'_>) -> Gauge {
        self.exporter.register_gauge(key, metadata)
    }
    fn register_histogram(&self, key: &Key, _: &Metadata<'_>) -> Histogram {
        self.histograms.register(key)
    }
}

#[cfg(test)]
mod tests {
    use metrics::Label;

    use super::*;

    #[test]
    fn a_weighted_sample_counts_without_a_loop_and_a_bound_is_inclusive() {
        let histograms = Histograms::new();
        let histogram = histograms.register(&Key::from_name("wait_seconds"));
        histogram.record_many(0.5, 1 << 50);
        histogram.record(11.0);
        let page = histograms.to_string();
        for line in [
            "wait_seconds_bucket{le=\"0.25\"} 0",
            "wait_seconds_bucket{le=\"0.5\"} 1125899906842624",
            "wait_seconds_bucket{le=\"10\"} 1125899906842624",
            "wait_seconds_bucket{le=\"+Inf\"} 1125899906842625",
            "wait_seconds_sum 562949953421323",
            "wait_seconds_count 1125899906842625",
        ] {
            assert!(page.lines().any(|found| found == line), "{line} is not in {page}");
        }
    }

    #[test]
    fn the_series_of_a_name_share_one_header() {
        let histograms = Histograms::new();
        histograms.descriptions.lock().insert("size".into(), "Sizes.".into());
        for (name, route) in [("size", "b"), ("other", "c"), ("size", "\"a\""), ("size", "b")] {
            histograms.register(&Key::from_parts(name, vec![Label::new("route", route)])).record(3.0);
        }
        let page = histograms.to_string();
        let lines: Vec<&str> = page.lines().filter(|line| line.starts_with('#') || line.starts_with("size_count")).collect();
        let counts = [r#"size_count{route="\"a\""} 1"#, r#"size_count{route="b"} 2"#];
        assert_eq!(lines, ["# TYPE other histogram", "# HELP size Sizes.", "# TYPE size histogram", counts[0], counts[1]]);
        assert!(page.contains("size_bucket{route=\"b\",le=\"4\"} 2\n"));
    }
}
