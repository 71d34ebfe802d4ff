//! Where everything is wired: from a configuration to a running node, and from a signal to a stopped one. `start` reads like a list;
//! what a part does is in the part.

mod active;
mod address;
pub mod cluster;
mod configured;
pub mod data;
mod dispatch;
mod feature_level;
pub mod file_transfer;
mod look;
pub mod memory;
mod operators;
mod router;
mod serve;
pub mod store_process;
mod systemd;
mod wiring;

use std::net::SocketAddr;
use std::sync::Arc;

use ::cluster::{Member, NodeId, Ring, Table};
use actors::peer::Peers;
use actors::{Among, Node};
use features::engagement::Engagement;
use features::moderation::Moderation;
use store::embedded::Lock;
use store::ephemeral::Cache;
use tokio::runtime::Handle;

use self::active::Active;
use self::address::{hold, listen};
use self::cluster::{Group, Invites, News, place};
use self::configured::{alone, calls, certificates, lots, origins};
use self::data::Opened;
use self::memory::{Memory, limit_bytes};
use crate::admin::canary::Canary;
use crate::admin::observe::{self, Observer};
use crate::admin::plan::Watch;
use crate::admin::{self, Desk};
use crate::auth::Auth;
use crate::before_send::Gate;
use crate::config::Config;
use crate::edge::{Door, Lots};
use crate::telemetry::health::Health;
use crate::telemetry::logs;

pub use address::bind;
pub use configured::check;
pub use serve::serve;

/// Everything of a node that people and programs can reach.
pub struct Running {
    pub node: Node,
    pub auth: Auth,
    pub health: Health,
    /// As bound: a port 0 in the configuration is a real one here.
    pub http: SocketAddr,
    pub admin: SocketAddr,
    active: Active,
    engagement: Arc<Engagement>,
    member: Arc<Member>,
    door: Arc<Door>,
    lots: Arc<Lots>,
    features: tokio::task::JoinSet<()>,
    drain_ms: u32,
    _lock: Option<Lock>,
}

/// What carries orders out on data that no node runs on: all of a node but its doors.
pub async fn desk(config: &Config) -> anyhow::Result<Desk> {
    desk_over(config, data::open(config).await?).await
}

/// Like `desk`, with imports and exports. It raises the feature level, as starting a node on this embedded store would.
pub async fn upgraded_desk(config: &Config) -> anyhow::Result<Desk> {
    let opened = data::open(config).await?;
    store::level::raise(&*opened.records, schema::level::FeatureLevel::CURRENT).await?;
    let files_key = opened.keys.as_ref().map(|keys| keys.derive("files"));
    let desk = desk_over(config, opened).await?;
    let transfers = wiring::transfer::offline(config, features::Host::new(desk.node.clone()), desk.auth.clone(), files_key).await?;
    Ok(Desk { transfers: Some(admin::transfer::Transfers::new(transfers)), ..desk })
}

pub async fn desk_over(config: &Config, opened: Opened) -> anyhow::Result<Desk> {
    let Opened { journal, records, installation, slots, backup, .. } = opened;
    let level = store::level::read(&*records).await?;
    let auth = Auth::open(records.clone(), config.auth.settings()).await?;
    auth.follow_feature_level(move || level);
    let (us, grant) = (NodeId(1), data::granted(&*journal, slots).await? + 1);
    let ring = Arc::new(Ring::new(us, Table::alone(us, grant, slots)));
    ring.set_feature_level(level);
    let among = Among { ring, peers: Arc::default() };
    let node = Node::start_among(among, configured::actors(config, installation, slots), journal, records.clone(), Vec::new()).await?;
    let observer = Observer::new(node.clone(), None);
    let backup = file_transfer::with_files(backup, config);
    Ok(Desk { auth, records, node, backup, group: None, observer, watch: None, transfers: None, slots })
}

/// Starts a node and answers when it serves.
pub async fn start(config: &Config) -> anyhow::Result<Running> {
    let (health, observer) = (Health::default(), observe::Late::default());
    let admin = operators::open_port(config, &health, &observer).await?;
    let (certificates, origins) = (certificates(config)?, origins(config)?);
    let socket = hold(config.listen.http, "listen.http")?;
    let http = socket.local_addr()?;

    let Opened { journal, records, installation, slots, backup, check, findings, lock, keys } = data::open_serving(config).await?;
    let level = store::level::read(&*records).await?;
    health.ready_while("store", check);
    findings.into_iter().for_each(|finding| health.note_while("database", move || Err(finding.clone())));
    let memory = Memory::new(&config.limits);
    let watched = memory.clone();
    health.ready_while("memory", move || watched.check());

    let (alone, peers) = (alone(config), Arc::<Peers>::default());
    let invites = Invites { records: records.clone(), installation };
    let member = Arc::new(cluster::start(config, alone, (slots, data::granted(&*journal, slots).await?), &invites, peers.clone()).await?);
    if alone.is_none() && !config.cluster.listen.is_empty() {
        features::task::spawn(invites.keep(member.clone()));
    }
    logs::of_node(member.ring().node().0);
    feature_level::follow(member.clone(), records.clone(), level).await;
    cluster::watch(&member, &health);
    let news = Arc::<News>::default();
    features::task::spawn(cluster::tell(member.clone(), news.clone()));

    let records = calls(config, records);
    let ephemeral = data::ephemeral(config, installation, &health)?;
    let cache = config.redis.settings(installation).is_some().then(|| member.secret("hubbub shared pages"));
    let cache = cache.transpose()?.map(|secret| Arc::new(Cache::new(ephemeral.clone(), &secret)));
    let auth = Auth::open_among(records.clone(), ephemeral.clone(), config.auth.settings()).await?;
    let ring = member.ring();
    auth.follow_feature_level(move || ring.feature_level());
    let prepared = Lots::prepare(&config.limits, lots(config))?;
    let outlets = prepared.outlets();
    let (among, placed) = (place::among(&member, peers, alone), member.ring().table());
    let settings = actors::Config { cache, ..configured::actors(config, installation, slots) };
    let node = Node::begin_among(among, settings, journal, records.clone(), outlets.clone()).await?;
    let host = features::Host::new(node.clone());
    let active = Active::new(member.secret("hubbub active users")?, records.clone());
    // Other nodes forward posts as soon as the first slot is served.
    let (moderation, engagement) = (Moderation::start(&host), Engagement::new(host.clone(), active.clone()));
    place::follow(member.clone(), node.clone(), placed);
    node.until_serving().await?;
    let (projecting, trimming) = (node.clone(), node.clone());
    health.note_while("projection", move || projecting.check_projection());
    health.note_while("trim", move || trimming.check_trim());
    let mut wired = wiring::Wiring {
        config,
        tasks: features::start(&host),
        host,
        auth: auth.clone(),
        outbound: config.outbound.client(&config.outbound.allow)?,
        ephemeral,
        cluster_secret: member.secret("hubbub features")?,
        keys,
        services: Default::default(),
        personal_data: Vec::new(),
        room_data: Vec::new(),
    };
    wired.provide(moderation);
    wired.provide(engagement.clone());
    wiring::start(&mut wired).await?;
    let gate = Arc::new(Gate::new(node.clone(), wired.get().expect("wiring provides the before-send hook"), outlets.clone()));
    wired.provide(gate.clone());
    let wiring::Wiring { tasks: features, services, .. } = wired;

    features::task::spawn(active.clone().run());
    let lots = Arc::new(prepared.start(dispatch::upward(node.clone(), gate, auth.clone(), active.clone(), outlets, Handle::current()))?);
    revoke_everywhere(&auth, &node);
    features::task::spawn(auth.clone().upkeep());

    let seen = operators::observe(config, &node, &member)?;
    let _ = observer.set(seen.clone());
    let watch = Watch::begin(admin::metrics::install()?, limit_bytes(&config.limits), data::own_store(config));
    features::task::spawn(watch.clone().run());
    if let Some(every) = config.canary.every() {
        let canary = Canary { auth: auth.clone(), lots: Arc::downgrade(&lots), member: member.clone(), installation, every };
        features::task::spawn(canary.run());
    }
    let group = Some(Group { member: member.clone(), alone, news });
    let backup = file_transfer::with_files(backup, config);
    let transfers = services.get().cloned().map(admin::transfer::Transfers::new);
    let desk =
        Desk { auth: auth.clone(), records, node: node.clone(), backup, group, observer: seen, watch: Some(watch), transfers, slots };
    operators::take_orders(config, desk)?;

    let router = router::router(config, &auth, &node, &active, &lots, services);
    let door = Door::new(lots.clone(), router, origins, config.edge.trusted_proxies.clone(), certificates);
    look::look_around(memory, node.clone(), &door, &lots);
    let (serving, listener) = (door.clone(), listen(socket, config.listen.http, "listen.http")?);
    features::task::spawn(async move { serving.serve(listener).await });
    health.serving();
    Ok(Running {
        node,
        auth,
        health,
        http,
        admin,
        active,
        engagement,
        member,
        door,
        lots,
        features,
        drain_ms: config.node.drain_ms,
        _lock: lock,
    })
}

/// Whoever hears that a login is over, here or from another node, closes its connections and takes its tokens no more.
fn revoke_everywhere(auth: &Auth, node: &Node) {
    let closing = node.clone();
    auth.on_revoked(move |user, login| closing.close_login(user, login));
    let refusing = auth.clone();
    node.on_revoked(move |login| refusing.revoked_elsewhere(login));
}
