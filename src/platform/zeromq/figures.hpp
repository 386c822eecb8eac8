#pragma once
// The figures of a node that live views show: once a second, while somebody reads them.

#include <cstddef>
#include <cstdint>

#include "core/node/node.hpp"
#include "core/observe/stream.hpp"
#include "ovid/base/time.hpp"

namespace ovid::net {

/// Used on the loop's thread. The stream is borrowed.
class Figures {
 public:
  Figures(observe::Stream& stream, int nodes) : stream_(stream), nodes_(nodes) {}

  void set_nodes(int nodes) { nodes_ = nodes; }
  /// See observe::NodeFigures.
  void set_certificate_expiry(std::int64_t unix_seconds) { certificate_expires_ = unix_seconds; }
  void set_certificate_warning(std::int64_t unix_seconds) { certificate_warning_ = unix_seconds; }
  /// When tell() has something to do; base::kNever while nobody reads figures.
  base::Time due() const { return wanted() ? due_ : base::kNever; }
  /// Of the node, with so many clients; `dropped`: messages that did not get as far as the node.
  void tell(base::Time now, const node::Node& node, std::size_t clients, std::uint64_t dropped);

 private:
  bool wanted() const {
    return stream_.wants<observe::NodeFigures>() || stream_.wants<observe::LinkFigures>();
  }

  observe::Stream& stream_;
  int nodes_;
  std::int64_t certificate_expires_ = 0;
  std::int64_t certificate_warning_ = 0;
  base::Time began_{};  // when the node did
  base::Time due_{};
};

}  // namespace ovid::net
