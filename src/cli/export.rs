//! `hubbub export`: a room as JSON Lines, or a room or workspace as an archive.

use std::io::Write;
use std::path::Path;

use anyhow::{Context, bail, ensure};
use indicatif::{ProgressBar, ProgressStyle};
use schema::RoomId;

use super::reach::Way;
use super::show;
use crate::admin::transfer::TransferOrder;
use crate::admin::{Answer, Order};

/// The file appears only once it is complete.
pub async fn archive(way: &Way, room: RoomId, path: &Path, json: bool) -> anyhow::Result<()> {
    ensure!(!path.exists(), "{} already exists; choose another name", path.display());
    let folder = std::path::absolute(path)?.with_file_name("");
    let mut file = tempfile::NamedTempFile::new_in(folder).with_context(|| format!("cannot write {}", path.display()))?;
    let bar = ProgressBar::new_spinner().with_style(ProgressStyle::with_template("{spinner} {bytes} written")?);
    way.transfer(TransferOrder::Export { room }, |bytes| Ok(bar.wrap_write(&mut file).write_all(bytes)?)).await?;
    let bytes = bar.position();
    bar.finish_and_clear();
    file.persist_noclobber(path)?.sync_all()?;
    show::print(&match json {
        true => format!("{}\n", serde_json::json!({ "archive": path, "bytes": bytes })),
        false => format!("wrote {} ({bytes} bytes)\n", path.display()),
    });
    Ok(())
}

/// What was said in a room as JSON lines on stdout that `import` takes, as everybody may read it: what was deleted is not
/// in it. `as_events`: all that happened, as the API has it.
pub async fn export(way: &Way, room: RoomId, as_events: bool) -> anyhow::Result<()> {
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    let mut after = 0;
    loop {
        let order = if as_events { Order::Export { room, after } } else { Order::ExportSaid { room, after } };
        let (to, head) = match way.ask(order).await? {
            Answer::Exported(page) => {
                page.events.iter().try_for_each(|event| write_line(&mut out, event))?;
                (page.to, page.head)
            }
            Answer::Said { lines, to, head } => {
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
