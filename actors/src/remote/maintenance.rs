//! The background task that retries forwarded requests and expires peer state.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use crate::remote::Inbound;

/// Between two tries to say what is not said, or not to whoever has the room.
const AGAIN: Duration = Duration::from_millis(20);

/// For as long as the node lives.
pub(super) fn keep(ctx: &Arc<Inbound>) {
    let ctx = Arc::downgrade(ctx);
    tokio::spawn(async move {
        let mut every = tokio::time::interval(Duration::from_secs(1));
        let mut is_left = false;
        loop {
            let Some(strong) = ctx.upgrade() else { return };
            let rooms = strong.rooms.clone();
            drop(strong);
            tokio::select! {
                _ = every.tick() => {
                    let Some(strong) = ctx.upgrade() else { return };
                    look(&strong);
                    continue;
                }
                () = rooms.forwards.bell.notified() => {}
                () = rooms.forwards.soon.notified(), if !is_left => {
                    is_left = true;
                    continue;
                }
                () = tokio::time::sleep(AGAIN), if is_left => {}
            }
            is_left = rooms.forwards.say_again(&rooms);
        }
    });
}

fn look(ctx: &Arc<Inbound>) {
    let (peers, subscribers) = (&ctx.peers, &ctx.subscribers);
    subscribers.forget_left(Instant::now());
    ctx.sessions.asleep.forget(Instant::now());
    peers.handed.lock().forget(Instant::now());
    peers.marks.lock().forget(Instant::now().into_std());
    peers.expire_forwards();
    ctx.early.look(ctx);
    ctx.rooms.forwards.expire();
    ctx.delivery.give_up(|remarks, now_ms| remarks.expired(now_ms));
    if peers.are_any() {
        subscribers.ask_again();
        if peers.changes.lock().can_ask(&peers.up()) {
            super::resume::look_soon(ctx);
        }
    }
}
