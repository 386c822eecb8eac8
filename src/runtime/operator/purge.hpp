#pragma once

// The client side of `ovid purge`.

#include <functional>

#include "runtime/operator/session.hpp"

namespace ovid::app {

/// Has all boxes of the layout purge their disks. `done` gets those that may still have deleted
/// data. That includes each box that has not responded for `patience`.
void purge_boxes(OperatorSession& session, const cluster::Layout& layout, base::Duration patience,
                 std::function<void(const BoxErrors&)> done);

}  // namespace ovid::app
