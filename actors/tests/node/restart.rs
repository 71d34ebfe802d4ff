//! Acknowledged events survive a restart, however much was projected.

use schema::client::RoomCommand;

use crate::support::{TestNode, header, user};

#[tokio::test]
async fn acknowledged_events_survive_a_restart_without_a_flush() {
    let fixture = TestNode::new().await;
    let room = fixture.create_group(user(1), &[user(2)]).await;
    let first = header(room, 1);
    fixture.execute(user(1), first, crate::support::post("one")).await.unwrap();
    for n in 2..=40 {
        fixture.post(user(2), room, n, &n.to_string()).await.unwrap();
    }
    fixture.execute(user(1), header(room, 1), RoomCommand::Kick { user: user(2) }).await.unwrap();
    let before = fixture.events(user(1), room).await;
    // The old node still runs, as a zombie would: the new one's epoch is higher.
    fixture.store.with(|core| core.restart());
    let next = TestNode::on_store(fixture.store.clone()).await;
    assert_eq!(next.events(user(1), room).await, before);
    assert!(next.post(user(2), room, 41, "kicked before").await.is_err());
    assert_eq!(next.execute(user(1), first, crate::support::post("one")).await.unwrap().seq, 2);
    assert!(fixture.post(user(1), room, 42, "from a zombie").await.is_err(), "the old owner's append is refused");
    assert_eq!(next.post(user(1), room, 42, "goes on").await.unwrap().seq, 43);
}
