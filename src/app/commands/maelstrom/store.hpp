#pragma once

// What is kept of one run of `ovid maelstrom test`: a directory in Maelstrom's layout, and the part
// of its events that fits into a diagram.

#include <deque>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/observe/agent_event.hpp"

namespace ovid::app {

/// store/WORKLOAD/TIME, to which store/latest points. Its members throw std::runtime_error.
class TestStore {
 public:
  explicit TestStore(const std::string& workload);

  /// Returns its path.
  std::string write(const std::string& name, std::string_view contents) const;
  void log(const std::string& node, std::string_view text);

 private:
  struct Log {
    std::ofstream file;
    std::size_t bytes = 0;
  };

  std::filesystem::path directory_;
  std::map<std::string, Log> logs_;
};

/// The first and the last steps, without the setup unless nothing has followed it.
class EventExcerpt {
 public:
  void add(observe::AgentEvent event);
  std::vector<observe::AgentEvent> events() const;

 private:
  std::vector<observe::AgentEvent> first_;
  std::deque<observe::AgentEvent> last_;
  bool is_set_up_ = false;
  std::size_t omitted_steps_ = 0;
};

}  // namespace ovid::app
