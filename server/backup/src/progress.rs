//! Shows how far a long pass over the files has come: on a terminal, or in a server's log.

use std::time::{Duration, Instant};

use indicatif::{HumanBytes, ProgressBar, ProgressFinish};

const LOG_INTERVAL: Duration = Duration::from_secs(10);

pub struct Progress {
    action: &'static str,
    spinner: ProgressBar,
    logged: Instant,
}

impl Progress {
    pub fn new(action: &'static str) -> Self {
        Self { action, spinner: ProgressBar::new_spinner().with_finish(ProgressFinish::AndClear), logged: Instant::now() }
    }

    pub fn set(&mut self, bytes: u64) {
        self.spinner.set_message(format!("{} files: {}", self.action, HumanBytes(bytes)));
        if self.logged.elapsed() > LOG_INTERVAL {
            tracing::info!(bytes, "{} files", self.action);
            self.logged = Instant::now();
        }
    }
}
