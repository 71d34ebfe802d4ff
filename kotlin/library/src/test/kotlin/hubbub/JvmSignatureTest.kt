// Java callers and compiled programs need the released JVM signatures, which a new optional parameter would replace.

package hubbub

import kotlin.test.Test
import kotlin.test.assertContains
import kotlin.test.assertEquals

internal class JvmSignatureTest {
    private fun signatures(type: Class<*>): List<String> = (type.methods.toList() + type.constructors.toList()).map { member ->
        "${member.name}(${member.parameterTypes.joinToString { it.simpleName }})"
    }

    @Test
    fun `extended declarations keep their released signatures`() {
        val send = "String, String, Long, Long, JsonObject, Continuation"
        val file = "String, String, long, String"
        val message = "String, long, long, long, String, String, Long, Long, JsonObject, List, boolean"
        val types = listOf(HubbubClient::class, Attachment::class, Message::class, Credentials.Token::class)
        val offered = types.flatMap { signatures(it.java) }
        assertContains(offered, "hubbub.Message($message)")
        assertContains(offered, "hubbub.Message($message, int, DefaultConstructorMarker)")
        assertContains(offered, "copy\$default(Message, $message, int, Object)")
        assertContains(offered, "send($send)")
        assertContains(offered, "send\$default(HubbubClient, $send, int, Object)")
        assertContains(offered, "hubbub.Attachment($file)")
        assertContains(offered, "copy($file)")
        assertContains(offered, "copy\$default(Attachment, $file, int, Object)")
        assertContains(offered, "hubbub.Credentials\$Token(Function1)")
    }

    @Test
    fun `the released copy keeps the newer properties`() {
        val video = Attachment("id", "old", 1, "video/mp4", 2, 3, 4, "png")
        assertEquals(Attachment("id", "new", 1, "video/mp4", 2, 3, 4, "png"), video.copy(name = "new"))
        val message = Message("room", 1, 1, 2, "user", "old", imported = true, silent = true)
        assertEquals(Message("room", 1, 1, 2, "user", "new", imported = true, silent = true), message.copy(text = "new"))
    }
}
