//! Pure. Maps memory usage to load-shedding measures, which start immediately and end with hysteresis so that they do not flap.

#[derive(Clone, Copy, Debug)]
pub struct Thresholds {
    pub limit_bytes: u64,
    /// From this usage, new sockets are rejected.
    pub soft_percent: u8,
    /// From this usage, slow connections are closed and request classes are shed one by one.
    pub hard_percent: u8,
}

/// Memory pressure. Each level includes the measures of the lower ones.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Level {
    #[default]
    Normal,
    NoSockets,
    ShedPresence,
    ShedHistory,
    ShedSends,
}

/// The measures that apply until the next sample.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Measures {
    pub level: Level,
    /// The bytes to free now by closing slow connections.
    pub close_bytes: u64,
}

/// How far usage must fall below a threshold to end its measure, in percent of the limit.
const HYSTERESIS_PERCENT: u64 = 5;

/// New sockets are still accepted for this many samples while caches shrink.
const GRACE_SAMPLES: u8 = 5;

const LEVELS: [Level; 4] = [Level::NoSockets, Level::ShedPresence, Level::ShedHistory, Level::ShedSends];

#[derive(Debug)]
pub struct Core {
    thresholds: Thresholds,
    level: Level,
    /// Consecutive samples above the soft threshold at which no measure began.
    grace_samples: u8,
}

impl Core {
    pub fn new(thresholds: Thresholds) -> Self {
        Self { thresholds, level: Level::Normal, grace_samples: 0 }
    }

    /// Like `update`, but below the hard threshold it first gives shrinking caches a few samples to free memory.
    pub(super) fn update_shrinking(&mut self, used_bytes: u64, is_shrinking: bool) -> Measures {
        let soft_range = self.threshold_bytes(Level::NoSockets, 0)..self.threshold_bytes(Level::ShedPresence, 0);
        if is_shrinking && self.level == Level::Normal && soft_range.contains(&used_bytes) && self.grace_samples < GRACE_SAMPLES {
            self.grace_samples += 1;
            return Measures::default();
        }
        self.grace_samples = 0;
        self.update(used_bytes)
    }

    pub fn update(&mut self, used_bytes: u64) -> Measures {
        let above =
            |margin: u64| LEVELS.into_iter().rev().find(|level| used_bytes >= self.threshold_bytes(*level, margin)).unwrap_or_default();
        let up_to = above(0);
        let down_to = above(HYSTERESIS_PERCENT);
        self.level = self.level.clamp(up_to, down_to.max(up_to));
        let hard = self.threshold_bytes(Level::ShedPresence, HYSTERESIS_PERCENT);
        let close_bytes = if self.level >= Level::ShedPresence { used_bytes.saturating_sub(hard) } else { 0 };
        Measures { level: self.level, close_bytes }
    }

    /// Returns a level's threshold minus the margin. Three levels divide the range between the hard threshold and the limit equally.
    fn threshold_bytes(&self, level: Level, margin_percent: u64) -> u64 {
        let soft = u64::from(self.thresholds.soft_percent);
        let hard = u64::from(self.thresholds.hard_percent);
        let third = 100u64.saturating_sub(hard) / 3;
        let percent = match level {
            Level::Normal => 0,
            Level::NoSockets => soft,
            Level::ShedPresence => hard,
            Level::ShedHistory => hard + third,
            Level::ShedSends => hard + 2 * third,
        };
        (u128::from(self.thresholds.limit_bytes) * u128::from(percent.saturating_sub(margin_percent)) / 100) as u64
    }
}

impl Level {
    /// Returns the number of request classes that are shed.
    pub(crate) fn classes_shed(self) -> u8 {
        (self as u8).saturating_sub(Level::NoSockets as u8)
    }
    pub fn accepts_sockets(self) -> bool {
        self == Level::Normal
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each step is a usage in percent of the limit, and the expected level.
    #[track_caller]
    fn check(script: &[(u64, Level)]) {
        let mut core = Core::new(Thresholds { limit_bytes: 1_000_000, soft_percent: 70, hard_percent: 85 });
        for (step, (percent, expected)) in script.iter().enumerate() {
            assert_eq!(core.update(percent * 10_000).level, *expected, "step {step}: {percent} %");
        }
    }

    #[test]
    fn thresholds_shed_the_least_important_work_first() {
        check(&[
            (69, Level::Normal),
            (70, Level::NoSockets),
            (84, Level::NoSockets),
            (85, Level::ShedPresence),
            (90, Level::ShedHistory),
            (95, Level::ShedSends),
            (200, Level::ShedSends),
        ]);
        assert_eq!(LEVELS.map(Level::classes_shed), [0, 1, 2, 3]);
        assert_eq!(Level::ShedSends.classes_shed() as usize, actors::Class::ALL.len());
    }

    #[test]
    fn measure_ends_only_well_below_its_threshold() {
        check(&[(71, Level::NoSockets), (69, Level::NoSockets), (65, Level::NoSockets), (64, Level::Normal), (69, Level::Normal)]);
        check(&[(96, Level::ShedSends), (91, Level::ShedSends), (89, Level::ShedHistory), (80, Level::ShedPresence), (10, Level::Normal)]);
    }

    #[test]
    fn caches_shrink_before_sockets_are_rejected() {
        let levels = |percents: &[u64], is_shrinking: bool| {
            let mut core = Core::new(Thresholds { limit_bytes: 100, soft_percent: 70, hard_percent: 85 });
            percents.iter().map(|used| core.update_shrinking(*used, is_shrinking).level as u8).collect::<Vec<_>>()
        };
        assert_eq!(levels(&[80, 75, 63], true), [0, 0, 0]);
        assert_eq!(levels(&[80, 80, 80, 80, 80, 80, 80, 63], true), [0, 0, 0, 0, 0, 1, 1, 0]);
        assert_eq!(levels(&[85], true), [2]);
        assert_eq!(levels(&[80], false), [1]);
    }

    #[test]
    fn sudden_rise_takes_effect_immediately() {
        check(&[(10, Level::Normal), (99, Level::ShedSends), (10, Level::Normal)]);
    }

    #[test]
    fn slow_connections_free_the_excess_above_the_hard_threshold() {
        let mut core = Core::new(Thresholds { limit_bytes: 1_000, soft_percent: 70, hard_percent: 85 });
        assert_eq!(core.update(849).close_bytes, 0);
        assert_eq!(core.update(900).close_bytes, 100);
        assert_eq!(core.update(820).close_bytes, 20);
        assert_eq!(core.update(799).close_bytes, 0);
    }

    #[test]
    fn no_measures_apply_without_a_known_limit() {
        let mut core = Core::new(Thresholds { limit_bytes: u64::MAX, soft_percent: 70, hard_percent: 85 });
        assert_eq!(core.update(1 << 50), Measures::default());
    }
}
