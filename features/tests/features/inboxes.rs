//! Concurrent senders to one to-device inbox.

use features::e2ee::{KeyServer, OwnDevice};
use futures_util::future::join_all;
use schema::record::{KeyAccount, KeyDevice};
use schema::rest::{DeviceAddress, DeviceMessage, SendToDevices};
use schema::{DeviceId, LoginId, RoomId, UserId};
use store::{Expect, RecordsExt};
use tokio::task::JoinSet;

use crate::chat::{self, user};
use crate::counting::Counting;
use crate::fixture::Cluster;

const OWN: OwnDevice =
    OwnDevice { user: UserId::from_bytes([1; 16]), login: LoginId::from_bytes([1; 16]), device: DeviceId::from_bytes([1; 16]) };

async fn send(keys: &KeyServer, sender: UserId, room: RoomId, numbers: std::ops::Range<usize>) {
    for number in numbers {
        let message = DeviceMessage { to: DeviceAddress { user: OWN.user, device: OWN.device }, data: number.to_string() };
        let sent = keys.send(sender, SendToDevices { id: number.to_string(), room: Some(room), messages: vec![message] }).await.unwrap();
        assert!(sent.unknown.is_empty() && sent.full.is_empty());
    }
}

#[test]
fn ten_senders_cost_at_most_one_conditional_write_per_message() {
    let (folder, mut tasks) = (tempfile::tempdir().unwrap(), JoinSet::new());
    let counting = Counting::new(crate::embedded(&folder));
    let cluster = Cluster::start(1, || counting.store());
    let (node, senders) = (&cluster.nodes[0], (2..12).map(user).collect::<Vec<_>>());
    let room = chat::group(node, OWN.user, senders.clone());
    node.runtime.block_on(async {
        let devices = vec![KeyDevice { id: OWN.device, login: OWN.login, keys: String::new() }];
        node.host.records().store(&KeyAccount { user: OWN.user, devices, ..KeyAccount::default() }, Expect::Any).await.unwrap();
        let keys = KeyServer::start(node.host.clone(), &mut tasks);
        send(&keys, senders[0], room, 0..1).await;

        counting.take();
        join_all(senders.iter().map(|sender| send(&keys, *sender, room, 1..9))).await;
        let mut conditional = counting.take().conditional;
        conditional.retain(|table| table.name().starts_with("Key"));
        assert!(conditional.len() <= 80, "{conditional:?}");

        send(&keys, senders[0], room, 9..10).await;
        send(&keys, senders[0], room, 9..10).await;
        let messages = keys.inbox(OWN).await.unwrap().messages;
        assert!(messages.iter().map(|entry| entry.seq).eq(1..=82));
        for sender in &senders {
            let numbers = messages.iter().filter(|entry| entry.sender == *sender).map(|entry| entry.data.parse::<usize>().unwrap());
            assert!(numbers.eq(if *sender == senders[0] { 0..10 } else { 1..9 }));
        }
        for seq in [50, 82] {
            keys.acknowledge(OWN, seq).await.unwrap();
            assert!(keys.inbox(OWN).await.unwrap().messages.iter().map(|entry| entry.seq).eq(seq + 1..=82));
        }
    });
}
