// Resumable uploads over tus 1.0.

import 'dart:convert';
import 'dart:math';
import 'dart:typed_data';

import 'authenticator.dart';
import 'exception.dart';
import 'http.dart';
import 'scope.dart';

/// The server rewrites a smaller part together with the next one.
const _chunkBytes = 1 << 20;

const _requestBytesMin = 64 << 10;

/// Unlike other requests, an upload gives up: a proxy that refuses its chunks would otherwise use up a phone's data.
const _retriesMax = 8;

final class Upload {
  Upload(this._authenticator, this._scope);

  final Authenticator _authenticator;
  final Scope _scope;

  /// Halves when a request is too large. The node has accepted the file's size, so that limit is a proxy's.
  int _requestBytes = _chunkBytes;

  /// Returns the file's ID.
  Future<String> run(
    Stream<List<int>> content,
    int size,
    Map<String, String> metadata,
    void Function(int)? onProgress,
  ) async {
    final encoded = metadata.entries.map((entry) => '${entry.key} ${base64Encode(utf8.encode(entry.value))}').join(',');
    final created = await _scope.retry(
      () => _tus('POST', '', {'upload-length': '$size', 'upload-metadata': encoded}),
      limit: _retriesMax,
    );
    final id = created['location']?.split('/').last ?? (throw badResponse);
    var stored = 0;
    await for (final chunk in _chunks(content)) {
      if (stored + chunk.length > size) throw ArgumentError('has more than $size bytes', 'content');
      await _store(id, stored, chunk);
      stored += chunk.length;
      onProgress?.call(stored);
    }
    return stored == size ? id : throw ArgumentError('has fewer than $size bytes', 'content');
  }

  /// The server keeps what arrived of a failed request, so each retry asks where to continue.
  Future<void> _store(String id, int start, Uint8List chunk) {
    int storedOf(Map<String, String> headers) {
      final stored = (int.tryParse(headers['upload-offset'] ?? '') ?? -1) - start;
      return stored >= 0 && stored <= chunk.length ? stored : throw badResponse;
    }

    var attempts = 0;
    var stored = 0;
    return _scope.retry(limit: _retriesMax, () async {
      if (attempts++ > 0) {
        final found = storedOf(await _tus('HEAD', '/$id', {}));
        // A proxy's 413 looks like a network failure to a page on another origin, and if the proxy resets the connection.
        if (found == stored && attempts > 2) _requestBytes = max(_requestBytes ~/ 2, _requestBytesMin);
        stored = found;
      }
      while (stored < chunk.length) {
        final end = min(chunk.length, stored + _requestBytes);
        final headers = {'upload-offset': '${start + stored}', 'content-type': 'application/offset+octet-stream'};
        try {
          stored = storedOf(await _tus('PATCH', '/$id', headers, Uint8List.sublistView(chunk, stored, end)));
          if (stored < end) throw badResponse;
        } on HubbubException catch (error) {
          if (error.code != 'too_long' || _requestBytes == _requestBytesMin) rethrow;
          _requestBytes ~/= 2;
        }
      }
    });
  }

  Future<Map<String, String>> _tus(
    String method,
    String path,
    Map<String, String> headers, [
    List<int> bytes = const [],
  ]) async {
    final request = Request(
      method,
      '/v1/uploads$path',
      headers: {'tus-resumable': '1.0.0', ...headers},
      bytes: bytes,
      timeout: const Duration(minutes: 2),
    );
    return (await _authenticator.send(request)).headers;
  }
}

Stream<Uint8List> _chunks(Stream<List<int>> content) async* {
  final buffer = BytesBuilder();
  await for (final bytes in content) {
    for (var start = 0; start < bytes.length;) {
      final end = (start + _chunkBytes - buffer.length).clamp(0, bytes.length);
      buffer.add(bytes.sublist(start, end));
      start = end;
      if (buffer.length == _chunkBytes) yield buffer.takeBytes();
    }
  }
  if (buffer.isNotEmpty) yield buffer.takeBytes();
}
