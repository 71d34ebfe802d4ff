// Signing out with a token provider.

package hubbub

import kotlinx.coroutines.test.runTest
import kotlin.test.Test
import kotlin.test.assertEquals
import kotlin.test.assertFailsWith
import kotlin.test.assertIs

internal class SignOutTest : ClientFixture() {
    private val device = "01920000-0000-7000-8000-00000000000d"
    private val logouts get() = server.requests.filter { it.url.pathSegments.last() == "logout" }

    @Test
    fun `an expired token is replaced, for the same device`() = runTest {
        val client = connected(Credentials.Token(device) { "jwt" })
        server.responses += problem(401, "token_expired")
        client.signOut()
        assertEquals(listOf("Bearer access 1", "Bearer access 3"), logouts.map { it.header("Authorization") })
        assertEquals(listOf(device, device), server.calls.mapNotNull { it.second.text("device") })
        assertFailsWith<IllegalArgumentException> { Credentials.Token("phone") { "jwt" } }
    }

    @Test
    fun `a client that never connected gets a token`() = runTest {
        client(Credentials.Token { "jwt" }).signOut()
        assertEquals(listOf("exchange", "logout"), server.calls.map { it.first })
    }

    @Test
    fun `a failure is thrown, and the next attempt goes to another node without a new token`() = runTest {
        val client = connected(Credentials.Token(device) { "jwt" })
        server.responses += listOf(problem(503, "unavailable"), problem(401, "login_revoked"))
        assertEquals("unavailable", errorOf { client.signOut() }.await())
        client.signOut()
        assertEquals(listOf("exchange", "logout", "logout"), server.calls.map { it.first })
        assertEquals(2, logouts.map { it.url.host }.toSet().size)
    }

    @Test
    fun `without a device, a failure of the server or the provider is thrown too`() = runTest {
        var token: String? = "jwt"
        val client = connected(Credentials.Token { checkNotNull(token) })
        token = null
        server.responses += listOf(problem(503, "unavailable"), problem(401, "token_expired"))
        assertEquals("unavailable", errorOf { client.signOut() }.await())
        assertEquals("callback_failed", errorOf { client.signOut() }.await())
        assertEquals(2, logouts.size)
        assertIs<ConnectionState.Closed>(client.state.value)
    }

    @Test
    fun `another user is not signed out`() = runTest {
        val (own, other) = listOf(ME, "another").map { 200 to """{"access":"a","user":"$it","expires_in_s":600}""" }
        server.responses += listOf(own, problem(401, "token_expired"), other)
        val client = connected(Credentials.Token(device) { "jwt" })
        assertEquals("user_changed", errorOf { client.signOut() }.await())
        assertEquals(1, logouts.size)
    }
}
