//! `hubbub config`: prints or checks the configuration.

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hubbub_backup::Location;
use hubbub_config::{Config, Loaded};
use serde_json::{Value, json};

use super::args::ConfigCommand;
use super::output;
use crate::app::service_checks::ServiceChecks;

pub async fn run(command: &ConfigCommand, loaded: &Loaded, json: bool) -> anyhow::Result<()> {
    for warning in &loaded.warnings {
        eprintln!("hubbub: {warning}");
    }
    let ConfigCommand::Check { connect, backup } = command else {
        output::print(&if json { format!("{}\n", loaded.to_json()) } else { loaded.to_toml() });
        return Ok(());
    };
    crate::app::check(&loaded.config)?;
    if !json {
        output::print(&format!("the configuration is valid; keys set: {}\n", loaded.sources.len()));
    }
    let backup = backup.as_deref().map(Location::parse).transpose()?;
    let services = if *connect { check_services(&loaded.config, backup, json).await? } else { Vec::new() };
    let failed = services.iter().filter(|service| service["ok"] == false).count();
    if json {
        let mut report = json!({ "ok": failed == 0, "set": loaded.sources });
        if *connect {
            report["services"] = json!(services);
        }
        output::print(&format!("{report}\n"));
    }
    anyhow::ensure!(failed == 0, "{failed} of {} services failed", services.len());
    Ok(())
}

/// Prints each result as it arrives, unless the output is JSON.
async fn check_services(config: &Config, backup: Option<Location>, json: bool) -> anyhow::Result<Vec<Value>> {
    let mut checks = FuturesUnordered::from_iter(ServiceChecks::of(config, backup)?.0);
    let mut services = Vec::new();
    if !json {
        features::outbound::describe_proxies().iter().for_each(|line| output::print(&format!("{line}\n")));
        output::print(&format!("services to try: {}\n", checks.len()));
    }
    while let Some((service, outcome)) = checks.next().await {
        match &outcome {
            _ if json => {}
            Ok(None) => output::print(&format!("ok      {service}\n")),
            Ok(Some(warning)) => output::print(&format!("ok      {service}; warning: {warning}\n")),
            Err(problem) => output::print(&format!("FAILED  {service}: {problem}\n")),
        }
        let mut entry = json!({ "service": service, "ok": outcome.is_ok(), "problem": outcome.as_ref().err() });
        if let Ok(Some(warning)) = outcome {
            entry["warning"] = warning.into();
        }
        services.push(entry);
    }
    Ok(services)
}
