//! Limits on the work per post and per connection, and on an idle node's wake-ups: `hubbub-bench counts --bursts`.
//!
//! Bursts fix the batch size, so most counts depend little on the machine or the build profile, and their limits hold for development
//! builds too. The limits on instructions are for optimised builds.

use anyhow::Result;
use clap::ValueEnum;

use super::{CheckResult, Options};
use crate::peers::counts::{self, Count, Report, Workload};
use crate::report::table::number;

/// The limits of each workload, per post or per connection. The comments give the counts of an optimised build, without instructions.
const LIMITS: [(Workload, &[(Count, f64)]); 8] = {
    use Count::*;
    [
        // 74, 5.6, 1.3 and 0.13
        (Workload::Direct, &[(Instructions, 225_000.0), (Allocations, 92.0), (SystemCalls, 6.5), (ContextSwitches, 2.2), (Syncs, 0.2)]),
        // 14.8, 7.7 and 1.01
        (Workload::Single, &[(SystemCalls, 21.0), (ContextSwitches, 10.0), (Syncs, 1.1)]),
        // 2.4, 0.15, 0.022 and 1.4. A post that shares nothing takes one read and two writes.
        (Workload::Saturated, &[(SystemCalls, 3.0), (ContextSwitches, 0.5), (Syncs, 0.06), (Writes, 1.8)]),
        // 70, 13.6 and 1.6
        (Workload::SmallRooms, &[(Instructions, 215_000.0), (Allocations, 92.0), (SystemCalls, 15.0), (ContextSwitches, 2.2)]),
        // 164, 26.8 and 7.2
        (Workload::Connect, &[(Instructions, 415_000.0), (Allocations, 180.0), (SystemCalls, 30.0), (ContextSwitches, 10.0)]),
        // 44, 19.5 and 2.06, including the cluster's idle work. Posts are not sent in bursts, so other machines take up to 55.4 and 28.
        (Workload::Cluster, &[(SystemCalls, 62.0), (ContextSwitches, 32.0), (PeerMessages, 2.5)]),
        // 5.4, 1.7 and 0
        (Workload::Signals, &[(PeerMessages, 7.0), (StoreCalls, 2.0), (SessionLoads, 0.02)]),
        // 2.7. A request and a response for each of the two other nodes would be 4.
        (Workload::Reconnect, &[(PeerMessages, 3.8)]),
    ]
};
const IDLE_CONTEXT_SWITCHES_PER_SECOND_MAX: f64 = 20.0;

pub fn check(options: &Options) -> Result<CheckResult> {
    let counts: Vec<_> = Count::value_variants().iter().copied().filter(|count| *count != Count::Instructions).collect();
    Ok(judge(&counts::Options::in_bursts(&counts, &[]).run(&options.server, options.processors)?))
}

pub(crate) fn check_instructions(options: &Options) -> Result<CheckResult> {
    let workloads = [Workload::Direct, Workload::SmallRooms, Workload::Connect];
    Ok(judge(&counts::Options::in_bursts(&[Count::Instructions], &workloads).run(&options.server, options.processors)?))
}

/// A count whose tool is unavailable is not checked, and the summary says so. A check that measured nothing fails.
fn judge(report: &Report) -> CheckResult {
    let mut exceeded = Vec::new();
    for (workload, limits) in LIMITS {
        for &(count, max) in limits {
            let value = report.per_operation.get(&workload).and_then(|counts| counts.get(&count));
            let value = value.filter(|value| value.is_nan() || **value > max);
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
        for (workload, limits) in LIMITS {
            for &(count, max) in limits {
                let report = |value| Report { per_operation: [(workload, [(count, value)].into())].into(), ..Report::default() };
                assert!(judge(&report(max)).passed);
                assert!(!judge(&report(f64::NAN)).passed);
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
