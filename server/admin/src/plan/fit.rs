//! Pure. Fits the cost of each kind of work, and its uncertainty, to intervals of mixed work.
//!
//! The method is non-negative least squares (Lawson and Hanson, 1974), solved by coordinate descent. The uncertainty comes from leaving out
//! each tenth of the intervals in turn (the jackknife, Tukey 1958), plus each tenth's own residual.
//!
//! If two kinds of work always occurred together, their costs cannot be separated. Several models are therefore fitted, each without some
//! kinds, and every model that agrees with the measurements counts. Where the models diverge, the range is wide.

use serde::{Deserialize, Serialize};

const FOLDS: usize = 10;
/// A few unknowns typically need a few hundred iterations.
const ITERATIONS_MAX: usize = 20_000;
const CONVERGENCE_THRESHOLD: f64 = 1e-12;
/// A model is accepted if its noise is at most the lowest noise times the first value, plus the second.
const NOISE_TOLERANCE: (f64, f64) = (1.5, 0.01);

/// A 95 % interval, provided that the load resembles the measured one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Range {
    pub low: f64,
    pub likely: f64,
    pub high: f64,
}

impl Range {
    pub fn map(self, change: impl Fn(f64) -> f64) -> Self {
        Self { low: change(self.low), likely: change(self.likely), high: change(self.high) }
    }
    /// Returns the distance to the farther end, as a fraction of the likely value.
    #[cfg(test)]
    pub(crate) fn relative_margin(self) -> f64 {
        (self.high - self.likely).max(self.likely - self.low) / self.likely.max(f64::MIN_POSITIVE)
    }
}

/// One interval: the amount of each kind of work, and the total cost.
#[derive(Clone, Copy, Debug)]
pub struct Point<const N: usize> {
    pub work: [f64; N],
    pub cost: f64,
}

/// All models that agree with the measurements.
#[derive(Clone, Debug)]
pub(crate) struct Costs<const N: usize>(Vec<Model<N>>);

#[derive(Clone, Debug)]
struct Model<const N: usize> {
    coefficients: [f64; N],
    /// The coefficients fitted without each fold.
    jackknife: Vec<[f64; N]>,
    /// The relative error of a fold's predicted cost.
    noise: f64,
}

impl<const N: usize> Costs<N> {
    /// `points` must be in chronological order, because neighbours are correlated and are left out together. `kinds` selects the kinds of
    /// work in each model.
    pub fn fit(points: &[Point<N>], kinds: &[[bool; N]]) -> Self {
        let mut models: Vec<_> = kinds.iter().map(|enabled| Model::fit(points, *enabled)).collect();
        let least = models.iter().map(|model| model.noise).fold(f64::INFINITY, f64::min);
        models.retain(|model| model.noise <= least * NOISE_TOLERANCE.0 + NOISE_TOLERANCE.1);
        Self(models)
    }

    pub fn predict(&self, work: [f64; N]) -> Range {
        let mut least = f64::INFINITY;
        let mut most = 0.0f64;
        let mut range = Range { low: f64::INFINITY, ..Range::default() };
        for (likely, margin) in self.0.iter().map(|model| model.predict(work)) {
            (least, most) = (least.min(likely), most.max(likely));
            (range.low, range.high) = (range.low.min((likely - margin).max(0.0)), range.high.max(likely + margin));
        }
        Range { likely: (least + most) / 2.0, ..range }
    }
}

impl<const N: usize> Model<N> {
    fn fit(points: &[Point<N>], enabled: [bool; N]) -> Self {
        let fold_of = |index: usize| index * FOLDS / points.len();
        let mean = points.iter().map(|point| point.cost).sum::<f64>() / points.len().max(1) as f64;
        let coefficients = solve(points.iter(), enabled, mean);
        let mut jackknife = Vec::new();
        let mut squared_error = 0.0;
        let mut squared_total = 0.0;
        for left_out in 0..FOLDS.min(points.len()) {
            let others = points.iter().enumerate().filter(|(index, _)| fold_of(*index) != left_out);
            jackknife.push(solve(others.map(|(_, point)| point), enabled, mean));
            let held_out = points.iter().enumerate().filter(|(index, _)| fold_of(*index) == left_out);
            let (actual, predicted) = held_out
                .fold((0.0, 0.0), |(actual, predicted), (_, point)| (actual + point.cost, predicted + dot(&coefficients, &point.work)));
            squared_error += (actual - predicted).powi(2);
            squared_total += actual.powi(2);
        }
        Self { coefficients, jackknife, noise: (squared_error / squared_total.max(f64::MIN_POSITIVE)).sqrt() }
    }

    /// Returns the likely cost and its margin of error.
    fn predict(&self, work: [f64; N]) -> (f64, f64) {
        let likely = dot(&self.coefficients, &work);
        let folds = self.jackknife.len().max(1) as f64;
        let predictions: Vec<f64> = self.jackknife.iter().map(|costs| dot(costs, &work)).collect();
        let mean = predictions.iter().sum::<f64>() / folds;
        let variance = predictions.iter().map(|predicted| (predicted - mean).powi(2)).sum::<f64>() * (folds - 1.0) / folds;
        (likely, 2.0 * (variance + (self.noise * likely).powi(2)).sqrt())
    }
}

fn dot<const N: usize>(one: &[f64; N], other: &[f64; N]) -> f64 {
    one.iter().zip(other).map(|(one, other)| one * other).sum()
}

/// Weights each point by its cost plus `mean`, because expensive intervals have larger absolute errors than cheap ones.
fn solve<'a, const N: usize>(points: impl Iterator<Item = &'a Point<N>>, enabled: [bool; N], mean: f64) -> [f64; N] {
    let mut squares = [[0.0; N]; N];
    let mut targets = [0.0; N];
    for Point { work, cost } in points {
        let weight = (cost + mean).max(f64::MIN_POSITIVE);
        let work = work.map(|work| work / weight);
        let cost = cost / weight;
        for (one, row) in squares.iter_mut().enumerate() {
            row.iter_mut().zip(work).for_each(|(sum, other)| *sum += work[one] * other);
            targets[one] += work[one] * cost;
        }
    }
    let mut costs = [0.0; N];
    for _ in 0..ITERATIONS_MAX {
        let mut moved = 0.0f64;
        for one in (0..N).filter(|one| enabled[*one] && squares[*one][*one] > 0.0) {
            let diagonal = squares[one][one];
            let next = (costs[one] + (targets[one] - dot(&squares[one], &costs)) / diagonal).max(0.0);
            // Measures the step in the unit of the fitted value, independent of the unit of work.
            moved = moved.max((next - costs[one]).abs() * diagonal.sqrt());
            costs[one] = next;
        }
        if moved < CONVERGENCE_THRESHOLD {
            break;
        }
    }
    costs
}

#[cfg(test)]
mod tests {
    use super::*;

    const ALL: [[bool; 3]; 1] = [[true; 3]];
    const UNIT_COSTS: [f64; 3] = [0.05, 0.0004, 0.002];
    /// An amount of work, and its true cost.
    const QUERY: ([f64; 3], f64) = ([1.0, 3_000.0, 50.0], 1.35);

    /// Ten minutes of varying load. The cost is alternately too high and too low by the fraction `noise`.
    fn points(noise: f64) -> Vec<Point<3>> {
        let point = |second: u32| {
            let load = f64::from(second % 60 + 1);
            let work = [1.0, load * 100.0, load.sqrt() * 10.0 + f64::from(second % 7)];
            Point { work, cost: dot(&UNIT_COSTS, &work) * if (second / 60).is_multiple_of(2) { 1.0 + noise } else { 1.0 - noise } }
        };
        (0..600).map(point).collect()
    }

    #[test]
    fn separates_the_costs_of_mixed_work() {
        let range = Costs::fit(&points(0.0), &ALL).predict(QUERY.0);
        assert!((range.likely - QUERY.1).abs() < 0.01 && range.relative_margin() < 0.01, "{range:?}");
    }

    #[test]
    fn noise_widens_the_range_which_contains_the_true_cost() {
        let ranges = [0.02, 0.1].map(|noise| Costs::fit(&points(noise), &ALL).predict(QUERY.0));
        assert!(ranges[0].relative_margin() * 2.0 < ranges[1].relative_margin() && ranges[1].relative_margin() < 0.5, "{ranges:?}");
        assert!(ranges.iter().all(|range| range.low < QUERY.1 && QUERY.1 < range.high), "{ranges:?}");
    }

    #[test]
    fn correlated_work_is_certain_only_in_the_measured_ratio() {
        let either = [[true, true], [true, false], [false, true]];
        let together: Vec<_> =
            (1..100).map(|load| Point { work: [f64::from(load), f64::from(load) * 10.0], cost: f64::from(load) }).collect();
        let costs = Costs::fit(&together, &either);
        let (same_mix, other_mix) = (costs.predict([50.0, 500.0]), costs.predict([50.0, 100.0]));
        assert!((same_mix.likely - 50.0).abs() < 0.1 && same_mix.relative_margin() < 0.01, "{same_mix:?}");
        assert!(other_mix.low < 11.0 && other_mix.high > 49.0, "{other_mix:?}");
    }

    #[test]
    fn costs_are_never_negative() {
        let falling: Vec<_> = (1..100).map(|index| Point { work: [1.0, f64::from(index)], cost: 100.0 - f64::from(index) / 2.0 }).collect();
        assert!(Costs::fit(&falling, &[[true; 2]]).predict([1.0, 1_000.0]).likely > 50.0);
    }
}
