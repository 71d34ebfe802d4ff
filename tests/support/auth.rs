//! An `Auth` on a simulated store, and the credentials that tests sign up with.

use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{SystemTime, UNIX_EPOCH};

use actors::Node;
use features::Host;
use features::integrations::Registry;
use features::webhooks::Notices;
use hubbub_auth::{Access, Auth, Config, Dependencies, Error, Identity, Origin, SignUpPolicy, SignedIn};
use schema::rest::{SignUp, SignUpMode};
use schema::{DeviceId, ErrorCode};
use store::{Records, SimStore};
use uuid::Uuid;

pub const PASSWORD: &str = "correct horse battery";

/// An `Auth` over its own store, with a clock that tests can advance.
pub struct TestAuth {
    pub auth: Auth,
    pub records: Arc<dyn Records>,
    pub store: SimStore,
    ahead_ms: Arc<AtomicU64>,
    config: Config,
    setup: FirstSignUp,
}

impl TestAuth {
    pub async fn new() -> Self {
        Self::with(Config { passwords_waiting_max: 1000, ..Config::default() }).await
    }

    /// Sign-up is open unless `config` chooses a policy.
    pub async fn with(mut config: Config) -> Self {
        if config.signup == SignUpPolicy::Auto {
            config.signup = SignUpPolicy::Open;
        }
        loadtest::process::raise_open_files();
        let store = SimStore::default();
        let records: Arc<dyn Records> = Arc::new(store.clone());
        let ahead_ms = Arc::new(AtomicU64::new(0));
        let auth = open_ahead(&records, &config, &ahead_ms, |_| {}).await;
        Self { auth, records, store, ahead_ms, config, setup: FirstSignUp::default() }
    }

    /// Opens a second `Auth` on the same store, as a restarted or different node would.
    pub async fn restarted(&self) -> Auth {
        open_ahead(&self.records, &self.config, &self.ahead_ms, |_| {}).await
    }

    /// Replaces `auth` with a restarted one whose dependencies are changed.
    pub async fn with_dependencies(mut self, change: impl FnOnce(&mut Dependencies)) -> Self {
        self.auth = self.restarted_with_dependencies(change).await;
        self
    }

    pub async fn restarted_with_dependencies(&self, change: impl FnOnce(&mut Dependencies)) -> Auth {
        open_ahead(&self.records, &self.config, &self.ahead_ms, change).await
    }

    /// Like `restarted`, with another value of `auth.signup`.
    pub async fn restarted_with(&self, signup: SignUpPolicy) -> Auth {
        open_ahead(&self.records, &Config { signup, ..self.config.clone() }, &self.ahead_ms, |_| {}).await
    }

    pub fn advance_ms(&self, by: u64) {
        self.ahead_ms.fetch_add(by, Ordering::SeqCst);
    }

    /// The first user of an open installation becomes its administrator.
    pub async fn sign_up(&self, name: &str) -> Result<SignedIn, Error> {
        self.auth.sign_in.sign_up(SignUp { invite: self.setup.code(&self.auth).await, ..sign_up_request(name) }, origin()).await
    }

    pub async fn log_in(&self, name: &str, password: &str) -> Result<SignedIn, Error> {
        self.auth.sign_in.log_in(name, password, origin()).await
    }

    pub async fn refresh(&self, token: &str) -> Result<SignedIn, ErrorCode> {
        self.refresh_from(token, None).await
    }

    pub async fn refresh_from(&self, token: &str, device: Option<DeviceId>) -> Result<SignedIn, ErrorCode> {
        self.auth.tokens.refresh(token, origin().address, device).await.map_err(|error| error.code())
    }
}

/// Dependencies whose host is a node on a store of its own, so that the node's reads and faults stay apart from those of `records`.
pub async fn dependencies(records: Arc<dyn Records>) -> Dependencies {
    let store = Arc::new(SimStore::default());
    let config = actors::Config { slots: 1, ..actors::Config::default() };
    let node = Node::start(config, store.clone(), store, Vec::new()).await.unwrap();
    let host = Host::new(node);
    let notices = Notices::new(Registry::new(host.clone()));
    Dependencies::without_clients(records, host, notices)
}

pub async fn open(records: Arc<dyn Records>, config: Config) -> Auth {
    Auth::start(config, dependencies(records).await).await.unwrap()
}

async fn open_ahead(
    records: &Arc<dyn Records>,
    config: &Config,
    ahead_ms: &Arc<AtomicU64>,
    change: impl FnOnce(&mut Dependencies),
) -> Auth {
    let ahead_ms = ahead_ms.clone();
    let clock = Arc::new(move || now_ms() + ahead_ms.load(Ordering::SeqCst));
    let ephemeral = Arc::new(store::ephemeral::Memory::with_clock(clock.clone()));
    let mut dependencies = Dependencies { clock, ephemeral, ..dependencies(records.clone()).await };
    change(&mut dependencies);
    Auth::start(config.clone(), dependencies).await.unwrap()
}

/// Gives the set-up code to the first sign-up of an open installation.
#[derive(Default)]
pub struct FirstSignUp(AtomicBool);

impl FirstSignUp {
    pub async fn code(&self, auth: &Auth) -> Option<String> {
        if self.0.swap(true, Ordering::SeqCst) || auth.invitations.signup_mode().await != Ok(SignUpMode::Open) {
            return None;
        }
        auth.sign_in.setup_code().await.ok().flatten()
    }
}

pub fn sign_up_request(name: &str) -> SignUp {
    SignUp { name: name.into(), display: String::new(), password: PASSWORD.into(), device: device(), label: String::new(), invite: None }
}

/// The access of a login that lasts until it is revoked.
pub fn access_of(identity: Identity) -> Access {
    Access { identity, lease: Default::default() }
}

pub fn now_ms() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64
}

pub fn device() -> DeviceId {
    DeviceId(Uuid::now_v7())
}

pub fn origin() -> Origin {
    Origin { address: IpAddr::V4(Ipv4Addr::LOCALHOST), device: device(), label: "a test".into() }
}

pub fn code<T>(result: Result<T, Error>) -> Option<ErrorCode> {
    result.err().map(|error| error.code())
}
