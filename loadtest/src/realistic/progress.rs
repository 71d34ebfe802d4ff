//! Progress on standard error: one line per trial, and on a terminal also the current stage.

use std::time::Instant;

use indicatif::{ProgressBar, ProgressFinish};

use super::report::Trial;
use crate::run::RunEvent;

pub struct Progress {
    title: String,
    started: Instant,
    spinner: ProgressBar,
}

impl Progress {
    pub fn start(title: String) -> Self {
        Self { title, started: Instant::now(), spinner: ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear) }
    }

    pub fn stage(&self, stage: &str) {
        self.spinner.set_message(format!("{}: {stage}", self.title));
    }

    pub fn on_event(&self, event: &RunEvent) {
        match event {
            RunEvent::Preparing { step, done, total } => self.stage(&format!("{step}, {done} of {total}")),
            RunEvent::Second(second) => self.stage(&format!("under load for {:.0} s", second.0.at_s)),
            RunEvent::Converging => self.stage("verifying deliveries"),
            _ => {}
        }
    }

    pub fn finish(self, trial: &Trial) {
        self.spinner.finish_and_clear();
        let title = self.title;
        let elapsed_s = self.started.elapsed().as_secs();
        eprintln!("{title}: p99 {:.1} ms, server CPU {:.0} % (took {elapsed_s} s)", trial.deliver_p99_ms, trial.server_cpu_percent);
    }
}
