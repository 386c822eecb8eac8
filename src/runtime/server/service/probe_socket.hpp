#pragma once

// A Unix socket on which a box reports its readiness. A probe through it needs no service file, key
// or name lookup, any of which may be ahead of the running box. The box writes one line to each
// connection and closes it: "ready", or "not ready: " and the reason.

#include <functional>
#include <optional>
#include <string>

#include "platform/disk/descriptor.hpp"
#include "platform/zeromq/loop.hpp"

namespace ovid::app {

/// Registers itself with the loop, which it borrows. The file stays behind, and is replaced.
class ProbeSocket final : private net::Source {
 public:
  /// `obstacle` returns why the box is not ready, or nothing. Throws base::CannotStart.
  ProbeSocket(net::Loop& loop, const std::string& path, std::function<std::string()> obstacle);
  ~ProbeSocket() override;

 private:
  Wait wait(bool) override;
  void read(const Turn& turn) override;

  net::Loop& loop_;
  const std::function<std::string()> obstacle_;
  disk::Descriptor listener_;
  std::optional<base::Time> paused_until_;  // for lack of descriptors
};

struct ProbeResult {
  bool live = false;
  std::string obstacle{};  ///< why it is not live, or else not ready; empty if it is both
};

/// Blocks for up to 5 s.
ProbeResult ask_probe_socket(const std::string& path);

}  // namespace ovid::app
