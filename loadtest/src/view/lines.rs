//! Turns run events into rate-limited plain lines for logs, pipes and CI.

use std::time::{Duration, Instant};

use crate::report::screen::ms;
use crate::report::{Fault, Moment};
use crate::run::RunEvent;

/// The minimum time between two lines of the same kind.
const LINE_INTERVAL: Duration = Duration::from_secs(5);

#[derive(Debug, Default)]
pub(crate) struct LineLogger {
    /// The preparation step that was logged last, and when.
    last_step: Option<(&'static str, Instant)>,
    last_second_line: Option<Instant>,
}

impl LineLogger {
    pub fn print(&mut self, event: &RunEvent) {
        self.line_at(event, Instant::now()).iter().for_each(|line| eprintln!("{line}"));
    }

    fn line_at(&mut self, event: &RunEvent, now: Instant) -> Option<String> {
        Some(match event {
            RunEvent::Preparing { step: what, done, total } => {
                let is_new = self.last_step.is_none_or(|(step, _)| step != *what);
                let is_due = self.last_step.is_some_and(|(_, at)| now.duration_since(at) >= LINE_INTERVAL);
                if !is_new && !is_due && done < total {
                    return None;
                }
                // A completed step is logged only once; its timestamp is then set in the future.
                if done == total && self.last_step.is_some_and(|(step, at)| step == *what && at > now) {
                    return None;
                }
                self.last_step = Some((what, if done == total { now + Duration::from_secs(86_400) } else { now }));
                format!("{what}: {done} of {total}")
            }
            RunEvent::Instruction(instruction) => instruction.clone(),
            RunEvent::Started { duration_s, .. } => format!("run started, {duration_s:.0} s"),
            RunEvent::Fault(fault) => fault_line(fault),
            RunEvent::Converging => "waiting for deliveries".to_owned(),
            RunEvent::Auditing => "checking the history".to_owned(),
            RunEvent::Second(second) => {
                if self.last_second_line.is_some_and(|at| now.duration_since(at) < LINE_INTERVAL) {
                    return None;
                }
                self.last_second_line = Some(now);
                second_line(&second.0)
            }
        })
    }
}

pub(crate) fn fault_line(fault: &Fault) -> String {
    let until = fault.until_s.map_or_else(String::new, |until| format!(", recovered at {until:.2} s"));
    format!("fault at {:.2} s: {} {}{until}", fault.at_s, fault.name, fault.detail)
}

fn second_line(moment: &Moment) -> String {
    let stats = |name: &str| moment.actions.get(name).cloned().unwrap_or_default();
    let post = stats("post");
    let deliver = stats("deliver");
    let viewers = moment.actions.get("viewer_deliver").map(|it| format!(", {} to viewers p99 {} ms", it.count, ms(it.p99_us)));
    let violations = if moment.violations > 0 { format!(", {} VIOLATIONS", moment.violations) } else { String::new() };
    format!(
        "{:>5.0} s  {} connections, {} posts/s p99 {} ms, {} deliveries/s p99 {} ms{}, {} in flight, harness lag p99 {} ms, CPU {:.0} %{violations}",
        moment.at_s,
        moment.connections,
        post.count,
        ms(post.p99_us),
        deliver.count,
        ms(deliver.p99_us),
        viewers.unwrap_or_default(),
        moment.unanswered,
        ms(moment.lag_p99_us),
        moment.generator_cpu_percent,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_step_is_logged_periodically_and_its_completion_once() {
        let (mut logger, started) = (LineLogger::default(), Instant::now());
        let mut output = Vec::new();
        for done in 1..=1_000 {
            let event = RunEvent::Preparing { step: "signing up", done, total: 1_000 };
            output.extend(logger.line_at(&event, started + Duration::from_millis(20) * done));
        }
        // The connect loop reports its final count twice.
        output.extend(
            logger.line_at(&RunEvent::Preparing { step: "signing up", done: 1_000, total: 1_000 }, started + Duration::from_secs(21)),
        );
        assert_eq!(output.first().map(String::as_str), Some("signing up: 1 of 1000"));
        assert_eq!(output.last().map(String::as_str), Some("signing up: 1000 of 1000"));
        assert_eq!(output.len(), 5, "{output:?}");
        let next = RunEvent::Preparing { step: "making rooms", done: 1, total: 9 };
        assert_eq!(logger.line_at(&next, started).as_deref(), Some("making rooms: 1 of 9"));
    }

    #[test]
    fn violations_appear_in_the_status_line() {
        assert!(second_line(&Moment { violations: 2, ..Moment::default() }).contains("2 VIOLATIONS"));
    }
}
