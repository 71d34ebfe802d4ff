//! One step at a constant rate: what the server and the generator did, and whether the rate held.

use std::fmt;
use std::time::Instant;

use anyhow::Result;
use serde::Serialize;

use super::generator::SLICE_US;
use super::servers::{Background, Target};
use crate::counting::Counts;
use crate::measure::own;
use crate::peers::centrifugo;

const LATENCY_MAX_US: u64 = 250_000;
/// A step ends early when the posts of this many seconds are undelivered.
const BACKLOG_MAX_S: f64 = 3.0;
const FEED_LAG_MAX_S: f64 = 2.0;
/// Allows for two paced projection runs, the wait of 2 s between them, and gauges that are updated once a second.
const CATCH_UP_MAX_S: f64 = 6.0;
/// A step's CPU time, with the work that it left behind, may exceed its duration by this share, or by `OVERRUN_MIN_S`.
const OVERRUN_SHARE: f64 = 0.05;
const OVERRUN_MIN_S: f64 = 0.5;
/// A generator that sends later than this uses up too much of the allowed latency.
const GENERATOR_LAG_MAX_MS: f64 = 60.0;

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Kind {
    /// A short step, judged by its p90 so that one pause does not mislead the search.
    Probe,
    Confirmation,
    /// Never ends early.
    Fixed,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Outcome {
    Held,
    Refused,
    /// Posts were given up, or a member had to fetch them from history.
    Undelivered,
    Late,
    BackgroundBehind,
}

#[derive(Clone, Debug, Serialize)]
pub struct Step {
    pub kind: Kind,
    /// The scheduled posts per second.
    pub rate: f64,
    pub seconds: f64,
    pub outcome: Outcome,
    pub offered_per_second: f64,
    pub accepted_per_second: f64,
    pub refused: u64,
    pub deliveries_per_second: f64,
    pub delivery_p50_ms: f64,
    pub delivery_p99_ms: f64,
    pub server_cores: f64,
    /// Includes the background work after the step.
    pub server_us_per_post: f64,
    pub resident_bytes: u64,
    /// Those of the first node, if the server has a garbage collector.
    pub garbage_collections: Option<u64>,
    pub background: Background,
    pub generator_cores: f64,
    pub generator_lag_p99_ms: f64,
}

impl Step {
    /// Leaves the server idle, with every post delivered.
    pub(super) fn run(target: &mut Target, kind: Kind, rate: f64, seconds: f64) -> Result<Self> {
        let quantile = if kind == Kind::Probe { 0.9 } else { 0.99 };
        let mut progress = Progress::new(rate, seconds, target.layout.members, quantile);
        let before = target.snapshot()?;
        let collections_before = centrifugo::collections(&target.server)?;
        let own_before_us = own::cpu_us();
        let started = Instant::now();
        let slices = target.generator.offer(rate, seconds, |slice| kind != Kind::Fixed && progress.has_failed(slice))?;
        let rest = target.generator.finish()?;
        let elapsed_s = started.elapsed().as_secs_f64();
        let own_cpu_s = (own::cpu_us() - own_before_us) as f64 / 1e6;
        let cpu_s = target.snapshot()?.since(&before).cpu_us as f64 / 1e6;
        let background = target.wait_until_idle()?;

        let seconds = seconds.min((slices.len() as u64 * SLICE_US) as f64 / 1e6);
        let during = Counts::sum(&slices);
        let [offered_per_second, accepted_per_second, deliveries_per_second] =
            [during.offered, during.accepted, during.live].map(|count| count as f64 / seconds);
        let all = Counts::sum(&[during, rest]);
        let garbage_collections = centrifugo::collections(&target.server)?.zip(collections_before).map(|(now, before)| now - before);
        if let Some(collections) = garbage_collections {
            target.collection_rate.record(all.accepted, collections);
        }
        let step = Self {
            kind,
            rate,
            seconds,
            outcome: judge(&all, quantile, keeps_up(&background, cpu_s, seconds)),
            offered_per_second,
            accepted_per_second,
            refused: all.refused,
            deliveries_per_second,
            delivery_p50_ms: all.deliveries.ms(0.5),
            delivery_p99_ms: all.deliveries.ms(0.99),
            server_cores: cpu_s / elapsed_s,
            server_us_per_post: (cpu_s + background.cpu_s) * 1e6 / all.accepted.max(1) as f64,
            resident_bytes: target.resident_bytes(),
            garbage_collections,
            background,
            generator_cores: own_cpu_s / elapsed_s,
            generator_lag_p99_ms: all.send_delays.ms(0.99),
        };
        eprintln!("  {step}");
        Ok(step)
    }

    pub fn has_held(&self) -> bool {
        self.outcome == Outcome::Held
    }

    /// Whether the generator sent late, or was saturated while the server was not.
    pub fn is_generator_limited(&self) -> bool {
        self.generator_lag_p99_ms > GENERATOR_LAG_MAX_MS || (self.generator_cores > 0.95 && self.server_cores < 0.9)
    }
}

fn judge(counts: &Counts, quantile: f64, keeps_up: bool) -> Outcome {
    if counts.refused > 0 {
        Outcome::Refused
    } else if counts.given_up + counts.behind + counts.paged > 0 || counts.live == 0 {
        Outcome::Undelivered
    } else if counts.deliveries.at(quantile).max(counts.waits.at(quantile)) > LATENCY_MAX_US {
        Outcome::Late
    } else if keeps_up {
        Outcome::Held
    } else {
        Outcome::BackgroundBehind
    }
}

/// `cpu_s` is the server's CPU time during a step of `seconds`.
fn keeps_up(background: &Background, cpu_s: f64, seconds: f64) -> bool {
    let fits_one_core = cpu_s + background.cpu_s <= seconds + OVERRUN_MIN_S.max(seconds * OVERRUN_SHARE);
    let is_prompt = background.feed_lag_s <= FEED_LAG_MAX_S && background.catch_up_s <= CATCH_UP_MAX_S;
    is_prompt && (fits_one_core || background.cpu_s == 0.0)
}

/// Detects during a step that it cannot hold any more.
struct Progress {
    members: u64,
    /// These four count deliveries.
    late: u64,
    late_max: u64,
    backlog: u64,
    backlog_max: u64,
}

impl Progress {
    fn new(rate: f64, seconds: f64, members: usize, quantile: f64) -> Self {
        let deliveries_per_second = rate * members as f64;
        let late_max = (deliveries_per_second * seconds * (1.0 - quantile)) as u64;
        Self { members: members as u64, late: 0, late_max, backlog: 0, backlog_max: (deliveries_per_second * BACKLOG_MAX_S) as u64 }
    }

    fn has_failed(&mut self, slice: &Counts) -> bool {
        self.late += slice.deliveries.count() - slice.deliveries.count_up_to(LATENCY_MAX_US);
        self.backlog = (self.backlog + slice.offered * self.members).saturating_sub(slice.live);
        slice.refused + slice.given_up + slice.behind > 0 || self.late > self.late_max || self.backlog > self.backlog_max
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Held => "held",
            Self::Refused => "refused",
            Self::Undelivered => "undelivered",
            Self::Late => "late",
            Self::BackgroundBehind => "background behind",
        })
    }
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Background { feed_lag_s, catch_up_s, cpu_s } = self.background;
        write!(f, "{:>6.0}/s for {:>5.2} s: {:<7} | ", self.offered_per_second, self.seconds, self.outcome)?;
        write!(
            f,
            "accepted {:.0}/s, refused {}, deliveries {:.0}/s, ",
            self.accepted_per_second, self.refused, self.deliveries_per_second
        )?;
        write!(f, "p50 {:.2} ms, p99 {:.1} ms | ", self.delivery_p50_ms, self.delivery_p99_ms)?;
        write!(f, "server {:.0}%, {:.1} µs/post, {} MB | ", self.server_cores * 100.0, self.server_us_per_post, self.resident_bytes >> 20)?;
        match self.garbage_collections {
            Some(count) => write!(f, "garbage collections {count} | ")?,
            None => write!(f, "feed lag {feed_lag_s:.1} s, idle after {catch_up_s:.1} s ({cpu_s:.2} s CPU) | ")?,
        }
        write!(f, "generator {:.0}%, lag {:.1} ms", self.generator_cores * 100.0, self.generator_lag_p99_ms)?;
        f.write_str(if self.is_generator_limited() { " (at its limit)" } else { "" })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// 100 deliveries, of which `late` take a second.
    fn counts(late: u64) -> Counts {
        let mut counts = Counts { offered: 50, live: 100, ..Counts::default() };
        (0..100).for_each(|number| counts.deliveries.record(if number < late { 1_000_000 } else { 1_000 }));
        counts
    }

    #[test]
    fn a_step_holds_only_if_everything_is_accepted_delivered_in_time_and_processed() {
        assert_eq!(judge(&counts(0), 0.99, true), Outcome::Held);
        assert_eq!(judge(&counts(5), 0.99, true), Outcome::Late);
        assert_eq!(judge(&counts(0), 0.99, false), Outcome::BackgroundBehind);
        assert_eq!(judge(&Counts { refused: 1, ..counts(0) }, 0.99, true), Outcome::Refused);
        assert_eq!(judge(&Counts { paged: 1, ..counts(0) }, 0.99, true), Outcome::Undelivered);
    }

    #[test]
    fn deferred_work_must_fit_into_the_spare_time_of_the_step() {
        let background = Background { feed_lag_s: 0.0, catch_up_s: 3.0, cpu_s: 3.0 };
        assert_eq!([15.0, 19.5].map(|cpu_s| keeps_up(&background, cpu_s, 20.0)), [true, false]);
        assert!(!keeps_up(&Background { feed_lag_s: 5.0, ..background }, 15.0, 20.0));
    }

    #[test]
    fn a_step_ends_once_its_late_deliveries_exceed_the_share_of_the_whole_step() {
        let mut progress = Progress::new(200.0, 10.0, 2, 0.99);
        assert_eq!([30, 0, 30].map(|late| progress.has_failed(&counts(late))), [false, false, true]);
    }
}
