//! ejabberd: a room is a multi-user chat (XEP-0045) whose messages are archived (XEP-0313) in SQLite before delivery. The protocol is XML
//! over plain TCP with SASL PLAIN, one stanza per delivery.

use std::net::{SocketAddr, TcpStream};
use std::process::Command;

use anyhow::{Context, Error, bail, ensure};
use base64::Engine;
use base64::prelude::BASE64_STANDARD as BASE64;
use bytes::BytesMut;

use super::adapter::{Adapter, BlockingConnection, FrameKind, find};
use super::server::Server;
use super::{RunningServer, Setup};
use crate::process::free_address;

const CONFIGURATION: &str = include_str!("../../peers/ejabberd.yml");

/// `setup.program` is a directory of unpacked Debian packages. The Erlang node is unnamed, so it needs no port mapper.
pub fn launch(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    let address = free_address()?;
    let (folder, root) = (setup.folder.display().to_string(), setup.program.join("usr/lib/erlang"));
    let file = setup.folder.join("ejabberd.yml");
    std::fs::write(&file, CONFIGURATION.replace("FOLDER", &folder).replace("PORT", &address.port().to_string()))?;
    let erlexec = super::find_file(&root, "erlexec").context("Erlang not found")?;
    let library = super::find_file(setup.program, "ejabberd.app").context("ejabberd not found")?;
    let library = library.ancestors().nth(2).context("ejabberd directory not found")?;
    let libraries = library.parent().context("ejabberd directory not found")?;
    let mut command = Command::new(&erlexec);
    command.args(["-noinput", "-mnesia", "dir", &format!("\"{folder}/mnesia\""), "-s", "ejabberd"]);
    command.env("ROOTDIR", &root).env("BINDIR", erlexec.parent().unwrap_or(&root)).env("EMU", "beam").env("PROGNAME", "erl");
    command.env("ERL_LIBS", libraries).env("LD_LIBRARY_PATH", super::library_path(setup.program)).env("HOME", setup.folder);
    command.env("EJABBERD_CONFIG_PATH", file).env("EJABBERD_LOG_PATH", setup.folder.join("ejabberd.log"));
    let version = library.file_name().unwrap_or_default().to_string_lossy().replace("ejabberd-", "");
    let server = Server::start(command, setup.folder, setup.cpus, address, version)?;
    Ok(RunningServer { server, adapter: Box::new(Ejabberd { address }) })
}

struct Ejabberd {
    address: SocketAddr,
}

const OPEN: &[u8] = b"<stream:stream xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams' to='localhost' version='1.0'>";

impl Adapter for Ejabberd {
    fn join(&mut self, member: usize, room: usize) -> Result<(TcpStream, Vec<u8>), Error> {
        let mut connection = BlockingConnection::open(self.address)?;
        connection.send(OPEN)?;
        connection.read_until_bytes(b"</stream:features>")?;
        let secret = BASE64.encode(format!("\0member{member}\0any"));
        connection.send(format!("<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='PLAIN'>{secret}</auth>").as_bytes())?;
        let response = connection.read_until_bytes(b">")?;
        ensure!(response.starts_with(b"<success"), "authentication failed: {}", String::from_utf8_lossy(&response));
        connection.send(OPEN)?;
        connection.read_until_bytes(b"</stream:features>")?;
        connection.send(b"<iq type='set' id='bind'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'><resource>any</resource></bind></iq>")?;
        connection.read_until_bytes(b"</iq>")?;
        let join_presence = format!(
            "<presence to='room{room}@rooms.localhost/member{member}'><x xmlns='http://jabber.org/protocol/muc'>\
             <history maxstanzas='0'/></x></presence>"
        );
        connection.send(join_presence.as_bytes())?;
        // The subject is the last stanza that a joining member receives.
        connection.read_until_bytes(b"<subject/></message>")?;
        Ok(connection.into_parts())
    }

    fn split<'a>(&self, bytes: &'a [u8]) -> Result<Option<(usize, FrameKind<'a>)>, Error> {
        split(bytes)
    }

    fn post(&mut self, out: &mut BytesMut, room: usize, text: &str, _seen: u64) {
        // The text contains nothing that XML would escape.
        out.extend_from_slice(
            format!("<message to='room{room}@rooms.localhost' type='groupchat'><body>{text}</body></message>").as_bytes(),
        );
    }
}

/// Splits off the first stanza, which ends at its closing tag or is a self-closing tag.
fn split(bytes: &[u8]) -> Result<Option<(usize, FrameKind<'_>)>, Error> {
    let Some(tag_bytes) = bytes.iter().position(|byte| *byte == b'>') else { return Ok(None) };
    let tag = &bytes[..=tag_bytes];
    let name = tag.split(|byte| b" />".contains(byte)).next().and_then(|name| name.strip_prefix(b"<"));
    let Some(name) = name.filter(|name| !name.is_empty()) else { bail!("invalid stanza: {}", String::from_utf8_lossy(tag)) };
    let length = if tag.ends_with(b"/>") {
        tag.len()
    } else {
        let end = [b"</", name, b">"].concat();
        let Some(at) = find(&bytes[tag.len()..], &end) else { return Ok(None) };
        tag.len() + at + end.len()
    };
    let stanza = &bytes[..length];
    let kind = match name {
        _ if find(tag, b"type='error'").is_some() => FrameKind::Refused(stanza),
        b"message" => FrameKind::Delivery(stanza),
        b"presence" | b"iq" => FrameKind::Other,
        _ => FrameKind::Refused(stanza),
    };
    Ok(Some((length, kind)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stanza_is_complete_at_its_closing_tag() {
        let bytes = b"<message to='a'><body>hi</body></message><presence/>";
        assert_eq!(split(&bytes[..40]).unwrap(), None);
        assert_eq!(split(bytes).unwrap(), Some((41, FrameKind::Delivery(&bytes[..41]))));
        assert_eq!(split(&bytes[41..]).unwrap(), Some((11, FrameKind::Other)));
        let error = b"<message type='error'><body/></message>";
        assert_eq!(split(error).unwrap(), Some((error.len(), FrameKind::Refused(error))));
        assert!(split(b"</stream:stream>").is_err());
    }
}
