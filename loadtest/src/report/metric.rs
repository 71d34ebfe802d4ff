//! Pure. The metrics that a threshold can name, and their values in an interval of a run.

use super::{Action, Latency, Phase};
use crate::measure::{ActionKind, Latencies, VIEWER_ACTIONS};
use crate::scenario::PERSONA_ACTIONS;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Statistic {
    P50,
    P90,
    P95,
    P99,
    P999,
    Max,
    Mean,
}

impl Statistic {
    fn parse(text: &str) -> Option<Self> {
        Some(match text {
            "p50" => Self::P50,
            "p90" => Self::P90,
            "p95" => Self::P95,
            "p99" => Self::P99,
            "p999" => Self::P999,
            "max" => Self::Max,
            "mean" => Self::Mean,
            _ => return None,
        })
    }

    fn ms(self, latency: &Latency) -> Option<f64> {
        let us = match self {
            Self::P50 => latency.p50_us,
            Self::P90 => latency.p90_us,
            Self::P95 => latency.p95_us()?,
            Self::P99 => latency.p99_us,
            Self::P999 => latency.p999_us,
            Self::Max => latency.max_us,
            Self::Mean => return Some(latency.mean_us / 1000.0),
        };
        Some(us as f64 / 1000.0)
    }
}

impl Latency {
    /// A report has no field for it. `None` if the histogram is damaged.
    pub(crate) fn p95_us(&self) -> Option<u64> {
        Some(Latencies::from_hdr(&self.hdr)?.at(0.95))
    }
}

impl Action {
    /// Every attempt ends in one success or one error.
    pub(crate) fn attempts(&self) -> u64 {
        self.done + self.errors()
    }

    pub(crate) fn errors(&self) -> u64 {
        self.refused + self.deferred
    }

    /// Whether a persona can schedule this action, which excludes deliveries and connects.
    pub(crate) fn is_scheduled(&self) -> bool {
        PERSONA_ACTIONS.iter().any(|kind| kind.text() == self.name)
    }
}

pub(crate) fn is_latency(metric: &str) -> bool {
    metric.ends_with("_ms")
}

/// Returns the metric's value, or `None` if it has no samples. If the name is unknown, the error lists the valid ones.
pub(crate) fn value(metric: &str, interval: &Phase) -> Result<Option<f64>, String> {
    let parts: Vec<_> = metric.split('.').collect();
    let is_action = action_names().any(|name| name == parts[0]);
    let action = interval.actions.iter().find(|action| action.name == parts[0]);
    match parts[..] {
        ["disconnects", "count"] => Ok(Some(interval.disconnects as f64)),
        [subject, "error_percent"] if is_action || subject == "all" => Ok(percent(subject, &interval.actions, Action::errors)),
        [subject, "refused_percent"] if is_action || subject == "all" => Ok(percent(subject, &interval.actions, |it| it.refused)),
        [_, "per_second"] if is_action => Ok(action.map(|action| action.per_second)),
        [_, from @ ("intended" | "actual"), statistic] if is_action => {
            let statistic = statistic.strip_suffix("_ms").and_then(Statistic::parse).ok_or_else(|| unknown(metric))?;
            let latency = action.and_then(|it| if from == "intended" { it.from_intended.as_ref() } else { it.from_actual.as_ref() });
            Ok(latency.and_then(|latency| statistic.ms(latency)))
        }
        _ => Err(unknown(metric)),
    }
}

/// `count` as a percentage of the attempts of `subject`, which is an action's name or `all`.
pub(crate) fn percent(subject: &str, actions: &[Action], count: fn(&Action) -> u64) -> Option<f64> {
    let selected = || actions.iter().filter(|action| if subject == "all" { action.is_scheduled() } else { action.name == subject });
    let attempts: u64 = selected().map(Action::attempts).sum();
    // Users connect before the first phase, so a later one may have no attempt.
    (attempts > 0 || subject == "connect").then(|| selected().map(count).sum::<u64>() as f64 * 100.0 / attempts.max(1) as f64)
}

fn action_names() -> impl Iterator<Item = &'static str> {
    ActionKind::ALL.iter().map(|kind| kind.text()).chain(VIEWER_ACTIONS)
}

fn unknown(metric: &str) -> String {
    format!(
        "unknown metric `{metric}`; use <action>.<intended|actual>.<p50|p90|p95|p99|p999|max|mean>_ms, <action>.per_second, \
         <action|all>.<error|refused>_percent or disconnects.count; actions are {}",
        action_names().collect::<Vec<_>>().join(", ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::measure::{Tally, ViewerAction};

    #[test]
    fn error_rates_are_shares_of_all_attempts() {
        let action = |name: &str, done, refused, deferred| Action { name: name.to_owned(), done, refused, deferred, ..Action::default() };
        let actions = vec![action("post", 90, 2, 8), action("read", 100, 0, 0), action("deliver", 5_000, 0, 0), action("connect", 3, 0, 1)];
        let interval = Phase { actions, ..Phase::default() };
        let rates = [("post.error", 10.0), ("post.refused", 2.0), ("all.error", 5.0), ("all.refused", 1.0), ("connect.error", 25.0)];
        for (name, percent) in rates {
            assert_eq!(value(&format!("{name}_percent"), &interval), Ok(Some(percent)), "{name}");
        }
        assert_eq!(value("page.error_percent", &interval), Ok(None));
    }

    #[test]
    fn latencies_and_rates_are_read_by_name() {
        let mut tally = Tally::default();
        for n in 1..=100 {
            tally.record_done(ActionKind::Post, n * 10, n);
            tally.record_viewer(ViewerAction::Deliver, n * 20, n);
        }
        let interval = Phase { actions: tally.actions(2.0), ..Phase::default() };
        let names =
            ["post.intended.p95_ms", "post.actual.p95_ms", "viewer_deliver.intended.p95_ms", "page.actual.p95_ms", "post.per_second"];
        assert_eq!(names.map(|name| value(name, &interval).unwrap()), [Some(0.95), Some(0.095), Some(1.9), None, Some(50.0)]);
    }

    #[test]
    fn an_unknown_name_gets_the_list_of_valid_ones() {
        let names = ["", "post", "post.p99_ms", "pots.error_percent", "post.intended.p98_ms", "post.actual.p99_ms.x", "all.actual.p95_ms"];
        for name in names {
            assert!(value(name, &Phase::default()).unwrap_err().contains("actions are post, edit"), "{name}");
        }
    }
}
