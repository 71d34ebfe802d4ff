// Gets and refreshes access tokens over REST.

package hubbub

import kotlinx.coroutines.NonCancellable
import kotlinx.coroutines.sync.Mutex
import kotlinx.coroutines.sync.withLock
import kotlinx.coroutines.withContext
import kotlinx.serialization.json.JsonObject
import kotlinx.serialization.json.jsonObject
import kotlinx.serialization.json.jsonPrimitive
import kotlinx.serialization.json.long
import okhttp3.HttpUrl
import okhttp3.OkHttpClient
import okhttp3.Request
import okio.ByteString.Companion.decodeBase64
import java.util.UUID

/** A busy server queues password checks, and an early retry would only lengthen that queue. */
internal const val LOGIN_TIMEOUT_MS = 60_000L
private const val EXPIRY_MARGIN_MS = 30_000L
private const val RESPONSE_BYTES_MAX = 65_536L

/** Above an inbox page of 200 rooms with the largest messages. */
private const val PAGE_BYTES_MAX = 32L shl 20

/** Holds the client's tokens. One refresh runs at a time, because a refresh token works once. */
internal class Authenticator(private val credentials: Credentials, private val http: OkHttpClient, private val timing: Timing) {
    private val store = (credentials as? Credentials.Password)?.store ?: (credentials as? Credentials.Stored)?.store
    private var refresh: String? = null
    private var access: String? = null
    private var expiresAt = 0L
    private var user: String? = null
    private val renewal = Mutex()
    private var wasJwtRefused = false

    /** Why the server refused the refresh token. Every later caller gets it too, so that none signs in again with the password. */
    private var ended: HubbubException? = null

    var device: String = (credentials as? Credentials.Token)?.device ?: UUID.randomUUID().toString()
        private set

    val resume = ResumeTokens(timing.now)

    val hasProvider: Boolean get() = credentials is Credentials.Token

    private val needsRenewal: Boolean get() = access == null || timing.now() >= expiresAt

    /** Returns the token for `hello` if that saves a refresh. */
    fun resumeToken(): String? = if (needsRenewal && ended == null) resume.forHello() else null

    /** Returns null for an anonymous client. */
    suspend fun accessToken(base: HttpUrl): String? {
        if (credentials is Credentials.Anonymous) return null
        return renewal.withLock {
            if (needsRenewal) {
                val tokens = if (credentials is Credentials.Token) fetch(base, credentials) else renew(base)
                if (user != null && user != tokens.user) throw userChanged()
                user = tokens.user
                access = tokens.access
                expiresAt = timing.now() + tokens.expiresInS * 1000 - EXPIRY_MARGIN_MS
                resume.issued(tokens.access, expiresAt + EXPIRY_MARGIN_MS)
            }
            access
        }
    }

    /** Makes one REST request as the user. A refused access token is a temporary error, and is replaced for the next attempt. */
    suspend fun send(base: HttpUrl, request: Request.Builder, timeoutMs: Long): HttpReply {
        request.header("Authorization", "Bearer ${accessToken(base)}")
        try {
            return http.send(request.build(), timeoutMs, PAGE_BYTES_MAX)
        } catch (error: HubbubException) {
            if (!error.isRefusedToken) throw error
            invalidate()
            throw HubbubException("token_expired", "the server refused the access token", true, cause = error)
        }
    }

    /** Discards an access token that the server refused. */
    fun invalidate() {
        access = null
    }

    /** Discards a login that the server has ended. A failing store is ignored, because the token in it is void. */
    suspend fun forget() {
        refresh = null
        try {
            save(null)
        } catch (_: HubbubException) {
            return
        }
    }

    suspend fun signOut(base: HttpUrl) {
        if (credentials is Credentials.Token) return signOutByAccessToken(base)
        val token = refresh ?: load()?.refreshToken ?: return
        try {
            post(base, "logout", fields("refresh" to token))
        } catch (error: HubbubException) {
            if (error.temporary) throw error
        }
        forget()
    }

    /** Tries the last token first, because the application may no longer issue one. */
    private suspend fun signOutByAccessToken(base: HttpUrl) {
        val held = access
        try {
            post(base, "logout", fields(), bearer = held ?: accessToken(base))
        } catch (error: HubbubException) {
            if (error.code == "login_revoked") return
            if (!error.isRefusedToken || held == null) throw error
            invalidate()
            signOutByAccessToken(base)
        }
    }

    private suspend fun renew(base: HttpUrl): Tokens {
        ended?.let { throw it }
        if (refresh == null) {
            val saved = load()
            device = saved?.device ?: device
            if (credentials is Credentials.Stored) refresh = saved?.refreshToken
        }
        // An interrupted refresh would lose the only valid refresh token.
        if (refresh != null) return withContext(NonCancellable) { keep(rotate(base)) }
        if (credentials !is Credentials.Password) throw HubbubException("unauthenticated", "no login is stored; sign in with a password")
        val body = fields("name" to credentials.name, "password" to credentials.password, "code" to credentials.code, "device" to device)
        return keep(post(base, "login", body, LOGIN_TIMEOUT_MS).decode())
    }

    private suspend fun keep(tokens: Tokens): Tokens {
        val token = tokens.refresh ?: throw badResponse()
        refresh = token
        save(SavedLogin(device, token))
        return tokens
    }

    private suspend fun rotate(base: HttpUrl): Tokens {
        try {
            return post(base, "refresh", fields("refresh" to refresh, "device" to device)).decode()
        } catch (error: HubbubException) {
            if (!error.temporary) {
                ended = error
                forget()
            }
            throw error
        }
    }

    private suspend fun fetch(base: HttpUrl, source: Credentials.Token): Tokens {
        val token = timing.callback("the token provider", source.provider).trim()
        try {
            val tokens = readAccessToken(token) ?: post(base, "exchange", fields("token" to token, "device" to device)).decode<Tokens>()
            wasJwtRefused = false
            return tokens
        } catch (error: HubbubException) {
            if (error.temporary || error.code == "forbidden" || error.code == "login_revoked") throw error
            // One JWT may have just expired, and other text is usually an error page of the application's backend.
            val isJwt = token.count { it == '.' } == 2
            if (isJwt && wasJwtRefused) throw error
            if (isJwt) wasJwtRefused = true
            throw HubbubException("callback_failed", "the token provider returned a token that the server refused", true, cause = error)
        }
    }

    private suspend fun load(): SavedLogin? = store?.let { timing.callback("loading the login") { it.load() } }

    private suspend fun save(login: SavedLogin?) {
        if (store != null) timing.callback("saving the login") { store.save(login) }
    }

    private suspend fun post(
        base: HttpUrl,
        route: String,
        body: JsonObject,
        timeoutMs: Long = CALL_TIMEOUT_MS,
        bearer: String? = null,
    ): HttpReply {
        val request = Request.Builder()
            .url(base.newBuilder().addPathSegments("v1/auth/$route").build())
            .header("Hubbub-Client", "native")
            .post(body.toBody())
        if (bearer != null) request.header("Authorization", "Bearer $bearer")
        return http.send(request.build(), timeoutMs, RESPONSE_BYTES_MAX)
    }
}

/** Recognises an access token that Hubbub issued, without verifying it. Returns null for any other text. */
private fun readAccessToken(token: String): Tokens? = runCatching {
    val (header, claims) = token.split('.').take(2).map { json.parseToJsonElement(checkNotNull(it.decodeBase64()).utf8()).jsonObject }
    check(header.getValue("typ").jsonPrimitive.content == "at+jwt" && claims.getValue("aud").jsonPrimitive.content == "hubbub")
    check("login" in claims && "device" in claims)
    val lifetimeS = claims.getValue("exp").jsonPrimitive.long - claims.getValue("iat").jsonPrimitive.long
    Tokens(token, lifetimeS, user = claims["sub"]?.jsonPrimitive?.content)
}.getOrNull()
