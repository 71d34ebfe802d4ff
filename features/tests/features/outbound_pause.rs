//! While outbound deliveries are paused, e-mail waits, and pushes and calls of hooks fail without a request.

use std::sync::Arc;

use bytes::Bytes;
use features::integrations::Registry;
use features::mail::Email;
use features::moderation::Blocks;
use features::notify::{Config, Notifier};
use features::push::{Failure, Gateway, Payload, PayloadKind, WebPush};
use features::server_api::{ApiKeys, AppData};
use features::webhooks::{BeforeSend, Verdict};
use schema::client::{RequestHeader, RoomCommand};
use schema::record::{PushDevice, User};
use schema::rest::PushProvider;
use schema::{Cmid, LoginId, RoomId, UserId};
use serde_json::json;
use store::{Expect, RecordsExt, SimStore};
use tokio::task::JoinSet;

use crate::fixture::{Cluster, DEADLINE, store};
use crate::mail::relay;
use crate::webhooks::{endpoint, outbound};

#[test]
fn mail_waits_for_the_end_of_the_pause() {
    let cluster = Cluster::start(1, || store(Arc::<SimStore>::default()));
    let node = &cluster.nodes[0];
    let (mailer, recipients) = relay();
    let outbound = outbound();
    outbound.set_paused(true);
    let config = Config {
        outbound: outbound.clone(),
        contact: String::new(),
        mobile: Arc::default(),
        mailer: Some(mailer.clone()),
        public_url: String::new(),
        digest_interval_ms: 1,
        api_keys: ApiKeys::new(Registry::new(node.host.clone())),
    };
    let mut tasks = JoinSet::new();
    let user =
        User { id: UserId::from_bytes([1; 16]), name: "ann".into(), display: "Ann".into(), admin: false, created_at: 0, last_seen: None };
    let letter = Email { subject: "Notice".into(), blocks: Vec::new(), unsubscribe: None };
    node.runtime.block_on(async {
        let notifier = Notifier::start(node.host.clone(), Blocks::new(node.host.clone()), config, &mut tasks);
        node.host.records().store(&user, Expect::Any).await.unwrap();
        notifier.queue_notice(user.id, "queued@canary.test", &letter).await.unwrap();
        let basis = features::platform::credentials::basis(node.host.records(), user.id).await.unwrap();
        notifier.send_verification_on(basis, schema::record::Ceiling::Full, &user, "requested@canary.test").await.unwrap();
        mailer.send("control@canary.test", &letter).await.unwrap();
    });
    assert_eq!(Vec::from_iter(recipients.try_iter()), ["RCPT TO:<control@canary.test>"]);

    outbound.set_paused(false);
    let mut sent = [(); 2].map(|()| recipients.recv_timeout(DEADLINE).unwrap());
    sent.sort();
    assert_eq!(sent, ["RCPT TO:<queued@canary.test>", "RCPT TO:<requested@canary.test>"]);
}

#[tokio::test]
async fn pushes_to_every_provider_are_dropped() {
    let outbound = outbound();
    let web = WebPush::new(outbound.clone(), &WebPush::generate_key().unwrap(), String::new()).unwrap();
    let gateway = Gateway::new(web, Arc::default());
    let payload = Payload::new(PayloadKind::Test, RoomId::default(), 0);
    for provider in [PushProvider::Web, PushProvider::Fcm, PushProvider::Apns] {
        // It has no keys, so a push that gets past the pause fails for another reason.
        let device = PushDevice {
            id: "phone".into(),
            provider,
            login: LoginId::from_bytes([1; 16]),
            label: String::new(),
            address: String::new(),
            p256dh: Bytes::new(),
            auth: Bytes::new(),
            created_at: 0,
            expires_at: None,
        };
        for is_paused in [true, false] {
            outbound.set_paused(is_paused);
            let Err(Failure::Rejected(reason)) = gateway.send(&device, &payload).await else { panic!("the push would be retried") };
            assert_eq!(reason.contains("paused"), is_paused, "{reason}");
        }
    }
}

#[test]
fn the_before_send_hook_is_not_called_and_its_failure_policy_applies() {
    let cluster = Cluster::start(1, || store(Arc::<SimStore>::default()));
    let node = &cluster.nodes[0];
    let room = cluster.create_room(1);
    let (url, bodies) = endpoint();
    let outbound = outbound();
    let hook = BeforeSend::new(Registry::new(node.host.clone()), outbound.clone(), AppData::new(node.host.clone()));
    let request = json!({ "url": url, "timeout_ms": 5_000, "on_failure": "block" });
    node.runtime.block_on(hook.set(serde_json::from_value(request).unwrap())).unwrap();
    let post = RoomCommand::Post { text: "hello".into(), reply: None, origin: None };
    let header = RequestHeader { id: 1, room, cmid: Cmid::from_bytes([1; 16]), after: 0, prev: None };
    for (is_paused, calls) in [(true, 0), (false, 1)] {
        outbound.set_paused(is_paused);
        let verdict = node.runtime.block_on(hook.review(UserId::from_bytes([1; 16]), header, &post));
        assert_eq!(matches!(verdict, Verdict::Reject(_)), is_paused);
        assert_eq!(bodies.lock().len(), calls);
    }
}
