//! Queues the reactions, pins and edit marks of messages until the messages have their seqs.

use schema::client::RoomCommand;
use schema::{Cmid, UserId};

use super::ids;
use super::run::Run;
use super::target::Target;
use crate::transfer::model::Message;

/// The id of each one's message, its author and its own id.
#[derive(Default)]
pub struct Annotations(Vec<(Cmid, UserId, Cmid, Kind)>);

enum Kind {
    Reaction {
        emoji: String,
        on: bool,
    },
    Pin,
    /// An edit to the same text, so that every client shows the message as edited.
    Edited(String),
}

impl Annotations {
    pub fn count(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn mark_edited(&mut self, message: Cmid, text: &str) {
        self.0.push((message, UserId::SYSTEM, ids::edit(message, 0), Kind::Edited(text.to_owned())));
    }

    pub async fn add(&mut self, run: &mut Run<'_>, room: &mut Target, id: Cmid, message: &Message) -> anyhow::Result<()> {
        for (emoji, key) in &message.reactions {
            let Some(user) = run.authors.account(key).await? else {
                run.report.skip("reaction of an erased account", emoji);
                continue;
            };
            let id_of = |emoji: &str| ids::related(id, &format!("reaction {emoji} {key}"));
            let is_listed = |emoji: &String| message.reactions.iter().any(|other| (&other.0, &other.1) == (emoji, key));
            let mut changes = vec![(id_of(emoji), emoji, true)];
            if let Some((_, wrong)) = message.corrected_emoji.iter().find(|(right, wrong)| right == emoji && !is_listed(wrong))
                && room.seq(id_of(wrong))? > 0
            {
                // It has been corrected already, or its author has withdrawn it.
                let seq = room.seq(id)?;
                if run.cx.host.last_reaction_unchecked(room.id, seq, user, wrong).await?.is_none_or(|last| last.cmid != id_of(wrong)) {
                    continue;
                }
                changes.push((ids::related(id_of(wrong), "removal"), wrong, false));
            }
            for (own, emoji, on) in changes {
                if room.seq(own)? == 0 {
                    self.0.push((id, user, own, Kind::Reaction { emoji: emoji.clone(), on }));
                }
            }
        }
        if message.pinned && room.seq(ids::related(id, "pin"))? == 0 {
            self.0.push((id, UserId::SYSTEM, ids::related(id, "pin"), Kind::Pin));
        }
        Ok(())
    }

    pub async fn flush(&mut self, run: &mut Run<'_>, room: &mut Target) -> anyhow::Result<()> {
        let mut commands = Vec::new();
        // Edits go first, while the room still remembers every event since `as_of`.
        self.0.sort_by_key(|(.., kind)| !matches!(kind, Kind::Edited(_)));
        for (message, user, id, kind) in self.0.drain(..) {
            let target = room.seq(message)?;
            let command = match kind {
                Kind::Reaction { emoji, on } => RoomCommand::ImportReaction { target, emoji, on },
                Kind::Pin => RoomCommand::Pin { target, on: true },
                Kind::Edited(_) if room.live.changed.contains(&target) => continue,
                Kind::Edited(text) => RoomCommand::ImportEdit { target, text, as_of: room.head },
            };
            commands.push((user, id, command));
        }
        for (result, (.., command)) in room.submit(commands.clone()).await?.into_iter().zip(commands) {
            match (result, command) {
                (Ok(()), RoomCommand::Pin { .. }) => run.report.pins += 1,
                (Ok(()), RoomCommand::ImportReaction { on, .. }) => run.report.reactions += u64::from(on),
                (Ok(()), _) => {}
                (Err(refused), command) => {
                    let what = if matches!(command, RoomCommand::ImportEdit { .. }) { "edit mark" } else { "reaction or pin" };
                    run.report.skip(&format!("{what}: {}", refused.message), &format!("in room {}", room.id));
                }
            }
        }
        Ok(())
    }
}
