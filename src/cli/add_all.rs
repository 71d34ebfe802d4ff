//! `hubbub user add-all`: creates users from a file in batches of a few hundred and prints one JSON line each. Only one batch is in memory.
//!
//! The command is idempotent, so an interrupted run can be repeated with the same file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::{BufRead, BufReader, IsTerminal, Read, Write};
use std::path::Path;

use anyhow::{Context, bail, ensure};
use hubbub_admin::command::{ENSURE_USERS_MAX, UserSpec};
use hubbub_admin::{AdminCommand, AdminResponse};
use hubbub_auth::check_username;
use indicatif::{ProgressBar, ProgressStyle};
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::connection::AdminConnection;

const LINE_BYTES_MAX: u64 = 1024;
const REPORTED_KEYS_MAX: usize = 20;

pub async fn add_all(connection: &AdminConnection, file: &Path, sign_in_as: Option<String>) -> anyhow::Result<()> {
    let mut lines = Lines::new(open(file)?);
    let mut out = std::io::BufWriter::new(std::io::stdout().lock());
    let bar = if std::io::stderr().is_terminal() { ProgressBar::new_spinner() } else { ProgressBar::hidden() };
    bar.set_style(ProgressStyle::with_template("{pos} users in {elapsed}, {per_sec}")?);
    loop {
        let (users, invalid) = lines.next_batch();
        if users.is_empty() && invalid.is_none() {
            bar.finish_and_clear();
            for key in &lines.unknown_keys {
                eprintln!("warning: ignored the key {key:?}; only \"name\" and \"display\" are read");
            }
            return Ok(());
        }
        let sent = users.len();
        match connection.execute(AdminCommand::EnsureUsers { users, sign_in_as: sign_in_as.clone() }).await? {
            AdminResponse::EnsuredUsers { users } => {
                for user in users {
                    serde_json::to_writer(&mut out, &user)?;
                    out.write_all(b"\n")?;
                }
            }
            _ => bail!("unexpected response; the node may run a different version"),
        }
        out.flush()?;
        bar.inc(sent as u64);
        if let Some(invalid) = invalid {
            return Err(invalid.context("users before that line were created; fix it and run the command again"));
        }
    }
}

fn open(file: &Path) -> anyhow::Result<Box<dyn BufRead + Send>> {
    if file == Path::new("-") {
        return Ok(Box::new(BufReader::new(std::io::stdin())));
    }
    let opened = File::open(file).with_context(|| format!("cannot read {}", file.display()))?;
    Ok(Box::new(BufReader::new(opened)))
}

#[derive(Deserialize)]
struct Row {
    name: String,
    display: Option<String>,
    #[serde(flatten)]
    unknown: BTreeMap<String, IgnoredAny>,
}

struct Lines {
    reader: Box<dyn BufRead + Send>,
    number: u64,
    unknown_keys: BTreeSet<String>,
}

impl Lines {
    fn new(reader: Box<dyn BufRead + Send>) -> Self {
        Self { reader, number: 0, unknown_keys: BTreeSet::new() }
    }

    /// Reads up to and including a line end: LF, CRLF or CR.
    fn read_line(&mut self) -> anyhow::Result<String> {
        let mut line = Vec::new();
        for byte in (&mut self.reader).bytes() {
            line.push(byte?);
            ensure!(line.len() as u64 <= LINE_BYTES_MAX, "longer than {LINE_BYTES_MAX} bytes");
            if matches!(line.last(), Some(b'\n' | b'\r')) {
                break;
            }
        }
        if line.ends_with(b"\r") && self.reader.fill_buf()?.starts_with(b"\n") {
            self.reader.consume(1);
        }
        Ok(hubbub_credentials::decode_text(&line)?.into_owned())
    }

    /// Returns the next batch, and the error of the line after it. An empty batch without an error marks the end of the file.
    fn next_batch(&mut self) -> (Vec<UserSpec>, Option<anyhow::Error>) {
        let mut users = Vec::new();
        while users.len() < ENSURE_USERS_MAX {
            self.number += 1;
            match self.next().with_context(|| format!("line {}", self.number)) {
                Ok(Some(user)) => users.extend(user),
                Ok(None) => break,
                Err(error) => return (users, Some(error)),
            }
        }
        (users, None)
    }

    /// Returns `None` at the end of the file and `Some(None)` for an empty line.
    fn next(&mut self) -> anyhow::Result<Option<Option<UserSpec>>> {
        let line = self.read_line()?;
        if line.is_empty() {
            return Ok(None);
        }
        let line = line.trim();
        if line.is_empty() {
            return Ok(Some(None));
        }
        let user = match line.starts_with('{') {
            true => {
                let row: Row =
                    serde_json::from_str(line).context("expected an object such as {\"name\": \"ada\", \"display\": \"Ada\"}")?;
                self.unknown_keys.extend(row.unknown.into_keys().take(REPORTED_KEYS_MAX - self.unknown_keys.len()));
                UserSpec { name: row.name.trim().to_owned(), display: row.display.unwrap_or_default().trim().to_owned() }
            }
            false => UserSpec { name: line.to_owned(), display: String::new() },
        };
        check_username(&user.name)?;
        Ok(Some(Some(user)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn lines(text: &'static str) -> Lines {
        Lines::new(Box::new(text.as_bytes()))
    }

    #[test]
    fn a_file_can_mix_names_and_objects() {
        let (users, invalid) = lines("ada\n\n{\"name\": \"bob\", \"display\": \"Bob B.\"}\n").next_batch();
        let user = |name: &str, display: &str| UserSpec { name: name.into(), display: display.into() };
        assert_eq!(users, [user("ada", ""), user("bob", "Bob B.")]);
        assert!(invalid.is_none());
    }

    #[test]
    fn an_invalid_line_is_reported_and_earlier_lines_are_returned() {
        for invalid in ["not a name", "{\"nam\": 1}"] {
            let (users, error) = Lines::new(Box::new(std::io::Cursor::new(format!("ada\n{invalid}\nbob\n")))).next_batch();
            assert_eq!(users.len(), 1);
            assert!(format!("{:#}", error.unwrap()).starts_with("line 2: "), "{invalid}");
        }
    }

    #[test]
    fn a_byte_order_mark_any_line_end_padding_and_extra_keys_are_accepted() {
        let mut lines = lines("\u{feff}ada\rbob\r\n{\"name\": \" cleo \", \"display\": null, \"team\": [1]}\r!");
        let (users, invalid) = lines.next_batch();
        assert_eq!(users.iter().map(|user| user.name.as_str()).collect::<Vec<_>>(), ["ada", "bob", "cleo"]);
        assert_eq!(invalid.unwrap().to_string(), "line 4");
        assert_eq!(Vec::from_iter(lines.unknown_keys), ["team"]);
    }

    #[test]
    fn an_endless_line_is_rejected_without_reading_it_all() {
        let endless = std::io::BufReader::new(std::io::repeat(b'x'));
        let (users, error) = Lines::new(Box::new(endless)).next_batch();
        assert!(users.is_empty() && error.is_some());
    }
}
