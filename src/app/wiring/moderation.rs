//! Starts moderation, the audit log and engagement.

use std::sync::Arc;

use features::audit::Audit;
use features::engagement::Engagement;
use features::feed;
use features::moderation::Moderation;
use futures_util::FutureExt;

use super::context::Wiring;

/// `Moderation` and `Engagement` already exist, because they must see the node's first event.
pub fn start(cx: &mut Wiring<'_>, moderation: &Moderation, engagement: &Arc<Engagement>) -> Audit {
    cx.personal_data.push(Arc::new(moderation.blocks.clone()));
    cx.room_data.push(Arc::new(moderation.clone()));
    cx.tasks.spawn(moderation.flags.clone().work().boxed());

    let audit = Audit::new(cx.host.clone());
    cx.tasks.spawn(feed::run(cx.host.clone(), audit.clone(), feed::Limits { concurrency: 4, ..feed::Limits::default() }).boxed());
    if cx.config.privacy.audit_days > 0 {
        cx.tasks.spawn(audit.clone().expire(cx.config.privacy.audit_days).boxed());
    }
    cx.tasks.spawn(engagement.clone().run().boxed());
    audit
}
