//! Keeps the integrations that requests depend on in each node's memory.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::Duration;

use schema::error::RequestError;
use schema::record::{ApiKeyRecord, BeforeSendRecord, BotRecord, CommandRecord, WebhookRecord};
use schema::{IntegrationId, UserId};
use tokio::sync::{Mutex, watch};

use super::external_ids::ExternalIds;
use crate::Host;
use crate::platform::rows;

const TOPIC: &str = "integrations";
/// For the changes of offline commands, which send no notice.
const RELOAD_EVERY: Duration = Duration::from_secs(30);
const RETRY: Duration = Duration::from_secs(1);

#[derive(Default, PartialEq)]
pub(crate) struct Snapshot {
    pub keys: HashMap<IntegrationId, Arc<ApiKeyRecord>>,
    pub webhooks: HashMap<IntegrationId, Arc<WebhookRecord>>,
    pub before_send: Option<BeforeSendRecord>,
    pub bots: Vec<UserId>,
    pub commands: Vec<CommandRecord>,
}

#[derive(Clone)]
pub struct Registry {
    pub(crate) host: Host,
    pub(crate) external_ids: Arc<ExternalIds>,
    snapshot: watch::Sender<Arc<Snapshot>>,
    /// Keeps a slow reload from overwriting a later one.
    reloading: Arc<Mutex<()>>,
}

impl Registry {
    /// The registry is empty until the first `reload`.
    pub fn new(host: Host) -> Self {
        Self::with_issuer(host, String::new())
    }

    /// Like `new`. Payloads name a user's issuer only if it is not `default_issuer`.
    pub fn with_issuer(host: Host, default_issuer: String) -> Self {
        let external_ids = Arc::new(ExternalIds::new(host.clone(), default_issuer));
        Self { host, external_ids, snapshot: watch::Sender::new(Arc::default()), reloading: Arc::default() }
    }

    pub(crate) fn is_bot(&self, user: UserId) -> bool {
        self.snapshot.borrow().bots.contains(&user)
    }

    pub(crate) fn current(&self) -> Arc<Snapshot> {
        self.snapshot.borrow().clone()
    }

    pub(crate) fn watch(&self) -> watch::Receiver<Arc<Snapshot>> {
        self.snapshot.subscribe()
    }

    /// Must follow every write. This node uses the change once the call returns, and the others shortly after.
    pub(crate) async fn publish(&self) -> Result<(), RequestError> {
        self.host.broadcast(TOPIC, "");
        self.reload().await
    }

    pub async fn reload(&self) -> Result<(), RequestError> {
        let _reloading = self.reloading.lock().await;
        let (keys, webhooks, before_send, bots, commands) = tokio::try_join!(
            rows::list::<ApiKeyRecord>(&self.host, ApiKeyRecord::partition()),
            rows::list::<WebhookRecord>(&self.host, WebhookRecord::partition()),
            rows::get::<BeforeSendRecord>(&self.host, BeforeSendRecord::key_of()),
            rows::list::<BotRecord>(&self.host, BotRecord::partition()),
            rows::list::<CommandRecord>(&self.host, CommandRecord::partition()),
        )?;
        let snapshot = Snapshot {
            keys: keys.into_iter().map(|key| (key.id, Arc::new(key))).collect(),
            webhooks: webhooks.into_iter().map(|stored| (stored.webhook.id, Arc::new(stored))).collect(),
            before_send,
            bots: bots.into_iter().map(|bot| bot.user).collect(),
            commands,
        };
        if snapshot != *self.current() {
            self.snapshot.send_replace(Arc::new(snapshot));
        }
        Ok(())
    }

    /// Follows the changes that other nodes and the CLI make.
    pub async fn run(self) {
        let mut changes = self.host.subscribe(TOPIC);
        let mut revalidations = self.host.revalidations();
        loop {
            while let Err(error) = self.reload().await {
                tracing::warn!(%error, "cannot load API keys and webhooks; retrying");
                tokio::time::sleep(RETRY).await;
            }
            tokio::select! {
                _ = changes.recv() => {}
                Ok(()) = revalidations.changed() => {}
                () = tokio::time::sleep(RELOAD_EVERY) => {}
            }
            while changes.try_recv().is_ok() {}
        }
    }
}
