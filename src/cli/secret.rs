//! Passwords for CLI commands: read from stdin or a file, or generated and shown once.

use std::io::BufRead;

use anyhow::Context;
use hubbub_admin::AdminCommand;

use super::args::PasswordFrom;

/// Omits look-alike characters, because the password will be typed.
const LETTERS: &[u8] = b"abcdefghijkmnpqrstuvwxyz23456789";
const LENGTH: usize = 20;

/// Returns an empty string if no source was given, in which case a password is generated later.
pub fn read(from: &PasswordFrom) -> anyhow::Result<String> {
    let text = if let Some(path) = from.file() {
        hubbub_credentials::read_text(path).context("--password-file")?
    } else if from.is_stdin() {
        stdin_line().context("cannot read a password from stdin")?
    } else {
        return Ok(String::new());
    };
    let line = text.lines().next().unwrap_or_default().trim_end_matches('\r').to_owned();
    anyhow::ensure!(!line.is_empty(), "the password is empty");
    Ok(line)
}

/// Returns the next line with its line end, or an empty string at the end of the input.
pub(crate) fn stdin_line() -> std::io::Result<String> {
    let mut line = Vec::new();
    std::io::stdin().lock().read_until(b'\n', &mut line)?;
    Ok(hubbub_credentials::decode_text(&line)?.into_owned())
}

/// Generates a password if the command needs one and has none, and returns it for display.
pub(crate) fn generate_if_missing(mut command: AdminCommand) -> anyhow::Result<(AdminCommand, Option<String>)> {
    let (AdminCommand::AddUser { password, .. } | AdminCommand::SetPassword { password, .. }) = &mut command else {
        return Ok((command, None));
    };
    if !password.is_empty() {
        return Ok((command, None));
    }
    let mut random = [0; LENGTH];
    aws_lc_rs::rand::fill(&mut random).map_err(|_| anyhow::anyhow!("the system random number generator failed"))?;
    // 32 divides 256, so the modulo has no bias.
    let generated: String = random.iter().map(|byte| char::from(LETTERS[usize::from(*byte) % LETTERS.len()])).collect();
    password.clone_from(&generated);
    Ok((command, Some(generated)))
}
