//! `hubbub room list`: prints each page as it arrives, so that neither the node nor this process holds all rooms.

use std::io::Write;

use hubbub_admin::{AdminCommand, AdminResponse};

use super::connection::AdminConnection;
use super::output;

/// The JSON form is one object, `{"rooms":[…]}`, on one line.
pub async fn list(connection: &AdminConnection, json: bool) -> anyhow::Result<()> {
    let mut response = connection.execute(AdminCommand::ListRoomsPage { cursor: None }).await?;
    let mut text = String::from(if json { r#"{"rooms":["# } else { "" });
    let mut separator = "";
    loop {
        let AdminResponse::RoomPage { rooms, next } = response else {
            anyhow::bail!("unexpected response; the node may run a different version")
        };
        for room in &rooms {
            text += &if json { format!("{separator}{}", serde_json::to_value(room)?) } else { format!("{}\n", output::room_line(room)) };
            separator = ",";
        }
        if next.is_none() {
            output::print(&(text + if json { "]}\n" } else { "" }));
            return Ok(());
        }
        // A closed pipe (`| head`) ends the list and is not a failure.
        if std::io::stdout().write_all(std::mem::take(&mut text).as_bytes()).is_err() {
            return Ok(());
        }
        response = connection.execute(AdminCommand::ListRoomsPage { cursor: next }).await?;
    }
}
