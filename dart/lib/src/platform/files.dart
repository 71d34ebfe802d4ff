// Stores that keep their values in files.

import 'dart:io';

import '../credentials.dart';
import '../state/cache.dart';

/// Keeps one value in the file at [path], which must be in a directory that only the application can read.
final class FileStore implements ValueStore {
  const FileStore(this.path);

  final String path;

  @override
  Future<String?> read() async {
    try {
      return await File(path).readAsString();
    } on PathNotFoundException {
      return null;
    }
  }

  @override
  Future<void> write(String? value) async {
    final next = File('$path.new');
    if (value == null) {
      await _delete(next);
      return _delete(File(path));
    }
    await next.create(recursive: true);
    await next.writeAsString(value, flush: true);
    await next.rename(path);
  }
}

/// Keeps each value in a file of the directory at [path]. [clear] leaves the directory's other files alone.
final class DirectoryCache implements CacheStore {
  const DirectoryCache(this.path);

  final String path;

  static final _ownFile = RegExp(r'\.hubbub(\.new)?$');

  @override
  Future<String?> read(String key) => _file(key).read();

  @override
  Future<void> write(String key, String? value) => _file(key).write(value);

  @override
  Future<void> clear() async {
    if (!await Directory(path).exists()) return;
    await for (final file in Directory(path).list()) {
      if (_ownFile.hasMatch(file.path)) await _delete(file);
    }
  }

  FileStore _file(String key) => FileStore('$path/$key.hubbub');
}

Future<void> _delete(FileSystemEntity file) async {
  if (await file.exists()) await file.delete();
}
