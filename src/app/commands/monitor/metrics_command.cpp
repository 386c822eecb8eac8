#include "app/commands/monitor/metrics_command.hpp"

#include <string>
#include <vector>

#include "core/base/cannot_start.hpp"
#include "core/base/numbers.hpp"
#include "platform/cli/arguments.hpp"
#include "runtime/server/options/address_options.hpp"

#ifdef OVID_HAS_PROMETHEUS
#include <chrono>
#include <memory>
#include <mutex>
#include <utility>

#include <fmt/format.h>
#include <prometheus/collectable.h>
#include <prometheus/exposer.h>
#include <prometheus/metric_family.h>

#include "analysis/feed/metrics.hpp"
#include "app/commands/monitor/call_metrics.hpp"
#include "app/commands/monitor/feed_news.hpp"
#include "platform/os/journal.hpp"
#include "platform/zeromq/feed_listener.hpp"
#include "platform/zeromq/resolver.hpp"
#include "replication/config/box_reader.hpp"
#endif

namespace ovid::app {
namespace {

/// "host", "host:port", "::", "[::]" or "[::]:port".
Take take_listen_address(MetricsOptions& options) {
  return [&options](const std::string& called, const std::vector<std::string>& texts) {
    for (const std::string& text : texts) {
      refuse_url(called, text, true);
      std::string host = text;
      const std::size_t colon = text.rfind(':');
      if (colon != std::string::npos && (colon == text.find(':') || text[colon - 1] == ']')) {
        const auto port = base::read_integer(text.substr(colon + 1), 1, 65535);
        if (!port) refuse(called, text, "has no port from 1 to 65535");
        options.port = *port;
        host.resize(colon);
      }
      if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
      if (host.empty()) refuse(called, text, "has no host; 0.0.0.0 stands for all interfaces");
      options.host = host;
    }
  };
}

}  // namespace

void declare_metrics(CLI::App& metrics, MetricsOptions& options) {
  declare_feeds(metrics, options.feeds);
  add_integer(metrics, "--port", options.port, 1, 65535,
              "port of the scrape endpoint: http://HOST:PORT/metrics");
  add(metrics, "--listen", "HOST[:PORT]", take_listen_address(options),
      "address of that endpoint, which has no authentication")
      .shown_default(options.host);
}

#ifdef OVID_HAS_PROMETHEUS
namespace {

using namespace std::chrono_literals;

prometheus::MetricType type_of(feed::MetricType type) {
  switch (type) {
    case feed::MetricType::Counter:
      return prometheus::MetricType::Counter;
    case feed::MetricType::Gauge:
      return prometheus::MetricType::Gauge;
    case feed::MetricType::Histogram:
      return prometheus::MetricType::Histogram;
  }
  return prometheus::MetricType::Untyped;
}

prometheus::ClientMetric metric_of(const feed::Series& series, std::span<const double> bounds,
                                   const observe::Names& names) {
  prometheus::ClientMetric metric;
  metric.label.push_back({"node", names.of(series.node)});
  if (series.peer) metric.label.push_back({"peer", names.of(*series.peer)});
  if (!series.group.empty()) metric.label.push_back({"group", series.group});
  if (!series.reason.empty()) metric.label.push_back({"reason", std::string(series.reason)});
  // The type of the family says which of these counts.
  metric.counter.value = metric.gauge.value = metric.histogram.sample_sum = series.value;
  metric.histogram.sample_count = series.histogram.count;
  for (std::size_t i = 0; i < bounds.size(); ++i)
    metric.histogram.bucket.push_back({series.histogram.up_to[i], bounds[i]});
  return metric;
}

/// Filled by the thread that listens to the nodes, collected by those of the web server.
class Shared : public prometheus::Collectable {
 public:
  /// Takes what there is, and waits for it.
  void update(net::FeedListener& listener, FeedNews& news) {
    auto object = listener.next(1s);
    // Before the rest is read, so that nothing of a node comes after its end.
    const auto changes = listener.take_changes();
    const std::lock_guard lock(mutex_);
    const bool was_per_node_only = metrics_.per_node_only();
    for (; object; object = listener.next(0ms))
      if (const auto told = news.read(*object)) metrics_.take(*told);
    for (const auto& each : changes) {
      if (const auto node = news.lost(each)) metrics_.forget(*node);
      news.tell(each);
    }
    if (metrics_.per_node_only() && !was_per_node_only)
      print_diagnostic(base::Severity::Warning,
                       fmt::format("ovid: more than {} series: aggregating per node, without the "
                                   "peer and reason labels\n",
                                   feed::Metrics::kSeriesMax));
  }

  std::vector<prometheus::MetricFamily> Collect() const override {
    const std::lock_guard lock(mutex_);
    std::vector<prometheus::MetricFamily> families;
    for (const feed::Family& each : metrics_.families()) {
      prometheus::MetricFamily family{
          std::string(each.name), std::string(each.help), type_of(each.type), {}};
      for (const feed::Series& series : each.series)
        family.metric.push_back(metric_of(series, each.bounds, metrics_.names()));
      families.push_back(std::move(family));
    }
    return families;
  }

 private:
  mutable std::mutex mutex_;
  feed::Metrics metrics_;
};

/// Numeric, because the web server gives other meanings to some names.
config::Endpoint scrape_address(const MetricsOptions& options) {
  const auto port = static_cast<std::uint16_t>(options.port);
  if (net::is_numeric_host(options.host)) return {options.host, port};
  const std::vector<std::string> addresses = net::resolve(options.host, 10s).addresses;
  if (addresses.empty()) throw base::CannotStart("cannot resolve host " + options.host);
  return {addresses.front(), port};
}

std::unique_ptr<prometheus::Exposer> serve(const config::Endpoint& address) try {
  return std::make_unique<prometheus::Exposer>(config::address_text(address));
} catch (const std::runtime_error&) {  // says no more than this
  throw base::CannotStart(
      fmt::format("cannot listen on port {} of {}", address.port, address.host));
}

}  // namespace

int run_metrics(const MetricsOptions& options) {
  const auto shared = std::make_shared<Shared>();
  const auto calls = options.feeds.service ? make_call_metrics(options.feeds) : nullptr;
  const config::Endpoint address = scrape_address(options);
  const auto server = serve(address);
  server->RegisterCollectable(shared);
  if (calls) server->RegisterCollectable(calls);
  zmq::context_t context = net::make_context();
  net::FeedListener listener = listen_to(context, options.feeds, {"figures_", "session_ended"});
  print_diagnostic(base::Severity::Info, fmt::format("ovid: metrics are at http://{}/metrics\n",
                                                     config::address_text(address)));
  for (FeedNews news(options.feeds);;) shared->update(listener, news);
}

#else

int run_metrics(const MetricsOptions&) {
  throw base::CannotStart("metrics was built without prometheus-cpp (prometheus-cpp-dev)");
}

#endif

}  // namespace ovid::app
