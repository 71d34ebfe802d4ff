//! Record samples for the server API, webhooks and bots.

use schema::IntegrationId;
use schema::authz::Right;
use schema::content::Custom;
use schema::record::*;
use schema::rest;

use crate::golden::record::{check, check_added};
use crate::golden::sample::*;

pub fn records() {
    let (id, hash, event) = (IntegrationId::from_bytes([6; 16]), [7; 32], rest::WebhookEventType::MessageCreated);
    let (url, secret) = (|| "https://app.example.org/hook".to_owned(), || "whsec_c2FtcGxl".to_owned());
    let scopes = rest::ApiScope::ALL.to_vec();
    check("api_key", &ApiKeyRecord { id, hash, name: "backend".into(), scopes, created_at: AT, revoked_at: Some(AT + 1) });

    let webhook = WebhookTarget { id, url: url(), events: vec![event], rooms: vec![room()], paused: true, created_at: AT };
    let record = WebhookRecord { previous: Some((secret(), AT)), ..WebhookRecord::new(webhook, secret()) };
    check("webhook", &record);
    check_added("webhook_dead_letter_policy", &record, &WebhookRecord { dead_letter_after: Some(5), ..record.clone() });
    let covering = WebhookRecord { room_starts: vec![(room(), AT)], others_start: AT + 1, ..record.clone() };
    check_added("webhook_coverage", &record, &covering);
    check_added("webhook_batch", &record, &WebhookRecord { dead_letter_after: Some(5), batch: true, ..covering });
    let (status, error) = (Some(500), Some("HTTP 500".to_owned()));
    let delivery = rest::WebhookDelivery { room: room(), seq: 4, event, at: AT, duration_ms: 12, replay: false, status, error };
    let letter = schema::rest::DeadLetter { room: room(), seq: 7, target: Some(3), event: delivery.event, status: 400, at: AT };
    check("dead_letter_list", &DeadLetterList { webhook: id, letters: vec![letter] });
    check("webhook_log_shard", &WebhookLogShard { webhook: id, shard: Some(63), deliveries: vec![delivery.clone()] });
    check("webhook_log", &WebhookLog { webhook: id, deliveries: vec![delivery] });
    let hook = rest::BeforeSendHook { url: url(), timeout_ms: 1000, on_failure: rest::HookFailurePolicy::Block };
    check("before_send_hook", &BeforeSendRecord { hook, secret: secret() });

    check("bot", &BotRecord { user: bob() });
    let webhook = rest::IncomingWebhook { id, bot: bob(), room: room(), created_at: AT };
    check("incoming_webhook", &IncomingWebhookRecord { webhook, hash });
    let command =
        rest::RemoteCommand { name: "deploy".into(), description: "Deploy".into(), usage: "[app]".into(), url: url(), bot: Some(bob()) };
    check("slash_command", &CommandRecord { command, secret: secret() });

    let custom: Custom = schema::wire::from_json(br#"{"plan":"pro"}"#).unwrap();
    check("user_app_data", &UserAppData { user: ann(), custom: custom.clone() });
    let record = RoomAppData { external_id: Some("ticket-42".into()), custom: Some(custom), ..RoomAppData::empty(room()) };
    check("room_app_data", &record);
    let member = Some(rest::RoleRights { allow: Some(vec![Right::Post]), deny: vec![Right::DeleteOthers] });
    let room_types = vec![rest::RoomType { name: "ticket".into(), owner: None, moderator: None, member, guest: None }];
    let typed = RoomAppData { labels: vec!["open".into()], room_type: Some("ticket".into()), room_types, ..record.clone() };
    check_added("room_extra", &record, &typed);
}
