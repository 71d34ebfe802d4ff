//! A busy I/O worker that reads in windows.

use actors::outlet::{Down, Encoded};
use hubbub::edge::Up;
use hubbub::limits::Limits;
use schema::server::Done;
use schema::{ClientEvent, ServerEvent};

use crate::edge::world::{World, room, user};

#[test]
fn requests_of_many_connections_arrive_once_and_in_order_and_are_answered() {
    let world = World::with(Limits { read_window_us: 10_000, user_events_per_minute: 1_000_000, ..Limits::default() });
    let mut members: Vec<_> = (1..=60).map(|number| world.member(user(number), &[])).collect();
    for id in 1..=100 {
        for (client, _) in &mut members {
            client.say(&format!(r#"{{"history":{{"id":{id},"room":"{}"}}}}"#, room(1)));
        }
        for _ in &members {
            let Up::Event { connection, event: ClientEvent::History(request), .. } = world.up() else { panic!("expected a request") };
            assert_eq!(request.id, id);
            let done = Done { id, room: None, seq: None, ordinal: None, at: None };
            world.down(Down::Send { connection, event: Encoded::new(ServerEvent::Ok(done)) });
        }
        for (client, _) in &mut members {
            assert!(matches!(client.event(), ServerEvent::Ok(done) if done.id == id));
        }
    }
    assert!(world.says_nothing());
}
