//! Pure. What an operation costs, and how much that grows between two sizes.

use serde::Deserialize;

use crate::load::Measurement;
use crate::report::table::number;

#[derive(Clone, Copy, Debug, Default, Deserialize)]
#[serde(default)]
pub struct Cost {
    pub cpu_ms: f64,
    pub reads: f64,
    /// Record rows written.
    pub rows: f64,
    /// Bytes that the caller receives.
    pub bytes: f64,
}

/// The cost of each run of one operation, in order.
pub struct Runs(pub Vec<Cost>);

type Field = fn(&Cost) -> f64;

/// Each quantity has a base that is added at both sizes, so that a change from one read to three does not count as growth.
const QUANTITIES: [(&str, Field, f64); 4] = [
    ("CPU ms", |cost| cost.cpu_ms, 1.0),
    ("reads", |cost| cost.reads, 10.0),
    ("rows", |cost| cost.rows, 10.0),
    ("bytes", |cost| cost.bytes, 4000.0),
];

impl Runs {
    /// The node's periodic work only ever adds to a run.
    fn least(&self, field: Field) -> f64 {
        self.0.iter().map(field).fold(f64::INFINITY, f64::min)
    }
}

/// The value is the growth of the quantity that grows most. The detail adds the first run, which may have had to fill a cache.
pub fn growth(name: String, small: &Runs, large: &Runs) -> Measurement {
    let mut growth: f64 = 0.0;
    let mut parts = Vec::new();
    for (label, field, base) in QUANTITIES {
        let from = small.least(field);
        let to = large.least(field);
        growth = growth.max((to + base) / (from + base));
        parts.push(format!("{label} {} → {}", number(from), number(to)));
    }
    if let ([from, _, ..], [to, ..]) = (small.0.as_slice(), large.0.as_slice()) {
        parts.push(format!("first: CPU ms {} → {}, reads {} → {}", number(from.cpu_ms), number(to.cpu_ms), from.reads, to.reads));
    }
    Measurement::new(name, growth, "×", parts.join("; "))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn growth_is_that_of_the_worst_quantity_in_the_cheapest_run() {
        let cost = |cpu_ms, reads| Cost { cpu_ms, reads, ..Cost::default() };
        let small = Runs(vec![cost(9.0, 10.0), cost(1.0, 10.0)]);
        let large = Runs(vec![cost(900.0, 90.0), cost(3.0, 90.0)]);
        assert_eq!(growth(String::new(), &small, &large).value, 5.0);
    }
}
