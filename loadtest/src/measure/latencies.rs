//! Pure. A serialisable, mergeable histogram of microseconds. Values above an hour are clamped to an hour.

use std::sync::LazyLock;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hdrhistogram::Histogram;
use hdrhistogram::serialization::{Deserializer, Serializer, V2DeflateSerializer, V2Serializer};
use serde::{Deserialize, Serialize};

use crate::report::Latency;

const DIGITS: u8 = 3;
const HOUR_US: u64 = 3_600_000_000;

static EMPTY: LazyLock<Histogram<u64>> = LazyLock::new(|| Histogram::new(DIGITS).expect("three significant digits are supported"));

// The first sample allocates the histogram. It takes 16 KB, and most of the dozens that a worker reports every second stay empty.
#[derive(Clone, Debug, Default)]
pub struct Latencies(Option<Histogram<u64>>);

impl Latencies {
    fn histogram(&self) -> &Histogram<u64> {
        self.0.as_ref().unwrap_or(&EMPTY)
    }
    fn histogram_mut(&mut self) -> &mut Histogram<u64> {
        self.0.get_or_insert_with(|| EMPTY.clone())
    }

    pub fn record(&mut self, us: u64) {
        // The histogram resizes automatically, so recording cannot fail.
        self.histogram_mut().record(us.min(HOUR_US)).ok();
    }
    pub fn merge(&mut self, other: &Self) {
        if let Some(other) = &other.0 {
            self.histogram_mut().add(other).ok();
        }
    }
    pub fn clear(&mut self) {
        self.0 = None;
    }
    pub fn count(&self) -> u64 {
        self.histogram().len()
    }
    pub fn is_empty(&self) -> bool {
        self.histogram().is_empty()
    }
    /// Returns the microseconds at a quantile from 0 to 1.
    pub fn at(&self, quantile: f64) -> u64 {
        self.histogram().value_at_quantile(quantile)
    }
    pub(crate) fn ms(&self, quantile: f64) -> f64 {
        self.at(quantile) as f64 / 1000.0
    }
    pub fn max(&self) -> u64 {
        self.histogram().max()
    }

    pub fn summary(&self) -> Option<Latency> {
        if self.histogram().is_empty() {
            return None;
        }
        let rounded = |quantile: f64| (quantile * 1e9).round() / 1e9;
        let spectrum =
            self.histogram().iter_quantiles(5).map(|step| (rounded(step.quantile_iterated_to()), step.value_iterated_to())).collect();
        Some(Latency {
            count: self.histogram().len(),
            min_us: self.histogram().min(),
            mean_us: self.histogram().mean(),
            p50_us: self.at(0.5),
            p90_us: self.at(0.9),
            p99_us: self.at(0.99),
            p999_us: self.at(0.999),
            max_us: self.histogram().max(),
            spectrum,
            hdr: self.hdr(),
        })
    }

    /// Encodes the histogram as V2 deflate in base64.
    pub fn hdr(&self) -> String {
        STANDARD.encode(self.bytes(V2DeflateSerializer::new()))
    }

    /// Returns the value and count of every non-empty bucket, in ascending order.
    pub fn steps(&self) -> impl Iterator<Item = (u64, u64)> {
        self.histogram().iter_recorded().map(|step| (step.value_iterated_to(), step.count_since_last_iteration()))
    }

    /// Counts the samples of at most `us`.
    pub(crate) fn count_up_to(&self, us: u64) -> u64 {
        self.histogram().count_between(0, us)
    }

    pub fn mean(&self) -> f64 {
        self.histogram().mean()
    }

    /// Decodes the `hdr` field of a report.
    pub(crate) fn from_hdr(hdr: &str) -> Option<Self> {
        Self::from_bytes(&STANDARD.decode(hdr).ok()?)
    }

    fn bytes<S: Serializer>(&self, mut serializer: S) -> Vec<u8> {
        let mut bytes = Vec::new();
        // Writing into memory does not fail.
        serializer.serialize(self.histogram(), &mut bytes).ok();
        bytes
    }

    fn from_bytes(bytes: &[u8]) -> Option<Self> {
        Deserializer::new().deserialize(&mut &*bytes).ok().map(Some).map(Self)
    }
}

impl Serialize for Latencies {
    fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&if self.is_empty() { Vec::new() } else { self.bytes(V2Serializer::new()) })
    }
}

impl<'de> Deserialize<'de> for Latencies {
    fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let bytes = bytes::Bytes::deserialize(deserializer)?;
        if bytes.is_empty() {
            return Ok(Self::default());
        }
        Self::from_bytes(&bytes).ok_or_else(|| serde::de::Error::custom("not a histogram"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use schema::wire::{from_msgpack, to_msgpack};

    fn of(values: impl IntoIterator<Item = u64>) -> Latencies {
        let mut latencies = Latencies::default();
        values.into_iter().for_each(|us| latencies.record(us));
        latencies
    }

    #[test]
    fn merging_serialised_parts_equals_the_whole() {
        let all = of((1..20_000).map(|n| n * n % 1_000_003));
        let mut merged = Latencies::default();
        for part in 0..4 {
            let part = of((1..20_000).filter(|n| n % 4 == part).map(|n| n * n % 1_000_003));
            merged.merge(&from_msgpack(&to_msgpack(&part)).unwrap());
        }
        merged.merge(&from_msgpack(&to_msgpack(&Latencies::default())).unwrap());
        assert_eq!(merged.0, all.0);
        assert_eq!(merged.summary().map(|summary| summary.spectrum), all.summary().map(|summary| summary.spectrum));
    }

    #[test]
    fn summary_round_trips_through_hdr() {
        let all = of([5, 1000, 70_000, 70_001]);
        let summary = all.summary().unwrap();
        assert_eq!((summary.count, summary.min_us, summary.max_us), (4, 5, 70_015));
        assert_eq!(Latencies::from_hdr(&summary.hdr).unwrap().summary(), Some(summary));
        assert_eq!(Latencies::default().summary(), None);
    }

    #[test]
    fn oversized_values_are_still_counted() {
        assert_eq!(of([u64::MAX]).count(), 1);
    }
}
