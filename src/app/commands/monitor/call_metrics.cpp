#include "app/commands/monitor/call_metrics.hpp"

#ifdef OVID_HAS_PROMETHEUS
#include <chrono>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include <prometheus/collectable.h>
#include <prometheus/metric_family.h>

#include "agents/entities/records.hpp"
#include "platform/zeromq/now.hpp"
#include "runtime/operator/applications.hpp"
#include "runtime/operator/method_health.hpp"
#include "runtime/server/service/grid_client.hpp"

namespace ovid::app {
namespace {

/// Anyone may scrape, so scrapes share a survey for this long.
constexpr std::chrono::seconds kScrapedSurveyLifetime{1};
/// A box that replies later than the first by this much is left out of a scrape.
constexpr std::chrono::milliseconds kScrapedSurveyGrace{600};

class CallFamilies {
 public:
  void add_box(const std::string& box, const entities::Traffic& traffic) {
    for (const auto& [agent, application] : traffic.applications)
      for (const auto& [method, figures] : application.methods)
        add_method({{"node", box}, {"agent", agent}, {"method", method}}, figures.counts);
    for (const auto& [gateway, statuses] : traffic.gateways)
      for (const auto& [status, count] : statuses)
        add(replies_, {{"node", box}, {"gateway", gateway}, {"status", std::to_string(status)}})
            .counter.value = static_cast<double>(count);
  }

  void add_verdict(const MethodHealth& method) {
    add(failing_, {{"agent", method.agent}, {"method", method.method}}).gauge.value =
        method.state == MethodHealth::State::Failing ? 1 : 0;
  }

  void add_workflows(const GridHealth& health, const std::string& agent) {
    std::size_t partitions = 0;
    std::map<std::pair<std::string, std::string>, std::uint64_t> ends;  // by type and outcome
    for (const auto& [group, plan] : health.layout.groups) {
      const auto status = plan.agent == agent ? keyed_status(health, group) : std::nullopt;
      if (!status) continue;
      partitions += status->ends.partitions;
      if (status->ends.by_type.empty()) continue;
      for (const auto& [type, counts] : status->ends.by_type)
        for (const auto& [outcome, count] : by_workflow_outcome(counts))
          ends[{type, outcome}] += count;
      add(histories_, {{"agent", agent}, {"group", health.layout.group_name(group)}}).gauge.value =
          static_cast<double>(status->histories.bytes);
    }
    // Prometheus would take a partial sum for a reset of the counter.
    if (partitions != entities::kPartitions) return;
    for (const auto& [labels, count] : ends)
      add(ends_, {{"agent", agent}, {"type", labels.first}, {"outcome", labels.second}})
          .counter.value = static_cast<double>(count);
  }

  std::vector<prometheus::MetricFamily> families() const {
    std::vector<prometheus::MetricFamily> all{calls_,   latency_, failing_,
                                              replies_, ends_,    histories_};
    std::erase_if(all, [](const prometheus::MetricFamily& each) { return each.metric.empty(); });
    return all;
  }

 private:
  using Labels = std::vector<prometheus::ClientMetric::Label>;

  static prometheus::ClientMetric& add(prometheus::MetricFamily& family, const Labels& labels) {
    family.metric.emplace_back().label = labels;
    return family.metric.back();
  }

  /// Outcomes that have not occurred are added too, so that their first increase can be seen.
  void add_method(const Labels& labels, const entities::CallCounts& counts) {
    for (std::size_t i = 0; i < counts.outcomes.size(); ++i) {
      prometheus::ClientMetric& metric = add(calls_, labels);
      metric.label.push_back({"outcome", std::string(entities::kCallOutcomeNames.at(i))});
      metric.counter.value = static_cast<double>(counts.outcomes[i]);
    }
    auto& histogram = add(latency_, labels).histogram;
    histogram.sample_sum = std::chrono::duration<double>(counts.latency).count();
    for (std::size_t i = 0; i < counts.buckets.size(); ++i) {
      histogram.sample_count += counts.buckets[i];
      if (i < entities::kLatencyBoundsUs.size())
        histogram.bucket.push_back(
            {histogram.sample_count, static_cast<double>(entities::kLatencyBoundsUs[i]) / 1e6});
    }
  }

  prometheus::MetricFamily calls_{"ovid_calls_total",
                                  "Calls of applications that the box has taken from clients",
                                  prometheus::MetricType::Counter,
                                  {}};
  prometheus::MetricFamily latency_{
      "ovid_call_seconds",
      "Time from taking a call to its outcome, in buckets from 0.5 ms to 30 s",
      prometheus::MetricType::Histogram,
      {}};
  prometheus::MetricFamily failing_{"ovid_method_failing",
                                    "1 if the method keeps failing, judged over all boxes",
                                    prometheus::MetricType::Gauge,
                                    {}};
  prometheus::MetricFamily replies_{"ovid_http_replies_total",
                                    "Replies of an HTTP gateway, including those to /health",
                                    prometheus::MetricType::Counter,
                                    {}};
  prometheus::MetricFamily ends_{"ovid_ended_workflows_total",
                                 "Workflows that have ended, in all shards; it survives restarts",
                                 prometheus::MetricType::Counter,
                                 {}};
  prometheus::MetricFamily histories_{
      "ovid_history_bytes",
      "Size of the shard's histories, which may stay at the attribute history_capacity",
      prometheus::MetricType::Gauge,
      {}};
};

/// The threads of the web server take turns at surveying.
class CallMetrics : public prometheus::Collectable {
 public:
  explicit CallMetrics(const FeedChoice& choice) : grid_(choice.file, choice.key) {
    if (!choice.follows_service)
      for (const auto& [rank, box] : choice.boxes) chosen_.insert(box.name);
  }

  std::vector<prometheus::MetricFamily> Collect() const override {
    const std::lock_guard lock(mutex_);
    if (net::now() < expires_at_) return families_;
    const Survey survey = grid_.survey(kScrapedSurveyGrace);
    CallFamilies found;
    for (const auto& [box, reply] : survey.replies)
      if (survey.layout.spec.boxes.contains(box) && (chosen_.empty() || chosen_.contains(box)))
        found.add_box(box, reply.traffic);
    for (const MethodHealth& method : review_methods(survey)) found.add_verdict(method);
    const GridHealth health = survey.health();
    for (const auto& [agent, spec] : survey.layout.spec.agents) found.add_workflows(health, agent);
    families_ = found.families();
    expires_at_ = net::now() + kScrapedSurveyLifetime;
    return families_;
  }

 private:
  std::set<std::string> chosen_;  // empty for all boxes
  mutable std::mutex mutex_;      // guards the rest
  mutable GridClient grid_;
  mutable std::vector<prometheus::MetricFamily> families_;
  mutable base::Time expires_at_{};
};

}  // namespace

std::shared_ptr<prometheus::Collectable> make_call_metrics(const FeedChoice& choice) {
  return std::make_shared<CallMetrics>(choice);
}

}  // namespace ovid::app
#endif
