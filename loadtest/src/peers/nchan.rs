//! nginx with nchan: a room is a channel, with publishing and subscribing on one WebSocket. nchan keeps a room's latest messages in memory
//! and responds to the publisher once a message is stored there.

use std::path::Path;
use std::process::Command;

use anyhow::{Context, Error};

use super::server::Server;
use super::{RunningServer, Setup};
use crate::client::{Target, frame};
use crate::counting::adapter::{Adapter, Kind, find};
use crate::counting::{Connection, Transport};
use crate::process::free_address;

const CONFIGURATION: &str = include_str!("../../peers/nginx.conf");

/// `setup.program` is a directory of unpacked Debian packages.
pub fn launch(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    let address = free_address()?;
    let module = super::find_file(setup.program, "ngx_nchan_module.so").context("nchan module not found")?;
    let nginx = setup.program.join("usr/sbin/nginx");
    let configuration = CONFIGURATION
        .replace("ADDRESS", &address.to_string())
        .replace("FOLDER", &setup.folder.display().to_string())
        .replace("MODULE", &module.display().to_string());
    let file = setup.folder.join("nginx.conf");
    std::fs::write(&file, configuration)?;
    let mut command = command_with_private_var_lib(&nginx);
    command.arg("-p").arg(setup.folder).arg("-c").arg(file).arg("-e").arg("stderr");
    let libraries = super::library_path(setup.program);
    command.env("LD_LIBRARY_PATH", &libraries);
    let version = super::version_from_output(Command::new(&nginx).arg("-v").env("LD_LIBRARY_PATH", libraries))?;
    let server = Server::start(command, setup.folder, setup.cpus, address, version)?;
    let join = move |_, room| Connection::open(Target::new(address), Transport::WebSocket(format!("/room/{room}")));
    let adapter = Adapter::peer(setup.layout.shape(), join, classify, |out, _, text| frame::write_text(out, text.as_bytes()));
    Ok(RunningServer { server, adapter })
}

/// Debian's nginx with nchan writes to /var/lib/nginx regardless of its configuration, so it runs with a private /var/lib.
fn command_with_private_var_lib(nginx: &Path) -> Command {
    let mut command = Command::new("unshare");
    if !rustix::process::geteuid().is_root() {
        command.arg("--map-root-user");
    }
    let script = "mount -t tmpfs nginx /var/lib && mkdir /var/lib/nginx && exec \"$@\"";
    command.args(["--mount", "--", "sh", "-c", script, "sh"]).arg(nginx);
    command
}

fn classify(message: &[u8]) -> Kind {
    match message {
        _ if message.starts_with(b"post #") => Kind::Event(None),
        _ if find(message, b"queued messages").is_some() => Kind::Ignored,
        _ => Kind::Unknown,
    }
}
