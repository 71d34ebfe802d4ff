//! Pure. Counts why the users' connections ended, so that every reconnect in a report has a cause.

use std::collections::BTreeMap;
use std::fmt;

use serde::{Deserialize, Serialize};

/// Why a connection ended that had received `ready`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// A `reconnect` named a node that the user knows.
    SentToNode,
    AskedToReconnect,
    CloseCode(u16),
    Reset,
    Silent,
    Scenario,
}

impl fmt::Display for Cause {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::SentToNode => out.write_str("sent to a named node"),
            Self::AskedToReconnect => out.write_str("asked to reconnect"),
            Self::CloseCode(code) => write!(out, "closed with {code}"),
            Self::Reset => out.write_str("lost without a close code"),
            Self::Silent => out.write_str("dropped after an unanswered ping"),
            Self::Scenario => out.write_str("cut by the scenario"),
        }
    }
}

type Counts = BTreeMap<String, u64>;

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Disconnects {
    during_stage: Counts,
    /// During the set-up, or since the previous checkpoint.
    before_stage: Counts,
    /// Connection attempts of the stage that did not reach `ready`.
    pub failed_attempts: u64,
    pub token_refreshes: u64,
}

impl Disconnects {
    pub fn record(&mut self, cause: Cause) {
        *self.during_stage.entry(cause.to_string()).or_default() += 1;
    }

    pub(crate) fn start_stage(&mut self) {
        add(&mut self.before_stage, &std::mem::take(&mut self.during_stage));
        self.failed_attempts = 0;
    }

    pub fn merge(mut self, other: &Self) -> Self {
        add(&mut self.during_stage, &other.during_stage);
        add(&mut self.before_stage, &other.before_stage);
        self.failed_attempts += other.failed_attempts;
        self.token_refreshes += other.token_refreshes;
        self
    }

    /// The disconnects during the stage.
    pub fn total(&self) -> u64 {
        self.during_stage.values().sum()
    }
}

impl fmt::Display for Disconnects {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        if !self.during_stage.is_empty() {
            write!(out, "{}; ", list(&self.during_stage))?;
        }
        write!(out, "{} failed attempts, {} token refreshes", self.failed_attempts, self.token_refreshes)?;
        if !self.before_stage.is_empty() {
            write!(out, "; before the stage: {}", list(&self.before_stage))?;
        }
        Ok(())
    }
}

fn add(sum: &mut Counts, counts: &Counts) {
    for (cause, count) in counts {
        *sum.entry(cause.clone()).or_default() += count;
    }
}

fn list(counts: &Counts) -> String {
    let entries: Vec<String> = counts.iter().map(|(cause, count)| format!("{count} {cause}")).collect();
    entries.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn disconnects_of_the_set_up_do_not_count_for_the_first_stage() {
        let mut worker = Disconnects { failed_attempts: 9, ..Disconnects::default() };
        worker.record(Cause::AskedToReconnect);
        worker.start_stage();
        worker.record(Cause::SentToNode);
        worker.record(Cause::CloseCode(4002));
        worker.failed_attempts += 1;
        let both = worker.clone().merge(&worker);
        assert_eq!(both.total(), 4);
        assert_eq!(
            both.to_string(),
            "2 closed with 4002, 2 sent to a named node; 2 failed attempts, 0 token refreshes; before the stage: 2 asked to reconnect"
        );
    }
}
