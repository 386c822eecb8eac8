#include "platform/zeromq/operator_client.hpp"

#include <algorithm>
#include <cerrno>
#include <map>
#include <utility>

#include <fmt/format.h>
#include <poll.h>

#include "platform/zeromq/curve.hpp"
#include "platform/zeromq/greeting.hpp"
#include "platform/zeromq/now.hpp"

namespace ovid::net {

const char* text_of(RequestError error) {
  switch (error) {
    case RequestError::None:
      return "no error";
    case RequestError::TooLarge:
      return "the request is too large";
    case RequestError::ResolverFailed:
      return "name resolution failed or timed out";
    case RequestError::NoSuchName:
      return "no such host name";
    case RequestError::NoRoute:
      return "no route to host";
    case RequestError::ConnectTimeout:
      return "connection timed out";
    case RequestError::Refused:
      return "connection refused";
    case RequestError::NoHandshake:
      return "no handshake (the process is stalled, or is not the expected box)";
    case RequestError::MechanismMismatch:
      return "only one side uses keys";
    case RequestError::KeyRejected:
      return "the key was rejected";
    case RequestError::OtherVersion:
      return "incompatible version of Ovid";
    case RequestError::NotServed:
      return "the node does not serve this request";
    case RequestError::ConnectionLost:
      return "connection lost before the reply";
    case RequestError::ReplyTimeout:
      return "no reply in time";
  }
  return "unknown error";
}

/// The connection to one box, and its open requests. A plain TCP connect precedes each handshake,
/// because libzmq does not report why a connect has failed.
class OperatorClient::Channel {
 public:
  Channel(OperatorClient& client, Member box) : client_(client), box_(std::move(box)) {}

  const Member& box() const { return box_; }
  bool is_idle() const { return requests_.empty(); }

  void add(const OperatorHeader& header, std::string body, base::Time deadline) {
    requests_[header.id] = {header, std::move(body), deadline};
  }

  base::Time deadline() const {
    base::Time first = step_deadline_;
    for (const auto& [id, request] : requests_) first = std::min(first, request.deadline);
    return first;
  }

  void resolved(const Resolution& result) {
    if (step_ != Step::Resolve) return;
    for (const std::string& host : result.addresses) {
      const Address address{host, box_.address.port};
      if (box_.keys.empty()) candidates_.push_back({address, ""});
      for (const std::string& key : box_.keys) candidates_.push_back({address, key});
    }
    try_next(result.no_such_name ? RequestError::NoSuchName : RequestError::ResolverFailed);
  }

  void advance() {
    read_monitor();
    if (step_ == Step::Idle && !requests_.empty()) begin();
    if (step_ == Step::Connect) read_probe();
    if (step_ == Step::Greet) compare_mechanisms();
    if (now() >= step_deadline_) try_next(timeout_error());
    if (step_ == Step::Ready) {
      for (auto& [id, request] : requests_)
        if (!request.sent && !transmit(request)) break;
      read_replies();
    }
    // After a timeout, the box may have a new address.
    const bool expired =
        fail(timeout_error(), [](const Request& request) { return now() >= request.deadline; });
    if (expired && requests_.empty() && step_ == Step::Ready) enter(Step::Idle);
  }

 private:
  enum class Step : std::uint8_t { Idle, Resolve, Connect, Greet, Handshake, Ready };
  struct Request {
    OperatorHeader header;
    std::string body;
    base::Time deadline;
    bool sent = false;
  };
  struct Candidate {
    Address address;
    std::string key;
  };

  void enter(Step step) {
    step_ = step;
    const bool waits = step != Step::Idle && step != Step::Ready;
    step_deadline_ = waits ? now() + client_.step_timeout_ : base::kNever;
    if (step == Step::Greet || step == Step::Ready) return;
    probe_ = {};
    monitor_.reset();
    dealer_.close();
  }

  RequestError timeout_error() const {
    if (step_ == Step::Ready) return RequestError::ReplyTimeout;
    if (step_ == Step::Greet || step_ == Step::Handshake) return RequestError::NoHandshake;
    return step_ == Step::Connect ? RequestError::ConnectTimeout : RequestError::ResolverFailed;
  }

  template <typename Predicate>
  bool fail(RequestError error, const Predicate& applies) {
    return 0 < std::erase_if(requests_, [&](const auto& each) {
             if (!applies(each.second)) return false;
             client_.responses_.push_back({each.first, box_.name, error});
             return true;
           });
  }

  void begin() {
    enter(Step::Resolve);
    candidates_.clear();
    furthest_ = RequestError::None;
    if (is_numeric_host(box_.address.host)) return resolved({{box_.address.host}});
    client_.resolver_.look_up(box_.address.host);
  }

  static RequestError connect_error(int error) {
    return error == ECONNREFUSED || error == ECONNRESET ? RequestError::Refused
                                                        : RequestError::NoRoute;
  }

  void try_next(RequestError error) {
    furthest_ = std::max(furthest_, error);
    while (!candidates_.empty()) {
      enter(Step::Connect);
      current_ = candidates_.front();
      candidates_.pop_front();
      probe_ = disk::Descriptor(begin_connection(current_.address));
      if (probe_) return client_.epoll_.watch_writable(probe_.number(), 0);
      furthest_ = std::max(furthest_, connect_error(errno));
    }
    enter(Step::Idle);
    fail(furthest_, [](const Request&) { return true; });
  }

  void read_probe() {
    if (const int error = connection_error(probe_.number())) return try_next(connect_error(error));
    if (!is_connected(probe_.number())) return;
    enter(Step::Greet);
    begin_mechanism_check(probe_.number());
  }

  void compare_mechanisms() {
    switch (check_mechanism(probe_.number(), client_.key_.has_value())) {
      case MechanismCheck::Pending:
        return;
      case MechanismCheck::Same:
        return begin_handshake();
      case MechanismCheck::Different:
        return try_next(RequestError::MechanismMismatch);
      case MechanismCheck::NoZmtp:
        return try_next(RequestError::NoHandshake);
    }
  }

  void begin_handshake() {
    enter(Step::Handshake);
    dealer_ = zmq::socket_t(client_.context_, zmq::socket_type::dealer);
    dealer_.set(zmq::sockopt::linger, 0);
    dealer_.set(zmq::sockopt::reconnect_ivl, kReconnectNever);
    dealer_.set(zmq::sockopt::maxmsgsize, std::int64_t{kOperatorBytesMax + kCurveOverheadBytes});
    dealer_.set(zmq::sockopt::ipv6, current_.address.is_ipv6());
    keep_alive(dealer_);
    if (client_.key_) use_curve_client(dealer_, *client_.key_, current_.key);
    monitor_.emplace(
        client_.context_, dealer_,
        fmt::format("operator.{}.{}", dealer_.handle(), now().time_since_epoch().count()),
        ZMQ_EVENT_HANDSHAKE_SUCCEEDED | kHandshakeFailureEvents | ZMQ_EVENT_DISCONNECTED |
            ZMQ_EVENT_CLOSED);
    client_.epoll_.watch(monitor_->descriptor(), 0);
    client_.epoll_.watch(dealer_.get(zmq::sockopt::fd), 0);
    const std::string endpoint = "tcp://" + text_of(current_.address);
    if (TEMP_FAILURE_RETRY(zmq_connect(dealer_.handle(), endpoint.c_str())) != 0)
      return try_next(RequestError::NoRoute);
    read_monitor();
  }

  static RequestError handshake_error(const MonitorEvent& event) {
    const HandshakeFailure failure = handshake_failure_of(event);
    if (failure == HandshakeFailure::KeyRejected) return RequestError::KeyRejected;
    return event.kind == ZMQ_EVENT_CLOSED ? RequestError::Refused : RequestError::NoHandshake;
  }

  void read_monitor() {
    while (const auto event = monitor_ ? monitor_->next() : std::nullopt) {
      if (event->kind == ZMQ_EVENT_HANDSHAKE_SUCCEEDED) {
        enter(Step::Ready);
      } else if (step_ == Step::Handshake) {
        try_next(handshake_error(*event));
      } else {
        read_replies();
        fail(RequestError::ConnectionLost, [](const Request& request) { return request.sent; });
        enter(Step::Idle);
      }
    }
  }

  bool transmit(Request& request) {
    zmq::message_t header(encode(request.header));
    if (net::send(dealer_, header, true) != Sent::Yes) return false;
    const std::string body = std::exchange(request.body, {});
    std::string_view rest = body;
    do {
      zmq::message_t chunk(rest.substr(0, kOperatorChunkBytes));
      rest.remove_prefix(chunk.size());
      net::send(dealer_, chunk, !rest.empty());
    } while (!rest.empty());
    request.sent = true;
    return true;
  }

  void read_replies() {
    for (zmq::message_t frame; net::receive(dealer_, frame);) {
      const auto header = decode_operator_header(view_of(frame));
      Response response{0, box_.name, frame.more() ? RequestError::None : RequestError::NotServed};
      while (frame.more() && net::receive(dealer_, frame)) response.body = view_of(frame);
      if (!header || requests_.erase(header->id) == 0) continue;
      response.id = header->id;
      if (header->version != kOperatorVersion) response.error = RequestError::OtherVersion;
      client_.responses_.push_back(std::move(response));
    }
  }

  OperatorClient& client_;
  const Member box_;
  std::map<std::uint64_t, Request> requests_;  // by id
  Step step_ = Step::Idle;
  base::Time step_deadline_ = base::kNever;
  Candidate current_;
  std::deque<Candidate> candidates_;            // not tried yet
  RequestError furthest_ = RequestError::None;  // of the candidate that got furthest
  disk::Descriptor probe_;
  zmq::socket_t dealer_;
  std::optional<Monitor> monitor_;
};

OperatorClient::OperatorClient(zmq::context_t& context, std::optional<KeyPair> key,
                               base::Duration step_timeout)
    : context_(context), key_(std::move(key)), step_timeout_(step_timeout) {
  epoll_.watch(resolver_.descriptor(), 0);
}

OperatorClient::~OperatorClient() = default;

std::uint64_t OperatorClient::send(const Member& box, std::string request, base::Duration timeout,
                                   Topic topic) try {
  const std::uint64_t id = ++last_id_;
  if (request.size() > kOperatorBytesMax) {
    responses_.push_back({id, box.name, RequestError::TooLarge});
    return id;
  }
  auto channel = std::ranges::find(channels_, box, &Channel::box);
  if (channel == channels_.end())
    channel = channels_.insert(channel, std::make_unique<Channel>(*this, box));
  (*channel)->add({.topic = topic, .id = id}, std::move(request), now() + timeout);
  (*channel)->advance();
  return id;
} catch (const zmq::error_t& error) {
  cannot_start(error);
}

std::optional<Response> OperatorClient::receive(base::Duration wait) {
  const base::Time end = now() + wait;
  for (advance(); responses_.empty(); advance()) {
    if (now() >= end) return std::nullopt;
    sleep_until(std::min(end, deadline()));
  }
  Response response = std::move(responses_.front());
  responses_.pop_front();
  return response;
}

std::vector<Response> OperatorClient::ask(const std::vector<Member>& boxes,
                                          const std::string& request, base::Duration timeout,
                                          Topic topic) {
  const std::uint64_t first = last_id_ + 1;
  for (const Member& box : boxes) send(box, request, timeout, topic);
  std::vector<Response> responses(boxes.size());
  std::deque<Response> earlier;
  for (std::size_t missing = boxes.size(); missing > 0;) {
    auto response = receive(timeout);
    if (!response) continue;
    if (const std::uint64_t id = response->id; id >= first) {
      responses[id - first] = *std::move(response);
      --missing;
    } else {
      earlier.push_back(*std::move(response));
    }
  }
  responses_.insert(responses_.begin(), earlier.begin(), earlier.end());
  return responses;
}

void OperatorClient::close_idle_connections() {
  std::erase_if(channels_, [](const auto& channel) { return channel->is_idle(); });
}

base::Time OperatorClient::deadline() const {
  base::Time first = responses_.empty() ? base::kNever : base::Time{};
  for (const auto& channel : channels_) first = std::min(first, channel->deadline());
  return first;
}

void OperatorClient::advance() try {
  if (!responses_.empty()) return;
  epoll_.ready();
  for (const auto& [host, result] : resolver_.take())
    for (const auto& channel : channels_)
      if (channel->box().address.host == host) channel->resolved(result);
  for (const auto& channel : channels_) channel->advance();
} catch (const zmq::error_t& error) {
  cannot_start(error);
}

void OperatorClient::sleep_until(base::Time end) {
  const auto left = std::clamp<base::Duration>(end - now(), {}, std::chrono::minutes(1));
  pollfd item{descriptor(), POLLIN, 0};
  poll(&item, 1, static_cast<int>(std::chrono::ceil<std::chrono::milliseconds>(left).count()));
}

}  // namespace ovid::net
