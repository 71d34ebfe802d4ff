//! Notifications: who is told about a message, and a record of why.
//!
//! The feed `consumer` finds the users whom a message addresses, and leaves large audiences to `fan_out`.
//! `dispatch` applies `decide` to each user, and `send` pushes in the background. `replies` stores followers' inbox entries. A
//! follow-up job is stored only for a push that is slow or failing. Neither the feed nor a job waits for a push service. A push to an
//! active user is `held` in memory until `release` sends or drops it. An open page asks for the same decision through `alert`.

mod accounts;
mod alert;
mod attempted;
mod attention;
mod claim;
mod clear;
mod consumer;
mod decide;
mod devices;
mod digest;
mod dispatch;
mod email;
mod expiry;
mod explain;
mod fan_out;
mod held;
mod inbox;
mod keywords;
mod outbox;
mod owners;
mod personal;
mod plan;
mod preferences;
mod preview;
mod profiles;
mod purpose;
mod quiet_hours;
mod recipients;
mod relay;
mod release;
mod replies;
mod ring;
mod send;
mod subject;
mod subscription;
mod tasks;
mod unstored;
mod watchers;
mod watermark;

use std::sync::Arc;
use std::time::Duration;

use futures_util::FutureExt;
use quick_cache::sync::Cache;
use schema::error::RequestError;
use schema::future::boxed;
use schema::record::{User, VapidKey};
use schema::{ErrorCode, UserId};
use store::memory::{self, Bounds};
use store::{Expect, RecordsExt};
use tokio::sync::OnceCell;
use tokio::task::JoinSet;

use crate::mail::Mailer;
use crate::moderation::Blocks;
use crate::outbound::Outbound;
use crate::platform::cache::{self, Expiring};
use crate::push::{Gateway, Mobile, WebPush};
use crate::server_api::ApiKeys;
use crate::{Host, feed, jobs, now_ms};

pub use claim::ClaimDelivery;
pub use inbox::InboxQuery;

/// Covers events committed, on any node's clock, just before the first node stored the VAPID key.
const START_MARGIN_MS: u64 = 60_000;
const CACHE_ENTRIES: usize = 100_000;
/// Estimates what a profile owns per push device and per login, and for its preferences.
const PROFILE_PART_BYTES: usize = 384;

pub struct Config {
    pub outbound: Outbound,
    /// The operator's `mailto:` or `https:` URL, for push services.
    pub contact: String,
    pub mobile: Arc<Mobile>,
    pub mailer: Option<Mailer>,
    /// The server's external URL, without a trailing slash.
    pub public_url: String,
    pub digest_interval_ms: u64,
    pub api_keys: ApiKeys,
}

pub struct Notifier {
    pub(crate) host: Host,
    config: Config,
    blocks: Blocks,
    jobs: jobs::Queue,
    mail_jobs: jobs::Queue,
    outbox: outbox::Outbox,
    /// The gateway, and the time from which events notify. They need the stored VAPID key.
    ready: OnceCell<(Arc<Gateway>, u64)>,
    watchers: Arc<cache::Cache<watchers::Watchers>>,
    /// The users whose rows in the index of watchers this node has checked.
    keywords_checked: memory::Cache<UserId, ()>,
    /// The digests that this node has scheduled, by user and interval.
    digests: Cache<(UserId, u64), ()>,
    /// The weeks whose expiry this node has scheduled.
    expiries: Cache<u64, ()>,
    /// The expiry rows that this node has stored, by week and user.
    indexed: Expiring<(u64, UserId), ()>,
    profiles: Expiring<UserId, Arc<profiles::Profile>>,
    /// The users that pushes name.
    names: Expiring<UserId, Option<Arc<User>>>,
    attempted: Arc<attempted::Attempted>,
    unstored: unstored::Unstored,
    attention: attention::AttentionCache,
    relay: relay::Relay,
    holds: release::Holds,
    fan_outs: fan_out::FanOuts,
}

impl Notifier {
    pub fn start(host: Host, blocks: Blocks, config: Config, tasks: &mut JoinSet<()>) -> Arc<Self> {
        let notifier = Arc::new(Self {
            jobs: jobs::Queue::new(host.clone(), "notify"),
            mail_jobs: jobs::Queue::new(host.clone(), "mail"),
            outbox: outbox::Outbox::new(&host),
            watchers: cache::Cache::new(host.clone(), watchers::Watchers),
            attempted: attempted::Attempted::new(&host),
            attention: attention::AttentionCache::new(&host),
            relay: relay::Relay::new(),
            holds: release::Holds::new(),
            fan_outs: fan_out::FanOuts::new(),
            host,
            config,
            blocks,
            ready: OnceCell::new(),
            keywords_checked: memory::Cache::new(Bounds::LARGE, |_, _| 0),
            digests: Cache::new(CACHE_ENTRIES),
            expiries: Cache::new(64),
            indexed: Expiring::new(Bounds::LARGE, expiry::REINDEX_AFTER, |_, _| 0),
            profiles: Expiring::new(Bounds::up_to(64 << 20), profiles::LIFETIME, |_, profile: &Arc<profiles::Profile>| {
                (1 + profile.account.devices.len() + profile.logins.len()) * PROFILE_PART_BYTES
            }),
            names: Expiring::new(Bounds::LARGE, preview::NAME_LIFETIME, |_, user: &Option<Arc<User>>| {
                user.as_ref().map_or(0, |user| size_of::<User>() + user.name.len() + user.display.len())
            }),
            unstored: unstored::Unstored::new(),
        });
        for result in ["sent", "failed"] {
            crate::mail::messages(result).increment(0);
        }
        send::register_metrics();
        tasks.spawn(notifier.clone().consume().boxed());
        tasks.spawn(notifier.clone().receive_attention_notices(notifier.host.subscribe(relay::TOPIC)).boxed());
        tasks.spawn(notifier.clone().send_attention_notices().boxed());
        tasks.spawn(notifier.clone().follow_moved_sessions().boxed());
        tasks.spawn(notifier.clone().run_holds().boxed());
        tasks.spawn(notifier.clone().run_fan_outs().boxed());
        tasks.spawn(clear::run(notifier.clone()).boxed());
        tasks.spawn(jobs::run(notifier.jobs.clone(), tasks::Runner(notifier.clone())).boxed());
        if notifier.config.mailer.is_some() {
            tasks.spawn(jobs::run(notifier.mail_jobs.clone(), tasks::Runner(notifier.clone())).boxed());
            for queue in notifier.outbox.queues() {
                tasks.spawn(notifier.clone().send_queued_mail(queue.clone()).boxed());
            }
        }
        notifier
    }

    async fn consume(self: Arc<Self>) {
        let since = loop {
            match self.ready().await {
                Ok((_, since)) => break *since,
                Err(_) => tokio::time::sleep(Duration::from_secs(1)).await,
            }
        };
        let events = feed::run(self.host.clone(), consumer::Events::new(self.clone(), since), feed::Limits::default());
        tokio::join!(events, self.claim_earlier_devices());
    }

    async fn gateway(&self) -> Result<&Arc<Gateway>, RequestError> {
        Ok(&self.ready().await?.0)
    }

    async fn ready(&self) -> Result<&(Arc<Gateway>, u64), RequestError> {
        self.ready.get_or_try_init(|| self.open_gateway()).await.map_err(|error| {
            tracing::warn!(%error, "cannot load the VAPID key; retrying");
            RequestError::from(ErrorCode::Unavailable)
        })
    }

    async fn open_gateway(&self) -> anyhow::Result<(Arc<Gateway>, u64)> {
        boxed(async move {
            loop {
                if let Some((key, _)) = self.host.records().fetch::<VapidKey>(VapidKey::key_of()).await? {
                    let web = WebPush::new(self.config.outbound.clone(), &key.pkcs8, self.config.contact.clone())?;
                    return Ok((Arc::new(Gateway::new(web, self.config.mobile.clone())), key.created_at.saturating_sub(START_MARGIN_MS)));
                }
                let key = VapidKey { pkcs8: WebPush::generate_key()?, created_at: now_ms() };
                self.host.records().store(&key, Expect::Absent).await?;
            }
        })
        .await
    }
}

fn invalid(detail: impl Into<String>) -> RequestError {
    RequestError::new(ErrorCode::BadRequest, detail)
}

/// The first sort key after `sort`.
fn after(sort: &[u8]) -> bytes::Bytes {
    [sort, &[0]].concat().into()
}
