//! The command line: `serve`, and what an operator asks of a node or of data at rest. Thin: arguments become orders, the
//! orders' answers become text. One sentence on stderr for what went wrong; 0 done, 1 refused or failed, 2 misused,
//! 3 removed from the group.

mod api_keys;
mod args;
mod cluster;
mod copy;
mod encryption;
mod erasure;
mod export;
mod health;
mod import;
mod people;
mod plan;
mod reach;
mod scan;
mod schema;
mod scrub;
mod secret;
mod show;
mod sync;
mod top;
mod trace;

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use clap::{CommandFactory, Parser};

use crate::admin::client;
use crate::admin::{Order, Refused};
use crate::app::store_process::{self, Options};
use crate::config::{self, Loaded};
use crate::telemetry::logs;

use args::{Cli, Command, ConfigCommand, StoreCommand, UserCommand};
use reach::{Data, Way};

/// Of a node that its group has removed: starting it again does not help.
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
    let done = carry_out(cli).await;
    logs::end().await;
    match done {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            complain(&error, json);
            match error.downcast_ref() {
                Some(::cluster::member::Error::Removed(_)) => ExitCode::from(REMOVED),
                _ => ExitCode::FAILURE,
            }
        }
    }
}

async fn carry_out(cli: Cli) -> anyhow::Result<()> {
    if let Command::Completions { shell } = cli.command {
        let mut script = Vec::new();
        clap_complete::generate(shell, &mut command(), "hubbub", &mut script);
        show::print(&String::from_utf8_lossy(&script));
        return Ok(());
    }
    let mut loaded = config::load(cli.config.as_deref(), std::env::vars())?;
    if matches!(cli.command, Command::Store { command: StoreCommand::Scrub }) {
        // Closes every journal segment, so that the newest ones are trimmed too.
        loaded.config.store.segment_ms = 0;
    }
    // The conformance checks of `schema verify --deep` expect the default limits.
    if !matches!(cli.command, Command::Schema { .. }) {
        store::SegmentLimits { blocks: loaded.config.store.segment_blocks, age_ms: loaded.config.store.segment_ms }.install();
    }
    let order = match cli.command {
        Command::Serve { join, token_file } => {
            args::join(&mut loaded.config.cluster, join, token_file)?;
            logs::start(&loaded.config.log)?;
            loaded.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
            return Box::pin(crate::app::serve(&loaded.config)).await;
        }
        Command::Store { command: StoreCommand::Serve { data, listen, admin, secret_file, tls_cert, tls_key } } => {
            logs::start(&loaded.config.log)?;
            loaded.warnings.iter().for_each(|warning| tracing::warn!("{warning}"));
            let options = Options { data_dir: data, listen, admin, secret_file, tls: tls_cert.zip(tls_key) };
            return Box::pin(store_process::serve(&loaded.config, options)).await;
        }
        Command::Store { command: StoreCommand::Copy { from, to, into } } => {
            logs::start(&loaded.config.log.quiet())?;
            return Box::pin(copy::carry_out(from, to, into, &loaded.config, cli.json)).await;
        }
        Command::Import(args) => {
            logs::start(&loaded.config.log.quiet())?;
            return Box::pin(import::run(args, &loaded.config, cli.json)).await;
        }
        Command::Export { room, archive: Some(path), .. } => {
            logs::start(&loaded.config.log.quiet())?;
            let way = Way::open_upgraded(&loaded.config, Data::MustBeThere).await?;
            let exported = export::archive(&way, room, &path, cli.json).await;
            return way.close().await.and(exported);
        }
        Command::Export { room, events, archive: None } => {
            let way = quiet_way(&loaded, Data::MustBeThere).await?;
            let exported = export::export(&way, room, events).await;
            return way.close().await.and(exported);
        }
        Command::User { command: UserCommand::AddAll { file, tokens, label } } => {
            let way = quiet_way(&loaded, Data::MayBegin).await?;
            let added = people::add_all(&way, &file, tokens.then_some(label)).await;
            return way.close().await.and(added);
        }
        Command::User { command: UserCommand::Delete { user, yes } } => {
            let way = quiet_way(&loaded, Data::MustBeThere).await?;
            let deleted = erasure::delete_user(&way, user, yes, cli.json).await;
            return way.close().await.and(deleted);
        }
        Command::Store { command: StoreCommand::Scan { words } } => {
            let way = quiet_way(&loaded, Data::MustBeThere).await?;
            let scanned = scan::scan(&way, &words, &loaded.config, cli.json).await;
            return way.close().await.and(scanned);
        }
        Command::Store { command: StoreCommand::Scrub } => {
            logs::start(&loaded.config.log.quiet())?;
            return Box::pin(scrub::scrub(&loaded.config, cli.json)).await;
        }
        Command::Apikey { command } => return api_keys::run(command, &loaded.config, cli.json).await,
        Command::Files { command } => return Box::pin(sync::run(command, cli.json)).await,
        Command::Health => return health::ask(loaded.config.listen.admin, cli.json).await,
        Command::Top { once } => return top::run(&loaded.config, once, cli.json).await,
        Command::Trace(command) => return trace::carry_out(command, &loaded.config, cli.json).await,
        Command::Plan(wanted) => return plan::carry_out(wanted, &loaded.config, cli.json).await,
        Command::Cluster { command } => return cluster::carry_out(command, &loaded.config, cli.json).await,
        Command::Schema { command } => return Box::pin(schema::carry_out(command, &loaded.config, cli.json)).await,
        Command::Config { command } => return config_command(&command, &loaded, cli.json),
        Command::Restore { from, ledger } => return Box::pin(restore(from, ledger, &loaded, cli.json)).await,
        Command::Completions { .. } => return Ok(()),
        Command::User { command } => args::user_order(command)?,
        Command::Room { command } => args::room_order(command),
        Command::Token { name, label } => Order::Token { name, label },
        Command::Keys { command: args::KeysCommand::Rotate } => Order::RotateKeys {},
        Command::Encryption { command } => encryption::order(command, &loaded.config.encryption)?,
        Command::Log { level } => Order::SetLogLevel { level },
        Command::Backup { to } => Order::Backup { to: std::path::absolute(to)? },
    };
    let (order, made) = secret::fill_in(order)?;
    let data_dir = &loaded.config.node.data_dir;
    if matches!(order, Order::SetLogLevel { .. }) && client::find(data_dir).await?.is_none() {
        anyhow::bail!("no node is running on {}; set log.level in the configuration instead", client::shown(data_dir));
    }
    let begins = matches!(order, Order::AddUser { .. } | Order::Invite(_));
    let way = quiet_way(&loaded, if begins { Data::MayBegin } else { Data::MustBeThere }).await?;
    let answer = way.ask(order).await;
    way.close().await?;
    let answer = answer?;
    show::answer(&answer, made.as_deref(), cli.json);
    Ok(())
}

fn config_command(command: &ConfigCommand, loaded: &Loaded, json: bool) -> anyhow::Result<()> {
    for warning in &loaded.warnings {
        eprintln!("hubbub: {warning}");
    }
    if let ConfigCommand::Check = command {
        crate::app::check(&loaded.config)?;
    }
    match command {
        ConfigCommand::Print if json => show::print(&format!("{}\n", loaded.to_json())),
        ConfigCommand::Print => show::print(&loaded.print()),
        ConfigCommand::Check if json => show::print(&format!("{}\n", serde_json::json!({ "ok": true, "set": loaded.sources }))),
        ConfigCommand::Check => show::print(&format!("the configuration is valid; keys set: {}\n", loaded.sources.len())),
    }
    Ok(())
}

/// To whoever answers, with only warnings in the log.
async fn quiet_way(loaded: &Loaded, data: Data) -> anyhow::Result<Way> {
    logs::start(&loaded.config.log.quiet())?;
    Way::open(&loaded.config, data).await
}

async fn restore(from: PathBuf, ledger: Option<PathBuf>, loaded: &Loaded, json: bool) -> anyhow::Result<()> {
    let data_dir = &loaded.config.node.data_dir;
    if client::find(data_dir).await.is_ok_and(|running| running.is_some()) {
        anyhow::bail!("a node is running on {}; stop it, or restore into another node.data_dir", client::shown(data_dir));
    }
    let to = crate::app::data::store_dir(data_dir);
    std::fs::create_dir_all(data_dir).with_context(|| format!("cannot create the data directory {}", client::shown(data_dir)))?;
    let erasures = erasure::install_ledger(ledger, &loaded.config).await?;
    let (source, into) = (from.clone(), to.clone());
    let id = tokio::task::spawn_blocking(move || store::embedded::restore(source, into)).await??;
    crate::app::file_transfer::restore(&from, &loaded.config).await?;
    match crate::app::file_transfer::list_unreferenced(&from, &loaded.config).await {
        Ok(None) => {}
        Ok(Some(list)) => eprintln!("hubbub: erasure cannot reach the stored files that this backup does not know; see {}", list.display()),
        Err(error) => eprintln!("hubbub: cannot check the file storage for files that this backup does not know: {error:#}"),
    }
    show::print(&match json {
        true => format!("{}\n", serde_json::json!({ "installation": id, "into": to, "erasures": erasures })),
        false => format!(
            "restored into {}; clients will reload their data (installation {id})\n{}",
            to.display(),
            erasure::restore_note(erasures)
        ),
    });
    Ok(())
}

fn complain(error: &anyhow::Error, json: bool) {
    let refused = error.downcast_ref::<Refused>().or_else(|| match error.downcast_ref::<client::Error>() {
        Some(client::Error::Refused(refused)) => Some(refused),
        _ => None,
    });
    // The causes belong to the sentence: "… cannot be made: permission denied".
    let message = format!("{error:#}");
    if json {
        let code = refused.map_or("failed", |refused| refused.code.text());
        eprintln!("{}", serde_json::json!({ "error": { "code": code, "message": message } }));
    } else {
        eprintln!("hubbub: {message}");
    }
}
