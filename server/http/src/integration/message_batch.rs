//! `POST /v1/server/messages/batch`: checks each message, and passes new ones to their rooms and imported ones to the importer.

use std::collections::{BTreeMap, BTreeSet, HashMap, HashSet};

use axum::Json;
use axum::extract::State;
use features::audit::Audit;
use features::now_ms;
use features::server_api::batch::{self, Item};
use features::tenants::Tenants;
use features::transfer::{ImportedMessage, Transfers};
use futures_util::future::{join_all, try_join_all};
use schema::client::RoomCommand;
use schema::error::RequestError;
use schema::event::{Message, Origin};
use schema::rest::{AuditActor, BatchError, BatchMessage, BatchOrigin, BatchResult, BatchResults, MessageBatch};
use schema::{Cmid, ErrorCode, RoomId, UserId};

use super::external::{Resolver, in_field};
use super::messages::{AUTHOR_DISABLED, own_key, refuse_call_record};
use super::{Api, ServerApi, ServerKey, users};
use crate::json::Batch;
use crate::request::Key;
use crate::service::Service;
use crate::{Http, Problem};

const READS_IN_FLIGHT: usize = 64;
const AUDITED_ROOMS_MAX: usize = 100;
/// How far a backend's clock may be ahead.
const CLOCK_SKEW_MS: u64 = 60_000;
/// March 1973. A smaller time is most likely in seconds, and a repeated import could not correct it.
const EARLIEST_ORIGIN_MS: u64 = 100_000_000_000;

/// An author as the request names them, and whether the message is imported.
type Author = (String, bool);

enum Post {
    New(Item),
    Imported(Box<ImportedMessage>),
}

/// A valid message, with its position in the request.
struct Entry {
    index: usize,
    room: RoomId,
    post: Post,
}

impl Entry {
    fn is_imported(&self) -> bool {
        matches!(self.post, Post::Imported(_))
    }
}

pub async fn post(
    State(http): State<Http>,
    key: ServerKey,
    Service(api): Api,
    header: Key,
    Batch(MessageBatch { messages, ordered }): Batch<MessageBatch>,
) -> Result<Json<BatchResults>, Problem> {
    // History that is stored after a gap cannot be put in order later.
    let ordered = ordered.unwrap_or_else(|| messages.iter().any(|message| message.origin.is_some()));
    let resolver = Resolver::new(&http, &key)?;
    let authors = find_authors(&http, &api, &resolver, &messages).await?;
    let mut results = vec![BatchResult { seq: None, error: None }; messages.len()];
    let mut entries = Vec::with_capacity(messages.len());
    let mut rooms = Vec::with_capacity(messages.len());
    let mut stopped = HashSet::new();
    for (index, message) in messages.into_iter().enumerate() {
        let room = resolver.room_in_body(&message.room).map_err(|problem| in_field(&format!("messages[{index}].room"), problem))?;
        rooms.push(room);
        if stopped.contains(&room) {
            results[index] = batch::result_of(Err(ErrorCode::OutOfOrder.into()));
            continue;
        }
        let author = authors[&author_of(&message)].clone();
        match author.and_then(|user| prepare(message, room, user, header.step(&index.to_string()))) {
            Ok(post) => entries.push(Entry { index, room, post }),
            Err(error) => {
                results[index] = batch::result_of(Err(error));
                stopped.extend(ordered.then_some(room));
            }
        }
    }
    audit_imports(&http, &key, &entries).await?;
    submit(&http, &api, entries, ordered, &mut results).await?;
    if ordered {
        name_causes(&rooms, &mut results);
    }
    let failed = results.iter().filter(|result| result.error.is_some()).count() as u32;
    Ok(Json(BatchResults { results, failed }))
}

/// Whether the later messages of the room must wait for this one.
fn stops_room(error: &BatchError, ordered: bool) -> bool {
    error.temporary || ordered && batch::leaves_gap(error.code)
}

/// Tells each message that was held back which one stopped its room.
fn name_causes(rooms: &[RoomId], results: &mut [BatchResult]) {
    let mut causes = HashMap::new();
    for (index, (room, result)) in rooms.iter().zip(results).enumerate() {
        let Some(error) = result.error.as_mut().filter(|error| stops_room(error, true)) else { continue };
        let cause = *causes.entry(room).or_insert(index);
        if cause < index && error.code == ErrorCode::OutOfOrder {
            error.detail = format!("this room stopped at `messages[{cause}]`; resolve that error, then send both again");
        }
    }
}

fn author_of(message: &BatchMessage) -> Author {
    (message.user.clone(), message.origin.is_some())
}

async fn find_authors(
    http: &Http,
    api: &ServerApi,
    resolver: &Resolver<'_>,
    messages: &[BatchMessage],
) -> Result<HashMap<Author, Result<UserId, RequestError>>, Problem> {
    let authors = Vec::from_iter(messages.iter().map(author_of).collect::<HashSet<_>>());
    let mut found = Vec::with_capacity(authors.len());
    for page in authors.chunks(READS_IN_FLIGHT) {
        let reads: Vec<_> = page.iter().map(|author| find_author(http, api, resolver, author)).collect();
        for (author, result) in page.iter().zip(join_all(reads).await) {
            found.push(match result {
                Ok(user) => Ok(user),
                Err(Problem { code: code @ (ErrorCode::NotFound | ErrorCode::Forbidden), detail, reason, .. }) => {
                    Err(RequestError { reason, ..RequestError::new(code, detail) })
                }
                Err(problem) if problem.code == ErrorCode::BadRequest => {
                    let index = messages.iter().position(|message| message.user == author.0).expect("each author has a message");
                    return Err(in_field(&format!("messages[{index}].user"), problem));
                }
                Err(problem) => return Err(problem),
            });
        }
    }
    Ok(authors.into_iter().zip(found).collect())
}

/// The router has confined an id to the key's tenant, and an external id is looked up in that tenant.
async fn find_author(http: &Http, api: &ServerApi, resolver: &Resolver<'_>, author: &Author) -> Result<UserId, Problem> {
    let (name, is_imported) = author;
    let user = resolver.user_in_body(name).await?;
    if user == UserId::SYSTEM {
        return Ok(user);
    }
    if *is_imported {
        // The room does not check the author of an imported message, who may be disabled by now.
        users::find(http, user).await?;
        users::refuse_erased(api, user).await?;
    } else if http.0.auth.accounts.is_disabled(user).await? {
        return Err(Problem::new(ErrorCode::Forbidden, AUTHOR_DISABLED));
    }
    Ok(user)
}

/// `default_key` applies to a message without a key of its own.
fn prepare(message: BatchMessage, room: RoomId, user: UserId, default_key: Key) -> Result<Post, RequestError> {
    let BatchMessage { text, reply, thread, custom, silent, key, attachments, origin, .. } = message;
    if origin.is_some() && key.is_none() {
        return Err(RequestError::new(
            ErrorCode::BadRequest,
            "missing field `key`: without it, a repeated import would store the message twice",
        ));
    }
    let key = own_key(key.as_deref())?.unwrap_or(default_key);
    if user == UserId::SYSTEM {
        refuse_call_record(custom.as_ref())?;
    }
    let mut message = Message { text, reply, thread, custom, attachments, silent, ..Message::default() };
    let Some(BatchOrigin { at, thread, broadcast, reply }) = origin else {
        let cmid = key.is_given().then(|| key.cmid(user, room, None));
        return Ok(Post::New(Item::Submit { user, room, cmid, command: RoomCommand::post(message) }));
    };
    if at > now_ms() + CLOCK_SKEW_MS {
        return Err(RequestError::new(ErrorCode::BadRequest, "field `origin.at`: must be a past Unix time in milliseconds"));
    }
    if at < EARLIEST_ORIGIN_MS {
        return Err(RequestError::new(ErrorCode::BadRequest, "field `origin.at`: must be in milliseconds, not seconds"));
    }
    if message.text.trim().is_empty() && message.attachments.is_empty() && !message.is_custom_only() {
        return Err(RequestError::new(ErrorCode::BadRequest, "field `text`: must not be empty"));
    }
    message.origin = Some(Origin { at, thread: None });
    // Otherwise clients would read the text as Slack's markup.
    message.converted = true;
    let id = imported_id(&key, room);
    let id_of = |key: String| imported_id(&Key::internal(key), room);
    // Many systems give a thread's first message its own id as the thread's.
    let thread = thread.map(id_of).filter(|root| *root != id).map(|root| (root, broadcast));
    let reply = reply.map(id_of);
    let live_id = key.cmid(user, room, None);
    Ok(Post::Imported(Box::new(ImportedMessage { room, user, id, live_id, thread, reply, message })))
}

/// It omits the author, so that a reply needs only the key. The result is stored, so the derivation must never change.
fn imported_id(key: &Key, room: RoomId) -> Cmid {
    Cmid::imported(*key.cmid(UserId::SYSTEM, room, None).as_bytes())
}

/// Writes one entry for each workspace. It precedes the import, so that an interrupted request is recorded too.
async fn audit_imports(http: &Http, key: &ServerKey, entries: &[Entry]) -> Result<(), Problem> {
    let imported: Vec<RoomId> = entries.iter().filter(|entry| entry.is_imported()).map(|entry| entry.room).collect();
    if imported.is_empty() {
        return Ok(());
    }
    let audit = http.service::<Audit>()?;
    let tenants = http.service::<Tenants>()?;
    let rooms = Vec::from_iter(BTreeSet::from_iter(imported.iter().copied()));
    let mut by_workspace: BTreeMap<Option<RoomId>, BTreeSet<RoomId>> = BTreeMap::new();
    for page in rooms.chunks(READS_IN_FLIGHT) {
        let reads: Vec<_> = page.iter().map(|room| tenants.of_room(*room)).collect();
        for (room, workspace) in page.iter().zip(try_join_all(reads).await?) {
            by_workspace.entry(workspace).or_default().insert(*room);
        }
    }
    let mut writes = Vec::new();
    for (workspace, rooms) in by_workspace {
        let listed: Vec<String> = rooms.iter().take(AUDITED_ROOMS_MAX).map(RoomId::to_string).collect();
        let messages = imported.iter().filter(|room| rooms.contains(*room)).count();
        let mut targets = vec![("rooms", listed.join(",")), ("room_count", rooms.len().to_string())];
        targets.push(("message_count", messages.to_string()));
        targets.extend(workspace.map(|workspace| ("workspace", workspace.to_string())));
        let actor = AuditActor::ApiKey(key.0.id.to_string());
        let audit = audit.clone();
        writes.push(async move { audit.record(actor, "importHistory", &targets).await });
    }
    join_all(writes).await;
    Ok(())
}

/// Submits each run of new or of imported messages after the previous run, which keeps a room's order across both kinds.
async fn submit(http: &Http, api: &ServerApi, entries: Vec<Entry>, ordered: bool, results: &mut [BatchResult]) -> Result<(), Problem> {
    let deadline = batch::deadline();
    let mut stalled = HashSet::new();
    let mut entries = entries.into_iter().peekable();
    while let Some(is_imported) = entries.peek().map(Entry::is_imported) {
        let mut places = Vec::new();
        let mut new = Vec::new();
        let mut imported = Vec::new();
        while let Some(Entry { index, room, post }) = entries.next_if(|entry| entry.is_imported() == is_imported) {
            if stalled.contains(&room) {
                results[index] = batch::result_of(Err(ErrorCode::OutOfOrder.into()));
                continue;
            }
            places.push((index, room));
            match post {
                Post::New(item) => new.push(item),
                Post::Imported(message) => imported.push(*message),
            }
        }
        let done = if is_imported {
            http.service::<Transfers>()?.append(imported, ordered, deadline).await?
        } else {
            batch::run_until(&api.host, new, ordered, deadline).await.results
        };
        for ((index, room), result) in places.into_iter().zip(done) {
            if result.error.as_ref().is_some_and(|error| stops_room(error, ordered)) {
                stalled.insert(room);
            }
            results[index] = result;
        }
    }
    Ok(())
}
