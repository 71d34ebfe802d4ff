//! Pushes for calls. They are not retried, because a late ring is worse than none.

use futures_util::future::join_all;
use schema::{RoomId, UserId};

use super::Notifier;
use super::decide::{Situation, decide};
use crate::push::{Payload, PayloadKind, accepts_silent_push};
use crate::{Error, now_ms};

impl Notifier {
    /// `seq` is the message that records the call's start. A call notifies like a mention, but also while the user is active.
    pub(crate) async fn push_call(&self, kind: PayloadKind, room: RoomId, seq: u64, caller: UserId, users: &[UserId]) -> Result<(), Error> {
        let Some((mut subject, _)) = self.message(room, seq).await? else { return Ok(()) };
        subject.author = caller;
        let hidden = Payload::new(kind, room, seq);
        let named = hidden.clone().with_preview(&self.preview(&subject).await?.title, "");
        subject.mentioned = users.to_vec();
        let (gateway, recipients) = (self.gateway().await?, self.recipients(&subject, users).await?);
        let mut sends = Vec::new();
        for recipient in &recipients {
            let situation = Situation { is_active: false, has_read: false, ..recipient.situation };
            if decide(&subject, &recipient.account.preferences, &situation, now_ms()).is_err() {
                continue;
            }
            let payload = if recipient.account.preferences.hide_previews || kind.is_silent() { &hidden } else { &named };
            for device in &recipient.account.devices {
                if !kind.is_silent() || accepts_silent_push(device) {
                    sends.push(gateway.send(device, payload));
                }
            }
        }
        join_all(sends).await;
        Ok(())
    }
}
