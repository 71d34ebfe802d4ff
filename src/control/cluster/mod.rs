//! Starts this node's cluster membership from the configuration, and rejects invalid setups. `placement.rs` applies the cluster's table.

pub(crate) mod balance;
pub(crate) mod clock;
pub(crate) mod exclusions;
pub(crate) mod fitness;
mod invite;
pub mod placement;
pub(crate) mod rejoin;
pub(crate) mod scale;

use std::sync::Arc;

use anyhow::{Context, bail};
use cluster::Member;
use cluster::link::LinkHandler;
use cluster::member::NODE_CERTIFICATE_LIFETIME;
use cluster::state::SLOTS_MAX;
use hubbub_admin::cluster::{StandaloneReason, format_time};
use hubbub_config::Config;
use hubbub_telemetry::VERSION;
use hubbub_telemetry::health::Health;
use schema::future::boxed;

use crate::storage::binding;
use crate::storage::location::{CHOSEN_SLOTS, cluster_dir};

pub use invite::Invites;

pub(crate) const EMBEDDED_STORE_ERROR: &str = "a cluster needs a shared store, but this node uses the embedded store; run `hubbub store serve` and set store.backend to \
 \"remote\" on all nodes, or run a single node";

/// Starts the cluster member. A new node joins with its configured token or the one in the store, or else founds a cluster. `slots` is the
/// data's slot count, `above` is the highest grant that the store has seen, and `chat` receives the chat lane's messages.
pub async fn start(
    config: &Config,
    standalone: StandaloneReason,
    (slots, above): (u16, u64),
    invites: &Invites,
    chat: Arc<dyn LinkHandler>,
) -> anyhow::Result<Member> {
    let member = start_without_slots(config, standalone, (slots, above), invites, chat).await?;
    member.membership().accept_slots().await;
    Ok(member)
}

/// Like [`start`], but the caller must call `Membership::accept_slots` once the node serves.
pub(super) async fn start_without_slots(
    config: &Config,
    standalone: StandaloneReason,
    (slots, highest_grant): (u16, u64),
    invites: &Invites,
    chat: Arc<dyn LinkHandler>,
) -> anyhow::Result<Member> {
    boxed(async move {
        let options = &config.cluster;
        let folder = cluster_dir(&config.node.data_dir);
        let token = binding::join_token(config)?;
        if let Some(reason) = standalone
            && (!options.token.is_empty() || !options.join.is_empty() && !folder.exists())
        {
            bail!(reason);
        }
        // Checked before joining, because a node that the others cannot reach would wait for them forever.
        if token.is_some() && options.listen.is_empty() && !folder.exists() {
            bail!("a joining node must be reachable; set cluster.listen to an address and port of this machine, such as \"10.0.0.1:7000\"")
        }
        let settings = cluster::member::Config {
            folder,
            listen: options.listen().map_err(|problem| anyhow::anyhow!("cluster.listen: {problem}"))?,
            advertise: options.advertise.clone(),
            zone: options.zone.clone(),
            weight: options.weight,
            release: schema::level::FeatureLevel::CURRENT.advertise(VERSION),
            slots,
            highest_grant,
            join: None,
            seeds: options.join.clone(),
            certificate_lifetime: NODE_CERTIFICATE_LIFETIME,
        };
        let start_member = |join| Member::start_without_slots(cluster::member::Config { join, ..settings.clone() }, chat.clone());
        let member = if standalone.is_none() && token.is_none() {
            let own_address = if options.advertise.is_empty() { &options.listen } else { &options.advertise };
            invites.start_member(&settings.folder, settings.listen.map(|_| own_address.as_str()), start_member).await?
        } else {
            start_member(token).await?
        };
        let cluster_slots = member.ring().slots();
        if cluster_slots != slots {
            member.stop().await;
            let command = if standalone.is_some() { "forget" } else { "release" };
            bail!(
                "this node's cluster has {cluster_slots} slots, but the data has {slots}; run `hubbub store {command}` to separate the \
                 two, and check the store settings"
            );
        }
        if let Some(reason) = standalone
            && member.membership().state().nodes.len() > 1
        {
            member.stop().await;
            bail!(reason);
        }
        Ok(member)
    })
    .await
}

/// Adds the cluster's health checks. A removed node is not ready; a node without a quorum keeps serving its slots.
pub(crate) fn add_health_checks(member: &Arc<Member>, health: &Health) {
    let removed = member.clone();
    let quorum = member.clone();
    health.ready_while("group", move || match removed.is_removed() {
        true => Err("this node was removed from the cluster; shutting down".into()),
        false => Ok(()),
    });
    let membership = member.membership().clone();
    health.note_while("release", move || match membership.outdated_member() {
        Some(node) => Err(format!("node {} has a release that this one cannot run beside; upgrade or remove it", node.0)),
        None => Ok(()),
    });
    let membership = member.membership().clone();
    health.note_while("quorum", move || membership.quorum_risk().map_or(Ok(()), |risk| Err(risk.to_string())));
    health.note_while("group", move || match quorum.membership().no_quorum_since() {
        Some(since) => Err(format!(
            "no quorum since {}: this node keeps serving its slots, but none can move until a majority of voters is reachable",
            format_time(since)
        )),
        None => Ok(()),
    });
}

/// Creates the keys for a cluster that this node will found, and records the requested slot count.
pub fn init(config: &Config, slots: Option<u16>) -> anyhow::Result<()> {
    if let Some(slots) = slots.filter(|slots| !slots.is_power_of_two() || *slots > SLOTS_MAX) {
        bail!("--slots must be a power of two between 1 and {SLOTS_MAX}, not {slots}");
    }
    let folder = cluster_dir(&config.node.data_dir);
    cluster::member::init(&folder)?;
    let Some(slots) = slots else { return Ok(()) };
    let file = folder.join(CHOSEN_SLOTS);
    std::fs::write(&file, format!("{slots}\n")).with_context(|| format!("cannot write {}", file.display()))
}
