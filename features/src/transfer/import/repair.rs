//! Compares the messages of an earlier import with the export: corrects their text by edits, and posts missed files as replies.

use std::collections::HashMap;

use anyhow::Context as _;
use schema::client::RoomCommand;
use schema::content::{Attachment, Thread};
use schema::event::{self, Origin};
use schema::{Cmid, EventBody, UserId};

use super::content::with_reference;
use super::run::{Run, describe};
use super::target::{BATCH, Command, Target};
use super::{ids, slack_links};
use crate::platform::text::split;
use crate::transfer::model::{File, Message};

/// The room must remember every event since the messages were read, these edits included.
pub(crate) const MESSAGES_AT_ONCE: usize = BATCH / 2;

/// One stored message. A long message of the export has several.
struct Part {
    id: Cmid,
    seq: u64,
    author: UserId,
    posted: event::Message,
    /// The seq and text of its latest edit.
    edit: Option<(u64, String)>,
}

impl Part {
    fn text(&self) -> &str {
        self.edit.as_ref().map_or(&self.posted.text, |(_, text)| text)
    }
}

/// What one message lacks.
struct Plan<'m> {
    seq: u64,
    edits: Vec<Command>,
    /// Text beyond the stored parts, and missed files.
    overflow: Vec<(Cmid, String)>,
    files: Vec<(Cmid, &'m File)>,
    changes_text: bool,
}

/// `are_new`: this run posted the messages, so it has tried their files already and an edit does not count as a correction.
pub async fn repair(run: &mut Run<'_>, room: &mut Target, messages: &[(Cmid, Message)], are_new: bool) -> anyhow::Result<()> {
    if messages.is_empty() {
        return Ok(());
    }
    room.catch_up().await?;
    let seqs = messages.iter().map(|(id, _)| part_seqs(room, *id)).collect::<anyhow::Result<Vec<_>>>()?;
    let mut stored = load(run, room, seqs.concat()).await?;
    let mut plans = Vec::new();
    for ((id, message), seqs) in messages.iter().zip(seqs) {
        let Some(parts) = seqs.iter().map(|seq| stored.remove(seq)).collect::<Option<Vec<_>>>() else { continue };
        let Some(author) = run.authors.account(&message.author).await? else { continue };
        if parts[0].author != author {
            run.report.warn("message that an earlier import gave to another author", &describe(message));
        }
        if seqs.iter().any(|seq| room.live.changed.contains(seq)) {
            run.report.warn("message left as a user has edited it", &describe(message));
            continue;
        }
        let attached: usize = parts.iter().map(|part| part.posted.attachments.len()).sum();
        let matched = match_files(&message.files, &parts).into_iter().flatten().count();
        if matched < attached {
            run.report.warn("message left as it is, because the export renames or omits one of its files", &describe(message));
            continue;
        }
        let root = parts[0].posted.thread.map_or(room.seq(*id)?, |thread| thread.root);
        let plan = plan(run, room, *id, message, &parts).await?;
        let plan = if are_new { Plan { files: Vec::new(), changes_text: false, ..plan } } else { plan };
        plans.push((plan, message, author, root));
    }
    // All edits precede the downloads, which can take long.
    let edits = plans.iter().flat_map(|(plan, ..)| plan.edits.clone()).collect();
    let mut results = room.submit(edits).await?.into_iter();
    for (plan, message, author, root) in plans {
        let refusals: Vec<_> = results.by_ref().take(plan.edits.len()).filter_map(Result::err).collect();
        match refusals.first() {
            Some(refused) => run.report.skip(&format!("correction: {}", refused.message), &describe(message)),
            None => {
                run.report.repaired += u64::from(plan.changes_text);
                post_replies(run, room, plan, author, root, message.at).await?;
            }
        }
    }
    Ok(())
}

/// In reading order: the leading parts, the one with the message's own id, and those that a repair added.
fn part_seqs(room: &mut Target, id: Cmid) -> anyhow::Result<Vec<u64>> {
    let mut seqs = Vec::new();
    while let seq @ 1.. = room.seq(ids::part(id, seqs.len()))? {
        seqs.push(seq);
    }
    seqs.push(room.seq(id)?);
    while let seq @ 1.. = room.seq(ids::part(id, seqs.len()))? {
        seqs.push(seq);
    }
    Ok(seqs)
}

/// Deleted and expired messages are absent.
async fn load(run: &Run<'_>, room: &Target, mut seqs: Vec<u64>) -> anyhow::Result<HashMap<u64, Part>> {
    seqs.sort_unstable();
    let (events, marks) = store::retry_unknown(|| run.cx.host.messages_at_unchecked(room.id, &seqs)).await?;
    let mut parts = HashMap::new();
    for event in events.into_iter().chain(marks) {
        match event.body {
            // Clients choose their own ids, but cannot set an origin.
            EventBody::Message(posted) if posted.origin.is_some() => {
                parts.insert(event.seq, Part { id: event.cmid, seq: event.seq, author: event.user, posted, edit: None });
            }
            EventBody::Edit { target, text, .. } => {
                parts.entry(target).and_modify(|part| part.edit = part.edit.take().max(Some((event.seq, text))));
            }
            _ => {}
        }
    }
    Ok(parts)
}

async fn plan<'m>(run: &mut Run<'_>, room: &mut Target, id: Cmid, message: &'m Message, parts: &[Part]) -> anyhow::Result<Plan<'m>> {
    let mut plan = Plan { seq: room.seq(id)?, edits: Vec::new(), overflow: Vec::new(), files: Vec::new(), changes_text: false };
    let mut text = run.text(&message.text).await?;
    for (index, (file, attachment)) in message.files.iter().zip(match_files(&message.files, parts)).enumerate() {
        match attachment {
            None => text = with_reference(&text, file),
            Some(attachment) if !run.options.dry_run => run.cx.files.backdate(attachment.id, message.at).await?,
            Some(_) => {}
        }
        let reply = ids::related(id, &format!("file {index}"));
        if attachment.is_none_or(|attachment| is_wrong_download(file, attachment)) && room.seq(reply)? == 0 {
            plan.files.push((reply, file));
        }
    }
    // An edit would end the use of Slack's markup.
    if message.unconverted {
        return Ok(plan);
    }
    let current: Vec<String> = parts.iter().map(|part| part.text().to_owned()).collect();
    let stored = current.concat();
    // A run without `node.public_url` keeps the links that a run with it wrote.
    let is_current = stored == text || run.links.base.is_empty() && slack_links::differ_only_in_base(&stored, &text);
    let mut pieces = if is_current { current } else { split(&text) }.into_iter();
    for part in parts {
        let mut candidates = pieces.next().into_iter().chain([Attachment::fallback_text(&part.posted.attachments)]);
        let text = candidates.find(|text| !text.trim().is_empty());
        let Some(text) = text.or_else(|| (!part.text().is_empty()).then(|| "…".into())) else { continue };
        plan.changes_text |= text != part.text();
        if text != part.text() || message.edited && part.id == id && part.edit.is_none() {
            let own = ids::edit(part.id, part.edit.as_ref().map_or(0, |(seq, _)| *seq));
            plan.edits.push((UserId::SYSTEM, own, RoomCommand::ImportEdit { target: part.seq, text, as_of: room.head }));
        }
    }
    plan.overflow = (parts.len()..).map(|index| ids::part(id, index)).zip(pieces).collect();
    Ok(plan)
}

/// The attachment of each file. Names can repeat, so a file whose link is in the text is matched last.
fn match_files<'p>(files: &[File], parts: &'p [Part]) -> Vec<Option<&'p Attachment>> {
    // Storing a file can change the punctuation of its name.
    let letters = |name: &str| name.replace(|c: char| !c.is_alphanumeric(), "");
    let mut attachments: Vec<_> = parts.iter().flat_map(|part| &part.posted.attachments).collect();
    let mut order = Vec::from_iter(0..files.len());
    let mut matches = vec![None; files.len()];
    order.sort_by_cached_key(|index| parts.iter().any(|part| part.posted.text.contains(&with_reference("", &files[*index]))));
    for index in order {
        let found = attachments.iter().position(|attachment| letters(&attachment.name) == letters(&files[index].name));
        matches[index] = found.map(|position| attachments.remove(position));
    }
    matches
}

/// Release 0.2.0 stored whatever the host sent. Media is exempt, since removing its metadata changes its size.
fn is_wrong_download(file: &File, attachment: &Attachment) -> bool {
    let is_media = ["image/", "video/", "audio/"].iter().any(|kind| attachment.content_type.starts_with(kind));
    file.path.is_none() && !is_media && file.size.is_some_and(|size| size != attachment.size)
}

async fn post_replies(run: &mut Run<'_>, room: &mut Target, plan: Plan<'_>, author: UserId, root: u64, at: u64) -> anyhow::Result<()> {
    let reply = |id, text, attachments| {
        let origin = Some(Origin { at, thread: None });
        let thread = Some(Thread { root, broadcast: false });
        (author, id, RoomCommand::post(event::Message { text, attachments, origin, thread, converted: true, ..Default::default() }))
    };
    let mut replies: Vec<_> = plan.overflow.into_iter().map(|(id, text)| reply(id, text, Vec::new())).collect();
    for (id, file) in plan.files {
        let attachment = run.attachment(room.id, author, file, at).await?;
        replies.extend(attachment.map(|attachment| reply(id, String::new(), vec![attachment])));
    }
    // A user may have deleted the message during the downloads.
    if !replies.is_empty() {
        room.catch_up().await?;
    }
    if room.live.changed.contains(&plan.seq) {
        return Ok(());
    }
    room.submit(replies).await?.into_iter().try_for_each(|result| result.context("the room refused a missed file or text"))
}
