//! A run's accounts and rooms on a server that outlives it: the checks before they are created, their creation and their removal.

mod cleanup;
pub mod limits;
mod server_api;

use std::fmt;
use std::ops::Range;
use std::str::FromStr;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use futures_util::stream::{self, StreamExt, TryStreamExt};
use hyper::Method;
use serde_json::Value;

pub use server_api::ServerApi;

use crate::client::{Api, Error, Target};
use crate::scenario::Scenario;
use crate::users::{OnProgress, TestUser, sign_up_one, source};

const CONCURRENT_REQUESTS: usize = 8;
const FIRST_RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// Names everything that a run may create, so a cleanup needs no list and cannot touch other data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RunId {
    tag: u32,
    /// Per cluster or independent node. Account 0 only probes the limits.
    accounts: u32,
    rooms: u32,
}

impl RunId {
    pub fn prefix(self) -> String {
        format!("load-{:08x}-", self.tag)
    }

    /// The username or external ID of the account or room with this number.
    pub fn name(self, number: u32) -> String {
        format!("{}{number}", self.prefix())
    }
}

impl fmt::Display for RunId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:08x}-{}-{}", self.tag, self.accounts, self.rooms)
    }
}

impl FromStr for RunId {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parse = || {
            let (tag, counts) = text.split_once('-')?;
            let (accounts, rooms) = counts.split_once('-')?;
            Some(Self { tag: u32::from_str_radix(tag, 16).ok()?, accounts: accounts.parse().ok()?, rooms: rooms.parse().ok()? })
        };
        parse().ok_or("expected the ID that the run printed, such as 5f3a9c01-201-117")
    }
}

/// How a run creates its data, and how far it has got.
pub struct Deployment {
    pub id: RunId,
    /// Without a key, accounts sign up with `password`.
    pub api_key: Option<String>,
    pub is_cluster: bool,
    password: String,
    /// No account with this number or a higher one exists.
    requested_accounts: AtomicU32,
}

impl Deployment {
    /// `scenario` must already be divided among the nodes.
    pub fn new(scenario: &Scenario, api_key: Option<String>, is_cluster: bool) -> Self {
        let accounts = scenario.population.accounts().div_ceil(scenario.population.nodes()) + 1;
        let id = RunId { tag: rand::random(), accounts, rooms: scenario.rooms.iter().map(|rooms| rooms.count).sum() };
        // The suffix lets tests detect a password in a log.
        let password = format!("{:032x} canary-q7x", rand::random::<u128>());
        Self { id, api_key, is_cluster, password, requested_accounts: AtomicU32::new(0) }
    }

    /// Makes the ID cover this many accounts and rooms.
    pub(crate) fn extend_to(&mut self, accounts: u32, rooms: u32) {
        self.id.accounts = self.id.accounts.max(accounts + 1);
        self.id.rooms = self.id.rooms.max(rooms);
    }

    pub fn server_api(&self, target: Target) -> Option<ServerApi> {
        self.api_key.as_ref().map(|key| ServerApi::new(target, key))
    }

    /// Fails unless the run can create accounts without admin rights. Changes nothing on the server.
    pub async fn check_access(&self, target: Target) -> Result<()> {
        let node = target.node;
        let api = Api::anonymous(target);
        let response = tokio::time::timeout(FIRST_RESPONSE_TIMEOUT, api.call::<Value>(Method::GET, "/v1/server", None)).await;
        let info = match response.with_context(|| format!("{node} accepts connections but does not respond; is it a Hubbub node?"))? {
            Ok(info) => info,
            Err(Error::Problem(problem)) if problem.status == 404 && target.url.is_some_and(|url| !url.path.is_empty()) => {
                bail!("{node} does not serve the API under this path; check the path in --node")
            }
            // The first release lacks this route.
            Err(Error::Problem(problem)) if problem.status == 404 => Value::Null,
            Err(error) => bail!("{node} did not respond like a Hubbub node ({error}); check the port and the scheme (http:// or https://)"),
        };
        if let Some(api) = self.server_api(target) {
            return api.check_scopes().await;
        }
        ensure!(info["signup"].as_str().is_none_or(|policy| policy == "open"), "sign-up is not open on {node}; pass --api-key-file");
        Ok(())
    }

    async fn create_user(&self, target: Target, number: u32) -> Result<TestUser> {
        self.requested_accounts.fetch_max(number + 1, Ordering::Relaxed);
        let name = self.id.name(number);
        let user = match self.server_api(target) {
            Some(api) => api.create_user(&name).await,
            None => sign_up_one(target, &name, &self.password).await,
        };
        user.with_context(|| format!("cannot create the account {name}"))
    }

    /// `sources` selects the first loopback source address; `None` uses the machine's default.
    pub async fn create_users(
        &self,
        target: Target,
        sources: Option<u32>,
        numbers: Range<u32>,
        on_progress: OnProgress<'_>,
    ) -> Result<Vec<TestUser>> {
        let users = stream::iter(numbers).map(|n| async move {
            let from = Target { source: sources.map(|first| source(first, n)), ..target };
            self.create_user(from, n + 1).await.inspect(|_| on_progress(n + 1))
        });
        users.buffered(CONCURRENT_REQUESTS).try_collect().await
    }
}
