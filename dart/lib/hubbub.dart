/// A real-time client for the Hubbub chat server. Start with [HubbubClient].
library;

export 'src/client.dart';
export 'src/credentials.dart' show Credentials, TokenProvider, ValueStore;
export 'src/events.dart';
export 'src/exception.dart' show HubbubException;
export 'src/model.dart';
export 'src/notices.dart' hide readNotices;
export 'src/platform/io.dart' if (dart.library.js_interop) 'src/platform/web.dart' hide openTransport;
export 'src/state/cache.dart' show CacheStore;
export 'src/state/values.dart';
export 'src/transport.dart' hide OwnedTransport;
export 'src/wire.dart' show systemUser;
