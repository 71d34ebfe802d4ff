// The protocol's values: JSON objects and IDs.

import 'dart:convert';
import 'dart:math';

import 'exception.dart';

typedef Json = Map<String, Object?>;

const nilId = '00000000-0000-0000-0000-000000000000';

/// The author of what the server, or a backend with an API key, sends in its own name.
const systemUser = 'ffffffff-ffff-ffff-ffff-ffffffffffff';

final _random = Random.secure();
final _uuid = RegExp(r'^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$');
final _loneSurrogate = RegExp(r'[\uD800-\uDFFF]', unicode: true);

T _cast<T>(Object? value) => value is T ? value : throw badResponse;

/// Each accessor throws [badResponse] if the field has another type.
extension Fields on Json {
  T get<T>(String key) => _cast(this[key]);

  /// An omitted list is empty.
  List<T> list<T>(String key) => [...?get<List<Object?>?>(key)?.map(_cast<T>)];

  DateTime time(String key) => DateTime.fromMillisecondsSinceEpoch(get(key), isUtc: true);

  Duration milliseconds(String key) => Duration(milliseconds: get<int?>(key) ?? 0);

  String get room => get('room');
  int get seq => get('seq');
  int get head => get('head');

  Map<String, String> get authors => {
    for (final author in list<Json>('authors')) author.get('user'): author.get('name'),
  };

  Map<int, Map<String, int>> get totals => readTotals(list('totals'));
}

/// The reaction counts by a message's `seq` and by emoji.
Map<int, Map<String, int>> readTotals(List<Json> messages) => {
  for (final message in messages)
    message.seq: {for (final total in message.list<Json>('counts')) total.get('emoji'): total.get('count')},
};

/// A deep copy that cannot be changed.
Json? frozen(Json? json) => _frozen(json) as Json?;

Object? _frozen(Object? value) => switch (value) {
  Json() => Json.unmodifiable(value.map((key, item) => MapEntry(key, _frozen(item)))),
  List<Object?>() => List<Object?>.unmodifiable(value.map(_frozen)),
  _ => value,
};

Json decode(String text) {
  try {
    return _cast(jsonDecode(text));
  } on FormatException {
    throw badResponse;
  }
}

/// Replaces halves of surrogate pairs, and rejects deep nesting. The server could not read the `id` of such a request,
/// so the client would repeat it for ever.
String encode(Json value) => jsonEncode(_readable(value, 32));

Object? _readable(Object? value, int levels) => switch (value) {
  null || bool() || num(isFinite: true) => value,
  String() => value.replaceAll(_loneSurrogate, '\uFFFD'),
  List<Object?>() when levels > 0 => [for (final item in value) _readable(item, levels - 1)],
  Map<Object?, Object?>() when levels > 0 && value.keys.every((key) => key is String) => value.map(
    (key, item) => MapEntry(_readable(key, 0), _readable(item, levels - 1)),
  ),
  _ => throw ArgumentError('a value is not JSON, or is nested too deeply'),
};

/// Returns [id] in the server's spelling.
String checkedId(String id, [String name = 'room']) =>
    _uuid.hasMatch(id.toLowerCase()) ? id.toLowerCase() : throw ArgumentError('must be a UUID', name);

List<int> randomBytes(int count) => List.generate(count, (_) => _random.nextInt(256));

/// A UUIDv7: RFC 9562, section 5.7.
String newId() {
  String digits(int count) => randomBytes(count).map((byte) => (byte % 16).toRadixString(16)).join();
  final time = DateTime.now().millisecondsSinceEpoch.toRadixString(16).padLeft(12, '0');
  final variant = '89ab'[_random.nextInt(4)];
  return '${time.substring(0, 8)}-${time.substring(8)}-7${digits(3)}-$variant${digits(3)}-${digits(12)}';
}

const _temporaryCodes = {
  'out_of_order',
  'busy',
  'rate_limited',
  'unavailable',
  'read_only',
  'draining',
  'too_many_connections',
  'internal',
};

/// Reads an `error` frame.
HubbubException readError(Json body) => HubbubException(
  body.get('code'),
  body.get<String?>('message') ?? '',
  temporary: _temporaryCodes.contains(body['code']),
  retryAfter: body.milliseconds('retry_after_ms'),
  reason: body.get('reason'),
);
