//! Tries every route that changes a room as a user whose room type or posting limits forbid it, so that the system cannot do it for them.

use loadtest::samples::{Body, Request, is_read};
use schema::routes::{ROUTES, Route};
use serde_json::Value;

use super::Suite;

/// Documents and calls stay possible, because the system announces them.
const NO_MESSAGES: &str = r#"
key PUT /v1/server/room-types/limited {"owner": {"allow": ["edit_documents", "call"]}}
key PATCH /v1/server/rooms/{room} {"room_type": "limited"}"#;

/// The type keeps the member in the room.
const SLOW_MODE: &str = r#"
key PUT /v1/server/room-types/limited {"member": {"allow": ["post", "edit_documents", "call"]}}
key PATCH /v1/server/rooms/{room} {"room_type": "limited"}
owner PUT /v1/rooms/{room}/posting {"slow_mode_seconds": 3600}
member POST /v1/rooms/{room}/messages {"text": "first"}"#;

const END_CALL: &str = "owner DELETE /v1/rooms/{room}/call";

fn changes_the_room(route: &Route) -> bool {
    !is_read(route) && ["/v1/rooms/{room}", "/v1/reports"].iter().any(|prefix| route.path.starts_with(prefix))
}

impl Suite {
    /// The text of the room's messages.
    async fn transcript(&self) -> Vec<String> {
        let request = Request { method: "GET".to_owned(), path: "/v1/server/rooms/{room}/transcript".to_owned(), body: Body::Empty };
        let transcript: Value = serde_json::from_str(&self.world.send("key", &request).await.unwrap().text).unwrap();
        // The bot's open stream ends by itself.
        let messages =
            transcript["messages"].as_array().unwrap().iter().filter(|message| message["user"] != self.world.value("bot").unwrap());
        messages.map(|message| message["text"].to_string()).collect()
    }

    /// Returns the routes through which the caller adds, edits or deletes a message.
    async fn routes_that_change_messages(&self, caller: &str, is_tried: fn(&Route) -> bool) -> Vec<&'static str> {
        let mut routes = Vec::new();
        let mut before = self.transcript().await;
        for route in ROUTES.iter().filter(|route| is_tried(route)) {
            for request in self.samples.requests(route) {
                self.world.send(caller, &request).await.unwrap();
            }
            let after = self.transcript().await;
            if after != before {
                routes.push(route.name);
            }
            before = after;
        }
        routes
    }
}

#[tokio::test]
async fn no_route_makes_the_system_exceed_a_users_room_type_or_posting_limits() {
    let mut suite = Suite::start().await;
    suite.world.run(END_CALL).await.unwrap();
    for (caller, limits) in [("owner", NO_MESSAGES), ("member", SLOW_MODE)] {
        suite.world.run(limits).await.unwrap();
        let routes = suite.routes_that_change_messages(caller, changes_the_room).await;
        assert!(routes.is_empty(), "{caller} changes messages through {routes:?}");
        suite.world.run(END_CALL).await.unwrap();
    }

    // As a control, the same requests do lead to the system's events once nothing limits the owner.
    let control = |route: &Route| ["createDocument", "joinCall", "resolveReport"].contains(&route.name);
    assert_eq!(suite.routes_that_change_messages("owner", control).await.len(), 3);
}
