//! Pure. The measurements of a run, and those that exceed their limits.

use crate::load::Measurement;

#[derive(Debug, Default)]
pub struct Results {
    pub metrics: Vec<Measurement>,
    pub exceeded: Vec<String>,
}

impl Results {
    pub fn add(&mut self, name: impl Into<String>, value: f64, unit: &'static str, detail: String) {
        self.metrics.push(Measurement::new(name, value, unit, detail));
    }

    /// A value that is not a number exceeds any limit.
    pub(crate) fn add_with_limit(&mut self, name: &str, value: f64, unit: &'static str, detail: &str, max: f64) {
        if value.is_nan() || value > max {
            self.exceeded.push(format!("{name}: {value:.2} {unit}, over the limit of {max:.2}"));
        }
        self.add(name, value, unit, format!("limit {max:.2}; {detail}"));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_values_over_their_limit_or_without_a_measurement_fail() {
        let mut results = Results::default();
        for (name, value) in [("at", 2.0), ("over", 2.5), ("missing", f64::NAN)] {
            results.add_with_limit(name, value, "reads", "", 2.0);
        }
        assert_eq!(results.metrics.len(), 3);
        assert_eq!(results.exceeded, ["over: 2.50 reads, over the limit of 2.00", "missing: NaN reads, over the limit of 2.00"]);
    }
}
