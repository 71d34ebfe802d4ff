"""When a resume token is renewed and used."""

import json
import unittest

from hubbub.models import Json
from hubbub.realtime import RealtimeError
from hubbub.realtime.resume_token import ResumeTokens


def renewed(token: str) -> Json:
    return {"data": json.dumps({"token": token, "expires_in_s": 540})}


class ResumeTokensTest(unittest.TestCase):
    def setUp(self) -> None:
        self.tokens = ResumeTokens()
        self.tokens.issued("access", 600)

    def attempts(self, reply: Json | RealtimeError, seconds: int) -> list[tuple[int, str]]:
        attempts = []
        for now in range(seconds):
            if token := self.tokens.due(now):
                attempts.append((now, token.value))
                self.tokens.answered(token, reply)
        return attempts

    def test_the_later_token_is_renewed_shortly_before_it_expires(self) -> None:
        self.assertEqual(self.attempts(renewed("resume"), 1000), [(481, "access"), (902, "resume")])
        self.assertEqual([self.tokens.for_hello(now) for now in (1436, 1437)], ["resume", None])

    def test_a_temporary_error_is_retried_until_the_token_expires(self) -> None:
        attempts = self.attempts(RealtimeError("", "busy", temporary=True), 1000)
        self.assertEqual([now for now, _ in attempts], [481, 511, 541, 571])

    def test_a_refusal_or_an_unreadable_response_ends_the_chain(self) -> None:
        for reply in (RealtimeError("", "forbidden"), {"data": "[]"}):
            self.setUp()
            self.assertEqual((self.attempts(reply, 1000), self.tokens.for_hello(590)), ([(481, "access")], None))

    def test_a_response_for_a_replaced_access_token_is_ignored(self) -> None:
        token = self.tokens.due(500)
        assert token
        self.tokens.issued("another", 1100)
        self.tokens.answered(token, renewed("resume"))
        self.assertIsNone(self.tokens.for_hello(501))
