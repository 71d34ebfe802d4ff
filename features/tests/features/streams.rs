//! How a bot's stream ends: abandoned, on a killed node, against a content rule, and at a room's limits.

use std::sync::Arc;
use std::time::Duration;

use features::bots::Bots;
use features::integrations::Registry;
use features::moderation::{Moderation, SERVER};
use features::server_api::AppData;
use features::streams::{Request, Response, Settings, Streams};
use features::webhooks::BeforeSend;
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::rest::{StreamOutcome, StreamStatus};
use schema::{ErrorCode, EventBody, RoomId, RoomKind, UserId};
use serde_json::{Value, json};
use store::SimStore;

use crate::fixture::{Cluster, NEVER, Process, store, until};
use crate::moderation::{create, submit, user};
use crate::webhooks::outbound;

struct Scene {
    cluster: Cluster,
    /// Of the first node.
    streams: Arc<Streams>,
    moderation: Moderation,
    owner: UserId,
    bot: UserId,
    room: RoomId,
}

fn serve(node: &Process, idle_timeout: Duration) -> (Arc<Streams>, Moderation) {
    node.runtime.block_on(async {
        let (registry, moderation) = (Registry::new(node.host.clone()), Moderation::start(&node.host));
        registry.reload().await.unwrap();
        let hook = BeforeSend::new(registry.clone(), outbound(), AppData::new(node.host.clone()));
        (Streams::new(registry, moderation.clone(), hook, Settings { idle_timeout, secret: [7; 32] }), moderation)
    })
}

impl Scene {
    fn start(nodes: u64, idle_timeout: Duration) -> Self {
        let shared = Arc::<SimStore>::default();
        let cluster = Cluster::start(nodes, || store(shared.clone()));
        let node = &cluster.nodes[0];
        let (owner, bot, room) = node.runtime.block_on(async {
            let (owner, bot) = (user(&node.host).await, user(&node.host).await);
            Bots::new(Registry::new(node.host.clone())).register(bot).await.unwrap();
            (owner, bot, create(&node.host, owner, RoomKind::Group, &[bot]).await.unwrap())
        });
        let (streams, moderation) = serve(node, idle_timeout);
        Self { cluster, streams, moderation, owner, bot, room }
    }

    fn call_as(&self, user: UserId, request: Value) -> Result<Response, RequestError> {
        let request: Request = serde_json::from_value(request).unwrap();
        self.cluster.nodes[0].runtime.block_on(self.streams.call(user, self.room, request))
    }

    fn call(&self, request: Value) -> Result<StreamStatus, ErrorCode> {
        match self.call_as(self.bot, request).map_err(|error| error.code)? {
            Response::Status(status) => Ok(status),
            Response::List(_) => panic!("expected a status"),
        }
    }

    /// What a member who connects now would see.
    fn visible(&self) -> Vec<String> {
        let Ok(Response::List(list)) = self.call_as(self.owner, json!("list")) else { panic!("expected a list") };
        list.streams.into_iter().map(|stream| stream.text).collect()
    }

    fn stored(&self) -> Vec<String> {
        let Process { host, runtime, .. } = &self.cluster.nodes[0];
        let events =
            runtime.block_on(async { host.events_unchecked(self.room, 1, host.room(self.room).await?.unwrap().head).await }).unwrap();
        events
            .iter()
            .filter_map(|event| if let EventBody::Message(message) = &event.body { Some(message.text.clone()) } else { None })
            .collect()
    }
}

#[test]
fn an_abandoned_stream_is_stored_once_and_its_bot_is_told() {
    let scene = Scene::start(1, Duration::from_millis(300));
    scene.call(json!({ "open": {} })).unwrap();
    let id = scene.call(json!({ "open": { "key": "a", "text": "Half an" } })).unwrap().id;
    until("both streams end", || scene.visible().is_empty());
    let finished = scene.call(json!({ "finish": { "id": id, "text": "Half an answer" } })).unwrap();
    assert_eq!((finished.outcome, finished.seq), (Some(StreamOutcome::Interrupted), Some(2)));
    assert_eq!(scene.call(json!({ "open": { "key": "a" } })), Ok(finished));
    assert_eq!(scene.stored(), ["Half an"]);
}

#[test]
fn a_stream_continues_on_the_next_owner_and_stores_one_message() {
    let mut scene = Scene::start(2, NEVER);
    let done = scene.call(json!({ "open": { "key": "done", "text": "First" } })).unwrap().id;
    let finished = scene.call(json!({ "finish": { "id": done } })).unwrap();
    let id = scene.call(json!({ "open": { "key": "a", "text": "Sec" } })).unwrap().id;
    scene.cluster.kill(0);
    scene.cluster.assign([1; 4]);
    (scene.streams, scene.moderation) = serve(&scene.cluster.nodes[0], NEVER);

    assert_eq!(scene.call(json!({ "finish": { "id": done } })), Ok(finished));
    let append = json!({ "append": { "id": id, "text": "ond", "offset": 3 } });
    assert_eq!(scene.call(append.clone()), Err(ErrorCode::NotFound));
    assert_eq!(scene.call(json!({ "open": { "key": "a", "text": "Sec" } })).unwrap().id, id);
    assert_eq!([(); 2].map(|()| scene.call(append.clone()).unwrap().length), [6, 6]);
    assert_eq!(scene.call(json!({ "finish": { "id": id } })).unwrap().outcome, Some(StreamOutcome::Complete));
    assert_eq!(scene.stored(), ["First", "Second"]);
}

#[test]
fn text_that_a_rule_refuses_is_neither_shown_nor_stored() {
    let scene = Scene::start(1, NEVER);
    let rule = serde_json::from_value(json!({ "name": "words", "kind": "words", "action": "block", "values": ["walrus"] })).unwrap();
    scene.cluster.nodes[0].runtime.block_on(scene.moderation.settings.save_rules(SERVER, vec![rule])).unwrap();
    let id = scene.call(json!({ "open": { "text": "I am" } })).unwrap().id;
    until("the text shows", || scene.visible() == ["I am"]);
    scene.call(json!({ "append": { "id": id, "text": " the walrus" } })).unwrap();
    // The second batch of a later stream is published after the refused text was checked.
    let other = scene.call(json!({ "open": { "text": "a" } })).unwrap().id;
    until("the other stream shows", || scene.visible()[1] == "a");
    scene.call(json!({ "append": { "id": other, "text": "b" } })).unwrap();
    until("the other stream grows", || scene.visible()[1] == "ab");
    assert_eq!(scene.visible()[0], "I am");
    assert_eq!(scene.call(json!({ "finish": { "id": id } })), Err(ErrorCode::Forbidden));
    assert_eq!((scene.visible(), scene.stored()), (vec!["ab".to_owned()], Vec::new()));
}

#[test]
fn only_bots_stream_a_room_has_a_limit_and_removing_the_bot_ends_its_streams() {
    let scene = Scene::start(1, NEVER);
    assert_eq!(scene.call_as(scene.owner, json!({ "open": {} })).err().map(|error| error.code), Some(ErrorCode::Forbidden));
    assert_eq!(scene.call(json!({ "open": { "reply": 99 } })), Err(ErrorCode::BadRequest));
    let ids: Vec<_> = (0..16).map(|_| scene.call(json!({ "open": { "text": "…" } })).unwrap().id).collect();
    assert_eq!(scene.call(json!({ "open": {} })), Err(ErrorCode::RateLimited));
    assert_eq!(scene.call(json!({ "finish": { "id": ids[0], "text": " " } })), Err(ErrorCode::BadRequest));
    assert_eq!(scene.call(json!({ "cancel": { "id": ids[0] } })).unwrap().outcome, Some(StreamOutcome::Cancelled));
    assert_eq!(scene.visible().len(), 15);

    let Process { host, runtime, .. } = &scene.cluster.nodes[0];
    runtime.block_on(submit(host, scene.owner, scene.room, RoomCommand::Kick { user: scene.bot })).unwrap();
    until("the streams end", || scene.visible().is_empty());
    assert_eq!((scene.call(json!({ "open": {} })), scene.stored()), (Err(ErrorCode::NotFound), Vec::new()));
}

#[test]
fn a_room_type_that_denies_posting_ends_a_stream_and_refuses_new_ones() {
    let scene = Scene::start(1, NEVER);
    scene.call(json!({ "open": { "text": "Half an" } })).unwrap();
    assert_eq!(scene.visible().len(), 1);
    let Process { host, runtime, .. } = &scene.cluster.nodes[0];
    runtime.block_on(crate::room_types::limit(host, &scene.moderation, scene.room, json!({ "member": { "deny": ["post"] } })));
    until("the stream ends", || scene.visible().is_empty());
    assert_eq!((scene.call(json!({ "open": {} })), scene.stored()), (Err(ErrorCode::Forbidden), Vec::new()));
}

#[test]
fn encrypting_the_room_ends_a_stream_before_it_shows_more_text() {
    let scene = Scene::start(1, NEVER);
    let id = scene.call(json!({ "open": { "text": "Half an" } })).unwrap().id;
    until("the text shows", || scene.visible() == ["Half an"]);
    let Process { host, runtime, .. } = &scene.cluster.nodes[0];
    runtime.block_on(submit(host, scene.owner, scene.room, RoomCommand::EnableEncryption)).unwrap();
    let appended = scene.call(json!({ "append": { "id": id, "text": " answer" } }));
    assert!(matches!(appended, Ok(_) | Err(ErrorCode::NotFound)), "{appended:?}");
    until("the stream ends", || {
        let visible = scene.visible();
        assert!(visible.iter().all(|text| text == "Half an"), "{visible:?}");
        visible.is_empty()
    });
    assert_eq!((scene.call(json!({ "open": {} })), scene.stored()), (Err(ErrorCode::Forbidden), Vec::new()));
}
