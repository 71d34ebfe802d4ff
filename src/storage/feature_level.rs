//! Keeps outdated nodes away from the data, and raises the feature level once every member of the cluster supports a higher one.

use std::sync::Arc;
use std::time::Duration;

use anyhow::ensure;
use cluster::Member;
use cluster::member::is_issuer_running;
use hubbub_config::Config;
use metrics::gauge;
use schema::level::{Capability, FeatureLevel, OUTDATED_NODE};
use schema::record::{ClusterInvite, Installation};
use store::encryption::Encrypted;
use store::{Cql, Records, RecordsExt};

use crate::storage::{backend, data};

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Sets the node's initial level, then tracks the membership. `stored` must have been read before joining the cluster.
pub async fn start(member: Arc<Member>, records: Arc<dyn Records>, stored: FeatureLevel) -> anyhow::Result<()> {
    let required = member.required_level();
    if stored < required {
        data::until_writable(|| async { Ok(store::level::raise(&*records, required).await?) }).await?;
    }
    enable(&member, stored.max(required));
    // Runs even if the level is unchanged, because data that was copied into a database does not lock out older releases yet.
    let mut is_recorded = raise(&member, &*records).await;
    features::task::spawn(async move {
        let mut state = member.membership().watch();
        while !is_recorded || member.ring().feature_level() < FeatureLevel::CURRENT {
            if !is_recorded {
                tokio::time::sleep(RETRY_DELAY).await;
            } else if state.wait_for(|state| state.feature_level() > member.ring().feature_level()).await.is_err() {
                return;
            }
            is_recorded = raise(&member, &*records).await;
        }
    });
    Ok(())
}

/// Fails if a migration would change the keyspace of a running cluster whose level shows that it has an outdated node.
pub(crate) async fn check_migration(config: &Config) -> anyhow::Result<()> {
    let Some(database) = Cql::open_unmigrated(&config.cql.settings(config.store.call_ms)).await? else { return Ok(()) };
    let mut records: Arc<dyn Records> = Arc::new(database);
    if store::level::read(&*records).await? >= Capability::PREVIOUS.level() || records.get(Installation::key_of()).await?.is_none() {
        return Ok(());
    }
    if let Some(keys) = backend::unlock(&*records, config).await? {
        records = Arc::new(Encrypted::new(records, keys));
    }
    let invite = records.fetch::<ClusterInvite>(ClusterInvite::key_of()).await?;
    let Some(token) = invite.and_then(|(invite, _)| invite.token.parse().ok()) else { return Ok(()) };
    ensure!(!is_issuer_running(&token).await?, OUTDATED_NODE);
    Ok(())
}

/// The store must refuse older releases before this node writes a format that they cannot read.
async fn raise(member: &Member, records: &dyn Records) -> bool {
    let before = member.ring().feature_level();
    let level = member.membership().state().feature_level().clamp(before, FeatureLevel::CURRENT);
    if let Err(error) = store::level::raise(records, level).await {
        tracing::warn!(%error, "cannot store the feature level; retrying");
        return false;
    }
    if level > before {
        tracing::info!(feature_level = level.0, "feature level raised; older releases can no longer use this data");
    }
    enable(member, level);
    true
}

fn enable(member: &Member, level: FeatureLevel) {
    member.ring().set_feature_level(level);
    gauge!(
        description: "Feature level of the cluster. If it does not rise after an upgrade, upgrade or remove the remaining older nodes.",
        "hubbub_cluster_feature_level"
    )
    .set(level.0);
}
