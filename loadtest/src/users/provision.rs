//! Creates and signs in users through the CLI of a node that the harness started. They have no passwords, so this handles thousands per
//! second.

use std::process::Stdio;

use anyhow::{Context, Result, ensure};
use schema::rest::Tokens;
use schema::{DeviceId, LoginId, UserId};
use serde::Deserialize;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::time::timeout;

use super::{OnProgress, SETUP_TIMEOUT, TestUser};
use crate::process::Process;

/// Existing users are signed in again, so their access tokens are valid for ten minutes from now.
pub(crate) async fn provision(node: &Process, prefix: &str, count: u32, on_progress: OnProgress<'_>) -> Result<Vec<TestUser>> {
    add_all(node, (0..count).map(|n| format!("{prefix}{n}")).collect(), true, on_progress).await
}

/// Creates the users that do not exist yet. Without `sign_in`, only the name and the user ID of each result are set.
pub(crate) async fn add_all(node: &Process, names: Vec<String>, sign_in: bool, on_progress: OnProgress<'_>) -> Result<Vec<TestUser>> {
    let mut command = tokio::process::Command::from(node.command(&["user", "add-all", "-"]));
    if sign_in {
        command.args(["--tokens", "--label", "load"]);
    }
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true).spawn()?;
    let stdin = child.stdin.take();
    let stdout = child.stdout.take();
    let count = names.len();
    let names = names.join("\n");
    let writer =
        tokio::spawn(
            async move { stdin.context("no stdin")?.write_all(names.as_bytes()).await.context("cannot write to the hubbub command") },
        );
    let mut lines = BufReader::new(stdout.context("no stdout")?).lines();
    let mut users = Vec::with_capacity(count);
    while let Some(line) = timeout(SETUP_TIMEOUT, lines.next_line()).await.context("the node created no user for a minute")?? {
        users.push(
            serde_json::from_str::<ProvisionedUser>(&line)
                .with_context(|| format!("unexpected output from the hubbub command: {line}"))?
                .into(),
        );
        on_progress(users.len() as u32);
    }
    let output = child.wait_with_output().await?;
    ensure!(output.status.success(), "cannot create users: {}", String::from_utf8_lossy(&output.stderr).trim());
    writer.await??;
    ensure!(users.len() == count, "created {} users, expected {count}", users.len());
    Ok(users)
}

/// A line of `hubbub user add-all`. The fields after `name` require `--tokens`.
#[derive(Default, Deserialize)]
#[serde(default)]
struct ProvisionedUser {
    id: UserId,
    name: String,
    device: DeviceId,
    login: LoginId,
    access: String,
    expires_in_s: u32,
    refresh: String,
}

impl From<ProvisionedUser> for TestUser {
    fn from(provisioned: ProvisionedUser) -> Self {
        let ProvisionedUser { id: user, name, device, login, access, expires_in_s, refresh } = provisioned;
        Self { name, device, tokens: Tokens { user, login, access, expires_in_s, refresh: Some(refresh) } }
    }
}
