#pragma once
// A grid on one screen: what the figures that nodes publish every second say, as a table.

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "analysis/feed/told.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::feed {

/// Pure: the figures come with their times.
class Overview {
 public:
  /// Takes the figures of nodes and links, and leaves out everything else.
  void take(const Told& told);
  /// The node has ended, or its feed was lost.
  void forget(base::NodeId node) { nodes_.erase(node); }

  struct View {
    std::size_t sort = 0;  ///< the column, below columns(); the first sorts by id
    std::string filter{};  ///< only rows that contain it
    int width = 80;        ///< of lines. If there is room, rows show the state of each link.
  };
  struct Row {
    base::NodeId node;
    std::string text;
  };
  static std::size_t columns();
  /// The names of the columns, above the rows. The one that sorts is in capitals.
  std::string head(const View& view) const;
  /// In order; the greatest value first, except for ids.
  std::vector<Row> rows(const View& view) const;
  /// The links of a node, a line each, below lines about the node and about the columns.
  std::vector<std::string> links_of(base::NodeId node) const;
  /// A table of the replicas on one box, or on all; empty outside a service.
  std::vector<std::string> replicas(std::optional<base::NodeId> box = {}) const;

  /// Whether there are rates of every node: they need two reports.
  bool complete() const;
  std::size_t nodes() const { return nodes_.size(); }

 private:
  template <typename Figures>
  struct Latest {
    Figures now;
    base::Time at{};
    std::optional<Figures> before{};
    base::Time before_at{};
  };
  struct Node {
    Latest<observe::NodeFigures> own;
    std::map<base::NodeId, Latest<observe::LinkFigures>> links;
    std::map<std::string, Latest<observe::GroupFigures>> groups;
  };
  struct Column;
  static const std::vector<Column>& all_columns();
  template <typename Figures>
  static void renew(Latest<Figures>& latest, const Figures& figures, base::Time at);
  template <typename Figures, typename Member>
  static double rate(const Latest<Figures>& latest, Member member);
  template <typename Member>
  static double sum(const Node& node, Member member);
  template <typename Member>
  static double rate_of_links(const Node& node, Member member);
  static double links_up(const Node& node);
  int name_width() const;
  int links_width(const View& view) const;
  std::string link_states(const std::pair<const base::NodeId, Node>& node) const;
  static double cpu_percent(const Node& node);
  static double round_trip_ms(const Node& node);

  std::map<base::NodeId, Node> nodes_;
  observe::Names names_;
};

}  // namespace ovid::feed
