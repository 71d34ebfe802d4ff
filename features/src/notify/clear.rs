//! Tells a user's devices to remove a room's notification once the room is read. Best effort: the state is in memory.
//!
//! Reads arrive at the owner of the user's session, so that node learns what was pushed. Other reads then cost one cache lookup.

use std::collections::BTreeSet;
use std::sync::Arc;

use futures_util::future::join_all;
use quick_cache::sync::Cache;
use schema::error::RequestError;
use schema::record::Attention;
use schema::{Event, RoomId, SlotId, UserId};
use store::RecordsExt;

use super::decide::Subject;
use super::{CACHE_ENTRIES, Notifier};
use crate::platform::host::CommitListener;
use crate::platform::host::next_notice;
use crate::push::{Payload, PayloadKind, accepts_silent_push};
use crate::{Host, now_ms};

const TOPIC: &str = "notify.pushed";

struct Pushed {
    notifier: Arc<Notifier>,
    latest: Cache<(UserId, RoomId), u64>,
}

pub fn announce(host: &Host, subject: &Subject, users: BTreeSet<UserId>) {
    let announcement = serde_json::json!([subject.room, subject.seq, users]).to_string();
    host.send_to_session_owners(users, TOPIC, &announcement);
}

pub async fn run(notifier: Arc<Notifier>) {
    let mut announcements = notifier.host.subscribe(TOPIC);
    let pushed = Arc::new(Pushed { notifier, latest: Cache::new(CACHE_ENTRIES) });
    pushed.notifier.host.listen(Arc::<Pushed>::downgrade(&pushed));
    while let Some(announcement) = next_notice(&mut announcements).await {
        let Ok((room, seq, users)) = serde_json::from_str::<(RoomId, u64, Vec<UserId>)>(&announcement) else { continue };
        for user in users {
            pushed.latest.insert((user, room), seq.max(pushed.latest.peek(&(user, room)).unwrap_or(0)));
        }
    }
}

impl CommitListener for Pushed {
    fn committed(&self, _: SlotId, _: &[Arc<Event>]) {}

    fn opened(&self, _: SlotId) {}

    fn marker_moved(&self, user: UserId, room: RoomId, seq: u64) {
        if self.latest.peek(&(user, room)).is_none_or(|pushed| pushed > seq) {
            return;
        }
        self.latest.remove(&(user, room));
        let notifier = self.notifier.clone();
        crate::task::spawn(async move {
            if let Err(error) = clear(&notifier, user, Payload::new(PayloadKind::Clear, room, seq)).await {
                tracing::debug!(%error, "cannot clear a notification");
            }
        });
    }
}

async fn clear(notifier: &Notifier, user: UserId, payload: Payload) -> Result<(), RequestError> {
    // The device in use removes its own notifications, and silent pushes are rationed.
    let attention = notifier.host.records().fetch::<Attention>(Attention::key_of(user)).await?;
    let in_use = attention.filter(|(attention, _)| now_ms() < attention.until).map(|(attention, _)| attention.login);
    let gateway = notifier.gateway().await?;
    let mut subscriptions = notifier.live_subscriptions(user).await?;
    subscriptions.retain(|live| Some(live.device.login) != in_use && accepts_silent_push(&live.device));
    let sends: Vec<_> = subscriptions.iter().map(|live| live.send(gateway, &payload)).collect();
    join_all(sends).await;
    Ok(())
}
