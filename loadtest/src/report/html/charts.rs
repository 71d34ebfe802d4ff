//! Pure. The charts of the HTML report.

use super::axis::{Axis, Scale, format_compact};
use super::chart::{Chart, SERIES_COLOURS, Series, downsample};
use super::markup::Markup;
use crate::measure::Samples;
use crate::report::diagnosis::{NodeSample, STORE_MS_MAX, USED_PERCENT_MAX};
use crate::report::{Moment, RunReport, SecondLatency, judge};

/// The actions in the percentile chart, most important first. It shows as many as there are colours.
const SPECTRUM: [&str; 6] = ["deliver", "viewer_deliver", "post", "replay", "resume", "page"];

pub fn latencies(report: &RunReport, out: &mut Markup) {
    out.open("div", "charts");
    spectrum(report, out);
    for (action, title) in [("deliver", "Delivery"), ("post", "Post acknowledgement")] {
        over_time(report, action, title, out);
    }
    for (action, title) in [("viewer_deliver", "Delivery to viewers"), ("replay", "Replay of missed messages")] {
        if report.timeline.iter().any(|moment| moment.actions.contains_key(action)) {
            over_time(report, action, title, out);
        }
    }
    out.close("div");
}

/// Draws latency by percentile, with both axes logarithmic.
fn spectrum(report: &RunReport, out: &mut Markup) {
    let lines = SPECTRUM.iter().filter_map(|name| {
        let latency = report.action(name)?.from_intended.as_ref()?;
        let last = 1.0 - 1.0 / latency.count.max(2) as f64;
        let point = |(quantile, us): &(f64, u64)| (1.0 / (1.0 - quantile.min(last)), (*us as f64 / 1000.0).max(0.001));
        Some(Series { name: (*name).to_owned(), points: latency.spectrum.iter().map(point).collect() })
    });
    let series: Vec<_> = lines.take(SERIES_COLOURS).collect();
    if series.is_empty() {
        return;
    }
    let values = |axis: fn(&(f64, f64)) -> f64| series.iter().flat_map(move |line| line.points.iter().map(axis)).collect::<Vec<_>>();
    let x = values(|point| point.0);
    let y = values(|point| point.1);
    let chart = Chart {
        title: "Latency by percentile",
        unit: "ms from intended time",
        x: Axis::logarithmic(x.into_iter()),
        y: Axis::logarithmic(y.into_iter()),
        x_label: percentile,
        x_title: "percentile",
        series,
        bands: Vec::new(),
        faults: &[],
        threshold: None,
    };
    chart.write(out);
}

/// Returns the label of the percentile that one in `one_in` samples exceeds.
fn percentile(one_in: f64) -> String {
    if one_in < 5.0 { "0".to_owned() } else { format!("{}", ((1.0 - 1.0 / one_in) * 1e8).round() / 1e6) }
}

/// A delivery without a marker, such as a reaction, is counted but has no latency.
fn has_latency(stats: &&SecondLatency) -> bool {
    stats.max_us > 0
}

fn over_time(report: &RunReport, action: &str, title: &str, out: &mut Markup) {
    if report.action(action).is_none() {
        return;
    }
    let points_of = |value: fn(&SecondLatency) -> u64, fold: fn(&Samples) -> f64| {
        let at = |moment: &Moment| {
            moment.actions.get(action).filter(has_latency).map_or(f64::NAN, |stats| (value(stats) as f64 / 1000.0).max(0.001))
        };
        downsample(report.timeline.iter().map(|moment| (moment.at_s, at(moment))).collect(), fold)
    };
    let series = vec![
        Series { name: "p50".to_owned(), points: points_of(|stats| stats.p50_us, Samples::mean) },
        Series { name: "p99".to_owned(), points: points_of(|stats| stats.p99_us, Samples::max) },
        Series { name: "max".to_owned(), points: points_of(|stats| stats.max_us, Samples::max) },
    ];
    time_chart(report, title, "ms, each second", Scale::Logarithmic, series, None, out);
}

pub fn throughput(report: &RunReport, out: &mut Markup) {
    out.element("h2", "", "Throughput").open("div", "charts");
    for (action, title) in [("deliver", "Deliveries"), ("viewer_deliver", "Deliveries to viewers"), ("post", "Posts acknowledged")] {
        if report.action(action).is_some() {
            let count = |moment: &Moment| moment.actions.get(action).map_or(0.0, |stats| stats.count as f64);
            plot(report, title, "per second", action, count, None, out);
        }
    }
    plot(report, "Connections", "at the end of each second", "connections", |moment| moment.connections as f64, None, out);
    plot(report, "Requests in flight", "at the end of each second", "in flight", |moment| moment.unanswered as f64, None, out);
    out.close("div");
}

pub fn nodes(report: &RunReport, out: &mut Markup) {
    // `diagnosis` draws the nodes that were monitored through their admin ports.
    if !report.has_local_nodes() || report.timeline.iter().all(|moment| moment.nodes.is_empty()) {
        return;
    }
    out.open("div", "charts");
    for (title, unit, value) in [
        ("CPU", "% of one core", (|moment, node| moment.nodes.get(node).map(|it| it.cpu_percent)) as fn(&Moment, usize) -> Option<f64>),
        ("Private memory", "MiB", |moment, node| moment.nodes.get(node).map(|it| it.memory_bytes as f64 / 1_048_576.0)),
    ] {
        let lines = report.server.nodes.iter().enumerate().map(|(index, node)| {
            let points = samples_during_phases(report).map(|moment| (moment.at_s, value(moment, index).unwrap_or(f64::NAN)));
            Series { name: node.name.clone(), points: downsample(points.collect(), Samples::mean) }
        });
        time_chart(report, title, unit, Scale::Linear, lines.collect(), None, out);
    }
    out.close("div");
}

/// Draws the clients' latency and the nodes' metrics on the same time axis.
pub(crate) fn diagnosis(report: &RunReport, out: &mut Markup) {
    if report.diagnosis.nodes.is_empty() {
        return;
    }
    out.open("div", "charts");
    let latency = |moment: &Moment| moment.actions.get("deliver").map_or(0.0, |it| it.p99_us as f64 / 1000.0);
    plot(report, "Client latency, delivery p99", "ms", "p99", latency, None, out);
    let mut chart = |title, unit, threshold: Option<f64>, value: fn(&NodeSample) -> Option<f64>| {
        let lines = report.diagnosis.nodes.iter().map(|node| {
            let points = node.samples.iter().filter_map(|sample| Some((sample.at_s.round(), value(sample)?)));
            Series { name: node.name(), points: downsample(points.collect(), Samples::max) }
        });
        time_chart(report, title, unit, Scale::Linear, lines.collect(), threshold, out);
    };
    chart("Store latency", "ms per append", Some(STORE_MS_MAX), |it| Some(it.store_ms));
    chart("Node CPU", "% of one core", None, |it| it.cpu_percent);
    chart("Scheduling lag", "ms", None, |it| Some(it.lag_ms));
    chart("Resident memory", "MiB", None, |it| Some((it.memory_bytes >> 20) as f64));
    chart("Fullest queue", "% of its limit", Some(USED_PERCENT_MAX), |it| Some(it.queue_percent));
    out.close("div");
}

pub fn generator(report: &RunReport, out: &mut Markup) {
    out.open("div", "charts");
    let lag = |moment: &Moment| moment.lag_p99_us as f64 / 1000.0;
    plot(report, "Harness lag, p99", "ms late", "lag", lag, Some(judge::LAG_US_MAX as f64 / 1000.0), out);
    let busy = |moment: &Moment| moment.generator_cpu_percent;
    plot(report, "Harness CPU, busiest worker", "% of one core", "worker", busy, Some(judge::CPU_PERCENT_MAX), out);
    out.close("div");
}

/// Omits the samples after the last phase: there is no load then, and a line that drops to 0 would suggest a node failure.
fn samples_during_phases(report: &RunReport) -> impl Iterator<Item = &Moment> {
    report.timeline.iter().take_while(|moment| moment.at_s <= report.duration_s())
}

/// Draws a time chart with one series.
fn plot(report: &RunReport, title: &str, unit: &str, name: &str, value: impl Fn(&Moment) -> f64, threshold: Option<f64>, out: &mut Markup) {
    let points = downsample(samples_during_phases(report).map(|moment| (moment.at_s, value(moment))).collect(), Samples::mean);
    time_chart(report, title, unit, Scale::Linear, vec![Series { name: name.to_owned(), points }], threshold, out);
}

fn time_chart(report: &RunReport, title: &str, unit: &str, scale: Scale, series: Vec<Series>, threshold: Option<f64>, out: &mut Markup) {
    if report.timeline.is_empty() {
        return;
    }
    // The axis extends past the last phase to show the latencies of late completions.
    let late_s = report.timeline.iter().rfind(|it| it.actions.values().any(|stats| has_latency(&stats))).map_or(1.0, |it| it.at_s);
    let x = Axis::linear(0.0, late_s.max(report.duration_s()));
    let values = series.iter().flat_map(|line| &line.points).map(|point| point.1).chain(threshold);
    let y = if scale == Scale::Linear { Axis::from_zero(values) } else { Axis::logarithmic(values) };
    let bands = report.phases.iter().filter(|phase| !phase.measured).map(|phase| (phase.from_s, phase.to_s)).collect();
    let faults = &report.faults;
    Chart { title, unit, x, y, x_label: format_compact, x_title: "elapsed seconds", series, bands, faults, threshold }.write(out);
}
