//! The limit on a scope's compiled patterns.

use features::moderation::SERVER;
use schema::client::RoomCommand;
use schema::record::{ModerationItem, ModerationRow};
use schema::rest::ModerationRule;
use schema::{ErrorCode, RoomKind};
use serde_json::json;
use store::{Expect, RecordsExt};
use uuid::Uuid;

use crate::moderation::{create, run, submit, user};

/// Each copy counts as about 5 MiB.
fn rule(name: &str, copies: usize) -> ModerationRule {
    let values = vec![r"\w{100}"; copies];
    serde_json::from_value(json!({ "id": Uuid::from_u128(1), "name": name, "kind": "patterns", "action": "block", "values": values }))
        .unwrap()
}

#[test]
fn a_scope_is_limited_when_it_is_saved() {
    run(async |_host, moderation| {
        let error = moderation.settings.save_rules(SERVER, vec![rule("large", 15)]).await.unwrap_err();
        assert!(error.code == ErrorCode::BadRequest && error.to_string().contains("32 MiB"), "{error}");
        moderation.settings.save_rules(SERVER, vec![rule("small", 2)]).await.unwrap();
    });
}

#[test]
fn stored_rules_over_the_limit_work_and_can_be_edited_but_not_extended() {
    run(async |host, moderation| {
        let stored = ModerationRow { scope: SERVER, item: ModerationItem::Rules(vec![rule("large", 15)]) };
        host.records().store(&stored, Expect::Absent).await.unwrap();
        moderation.settings.save_rules(SERVER, vec![rule("renamed", 15)]).await.unwrap();
        assert!(moderation.settings.save_rules(SERVER, vec![rule("larger", 16)]).await.is_err());

        let sender = user(host).await;
        let room = create(host, sender, RoomKind::Group, &[]).await.unwrap();
        let post = |letters: usize| RoomCommand::Post { text: "a".repeat(letters), reply: None, origin: None };
        submit(host, sender, room, post(99)).await.unwrap();
        assert_eq!(submit(host, sender, room, post(100)).await.unwrap_err().code, ErrorCode::Forbidden);
    });
}
