// Stands in for the network, so that the whole client runs in a test's virtual time.

package hubbub

import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.jsonObject
import okhttp3.Call
import okhttp3.Callback
import okhttp3.OkHttpClient
import okhttp3.Protocol
import okhttp3.Request
import okhttp3.Response
import okhttp3.ResponseBody.Companion.toResponseBody
import okhttp3.WebSocket
import okhttp3.WebSocketListener
import okio.Buffer
import okio.ByteString

internal const val ROOM = "01920000-0000-7000-8000-000000000001"
internal const val OPEN_ROOM = "01920000-0000-7000-8000-000000000002"

internal class FakeServer : OkHttpClient() {
    val sockets = ArrayList<FakeSocket>()

    /** The route and body of each REST request. */
    val calls = ArrayList<Pair<String, JsonObject>>()

    /** Statuses and bodies for the next REST requests. After them, the nth request gets the tokens `access n` and `refresh n`. */
    val responses = ArrayDeque<Pair<Int, String>>()

    var isResponding = true

    val requests = ArrayList<Request>()

    /** Responds to the requests of the tus protocol. */
    var onUpload: (Request) -> Response.Builder = { response(it, 404) }

    override fun newWebSocket(request: Request, listener: WebSocketListener): WebSocket =
        FakeSocket(request, listener).also { sockets.add(it) }

    override fun newCall(request: Request): Call {
        val unstarted = super.newCall(request)
        return object : Call by unstarted {
            override fun enqueue(responseCallback: Callback) {
                requests.add(request)
                if (request.header("Tus-Resumable") != null) {
                    return responseCallback.onResponse(this, onUpload(request).body("".toResponseBody()).build())
                }
                val body = Buffer().also { request.body?.writeTo(it) }.readUtf8().ifEmpty { "{}" }
                calls.add(request.url.pathSegments.last() to json.parseToJsonElement(body).jsonObject)
                if (!isResponding) return
                val tokens = fields("access" to "access ${calls.size}", "refresh" to "refresh ${calls.size}", "expires_in_s" to 600)
                val (status, text) = responses.removeFirstOrNull() ?: (200 to tokens.toString())
                responseCallback.onResponse(this, response(request, status).body(text.toResponseBody()).build())
            }
        }
    }
}

internal fun response(request: Request, status: Int): Response.Builder =
    Response.Builder().request(request).protocol(Protocol.HTTP_1_1).code(status).message("")

internal class FakeSocket(private val request: Request, val listener: WebSocketListener) : WebSocket {
    private val frames = ArrayList<JsonObject>()
    var isClosed = false

    fun sent(type: String): List<JsonObject> = frames.mapNotNull { it[type]?.jsonObject }

    fun open() = listener.onOpen(this, response(request, 101).build())

    fun receive(text: String) = listener.onMessage(this, text)

    fun ready(user: String = ME, level: Int = 6, heartbeatMs: Long = 30_000) {
        val rooms = """[{"room":"$ROOM","head":1}]"""
        receive("""{"ready":{"user":"$user","level":$level,"installation":"one","now":0,"heartbeat_ms":$heartbeatMs,"rooms":$rooms}}""")
    }

    /** Accepts the last `rpc`. */
    fun renewed(token: String) {
        val data = fields("token" to token, "expires_in_s" to 540).toString()
        receive(fields("rpc" to fields("id" to sent("rpc").last()["id"], "data" to data)).toString())
    }

    fun message(seq: Int, cmid: String = "cmid") =
        receive("""{"event":{"room":"$ROOM","seq":$seq,"ordinal":1,"at":1,"user":"u","cmid":"$cmid","body":{"message":{"text":"t"}}}}""")

    /** Accepts the last `subscribe`. [rest] holds the other fields of the snapshot. */
    fun snapshot(rest: String = """"head":1,"start":"recent"""", room: String = ROOM) {
        receive("""{"ok":{"id":${sent("subscribe").last()["id"]}}}""")
        receive("""{"snapshot":{"room":"$room","installation":"one","heartbeat_ms":30000,"totals_from":1,$rest}}""")
    }

    fun refuse(type: String, code: String) = receive("""{"error":{"id":${sent(type).last()["id"]},"code":"$code"}}""")

    fun closeWith(code: Int) = listener.onClosing(this, code, "")

    override fun request(): Request = request

    override fun queueSize(): Long = 0

    override fun send(text: String): Boolean = frames.add(json.parseToJsonElement(text).jsonObject)

    override fun send(bytes: ByteString): Boolean = error("the client sends only text")

    override fun close(code: Int, reason: String?): Boolean = true.also { isClosed = true }

    override fun cancel() {
        isClosed = true
    }
}
