//! Pure. Exact statistics of a few values, such as the results of rounds. They are all 0 if there are no values.

pub(crate) struct Samples(Vec<f64>);

impl FromIterator<f64> for Samples {
    fn from_iter<I: IntoIterator<Item = f64>>(values: I) -> Self {
        let mut values = Vec::from_iter(values);
        values.sort_by(f64::total_cmp);
        Self(values)
    }
}

impl Samples {
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn mean(&self) -> f64 {
        self.0.iter().sum::<f64>() / self.0.len().max(1) as f64
    }

    pub fn max(&self) -> f64 {
        self.at(1.0)
    }

    /// Returns the sample that `share` of the samples lie below: the minimum at 0, and the maximum at 1.
    pub fn at(&self, share: f64) -> f64 {
        self.0.get((self.0.len() as f64 * share) as usize).or(self.0.last()).copied().unwrap_or(0.0)
    }

    /// For an even number of values, returns the mean of the two middle ones.
    pub fn median(&self) -> f64 {
        match (self.0.len(), self.0.len() / 2) {
            (length, half) if length > 0 && length.is_multiple_of(2) => (self.0[half - 1] + self.0[half]) / 2.0,
            _ => self.at(0.5),
        }
    }
}
