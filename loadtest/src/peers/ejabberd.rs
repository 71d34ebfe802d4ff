//! ejabberd: a room is a multi-user chat (XEP-0045) whose messages are archived (XEP-0313) in SQLite before delivery. The protocol is XML
//! over plain TCP with SASL PLAIN, one stanza per delivery.

use std::net::SocketAddr;
use std::process::Command;

use anyhow::{Context, Error, ensure};
use base64::Engine;
use base64::prelude::BASE64_STANDARD as BASE64;
use bytes::BytesMut;

use super::server::Server;
use super::{RunningServer, Setup};
use crate::client::Target;
use crate::counting::adapter::{Adapter, Kind, Post, find};
use crate::counting::{Connection, Transport};
use crate::process::free_address;

const CONFIGURATION: &str = include_str!("../../peers/ejabberd.yml");
const OPEN: &str = "<stream:stream xmlns='jabber:client' xmlns:stream='http://etherx.jabber.org/streams' to='localhost' version='1.0'>";

/// `setup.program` is a directory of unpacked Debian packages. The Erlang node is unnamed, so it needs no port mapper.
pub fn launch(setup: &Setup<'_>) -> Result<RunningServer, Error> {
    let address = free_address()?;
    let folder = setup.folder.display().to_string();
    let root = setup.program.join("usr/lib/erlang");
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
    let adapter = Adapter::peer(setup.layout.shape(), move |member, room| join(address, member, room), classify, post);
    Ok(RunningServer { server, adapter })
}

fn join(address: SocketAddr, member: usize, room: usize) -> Result<Connection, Error> {
    let mut connection = Connection::open(Target::new(address), Transport::Plain(stanza_length))?;
    connection.send(OPEN)?;
    connection.read_until("</stream:features>")?;
    let secret = BASE64.encode(format!("\0member{member}\0any"));
    connection.send(format!("<auth xmlns='urn:ietf:params:xml:ns:xmpp-sasl' mechanism='PLAIN'>{secret}</auth>"))?;
    let response = connection.read_until(">")?;
    ensure!(response.starts_with(b"<success"), "authentication failed: {}", String::from_utf8_lossy(&response));
    connection.send(OPEN)?;
    connection.read_until("</stream:features>")?;
    connection.send("<iq type='set' id='bind'><bind xmlns='urn:ietf:params:xml:ns:xmpp-bind'><resource>any</resource></bind></iq>")?;
    connection.read_until("</iq>")?;
    connection.send(format!(
        "<presence to='room{room}@rooms.localhost/member{member}'><x xmlns='http://jabber.org/protocol/muc'>\
         <history maxstanzas='0'/></x></presence>"
    ))?;
    // The subject is the last stanza that a joining member receives.
    connection.read_until("<subject/></message>")?;
    Ok(connection)
}

fn post(out: &mut BytesMut, &Post { room, .. }: &Post, text: &str) {
    out.extend_from_slice(format!("<message to='room{room}@rooms.localhost' type='groupchat'><body>{text}</body></message>").as_bytes());
}

/// Returns the first tag and its name, which is empty for a closing tag.
fn first_tag(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let tag = &bytes[..=bytes.iter().position(|byte| *byte == b'>')?];
    Some((tag, tag[1..].split(|byte| b" />".contains(byte)).next()?))
}

/// A stanza ends at its closing tag, or is a single tag.
fn stanza_length(bytes: &[u8]) -> Option<usize> {
    let (tag, name) = first_tag(bytes)?;
    if name.is_empty() || tag.ends_with(b"/>") {
        return Some(tag.len());
    }
    let end = [b"</", name, b">"].concat();
    Some(tag.len() + find(&bytes[tag.len()..], &end)? + end.len())
}

fn classify(stanza: &[u8]) -> Kind {
    match first_tag(stanza).filter(|(tag, _)| find(tag, b"type='error'").is_none()) {
        Some((_, b"message")) => Kind::Event(None),
        Some((_, b"presence" | b"iq")) => Kind::Ignored,
        _ => Kind::Unknown,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stanza_is_complete_at_its_closing_tag() {
        let bytes = b"<message to='a'><body>hi</body></message><presence/>";
        assert_eq!([&bytes[..40], &bytes[..], &bytes[41..]].map(stanza_length), [None, Some(41), Some(11)]);
        assert_eq!([&bytes[..41], &bytes[41..]].map(classify), [Kind::Event(None), Kind::Ignored]);
        assert_eq!(classify(b"<message type='error'><body/></message>"), Kind::Unknown);
        assert_eq!((stanza_length(b"</stream:stream>"), classify(b"</stream:stream>")), (Some(16), Kind::Unknown));
    }
}
