// Uploads, pushes and other REST requests under faults.

package hubbub

import kotlinx.coroutines.delay
import kotlinx.coroutines.launch
import kotlinx.coroutines.test.runTest
import okio.Buffer
import java.io.EOFException
import kotlin.random.Random
import kotlin.test.Test
import kotlin.test.assertContentEquals
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertNull

internal class RestTest : ClientFixture() {
    private val stored = Buffer()

    /** [lostBytes] says how much of a chunk is lost together with its response, or returns null for a success. */
    private fun acceptUploads(lostBytes: () -> Long?) {
        server.onUpload = { request ->
            val lost = if (request.method == "PATCH") lostBytes() else null
            if (request.method == "PATCH") {
                assertEquals("${stored.size}", request.header("Upload-Offset"))
                val chunk = Buffer().also { request.body?.writeTo(it) }
                stored.write(chunk, chunk.size - (lost ?: 0))
            }
            response(request, if (lost == null) 200 else 502).header("Location", "uploads/f").header("Upload-Offset", "${stored.size}")
        }
    }

    @Test
    fun `an upload resumes inside a chunk and after a lost response, and is posted with its dimensions`() = runTest {
        val client = connected()
        val losses = ArrayDeque<Long?>(listOf(null, 1_000, 10, null, 0))
        acceptUploads { losses.removeAt(0) }
        val file = """{"id":"f","name":"a.png","size":5,"content_type":"image/png","width":4,"height":3}"""
        server.responses += 200 to """{"attachment":$file}"""
        val bytes = Random(1).nextBytes(2 * CHUNK_BYTES + 5)
        val progress = ArrayList<Int>()
        val attachment = client.upload(ROOM, "a.png", bytes.inputStream(), bytes.size.toLong()) { progress.add(it.toInt()) }
        assertContentEquals(bytes, stored.readByteArray())
        assertEquals(listOf(CHUNK_BYTES, 2 * CHUNK_BYTES, bytes.size), progress)
        backgroundScope.launch { client.send(ROOM, "", attachments = listOf(attachment)) }
        delay(1)
        assertEquals("[$file]", socket.sent("post").single()["attachments"].toString())
    }

    @Test
    fun `an upload passes a proxy's limit on the size of requests`() = runTest {
        val client = connected()
        acceptUploads { null }
        val accept = server.onUpload
        server.onUpload = { if ((it.body?.contentLength() ?: 0) > 100_000) response(it, 413) else accept(it) }
        server.responses += 200 to """{"attachment":{"id":"f","name":"a","size":5,"content_type":"image/png"}}"""
        val bytes = Random(1).nextBytes(2 * CHUNK_BYTES)
        client.upload(ROOM, "a", bytes.inputStream(), bytes.size.toLong())
        assertContentEquals(bytes, stored.readByteArray())
    }

    @Test
    fun `an upload fails if it makes no progress or its content ends early`() = runTest {
        val client = connected()
        acceptUploads { 5 }
        assertFailsWith<EOFException> { client.upload(ROOM, "a", ByteArray(4).inputStream(), 5) }
        assertEquals("offline", errorOf { client.upload(ROOM, "a", ByteArray(5).inputStream(), 5) }.await())
        assertEquals(9, server.requests.count { it.method == "PATCH" })
    }

    @Test
    fun `attention is repeated over the socket, and REST takes a refused report and the end`() = runTest {
        val client = client()
        client.reportAttention(true)
        delay(1)
        socket.ready(heartbeatMs = 86_400_000)
        delay(1)
        socket.refuse("rpc", "not_found")
        repeat(2) {
            delay(60_100)
            socket.receive("""{"rpc":{"id":${socket.sent("rpc").last()["id"]},"data":"{}"}}""")
        }
        delay(30_000)
        assertEquals(List(3) { """{"active":true}""" }, socket.sent("rpc").map { it.text("data") })
        server.responses += problem(503, "unavailable")
        client.reportAttention(false)
        delay(300_000)
        assertEquals(listOf("true", "false", "false"), server.calls.mapNotNull { it.second.text("active") })
    }

    @Test
    fun `a push subscription is created and removed despite lost responses`() = runTest {
        val client = connected()
        server.responses += listOf(502 to "", 200 to """{"id":"abc"}""", 502 to "", problem(404, "not_found"))
        client.unregisterPush(client.registerPush("token"))
        assertEquals(listOf("login", "subscriptions", "subscriptions", "abc", "abc"), server.calls.map { it.first })
    }

    @Test
    fun `data_only is off unless it is asked for`() = runTest {
        val client = connected()
        server.responses += listOf(200 to """{"id":"abc"}""", 200 to """{"id":"abc"}""")
        client.registerPush("token")
        client.registerPush("token", dataOnly = true)
        assertEquals(listOf("false", "true"), server.calls.takeLast(2).map { it.second.text("data_only") })
    }

    @Test
    fun `a request is repeated only for a refused token`() = runTest {
        val client = connected()
        val tokens = 200 to """{"access":"new","refresh":"new","expires_in_s":600}"""
        server.responses += listOf(problem(401, "token_expired"), tokens, 204 to "", problem(503, "unavailable"))
        assertNull(client.request("POST", "/v1/rooms"))
        assertEquals("unavailable", errorOf { client.request("POST", "/v1/rooms") }.await())
        assertEquals(listOf("login", "rooms", "refresh", "rooms", "rooms"), server.calls.map { it.first })
        assertFailsWith<IllegalArgumentException> { client.request("GET", "/v1/users?q=a") }
    }
}
