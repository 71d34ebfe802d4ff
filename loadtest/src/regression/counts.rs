//! Limits on the work per post and per connection, and on an idle node's wake-ups: `hubbub-bench counts --bursts`.
//!
//! Bursts fix the batch size, so allocations, system calls and context switches depend little on the machine or the build profile, and
//! their limits hold for development builds too. The limits on instructions are for optimised builds.

use anyhow::Result;

use super::{CheckResult, Options, signals};
use crate::peers::counts::{self, Count, Report, Workload};
use crate::report::table::number;

const WORKLOADS: [Workload; 3] = [Workload::Direct, Workload::SmallRooms, Workload::Connect];
/// Per post in rooms of 2, per post in rooms of 10, and per connection.
const LIMITS: [(Count, [f64; 3]); 4] = [
    (Count::Instructions, [225_000.0, 215_000.0, 415_000.0]),
    (Count::Allocations, [120.0, 92.0, 180.0]),
    (Count::SystemCalls, [6.5, 14.5, 29.0]),
    (Count::ContextSwitches, [1.8, 1.8, 11.0]),
];
const IDLE_CONTEXT_SWITCHES_PER_SECOND_MAX: f64 = 20.0;

pub fn check(options: &Options) -> Result<CheckResult> {
    let counts = counts::Options::in_bursts(&[Count::Allocations, Count::SystemCalls, Count::ContextSwitches], &[]);
    let node = judge(&counts.run(&options.server, options.processors)?);
    let cluster = signals::check(options)?;
    Ok(CheckResult { passed: node.passed && cluster.passed, summary: format!("{}\none node: {}", cluster.summary, node.summary) })
}

pub(crate) fn check_instructions(options: &Options) -> Result<CheckResult> {
    Ok(judge(&counts::Options::in_bursts(&[Count::Instructions], &WORKLOADS).run(&options.server, options.processors)?))
}

/// A count whose tool is unavailable is not checked, and the summary says so. A check that measured nothing fails.
fn judge(report: &Report) -> CheckResult {
    let mut exceeded = Vec::new();
    for (count, limits) in LIMITS {
        for (workload, max) in WORKLOADS.into_iter().zip(limits) {
            let value = report.per_operation.get(&workload).and_then(|counts| counts.get(&count)).filter(|value| **value > max);
            exceeded.extend(value.map(|value| format!("{workload} takes {} {count}, over the limit of {max}", number(*value))));
        }
    }
    let max = IDLE_CONTEXT_SWITCHES_PER_SECOND_MAX;
    let wake_ups = report.idle.map(|idle| idle.context_switches_per_second).filter(|value| *value > max);
    exceeded.extend(wake_ups.map(|value| format!("an idle node wakes {value:.0} times a second, over the limit of {max}")));
    exceeded.extend((report.per_operation.is_empty() && report.idle.is_none()).then(|| "nothing was measured".to_owned()));
    let verdict = if exceeded.is_empty() { "no measured count exceeds its limit".to_owned() } else { exceeded.join("; ") };
    CheckResult { passed: exceeded.is_empty(), summary: format!("{verdict}\n{}", report.to_string().trim_end()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::peers::counts::Idle;

    #[test]
    fn any_count_over_its_limit_fails_and_is_named() {
        for (count, limits) in LIMITS {
            for (workload, max) in WORKLOADS.into_iter().zip(limits) {
                let report = |value| Report { per_operation: [(workload, [(count, value)].into())].into(), ..Report::default() };
                assert!(judge(&report(max)).passed);
                let result = judge(&report(max * 1.01));
                assert!(!result.passed && result.summary.starts_with(&format!("{workload} takes")), "{result}");
            }
        }
    }

    #[test]
    fn a_check_that_measured_nothing_fails() {
        assert!(!judge(&Report::default()).passed);
    }

    #[test]
    fn an_idle_node_that_wakes_too_often_fails() {
        let idle = Idle { cpu_ms_per_second: 0.0, context_switches_per_second: IDLE_CONTEXT_SWITCHES_PER_SECOND_MAX + 1.0 };
        assert!(!judge(&Report { idle: Some(idle), ..Report::default() }).passed);
    }
}
