//! Starts moderation, the audit log and engagement.

use std::sync::Arc;

use anyhow::Context;
use features::audit::Audit;
use features::engagement::Engagement;
use features::feed;
use features::moderation::Moderation;
use futures_util::FutureExt;

use super::context::Wiring;

/// `Moderation` and `Engagement` already exist, because they must see the node's first event.
pub async fn start(cx: &mut Wiring<'_>) -> anyhow::Result<()> {
    let moderation = cx.get::<Moderation>().context("moderation is not running")?;
    cx.personal_data.push(Arc::new(moderation.blocks.clone()));
    cx.provide(moderation.blocks.clone());
    cx.provide(moderation.tenants.clone());
    cx.room_data.push(Arc::new(moderation));

    let audit = Audit::new(cx.host.clone());
    cx.tasks.spawn(feed::run(cx.host.clone(), audit.clone(), feed::Limits { concurrency: 4, ..feed::Limits::default() }).boxed());
    if cx.config.privacy.audit_days > 0 {
        cx.tasks.spawn(audit.clone().expire(cx.config.privacy.audit_days).boxed());
    }
    cx.provide(audit);

    let engagement = cx.get::<Arc<Engagement>>().context("engagement is not counted")?;
    cx.tasks.spawn(engagement.run().boxed());
    Ok(())
}
