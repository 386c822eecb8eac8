#pragma once

// Readiness and watchdog notifications for systemd's Type=notify services (sd_notify(3)).

#include <future>
#include <string_view>
#include <thread>

namespace ovid::app {

/// Does nothing unless $NOTIFY_SOCKET is set.
void notify_systemd(std::string_view message);

/// Extends the start timeout of systemd for as long as the recovery of a box makes progress.
class Readiness {
 public:
  Readiness();
  ~Readiness() { stop(); }

  /// The store has been replayed. Only the first call has an effect.
  void announce();

 private:
  void stop();

  std::promise<void> ended_;
  std::thread thread_;
  bool announced_ = false;
};

}  // namespace ovid::app
