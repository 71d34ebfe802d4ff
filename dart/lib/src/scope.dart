// Waits and retries that end with their client or socket, so that no timer keeps a program alive.

import 'dart:async';
import 'dart:math';

import 'exception.dart';

/// The time allowed for a token provider or an ordinary HTTP request.
const callTimeout = Duration(seconds: 10);

final _random = Random();

Duration longer(Duration a, Duration b) => a > b ? a : b;

/// Doubles [firstMs] for each of the earlier [failures], up to [maxMs], with jitter.
Duration backoff(int failures, {int firstMs = 200, int maxMs = 10000}) =>
    Duration(milliseconds: min(firstMs << min(failures, 16), maxMs)) * (0.5 + _random.nextDouble());

final class Scope {
  final _waits = <Completer<Object?>>{};
  HubbubException? _reason;

  bool get hasEnded => _reason != null;

  /// Fails every current and later wait with the first [reason].
  void end(HubbubException reason) {
    _reason ??= reason;
    for (final wait in _waits) {
      if (!wait.isCompleted) wait.completeError(reason);
    }
  }

  void check() {
    if (_reason case final reason?) throw reason;
  }

  Future<T> wait<T>(Future<T> future, [Duration? timeout]) async {
    future.ignore();
    check();
    final interrupt = Completer<T>();
    _waits.add(interrupt);
    try {
      final first = Future.any([future, interrupt.future]);
      return await (timeout == null ? first : first.timeout(timeout, onTimeout: () => throw timedOut));
    } finally {
      _waits.remove(interrupt);
    }
  }

  /// Completing [wake] ends the sleep early.
  Future<void> sleep(Duration duration, [Completer<void>? wake]) async {
    final done = Completer<void>();
    final timer = Timer(duration, done.complete);
    await wait(Future.any([done.future, ?wake?.future])).whenComplete(timer.cancel);
    check();
  }

  /// Repeats an idempotent operation after each temporary error, at most [limit] times.
  Future<T> retry<T>(Future<T> Function() attempt, {int? limit, void Function(HubbubException)? onRetry}) async {
    for (var failures = 0; ; failures++) {
      check();
      try {
        return await attempt();
      } on HubbubException catch (error) {
        if (!error.temporary || failures == limit || hasEnded) rethrow;
        onRetry?.call(error);
        await sleep(longer(backoff(failures), error.retryAfter));
      }
    }
  }
}

/// Leaves [task] to run until it fails, usually because its scope has ended. A programming error still surfaces.
void background(Future<void> task) => unawaited(task.then<void>((_) {}).onError<HubbubException>((_, _) {}));
