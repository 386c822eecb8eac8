#pragma once

// The readiness notification of systemd's Type=notify services (sd_notify(3)).

namespace ovid::app {

/// Does nothing unless $NOTIFY_SOCKET is set.
void notify_ready();

}  // namespace ovid::app
