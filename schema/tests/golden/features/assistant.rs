//! Record samples for the AI assistant.

use schema::record::AssistantRoom;

use crate::golden::record::check;
use crate::golden::sample::room;

pub fn records() {
    check("assistant_room", &AssistantRoom { room: room(), enabled_at: Some(7), instructions: "Answer briefly.".into(), author: None });
}
