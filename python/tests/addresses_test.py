"""The choice of the next address and of the delay before it."""

import unittest
from itertools import permutations

from hubbub.realtime import RealtimeError
from hubbub.realtime.addresses import QUICK_RETRY_INTERVAL_S, QUICK_RETRY_S, RETRY_AFTER_MAX_S, Addresses

URLS = ["a", "b", "c", "d"]
DOWN = RealtimeError("down")


class AddressesTest(unittest.TestCase):
    def test_clients_start_anywhere_and_move_from_any_address_to_any_other(self) -> None:
        moves = set()
        for _ in range(1000):
            addresses = Addresses(URLS)
            origin = addresses.current
            self.assertEqual(addresses.moved(0), 0)
            moves.add((origin, addresses.current))
        self.assertEqual(moves, set(permutations(URLS, 2)))

    def test_a_move_goes_to_the_named_address_only_if_it_is_another_configured_one(self) -> None:
        addresses = Addresses(URLS)
        for named in [*URLS, *reversed(URLS), "elsewhere"] * 5:
            others = [url for url in URLS if url != addresses.current]
            self.assertEqual(addresses.moved(0, named), 0)
            self.assertIn(addresses.current, [named] if named in others else others)

    def test_every_failure_doubles_the_delay_and_every_address_gets_its_turn(self) -> None:
        addresses, tried = Addresses(URLS), []
        for base in (0.5, 1, 2, 4, 8, 16, 30, 30):
            self.assertAlmostEqual(addresses.failed(DOWN, 0), base, delta=base / 2)
            tried.append(addresses.current)
        self.assertEqual((sorted(tried[:4]), sorted(tried[4:])), (URLS, URLS))

    def test_the_first_retry_after_a_lost_connection_is_quick_unless_the_last_loss_was_recent(self) -> None:
        addresses = Addresses(URLS)
        for _ in range(5):
            addresses.failed(DOWN, 0)
        self.assertLessEqual(addresses.lost(DOWN, 0), QUICK_RETRY_S)
        self.assertAlmostEqual(addresses.lost(DOWN, 0), 0.5, delta=0.25)
        self.assertLessEqual(addresses.lost(DOWN, QUICK_RETRY_INTERVAL_S), QUICK_RETRY_S)

    def test_only_a_useful_connection_resets_the_back_off(self) -> None:
        addresses = Addresses(URLS)
        self.assertLessEqual(addresses.lost(DOWN, 0, was_useful=False), QUICK_RETRY_S)
        for turn, base in enumerate((0.5, 1, 2, 4, 8, 16, 30), 1):
            self.assertAlmostEqual(addresses.lost(DOWN, 60 * turn, was_useful=False), base, delta=base / 2)
        self.assertLessEqual(addresses.lost(DOWN, 600), QUICK_RETRY_S)

    def test_a_refusal_holds_its_address_and_a_rate_limit_holds_all(self) -> None:
        addresses = Addresses(URLS)
        full = addresses.current
        self.assertLessEqual(addresses.failed(RealtimeError("full", retry_after=60), 0), 0.75)
        for _ in range(20):
            addresses.moved(0)
            self.assertNotEqual(addresses.current, full)
        self.assertAlmostEqual(addresses.failed(RealtimeError("", "rate_limited", retry_after=20), 0), 22.5, delta=2.5)

    def test_a_single_address_waits_for_its_retry_after_up_to_a_day(self) -> None:
        self.assertAlmostEqual(Addresses(["a"]).lost(RealtimeError("full", retry_after=20), 0), 22.5, delta=2.5)
        self.assertLessEqual(Addresses(["a"]).failed(RealtimeError("full", retry_after=10**400), 0), RETRY_AFTER_MAX_S * 1.25)
