#pragma once

// Readiness and watchdog notifications for systemd's Type=notify services (sd_notify(3)).

#include <string_view>

namespace ovid::app {

/// Does nothing unless $NOTIFY_SOCKET is set.
void notify_systemd(std::string_view message);

}  // namespace ovid::app
