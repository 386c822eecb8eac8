#pragma once
// Writes the events of a node to standard error, one line for each.

#include <utility>

#include "core/observe/flap_watch.hpp"
#include "core/observe/stream.hpp"
#include "ovid/base/ids.hpp"
#include "ovid/base/severity.hpp"
#include "runtime/server/log/log_line.hpp"
#include "runtime/server/log/log_writer.hpp"

namespace ovid::app {

/// Used on the loop's thread, which never waits for the reader of standard error.
class Log final : public observe::Reader {
 public:
  struct Options {
    base::Severity severity = base::Severity::Info;  ///< the lowest that is logged
    LogFormat format = LogFormat::Text;
    base::Severity agents = base::Severity::Error;  ///< What agents log may also be this low.
  };

  /// Starts a thread, or throws CannotStart.
  Log(base::NodeId self, const Options& options);

  /// Lines call boxes by these names.
  void set_names(observe::Names names) { names_ = std::move(names); }
  /// A box of a service learns its id after it has begun to log.
  void set_node(base::NodeId self) { self_ = self; }
  /// The kinds of events that it logs.
  observe::Kinds kinds() const { return observe::Kinds::at_least(options_.severity); }
  void read(const observe::Event& event) override;
  /// Logs the event whatever its severity.
  void write(const observe::Event& event);
  /// Call after the last event: waiting lines are written while the rest of the process ends.
  void close() { writer_.close(); }

 private:
  base::NodeId self_;
  const Options options_;
  observe::Names names_;
  observe::FlapWatch flaps_;
  LogWriter writer_;
};

/// Errors only, if the log would get between the lines of the chat.
Log::Options log_beside_chat(Log::Options log);

}  // namespace ovid::app
