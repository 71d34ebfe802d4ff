//! Pure. How a report says that it was measured in slow time. It does so with figures, which every format and release can show.

use super::HeadlineMetric;

const FACTOR: &str = "slow time";
const SATURATED: &str = "machine saturated";
/// Of all real cores, during one virtual second.
const SATURATED_PERCENT: f64 = 90.0;

/// The load of the real machine, sampled every virtual second.
#[derive(Clone, Copy, Default)]
pub struct MachineLoad {
    seconds: u32,
    saturated_seconds: u32,
    busy_percent_sum: f64,
}

impl MachineLoad {
    pub(crate) fn add_second(&mut self, busy_percent: f64) {
        self.seconds += 1;
        self.saturated_seconds += u32::from(busy_percent >= SATURATED_PERCENT);
        self.busy_percent_sum += busy_percent;
    }

    pub fn since(self, start: Self) -> Self {
        Self {
            seconds: self.seconds - start.seconds,
            saturated_seconds: self.saturated_seconds - start.saturated_seconds,
            busy_percent_sum: self.busy_percent_sum - start.busy_percent_sum,
        }
    }
}

pub fn metrics(factor: u32, real_cores: u32, load: MachineLoad) -> Vec<HeadlineMetric> {
    let cores = format!("{real_cores} real cores act as {} virtual cores", real_cores * factor);
    let mean_percent = load.busy_percent_sum / f64::from(load.seconds.max(1));
    let busy = format!("of {} s; the real machine was {mean_percent:.0} % busy on average", load.seconds);
    vec![
        HeadlineMetric::cost(FACTOR, factor.into(), "times").with_detail(cores),
        HeadlineMetric::cost(SATURATED, load.saturated_seconds.into(), "s").with_detail(busy),
    ]
}

/// Whether the figure describes slow time and is no result. The name of a stage may follow its own.
pub(crate) fn is_condition(metric: &HeadlineMetric) -> bool {
    metric.name.starts_with(FACTOR) || metric.name.starts_with(SATURATED)
}

fn factor_metric(metrics: &[HeadlineMetric]) -> Option<&HeadlineMetric> {
    metrics.iter().find(|metric| metric.name.starts_with(FACTOR))
}

/// 1 in real time.
pub fn factor(metrics: &[HeadlineMetric]) -> u32 {
    factor_metric(metrics).map_or(1, |metric| metric.value as u32)
}

/// The longest time for which the real machine was saturated in any stage.
pub(crate) fn saturated_s(metrics: &[HeadlineMetric]) -> f64 {
    metrics.iter().filter(|metric| metric.name.starts_with(SATURATED)).map(|metric| metric.value).fold(0.0, f64::max)
}

/// The sentences that must accompany the results. `None` in real time.
pub fn note(metrics: &[HeadlineMetric]) -> Option<String> {
    let HeadlineMetric { value: factor, detail: cores, .. } = factor_metric(metrics)?;
    let mut note = format!("Measured in slow time with a factor of {factor}: {cores}.");
    let seconds = saturated_s(metrics);
    if seconds > 0.0 {
        note += &format!(" The real machine was SATURATED for {seconds} s, which may have limited the results; raise --slow-time.");
    }
    Some(note)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_stage_that_saturated_the_machine_says_so() {
        let mut load = MachineLoad::default();
        [40.0, 95.0, 99.0].into_iter().for_each(|percent| load.add_second(percent));
        let first_stage = load;
        [50.0, 70.0].into_iter().for_each(|percent| load.add_second(percent));
        assert!(note(&metrics(5, 2, first_stage)).unwrap().contains("SATURATED for 2 s"));
        let second = metrics(5, 2, load.since(first_stage));
        assert_eq!(note(&second).unwrap(), "Measured in slow time with a factor of 5: 2 real cores act as 10 virtual cores.");
        assert_eq!(second[1].detail, "of 2 s; the real machine was 60 % busy on average");
        assert_eq!((factor(&second), factor(&[]), note(&[])), (5, 1, None));
    }
}
