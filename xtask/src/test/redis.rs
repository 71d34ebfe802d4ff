//! Tests the shared cache on a real Redis: the store's suite on an instance started here, and sign-in on two nodes while the test kills,
//! pauses, flushes and fills its own instance.

use std::sync::mpsc;

use anyhow::{Context, Result};

use super::rust::service_tests;
use super::suites::run_and_tally;
use super::tally::Tally;
use crate::redis::Redis;
use crate::run;

pub fn run_stage() -> Result<Tally> {
    // No stop signal is needed, because Ctrl-C ends the whole test run.
    let (_sender, stop) = mpsc::channel();
    let redis = Redis::start(&run::target_folder()?.join("redis.log"), &stop)?.context("cannot start Redis")?;
    run_and_tally(service_tests(&["redis::"]).env("HUBBUB_REDIS", redis.url()))
}
