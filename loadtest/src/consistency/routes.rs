//! Reads a user's state through the routes that a client uses when it starts: REST and the `ready` of a new connection.

use anyhow::{Context, Result, bail};
use hyper::Method;
use schema::rest::Rooms;
use schema::server::RoomState;
use schema::{ClientEvent, ErrorCode, ServerEvent, client};
use tokio::time::{sleep, timeout};

use super::ALLOWANCE;
use super::judge::{self, Observation};
use super::population::{Population, RETRY_DELAY, User};
use super::view::View;
use crate::client::{Socket, Target};

/// `GET /v1/rooms`.
pub async fn room_list(population: &Population, user: &User, node: usize) -> Result<Observation> {
    let (target, response) = population.call(&user.login, node, Method::GET, "/v1/rooms", None).await;
    let source = format!("GET /v1/rooms on {}", target.node);
    let Rooms { rooms } = serde_json::from_slice(&response.context(source.clone())?)?;
    Ok(Observation { source, is_live: false, view: View::new(user.login.id, rooms) })
}

/// `GET /v1/rooms/{room}` for every room, also those of which the user is no member.
pub(crate) async fn each_room(population: &Population, user: &User, node: usize) -> Result<Observation> {
    let source = format!("GET /v1/rooms/{{room}} on {}", population.node(node).node);
    let mut rooms: Vec<RoomState> = Vec::new();
    for room in &population.rooms {
        match population.call(&user.login, node, Method::GET, &format!("/v1/rooms/{room}"), None).await {
            (_, Err(error)) if error.has_code(ErrorCode::NotFound) => {}
            (_, response) => rooms.push(serde_json::from_slice(&response.context(source.clone())?)?),
        }
    }
    Ok(Observation { source, is_live: false, view: View::new(user.login.id, rooms) })
}

/// A new connection that watches its own user. It is retried until one works.
pub async fn new_connection(population: &Population, user: &User, node: usize) -> Observation {
    let target = population.node(node);
    loop {
        match connect(user, target).await {
            Ok(observation) => return observation,
            Err(_) => sleep(RETRY_DELAY).await,
        }
    }
}

async fn connect(user: &User, target: Target) -> Result<Observation> {
    let id = user.login.id;
    let (mut socket, ready) = Socket::sign_in(target, &user.login.credentials(target).await).await?;
    let source = format!("a new connection to {}", target.node);
    let mut observation = Observation { source, is_live: false, view: View::new(id, ready.rooms) };
    socket.push(&ClientEvent::Watch(client::Watch { id: 1, users: vec![id] }));
    // The first status may be a placeholder, until the session's node has answered.
    let watch = async {
        while observation.view.statuses.is_empty() || !judge::status(id, &user.expected.borrow(), [&observation]).is_empty() {
            match socket.next_event().await? {
                ServerEvent::Error(refusal) => bail!("`watch` was refused: {}", refusal.message),
                frame => observation.view.apply(frame),
            }
        }
        Ok(())
    };
    timeout(ALLOWANCE, watch).await.unwrap_or(Ok(()))?;
    socket.close();
    Ok(observation)
}
