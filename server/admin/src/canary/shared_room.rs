//! The canary protocol of feature level 0: all nodes post in one room and answer each other's posts. Its traffic per node grows with the
//! square of the cluster's size, but older nodes count a missing answer as lost, so it runs until every node is upgraded.

use std::time::Duration;

use actors::trace::now_us;
use schema::client::Ping;
use schema::{ClientEvent, EventBody, RoomId, ServerEvent, UserId};

use super::core::Core;
use super::{Canary, KIND, RECONNECT_INTERVAL, create, post, reply, series};

impl Canary {
    pub(super) async fn run_shared_room(&self) {
        let mut core = Core::new(self.node(), now_us());
        loop {
            if !self.others().is_empty()
                && let Err(error) = self.exchange_until_disconnected(&mut core).await
            {
                tracing::debug!(%error, "canary reconnecting");
            }
            tokio::time::sleep(RECONNECT_INTERVAL).await;
        }
    }

    /// The other active nodes.
    fn others(&self) -> Vec<u64> {
        self.active_nodes().into_iter().map(|peer| peer.node).filter(|node| *node != self.node()).collect()
    }

    async fn exchange_until_disconnected(&self, core: &mut Core) -> anyhow::Result<()> {
        let (user, room) = (UserId(self.id("user")), RoomId(self.id("room")));
        let mut connection = self.connect(user).await?;
        let (mut head, mut id) = (0, 0);
        let mut posts = tokio::time::interval(self.interval);
        let mut checks = tokio::time::interval(RECONNECT_INTERVAL);
        loop {
            tokio::select! {
                event = connection.recv() => {
                    let Some(event) = event else { return Ok(()) };
                    match event {
                        ServerEvent::Ready(ready) => match ready.rooms.iter().find(|state| state.room == room) {
                            Some(state) => head = state.head,
                            None => connection.send(&create(room, "canary".into())).await?,
                        },
                        ServerEvent::Room(state) if state.room == room => head = head.max(state.head),
                        ServerEvent::Event(event) if event.room == room => {
                            head = head.max(event.seq);
                            if let EventBody::Message(message) = &event.body && let Some(data) = core.on_message(&message.text) {
                                connection.send(&reply(room, data)).await?;
                            }
                        }
                        ServerEvent::Signal(signal) if signal.room == room && signal.kind == KIND => {
                            if let Some((node, took_us)) = core.on_reply(&signal.data, now_us()) {
                                series::latency(node.to_string()).record(Duration::from_micros(took_us));
                                // `increase()` misses the first loss unless the series starts at 0.
                                series::lost(node).increment(0);
                            }
                        }
                        ServerEvent::Draining {} => return Ok(()),
                        _ => {}
                    }
                }
                _ = posts.tick(), if head > 0 => {
                    id += 1;
                    connection.send(&post(id, room, head, core.post(&self.others(), now_us()))).await?;
                }
                _ = checks.tick() => {
                    core.take_lost(&self.others(), now_us()).into_iter().for_each(|node| series::lost(node).increment(1));
                    connection.send(&ClientEvent::Ping(Ping { id: 0 })).await?;
                }
            }
        }
    }
}
