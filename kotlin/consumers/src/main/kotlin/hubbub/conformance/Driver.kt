// The conformance suite's driver: JSON commands on stdin, replies and events on stdout. See docs/integrate/conformance.md.

package hubbub.conformance

import hubbub.Credentials
import hubbub.HubbubClient
import hubbub.HubbubException
import hubbub.Message
import hubbub.Notice
import hubbub.Positions
import hubbub.RoomEvent
import hubbub.SubscribeOptions
import kotlinx.coroutines.CoroutineScope
import kotlinx.coroutines.CoroutineStart
import kotlinx.coroutines.Dispatchers
import kotlinx.coroutines.Job
import kotlinx.coroutines.cancel
import kotlinx.coroutines.cancelChildren
import kotlinx.coroutines.flow.Flow
import kotlinx.coroutines.job
import kotlinx.coroutines.launch
import kotlinx.coroutines.runBlocking
import kotlinx.coroutines.withContext
import kotlinx.serialization.json.Json
import kotlinx.serialization.json.JsonArray
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonNull
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.JsonPrimitive
import kotlinx.serialization.json.contentOrNull
import kotlinx.serialization.json.jsonArray
import kotlinx.serialization.json.jsonObject
import kotlinx.serialization.json.jsonPrimitive
import java.net.HttpURLConnection
import java.net.URI

fun main(): Unit = runBlocking {
    val participants = HashMap<String, Participant>()
    val input = System.`in`.bufferedReader()
    while (true) {
        val command = Json.parseToJsonElement(withContext(Dispatchers.IO) { input.readLine() } ?: break).jsonObject
        val name = command.text("client")
        if (command.text("op") == "start") participants[name] = Participant(name, this, command)
        // Undispatched, so that consecutive sends reach the SDK in order.
        launch(start = CoroutineStart.UNDISPATCHED) {
            val outcome = try {
                "ok" to participants.getValue(name).execute(command)
            } catch (error: HubbubException) {
                "error" to objectOf("code" to error.code)
            } catch (_: IllegalArgumentException) {
                "error" to objectOf("code" to "bad_request")
            }
            write("id" to command["id"], outcome)
        }
    }
    coroutineContext.cancelChildren()
}

/** One named client. */
private class Participant(private val name: String, parent: CoroutineScope, start: JsonObject) {
    private val scope = CoroutineScope(parent.coroutineContext + Job(parent.coroutineContext.job))
    private val credentials = credentialsOf(start)
    private val urls = start.getValue("urls").jsonArray.map { it.jsonPrimitive.content }
    private val saved = start["positions"]?.let { Json.decodeFromJsonElement(Positions.serializer(), it) }
    private val client = HubbubClient(scope, urls, credentials, resumeFrom = saved)
    private val hasChanges = start.optional("changes").toBoolean()
    private val received = HashMap<Pair<String, Long>, Message>()
    private val typists = HashMap<String, List<String>>()
    private var user: String? = null

    suspend fun execute(command: JsonObject): JsonObject {
        val room = command.optional("room")
        when (val op = command.text("op")) {
            "start" -> return start()
            "send" -> {
                val custom = command["custom"]?.jsonObject
                return objectOf("seq" to client.send(requireNotNull(room), command.text("text"), custom = custom))
            }
            "signal" -> return objectOf("sent" to client.signal(requireNotNull(room), command.text("kind"), command.text("data")))
            "history" -> {
                val page = client.history(requireNotNull(room), command.optional("before")?.toLong(), command.text("limit").toInt())
                val hasDetails = command.optional("details").toBoolean()
                val messages = page.messages.map { JsonObject(objectOf(*describe(it)) + if (hasDetails) detailsOf(it) else objectOf()) }
                return objectOf("messages" to JsonArray(messages), "before" to page.before)
            }
            "reactors" -> {
                val users = reactorsOf(client, requireNotNull(room), command.text("seq").toLong(), command.text("emoji"))
                return objectOf("users" to JsonArray(users.map(::toJson)))
            }
            "positions" -> {
                return objectOf("positions" to Json.encodeToJsonElement(Positions.serializer(), checkNotNull(client.positions())))
            }
            "subscribe" -> {
                val token = command.optional("token")?.let { suspend { it } }
                    ?: command.optional("token_url")?.let { suspend { download(it) } }
                val options = SubscribeOptions(room, command.optional("name"), reactionEvents = hasChanges)
                return objectOf("room" to client.subscribe(options, token).room)
            }
            "typing" -> client.typing(requireNotNull(room), command.text("on").toBoolean())
            "read" -> client.markRead(received.getValue(requireNotNull(room) to command.text("seq").toLong()))
            "unsubscribe" -> client.unsubscribe(requireNotNull(room))
            "stop" -> scope.cancel()
            else -> throw IllegalArgumentException("unknown op $op")
        }
        return objectOf()
    }

    private suspend fun start(): JsonObject {
        listen(client.notices) { report(it) }
        listen(client.memberSignals) { emit("signal", "room" to it.room, "user" to it.user, "kind" to it.kind, "data" to it.data) }
        listen(client.signals) { emit("signal", "room" to it.room, "user" to null, "kind" to it.kind, "data" to it.data) }
        listen(client.refusals) { emit("refused", "code" to it.code) }
        if (credentials !is Credentials.Anonymous) user = client.awaitUser()
        scope.launch {
            try {
                if (hasChanges) client.events.collect { report(it) } else client.messages.collect { report(it) }
            } catch (error: HubbubException) {
                emit("closed", "code" to error.code)
            }
        }
        return if (user == null) objectOf() else objectOf("user" to user)
    }

    private fun <T> listen(flow: Flow<T>, listener: (T) -> Unit) {
        scope.launch(start = CoroutineStart.UNDISPATCHED) { flow.collect { listener(it) } }
    }

    private fun report(message: Message) {
        received[message.room to message.seq] = message
        emit("message", "room" to message.room, *describe(message))
    }

    private fun report(event: RoomEvent) {
        val header = arrayOf<Pair<String, Any?>>("room" to event.room, "seq" to event.seq, "user" to event.user, "at" to event.at)
        when (event) {
            is RoomEvent.Posted -> report(event.message)
            is RoomEvent.Edited -> {
                if (event.text != null) emit("edit", *header, "target" to event.target, "text" to event.text)
                if (event.custom != null) emit("edit_custom", *header, "target" to event.target, "custom" to event.custom)
            }
            is RoomEvent.Deleted -> emit("delete", *header, "target" to event.target)
            is RoomEvent.Reacted -> emit("react", *header, "target" to event.target, "emoji" to event.emoji, "on" to event.on)
        }
    }

    private fun report(notice: Notice) {
        if (notice is Notice.Read && notice.user != user) emit("read", "room" to notice.room, "user" to notice.user, "seq" to notice.seq)
        if (notice is Notice.Unsubscribed && notice.reason == "removed") emit("removed", "room" to notice.room)
        if (notice is Notice.Typing) {
            val before = typists.put(notice.room, notice.users).orEmpty()
            for (typist in notice.users - before) emit("typing", "room" to notice.room, "user" to typist, "on" to true)
            for (typist in before - notice.users) emit("typing", "room" to notice.room, "user" to typist, "on" to false)
        }
    }

    private fun emit(event: String, vararg fields: Pair<String, Any?>) = write("client" to name, "event" to event, *fields)
}

private fun credentialsOf(start: JsonObject): Credentials {
    start.optional("token_url")?.let { url -> return Credentials.Token { download(url) } }
    return start.optional("name")?.let { Credentials.Password(it, start.text("password")) } ?: Credentials.Anonymous
}

private fun download(url: String): String {
    val connection = URI(url).toURL().openConnection() as HttpURLConnection
    check(connection.responseCode == 200) { "the token route responded with ${connection.responseCode}" }
    return connection.inputStream.use { it.readBytes().decodeToString() }
}

private fun describe(message: Message): Array<Pair<String, Any?>> {
    val required = arrayOf<Pair<String, Any?>>("seq" to message.seq, "user" to message.user, "text" to message.text, "at" to message.at)
    val optional = listOf<Pair<String, Any?>>("custom" to message.custom, "imported" to message.imported, "silent" to message.silent)
    return required + optional.filter { it.second != null && it.second != false }
}

private fun detailsOf(message: Message): JsonObject {
    val reactions = message.reactions.mapValues { (_, total) -> JsonArray(total.users.map(::toJson)) }
    val counts = message.reactions.mapValues { (_, total) -> toJson(total.count) }
    return objectOf("edited" to message.edited, "reactions" to JsonObject(reactions), "counts" to JsonObject(counts))
}

private suspend fun reactorsOf(client: HubbubClient, room: String, seq: Long, emoji: String): List<String> {
    val pages = mutableListOf(client.reactors(room, seq, emoji, limit = 10))
    while (pages.last().cursor != null) pages.add(client.reactors(room, seq, emoji, pages.last().cursor, limit = 10))
    return pages.flatMap { it.reactors }.map { it.user }
}

private fun JsonObject.optional(key: String): String? = get(key)?.jsonPrimitive?.contentOrNull

private fun JsonObject.text(key: String): String = requireNotNull(optional(key)) { "$key is missing" }

private fun objectOf(vararg fields: Pair<String, Any?>): JsonObject = JsonObject(fields.associate { it.first to toJson(it.second) })

private fun toJson(value: Any?): JsonElement = when (value) {
    null -> JsonNull
    is JsonElement -> value
    is Number -> JsonPrimitive(value)
    is Boolean -> JsonPrimitive(value)
    else -> JsonPrimitive(value.toString())
}

/** Writes UTF-8 whatever the platform's encoding is. */
private fun write(vararg fields: Pair<String, Any?>) {
    System.out.write("${objectOf(*fields)}\n".encodeToByteArray())
    System.out.flush()
}
