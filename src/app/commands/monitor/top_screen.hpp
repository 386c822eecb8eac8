#pragma once
// The terminal of `ovid top`, by ncurses: a table, and the links of the node that is selected.

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "analysis/feed/overview.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::app {

/// Why each missing box of a service is missing.
using Outages = std::map<base::NodeId, std::string>;

/// Takes over the terminal until it is destroyed; one at a time.
class TopScreen {
 public:
  /// Throws CannotStart if there is no terminal, or this program was built without ncurses.
  TopScreen();
  ~TopScreen();
  TopScreen(const TopScreen&) = delete;
  TopScreen& operator=(const TopScreen&) = delete;

  /// False once the user has asked to quit.
  bool goes_on() const { return goes_on_; }
  /// Does what was typed since the last call, and draws.
  void show(const feed::Overview& overview, const Outages& outages);

 private:
  void type(int key);
  void edit_filter(int key);
  void move(int by, const std::vector<feed::Overview::Row>& rows);
  int draw_table(const feed::Overview& overview,
                 const std::vector<feed::Overview::Row>& rows) const;

  feed::Overview::View view_;
  std::optional<base::NodeId> selected_;
  int moves_ = 0;  // lines down, asked for since the last picture
  bool edits_filter_ = false;
  bool helps_ = false;
  bool goes_on_ = true;
};

}  // namespace ovid::app
