// What later events say about one message. Performs no I/O.

import 'events.dart';
import 'wire.dart';

final _selectors = RegExp('[\uFE0E\uFE0F]');

/// The selectors that a symbol does not need in order to display as an emoji.
final _needlessSelectors = RegExp(r'(?<=.)\uFE0E|(?<=\p{Emoji_Presentation})\uFE0F', unicode: true);

/// The `seq` of the message that [event] changes, if it changes one.
int? targetOf(Json event) => switch (event['body']) {
  {'edit': final Json body} ||
  {'encrypted_edit': final Json body} ||
  {'edit_custom': final Json body} ||
  {'delete': final Json body} ||
  {'react': final Json body} ||
  {'pin': final Json body} => body.get('target'),
  _ => null,
};

/// The highest `seq` wins for the text, the custom data, the pin, and each pair of user and emoji. A deletion is
/// final. So events can be added in any order, and more than once.
final class Marks {
  Marks([Marks? original]) : _latest = {...?original?._latest};

  final Map<String, Json> _latest;

  bool get isDeleted => _latest.containsKey('delete');

  Iterable<Json> get events => _latest.values;

  void add(Json event) {
    if (isDeleted) return;
    final subject = switch (event.get<Json>('body')) {
      {'react': {'emoji': final emoji}} => 'react ${event['user']} $emoji',
      {'encrypted_edit': _} => 'edit',
      final body => body.keys.first,
    };
    if (subject == 'delete') _latest.clear();
    if (event.seq > (_latest[subject]?.seq ?? 0)) _latest[subject] = event;
  }

  /// Replaces whatever earlier marks have set in [message].
  Message applyTo(Message message) => message.copyWith(
    text: _content('edit')?.get('text'),
    custom: frozen(_content('edit_custom')?.get('custom')),
    edited: message.edited || _latest.containsKey('edit'),
    pinned: _content('pin')?.get('on'),
    reactions: _reactions(),
  );

  Json? _content(String kind) => _latest[kind]?.get<Json>('body').get(kind);

  /// Spellings of an emoji that differ only in variation selectors are one reaction.
  List<Reaction> _reactions() {
    final merged = <String, ({String emoji, Set<String> users})>{};
    for (final event in events.toList()..sort((a, b) => a.seq.compareTo(b.seq))) {
      if (event['body'] case {'react': {'emoji': final String stored, 'on': true}}) {
        final emoji = stored.replaceAll(_needlessSelectors, '');
        final key = emoji.replaceAll(_selectors, '');
        final known = merged[key] ?? (emoji: emoji, users: <String>{});
        final spelling = emoji.length > known.emoji.length ? emoji : known.emoji;
        merged[key] = (emoji: spelling, users: known.users..add(event.get('user')));
      }
    }
    return List.unmodifiable([
      for (final (:emoji, :users) in merged.values) (emoji: emoji, users: List<String>.unmodifiable(users)),
    ]);
  }
}
