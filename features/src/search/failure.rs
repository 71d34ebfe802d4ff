//! Describes failures of the index, and tracks whether it refuses the writes of any node.

use std::time::Duration;

use parking_lot::Mutex;
use search::{IndexPolicy, OpenSearch, OpenSearchConfig, Refused};
use tokio::sync::Notify;
use tokio::time::{Instant, sleep};

use crate::Host;
use crate::outbound::{self, Refusal};
use crate::platform::fault::Fault;
use crate::platform::host::next_notice;

const TOPIC: &str = "search-refused";
const REPORT_EVERY: Duration = Duration::from_secs(1);
const REPORT_TTL: Duration = Duration::from_secs(3);

/// Runs a node's operations on a scratch index. `Ok(Some(_))` is a warning.
pub async fn check_opensearch(client: reqwest::Client, config: OpenSearchConfig, policy: IndexPolicy) -> Result<Option<String>, String> {
    let password = config.password.clone();
    match OpenSearch::new(client, config).with_policy(policy).check().await {
        Ok(warning) => Ok(warning.map(|error| describe(&error, &password))),
        Err(error) => Err(describe(&error, &password)),
    }
}

/// The error and its causes, with OpenSearch's own reason but without the password.
pub(super) fn describe(error: &anyhow::Error, password: &str) -> String {
    let mut parts = Vec::new();
    for cause in error.chain() {
        if let Some(error) = cause.downcast_ref::<reqwest::Error>() {
            parts.push(outbound::describe(error));
            break;
        }
        parts.push(match cause.downcast_ref::<Refused>() {
            Some(Refused { status, body }) => {
                format!("OpenSearch returned {}", Refusal::parse(status.as_u16(), body.to_string().as_bytes(), &[password]))
            }
            None => cause.to_string(),
        });
    }
    parts.join(": ")
}

/// A node indexes only its own rooms but searches all of them, so nodes tell each other while their writes fail.
#[derive(Default)]
pub(super) struct WriteFailures {
    /// The outcome of this node's last write.
    pub local: Fault,
    failed: Notify,
    reported_at: Mutex<Option<Instant>>,
}

impl WriteFailures {
    pub fn record(&self, failure: Option<&str>) {
        self.local.set(failure);
        if failure.is_some() {
            self.failed.notify_one();
        }
    }

    pub(crate) fn is_any_failing(&self) -> bool {
        self.local.check().is_err() || self.reported_at.lock().is_some_and(|at| at.elapsed() < REPORT_TTL)
    }

    /// Runs until the future is dropped.
    pub async fn share(&self, host: &Host) {
        tokio::join!(self.report(host), self.listen(host));
    }

    async fn report(&self, host: &Host) {
        loop {
            self.failed.notified().await;
            while self.local.check().is_err() {
                host.broadcast(TOPIC, "");
                sleep(REPORT_EVERY).await;
            }
        }
    }

    async fn listen(&self, host: &Host) {
        let mut notices = host.subscribe(TOPIC);
        while next_notice(&mut notices).await.is_some() {
            *self.reported_at.lock() = Some(Instant::now());
        }
    }
}
