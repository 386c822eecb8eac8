# Builds and tests Ovid on any Linux, without root. conda and mamba work like micromamba:
#
#   micromamba create -f environment.yml
#   micromamba activate ovid
#   ./demo && ./check
#
# conda-forge has no lua-cjson, so this build's store runs no scripts.
name: ovid
channels:
  - conda-forge
  - nodefaults
dependencies:
  # ./demo
  - gxx >=16
  - binutils
  - meson
  - ninja
  - pkg-config
  - python
  - zeromq
  - cppzmq
  - fmt
  - xxhash
  - cli11
  - nlohmann_json
  - tomlplusplus
  # Optional features; see `ovid features`
  - zlib
  - libedit
  - openssl
  - libboost-headers
  - ncurses
  - prometheus-cpp
  - cpp-httplib
  - libsqlite
  - pybind11
  # ./check
  - gtest
  - rapidcheck
  - expat
  - curl
  - git
  - pytest
  - pyzmq
  - redis-server  # has redis-cli
  - redis-py
