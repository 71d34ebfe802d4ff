//! Pure. A chart as inline SVG, without scripts. It stretches with the page; its labels are HTML text and keep their size on a phone.

use std::fmt::Write;

use super::axis::Axis;
use super::markup::Markup;
use crate::measure::Samples;
use crate::report::Fault;

pub(crate) struct Chart<'a> {
    pub title: &'a str,
    /// The unit of the y axis.
    pub unit: &'a str,
    pub x: Axis,
    pub y: Axis,
    pub x_label: fn(f64) -> String,
    pub x_title: &'a str,
    pub series: Vec<Series>,
    /// Intervals to shade: the phases that are not measured.
    pub bands: Vec<(f64, f64)>,
    /// A fault without an end is instantaneous and is drawn as a line.
    pub faults: &'a [Fault],
    /// An upper limit, drawn as a horizontal line.
    pub threshold: Option<f64>,
}

pub struct Series {
    pub name: String,
    /// Sorted by x. A NaN value breaks the line.
    pub points: Vec<(f64, f64)>,
}

/// The maximum number of points per line; more would not be visible.
pub(crate) const POINTS_MAX: usize = 500;
/// With more labels than this, every other one is hidden on a phone.
const DENSE_LABELS: usize = 5;
/// The size of the SVG view box.
const WIDTH: f64 = 1000.0;
const HEIGHT: f64 = 200.0;

impl Chart<'_> {
    pub fn write(&self, out: &mut Markup) {
        out.open("figure", "")
            .open("figcaption", "")
            .open("span", "")
            .element("b", "", self.title)
            .text(format!(" {}", self.unit))
            .close("span");
        self.legend(out);
        out.close("figcaption").open("div", "plot").open("div", "y");
        for label in self.y.labels() {
            out.raw(&format!("<span style=\"bottom:{:.2}%\">", self.y.fraction(label) * 100.0))
                .text(super::axis::format_compact(label))
                .raw("</span>");
        }
        out.close("div");
        out.raw(&self.svg());
        let labels = self.x.labels();
        out.open("div", if labels.len() > DENSE_LABELS { "x dense" } else { "x" });
        for label in labels {
            let percent = self.x.fraction(label) * 100.0;
            out.raw(&format!("<span style=\"left:{percent:.2}%\">")).text((self.x_label)(label)).raw("</span>");
        }
        out.close("div").close("div").element("p", "x-title", self.x_title).close("figure");
    }

    fn legend(&self, out: &mut Markup) {
        out.open("span", "legend");
        for (index, series) in self.series.iter().enumerate() {
            out.raw(&format!("<span><i class=\"key k{}\"></i>", index % SERIES_COLOURS)).text(&series.name).raw("</span>");
        }
        if self.threshold.is_some() {
            out.raw("<span><i class=\"key kb\"></i>threshold</span>");
        }
        for (key, has_duration, label) in [("kf", false, "instantaneous"), ("ku", true, "until recovery")] {
            let mut names: Vec<_> = self.faults.iter().filter(|it| it.until_s.is_some() == has_duration).map(|it| &*it.name).collect();
            names.sort_unstable();
            names.dedup();
            if !names.is_empty() {
                out.raw(&format!("<span><i class=\"key {key}\"></i>")).text(format!("{}: {label}", names.join(", "))).raw("</span>");
            }
        }
        if !self.bands.is_empty() {
            out.raw("<span><i class=\"key kw\"></i>not measured</span>");
        }
        out.close("span");
    }

    fn svg(&self) -> String {
        let mut svg = format!("<svg viewBox=\"0 0 {WIDTH} {HEIGHT}\" preserveAspectRatio=\"none\" role=\"img\" aria-label=\"");
        let mut escaped_title = Markup::default();
        escaped_title.text(self.title);
        svg.push_str(&escaped_title.into_string());
        svg.push_str("\">");
        self.draw(&mut svg).ok();
        svg.push_str("</svg>");
        svg
    }

    fn draw(&self, svg: &mut String) -> std::fmt::Result {
        let x = |at: f64| self.x.fraction(at) * WIDTH;
        let y = |value: f64| HEIGHT - self.y.fraction(value) * HEIGHT;
        for (from, to) in &self.bands {
            let from = x(*from);
            let to = x(*to);
            write!(svg, "<rect class=\"band\" x=\"{from:.1}\" y=\"0\" width=\"{:.1}\" height=\"{HEIGHT}\"/>", to - from)?;
        }
        for label in self.y.labels() {
            write!(svg, "<path class=\"grid\" d=\"M0 {0:.1}H{WIDTH}\"/>", y(label))?;
        }
        for Fault { at_s, until_s, .. } in self.faults {
            let at = x(*at_s);
            if let Some(until) = until_s {
                let width = (x(*until) - at).max(0.0);
                write!(svg, "<rect class=\"away\" x=\"{at:.1}\" y=\"0\" width=\"{width:.1}\" height=\"{HEIGHT}\"/>")?;
            }
            write!(svg, "<path class=\"fault\" d=\"M{at:.1} 0V{HEIGHT}\"/>")?;
        }
        if let Some(threshold) = self.threshold {
            write!(svg, "<path class=\"bound\" d=\"M0 {:.1}H{WIDTH}\"/>", y(threshold))?;
        }
        for (index, series) in self.series.iter().enumerate().rev() {
            write!(svg, "<path class=\"line s{}\" d=\"", index % SERIES_COLOURS)?;
            let mut pen_down = false;
            for (at, value) in &series.points {
                if value.is_nan() {
                    pen_down = false;
                    continue;
                }
                write!(svg, "{}{:.1} {:.1}", if pen_down { 'L' } else { 'M' }, x(*at), y(*value))?;
                pen_down = true;
            }
            svg.push_str("\"/>");
        }
        Ok(())
    }
}

pub(crate) const SERIES_COLOURS: usize = 5;

/// Reduces `points` to at most `POINTS_MAX` by combining neighbours with `fold`.
pub(crate) fn downsample(points: Vec<(f64, f64)>, fold: fn(&Samples) -> f64) -> Vec<(f64, f64)> {
    let chunk_size = points.len().div_ceil(POINTS_MAX).max(1);
    if chunk_size == 1 {
        return points;
    }
    let downsampled = points.chunks(chunk_size).map(|chunk| {
        let values: Samples = chunk.iter().map(|(_, value)| *value).filter(|value| !value.is_nan()).collect();
        (chunk[0].0, if values.is_empty() { f64::NAN } else { fold(&values) })
    });
    downsampled.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn downsampling_keeps_the_peak() {
        let mut points: Vec<_> = (0..30_000).map(|n| (f64::from(n), 1.0)).collect();
        points[12_345].1 = 99.0;
        let downsampled = downsample(points, Samples::max);
        assert!(downsampled.len() <= POINTS_MAX && downsampled.iter().any(|(_, value)| *value == 99.0));
    }

    #[test]
    fn gaps_break_the_line_and_faults_are_drawn() {
        let fault = |name: &str, at_s, until_s| Fault { name: name.to_owned(), at_s, until_s, detail: String::new() };
        let chart = Chart {
            title: "t",
            unit: "ms",
            x: Axis::linear(0.0, 10.0),
            y: Axis::linear(0.0, 10.0),
            x_label: super::super::axis::format_compact,
            x_title: "s",
            series: vec![Series { name: "a".into(), points: vec![(0.0, 0.0), (5.0, f64::NAN), (10.0, 10.0)] }],
            bands: Vec::new(),
            faults: &[fault("cut", 5.0, None), fault("kill", 6.0, Some(8.0))],
            threshold: None,
        };
        let svg = chart.svg();
        assert!(svg.contains("d=\"M0.0 200.0M1000.0 0.0\""), "{svg}");
        assert!(svg.contains("<path class=\"fault\" d=\"M500.0 0V200\"/>"), "{svg}");
        let mut legend = Markup::default();
        chart.legend(&mut legend);
        let legend = legend.into_string();
        assert!(legend.contains("cut: instantaneous") && legend.contains("kill: until recovery"), "{legend}");
    }
}
