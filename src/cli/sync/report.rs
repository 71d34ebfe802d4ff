//! Prints each change on stdout, and progress and warnings on stderr.

use std::collections::BTreeSet;

use indicatif::{HumanBytes, ProgressBar};
use serde_json::json;

use crate::cli::output;

pub struct Report {
    json: bool,
    spinner: ProgressBar,
    warnings: BTreeSet<String>,
    is_summary_due: bool,
}

impl Report {
    pub fn new(json: bool) -> Self {
        Self { json, spinner: ProgressBar::new_spinner(), warnings: BTreeSet::new(), is_summary_due: true }
    }

    pub fn progress(&self, activity: &str, path: &str) {
        self.spinner.set_message(format!("{activity} {path}"));
    }

    pub fn transfer(&self, path: &str, done: u64, size: u64) {
        self.progress(&format!("{} of {}:", HumanBytes(done), HumanBytes(size)), path);
    }

    pub fn change(&mut self, event: &str, path: &str) {
        self.is_summary_due = true;
        self.print(json!({ "event": event, "path": path }), format!("{event:<10}  {path}"));
    }

    /// Replaces the current warnings, and prints those that are new.
    pub fn warn(&mut self, warnings: BTreeSet<String>) {
        // Dropping the spinner clears its line.
        self.spinner = ProgressBar::new_spinner();
        for warning in warnings.difference(&self.warnings) {
            match self.json {
                true => eprintln!("{}", json!({ "warning": warning })),
                false => eprintln!("hubbub: {}", warning.replace(char::is_control, "?")),
            }
        }
        self.is_summary_due |= warnings != self.warnings;
        self.warnings = warnings;
    }

    pub(crate) fn in_sync(&mut self, files: usize) {
        if std::mem::take(&mut self.is_summary_due) {
            self.print(json!({ "event": "synced", "files": files }), format!("files in sync: {files}"));
            self.spinner = ProgressBar::new_spinner();
        }
    }

    fn print(&self, value: serde_json::Value, text: String) {
        let line = if self.json { value.to_string() } else { text };
        self.spinner.suspend(|| output::print(&format!("{line}\n")));
    }
}
