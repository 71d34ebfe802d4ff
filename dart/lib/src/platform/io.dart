// What the package provides on the Dart VM, which includes Flutter on phones and desktops.

import '../transport.dart';
import 'io_transport.dart';

export 'files.dart';
export 'io_transport.dart';

OwnedTransport openTransport() {
  final transport = IoTransport();
  return (transport: transport, close: transport.close);
}
