//! `hubbub outbound`: ends the pause of `hubbub restore --pause-outbound`.

use clap::Subcommand;
use hubbub_admin::AdminCommand;
use hubbub_config::Loaded;

use super::connection::DataPolicy;
use super::output;

#[derive(Subcommand)]
pub enum OutboundCommand {
    /// Let all nodes send again, including the webhook events and e-mail that have waited since the restore
    Resume,
}

pub async fn run(command: OutboundCommand, loaded: &Loaded, json: bool) -> anyhow::Result<()> {
    let OutboundCommand::Resume = command;
    let connection = super::connect_quietly(loaded, DataPolicy::MustExist).await?;
    let response = connection.execute(AdminCommand::ResumeOutbound {}).await;
    connection.close().await?;
    output::print_response(&response?, None, json);
    Ok(())
}
