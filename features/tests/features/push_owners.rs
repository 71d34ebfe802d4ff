//! A push address belongs to the user who subscribed it last.

use std::sync::Arc;

use aws_lc_rs::agreement::{ECDH_P256, PrivateKey};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use features::notify::Notifier;
use features::platform::lifecycle::PersonalData;
use schema::record::{Login, NotifyAccount, PushBackfill, PushClaim, PushDevice, Table};
use schema::rest::PushProvider;
use schema::{DeviceId, ErrorCode, LoginId, UserId};
use serde_json::json;
use sha2::{Digest, Sha256};
use store::op::Op;
use store::sim::Fault;
use store::{Expect, Range, Records, RecordsExt, SimStore};
use tokio::task::JoinSet;

use crate::chat::user;
use crate::fixture::{self, Cluster, until};

const ADDRESS: &str = "http://127.0.0.1:9/phone";

fn login_of(user: UserId) -> Login {
    Login {
        user,
        id: LoginId(user.0),
        device: DeviceId::default(),
        label: String::new(),
        address: String::new(),
        created_at: 0,
        last_used: 0,
        expires_at: u64::MAX,
        token_hash: [0; 32],
        rotation: 0,
        revoked: false,
        previous: None,
        from_provider: None,
        keeps_keys: false,
    }
}

/// Two nodes.
struct World {
    _tasks: JoinSet<()>,
    notifiers: Vec<Arc<Notifier>>,
    store: Arc<SimStore>,
    cluster: Cluster,
}

impl World {
    fn start() -> Self {
        Self::start_on(Arc::default())
    }

    fn start_on(store: Arc<SimStore>) -> Self {
        let cluster = Cluster::start(2, || fixture::store(store.clone()));
        let mut tasks = JoinSet::new();
        let notifiers = cluster.nodes.iter().map(|node| crate::notify::start(node, &mut tasks)).collect();
        Self { _tasks: tasks, notifiers, store, cluster }
    }

    fn run<T>(&self, work: impl Future<Output = T>) -> T {
        self.cluster.nodes[0].runtime.block_on(work)
    }

    async fn subscribe(&self, node: usize, user: UserId) -> String {
        self.subscribe_to(ADDRESS, node, user).await
    }

    async fn subscribe_to(&self, address: &str, node: usize, user: UserId) -> String {
        self.try_subscribe(address, node, user).await.unwrap()
    }

    async fn try_subscribe(&self, address: &str, node: usize, user: UserId) -> Result<String, ErrorCode> {
        let login = login_of(user);
        self.store.store(&login, Expect::Any).await.unwrap();
        let key = PrivateKey::generate(&ECDH_P256).unwrap().compute_public_key().unwrap();
        let point: &[u8] = key.as_ref();
        let keys = json!({ "p256dh": URL_SAFE_NO_PAD.encode(point), "auth": URL_SAFE_NO_PAD.encode([7_u8; 16]) });
        let request = serde_json::from_value(json!({ "endpoint": address, "keys": keys })).unwrap();
        self.notifiers[node].add_subscription(user, login.id, None, request).await.map(|added| added.id).map_err(|error| error.code)
    }

    fn subscribers(&self) -> Vec<UserId> {
        (1..=8).map(user).filter(|user| !self.run(self.notifiers[0].list_subscriptions(*user)).unwrap().is_empty()).collect()
    }

    fn claimants(&self) -> Vec<UserId> {
        let partition = PushClaim::key_of(&Sha256::digest(ADDRESS).into(), UserId::default());
        self.run(self.store.list::<PushClaim>(Range::all(partition, 100))).unwrap().into_iter().map(|(claim, _)| claim.user).collect()
    }
}

#[test]
fn subscribing_takes_the_address_from_its_owner_on_any_node() {
    let world = World::start();
    for (node, number) in [(0, 2), (1, 1), (1, 1), (0, 2)] {
        world.run(world.subscribe(node, user(number)));
        assert_eq!(world.subscribers(), [user(number)]);
        assert_eq!(world.claimants(), [user(number)]);
    }
}

#[test]
fn phones_that_share_a_login_keep_their_own_subscriptions() {
    let world = World::start();
    for address in [ADDRESS, "http://127.0.0.1:9/tablet", ADDRESS] {
        world.run(world.subscribe_to(address, 0, user(1)));
    }
    assert_eq!(world.run(world.notifiers[0].list_subscriptions(user(1))).unwrap().len(), 2);
}

#[test]
fn another_spelling_of_an_address_has_the_same_owner() {
    let world = World::start();
    world.run(world.subscribe(0, user(1)));
    world.run(world.subscribe_to("HTTP://127.0.0.1:9/phone#again", 1, user(2)));
    assert_eq!(world.subscribers(), [user(2)]);
    assert_eq!(world.claimants(), [user(2)]);
}

#[test]
fn concurrent_subscribers_leave_one_owner() {
    let world = World::start();
    world.run(futures_util::future::join_all((1..=8).map(|number| world.subscribe(usize::from(number % 2), user(number)))));
    assert_eq!(world.subscribers().len(), 1);
    assert_eq!(world.subscribers(), world.claimants());
}

#[test]
fn unsubscribing_and_erasure_remove_only_the_users_own_claim() {
    let world = World::start();
    let id = world.run(world.subscribe(0, user(1)));
    world.run(world.notifiers[1].unsubscribe(user(1), &id)).unwrap();
    assert_eq!(world.claimants(), []);
    world.run(world.subscribe(0, user(1)));
    world.run(world.subscribe(0, user(2)));
    world.run(world.notifiers[0].erase(user(1))).unwrap();
    assert_eq!(world.claimants(), [user(2)]);
    world.run(world.notifiers[0].erase(user(2))).unwrap();
    assert_eq!(world.claimants(), []);
}

#[test]
fn a_refused_subscription_leaves_no_claim_of_its_own() {
    let world = World::start();
    let refuse_accounts = |op: &Op| match op {
        Op::Put { key, .. } if key.table == Table::NotifyAccounts => Fault::ReadOnly,
        _ => Fault::None,
    };
    world.store.set_faults(refuse_accounts);
    assert_eq!(world.run(world.try_subscribe(ADDRESS, 0, user(1))), Err(ErrorCode::ReadOnly));
    assert_eq!(world.claimants(), []);

    world.store.set_faults(|_| Fault::None);
    world.run(world.subscribe(0, user(1)));
    world.store.set_faults(refuse_accounts);
    // The first repeats a stored subscription. The second fails while it takes the address from its owner.
    for number in [1, 2] {
        let _ = world.run(world.try_subscribe(ADDRESS, 0, user(number)));
        assert_eq!(world.subscribers(), [user(1)]);
        assert_eq!(world.claimants(), [user(1)]);
    }
}

#[test]
fn an_address_of_an_earlier_release_goes_to_its_latest_subscriber() {
    let store = Arc::<SimStore>::default();
    let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
    for (number, created_at) in [(3, 10), (1, 20), (2, 30)] {
        let login = login_of(user(number));
        let device = PushDevice {
            id: "phone".into(),
            provider: PushProvider::Web,
            login: login.id,
            label: String::new(),
            address: ADDRESS.into(),
            p256dh: Default::default(),
            auth: Default::default(),
            created_at,
            expires_at: None,
        };
        let account = NotifyAccount { user: login.user, devices: vec![device], ..Default::default() };
        runtime.block_on(store.store(&login, Expect::Any)).unwrap();
        runtime.block_on(store.store(&account, Expect::Any)).unwrap();
    }
    let world = World::start_on(store);
    until("the addresses are claimed", || world.run(world.store.get(PushBackfill::key_of())).unwrap().is_some());
    assert_eq!(world.subscribers(), [user(2)]);
    world.run(world.subscribe(1, user(4)));
    assert_eq!(world.subscribers(), [user(4)]);
}
