//! Lets a node that was removed from its cluster join again, as a new node, when it is started.

use std::sync::Arc;
use std::time::Duration;

use cluster::Member;
use cluster::link::LinkHandler;
use cluster::member::Error;
use hubbub_admin::cluster::StandaloneReason;
use hubbub_config::Config;
use tokio::time::{Instant, sleep};

use super::{Invites, start_without_slots};
use crate::storage::binding::folder::set_removed_identity_aside;
use crate::storage::location::cluster_dir;

/// The removed member's tasks release the peer port in the background.
const PORT_TIMEOUT: Duration = Duration::from_secs(10);
const PORT_RETRY_DELAY: Duration = Duration::from_millis(50);

/// Like [`start_without_slots`], but replaces the identity of a removed node.
pub async fn start(
    config: &Config,
    standalone: StandaloneReason,
    slots_and_grant: (u16, u64),
    invites: &Invites,
    chat: Arc<dyn LinkHandler>,
) -> anyhow::Result<Member> {
    let folder = cluster_dir(&config.node.data_dir);
    let mut removed_at: Option<Instant> = None;
    loop {
        let error = match start_without_slots(config, standalone, slots_and_grant, invites, chat.clone()).await {
            Ok(member) => return Ok(member),
            Err(error) => error,
        };
        match (error.downcast_ref(), removed_at) {
            (Some(Error::Removed(_)), None) => {
                tracing::info!("this node is no longer a member of the cluster; joining as a new node");
                set_removed_identity_aside(&folder)?;
                removed_at = Some(Instant::now());
            }
            (Some(Error::Taken { .. }), Some(at)) if at.elapsed() < PORT_TIMEOUT => sleep(PORT_RETRY_DELAY).await,
            _ => return Err(error),
        }
    }
}
