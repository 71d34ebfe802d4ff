name: hubbub
description: A real-time client for the Hubbub chat server, for Dart and Flutter.
version: 0.7.0
publish_to: none

environment:
  sdk: ^3.8.0
