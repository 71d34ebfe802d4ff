//! Starts a node, one step per function. The admin port opens first so that probes can watch the start, and the client port last.

use std::sync::Arc;

use ::cluster::link::LinkHandler;
use actors::Node;
use actors::routing::Peers;
use actors::worker_queue::WorkerQueue;
use features::engagement::{ActiveUserTracker, Engagement};
use features::moderation::Moderation;
use features::transfer::Transfers;
use futures_util::FutureExt;
use hubbub_admin::AdminHandler;
use hubbub_admin::canary::Canary;
use hubbub_admin::cluster::{ClusterHandle, record_history};
use hubbub_admin::observe::{ClusterView, ObserverCell, Reporter};
use hubbub_admin::plan::UsageSampler;
use hubbub_auth::{Auth, Tokens};
use hubbub_config::{Backend, Config};
use hubbub_edge::fallback::Fallback;
use hubbub_edge::{ConnectionBudget, IoWorkers, Listener};
use hubbub_http::Services;
use hubbub_telemetry::health::Health;
use hubbub_telemetry::logs;
use rustix::process::{Resource, getrlimit};
use store::ephemeral::Cache;
use store::{Ephemeral, Records};
use tokio::runtime::Handle;
use tokio::task::JoinSet;

use super::address::{listen, reserve};
use super::configured::{self, certificates, limit_calls, origins, standalone_reason, worker_count};
use super::wiring::{self, Wiring};
use super::{Running, operators, router, setup_link, usage};
use crate::control::cluster::balance::Balancing;
use crate::control::cluster::{self, Invites, clock, exclusions, fitness, placement};
use crate::control::memory::Memory;
use crate::dispatch;
use crate::storage::data::{self, Opened};
use crate::storage::{binding, feature_level, location};

/// The state shared by the steps that follow joining the cluster.
struct Startup<'a> {
    config: &'a Config,
    health: Health,
    store: Opened,
    /// The store's records, with the configured limits on concurrent calls.
    records: Arc<dyn Records>,
    ephemeral: Arc<dyn Ephemeral>,
    cluster: ClusterHandle,
}

/// The actors, and the features that must run before they serve.
struct Actors {
    node: Node,
    active: ActiveUserTracker,
    moderation: Moderation,
    engagement: Arc<Engagement>,
}

/// Starts a node and returns once it is serving.
pub async fn start(config: &Config) -> anyhow::Result<Running> {
    let config = &config.effective();
    let health = Health::default();
    let observer = ObserverCell::default();
    if config.is_trial() {
        let description = "this is a trial copy; webhooks, notifications, e-mail and other outside services are off";
        tracing::warn!("{description}");
        health.add_limitation("trial", description);
    }
    if config.trace.lock_times {
        store::locks::start_timing();
    }
    config.outbound.install_roots()?;
    features::outbound::describe_proxies().iter().for_each(|line| tracing::info!("{line}"));
    let admin = operators::open_port(config, &health, &observer).await?;
    let budget = connection_budget(config);
    let certificates = certificates(config)?;
    let origins = origins(config)?;
    let socket = reserve(config.listen.http, "listen.http")?;
    let http = socket.local_addr()?;

    let (store, records) = open_store(config, &health).await?;
    let memory = watch_memory(config, &health);
    let peers = Arc::<Peers>::default();
    // Boxed, so that a caller's future stays within the compiler's nesting limit.
    let cluster = Box::pin(join_cluster(config, &health, &store, peers.clone())).await?;
    let ephemeral = data::ephemeral(config, store.installation, &health)?;
    let startup = Startup { config, health, store, records, ephemeral, cluster };
    let prepared = IoWorkers::prepare(&config.limits, worker_count(config))?;
    let actors = startup.start_actors(peers, prepared.queues()).await?;
    let host = features::Host::new(actors.node.clone()).with_listing(config.listing());
    let (mut features, services, auth) = startup.start_features(&actors, host.clone(), prepared.queues()).await?;
    let Actors { node, active, engagement, .. } = actors;

    let work = hubbub_http::WorkLimits::new(config.limits.user_events_per_minute);
    let document_work = work.clone();
    services.documents.set_meters(move |user| document_work.document_meter(user));
    let (sink, hellos) =
        dispatch::event_sink(node.clone(), &services, auth.clone(), work.clone(), active.clone(), prepared.queues(), Handle::current());
    let workers = Arc::new(prepared.start(sink)?);
    features::task::spawn(auth.tokens.clone().run_maintenance());
    features::task::spawn(auth.accounts.clone().keep_backfilling());
    startup.start_admin(&node, &auth, &observer, services.transfers.clone())?;

    let router = router::router(config, &auth, &node, &active, &workers, services, work).merge(router::probes(&startup.health));
    let listener = Listener::new(workers.clone(), router, origins, router::trusted_proxies(config), certificates);
    listener.set_capacity(budget, move || hellos.is_full());
    let checked = Arc::downgrade(&listener);
    startup.health.note_while("proxy", move || checked.upgrade().map_or(Ok(()), |listener| listener.check_proxies()));
    if config.edge.http_fallback {
        listener.set_fallback(Fallback::for_node(&node, &startup.cluster.member.derive_secret("hubbub http fallback")?, &config.limits));
    }
    usage::sample_usage(memory, node.clone(), &listener, &workers);
    let membership = startup.cluster.member.membership().clone();
    features::task::spawn(fitness::redirect_clients(membership, node.clone(), Arc::downgrade(&listener), Arc::downgrade(&workers)));
    startup.start_balancing(&node, budget, &workers);
    features.spawn(Box::pin(setup_link::start(auth.sign_in.clone(), config, http)).await);
    let serving = listener.clone();
    let socket = listen(socket, config.listen.http, "listen.http")?;
    features::task::spawn(async move { serving.serve(socket).await });
    startup.cluster.member.membership().accept_slots().await;
    // The canary registers under the incarnation, which accepting slots changes.
    startup.start_canary(&auth.tokens, &workers, &host);
    let Startup { health, store: Opened { lock, .. }, cluster: ClusterHandle { member, .. }, .. } = startup;
    health.serving();
    let drain_ms = config.node.drain_ms;
    Ok(Running { node, auth, health, http, admin, active, engagement, member, listener, workers, features, host, drain_ms, _lock: lock })
}

/// Raises the limit on open files, so it must run before the store is opened.
fn connection_budget(config: &Config) -> ConnectionBudget {
    let files_max = rlimit::increase_nofile_limit(u64::MAX).unwrap_or_else(|_| getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX));
    let memory_bytes = (config.limits.memory_limit_bytes() / 100).saturating_mul(config.limits.memory_soft_percent.into());
    let budget = ConnectionBudget::new(files_max, memory_bytes);
    tracing::info!(files_max, websockets_max = budget.sockets_max, "connection budget");
    metrics::gauge!(description: "WebSockets that the limits on open files and memory allow.", "hubbub_edge_connections_max")
        .set(budget.sockets_max as f64);
    budget
}

/// Also returns the records with the limits on concurrent calls.
async fn open_store(config: &Config, health: &Health) -> anyhow::Result<(Opened, Arc<dyn Records>)> {
    let mut store = data::until_writable(|| data::open_serving(config, health)).await?;
    let records = limit_calls(config, &mut store);
    health.ready_while("store", std::mem::replace(&mut store.check, Box::new(|| Ok(()))));
    Ok((store, records))
}

fn watch_memory(config: &Config, health: &Health) -> Memory {
    let memory = Memory::new(&config.limits);
    let watched = memory.clone();
    health.ready_while("memory", move || watched.check());
    memory
}

/// Founds, joins or rejoins the cluster. `peers` receives what arrives on the chat lane.
async fn join_cluster(config: &Config, health: &Health, store: &Opened, peers: Arc<Peers>) -> anyhow::Result<ClusterHandle> {
    let recovery = peers.recovery.clone();
    let level = store::level::read(&*store.records).await?;
    let standalone = standalone_reason(config);
    let invites = Invites { records: store.records.clone(), installation: store.installation };
    let highest_grant = data::until_writable(|| data::highest_grant(&*store.journal, store.slots)).await?;
    let member = Arc::new(cluster::rejoin::start(config, standalone, (store.slots, highest_grant), &invites, peers).await?);
    binding::record_store(&member, &*store.records, config).await?;
    if standalone.is_none() && !config.cluster.listen.is_empty() {
        features::task::spawn(invites.publish_tokens(member.clone()));
        features::task::spawn(exclusions::exchange(member.membership().clone(), store.records.clone()));
        features::task::spawn(fitness::probe_store(member.membership().clone(), store.records.clone()));
    }
    logs::set_node_id(member.ring().node().0);
    feature_level::start(member.clone(), store.records.clone(), level).await?;
    cluster::add_health_checks(&member, health);
    member.membership().quiet_links().set_recovery(recovery.clone());
    fitness::connect(member.membership(), health, recovery);
    let handle = ClusterHandle { member, standalone_reason: standalone, history: Arc::default() };
    features::task::spawn(record_history(handle.member.clone(), handle.history.clone()));
    Ok(handle)
}

impl Startup<'_> {
    /// Returns once this node serves its slots.
    async fn start_actors(&self, peers: Arc<Peers>, queues: Vec<WorkerQueue>) -> anyhow::Result<Actors> {
        let Self { config, store, cluster: ClusterHandle { member, standalone_reason, .. }, .. } = self;
        let cache_secret = config.redis.settings(store.installation).map(|_| member.derive_secret("hubbub shared pages")).transpose()?;
        let cache = cache_secret.map(|secret| Arc::new(Cache::new(self.ephemeral.clone(), &secret)));
        // Only a store that has barriers can fail to provide one.
        let has_barrier = !matches!(store.records.write_barrier().await, Ok(None));
        let (tail_events_max, tail_bytes_max) = config.rooms.tail_limits(has_barrier);
        let settings =
            actors::Config { cache, tail_events_max, tail_bytes_max, ..configured::actors(config, store.installation, store.slots) };
        let context = placement::cluster_context(member, peers, *standalone_reason);
        let initial_table = member.ring().table();
        let node = Node::spawn_in_cluster(context, settings, store.journal.clone(), self.records.clone(), queues).await?;
        node.set_rpc_handlers_pending(true);
        node.reader().set_edit_history(config.privacy.edit_history);
        if config.store.backend == Backend::Cql {
            node.set_append_gap_ms(0..=config.cql.append_gap_ms);
        }
        clock::compare_with_cluster(member.membership().clone(), node.clone());
        let host = features::Host::new(node.clone()).with_listing(config.listing());
        let active = ActiveUserTracker::new(member.derive_secret("hubbub active users")?, self.records.clone());
        // Other nodes forward posts as soon as the first slot is served.
        let tenants = features::tenants::Tenants::with_policy(host.clone(), config.user_policy());
        let moderation = Moderation::start_with(&host, tenants.with_open_presence(config.privacy.open_presence));
        let engagement = Engagement::new(host, active.clone());
        placement::watch_tables(member.clone(), node.clone(), initial_table);
        node.wait_until_serving().await?;
        let projecting = node.clone();
        let trimming = node.clone();
        self.health.note_while("projection", move || projecting.check_projection());
        self.health.note_while("trim", move || trimming.check_trim());
        let loaded = node.clone();
        self.health.note_while("load", move || loaded.check_delay());
        let halting = node.clone();
        self.health.ready_while("journal", move || halting.check_journals());
        if config.store.backend == Backend::Remote {
            let posting = node.clone();
            self.health.note_while("disk", move || posting.check_store_space());
        }
        Ok(Actors { node, active, moderation, engagement })
    }

    async fn start_features(
        &self,
        actors: &Actors,
        host: features::Host,
        queues: Vec<WorkerQueue>,
    ) -> anyhow::Result<(JoinSet<()>, Services, Auth)> {
        let config = self.config;
        let mut cx = Wiring {
            config,
            tasks: features::start(&host),
            host,
            health: self.health.clone(),
            outbound: config.outbound.client(&config.outbound.allow)?,
            ephemeral: self.ephemeral.clone(),
            cluster_secret: self.cluster.member.derive_secret("hubbub features")?,
            keys: self.store.keys.clone(),
            personal_data: Vec::new(),
            room_data: Vec::new(),
        };
        let reporter = Reporter::new(hubbub_telemetry::metrics::install()?, self.health.clone());
        let core = wiring::Core {
            node: actors.node.clone(),
            records: self.records.clone(),
            queues,
            cluster: ClusterView::start(actors.node.clone(), self.cluster.member.clone(), self.records.clone(), reporter.clone()),
            moderation: actors.moderation.clone(),
            engagement: actors.engagement.clone(),
        };
        let (services, auth) = wiring::start(&mut cx, core).await?;
        actors.node.set_rpc_handlers_pending(false);
        cx.tasks.spawn(reporter.run().boxed());
        cx.tasks.spawn(hubbub_backup::status::publish(self.records.clone()).boxed());
        features::task::spawn(actors.active.clone().run(cx.host.clone()));
        Ok((cx.tasks, services, auth))
    }

    /// Connects the admin port to the node and opens the admin socket.
    fn start_admin(&self, node: &Node, auth: &Auth, port_observer: &ObserverCell, transfers: Transfers) -> anyhow::Result<()> {
        let config = self.config;
        let observer = operators::observe(config, node, &self.cluster.member)?;
        let _ = port_observer.set(observer.clone());
        let sampler = UsageSampler::new(
            hubbub_telemetry::metrics::install()?,
            config.limits.memory_limit_bytes(),
            location::embedded_store_dir(config),
        );
        features::task::spawn(sampler.clone().run());
        let handler = AdminHandler {
            auth: auth.clone(),
            records: self.records.clone(),
            node: node.clone(),
            cluster: Some(self.cluster.clone()),
            observer,
            watch: Some(sampler),
            transfers: Some(hubbub_admin::transfer::Transfers::new(transfers)),
            slots: self.store.slots,
        };
        operators::serve_commands(config, self.store.maintenance(config, self.health.clone())(handler))
    }

    fn start_balancing(&self, node: &Node, budget: ConnectionBudget, workers: &Arc<IoWorkers>) {
        let membership = self.cluster.member.membership().clone();
        let origin = Some(self.config.cluster.client_origin.clone()).filter(|origin| !origin.is_empty());
        let workers = Arc::downgrade(workers);
        let balancing = Balancing { node: node.clone(), membership, health: self.health.clone(), budget, workers, origin };
        balancing.start(self.config.cluster.balance_connections);
    }

    fn start_canary(&self, tokens: &Arc<Tokens>, workers: &Arc<IoWorkers>, host: &features::Host) {
        let Some(interval) = self.config.canary.every() else { return };
        let member = self.cluster.member.clone();
        let installation = self.store.installation;
        let retention = features::retention::Retention::new(host.clone());
        let canary = Canary { tokens: tokens.clone(), workers: Arc::downgrade(workers), member, retention, installation, interval };
        features::task::spawn(canary.run());
    }
}
