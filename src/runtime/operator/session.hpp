#pragma once

// The client side of the operator channel. Commands and the simulator drive it through a Transport.
// Nothing here blocks: a function that waits takes a callback, which runs inside a later receive()
// or tick(). An operation that gives up throws base::CannotStart out of that call.

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "core/base/cannot_start.hpp"
#include "core/base/random.hpp"
#include "runtime/operator/health.hpp"
#include "runtime/operator/requests.hpp"

namespace ovid::app {

inline constexpr std::chrono::milliseconds kGridPollInterval{100};
inline constexpr base::Duration kStatusTimeout = std::chrono::milliseconds(2500);
inline constexpr base::Duration kRequestTimeout = std::chrono::seconds(15);
/// How long a survey waits for the other boxes once a member of the grid has replied.
inline constexpr base::Duration kSurveyGrace = std::chrono::milliseconds(250);

/// A command renews its transfers this often at the boxes that wait for their turn.
inline constexpr base::Duration kTransferKeepAliveInterval = std::chrono::seconds(5);

/// Each request comes with the name of its box.
template <typename Sent>
using BoxRequests = std::vector<std::pair<std::string, Sent>>;

/// By box.
using BoxErrors = std::map<std::string, std::string>;
/// "a, b: connection refused; c: no such name".
std::string summarize(const BoxErrors& errors);

/// The state of a grid, as the box with the newest layout and the most peers sees it.
struct Survey {
  cluster::Layout layout{};
  cluster::Reports reports{};  ///< a box's own report, if it has replied, replaces its peer's copy
  /// These may be brief. The reports of a box's peers are then present, but empty.
  std::map<std::string, rpc::Status::Reply> replies{};
  BoxErrors errors{};
  std::set<std::string> key_rejected_by{};

  GridHealth health() const { return {layout, reports}; }
  /// Why there is no layout; empty if there is one.
  std::string obstacle() const;
  /// The members that have replied, but have no session with this box, which has replied too.
  std::vector<std::string> unconnected_peers(const std::string& box) const;
  /// If running boxes are not connected, a clause that says so. It begins with a semicolon, and
  /// follows the reason for a wait or a refusal.
  std::string disconnection() const;
  /// The problems or the warnings of all members, each with the name of its box.
  rpc::Errors collect(rpc::Errors rpc::Status::Reply::*field) const;
};

class Transport : public base::RandomSource {
 public:
  virtual base::Time now() const = 0;
  /// Returns the id of the one rpc::Delivery that follows within `timeout`. A request is sent at
  /// most once, but may still arrive after its timeout.
  virtual std::uint64_t send(const std::string& box, rpc::Command command,
                             base::Duration timeout) = 0;
  virtual std::vector<std::string> box_names() const = 0;
  /// Adds the boxes of the layout that it did not know, and returns their names.
  virtual std::vector<std::string> discover(const cluster::Layout& layout) = 0;
  /// A line of progress for the operator. Called often, and with repeated lines.
  virtual void show(const std::string& line) = 0;

  /// This box had the best view in the last survey. The next one asks all others to be brief.
  std::string informant;
};

/// Of one command. Borrows the transport.
class OperatorSession {
 public:
  using Next = std::function<void()>;
  using OnSurvey = std::function<void(const Survey&)>;

  explicit OperatorSession(Transport& transport) : transport_(transport) {}

  Transport& transport() { return transport_; }
  base::Time now() const { return transport_.now(); }
  /// Random, and never 0.
  std::uint64_t new_token() { return transport_.next() | 1; }

  /// `done` gets an rpc::Response<Sent>.
  template <typename Sent, typename Done>
  void ask(const std::string& box, Sent command, Done done,  // NOLINT(*-value-param)
           base::Duration timeout = kRequestTimeout) {
    send(box, std::move(command), timeout,
         [done](const rpc::Delivery& delivery) { done(response_of<Sent>(delivery)); });
  }
  /// Sends the requests concurrently, as far as the connection to each box has room. `done` gets a
  /// vector of rpc::Response<Sent> in the same order, and runs at once if there are no requests.
  template <typename Sent, typename Done>
  void ask_all(const BoxRequests<Sent>& requests, Done done,  // NOLINT(*-value-param)
               base::Duration timeout = kRequestTimeout) {
    send_all({requests.begin(), requests.end()}, timeout, [done](const Deliveries& deliveries) {
      std::vector<rpc::Response<Sent>> responses;
      responses.reserve(deliveries.size());
      for (const rpc::Delivery& each : deliveries) responses.push_back(response_of<Sent>(each));
      done(responses);
    });
  }
  void after(base::Duration delay, Next next);
  void survey(OnSurvey done, base::Duration grace = kSurveyGrace);
  /// Surveys the grid. Calling `again` repeats that after kGridPollInterval.
  void poll(const std::function<void(const Survey&, const Next& again)>& review);

  // For the driver.
  void receive(const rpc::Delivery& delivery);
  /// Due at deadline().
  void tick();
  base::Time deadline() const { return timers_.empty() ? base::kNever : timers_.begin()->first; }

 private:
  using OnDelivery = std::function<void(const rpc::Delivery&)>;
  using Deliveries = std::vector<rpc::Delivery>;
  class Surveying;
  struct Batch;

  template <typename Sent>
  static rpc::Response<Sent> response_of(const rpc::Delivery& delivery) {
    auto response = rpc::decode<Sent>(delivery);
    if (response.error == rpc::kNotPermitted)
      throw base::CannotStart("box " + delivery.box + ": " + response.error);
    return response;
  }
  void send_all(BoxRequests<rpc::Command> requests, base::Duration timeout,
                std::function<void(const Deliveries&)> done);
  void send_next(const std::shared_ptr<Batch>& batch, const std::string& box);
  void send(const std::string& box, rpc::Command command, base::Duration timeout, OnDelivery done);

  Transport& transport_;
  std::map<std::uint64_t, OnDelivery> requests_;  // open ones, by id
  std::multimap<base::Time, Next> timers_;
};

/// Limits how long an operation retries without making progress. Borrows the transport.
class RetryBudget {
 public:
  RetryBudget(Transport& transport, base::Duration limit) : transport_(transport), limit_(limit) {}
  /// Throws base::CannotStart with the error once the limit has passed since the first failure.
  void failed(const std::string& error);
  void reset() { first_failure_ = base::kNever; }

 private:
  Transport& transport_;
  const base::Duration limit_;
  base::Time first_failure_ = base::kNever;
};

}  // namespace ovid::app
