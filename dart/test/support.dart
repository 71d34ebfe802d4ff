// Assertions and stores for the tests, on any platform.

import 'dart:async';
import 'dart:convert';

import 'package:hubbub/hubbub.dart';

/// Compares the JSON forms.
void expect(Object? actual, Object? expected) {
  if (jsonEncode(actual) != jsonEncode(expected)) throw StateError('expected $expected, but got $actual');
}

/// The code of the [HubbubException] that [call] fails with, or the type of another error.
Future<String> failureOf(Future<void> call) =>
    call.then((_) => 'none', onError: (Object error) => error is HubbubException ? error.code : '${error.runtimeType}');

Future<void> until(FutureOr<bool> Function() condition) async {
  final clock = Stopwatch()..start();
  while (!await condition()) {
    if (clock.elapsed.inMinutes >= 1) throw TimeoutException('the condition never held');
    await Future<void>.delayed(const Duration(milliseconds: 20));
  }
}

/// Waits until the JSON forms are equal. An [actual] that finds no value yet counts as different.
Future<void> eventually(Object? Function() actual, Object? expected) async {
  bool isEqual() {
    try {
      return jsonEncode(actual()) == jsonEncode(expected);
    } on StateError {
      return false;
    }
  }

  await until(isEqual).onError<TimeoutException>((_, _) => expect(actual(), expected));
}

extension Recording<T> on Stream<T> {
  /// A list that grows with the stream.
  List<T> record() {
    final items = <T>[];
    listen(items.add);
    return items;
  }
}

extension Texts on Iterable<RoomEvent> {
  List<String> get texts => [for (final message in whereType<Message>()) message.text];
}

final class MemoryStore implements ValueStore {
  MemoryStore([this.value]);

  String? value;
  bool isFull = false;

  @override
  Future<String?> read() async => value;

  @override
  Future<void> write(String? next) async => value = isFull ? throw StateError('the disk is full') : next;
}

final class MemoryCache implements CacheStore {
  final values = <String, String>{};
  bool isFull = false;

  bool holds(String text) => values.entries.any((entry) => '${entry.key}${entry.value}'.contains(text));

  @override
  Future<String?> read(String key) async => values[key];

  @override
  Future<void> write(String key, String? value) async {
    if (isFull) throw StateError('the disk is full');
    value == null ? values.remove(key) : values[key] = value;
  }

  @override
  Future<void> clear() async => values.clear();
}
