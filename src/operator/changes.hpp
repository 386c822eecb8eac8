#pragma once

// Submits a change to the controller and follows it, across failures of any box. These functions
// throw base::CannotStart if they give up.

#include <cstdint>
#include <functional>
#include <string>

#include "server/service/grid_client.hpp"

namespace ovid::app {

/// Waits briefly for a grid that is starting or electing leaders. The result has a layout.
Survey find_grid(GridClient& grid);

/// Random, and never 0.
std::uint64_t new_token();

/// Throws if there are any.
void refuse_on(const rpc::Errors& objections);

/// Sends a request to the coordinating box. Returns a transient error, or an empty string.
using SubmitChange = std::function<std::string(const Survey&, const std::string& box)>;
/// Repeats `submit` until the layout is `accepted`, and returns that layout.
cluster::Layout submit_change(GridClient& grid, const SubmitChange& submit,
                              const std::function<bool(const cluster::Layout&)>& accepted);

/// Shows progress until the change of this layout has ended on every reachable box.
Survey follow_change(GridClient& grid, const cluster::Layout& begun);

inline constexpr const char* kChangeInProgress =
    "another change is in progress; wait for it, or stop it with `ovid apply --abort`";

}  // namespace ovid::app
