//! The command line: `serve`, and operator commands for a running node or offline data. This layer only turns arguments into admin commands
//! and their responses into text.
//!
//! An error is one sentence on stderr. Exit codes: 0 success, 1 failure, 2 invalid arguments, 3 removed from the cluster.

mod add_all;
mod api_keys;
mod args;
mod backup;
mod binding;
mod check_files;
mod cluster;
mod config_command;
mod connection;
mod copy;
mod copy_keyring;
mod encryption;
mod erasure;
mod export;
mod health;
mod import;
mod import_actions;
mod invitations;
mod outbound;
mod output;
mod plan;
mod recovery;
mod repair;
mod restore;
mod restore_ledgers;
mod room_list;
mod scan;
mod schema;
mod scrub;
mod secret;
mod sync;
mod top;
mod trace;

use std::process::ExitCode;

use clap::{CommandFactory, Parser};
use hubbub_admin::client;
use hubbub_admin::{AdminCommand, Refused};
use hubbub_config::Loaded;
use hubbub_telemetry::logs;

use crate::app::store_process::{self, Options};
use args::{Cli, Command, RoomCommand, StoreCommand, UserCommand};
use connection::{AdminConnection, DataPolicy};

/// The exit code of a node that was removed from its cluster. Its next start joins as a new node.
pub const REMOVED: u8 = 3;

/// The definition of every command and argument, with its help.
pub fn command() -> clap::Command {
    Cli::command()
}

/// Runs the command line on a new runtime.
///
/// A future is compiled in the crate that polls it, so a binary that awaits [`run`] compiles the whole server a second time.
#[inline(never)]
#[tokio::main]
pub async fn main() -> ExitCode {
    run().await
}

pub async fn run() -> ExitCode {
    let cli = Cli::parse();
    let json = cli.json;
    let result = execute(cli).await;
    logs::flush().await;
    match result {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            print_error(&error, json);
            match error.downcast_ref() {
                Some(::cluster::member::Error::Removed(_)) => ExitCode::from(REMOVED),
                _ => ExitCode::FAILURE,
            }
        }
    }
}

async fn execute(cli: Cli) -> anyhow::Result<()> {
    if let Command::Completions { shell } = cli.command {
        let mut script = Vec::new();
        clap_complete::generate(shell, &mut command(), "hubbub", &mut script);
        output::print(&String::from_utf8_lossy(&script));
        return Ok(());
    }
    // Many commands open a store, which can need more files than a shell allows by default.
    rlimit::increase_nofile_limit(u64::MAX).ok();
    let mut loaded = hubbub_config::load(cli.config.as_deref(), std::env::vars())?;
    // A restore decides for itself, and reads the live erasure ledger also when it repeats a trial.
    if !matches!(cli.command, Command::Restore(_)) {
        loaded.config = loaded.config.effective();
    }
    if matches!(cli.command, Command::Store { command: StoreCommand::Scrub }) {
        // Closes every journal segment, so that the newest ones are trimmed too.
        loaded.config.store.segment_ms = 0;
    }
    // The conformance checks of `schema verify --deep` expect the default limits.
    if !matches!(cli.command, Command::Schema { .. }) {
        store::SegmentLimits { blocks: loaded.config.store.segment_blocks, age_ms: loaded.config.store.segment_ms }.install();
    }
    // Most commands make no outbound connection. `serve` and `config check` fail on the same error later.
    if let Err(error) = loaded.config.outbound.install_roots()
        && !matches!(cli.command, Command::Serve { .. } | Command::Config { .. })
    {
        eprintln!("hubbub: {error:#}");
    }
    let admin_command = match cli.command {
        Command::Serve { join, token_file } => {
            args::apply_join_args(&mut loaded.config.cluster, join, token_file)?;
            logs::start_queued(&loaded.config.log)?;
            loaded.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
            return Box::pin(crate::app::serve(&loaded.config)).await;
        }
        Command::Store { command: StoreCommand::Serve { data, listen, admin, secret_file, tls_cert, tls_key } } => {
            logs::start_queued(&loaded.config.log)?;
            loaded.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
            let options = Options { data_dir: data, listen, admin, secret_file, tls: tls_cert.zip(tls_key) };
            return Box::pin(store_process::serve(&loaded.config, options)).await;
        }
        Command::Store { command: StoreCommand::Copy(args) } => {
            logs::start(&loaded.config.log.quiet())?;
            return Box::pin(copy::run(args, &loaded.config, cli.json)).await;
        }
        Command::Store { command: StoreCommand::Binding(command) } => {
            logs::start(&loaded.config.log.quiet())?;
            return Box::pin(binding::run(command, &loaded.config, cli.json)).await;
        }
        Command::Import(args) => {
            logs::start(&loaded.config.log.quiet())?;
            return Box::pin(import::run(args, &loaded.config, cli.json)).await;
        }
        Command::Export { room, archive: Some(path), .. } => {
            logs::start(&loaded.config.log.quiet())?;
            let connection = AdminConnection::open_for_transfers(&loaded.config, DataPolicy::MustExist).await?;
            let exported = export::archive(&connection, room, &path, cli.json).await;
            return connection.close().await.and(exported);
        }
        Command::Export { room, events, archive: None } => {
            let connection = connect_quietly(&loaded, DataPolicy::MustExist).await?;
            let exported = export::export(&connection, room, events).await;
            return connection.close().await.and(exported);
        }
        Command::User { command: UserCommand::AddAll { file, tokens, label } } => {
            let connection = connect_quietly(&loaded, DataPolicy::CreateIfMissing).await?;
            let added = add_all::add_all(&connection, &file, tokens.then_some(label)).await;
            return connection.close().await.and(added);
        }
        Command::User { command: UserCommand::Delete { user, yes } } => {
            let connection = connect_quietly(&loaded, DataPolicy::MustExist).await?;
            let deleted = erasure::delete_user(&connection, &loaded.config, user, yes, cli.json).await;
            return connection.close().await.and(deleted);
        }
        Command::User { command: command @ (UserCommand::Password { .. } | UserCommand::Disable { .. }) } => {
            return Box::pin(recovery::run(command, &loaded, cli.json)).await;
        }
        Command::Room { command: RoomCommand::List } => {
            let connection = connect_quietly(&loaded, DataPolicy::MustExist).await?;
            let listed = room_list::list(&connection, cli.json).await;
            return connection.close().await.and(listed);
        }
        Command::Room { command: RoomCommand::Repair { room, dry_run } } => {
            let connection = connect_quietly(&loaded, DataPolicy::MustExist).await?;
            let repaired = Box::pin(repair::repair_room(&connection, room, dry_run, cli.json)).await;
            return connection.close().await.and(repaired);
        }
        Command::Store { command: StoreCommand::Scan { words } } => {
            let connection = connect_quietly(&loaded, DataPolicy::MustExist).await?;
            let scanned = scan::scan(&connection, &words, &loaded.config, cli.json).await;
            return connection.close().await.and(scanned);
        }
        Command::Store { command: StoreCommand::Scrub } => {
            logs::start(&loaded.config.log.quiet())?;
            return Box::pin(scrub::scrub(&loaded.config, cli.json)).await;
        }
        Command::Store { command: StoreCommand::Repair { dry_run } } => {
            logs::start(&loaded.config.log.quiet())?;
            return Box::pin(repair::repair(&loaded.config, dry_run, cli.json)).await;
        }
        Command::Store { command: StoreCommand::Resume { full } } => {
            logs::start(&loaded.config.log.quiet())?;
            return Box::pin(repair::resume(&loaded.config, full, cli.json)).await;
        }
        Command::Apikey { command } => return api_keys::run(command, &loaded.config, cli.json).await,
        Command::Files { command } => return Box::pin(sync::run(command, cli.json)).await,
        Command::Health => return health::run(loaded.config.listen.admin, cli.json).await,
        Command::Top { once } => return top::run(&loaded.config, once, cli.json).await,
        Command::Trace(command) => return trace::run(command, &loaded.config, cli.json).await,
        Command::Plan(plan_args) => return plan::run(plan_args, &loaded.config, cli.json).await,
        Command::Cluster { command } => return cluster::run(command, &loaded.config, cli.json).await,
        Command::Schema { command } => return Box::pin(schema::run(command, &loaded.config, cli.json)).await,
        Command::Config { command } => return Box::pin(config_command::run(&command, &loaded, cli.json)).await,
        Command::Restore(args) => return Box::pin(restore::run(args, &loaded.config, cli.json)).await,
        Command::Outbound { command } => return Box::pin(outbound::run(command, &loaded, cli.json)).await,
        Command::Backup(args) => {
            logs::start(&loaded.config.log.quiet())?;
            return Box::pin(backup::run(args, &loaded.config, cli.json)).await;
        }
        Command::Store { command: StoreCommand::CheckFiles { allow_missing } } => {
            let connection = connect_quietly(&loaded, DataPolicy::MustExist).await?;
            let checked = check_files::check(&connection, &loaded.config.node.data_dir, allow_missing, cli.json).await;
            return connection.close().await.and(checked);
        }
        Command::Store { command: StoreCommand::EncryptFiles } => {
            let connection = connect_quietly(&loaded, DataPolicy::MustExist).await?;
            let encrypted = check_files::encrypt(&connection, cli.json).await;
            return connection.close().await.and(encrypted);
        }
        Command::Completions { .. } => return Ok(()),
        Command::User { command } => args::user_admin_command(command)?,
        Command::Room { command } => args::room_admin_command(command),
        Command::Token { name, label } => AdminCommand::Token { name, label },
        Command::Keys { command: args::KeysCommand::Rotate } => AdminCommand::RotateKeys {},
        Command::Encryption { command } => return Box::pin(encryption::run(command, &loaded, cli.json)).await,
        Command::Log { level } => AdminCommand::SetLogLevel { level },
    };
    let (admin_command, generated_password) = secret::generate_if_missing(admin_command)?;
    let data_dir = &loaded.config.node.data_dir;
    if matches!(admin_command, AdminCommand::SetLogLevel { .. }) && client::connect(data_dir).await?.is_none() {
        anyhow::bail!("no node is running on {}; set log.level in the configuration instead", client::display_path(data_dir));
    }
    let may_create = matches!(admin_command, AdminCommand::AddUser { .. } | AdminCommand::Invite(_));
    let connection = connect_quietly(&loaded, if may_create { DataPolicy::CreateIfMissing } else { DataPolicy::MustExist }).await?;
    let response = connection.execute(admin_command).await;
    connection.close().await?;
    let response = response?;
    output::print_response(&response, generated_password.as_deref(), cli.json);
    Ok(())
}

/// Opens an admin connection, and limits the log to warnings.
async fn connect_quietly(loaded: &Loaded, policy: DataPolicy) -> anyhow::Result<AdminConnection> {
    logs::start(&loaded.config.log.quiet())?;
    AdminConnection::open(&loaded.config, policy).await
}

fn print_error(error: &anyhow::Error, json: bool) {
    let refused = error.downcast_ref::<Refused>().or_else(|| match error.downcast_ref::<client::Error>() {
        Some(client::Error::Refused(refused)) => Some(refused),
        _ => None,
    });
    // The message includes the causes, as in "cannot create …: permission denied".
    let message = format!("{error:#}");
    if json {
        let code = refused.map_or("failed", |refused| refused.code.text());
        logs::print_last(&serde_json::json!({ "error": { "code": code, "message": message } }).to_string());
    } else {
        logs::print_last(&format!("hubbub: {message}"));
    }
}
