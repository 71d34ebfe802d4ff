//! Pure. Judges trials, chooses the next number of users, and names what limited the result.

use serde::Serialize;

use super::report::Trial;
use crate::report::search::{self, Step, bounds};

pub(crate) const P99_MS_MAX: f64 = 50.0;
/// Webhooks and pushes that arrive later than this after the load were not keeping up with it.
pub(crate) const CATCH_UP_S_MAX: f64 = 2.0;
/// The server CPU use that a larger trial aims for while none has failed.
const TARGET_CPU_PERCENT: f64 = 85.0;
const SATURATED_CPU_PERCENT: f64 = 90.0;
const GROWTH_MIN: f64 = 1.15;
/// Numbers of users are multiples of this, so that all room sizes keep their proportions.
pub(crate) const USERS_STEP: u32 = 200;

/// Why no larger number of users passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Limit {
    Latency,
    Cpu,
    Backlog,
    Generator,
    OpenFiles,
    Steps,
}

impl Limit {
    /// Returns `None` if the trial passed. Latency includes the generator's lag, so a slow generator cannot cause a pass.
    pub fn of(trial: &Trial) -> Option<Self> {
        let is_slow = trial.deliver_p99_ms >= P99_MS_MAX;
        if !is_slow && trial.catch_up_s <= CATCH_UP_S_MAX {
            None
        } else if trial.server_cpu_percent >= SATURATED_CPU_PERCENT {
            Some(Self::Cpu)
        } else if !trial.generator_certified {
            Some(Self::Generator)
        } else {
            Some(if is_slow { Self::Latency } else { Self::Backlog })
        }
    }

    pub fn describe(self) -> &'static str {
        match self {
            Self::Latency => "latency: the smallest failed trial missed the p99 with CPU time to spare",
            Self::Cpu => "server CPU: the smallest failed trial saturated the core",
            Self::Backlog => "backlog: webhooks or pushes fell behind in the smallest failed trial",
            Self::Generator => "the generator: it fell behind in the smallest failed trial, so the server may carry more",
            Self::OpenFiles => "open files: the server may carry more with a higher `ulimit -Hn`",
            Self::Steps => "the number of trials: none failed, so increase --steps and --time-limit",
        }
    }
}

impl Step for Trial {
    fn users(&self) -> u32 {
        self.users
    }
    fn passed(&self) -> bool {
        Limit::of(self).is_none()
    }
}

/// The number of users to try after a trial that passed.
pub(crate) fn users_after(trial: &Trial) -> f64 {
    f64::from(trial.users) * (TARGET_CPU_PERCENT / trial.server_cpu_percent.max(1.0)).max(GROWTH_MIN)
}

/// The size of the next trial, or `None` if the search has ended.
pub(crate) fn next_users(first_users: f64, trials: &[Trial], users_max: u32) -> Option<u32> {
    search::next_users(trials, USERS_STEP, users_max, |passed| passed.map_or(first_users, users_after))
}

pub fn limit(trials: &[Trial], users_max: u32) -> Limit {
    let (passed, failed) = bounds(trials);
    let is_at_maximum = passed.is_some_and(|trial| trial.users >= users_max);
    failed.and_then(Limit::of).unwrap_or(if is_at_maximum { Limit::OpenFiles } else { Limit::Steps })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn trial(users: u32, server_cpu_percent: f64, deliver_p99_ms: f64) -> Trial {
        Trial { users, server_cpu_percent, deliver_p99_ms, generator_certified: true, ..Trial::default() }
    }

    #[test]
    fn the_search_grows_by_cpu_use_and_then_bisects() {
        let first = users_after(&trial(2_000, 17.0, 5.0));
        assert_eq!(next_users(first, &[], 19_000), Some(10_000));
        let mut trials = vec![trial(10_000, 80.0, 30.0)];
        assert_eq!((next_users(first, &trials, 19_000), limit(&trials, 19_000)), (Some(11_600), Limit::Steps));
        trials.push(trial(11_600, 95.0, 80.0));
        assert_eq!((next_users(first, &trials, 19_000), limit(&trials, 19_000)), (Some(10_800), Limit::Cpu));
        trials.push(trial(10_200, 82.0, 50.0));
        assert_eq!((next_users(first, &trials, 19_000), limit(&trials, 19_000)), (Some(10_200), Limit::Latency));
        assert_eq!(bounds(&trials).0.map(|trial| trial.users), Some(10_000));
    }

    #[test]
    fn the_search_stops_at_the_open_file_limit() {
        let first = users_after(&trial(2_000, 2.0, 5.0));
        assert_eq!(next_users(first, &[], 19_000), Some(19_000));
        let trials = [trial(19_000, 40.0, 9.0)];
        assert_eq!((next_users(first, &trials, 19_000), limit(&trials, 19_000)), (None, Limit::OpenFiles));
    }

    #[test]
    fn a_backlog_or_a_slow_generator_is_named() {
        assert_eq!(Limit::of(&Trial { catch_up_s: 5.0, ..trial(2_000, 50.0, 5.0) }), Some(Limit::Backlog));
        assert_eq!(Limit::of(&Trial { generator_certified: false, ..trial(2_000, 50.0, 70.0) }), Some(Limit::Generator));
        assert_eq!(Limit::of(&Trial { generator_certified: false, ..trial(2_000, 50.0, 20.0) }), None);
    }
}
