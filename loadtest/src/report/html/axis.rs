//! Pure. A chart axis: maps values to positions and chooses the labels.

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Scale {
    Linear,
    /// Base 10. Values must be positive.
    Logarithmic,
}

/// Maps the range from `low` to `high` onto 0 to 1.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct Axis {
    scale: Scale,
    low: f64,
    high: f64,
}

impl Axis {
    pub fn linear(low: f64, high: f64) -> Self {
        Self { scale: Scale::Linear, low, high: if high > low { high } else { low + 1.0 } }
    }

    /// Returns a linear axis from 0 to a round number that covers all values.
    pub fn from_zero(values: impl Iterator<Item = f64>) -> Self {
        let max = values.fold(0.0, f64::max);
        let step = tick_step(max);
        Self::linear(0.0, (max / step).ceil() * step)
    }

    /// Returns an axis between the powers of ten that enclose all positive values.
    pub fn logarithmic(values: impl Iterator<Item = f64>) -> Self {
        let (min, max) = values.filter(|value| *value > 0.0).fold((f64::MAX, f64::MIN_POSITIVE), |(a, b), it| (a.min(it), b.max(it)));
        let (min, max) = if min > max { (1.0, 10.0) } else { (min, max) };
        let low = min.log10().floor();
        let high = max.log10().ceil();
        Self { scale: Scale::Logarithmic, low: 10f64.powf(low), high: 10f64.powf(if high > low { high } else { low + 1.0 }) }
    }

    /// Returns 0 at `low` and 1 at `high`. Values outside the range are clamped.
    pub fn fraction(&self, value: f64) -> f64 {
        let fraction = match self.scale {
            Scale::Linear => (value - self.low) / (self.high - self.low),
            Scale::Logarithmic => (value.max(self.low).log10() - self.low.log10()) / (self.high.log10() - self.low.log10()),
        };
        fraction.clamp(0.0, 1.0)
    }

    pub fn labels(&self) -> Vec<f64> {
        match self.scale {
            Scale::Linear => {
                let step = tick_step(self.high - self.low);
                let first = (self.low / step).ceil() as i64;
                (first..).map(|n| n as f64 * step).take_while(|value| *value <= self.high + step * 1e-9).collect()
            }
            Scale::Logarithmic => {
                let low = self.low.log10().round() as i32;
                let high = self.high.log10().round() as i32;
                (low..=high).map(|power| 10f64.powi(power)).collect()
            }
        }
    }
}

/// Returns a round step that divides `range` into three to seven intervals.
fn tick_step(range: f64) -> f64 {
    let rough = range.max(1e-9) / 5.0;
    let magnitude = 10f64.powf(rough.log10().floor());
    let round = [1.0, 2.0, 5.0, 10.0].into_iter().find(|step| rough <= step * magnitude * 1.000_001);
    round.unwrap_or(10.0) * magnitude
}

/// Formats a number without trailing zeros, and with a k, M or G suffix if it is large.
pub(crate) fn format_compact(value: f64) -> String {
    let (value, unit) = match value.abs() {
        v if v >= 1e9 => (value / 1e9, "G"),
        v if v >= 1e6 => (value / 1e6, "M"),
        v if v >= 10_000.0 => (value / 1e3, "k"),
        _ => (value, ""),
    };
    let text = format!("{value:.3}");
    let text = if text.contains('.') { text.trim_end_matches('0').trim_end_matches('.') } else { &text };
    format!("{text}{unit}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_are_round_and_cover_the_values() {
        let axis = Axis::from_zero([3.0, 47.0].into_iter());
        assert_eq!(axis.labels(), [0.0, 10.0, 20.0, 30.0, 40.0, 50.0]);
        assert_eq!(Axis::logarithmic([0.3, 250.0].into_iter()).labels(), [0.1, 1.0, 10.0, 100.0, 1000.0]);
        assert_eq!(Axis::linear(0.0, 60.0).labels(), [0.0, 20.0, 40.0, 60.0]);
    }

    #[test]
    fn axis_without_values_is_still_valid() {
        for axis in [Axis::from_zero(std::iter::empty()), Axis::logarithmic(std::iter::empty()), Axis::linear(3.0, 3.0)] {
            let labels = axis.labels();
            assert!(labels.len() > 1 && labels.iter().all(|label| label.is_finite()), "{axis:?}: {labels:?}");
            assert!((0.0..=1.0).contains(&axis.fraction(0.0)));
        }
    }

    #[test]
    fn numbers_are_formatted_compactly() {
        let formatted: Vec<_> = [0.1, 1000.0, 12_500.0, 2_000_000.0, 0.0].into_iter().map(format_compact).collect();
        assert_eq!(formatted, ["0.1", "1000", "12.5k", "2M", "0"]);
    }
}
