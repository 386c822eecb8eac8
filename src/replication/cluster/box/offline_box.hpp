#pragma once

// The context of a box that is not running: it can read a store, and has no effects.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "replication/cluster/box/supervisor.hpp"
#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

class OfflineBox final : public Context, public agent::Platform {
 public:
  OfflineBox(ReadStream read, const FindKind& find_kind)
      : Context({{}, {}, find_kind}), read_(std::move(read)) {
    platform = this;
  }

 private:
  void post(BoxNumber /*to*/, std::string /*message*/) override {}
  void post_durably(BoxNumber /*to*/, std::string /*message*/) override {}
  void perform(agent::Effect /*effect*/) override {}
  void count_state(std::string_view /*name*/) override {}
  base::Time now() const override { return {}; }
  agent::Recovery recover(agent::StreamId stream) override { return read_(stream); }
  void write(agent::StreamId /*stream*/, std::string_view /*value*/) override {}
  void replace(agent::StreamId /*stream*/, std::string_view /*value*/) override {}
  std::uint64_t written() const override { return 0; }
  std::uint64_t durable() const override { return 0; }

  ReadStream read_;
};

}  // namespace ovid::cluster
