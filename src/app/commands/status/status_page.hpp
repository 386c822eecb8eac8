#pragma once

// `ovid status --serve`: surveys a service once a second, and serves a read-only page about it.

#include <string_view>

namespace ovid::app {

struct OperatorOptions;

/// Returns the exit status after SIGINT, or throws base::CannotStart.
int serve_status(const OperatorOptions& options);

extern const std::string_view kStatusPage;

}  // namespace ovid::app
