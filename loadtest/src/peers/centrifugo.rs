//! Centrifugo over its JSON WebSocket protocol, with JWT authentication, history and recovery. The history is in memory or in Redis.
//!
//! The token's `channels` claim subscribes the member on the server side, so connecting takes one command and one HMAC check.
//! The adapter fails the run unless every subscription is recoverable and every publication carries its stream offset.

use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;

use anyhow::{Context, Error, ensure};
use bytes::BytesMut;
use jsonwebtoken::{EncodingKey, Header};
use serde_json::{Value, json};
use uuid::Uuid;

use super::server::Server;
use super::{RunningServer, Setup};
use crate::client::{Target, frame};
use crate::counting::adapter::{Adapter, Post};
use crate::counting::centrifugo::{classify, publish};
use crate::counting::{Connection, Transport};
use crate::process::free_address;

const CONFIGURATION: &str = include_str!("../../peers/centrifugo.toml");
const REDIS_CONFIGURATION: &str = include_str!("../../peers/redis.conf");
const TOKEN_LIFETIME_S: u64 = 24 * 3600;

pub(super) fn launch(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    start(setup, CONFIGURATION)
}

/// Starts `redis-server` from `PATH` on the same cores, as the broker of all nodes.
pub(super) fn launch_with_redis(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    let address = free_address()?;
    let folder = setup.folder.join("redis");
    std::fs::create_dir_all(&folder)?;
    std::fs::write(folder.join("redis.conf"), REDIS_CONFIGURATION.replace("PORT", &address.port().to_string()))?;
    let mut command = Command::new("redis-server");
    command.arg("./redis.conf");
    let redis = Server::start(command, &folder, setup.cpus, address, String::new())?;
    let broker = format!("[broker]\nenabled = true\ntype = \"redis\"\n[broker.redis]\naddress = \"redis://{address}\"\n");
    let RunningServer { server, adapter } = start(setup, &format!("{CONFIGURATION}\n{broker}"))?;
    Ok(RunningServer { server: server.with_companion(redis), adapter })
}

pub(crate) fn start_server(program: &Path, configuration: &str, folder: &Path, cpus: &[usize]) -> Result<(Server, SocketAddr), Error> {
    let address = free_address()?;
    let file = folder.join("centrifugo.toml");
    std::fs::write(&file, configuration.replace("PORT", &address.port().to_string()))?;
    let mut command = Command::new(program);
    command.arg("--config").arg(file);
    // Go then logs a line for each garbage collection.
    command.env("GODEBUG", "gctrace=1");
    Ok((Server::start(command, folder, cpus, address, version(program))?, address))
}

/// The garbage collections of the first node so far. `None` if the server is Hubbub.
pub(super) fn collections(server: &Server) -> Result<Option<u64>, Error> {
    let Server::Peer { log, .. } = server else { return Ok(None) };
    let lines = std::fs::read_to_string(log)?;
    Ok(Some(lines.lines().filter(|line| line.starts_with("gc ")).count() as u64))
}

fn start(setup: &Setup<'_>, configuration: &str) -> Result<RunningServer, Error> {
    let secret = Uuid::new_v4().to_string();
    let configuration = configuration.replace("SECRET", &secret);
    let (mut server, first_address) = start_server(setup.program, &configuration, setup.folder, setup.cpus)?;
    let mut addresses = vec![first_address];
    for number in 2..=setup.nodes {
        let folder = setup.folder.join(number.to_string());
        std::fs::create_dir_all(&folder)?;
        let (node, address) = start_server(setup.program, &configuration, &folder, setup.cpus)?;
        server = server.with_companion(node);
        addresses.push(address);
    }
    let key = EncodingKey::from_secret(secret.as_bytes())?;
    let layout = setup.layout;
    let join_node = move |member: usize, room: usize| join(addresses[layout.node_of(member, addresses.len())], &key, member, room);
    let adapter = Adapter::peer(layout.shape(), join_node, classify, post);
    Ok(RunningServer { server, adapter: Adapter { acknowledges: true, ..adapter } })
}

/// `go install` leaves Centrifugo's own version at 0.0.0, so the version comes from the Go build information in the binary.
fn version(program: &Path) -> String {
    let output = Command::new("go").args(["version", "-m"]).arg(program).output();
    let information = output.map(|output| String::from_utf8_lossy(&output.stdout).into_owned()).unwrap_or_default();
    module_version(&information).unwrap_or("(unknown version)").to_owned()
}

fn module_version(build_information: &str) -> Option<&str> {
    let module = build_information.lines().find_map(|line| line.trim_start().strip_prefix("mod\t"))?;
    module.split_whitespace().nth(1)?.strip_prefix('v')
}

fn join(address: SocketAddr, key: &EncodingKey, member: usize, room: usize) -> Result<Connection, Error> {
    let channel = format!("room{room}");
    let expires = jsonwebtoken::get_current_timestamp() + TOKEN_LIFETIME_S;
    let claims = json!({ "sub": format!("member{member}"), "exp": expires, "channels": [channel] });
    let token = jsonwebtoken::encode(&Header::default(), &claims, key)?;
    // Without its own address, a member could not use the ports that another server's closed connections still hold.
    let mut connection = Connection::open(Target::new(address).with_source(0, member), Transport::Centrifugo)?;
    connection.send(format!(r#"{{"id":1,"connect":{{"token":"{token}"}}}}"#))?;
    let reply = connection.receive("the connect reply")?;
    check_subscription(&reply, &channel).with_context(|| format!("connect reply {}", String::from_utf8_lossy(&reply)))?;
    Ok(connection)
}

fn post(out: &mut BytesMut, post: &Post, text: &str) {
    frame::write_text(out, publish(post.header.id.into(), &format!("room{}", post.room), text).as_bytes());
}

fn check_subscription(reply: &[u8], channel: &str) -> Result<(), Error> {
    let reply: Value = serde_json::from_slice(reply)?;
    let subscription = &reply["connect"]["subs"][channel];
    ensure!(subscription.is_object(), "the connection is not subscribed to {channel}");
    ensure!(subscription["recoverable"] == true && subscription["epoch"].is_string(), "recovery is off for {channel}");
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_subscription_must_be_recoverable() {
        let recoverable = br#"{"id":1,"connect":{"subs":{"room3":{"recoverable":true,"epoch":"x"}}}}"#;
        assert!(check_subscription(recoverable, "room3").is_ok());
        assert!(check_subscription(recoverable, "room4").is_err());
        assert!(check_subscription(br#"{"id":1,"connect":{"subs":{"room3":{}}}}"#, "room3").is_err());
    }

    #[test]
    fn the_version_is_that_of_the_main_module() {
        let information = "server: go1.26\n\tpath\texample.com/server/v6\n\tmod\texample.com/server/v6\tv6.9.1\th1:x\n\tdep\ty\tv1.0.0\n";
        assert_eq!(module_version(information), Some("6.9.1"));
        assert_eq!(module_version(""), None);
    }
}
