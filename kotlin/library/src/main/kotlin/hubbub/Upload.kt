// Resumable uploads over tus 1.0.

package hubbub

import kotlinx.coroutines.delay
import kotlinx.serialization.Serializable
import okhttp3.MediaType.Companion.toMediaType
import okhttp3.RequestBody
import okhttp3.RequestBody.Companion.toRequestBody
import okio.ByteString.Companion.encodeUtf8
import java.io.DataInputStream
import java.io.InputStream

/** The server rewrites a smaller part together with the next one. */
internal const val CHUNK_BYTES = 1 shl 20

/** Requests shrink down to this while they fail, because a proxy may limit their size. */
private const val REQUEST_BYTES_MIN = 16 shl 10
private const val CHUNK_TIMEOUT_MS = 120_000L

/** Unlike other requests, an upload gives up: a proxy that refuses its chunks would otherwise use up a phone's data. */
private const val RETRIES_MAX = 8
private val CHUNK_TYPE = "application/offset+octet-stream".toMediaType()

/** One upload of [size] bytes. It holds one chunk in memory, so [content] is read only once. */
internal class Upload(private val rest: Rest, private val timing: Timing, private val content: InputStream, private val size: Long) {
    private var requestBytes = CHUNK_BYTES

    suspend fun run(room: String, name: String, contentType: String, onProgress: (Long) -> Unit): Attachment {
        val id = retrying { create(mapOf("room" to room, "filename" to name, "filetype" to contentType)) }
        for (start in 0 until size step CHUNK_BYTES.toLong()) {
            val chunk = ByteArray(minOf(size - start, CHUNK_BYTES.toLong()).toInt())
            timing.blocking { DataInputStream(content).readFully(chunk) }
            store(id, start, chunk)
            onProgress(start + chunk.size)
        }
        return retrying { rest.send("GET", "/v1/files/$id").decode<FileInfo>() }.attachment.toAttachment()
    }

    private suspend fun create(metadata: Map<String, String>): String {
        val encoded = metadata.entries.joinToString(",") { "${it.key} ${it.value.encodeUtf8().base64()}" }
        val reply = tus("POST", "", ByteArray(0).toRequestBody(), "Upload-Length" to "$size", "Upload-Metadata" to encoded)
        return reply.headers["Location"]?.substringAfterLast('/')
            ?: throw HubbubException("bad_response", "the response has no Location header; check the proxy")
    }

    /** The server keeps what arrived of a failed request, so each retry asks where to continue. */
    private suspend fun store(id: String, start: Long, chunk: ByteArray) {
        var stored = 0
        var failures = 0
        while (stored < chunk.size) {
            try {
                if (failures > 0) {
                    val found = storedOf(tus("HEAD", "/$id", null), start, stored..chunk.size)
                    if (found == chunk.size) return
                    if (found > stored) failures = 0
                    // The node is reachable, but nothing of the request has reached it.
                    if (found == stored && failures > 1) requestBytes = maxOf(requestBytes / 2, REQUEST_BYTES_MIN)
                    stored = found
                }
                val body = chunk.toRequestBody(CHUNK_TYPE, stored, minOf(chunk.size - stored, requestBytes))
                stored = storedOf(tus("PATCH", "/$id", body, "Upload-Offset" to "${start + stored}"), start, stored + 1..chunk.size)
                failures = 0
            } catch (error: HubbubException) {
                if (!error.temporary || failures == RETRIES_MAX) throw error
                delay(requestDelay(failures++, error))
            }
        }
    }

    /** Returns how many bytes after [start] the server has. */
    private fun storedOf(reply: HttpReply, start: Long, expected: IntRange): Int {
        val stored = reply.headers["Upload-Offset"]?.toLongOrNull()?.minus(start)
        return stored?.takeIf { it in expected }?.toInt() ?: throw badResponse()
    }

    private suspend fun tus(method: String, path: String, body: RequestBody?, vararg headers: Pair<String, String>): HttpReply =
        rest.send(method, "/v1/uploads$path", body, headers = mapOf("Tus-Resumable" to "1.0.0", *headers), timeoutMs = CHUNK_TIMEOUT_MS)
}

@Serializable
private class FileInfo(val attachment: FileField)
