//! Applies the stored bans to this node's viewers, after it may have missed the notice of one.

use std::collections::HashSet;
use std::sync::Arc;

use schema::RoomId;
use schema::error::RequestError;
use schema::rest::SanctionKind;

use super::SERVER;
use super::scope::Scopes;
use crate::platform::cache::Cache;
use crate::tenants::Tenants;
use crate::{Host, now_ms};

/// The cache must have been revalidated, so that it admits no banned viewer afterwards. A failure does not stop the other rooms.
pub(super) async fn end_banned_viewers(cache: &Arc<Cache<Scopes>>, host: &Host) -> Result<(), RequestError> {
    let tenants = Tenants::new(host.clone());
    let mut applied = HashSet::new();
    let mut result = Ok(());
    for (room, workspace) in host.viewed_rooms() {
        let step = async {
            let workspace = if workspace.is_some() { workspace } else { tenants.of_room(room).await? };
            for scope in workspace.into_iter().chain([SERVER]) {
                if !applied.contains(&scope) {
                    apply_bans(cache, host, scope).await?;
                    applied.insert(scope);
                }
            }
            Ok::<_, RequestError>(())
        };
        result = result.and(host.revalidate(step).await);
    }
    result
}

async fn apply_bans(cache: &Arc<Cache<Scopes>>, host: &Host, scope: RoomId) -> Result<(), RequestError> {
    let sanctions = cache.get(scope.0).await?.items.active_sanctions(now_ms());
    for sanction in sanctions {
        // A server ban closes the user's connections instead.
        let room = sanction.channel.unwrap_or(scope);
        if sanction.kind == SanctionKind::Ban && room != SERVER {
            host.end_local_viewing(sanction.user, room);
            tokio::task::yield_now().await;
        }
    }
    Ok(())
}
