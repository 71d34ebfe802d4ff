// Keeps a resume token, with which a connection that has outlived its access token reconnects without a refresh. Performs no I/O.

package hubbub

import kotlinx.serialization.SerialName
import kotlinx.serialization.Serializable
import kotlinx.serialization.json.JsonElement
import kotlinx.serialization.json.JsonObject
import java.util.UUID

private const val RENEW_BEFORE_MS = 120_000L
private const val RENEW_PAUSE_MS = 30_000L
private const val HELLO_MARGIN_MS = 5_000L

internal class HeldToken(val value: String, val expiresAt: Long) {
    var isRenewable = true

    /** The body of the `rpc` that exchanges this token for a resume token. */
    fun toRenewal(): JsonObject =
        fields("room" to UUID(0, 0).toString(), "service" to "resume", "data" to fields("token" to value).toString())
}

/** Renews whichever of the access token and the resume token expires later. */
internal class ResumeTokens(private val now: () -> Long) {
    private var access: HeldToken? = null
    private var resume: HeldToken? = null
    private var attemptedAt = now() - RENEW_PAUSE_MS

    /** A new access token may belong to another login, so it starts a new chain. */
    fun issued(token: String, expiresAt: Long) {
        access = HeldToken(token, expiresAt)
        resume = null
    }

    fun forHello(): String? = resume?.takeIf { it.expiresAt - now() > HELLO_MARGIN_MS }?.value

    fun refused() {
        resume = null
    }

    /** Returns the token to renew. The caller must pass the outcome to [answered]. */
    fun due(): HeldToken? {
        val token = resume ?: access ?: return null
        val leftMs = token.expiresAt - now()
        if (!token.isRenewable || leftMs <= 0 || leftMs >= RENEW_BEFORE_MS || now() - attemptedAt < RENEW_PAUSE_MS) return null
        attemptedAt = now()
        return token
    }

    fun answered(token: HeldToken, response: Result<JsonElement>) {
        token.isRenewable = (response.exceptionOrNull() as? HubbubException)?.temporary == true
        val renewed = response.mapCatching { json.decodeFromString<Renewed>(it.decode<RpcResponse>().data) }.getOrNull() ?: return
        val expiresAt = attemptedAt + renewed.expiresInS * 1000
        if (token === (resume ?: access) && expiresAt > token.expiresAt) resume = HeldToken(renewed.token, expiresAt)
    }
}

@Serializable
private class RpcResponse(val data: String)

@Serializable
private class Renewed(val token: String, @SerialName("expires_in_s") val expiresInS: Long)
