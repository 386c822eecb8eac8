#include "analysis/feed/metrics.hpp"

#include <cmath>
#include <string>

#include <gtest/gtest.h>

namespace ovid::feed {
namespace {

using namespace std::chrono_literals;
using base::EndCause;
using observe::LinkPhase;

/// What a node publishes after so many seconds about itself and a peer.
void report(Metrics& metrics, base::NodeId node, base::NodeId peer, int second,
            LinkPhase state = LinkPhase::Up) {
  const observe::Stamp stamp{1, base::Time(1000s + second * 1s), {}};
  observe::NodeFigures own{{7}, 3, second * 1s, second * 100ms, 2'500'000, 1, 4};
  observe::LinkFigures link{peer, state};
  link.offered = 10;
  link.round_trip = std::chrono::milliseconds(1 + peer.value);
  metrics.take({node, stamp, own});
  metrics.take({node, stamp, link});
}

void end_session(Metrics& metrics, base::NodeId node, base::NodeId peer, EndCause cause,
                 base::Duration silent) {
  observe::SessionEnded end;
  end.peer = peer;
  end.cause = cause;
  end.silent = silent;
  metrics.take({node, {1, base::Time(2000s), {}}, end});
}

Family family(const Metrics& metrics, std::string_view name) {
  for (Family& each : metrics.families())
    if (each.name == name) return each;
  ADD_FAILURE() << "no family " << name;
  return {};
}

/// "0 2 refused 1" for node, peer, reason and value.
std::string text(const Series& series) {
  std::string text = std::to_string(series.node.value);
  if (series.peer) text += " " + std::to_string(series.peer->value);
  if (!series.reason.empty()) text += " " + std::string(series.reason);
  return text + " " + std::to_string(std::lround(series.value * 1000));
}

std::vector<std::string> texts(const Metrics& metrics, std::string_view name) {
  std::vector<std::string> all;
  for (const Series& each : family(metrics, name).series) all.push_back(text(each));
  return all;
}

using Texts = std::vector<std::string>;

TEST(Metrics, HaveBaseUnitsInTheirNamesAndCountersAreTotals) {
  Metrics metrics;
  for (const Family& each : metrics.families()) {
    EXPECT_TRUE(each.name.starts_with("ovid_")) << each.name;
    EXPECT_EQ(each.name.ends_with("_total"), each.type == MetricType::Counter) << each.name;
    const bool has_unit = each.name.ends_with("_seconds") || each.name.ends_with("_bytes");
    EXPECT_TRUE(has_unit || each.type == MetricType::Counter) << each.name;
  }
}

TEST(Metrics, ShowFiguresOfNodesAndLinks) {
  Metrics metrics;
  report(metrics, {0}, {1}, 5);
  report(metrics, {0}, {2}, 5);
  EXPECT_EQ(texts(metrics, "ovid_cpu_seconds_total"), Texts{"0 500"});
  EXPECT_EQ(texts(metrics, "ovid_dropped_messages_total"), Texts{"0 4000"});
  EXPECT_EQ(texts(metrics, "ovid_offered_messages_total"), (Texts{"0 1 10000", "0 2 10000"}));
  EXPECT_EQ(texts(metrics, "ovid_round_trip_seconds"), (Texts{"0 1 2", "0 2 3"}));
}

TEST(Metrics, CountEndedSessionsAndHowLongTheDetectionTook) {
  Metrics metrics;
  report(metrics, {0}, {1}, 5);
  EXPECT_EQ(texts(metrics, "ovid_ended_sessions_total").at(0), "0 1 refused 0");
  end_session(metrics, {0}, {1}, EndCause::Refused, 30ms);
  end_session(metrics, {0}, {1}, EndCause::Refused, 20s);
  end_session(metrics, {0}, {1}, EndCause::PeerLeft, 1ms);
  EXPECT_EQ(texts(metrics, "ovid_ended_sessions_total").at(0), "0 1 refused 2000");
  EXPECT_EQ(texts(metrics, "ovid_detection_seconds"),
            (Texts{"0 refused 20030", "0 silent 0", "0 new incarnation 0"}));
  const Histogram times = family(metrics, "ovid_detection_seconds").series.at(0).histogram;
  EXPECT_EQ(times.count, 2u);
  EXPECT_EQ(times.up_to, (decltype(times.up_to){0, 0, 1, 1, 1, 1, 1, 1, 1, 1}));
}

TEST(Metrics, AnOutageLastsUntilThereIsASession) {
  Metrics metrics;
  const auto outage = [&] { return texts(metrics, "ovid_outage_seconds"); };
  report(metrics, {0}, {1}, 5);
  report(metrics, {0}, {1}, 6, LinkPhase::Down);
  report(metrics, {0}, {1}, 9, LinkPhase::Connecting);
  EXPECT_EQ(outage(), Texts{"0 1 4000"});
  report(metrics, {0}, {1}, 10);
  EXPECT_EQ(outage(), Texts{"0 1 0"});
}

TEST(Metrics, ANewProcessOfANodeCountsAnewAndOneThatHasEndedHasNoSeries) {
  Metrics metrics;
  report(metrics, {0}, {1}, 5);
  end_session(metrics, {0}, {1}, EndCause::Silent, 600ms);
  observe::NodeFigures restarted;
  restarted.incarnation = {8};
  metrics.take({{0}, {}, restarted});
  EXPECT_EQ(texts(metrics, "ovid_offered_messages_total"), Texts());
  EXPECT_EQ(texts(metrics, "ovid_detection_seconds").at(1), "0 silent 0");
  metrics.forget({0});
  for (const Family& each : metrics.families()) EXPECT_TRUE(each.series.empty()) << each.name;
}

TEST(Metrics, OfManyLinksAreOnlyPerNode) {
  Metrics metrics(100);
  report(metrics, {0}, {1}, 5);
  report(metrics, {0}, {2}, 5);
  EXPECT_FALSE(metrics.per_node_only());
  report(metrics, {1}, {0}, 5);
  EXPECT_TRUE(metrics.per_node_only());
  EXPECT_EQ(texts(metrics, "ovid_offered_messages_total"), (Texts{"0 20000", "1 10000"}));
  EXPECT_EQ(texts(metrics, "ovid_round_trip_seconds"), (Texts{"0 3", "1 1"}));
  end_session(metrics, {0}, {1}, EndCause::Refused, 30ms);
  end_session(metrics, {0}, {2}, EndCause::Silent, 600ms);
  EXPECT_EQ(texts(metrics, "ovid_ended_sessions_total"), (Texts{"0 2000", "1 0"}));
  EXPECT_EQ(family(metrics, "ovid_detection_seconds").series.at(0).histogram.count, 2u);
}

}  // namespace
}  // namespace ovid::feed
