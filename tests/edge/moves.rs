//! Clients that are asked to reconnect for the sake of balance.

use std::time::{Duration, Instant};

use schema::ServerEvent;

use crate::support::edge::{TestEdge, message, room, user};
use crate::support::ws_client::{Client, TIMEOUT};

/// Whether the client has been asked to reconnect. It reads up to the message `seq`.
fn was_asked(client: &mut Client, seq: u64) -> bool {
    let mut is_asked = false;
    loop {
        match client.event() {
            ServerEvent::Reconnect(reconnect) if reconnect.delay_ms == 0 => is_asked = true,
            ServerEvent::Event(event) if event.seq == seq => return is_asked,
            other => panic!("unexpected {other:?}"),
        }
    }
}

#[test]
fn only_idle_clients_are_asked_and_they_are_still_served() {
    let edge = TestEdge::new();
    let (mut waiting, _) = edge.member(user(1), &[room(1)]);
    waiting.send_text(&format!(r#"{{"history":{{"id":1,"room":"{}"}}}}"#, room(1)));
    edge.next_client_event();
    let (mut idle, _) = edge.member(user(2), &[room(1)]);
    let deadline = Instant::now() + TIMEOUT;
    let mut asked = 0;
    for seq in 1.. {
        edge.workers.move_idle_clients(2, Some("https://b.example"));
        edge.broadcast(room(1), vec![message(room(1), seq, "still served")]);
        assert!(!was_asked(&mut waiting, seq), "its request has no response yet");
        asked += u32::from(was_asked(&mut idle, seq));
        if asked == 2 {
            break;
        }
        assert!(Instant::now() < deadline, "the idle client was asked {asked} times");
        std::thread::sleep(Duration::from_millis(50)); // poll
    }
}
