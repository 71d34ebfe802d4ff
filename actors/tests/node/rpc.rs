//! Requests for a feature's service on the room's owner.

use std::time::Duration;

use futures_util::FutureExt;
use schema::ErrorCode;
use schema::error::RequestError;
use schema::peer::RoomRpc;

use crate::support::{TestCluster, user};

#[tokio::test(start_paused = true)]
async fn a_request_waits_for_the_handlers_of_a_starting_owner() {
    let cluster = TestCluster::without_projection(2).await;
    let room = cluster.create_group(1, 2, user(1), &[]).await;
    let sender = &cluster.node(1).node;
    let owner = &cluster.node(2).node;
    let request = |service: &str| RoomRpc { room, user: user(1), from_client: true, service: service.into(), data: "ping".into() };
    owner.set_rpc_handlers_pending(true);
    let finish_starting = async {
        tokio::time::sleep(Duration::from_secs(1)).await; // poll: paused time
        owner.set_rpc_handler("echo", Box::new(|rpc: RoomRpc| async move { Ok::<String, RequestError>(rpc.data) }.boxed()));
        owner.set_rpc_handlers_pending(false);
    };
    let (response, ()) = tokio::join!(sender.rpc(request("echo")), finish_starting);
    assert_eq!(response.unwrap(), "ping");
    assert_eq!(sender.rpc(request("unknown")).await.unwrap_err().code, ErrorCode::NotFound);
}
