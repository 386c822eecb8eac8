#pragma once
// The web server of `ovid explore --serve`. It listens on loopback only. Every request must name
// that address as its host, which defeats DNS rebinding, and all but the static page need a token.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "explore/stepper/model.hpp"

namespace ovid::stepper {

struct ServeOptions {
  std::uint16_t port = 0;  ///< 0: any free one
  std::string title{};
  Schedule schedule{};  ///< where the page begins
  /// Gets the address of the page, with its token.
  std::function<void(const std::string&)> announce{};
  /// Polled between requests.
  std::function<bool()> should_stop{};
};

/// False if Ovid was built without cpp-httplib.
bool can_serve();
/// Calls the model on this thread. Throws base::CannotStart if the port is taken, or unless
/// can_serve().
void serve(Model& model, const ServeOptions& options);

extern const std::string_view kPage;

}  // namespace ovid::stepper
