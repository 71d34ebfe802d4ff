name: SDK toolchains
description: Installs the languages that build and test the SDKs, which are newer than the runner's.

runs:
  using: composite
  steps:
    - uses: actions/setup-node@v5
      with:
        node-version: 26
    - uses: actions/setup-python@v6
      with:
        python-version: "3.15"
    - uses: actions/setup-java@v5
      with:
        distribution: temurin
        java-version: 25
    - uses: stCarolas/setup-maven@v5
      with:
        maven-version: 3.10.3
    - uses: actions/setup-go@v6
      with:
        go-version: "1.27"
        cache: false
