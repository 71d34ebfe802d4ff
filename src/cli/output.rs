//! Prints admin responses as text or as one line of JSON.

use std::io::Write;

use hubbub_admin::AdminResponse;
use hubbub_admin::command::{RoomEntry, UserEntry};
use hubbub_telemetry::date_time;

pub(crate) fn print_response(response: &AdminResponse, generated_password: Option<&str>, json: bool) {
    print(&if json { as_json(response, generated_password) } else { as_text(response, generated_password) });
}

/// Ignores write errors, so that a closed pipe (`| head`) is not a failure.
pub fn print(text: &str) {
    let mut out = std::io::stdout().lock();
    drop(out.write_all(text.as_bytes()).and_then(|()| out.flush()));
}

fn as_json(response: &AdminResponse, generated_password: Option<&str>) -> String {
    let mut value = serde_json::to_value(response).unwrap_or_default();
    // The command implies the variant, so only its content is printed.
    let content = value.as_object_mut().and_then(|kinds| kinds.values_mut().next()).map(serde_json::Value::take);
    let mut content = content.unwrap_or_default();
    if let (Some(password), Some(object)) = (generated_password, content.as_object_mut()) {
        object.insert("password".into(), password.into());
    }
    format!("{content}\n")
}

fn as_text(response: &AdminResponse, generated_password: Option<&str>) -> String {
    let lines = |lines: Vec<String>| lines.iter().map(|line| format!("{line}\n")).collect();
    let mut text = match response {
        AdminResponse::Top(board) => board.to_string(),
        AdminResponse::Traced(_) | AdminResponse::Traces(_) | AdminResponse::TracingStarted { .. } => super::trace::as_text(response),
        AdminResponse::Cluster(response) => super::cluster::as_text(response),
        AdminResponse::Measured(measured) => format!("{} intervals measured\n", measured.intervals.len()),
        AdminResponse::Done {} => "done\n".to_owned(),
        AdminResponse::User(user) => {
            format!("created user {}{}: {}\n", user.name, if user.admin { " (administrator)" } else { "" }, user.id)
        }
        AdminResponse::Erasure(erasure) => super::erasure::as_text(erasure),
        AdminResponse::Users { users } => lines(users.iter().map(user_line).collect()),
        AdminResponse::EnsuredUsers { users } => lines(users.iter().map(|user| format!("{}  {}", user.id, user.name)).collect()),
        AdminResponse::Token { access, expires_in_s, refresh, .. } => {
            format!("access   {access}\nrefresh  {refresh}\nthe access token expires in {expires_in_s} s\n")
        }
        AdminResponse::Key { kid } => format!("access tokens are now signed with key {kid}\n"),
        AdminResponse::CreatedApiKey(created) => format!("{}\n", created.secret),
        AdminResponse::ApiKeys { keys } => lines(keys.iter().map(super::api_keys::line).collect()),
        AdminResponse::Invited(created) => {
            let uses = created.invite.uses_max;
            let until = date(created.invite.expires_at);
            format!("code     {}\nlink     /?invite={}\nvalid for {uses} sign-ups until {until} UTC\n", created.code, created.code)
        }
        AdminResponse::RoomPage { rooms, .. } => lines(rooms.iter().map(room_line).collect()),
        AdminResponse::Room { room } => format!("{room}\n"),
        AdminResponse::Exported(page) => format!("{} events of {}\n", page.events.len(), page.head),
        AdminResponse::Transfer(chunk) => format!("transfer {}\n", chunk.id),
        AdminResponse::ExportedLines { lines, head, .. } => format!("{} messages up to event {head}\n", lines.len()),
        AdminResponse::BackupReport(report) => format!("backed up {} rows ({} bytes)\n", report.rows, report.bytes),
        AdminResponse::FilesChecked(check) => {
            format!("checked {} files ({} bytes); missing or damaged: {}\n", check.files, check.bytes, check.missing.len())
        }
        AdminResponse::HealthNotes { notes } => lines(notes.iter().map(|note| format!("note: {note}")).collect()),
    };
    text.extend(generated_password.map(|password| format!("password {password}\n")));
    text
}

fn user_line(user: &UserEntry) -> String {
    let admin = if user.admin { "admin" } else { "" };
    format!("{}  {}  {:5}  {:32}  {}", user.id, date(user.created_at), admin, user.name, user.display)
}

pub(crate) fn room_line(room: &RoomEntry) -> String {
    let kind = format!("{:?}", room.kind).to_lowercase();
    format!("{}  {:9}  {}  {:8} messages  {:6} members  {}", room.room, kind, date(room.at), room.messages, room.members, room.name)
}

/// UTC, to the minute.
fn date(ms: u64) -> String {
    date_time(ms)[..16].replace('T', " ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_are_formatted_as_calendar_dates() {
        assert_eq!(date(0), "1970-01-01 00:00");
        assert_eq!(date(951_782_400_000), "2000-02-29 00:00");
        assert_eq!(date(1_795_251_600_000 + 59_000), "2026-11-21 09:00");
    }
}
