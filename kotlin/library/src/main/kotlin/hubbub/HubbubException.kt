// The client's one exception type.

package hubbub

/**
 * A failed request or connection.
 *
 * @param detail What was wrong.
 * @param cause The underlying failure.
 * @property code The server's error code, or one of the client's: `offline`, `timeout`, `bad_response`, `callback_failed`,
 *   `user_changed`, `protocol_error` and `closed`.
 * @property temporary Whether the same operation can succeed later. The client retries such failures itself.
 * @property retryAfterMs The delay that the server asked for, in milliseconds.
 * @property reason Tells apart errors that share a code, such as `banned`, `timed_out`, `slow_mode` or `over_budget`.
 */
public class HubbubException(
    public val code: String,
    detail: String,
    public val temporary: Boolean = false,
    public val retryAfterMs: Long? = null,
    cause: Throwable? = null,
    public val reason: String? = null,
) : Exception("$code: $detail", cause)

internal fun userChanged(): HubbubException = HubbubException("user_changed", "the token is another user's; create a new client")

internal fun offline(detail: String, retryAfterMs: Long? = null, cause: Throwable? = null): HubbubException =
    HubbubException("offline", detail, true, retryAfterMs, cause)

/** Has no cause, because a parser's message quotes its input, which can hold tokens and message text. */
internal fun badResponse(): HubbubException = HubbubException("bad_response", "the server's response is not readable", true)

internal val HubbubException.isRefusedToken: Boolean get() = code == "token_expired" || code == "unauthenticated"
