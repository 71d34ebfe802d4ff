//! `hubbub schema`: manages the database tables. Only an operator changes the schema; a node never does.

use clap::Subcommand;
use hubbub_config::{Backend, Config};
use store::cql;

use super::output;

#[derive(Subcommand)]
pub enum SchemaCommand {
    /// Create the keyspace and any missing tables; safe while nodes are running
    Migrate {
        /// Replication factor of a new keyspace; an existing keyspace is not changed
        #[arg(long, value_name = "N", default_value_t = 3, value_parser = clap::value_parser!(u16).range(1..=9))]
        replication: u16,
    },
    /// List applied and pending migrations
    Status,
    /// Check that a node can use the keyspace, and report database settings that risk data loss
    Verify {
        /// Also run the store conformance checks in a scratch keyspace; needs permission to create and drop keyspaces
        #[arg(long)]
        deep: bool,
    },
}

pub async fn run(command: SchemaCommand, config: &Config, json: bool) -> anyhow::Result<()> {
    anyhow::ensure!(config.store.backend == Backend::Cql, "schema commands require a database; set store.backend to \"cql\"");
    let settings = config.cql.settings(config.store.call_ms);
    let keyspace = &settings.keyspace;
    let (value, text) = match command {
        SchemaCommand::Migrate { replication } => {
            crate::storage::feature_level::check_migration(config).await?;
            let done = cql::migrate(&settings, replication).await?;
            let text = match done.as_slice() {
                [] => format!("keyspace \"{keyspace}\" is up to date\n"),
                done => format!("migrated keyspace \"{keyspace}\": {}\n", done.join(", ")),
            };
            (serde_json::json!({ "done": done }), text)
        }
        SchemaCommand::Status => {
            let state = cql::schema_state(&settings).await?;
            let done = state.done.iter().map(|(number, name)| format!("{number:03} {name}  done\n"));
            let missing = state.missing.iter().map(|name| format!("    {name}  missing: run `hubbub schema migrate`\n"));
            let text = done.chain(missing).collect();
            (serde_json::json!({ "done": state.done, "missing": state.missing, "unknown": state.unknown }), text)
        }
        SchemaCommand::Verify { deep: true } => return verify_deep(settings.clone(), json).await,
        SchemaCommand::Verify { deep: false } => {
            let findings = cql::verify(&settings).await?;
            let lines: String = findings.iter().map(|finding| format!("{finding}\n")).collect();
            (serde_json::json!({ "findings": findings }), format!("keyspace \"{keyspace}\" is ready for use\n{lines}"))
        }
    };
    output::print(&if json { format!("{value}\n") } else { text });
    Ok(())
}

async fn verify_deep(settings: cql::CqlConfig, json: bool) -> anyhow::Result<()> {
    let findings = cql::verify(&settings).await?;
    eprintln!("creating a scratch keyspace; the checks take a few minutes");
    let checks = tokio::task::spawn_blocking(move || cql::verify_deep(&settings, print_check)).await??;
    let total = checks.len();
    let failed = checks.iter().filter(|check| check.failure.is_some()).count();
    if json {
        output::print(&format!("{}\n", serde_json::json!({ "findings": findings, "checks": checks })));
    } else {
        let lines: String = findings.iter().map(|finding| format!("{finding}\n")).collect();
        output::print(&format!("{} of {total} checks passed\n{lines}", total - failed));
    }
    anyhow::ensure!(failed == 0, "{failed} conformance checks failed; do not use this database until they pass");
    Ok(())
}

fn print_check(check: &cql::CheckResult) {
    let name = check.name.replace('_', " ");
    match &check.failure {
        None => eprintln!("ok      {name}"),
        Some(failure) => eprintln!("FAILED  {name}: {failure}"),
    }
}
