//! Answers probes: stays connected as this node's canary user and echoes each message of its room as a signal.
//!
//! The responder registers by naming its room after the node's incarnation. Other nodes probe only a registered responder, so a node that
//! is starting, or whose canary is disabled, loses no probes.

use anyhow::{Context, bail};
use schema::client::{Ping, Settings};
use schema::{ClientEvent, Cmid, EventBody, RoomSettings, ServerEvent};
use uuid::Uuid;

use super::{Canary, RECONNECT_INTERVAL, create, reply};

/// How long probes stay in the room.
const MAX_AGE_S: u32 = 24 * 3_600;

pub fn room_name(incarnation: u64) -> String {
    format!("canary {incarnation}")
}

impl Canary {
    pub(super) async fn answer_probes(&self) {
        loop {
            if !self.peers().is_empty()
                && let Err(error) = self.answer_until_disconnected().await
            {
                tracing::debug!(%error, "canary responder reconnecting");
            }
            tokio::time::sleep(RECONNECT_INTERVAL).await;
        }
    }

    async fn answer_until_disconnected(&self) -> anyhow::Result<()> {
        let (user, room) = self.ids_of(self.node());
        let incarnation = self.incarnation();
        let name = room_name(incarnation);
        let mut connection = self.connect(user).await?;
        let mut pings = actors::tick::interval(RECONNECT_INTERVAL);
        loop {
            let event = tokio::select! {
                event = connection.recv() => event.context("the connection closed")?,
                _ = pings.tick() => {
                    anyhow::ensure!(self.incarnation() == incarnation, "the node has a new incarnation");
                    connection.send(&ClientEvent::Ping(Ping { id: 0 })).await?;
                    continue;
                }
            };
            let state = match event {
                ServerEvent::Ready(ready) => ready.rooms.into_iter().find(|state| state.room == room),
                ServerEvent::Room(state) if state.room == room => Some(state),
                ServerEvent::Event(event) if event.room == room => {
                    if let EventBody::Message(message) = &event.body {
                        connection.send(&reply(room, message.text.clone())).await?;
                    }
                    continue;
                }
                ServerEvent::Error(refusal) if refusal.id != 0 => bail!("registration failed: {}", refusal.message),
                ServerEvent::Draining {} => return Ok(()),
                _ => continue,
            };
            let exists = state.is_some();
            match state {
                None => connection.send(&create(room, name.clone())).await?,
                Some(state) if state.settings.name != name => {
                    let settings = RoomSettings { name: name.clone(), ..RoomSettings::default() };
                    let rename = Settings { id: 2, room, cmid: Cmid(Uuid::now_v7()), after: state.head, prev: None, settings };
                    connection.send(&ClientEvent::Settings(rename)).await?;
                }
                Some(_) => {}
            }
            if exists && let Err(error) = self.retention.limit_age(room, MAX_AGE_S).await {
                tracing::debug!(%error, "cannot limit the age of canary messages; the next connection tries again");
            }
        }
    }
}
