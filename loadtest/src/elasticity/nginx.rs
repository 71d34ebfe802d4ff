//! Runs nginx with the configuration in `deploy/proxy`. Only its addresses, paths and user are changed.

use std::fs;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Error, Result, ensure};
use rustix::process::{Signal, geteuid};

use crate::client::Trust;
use crate::peers::server::Server;
use crate::process::{self, free_address};

const MAIN: &str = include_str!("../../../deploy/proxy/nginx-main.conf");
const SITE: &str = include_str!("../../../deploy/proxy/nginx.conf");
const EXAMPLE_NODE: &str = "127.0.0.1:8080";
const HOST_NAME: &str = "localhost";
const FILE: &str = "nginx.conf";

/// Dropping it kills all its processes.
pub struct Nginx {
    pub address: SocketAddr,
    pub trust: Trust,
    /// The address that redirects to HTTPS.
    plain: SocketAddr,
    folder: PathBuf,
    server: Server,
}

impl Nginx {
    pub fn start(program: &Path, folder: &Path, nodes: &[SocketAddr]) -> Result<Self> {
        fs::create_dir_all(folder)?;
        let (certificate, _) = process::write_certificate(folder, HOST_NAME)?;
        let trust = Trust::of(HOST_NAME, Some(&certificate)).map_err(Error::msg)?;
        let address = free_address()?;
        let plain = free_address()?;
        fs::write(folder.join(FILE), configuration(folder, address, plain, nodes)?)?;
        let mut command = Command::new(program);
        command.args(["-e", "stderr", "-p"]).arg(folder).arg("-c").arg(folder.join(FILE));
        let server = Server::start(command, folder, &[], address, String::new()).context("cannot run nginx (use --nginx to choose it)")?;
        Ok(Self { address, trust, plain, folder: folder.to_owned(), server })
    }

    /// Reloads nginx with these upstream nodes. Its old workers keep their WebSockets.
    pub(crate) fn set_nodes(&self, nodes: &[SocketAddr]) -> Result<()> {
        fs::write(self.folder.join(FILE), configuration(&self.folder, self.address, self.plain, nodes)?)?;
        Ok(process::signal(self.server.pid(), Signal::HUP)?)
    }
}

fn configuration(folder: &Path, address: SocketAddr, plain: SocketAddr, nodes: &[SocketAddr]) -> Result<String> {
    let folder = folder.display().to_string();
    let for_each_node = |line: &str| match line.contains(EXAMPLE_NODE) {
        true => nodes.iter().map(|node| line.replace(EXAMPLE_NODE, &node.to_string())).collect(),
        false => line.to_owned(),
    };
    let site: String = SITE.split_inclusive('\n').map(for_each_node).collect();
    let temporary = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map(|kind| format!("{kind}_temp_path {folder}/{kind};"));
    let user = if geteuid().is_root() { "user root;" } else { "" };
    let replacements = [
        ("include /etc/nginx/conf.d/*.conf;", format!("{}\n{site}", temporary.join("\n"))),
        ("user www-data;", format!("{user} daemon off;")),
        ("/run/nginx.pid", format!("{folder}/pid")),
        ("/var/log/nginx/error.log", "stderr".to_owned()),
        ("listen [::]:80;", String::new()),
        ("listen [::]:443 ssl http2;", String::new()),
        ("listen 80;", format!("listen {plain};")),
        ("listen 443 ssl http2;", format!("listen {address} ssl;")),
        ("/etc/ssl/hubbub", folder),
    ];
    replacements.into_iter().try_fold(MAIN.to_owned(), |text, (from, to)| {
        ensure!(text.contains(from), "the nginx configuration no longer contains `{from}`");
        Ok(text.replace(from, &to))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_shipped_configuration_lists_every_node_and_listens_only_on_loopback() {
        let at = |port: u16| SocketAddr::from(([127, 0, 0, 1], port));
        let text = configuration(Path::new("proxy"), at(1), at(2), &[at(3), at(4)]).unwrap();
        let arguments = |directive: &str| -> Vec<String> {
            text.lines().filter_map(|line| Some(line.trim().strip_prefix(directive)?.split([' ', ';']).next()?.to_owned())).collect()
        };
        assert_eq!(arguments("listen "), ["127.0.0.1:2", "127.0.0.1:1"]);
        assert_eq!(arguments("server 127.0.0.1:"), ["3", "4"].repeat(3));
    }
}
