//! Raises the feature level once every member of the cluster supports a higher one.

use std::sync::Arc;
use std::time::Duration;

use cluster::Member;
use metrics::gauge;
use schema::level::FeatureLevel;
use store::Records;

const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Sets the node's initial level, then tracks the membership. `stored` must have been read before joining the cluster.
pub async fn start(member: Arc<Member>, records: Arc<dyn Records>, stored: FeatureLevel) {
    enable(&member, stored);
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
