//! Enables features on running nodes, waits for their background work, and collects evidence of it.

use std::convert::Infallible;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use futures_util::stream::{self, StreamExt, TryStreamExt};
use hyper::Method;
use schema::EventBody;
use schema::error::Reason;
use schema::rest::{SearchBackend, SearchResults, SearchStatus};
use serde_json::{Value, json};

use super::dataset::Dataset;
use super::receiver::Receiver;
use super::server::send;
use super::variant::{Evidence, Feature};
use crate::client::{Api, Error, Target, attention};
use crate::process::Process;
use crate::report::{RunReport, Verdict, screen};
use crate::users::{self, TestUser};

const BLOCKED_PHRASE: &str = "free spins";
const CONCURRENT_REQUESTS: usize = 32;
const WAIT_MAX: Duration = Duration::from_secs(60);
/// Each poll of the node costs it CPU time that counts in the result.
const NODE_POLL_INTERVAL: Duration = Duration::from_millis(500);
const RECEIVER_POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Job queues poll once a second, so an idle one lags by about that much.
const JOB_LAG_S_MAX: f64 = 2.0;

pub(crate) struct Features<'a> {
    pub enabled: &'a [Feature],
    pub dataset: &'a Dataset,
    pub nodes: Vec<&'a Process>,
    pub target: Target,
    pub receiver: &'a Receiver,
}

impl Features<'_> {
    fn api(&self, user: &TestUser) -> Api {
        Api::signed_in(self.target, &user.tokens.access)
    }

    /// For requests after the load, which can outlast the dataset's access tokens.
    async fn sign_in_again(&self, user: &TestUser) -> Result<Api> {
        let signed_in = users::add_all(self.nodes[0], vec![user.name.clone()], true, &|_| {}).await?;
        Ok(self.api(&signed_in[0]))
    }

    fn expected(&self) -> Evidence {
        Evidence::expected(self.enabled, self.dataset.workload.posts, self.dataset.workload.pushes)
    }

    /// Enables the features that are not part of the node's configuration file.
    pub async fn enable(&self) -> Result<()> {
        if self.enabled.contains(&Feature::Moderation) {
            self.save_rules().await.context("cannot save the moderation rules")?;
        }
        if self.enabled.contains(&Feature::Notifications) {
            self.subscribe_users().await.context("cannot create a push subscription")?;
        }
        if self.enabled.contains(&Feature::Webhook) {
            let webhook = json!({ "url": self.receiver.webhook_url(), "events": ["message.created"] });
            let admin = self.api(&self.dataset.admin);
            send::<Value>(&admin, Method::POST, "/v1/webhooks", &webhook).await.context("cannot create the webhook")?;
        }
        Ok(())
    }

    /// Saves the recommended rules, a word list and a domain list for the whole server.
    async fn save_rules(&self) -> Result<()> {
        let admin = self.api(&self.dataset.admin);
        let mut body: Value = admin.call(Method::GET, "/v1/moderation/default-rules", None).await?;
        body["rules"].as_array_mut().context("the recommended rules are not a list")?.extend([
            json!({ "name": "Gambling", "kind": "words", "values": ["casino*", "jackpot", BLOCKED_PHRASE], "action": "block" }),
            json!({ "name": "Spam links", "kind": "blocked_links", "values": ["spam.example"], "action": "block" }),
        ]);
        send::<Value>(&admin, Method::POST, "/v1/moderation/server/rules", &body).await?;
        Ok(())
    }

    async fn subscribe_users(&self) -> Result<()> {
        // The server derives a new key for every push, so sharing one subscription key saves it no work.
        let key_pair = rcgen::KeyPair::generate_for(&rcgen::PKCS_ECDSA_P256_SHA256)?;
        let public_key = URL_SAFE_NO_PAD.encode(key_pair.public_key_raw());
        let keys = &json!({ "p256dh": public_key, "auth": URL_SAFE_NO_PAD.encode(rand::random::<[u8; 16]>()) });
        let offline = self.dataset.offline.iter().map(|user| (user, self.receiver.push_url(&user.name)));
        // Online users get pushes once their attention lapses, which must not make up for missing pushes to offline users.
        let online = self.dataset.online.iter().map(|user| (user, self.receiver.uncounted_push_url(&user.name)));
        let subscribers: Vec<_> = offline.chain(online).collect();
        let requests = subscribers.into_iter().map(|(user, endpoint)| async move {
            let subscription = json!({ "endpoint": endpoint, "keys": keys });
            send::<Value>(&self.api(user), Method::POST, "/v1/push/subscriptions", &subscription).await.map(drop)
        });
        Ok(stream::iter(requests).buffer_unordered(CONCURRENT_REQUESTS).try_collect().await?)
    }

    /// Makes the online users active, so that their pushes are held. [`Self::while_attending`] must follow within half a minute.
    pub async fn begin_attention(&self) -> Result<()> {
        if !self.enabled.contains(&Feature::Notifications) {
            return Ok(());
        }
        self.report_attention(&self.dataset.online, |_| Instant::now()).await.context("cannot report attention")
    }

    /// Whether the online users must and can repeat their attention reports over their sockets.
    pub async fn attends_over_socket(&self) -> Result<bool> {
        if !self.enabled.contains(&Feature::Notifications) {
            return Ok(false);
        }
        attention::is_supported(self.target, &self.dataset.admin).await.context("cannot report attention over the socket")
    }

    /// Runs `work`. Meanwhile the online users repeat their attention reports over REST, unless their sockets carry them.
    pub async fn while_attending<T>(&self, is_over_socket: bool, work: impl Future<Output = Result<T>>) -> Result<T> {
        tokio::select! {
            result = work => result,
            Err(error) = self.repeat_attention(), if !is_over_socket && self.enabled.contains(&Feature::Notifications) => Err(error),
        }
    }

    async fn repeat_attention(&self) -> Result<Infallible> {
        let mut users = self.dataset.online.clone();
        let spacing = attention::INTERVAL / users.len() as u32;
        let mut round = Instant::now();
        loop {
            let at = move |index: usize| round + spacing * index as u32;
            if let Err(error) = self.report_attention(&users, at).await {
                let is_expired = matches!(&error, Error::Problem(problem) if problem.status == 401);
                ensure!(is_expired, "cannot report attention: {error}");
                // A long load outlasts the access tokens, and the connections use up the refresh tokens.
                users = users::add_all(self.nodes[0], users.iter().map(|user| user.name.clone()).collect(), true, &|_| {}).await?;
                self.report_attention(&users, at).await.context("cannot report attention")?;
            }
            round += attention::INTERVAL;
        }
    }

    /// `at` gives the time of each user's report, by index.
    async fn report_attention(&self, users: &[TestUser], at: impl Fn(usize) -> Instant) -> Result<(), Error> {
        let mut requests = Vec::new();
        for (index, user) in users.iter().enumerate() {
            let api = self.api(user);
            let due = at(index);
            requests.push(async move {
                tokio::time::sleep_until(due.into()).await;
                let report = schema::wire::to_json(&json!({ "active": true }));
                api.send(Method::PUT, "/v1/push/attention", Some(("application/json", report)), None).await.map(drop)
            });
        }
        stream::iter(requests).buffer_unordered(CONCURRENT_REQUESTS).try_collect().await
    }

    /// Waits until the receiver has all webhook events and pushes of the load.
    pub async fn wait_until_delivered(&self) -> Result<()> {
        let expected = self.expected();
        let started = Instant::now();
        loop {
            let webhooks = self.receiver.webhooks();
            let pushes = self.receiver.pushes();
            if webhooks >= expected.webhooks && pushes >= expected.pushes {
                return Ok(());
            }
            ensure!(
                started.elapsed() < WAIT_MAX,
                "only {webhooks} of {} webhook events and {pushes} of {} pushes arrived",
                expected.webhooks,
                expected.pushes
            );
            tokio::time::sleep(RECEIVER_POLL_INTERVAL).await;
        }
    }

    /// Waits until the index is written and no feed consumer or job queue has a backlog.
    pub async fn wait_until_idle(&self) -> Result<()> {
        let admin = self.sign_in_again(&self.dataset.admin).await?;
        let started = Instant::now();
        while !self.is_idle(&admin).await? {
            ensure!(started.elapsed() < WAIT_MAX, "background work did not finish within {} s", WAIT_MAX.as_secs());
            tokio::time::sleep(NODE_POLL_INTERVAL).await;
        }
        Ok(())
    }

    async fn is_idle(&self, admin: &Api) -> Result<bool> {
        if search_status(admin).await?.pending > 0 {
            return Ok(false);
        }
        for node in &self.nodes {
            if !self.is_node_idle(node).await? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    async fn is_node_idle(&self, node: &Process) -> Result<bool> {
        let scans = node.metric_by_labels("hubbub_feed_pending_scans").await?;
        let has_started = |feature, consumer| !self.enabled.contains(&feature) || scans.iter().any(|(labels, _)| labels.contains(consumer));
        Ok(has_started(Feature::Search, "search")
            && has_started(Feature::Webhook, "webhook")
            && scans.iter().all(|(_, slots)| *slots == 0.0)
            && node.metric("hubbub_feed_lag_seconds").await? == 0.0
            && node.metric_by_labels("hubbub_jobs_lag_seconds").await?.iter().all(|(_, lag)| *lag <= JOB_LAG_S_MAX))
    }

    /// Checks the run and that exactly the enabled features worked. It follows the audit, because an accepted probe adds a message.
    pub async fn verify(&self, report: &RunReport) -> Result<Evidence> {
        ensure!(report.verdict == Verdict::Green, "delivery verification failed\n{}", screen::screen(report));
        let posts = self.dataset.workload.posts;
        ensure!(report.integrity.acked == posts, "the server accepted {} of {posts} posts", report.integrity.acked);
        let webhooks = self.receiver.webhooks();
        let pushes = self.receiver.pushes();
        let admin = self.sign_in_again(&self.dataset.admin).await?;
        let indexed = search_status(&admin).await?.documents.unwrap_or(0);
        let Dataset { workload, online, rooms, .. } = self.dataset;
        let member = self.sign_in_again(&online[workload.population.rooms[workload.first_room].members[0] as usize]).await?;
        let (room, head) = rooms[workload.first_room];

        let page = member.page_after(room, head, 1).await.context("cannot read a posted message")?;
        let Some(EventBody::Message(message)) = page.events.first().map(|event| &event.body) else {
            anyhow::bail!("room {room} has no message to search for");
        };
        // The first item is the tracking marker.
        let words: Vec<_> = message.text.split(' ').skip(1).take(3).map(|word| word.trim_end_matches('.')).collect();
        let query = format!("/v1/search?type=messages&q={}", words.join("%20"));
        let found: SearchResults = member.call(Method::GET, &query, None).await.context("the search failed")?;
        let search_hit = found.backend != SearchBackend::Scan
            && found.messages.iter().any(|hit| (hit.message.room, hit.message.seq) == (room, head + 1));

        let probe = json!({ "text": format!("claim your {BLOCKED_PHRASE} today") });
        let probe_blocked = match send::<Value>(&member, Method::POST, &format!("/v1/rooms/{room}/messages"), &probe).await {
            Ok(_) => false,
            Err(Error::Problem(problem)) if problem.reason == Some(Reason::ModerationRule) => true,
            Err(error) => return Err(error).context("the moderation probe failed"),
        };
        let evidence = Evidence { indexed, search_hit, probe_blocked, pushes, webhooks };
        evidence.check(&self.expected()).map(|()| evidence)
    }
}

async fn search_status(admin: &Api) -> Result<SearchStatus> {
    admin.call(Method::GET, "/v1/admin/search", None).await.context("cannot read the search status")
}
