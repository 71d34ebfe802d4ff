//! Pure. The search for the largest number of users that passes: grow until a step fails, bisect, then repeat the failure that bounds the
//! result. A disturbance can fail a step but not pass one, so a pass is final and overrules every failure at or below its size.

/// Bisection ends when the bounds differ by at most the lower one divided by this.
const RESOLUTION: u32 = 16;

pub trait Step {
    fn users(&self) -> u32;
    fn passed(&self) -> bool;
}

/// The largest step that passed, and the latest of the smallest larger steps.
pub fn bounds<T: Step>(steps: &[T]) -> (Option<&T>, Option<&T>) {
    let passed = steps.iter().filter(|step| step.passed()).max_by_key(|step| step.users());
    let larger = steps.iter().rev().filter(|step| passed.is_none_or(|passed| step.users() > passed.users()));
    (passed, larger.min_by_key(|step| step.users()))
}

/// The size of the next step, or `None` if the search has ended. Sizes are multiples of `unit`, as `users_max` must be.
/// While no failure bounds the search, `grow` proposes a size from the largest step that passed.
pub(crate) fn next_users<T: Step>(steps: &[T], unit: u32, users_max: u32, grow: impl FnOnce(Option<&T>) -> f64) -> Option<u32> {
    let (passed, failed) = bounds(steps);
    let low = passed.map_or(0, T::users);
    let Some(high) = failed.map(T::users) else {
        let users = (grow(passed).ceil().min(users_max.into()) as u32).next_multiple_of(unit);
        return (users > low).then_some(users);
    };
    let middle = low.midpoint(high) / unit * unit;
    if middle > low && high - low > low / RESOLUTION {
        return Some(middle);
    }
    let is_confirmed = steps.iter().filter(|step| step.users() == high).count() > 1;
    (!is_confirmed).then_some(high)
}

/// Whether a confirmed failure lies just above the largest step that passed.
pub(crate) fn is_precise<T: Step>(steps: &[T], unit: u32) -> bool {
    bounds(steps).1.is_some() && next_users(steps, unit, 0, |_| 0.0).is_none()
}

#[cfg(test)]
mod tests {
    use super::*;

    impl Step for (u32, bool) {
        fn users(&self) -> u32 {
            self.0
        }
        fn passed(&self) -> bool {
            self.1
        }
    }

    /// Searches a deployment that holds `limit` users, where the step with the index `disturbed` fails anyway.
    fn search(limit: u32, disturbed: Option<usize>) -> (Option<u32>, Vec<u32>) {
        let mut steps: Vec<(u32, bool)> = Vec::new();
        while let Some(users) = next_users(&steps, 100, 50_000, |passed| passed.map_or(1_000.0, |step| f64::from(step.0 * 2))) {
            steps.push((users, users <= limit && disturbed != Some(steps.len())));
        }
        (bounds(&steps).0.map(|step| step.0), steps.iter().map(|step| step.0).collect())
    }

    #[test]
    fn the_search_grows_bisects_and_repeats_the_last_failure() {
        assert_eq!(search(5_300, None), (Some(5_200), vec![1_000, 2_000, 4_000, 8_000, 6_000, 5_000, 5_500, 5_200, 5_500]));
        assert_eq!(search(0, None), (None, vec![1_000, 500, 200, 100, 100]));
        assert_eq!(search(u32::MAX, None).0, Some(50_000));
    }

    #[test]
    fn a_search_that_is_cut_short_is_not_precise() {
        let steps = [(100_u32, true), (400, false), (200, true), (300, false), (300, false)];
        let precise: Vec<_> = (1..=steps.len()).filter(|count| is_precise(&steps[..*count], 100)).collect();
        assert_eq!(precise, [5]);
    }

    #[test]
    fn one_disturbed_step_does_not_change_the_precision() {
        for limit in (100..40_000).step_by(700) {
            for disturbed in 0..12 {
                let (found, steps) = search(limit, Some(disturbed));
                assert!(found.is_some_and(|found| found <= limit && limit - found <= limit / RESOLUTION), "{limit}: {steps:?}");
            }
        }
    }
}
