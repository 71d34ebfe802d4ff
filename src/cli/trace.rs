//! `hubbub trace`: shows a message's path and timing, or starts tracing a room or user.

use anyhow::{Context, ensure};
use clap::Args;
use hubbub_admin::command::{TraceSubject, parse_trace_query};
use hubbub_admin::{AdminCommand, AdminResponse, client};
use hubbub_config::Config;
use hubbub_telemetry::traces::journey;
use schema::RoomId;

use super::args::room_id;
use super::output;

const DEFAULT_MINUTES: u32 = 10;

#[derive(Args)]
pub struct TraceCommand {
    /// ROOM/SEQ or a client message id (cmid); omit to list recent traces
    message: Option<String>,
    /// Trace every new message in this room
    #[arg(long, value_name = "ROOM-ID", value_parser = room_id, conflicts_with_all = ["message", "user"])]
    room: Option<RoomId>,
    /// Trace every new message from this user
    #[arg(long, value_name = "NAME", conflicts_with = "message")]
    user: Option<String>,
    /// How many minutes to trace the room or user [default: 10]
    #[arg(long, value_parser = clap::value_parser!(u32).range(1..=1440))]
    minutes: Option<u32>,
}

pub async fn run(command: TraceCommand, config: &Config, json: bool) -> anyhow::Result<()> {
    let TraceCommand { message, room, user, minutes } = command;
    ensure!(minutes.is_none() || room.is_some() || user.is_some(), "--minutes requires --room or --user");
    let minutes = minutes.unwrap_or(DEFAULT_MINUTES);
    let admin_command = match (message, room, user) {
        (Some(message), ..) => AdminCommand::Trace { message: parse_trace_query(&message).map_err(anyhow::Error::msg)? },
        (None, Some(room), _) => AdminCommand::StartTracing { subject: TraceSubject::Room(room), minutes },
        (None, None, Some(name)) => AdminCommand::StartTracing { subject: TraceSubject::User(name), minutes },
        (None, None, None) => AdminCommand::Traces {},
    };
    let data_dir = &config.node.data_dir;
    let running = client::connect(data_dir).await?;
    let running = running.with_context(|| {
        format!(
            "no node is running on {}; tracing requires one (set HUBBUB_NODE_DATA_DIR to its data directory)",
            client::display_path(data_dir)
        )
    })?;
    output::print_response(&running.call(&admin_command).await?, None, json);
    Ok(())
}

pub fn as_text(response: &AdminResponse) -> String {
    match response {
        AdminResponse::Traced(found) => journey::as_text(found),
        AdminResponse::Traces(list) if list.is_empty() => "no traces yet\n".into(),
        AdminResponse::Traces(list) => list.iter().map(|found| format!("{}\n", journey::as_line(found))).collect(),
        AdminResponse::TracingStarted { nodes, minutes } => {
            format!("tracing on {nodes} nodes for {minutes} minutes; list the results with `hubbub trace`\n")
        }
        _ => String::new(),
    }
}
