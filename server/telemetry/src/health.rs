//! The state behind the start-up, readiness and liveness probes. Other components set the phase and register the checks.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU8, Ordering};

use metrics::gauge;
use parking_lot::RwLock;
use serde::Serialize;

/// A health check. It must not block, and its error describes the problem.
pub type Check = Box<dyn Fn() -> Result<(), String> + Send + Sync>;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Phase {
    /// The node is opening the store and taking over slots, which may take a minute after a crash.
    Starting,
    Serving,
    Draining,
}

#[derive(Clone, Default)]
pub struct Health(Arc<Inner>);

#[derive(Default)]
struct Inner {
    phase: AtomicU8,
    ready: RwLock<Vec<(&'static str, Check)>>,
    live: RwLock<Vec<(&'static str, Check)>>,
    notes: RwLock<Vec<(&'static str, Check)>>,
    limitations: RwLock<Vec<String>>,
}

/// A probe's response.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Report {
    pub ok: bool,
    pub phase: Phase,
    /// The failing checks, as "name: reason".
    #[serde(rename = "wrong", skip_serializing_if = "Vec::is_empty")]
    pub failing: Vec<String>,
    /// Problems that are no reason to route traffic elsewhere, and features that are off.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub notes: Vec<String>,
}

impl Health {
    pub fn phase(&self) -> Phase {
        match self.0.phase.load(Ordering::Acquire) {
            0 => Phase::Starting,
            1 => Phase::Serving,
            _ => Phase::Draining,
        }
    }
    pub fn serving(&self) {
        self.0.phase.store(1, Ordering::Release);
    }
    pub fn draining(&self) {
        self.0.phase.store(2, Ordering::Release);
    }

    /// Adds a readiness check. While it fails, the node should get no new traffic.
    pub fn ready_while(&self, name: &'static str, check: impl Fn() -> Result<(), String> + Send + Sync + 'static) {
        self.0.ready.write().push((name, Box::new(check)));
    }
    /// Returns a function that says whether the named readiness check passes. It does not keep the checked components alive.
    pub fn readiness_of(&self, name: &'static str) -> impl Fn() -> bool + Send + Sync + use<> {
        let inner = Arc::downgrade(&self.0);
        move || inner.upgrade().is_some_and(|inner| inner.ready.read().iter().all(|(other, check)| *other != name || check().is_ok()))
    }
    /// Adds a liveness check. Once it fails, only a restart helps.
    pub fn live_while(&self, name: &'static str, check: impl Fn() -> Result<(), String> + Send + Sync + 'static) {
        self.0.live.write().push((name, Box::new(check)));
    }

    /// Adds a check whose failure appears in the readiness report but leaves the node ready.
    pub fn note_while(&self, name: &'static str, check: impl Fn() -> Result<(), String> + Send + Sync + 'static) {
        self.0.notes.write().push((name, Box::new(check)));
    }

    /// Notes a feature that the configuration turns off or limits. That is no fault, so it has no metric.
    pub fn add_limitation(&self, name: &str, description: &str) {
        self.0.limitations.write().push(format!("{name}: {description}"));
    }
    pub fn remove_limitation(&self, name: &str) {
        let prefix = format!("{name}: ");
        self.0.limitations.write().retain(|limitation| !limitation.starts_with(&prefix));
    }
    pub fn limitations(&self) -> Vec<String> {
        self.0.limitations.read().clone()
    }

    /// Publishes readiness and the checks' current results as metrics. Checks that share a name fail together.
    pub fn measure(&self) {
        gauge!(description: "1 while `/readyz` returns 200. 0 while the process starts, stops or fails a readiness check.", "hubbub_ready")
            .set(f64::from(self.ready().ok));
        let mut failing = BTreeMap::<&'static str, bool>::new();
        for checks in [&self.0.ready, &self.0.live, &self.0.notes] {
            for (name, check) in checks.read().iter() {
                *failing.entry(*name).or_default() |= check().is_err();
            }
        }
        for (name, is_failing) in failing {
            gauge!(
                description: "1 while a health check fails. `/readyz` gives the reason.",
                "hubbub_health_failing", "check" => name
            )
            .set(f64::from(is_failing));
        }
    }

    pub fn started(&self) -> Report {
        self.report(self.phase() != Phase::Starting, Vec::new())
    }
    pub fn ready(&self) -> Report {
        let notes = [failures(&self.0.notes.read()), self.limitations()].concat();
        Report { notes, ..self.report(self.phase() == Phase::Serving, failures(&self.0.ready.read())) }
    }
    pub fn live(&self) -> Report {
        self.report(true, failures(&self.0.live.read()))
    }

    fn report(&self, is_phase_ok: bool, failing: Vec<String>) -> Report {
        Report { ok: is_phase_ok && failing.is_empty(), phase: self.phase(), failing, notes: Vec::new() }
    }
}

fn failures(checks: &[(&'static str, Check)]) -> Vec<String> {
    checks.iter().filter_map(|(name, check)| check().err().map(|reason| format!("{name}: {reason}"))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ready_only_while_serving_with_passing_checks() {
        let health = Health::default();
        assert!(!health.started().ok && !health.ready().ok && health.live().ok);
        health.serving();
        assert!(health.started().ok && health.ready().ok);
        health.ready_while("store", || Err("the disk is nearly full".into()));
        assert_eq!(health.ready().failing, ["store: the disk is nearly full"]);
        assert!(health.live().ok, "a readiness failure must not fail liveness");
        assert!(!health.readiness_of("store")() && health.readiness_of("memory")());
        health.note_while("group", || Err("no quorum".into()));
        assert_eq!((health.ready().failing.len(), health.ready().notes), (1, vec!["group: no quorum".to_owned()]));
        health.draining();
        assert!(health.started().ok && !health.ready().ok);
    }

    #[test]
    fn readiness_metric_follows_the_probe() {
        let recorder = metrics_exporter_prometheus::PrometheusBuilder::new().build_recorder();
        let health = Health::default();
        let assert_ready = |value: u8| {
            metrics::with_local_recorder(&recorder, || health.measure());
            let page = recorder.handle().render();
            assert!(page.contains(&format!("\nhubbub_ready {value}\n")), "{page}");
        };
        assert_ready(0);
        health.serving();
        health.note_while("group", || Err("no quorum".into()));
        assert_ready(1);
        health.draining();
        assert_ready(0);
        health.serving();
        health.ready_while("store", || Err("unreachable".into()));
        assert_ready(0);
    }
}
