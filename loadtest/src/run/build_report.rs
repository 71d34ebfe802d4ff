//! Assembles a run's report before it is judged, and records the run's faults in its history.

use std::net::SocketAddr;

use super::stages::Setup;
use super::{LoadResults, collect};
use crate::client::{Api, Target};
use crate::history::{Entry, Recorder};
use crate::process;
use crate::report::{self, FORMAT, Machine, RunReport, ScenarioEcho, Server, Verdict};
use crate::scenario::{Scenario, Span};

pub(super) fn build_report(scenario: &Scenario, setup: &Setup, results: LoadResults, rooms: usize) -> RunReport {
    let Setup { options, started_us, .. } = *setup;
    let LoadResults { collector, faults, monitor, stopped_s, aborted_by, outcomes, .. } = results;
    let integrity = collect::integrity(outcomes, rooms as u64);
    let phases = collector.phases();
    let actions = collector.actions();
    let generator = collector.generator(u64::from(scenario.population.users + setup.prepared.viewers()));
    let (timeline, slices) = collector.into_timeline();
    let mut report = RunReport {
        format: FORMAT,
        id: format!("{started_us:x}"),
        mode: options.mode.clone(),
        started_ms: started_us / 1000,
        elapsed_s: 0.0,
        stopped_s,
        verdict: Verdict::Red,
        exit_code: report::judge::RED,
        scenario: ScenarioEcho {
            name: scenario.name.clone(),
            description: scenario.description.clone(),
            seed: scenario.seed,
            toml: scenario.to_toml(),
            only_holds_connections: scenario.persona.values().all(|persona| persona.per_minute == 0.0),
        },
        machine: machine(),
        server: Server {
            address: options.addresses.iter().map(SocketAddr::to_string).collect::<Vec<_>>().join(", "),
            version: None,
            config: options.config.clone(),
            nodes: monitor.summary(),
        },
        phases,
        faults,
        actions,
        generator,
        timeline,
        slices,
        integrity,
        thresholds: aborted_by.into_iter().collect(),
        diagnosis: Default::default(),
        metrics: Vec::new(),
    };
    report.complete_usage();
    report
}

/// Records the planned and the injected faults, so that the checker can reject a run whose faults did not happen.
pub(super) fn write_faults(folder: &std::path::Path, scenario: &Scenario, report: &RunReport) -> std::io::Result<()> {
    let mut recorder = Recorder::harness(folder)?;
    let aborted_s = report.thresholds.iter().find_map(|threshold| threshold.aborted_s);
    for fault in &scenario.fault {
        // Faults scheduled after an early stop do not count as planned.
        let until_s = report.stopped_s.or(aborted_s).unwrap_or(f64::INFINITY);
        let at_s = |n: u32| fault.at.seconds() + f64::from(n) * fault.every.map_or(0.0, Span::seconds);
        let times = (0..fault.times).filter(|n| at_s(*n) < until_s).count() as u32;
        if times > 0 {
            recorder.write(0, &Entry::Plan { fault: fault.kind.text().to_owned(), times });
        }
    }
    for fault in &report.faults {
        recorder.write((fault.at_s * 1e6) as u64, &Entry::Fault { fault: fault.name.clone() });
    }
    recorder.finish()
}

#[cfg(target_os = "macos")]
pub(crate) fn machine() -> Machine {
    let read = |key: &str| {
        let output = std::process::Command::new("sysctl").args(["-n", key]).output();
        output.map(|output| String::from_utf8_lossy(&output.stdout).trim().to_owned()).unwrap_or_default()
    };
    Machine {
        processors: process::processors() as u32,
        model: read("machdep.cpu.brand_string"),
        system: format!("macOS {}", read("kern.osproductversion")),
        memory_bytes: read("hw.memsize").parse().unwrap_or(0),
    }
}

#[cfg(not(target_os = "macos"))]
pub(crate) fn machine() -> Machine {
    let read = |path: &str| std::fs::read_to_string(path).unwrap_or_default();
    let value = |text: &str, key: &str| {
        text.lines().find(|line| line.starts_with(key)).and_then(|line| Some(line.split_once(':')?.1.trim().to_owned()))
    };
    let memory = value(&read("/proc/meminfo"), "MemTotal").and_then(|text| text.split_whitespace().next()?.parse::<u64>().ok());
    let model = value(&read("/proc/cpuinfo"), "model name").unwrap_or_default();
    let factor = crate::slow_time::factor();
    Machine {
        processors: process::processors() as u32 * factor,
        model: if factor > 1 { format!("{model}, virtual in slow time with a factor of {factor}") } else { model },
        system: format!("Linux {}", read("/proc/sys/kernel/osrelease").trim()),
        memory_bytes: memory.unwrap_or(0) * 1024,
    }
}

/// Returns the API version, for a node that is reachable only through its public port.
pub(super) async fn api_version(node: Target) -> Option<String> {
    let document: serde_json::Value = Api::anonymous(node).call(hyper::Method::GET, "/openapi.json", None).await.ok()?;
    Some(format!("API version {}", document.pointer("/info/version")?.as_str()?))
}
