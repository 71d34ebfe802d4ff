//! Pure. The estimated limits of a `scale-out` report as a standalone SVG image, without scripts or external resources.

use std::collections::BTreeMap;

use anyhow::{Result, ensure};

use super::axis::{Axis, format_compact};
use super::markup::Markup;
use crate::report::{HeadlineMetric, slow_time};

/// The name of a cluster's figure starts with this, as in `estimated limit, 4 nodes`.
pub(crate) const ESTIMATED_LIMIT: &str = "estimated limit";

const TITLE: &str = "Active users by cluster size";
const WIDTH: f64 = 640.0;
const HEIGHT: f64 = 340.0;
/// The edges of the plot.
const LEFT: f64 = 76.0;
const RIGHT: f64 = 580.0;
const TOP: f64 = 68.0;
const BOTTOM: f64 = 290.0;

/// The image has its own background, because the theme of the page around it may differ from the reader's colour scheme.
const STYLE: &str = "
svg{--card:#fff;--ink:#1c1d1f;--soft:#5b6068;--rule:#dcdee2;--line:#2463c4}
@media (prefers-color-scheme:dark){svg{--card:#1a1d21;--ink:#e9eaec;--soft:#a4a9b1;--rule:#33383f;--line:#6ea8ff}}
rect{fill:var(--card);stroke:var(--rule)}path{fill:none}circle{fill:var(--line)}
text{font:13px system-ui,sans-serif;fill:var(--soft)}.middle{text-anchor:middle}.end{text-anchor:end}
.title{font-size:16px;font-weight:600;fill:var(--ink)}.value{font-weight:600;fill:var(--line)}
.grid{stroke:var(--rule)}.linear{stroke:var(--soft);stroke-width:1.5;stroke-dasharray:5 4}.line{stroke:var(--line);stroke-width:2}
";

/// Fails unless the figures have estimates for at least two sizes.
pub fn chart(metrics: &[HeadlineMetric]) -> Result<String> {
    let limits: BTreeMap<u32, f64> = metrics.iter().filter_map(estimated_limit).collect();
    ensure!(
        limits.len() >= 2,
        "a chart needs the estimated limits of at least two cluster sizes, and the report has {}; \
         use the --json file of a `scale-out` run in which two sizes held their users",
        limits.len()
    );
    let points: Vec<_> = limits.into_iter().map(|(nodes, users)| (f64::from(nodes), users)).collect();

    let mut out = Markup::default();
    out.raw(&format!(r#"<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}" viewBox="0 0 {WIDTH} {HEIGHT}">"#));
    out.element("title", "", TITLE).raw("<style>").raw(STYLE).raw("</style>\n");
    out.raw(&format!("<rect x=\"0.5\" y=\"0.5\" width=\"{}\" height=\"{}\" rx=\"8\"/>\n", WIDTH - 1.0, HEIGHT - 1.0));
    label(&mut out, "title", 16.0, 28.0, TITLE);
    label(&mut out, "note", 16.0, 48.0, &conditions(metrics));
    plot(&mut out, &points);
    label(&mut out, "middle", (LEFT + RIGHT) / 2.0, HEIGHT - 12.0, "Nodes");
    out.raw("<g transform=\"rotate(-90)\">");
    label(&mut out, "middle", -(TOP + BOTTOM) / 2.0, 26.0, "Estimated limit, in active users");
    out.raw("</g></svg>\n");
    Ok(out.into_string())
}

/// The nodes and users of an estimate. The ratio of two estimates has a similar name, but another unit.
fn estimated_limit(metric: &HeadlineMetric) -> Option<(u32, f64)> {
    let size = metric.name.strip_prefix(ESTIMATED_LIMIT)?.strip_prefix(", ")?;
    let nodes: u32 = size.split_once(' ')?.0.parse().ok()?;
    (metric.unit == "users" && nodes > 0 && metric.value > 0.0).then_some((nodes, metric.value))
}

fn conditions(metrics: &[HeadlineMetric]) -> String {
    let mut text = match slow_time::factor(metrics) {
        1 => "Measured in real time".to_owned(),
        factor => format!("Measured in slow time with a factor of {factor}"),
    };
    let saturated_s = slow_time::saturated_s(metrics);
    if saturated_s > 0.0 {
        text += &format!("; the real machine was saturated for {saturated_s} s");
    }
    text
}

/// `points` are nodes and users, sorted by nodes, and not empty. Linear growth keeps the users per node of the smallest cluster.
fn plot(out: &mut Markup, points: &[(f64, f64)]) {
    let (nodes_min, first_users) = points[0];
    let (nodes_max, _) = points[points.len() - 1];
    let linear_users = first_users * nodes_max / nodes_min;
    let x_axis = Axis::linear(0.0, nodes_max);
    let y_axis = Axis::linear(0.0, points.iter().map(|(_, users)| *users).fold(linear_users, f64::max));
    let x = |nodes: f64| LEFT + x_axis.fraction(nodes) * (RIGHT - LEFT);
    let y = |users: f64| BOTTOM - y_axis.fraction(users) * (BOTTOM - TOP);
    let line = |out: &mut Markup, class: &'static str, points: &[(f64, f64)]| {
        let positions: Vec<_> = points.iter().map(|(nodes, users)| format!("{:.1} {:.1}", x(*nodes), y(*users))).collect();
        out.raw(&format!("<path class=\"{class}\" d=\"M{}\"/>\n", positions.join("L")));
    };

    for users in y_axis.labels() {
        line(out, "grid", &[(0.0, users), (nodes_max, users)]);
        label(out, "end", LEFT - 8.0, y(users) + 4.0, &format_compact(users));
    }
    line(out, "linear", &[points[0], (nodes_max, linear_users)]);
    label(out, "end", RIGHT - 36.0, y(linear_users) + 4.0, "Linear growth");
    line(out, "line", points);
    for &(nodes, users) in points {
        out.raw(&format!("<circle cx=\"{:.1}\" cy=\"{:.1}\" r=\"4\"/>\n", x(nodes), y(users)));
        label(out, "value", x(nodes) + 6.0, (y(users) + 16.0).min(BOTTOM - 4.0), &format_compact(three_digits(users)));
        label(out, "middle", x(nodes), BOTTOM + 18.0, &nodes.to_string());
    }
}

fn label(out: &mut Markup, class: &'static str, x: f64, y: f64, text: &str) {
    out.raw(&format!("<text class=\"{class}\" x=\"{x:.1}\" y=\"{y:.1}\">")).text(text).raw("</text>\n");
}

/// Rounds a positive value to three significant digits.
fn three_digits(value: f64) -> f64 {
    let unit = 10f64.powf(value.log10().floor() - 2.0);
    (value / unit).round() * unit
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::report::slow_time::MachineLoad;

    fn estimates(limits: &[(u32, f64)]) -> Vec<HeadlineMetric> {
        limits.iter().map(|(nodes, users)| HeadlineMetric::gain(format!("{ESTIMATED_LIMIT}, {nodes} nodes"), *users, "users")).collect()
    }

    fn assert_contains(svg: &str, texts: &[&str]) {
        for text in texts {
            assert!(svg.contains(text), "no {text} in\n{svg}");
        }
    }

    #[test]
    fn linear_growth_starts_at_the_smallest_cluster_whatever_the_order() {
        let svg = chart(&estimates(&[(8, 39_980.0), (2, 19_990.0)])).unwrap();
        assert_contains(&svg, &[r#""linear" d="M202.0 234.5L580.0 68.0""#, r#""line" d="M202.0 234.5L580.0 179.0""#]);
        assert_contains(&svg, &[">2<", ">8<", ">Nodes<", ">Linear growth<", ">Measured in real time<"]);
    }

    #[test]
    fn growth_above_linear_fits_the_plot_and_estimates_have_three_digits() {
        let svg = chart(&estimates(&[(1, 12_345.0), (2, 49_380.0)])).unwrap();
        assert_contains(&svg, &[r#""linear" d="M328.0 234.5L580.0 179.0""#, r#""line" d="M328.0 234.5L580.0 68.0""#, ">12.3k<", ">49.4k<"]);
    }

    #[test]
    fn slow_time_and_saturation_are_stated() {
        let mut load = MachineLoad::default();
        load.add_second(99.0);
        let metrics = [estimates(&[(2, 100.0), (4, 150.0)]), slow_time::metrics(14, 2, load)].concat();
        assert_contains(&chart(&metrics).unwrap(), &["slow time with a factor of 14; the real machine was saturated for 1 s"]);
    }

    #[test]
    fn fewer_than_two_usable_estimates_are_refused() {
        for second in [(2, 200.0), (0, 200.0), (4, 0.0), (4, -1.0)] {
            let error = chart(&estimates(&[(2, 100.0), second])).unwrap_err().to_string();
            assert!(error.contains("two cluster sizes, and the report has 1;"), "{error}");
        }
    }
}
