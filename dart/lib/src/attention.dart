// Reports whether the user is looking at the chat, which holds back their pushes.

import 'dart:async';

import 'activity.dart';
import 'authenticator.dart';
import 'exception.dart';
import 'http.dart';
import 'scope.dart';

final class Attention {
  Attention(this._authenticator, this._activity, this._scope, this._onRetry);

  final Authenticator _authenticator;
  final Activity _activity;
  final Scope _scope;
  final void Function(HubbubException) _onRetry;
  Completer<void> _changed = Completer();
  bool? _isActive;

  void report({required bool active}) {
    final previous = _isActive;
    _isActive = active;
    if (previous == null) return background(_run());
    if (previous != active && !_changed.isCompleted) _changed.complete();
  }

  /// Sends one report at a time, so that an older one does not overtake a newer one.
  Future<void> _run() async {
    var failures = 0;
    while (true) {
      _changed = Completer();
      final isActive = _isActive == true;
      // The server counts a report of activity for 90 s, and one of absence for a day.
      var delay = isActive ? const Duration(minutes: 1) : const Duration(hours: 6);
      try {
        // The socket may be about to close when the user leaves.
        final isReported = isActive && await _activity.reportActive();
        if (!isReported) await _authenticator.send(Request('PUT', '/v1/push/attention', json: {'active': isActive}));
        failures = 0;
      } on HubbubException catch (error) {
        _scope.check();
        _onRetry(error);
        if (error.temporary) delay = longer(backoff(failures++, maxMs: 60000), error.retryAfter);
      }
      await _scope.sleep(delay, _changed);
    }
  }
}
