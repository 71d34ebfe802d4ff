// Counts the reactions to one message from the server's totals and the later events. Performs no I/O.

import 'dart:math';

import 'events.dart';
import 'wire.dart';

/// The events of one message that are kept singly.
const reactionEventsMax = 200;
const _usersMax = 20;
const _emojiMax = 100;

final _selectors = RegExp('[\uFE0E\uFE0F]');

/// The selectors that a symbol does not need in order to display as an emoji.
final _needlessSelectors = RegExp(r'(?<=.)\uFE0E|(?<=\p{Emoji_Presentation})\uFE0F', unicode: true);

/// Spellings of an emoji that differ only in variation selectors are one reaction.
String _keyOf(String emoji) => emoji.replaceAll(_selectors, '');

/// A user's latest event for one spelling. `was` is the state that their first event after the totals implies.
typedef _Change = ({int seq, String user, String emoji, String key, bool on, bool was});

/// Events and totals can be added in any order, and more than once.
final class Reactions {
  /// The totals list [me] wherever they have reacted.
  Reactions(this.me);

  final String? me;
  final _changes = <(String, String), _Change>{};

  /// By the emoji's key. The map is replaced, never changed.
  Map<String, Reaction> _totals = const {};

  /// The last `seq` that [_totals] covers.
  int _asOf = 0;

  /// The `seq` of the server's totals that [_totals] began with.
  int _version = 0;

  /// Whether [_totals] leaves out rarely used emoji.
  bool _omits = false;

  /// Whether the counts may be wrong, because the server also stores a repeated reaction, and the totals do not list
  /// every user.
  bool isEstimate = false;

  Reactions copy() => Reactions(me)
    .._changes.addAll(_changes)
    .._totals = _totals
    .._asOf = _asOf
    .._version = _version
    .._omits = _omits
    ..isEstimate = isEstimate;

  /// Adds a `react` event. An event that is still missing below those that were added up is ignored.
  void add(Json event) {
    _record(event);
    if (_changes.length <= reactionEventsMax) return;
    _addUp(_ordered..length -= reactionEventsMax ~/ 2);
    isEstimate = true;
  }

  /// Takes an entry of a page's `reactions`.
  void setTotals(Json entry) {
    final asOf = entry.get<int>('as_of');
    if (asOf <= _version) return;
    // Events that were added up beyond `asOf` are lost until the next totals.
    isEstimate = asOf < _asOf || entry['estimate'] == true;
    _asOf = _version = asOf;
    _omits = (entry.get<int?>('omitted') ?? 0) > 0;
    _totals = {
      for (final total in entry.list<Json>('totals'))
        _keyOf(total.get('emoji')): (
          emoji: total.get<String>('emoji').replaceAll(_needlessSelectors, ''),
          count: total.get('count'),
          users: {...total.list<String>('users'), if (total['own'] == true) ?me}.toList(),
        ),
    };
    _changes
      ..removeWhere((_, change) => change.seq <= asOf)
      ..updateAll((_, change) => _change(change.seq, change.user, change.emoji, on: change.on));
    isEstimate |= _changes.values.any((change) => _includes(change) == null);
  }

  /// The entry of `reactions` for all `react` [events] up to [asOf]. A 0.6.0 node sends those instead of totals.
  static Json entryOf(Iterable<Json> events, int asOf, String? me) {
    final reactions = Reactions(me);
    events.forEach(reactions._record);
    reactions._addUp(reactions._ordered);
    return {...?reactions.totalsToJson(), 'as_of': asOf};
  }

  /// What [setTotals] restores, or null without totals.
  Json? totalsToJson() => _asOf == 0
      ? null
      : {
          'as_of': _asOf,
          'totals': [
            for (final (:emoji, :count, :users) in _totals.values) {'emoji': emoji, 'count': count, 'users': users},
          ],
          if (_omits) 'omitted': 1,
          if (isEstimate) 'estimate': true,
        };

  /// The events after the totals, for the message at [target].
  Iterable<Json> eventsToJson(int target) => _changes.values.map(
    (change) => {
      'seq': change.seq,
      'user': change.user,
      'body': {
        'react': {'target': target, 'emoji': change.emoji, 'on': change.on},
      },
    },
  );

  /// The oldest first. Each user counts once for an emoji.
  List<Reaction> get standing => _standingAfter(_ordered);

  List<_Change> get _ordered => _changes.values.toList()..sort((a, b) => a.seq.compareTo(b.seq));

  static _Change _change(int seq, String user, String emoji, {required bool on, bool? was}) =>
      (seq: seq, user: user, emoji: emoji, key: _keyOf(emoji), on: on, was: was ?? !on);

  void _record(Json event) {
    final body = event.get<Json>('body').get<Json>('react');
    final id = (event.get<String>('user'), body.get<String>('emoji'));
    final known = _changes[id];
    if (event.seq <= (known?.seq ?? _asOf)) return;
    final change = _changes[id] = _change(event.seq, id.$1, id.$2, on: body.get('on'), was: known?.was);
    isEstimate |= _includes(change) == null;
  }

  /// Whether the totals include the user's reaction. Null if they do not say.
  bool? _includes(_Change change) => switch (_totals[change.key]) {
    null => _omits ? null : false,
    final total when total.users.contains(change.user) => true,
    final total => change.user == me || total.users.length >= total.count ? false : null,
  };

  /// Moves the oldest [changes] into the totals.
  void _addUp(List<_Change> changes) {
    final all = _standingAfter(changes);
    _totals = {
      for (final (index, (:emoji, :count, :users)) in all.indexed)
        if (index < _emojiMax || users.contains(me))
          _keyOf(emoji): (
            emoji: emoji,
            count: count,
            users: {...users.take(_usersMax), if (users.contains(me)) ?me}.toList(),
          ),
    };
    _omits |= _totals.length < all.length;
    _asOf = changes.lastOrNull?.seq ?? _asOf;
    _changes.removeWhere((_, change) => change.seq <= _asOf);
  }

  List<Reaction> _standingAfter(List<_Change> changes) {
    final merged = _totals.map(
      (key, total) => MapEntry(key, (emoji: total.emoji, count: total.count, users: {...total.users})),
    );
    final states = <(String, String), bool>{};
    // Removals come first, so that a user counts as long as one of their spellings stands.
    for (final change in [...changes.where((each) => !each.on), ...changes.where((each) => each.on)]) {
      final (:user, :key, :on, :was, emoji: stored, seq: _) = change;
      final (:emoji, :count, :users) = merged[key] ?? (emoji: '', count: 0, users: <String>{});
      final had = states[(user, key)] ?? _includes(change) ?? was;
      states[(user, key)] = on;
      on ? users.add(user) : users.remove(user);
      final spelling = on ? stored.replaceAll(_needlessSelectors, '') : '';
      final total = max(count + (on ? 1 : 0) - (had ? 1 : 0), users.length);
      merged[key] = (emoji: spelling.length > emoji.length ? spelling : emoji, count: total, users: users);
      if (total == 0) merged.remove(key);
    }
    return List.unmodifiable([
      for (final (:emoji, :count, :users) in merged.values)
        (emoji: emoji, count: count, users: List<String>.unmodifiable(users)),
    ]);
  }
}
