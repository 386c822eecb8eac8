#pragma once
// What nodes tell, as the numbers that monitoring systems collect: families of series, with names
// and types as Prometheus expects them. docs/reference/metrics.md has the table.

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "analysis/feed/told.hpp"
#include "ovid/base/end_cause.hpp"
#include "ovid/base/ids.hpp"

namespace ovid::feed {

enum class MetricType : std::uint8_t { Counter, Gauge, Histogram };

/// The upper bounds of the histogram of detection times, in seconds.
inline constexpr std::array kDetectionBounds{0.01, 0.025, 0.05, 0.1, 0.25,
                                             0.5,  1.0,   2.5,  5.0, 10.0};

struct Histogram {
  std::array<std::uint64_t, kDetectionBounds.size()> up_to{};  ///< how many, for each bound
  std::uint64_t count = 0;
  void add(double value);
  void add(const Histogram& other);
};

struct Series {
  base::NodeId node;
  std::optional<base::NodeId> peer;
  std::string_view reason;  ///< empty: it has no such label
  double value = 0;         ///< of a histogram: the sum
  Histogram histogram{};
  std::string group{};  ///< empty: it has no such label
};

struct Family {
  std::string_view name;
  std::string_view help;
  MetricType type = MetricType::Gauge;
  std::vector<Series> series{};
  std::span<const double> bounds = kDetectionBounds;  ///< of a histogram
};

/// Pure: the figures come with their times.
class Metrics {
 public:
  static constexpr std::size_t kSeriesMax = 20'000;
  explicit Metrics(std::size_t series_max = kSeriesMax) : series_max_(series_max) {}

  /// Takes figures and the ends of sessions, and leaves out everything else.
  void take(const Told& told);
  /// The node has ended, or its feed was lost.
  void forget(base::NodeId node) { nodes_.erase(node); }

  std::vector<Family> families() const;
  const observe::Names& names() const { return names_; }
  /// There would have been more series than allowed. Since then, a node has one in each family, for
  /// all its peers and reasons.
  bool per_node_only() const { return per_node_only_; }

 private:
  struct Link {
    observe::LinkFigures now{};
    base::Time last_up{};  ///< or when it was first heard of
    base::Duration outage{};
    std::map<base::EndCause, std::uint64_t> ended{};
    base::Time at{};  ///< of the last report
  };
  struct Group {
    observe::GroupFigures now{};
    base::Time at{};
  };
  struct Detections {
    double seconds = 0;
    Histogram histogram{};
  };
  struct Node {
    std::optional<observe::NodeFigures> own{};
    std::map<base::NodeId, Link> links{};
    std::map<base::EndCause, Detections> detections{};
    std::map<std::string, Group> groups{};
  };
  struct OfNode;
  struct OfLink;
  static const std::vector<OfNode>& of_nodes();
  static const std::vector<OfLink>& of_links();

  Link& link(base::NodeId node, base::NodeId peer, base::Time now);
  void limit_series();
  void put(Family& family, Series series, bool adds_up = true) const;
  Family ended_sessions() const;
  Family detections() const;
  void add_certificates(std::vector<Family>& families) const;
  void add_capacities(std::vector<Family>& families) const;
  void add_groups(std::vector<Family>& families) const;

  const std::size_t series_max_;
  bool per_node_only_ = false;
  std::map<base::NodeId, Node> nodes_;
  observe::Names names_;
};

}  // namespace ovid::feed
