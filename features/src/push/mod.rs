//! Sends one push to one device through Web Push, FCM or APNs. Who is notified, and retrying, are up to `notify`.

mod apns;
mod encrypt;
mod fcm;
mod payload;
mod response;
mod web;

use std::sync::Arc;
use std::time::Duration;

use metrics::{Counter, counter};
use quick_cache::sync::Cache;
use schema::record::PushDevice;
use schema::rest::PushProvider;
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};

pub use apns::{Apns, ApnsConfig};
pub use encrypt::encrypt;
pub use fcm::Fcm;
pub use payload::{Payload, PayloadKind};
pub use response::Failure;
pub use web::WebPush;
pub(crate) use web::accepts_silent_push;

use crate::platform::fault::Fault;

/// How long a push service keeps a push for a device that is offline.
const TTL_S: u64 = 24 * 3600;
const REQUESTS_PER_SERVICE: usize = 128;
const QUEUED_PER_SERVICE: usize = 10_000;
const QUEUE_TIMEOUT: Duration = Duration::from_secs(5);
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// The longest that `Gateway::send` takes.
pub(crate) const SEND_TIME_MAX: Duration = QUEUE_TIMEOUT.saturating_add(REQUEST_TIMEOUT);

/// The mobile push services that the operator has configured.
#[derive(Default)]
pub struct Mobile {
    pub fcm: Option<Fcm>,
    pub apns: Option<Apns>,
}

impl Mobile {
    /// Fails if the last push to one of the services did. Web Push has many services, which users choose.
    pub fn check(&self) -> Result<(), String> {
        let failure_of = |(name, provider)| Some(format!("{name} failed the last push: {}", self.fault_of(provider)?.check().err()?));
        let failures: Vec<String> = [("FCM", PushProvider::Fcm), ("APNs", PushProvider::Apns)].into_iter().filter_map(failure_of).collect();
        if failures.is_empty() { Ok(()) } else { Err(failures.join("; ")) }
    }

    fn fault_of(&self, provider: PushProvider) -> Option<&Fault> {
        match provider {
            PushProvider::Web => None,
            PushProvider::Fcm => self.fcm.as_ref().map(|fcm| &fcm.fault),
            PushProvider::Apns => self.apns.as_ref().map(|apns| &apns.fault),
        }
    }
}

/// Each push service has limits of its own, so that an outage delays no other service.
struct Lane {
    queued: Semaphore,
    requests: Semaphore,
}

pub struct Gateway {
    pub web: WebPush,
    mobile: Arc<Mobile>,
    lanes: Cache<String, Arc<Lane>>,
    /// By subscription: `Retry-After` also applies to later messages.
    paused_until: Cache<String, Instant>,
}

impl Gateway {
    pub fn new(web: WebPush, mobile: Arc<Mobile>) -> Self {
        let gateway = Self { web, mobile, lanes: Cache::new(1_024), paused_until: Cache::new(QUEUED_PER_SERVICE) };
        for provider in gateway.providers() {
            for result in ["sent", "retry", "rejected", "gone"] {
                requests(provider, result).increment(0);
            }
        }
        gateway
    }

    pub fn providers(&self) -> Vec<PushProvider> {
        let fcm = self.mobile.fcm.is_some();
        let apns = self.mobile.apns.is_some();
        [Some(PushProvider::Web), fcm.then_some(PushProvider::Fcm), apns.then_some(PushProvider::Apns)].into_iter().flatten().collect()
    }

    pub async fn send(&self, device: &PushDevice, payload: &Payload) -> Result<(), Failure> {
        // Dropped rather than held, because a push is of no use long after its message.
        if self.web.outbound.is_paused() {
            return Err(Failure::Rejected(crate::outbound::PAUSED.into()));
        }
        let after = self.paused_until.get(&device.id).and_then(|until| until.checked_duration_since(Instant::now()));
        if after.is_some() {
            return Err(Failure::Temporary { detail: "the push service asked for a pause".into(), after });
        }
        let result = self.send_in_lane(device, payload).await;
        if let Err(Failure::Temporary { after: Some(after), .. }) = &result {
            self.paused_until.insert(device.id.clone(), Instant::now() + *after);
        }
        let label = match &result {
            Ok(()) => "sent",
            Err(Failure::Temporary { .. }) => "retry",
            Err(Failure::Rejected(_)) => "rejected",
            Err(Failure::Gone(_)) => "gone",
        };
        requests(device.provider, label).increment(1);
        let detail = match &result {
            Ok(()) | Err(Failure::Gone(_)) => None,
            Err(Failure::Temporary { detail, .. } | Failure::Rejected(detail)) => Some(detail.as_str()),
        };
        if let Some(detail) = detail {
            tracing::warn!(service = service_of(device), detail, "push failed");
        }
        if let Some(fault) = self.mobile.fault_of(device.provider) {
            fault.set(detail);
        }
        result
    }

    async fn send_in_lane(&self, device: &PushDevice, payload: &Payload) -> Result<(), Failure> {
        let new_lane = || Arc::new(Lane { queued: Semaphore::new(QUEUED_PER_SERVICE), requests: Semaphore::new(REQUESTS_PER_SERVICE) });
        let lane = self.lanes.get_or_insert_with(&service_of(device), || Ok::<_, Failure>(new_lane()))?;
        let backlog = || Failure::temporary("too many pushes are waiting for this service");
        let _queued = lane.queued.try_acquire().map_err(|_| backlog())?;
        let _request = timeout(QUEUE_TIMEOUT, lane.requests.acquire()).await.map_err(|_| backlog())?;
        // Boxed so that a queued push takes little memory.
        let request = Box::pin(self.request(device, payload));
        timeout(REQUEST_TIMEOUT, request).await.map_err(|_| Failure::temporary("the push service did not respond in time"))?
    }

    async fn request(&self, device: &PushDevice, payload: &Payload) -> Result<(), Failure> {
        match (device.provider, &self.mobile.fcm, &self.mobile.apns) {
            (PushProvider::Web, _, _) => self.web.send(device, payload).await,
            (PushProvider::Fcm, Some(fcm), _) => fcm.send(&device.address, payload).await,
            (PushProvider::Apns, _, Some(apns)) => apns.send(&device.address, payload).await,
            _ => Err(Failure::Rejected("the provider is not configured on this node".into())),
        }
    }
}

fn service_of(device: &PushDevice) -> String {
    match device.provider {
        PushProvider::Web => web::origin(&device.address),
        provider => name(provider).to_owned(),
    }
}

fn name(provider: PushProvider) -> &'static str {
    match provider {
        PushProvider::Web => "web",
        PushProvider::Fcm => "fcm",
        PushProvider::Apns => "apns",
    }
}

fn requests(provider: PushProvider, result: &'static str) -> Counter {
    counter!(
        description: "Push attempts by result: `sent`, `retry` (temporary failure), `rejected` or `gone` (the subscription was removed).",
        "hubbub_push_requests_total",
        "provider" => name(provider),
        "result" => result
    )
}
