//! `--watch`: polls both sides and syncs after a change. Unlike change notifications, polling also works on network file systems.

use std::time::{Duration, Instant};

use anyhow::Context;
use schema::ErrorCode;

use super::api::{ApiError, has_code};
use super::engine::{Engine, Pass};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_INTERVAL: Duration = Duration::from_secs(3);
/// Retries failed paths, and finds the changes that polling can miss.
const FULL_PASS_INTERVAL: Duration = Duration::from_secs(60);
/// A large directory is polled less often, so that scanning takes about 5% of the time.
const PAUSE_PER_SCAN: u32 = 20;

/// Outlasts outages. Fails when the directory, the sign-in or the room is gone.
pub async fn run(engine: &mut Engine) -> anyhow::Result<()> {
    loop {
        let result = match engine.sync().await {
            Ok(pass) => wait_for_change(engine, &pass).await,
            Err(error) => Err(error),
        };
        let Err(error) = result else { continue };
        engine.directory.check_present()?;
        if error.downcast_ref::<ApiError>().is_some_and(ApiError::is_signed_out) {
            return Err(error).context("run the command again to sign in");
        }
        if has_code(&error, ErrorCode::NotFound) || has_code(&error, ErrorCode::Forbidden) {
            return Err(error);
        }
        engine.report.warn([format!("{error:#} (still watching)")].into());
        tokio::time::sleep(RETRY_INTERVAL).await;
    }
}

async fn wait_for_change(engine: &mut Engine, last: &Pass) -> anyhow::Result<()> {
    let since = Instant::now();
    let mut pause = POLL_INTERVAL;
    loop {
        tokio::time::sleep(pause).await;
        let started = Instant::now();
        let has_new_rules = engine.ignore.refresh(&engine.directory.root)?;
        if has_new_rules || last.needs_another || since.elapsed() > FULL_PASS_INTERVAL || engine.scan()? != last.local {
            return Ok(());
        }
        pause = (started.elapsed() * PAUSE_PER_SCAN).clamp(POLL_INTERVAL, FULL_PASS_INTERVAL);
        if engine.status().await?.revision != last.revision {
            return Ok(());
        }
    }
}
