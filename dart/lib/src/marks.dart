// What later events say about one message. Performs no I/O.

import 'events.dart';
import 'reactions.dart';
import 'wire.dart';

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
  Marks(String? me) : _latest = {}, reactions = Reactions(me);

  Marks.of(Marks original) : _latest = {...original._latest}, reactions = original.reactions.copy();

  final Map<String, Json> _latest;
  Reactions reactions;

  bool get isDeleted => _latest.containsKey('delete');

  /// The events to save for the message at [target].
  Iterable<Json> eventsToJson(int target) => [..._latest.values, ...reactions.eventsToJson(target)];

  void add(Json event) {
    if (isDeleted) return;
    final kind = event.get<Json>('body').keys.first;
    if (kind == 'react') return reactions.add(event);
    if (kind == 'delete') {
      _latest.clear();
      reactions = Reactions(reactions.me);
    }
    final subject = kind == 'encrypted_edit' ? 'edit' : kind;
    if (event.seq > (_latest[subject]?.seq ?? 0)) _latest[subject] = event;
  }

  /// Replaces whatever earlier marks have set in [message].
  Message applyTo(Message message) => message.copyWith(
    text: _content('edit')?.get('text'),
    custom: frozen(_content('edit_custom')?.get('custom')),
    edited: message.edited || _latest.containsKey('edit'),
    pinned: _content('pin')?.get('on'),
    reactions: reactions.standing,
  );

  Json? _content(String kind) => _latest[kind]?.get<Json>('body').get(kind);
}
