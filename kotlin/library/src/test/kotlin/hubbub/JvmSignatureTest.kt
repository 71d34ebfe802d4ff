// Java has no default arguments, so its callers need overloads.

package hubbub

import kotlin.test.Test
import kotlin.test.assertContains

internal class JvmSignatureTest {
    private fun signatures(type: Class<*>): List<String> = (type.methods.toList() + type.constructors.toList()).map { member ->
        "${member.name}(${member.parameterTypes.joinToString { it.simpleName }})"
    }

    @Test
    fun `Java callers can omit optional parameters`() {
        val send = "String, String, Long, Long, JsonObject, Continuation"
        val file = "String, String, long, String"
        val message = "String, long, long, long, String, String, Long, Long, JsonObject, List, boolean"
        val types = listOf(HubbubClient::class, Attachment::class, Message::class, Credentials.Token::class)
        val offered = types.flatMap { signatures(it.java) }
        assertContains(offered, "hubbub.Message($message)")
        assertContains(offered, "send($send)")
        assertContains(offered, "send\$default(HubbubClient, $send, int, Object)")
        assertContains(offered, "hubbub.Attachment($file)")
        assertContains(offered, "hubbub.Credentials\$Token(Function1)")
    }
}
