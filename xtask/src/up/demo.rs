//! Seeds the demo through the public REST API: signs up the users, creates the rooms and posts the conversations.

use std::collections::HashMap;
use std::sync::mpsc;

use anyhow::{Context, Result, bail};
use indicatif::{ProgressBar, ProgressStyle};
use schema::content::{Attachment, Thread};
use schema::event::{RoomKind, RoomSettings};
use schema::id::{DeviceId, RoomId, UserId};
use schema::rest;
use serde::Serialize;
use serde::de::{DeserializeOwned, IgnoredAny};
use uuid::Uuid;

use super::rest::{Api, Request};
use super::talk::{self, Line, Room};

/// The users' IDs and access tokens, by name.
struct Accounts {
    ids: HashMap<String, UserId>,
    tokens: HashMap<String, String>,
}

struct Seeder<'a> {
    api: &'a Api,
    accounts: Accounts,
    bar: ProgressBar,
}

/// Returns the name of the workspace's owner.
pub fn seed(api: &Api, stop: &mpsc::Receiver<()>) -> Result<String> {
    let roster = talk::roster()?;
    let rooms = talk::rooms()?;
    let lines = rooms.iter().map(|room| room.say.len()).sum::<usize>() + roster.people.len();
    let bar = ProgressBar::new(lines as u64);
    bar.set_style(ProgressStyle::with_template("      creating demo users and rooms {bar:32} {pos}/{len}")?);
    let accounts = sign_up(api, &roster, &bar)?;
    let seeder = Seeder { api, accounts, bar };
    let workspace = seeder.create_workspace(&roster)?;
    for room in &rooms {
        seeder.seed_room(room, workspace, stop)?;
    }
    seeder.bar.finish();
    Ok(roster.people[0].name.clone())
}

fn sign_up(api: &Api, roster: &talk::Roster, bar: &ProgressBar) -> Result<Accounts> {
    let mut accounts = Accounts { ids: HashMap::new(), tokens: HashMap::new() };
    for user in &roster.people {
        let body = rest::SignUp {
            name: user.name.clone(),
            display: user.display.clone(),
            password: talk::PASSWORD.to_owned(),
            device: DeviceId(Uuid::now_v7()),
            label: "cargo xtask up".to_owned(),
            invite: None,
        };
        let request = Request { method: "POST", path: "/v1/auth/signup".to_owned(), token: "", key: None };
        let tokens: rest::Tokens = api.call(&request, &body)?;
        accounts.ids.insert(user.name.clone(), tokens.user);
        accounts.tokens.insert(user.name.clone(), tokens.access);
        bar.inc(1);
    }
    Ok(accounts)
}

impl Seeder<'_> {
    fn id(&self, name: &str) -> Result<UserId> {
        self.accounts.ids.get(name).copied().with_context(|| format!("{name} is not in talk/people.toml"))
    }

    fn ids(&self, names: &[String]) -> Result<Vec<UserId>> {
        names.iter().map(|name| self.id(name)).collect()
    }

    fn call<T: DeserializeOwned>(&self, author: &str, method: &str, path: String, body: &impl Serialize) -> Result<T> {
        let token = self.accounts.tokens.get(author).with_context(|| format!("{author} is not signed in"))?;
        self.api.call(&Request { method, path, token, key: Some(Uuid::now_v7()) }, body)
    }

    fn create_workspace(&self, roster: &talk::Roster) -> Result<RoomId> {
        let names: Vec<String> = roster.people.iter().map(|user| user.name.clone()).collect();
        let owner = names.first().context("talk/people.toml lists no users")?;
        let settings = RoomSettings { name: roster.workspace.clone(), ..RoomSettings::default() };
        self.create_room(owner, RoomKind::Workspace, settings, self.ids(&names[1..])?)
    }

    fn create_room(&self, owner: &str, kind: RoomKind, settings: RoomSettings, members: Vec<UserId>) -> Result<RoomId> {
        let room = (kind != RoomKind::Direct).then(|| RoomId(Uuid::now_v7()));
        let committed: rest::Committed =
            self.call(owner, "POST", "/v1/rooms".to_owned(), &rest::CreateRoom { room, kind, settings, members })?;
        Ok(committed.room)
    }

    fn seed_room(&self, script: &Room, workspace: RoomId, stop: &mpsc::Receiver<()>) -> Result<()> {
        let is_channel = script.kind == RoomKind::Channel;
        let settings = RoomSettings {
            name: script.name.clone(),
            topic: script.topic.clone(),
            workspace: is_channel.then_some(workspace),
            public: is_channel,
            archived: false,
        };
        let owner = script.members.first().context("a room of the demo has no members")?;
        let room = self.create_room(owner, script.kind, settings, self.ids(&script.members[1..])?)?;
        let mut labels = HashMap::new();
        let mut last_posts = HashMap::new();
        for line in &script.say {
            if stop.try_recv().is_ok() {
                bail!("interrupted while creating the demo data; the next start recreates it");
            }
            let committed = self.post_line(room, line, &labels)?;
            if let Some(label) = &line.label {
                labels.insert(label.as_str(), committed.seq);
            }
            last_posts.insert(line.by.as_str(), (committed.seq, committed.ordinal));
            self.bar.inc(1);
        }
        // Each author has read up to their own last post. The rest stays unread.
        for (name, (seq, ordinal)) in last_posts {
            self.call::<IgnoredAny>(name, "PUT", format!("/v1/rooms/{room}/read"), &rest::PutRead { seq, ordinal })?;
        }
        Ok(())
    }

    fn upload_poster(&self, author: &str, room: RoomId) -> Result<Attachment> {
        let token = self.accounts.tokens.get(author).with_context(|| format!("{author} is not signed in"))?;
        let request = Request { method: "POST", path: format!("/v1/rooms/{room}/files?name=poster.png"), token, key: None };
        Ok(self.api.send::<rest::FileInfo>(&request, "image/png", talk::POSTER)?.attachment)
    }

    fn post_line(&self, room: RoomId, line: &Line, labels: &HashMap<&str, u64>) -> Result<rest::Committed> {
        let reply = line.to.as_deref().and_then(|label| labels.get(label).copied());
        let text = talk::with_mentions(&line.text, &self.accounts.ids);
        let attachments = if line.poster { vec![self.upload_poster(&line.by, room)?] } else { Vec::new() };
        let thread = reply.filter(|_| line.thread).map(|root| Thread { root, broadcast: false });
        let post = rest::PostMessage { text, reply, after: None, attachments, thread, custom: None };
        let committed: rest::Committed = self.call(&line.by, "POST", format!("/v1/rooms/{room}/messages"), &post)?;
        let message = format!("/v1/rooms/{room}/messages/{}", committed.seq);
        if let Some(text) = &line.edit {
            self.call::<IgnoredAny>(
                &line.by,
                "PATCH",
                message.clone(),
                &rest::EditMessage { text: Some(talk::with_mentions(text, &self.accounts.ids)), custom: None },
            )?;
        }
        if line.delete {
            self.call::<IgnoredAny>(&line.by, "DELETE", message.clone(), &())?;
        }
        if line.pin {
            self.call::<IgnoredAny>(&line.by, "PUT", format!("{message}/pin"), &())?;
        }
        for reaction in &line.react {
            let (emoji, names) = reaction.split_first().context("a reaction without an emoji")?;
            for name in names {
                self.call::<IgnoredAny>(name, "PUT", format!("{message}/reactions/{}", urlencode(emoji)), &())?;
            }
        }
        Ok(committed)
    }
}

fn urlencode(text: &str) -> String {
    text.bytes().map(|byte| format!("%{byte:02X}")).collect()
}
