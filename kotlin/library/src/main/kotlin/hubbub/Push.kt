// Push subscriptions, and the attention reports that hold pushes back.

package hubbub

import kotlinx.coroutines.flow.MutableStateFlow
import kotlinx.coroutines.flow.filterNotNull
import kotlinx.coroutines.flow.first
import kotlinx.coroutines.withTimeoutOrNull
import kotlinx.serialization.Serializable

/** The server counts a report of activity for 90 s. */
private const val REPEAT_ACTIVE_MS = 60_000L

/** The server falls back to presence after a day without a report. */
private const val REPEAT_INACTIVE_MS = 6 * 3_600_000L

internal class Push(private val rest: Rest, private val session: Session) {
    /** Null until the application first reports. */
    val attention = MutableStateFlow<Boolean?>(null)

    suspend fun register(provider: String, token: String, dataOnly: Boolean): String {
        val body = fields("provider" to provider, "token" to token, "data_only" to dataOnly).toBody()
        return retrying { rest.send("POST", "/v1/push/subscriptions", body).decode<PushSubscription>() }.id
    }

    suspend fun unregister(id: String) {
        try {
            retrying { rest.send("DELETE", "/v1/push/subscriptions/$id") }
        } catch (error: HubbubException) {
            // An attempt whose response was lost may have removed it.
            if (error.code != "not_found") throw error
        }
    }

    /** Sends one report at a time, so that an older one does not overtake a newer one. */
    suspend fun reportAttention(): Nothing {
        attention.filterNotNull().first()
        var failures = 0
        while (true) {
            session.state.first { it is ConnectionState.Connected }
            val active = attention.value == true
            val waitMs = try {
                // The socket may be about to close when the user leaves.
                val isReported = active && session.reportActivity()
                if (!isReported) rest.send("PUT", "/v1/push/attention", fields("active" to active).toBody())
                failures = 0
                if (active) REPEAT_ACTIVE_MS else REPEAT_INACTIVE_MS
            } catch (error: HubbubException) {
                session.report(Notice.Retrying(error))
                if (error.temporary) requestDelay(failures++, error) else REPEAT_ACTIVE_MS
            }
            withTimeoutOrNull(waitMs) { attention.first { it != active } }
        }
    }
}

@Serializable
private class PushSubscription(val id: String)
