//! `hubbub export`: a room as JSON Lines, or a room or workspace as an archive.

use std::io::Write;
use std::path::Path;

use anyhow::{Context, bail, ensure};
use hubbub_admin::transfer::TransferCommand;
use hubbub_admin::{AdminCommand, AdminResponse};
use indicatif::{ProgressBar, ProgressStyle};
use schema::RoomId;

use super::connection::AdminConnection;
use super::output;

/// The file appears only once it is complete.
pub async fn archive(connection: &AdminConnection, room: RoomId, path: &Path, json: bool) -> anyhow::Result<()> {
    ensure!(!path.exists(), "{} already exists; choose another name", path.display());
    let folder = std::path::absolute(path)?.with_file_name("");
    let mut file = tempfile::NamedTempFile::new_in(folder).with_context(|| format!("cannot write {}", path.display()))?;
    let bar = ProgressBar::new_spinner().with_style(ProgressStyle::with_template("{spinner} {bytes} written")?);
    connection.transfer(TransferCommand::Export { room }, |bytes| Ok(bar.wrap_write(&mut file).write_all(bytes)?)).await?;
    let bytes = bar.position();
    bar.finish_and_clear();
    file.persist_noclobber(path)?.sync_all()?;
    output::print(&match json {
        true => format!("{}\n", serde_json::json!({ "archive": path, "bytes": bytes })),
        false => format!("wrote {} ({bytes} bytes)\n", path.display()),
    });
    Ok(())
}

/// Writes a room's undeleted messages to stdout as JSON Lines for `import`, or with `as_events` all its events in API format.
pub async fn export(connection: &AdminConnection, room: RoomId, as_events: bool) -> anyhow::Result<()> {
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    let mut after = 0;
    loop {
        let command = if as_events { AdminCommand::Export { room, after } } else { AdminCommand::ExportLines { room, after } };
        let (to, head) = match connection.execute(command).await? {
            AdminResponse::Exported(page) => {
                page.events.iter().try_for_each(|event| write_line(&mut out, event))?;
                (page.to, page.head)
            }
            AdminResponse::ExportedLines { lines, to, head } => {
                lines.iter().try_for_each(|line| write_line(&mut out, line))?;
                (to, head)
            }
            _ => bail!("unexpected response; the node may run a different version"),
        };
        if to <= after || to >= head {
            out.flush()?;
            return Ok(());
        }
        after = to;
    }
}

fn write_line(out: &mut impl Write, line: &impl serde::Serialize) -> anyhow::Result<()> {
    serde_json::to_writer(&mut *out, line)?;
    Ok(out.write_all(b"\n")?)
}
