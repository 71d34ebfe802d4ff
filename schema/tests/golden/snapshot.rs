//! Samples of the frames for viewers at protocol level 5.

use schema::access::ViewerBudget;
use schema::event::Message;
use schema::snapshot::{
    EmojiTotal, MessageTotals, OwnReaction, OwnReactions, ReactionTotals, ViewerEntry, ViewerOptions, ViewerOptionsUpdate, ViewerPage,
    ViewerPin, ViewerSnapshot,
};
use schema::viewer::{Author, SubscriptionStart};
use schema::{EventBody, ServerEvent};

use super::event::{access, settings};
use super::sample::{AT, ann, event, installation, room};

pub fn frames() -> [ServerEvent; 6] {
    let room = room();
    let body = EventBody::Message(Message { text: "Goal".into(), rewritten: true, ..Message::default() });
    let message = || ViewerEntry { event: event(41, 30, body.clone()), edited_at: Some(AT + 60) };
    let totals = || MessageTotals { seq: 41, counts: vec![EmojiTotal { emoji: "👍".into(), count: 600 }] };
    let own = || vec![OwnReaction { seq: 41, emoji: "👍".into() }];
    let authors = || vec![Author { user: ann(), name: "Ann".into() }];
    let options = ViewerOptions {
        signals: true,
        show_custom: true,
        show_attachments: false,
        budget: Some(ViewerBudget { messages_per_second: 20, bytes_per_second: 10_000 }),
        custom: Some(schema::wire::from_json(br#"{"score":"2:1"}"#).unwrap()),
        denied: Vec::new(),
    };
    let snapshot = ViewerSnapshot {
        room,
        installation: installation(),
        heartbeat_ms: 30_000,
        settings: settings(),
        access: access(),
        options: options.clone(),
        viewers: 900,
        head: 643,
        ordinal: 30,
        start: SubscriptionStart::Recent,
        from: 41,
        messages: vec![message()],
        events: Vec::new(),
        pins: vec![message()],
        totals_from: 41,
        totals: vec![totals()],
        authors: authors(),
    };
    let pin = ViewerPin { room, head: 643, message: message(), totals: totals(), authors: authors() };
    let page = ViewerPage {
        id: 7,
        room,
        from: 1,
        to: 41,
        head: 643,
        messages: vec![message()],
        totals: vec![totals()],
        own: own(),
        authors: authors(),
    };
    let reactions = ReactionTotals { room, from: 44, to: 643, totals: vec![totals()] };
    [
        ServerEvent::Snapshot(Box::new(snapshot)),
        ServerEvent::ReactionTotals(reactions),
        ServerEvent::OwnReactions(OwnReactions { room, own: own() }),
        ServerEvent::Pinned(Box::new(pin)),
        ServerEvent::ViewerOptions(ViewerOptionsUpdate { room, options }),
        ServerEvent::ViewerPage(Box::new(page)),
    ]
}
