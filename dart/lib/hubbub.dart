/// A real-time client for the Hubbub chat server. Start with [HubbubClient].
library;

export 'src/client.dart';
export 'src/credentials.dart' show Credentials, TokenProvider, ValueStore;
export 'src/events.dart' hide readEvent, readHistory;
export 'src/exception.dart' show HubbubException;
export 'src/io_transport.dart';
export 'src/model.dart';
export 'src/notices.dart' hide readNotices;
export 'src/transport.dart';
