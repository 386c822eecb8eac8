#pragma once
// Serves the page of `ovid explore --serve`, and answers its requests from a model.

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "verify/explore/stepper/model.hpp"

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

/// Calls the model on this thread. Throws as web::serve does.
void serve(Model& model, const ServeOptions& options);

extern const std::string_view kPage;

}  // namespace ovid::stepper
