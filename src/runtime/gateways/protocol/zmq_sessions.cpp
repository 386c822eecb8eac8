#include "runtime/gateways/protocol/zmq_sessions.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "core/base/check.hpp"
#include "ovid/agent/effects.hpp"

namespace ovid::gateways {
namespace {

constexpr std::size_t kEnvelopeFramesMax = 8;
constexpr std::size_t kEnvelopeFrameBytesMax = 255;
constexpr std::size_t kRequestOverheadBytes = 256;
constexpr std::size_t kSessionBufferedBytesMax = std::size_t{32} << 20;
constexpr std::size_t kZmqBufferedBytesMax = std::size_t{256} << 20;

cluster::Result refusal(std::string reason) {
  return {cluster::Outcome::NotExecuted, std::move(reason)};
}

}  // namespace

ZmqSessions::Session::Session(ZmqSessions& owner)
    : caller(owner.calls_, owner.agent_, [this, &owner](cluster::Result result) {
        base::check(!started.empty() && !started.front().result, "a result has its request");
        owner.charge(*this, started.front(), result.text.size());
        started.front().result = std::move(result);
        collect_results();
      }) {}

void ZmqSessions::Session::collect_results() {
  while (!started.empty() && started.front().result) done.push_back(started.pop_front());
}

ZmqSessions::ZmqSessions(cluster::Calls& calls, std::string agent,
                         std::function<void(std::string)> warn)
    : calls_(calls), agent_(std::move(agent)), warn_(std::move(warn)) {}

ZmqSessions::Request ZmqSessions::parse(const Frames& frames) {
  base::check(!frames.empty(), "a message has a frame");
  Request request;
  for (std::size_t i = 0; i < std::min(frames.size() - 1, kEnvelopeFramesMax); ++i) {
    if (frames[i].size() > kEnvelopeFrameBytesMax) break;
    if (!frames[i].empty()) continue;
    for (std::size_t j = 0; j <= i; ++j) request.envelope.emplace_back(frames[j]);
    break;
  }
  if (request.envelope.size() + 1 != frames.size())
    request.result = refusal("a request must be one frame, after an optional envelope");
  else if (frames.back().size() > agent::kContentsBytesMax)
    request.result =
        refusal(fmt::format("request exceeds the limit of {} bytes", agent::kContentsBytesMax));
  else
    request.body = frames.back();
  return request;
}

/// A ROUTER socket cannot pause one client. Beyond the limits its requests are refused, and beyond
/// twice the limits, where even the refusals pile up, they are dropped.
void ZmqSessions::receive(const std::string& client, const Frames& frames) {
  if (const auto old = sessions_.find(client); old != sessions_.end() && old->second.gone)
    disconnect(client);
  Session& session = sessions_.try_emplace(client, *this).first->second;
  const auto exceeds = [&](std::size_t factor) {
    return session.buffered > factor * kSessionBufferedBytesMax ||
           (session.buffered > 0 && buffered_ > factor * kZmqBufferedBytesMax);
  };
  if (exceeds(2)) return warn_("dropping the requests of a client with too many unread replies");
  Request request = parse(frames);
  if (stopping_ || exceeds(1)) {
    std::string().swap(request.body);
    request.result =
        refusal(stopping_ ? "the box is shutting down" : "too many unanswered requests");
  }
  charge(session, request, kRequestOverheadBytes + request.body.size());
  for (const std::string& frame : request.envelope) charge(session, request, frame.size());
  session.waiting.push_back(std::move(request));
}

void ZmqSessions::charge(Session& session, Request& request, std::size_t bytes) {
  request.bytes += bytes;
  session.buffered += bytes;
  buffered_ += bytes;
}

void ZmqSessions::disconnect(const std::string& client) {
  if (const auto ended = sessions_.extract(client)) buffered_ -= ended.mapped().buffered;
}

bool ZmqSessions::has_requests() const {
  return std::ranges::any_of(
      sessions_, [](const auto& each) { return !each.second.gone && each.second.buffered > 0; });
}

bool ZmqSessions::can_run() const {
  return std::ranges::any_of(
      sessions_, [](const auto& each) { return each.second.gone || each.second.can_start(); });
}

void ZmqSessions::run() {
  for (auto each = sessions_.begin(); each != sessions_.end();) {
    Session& session = each->second;
    if (session.gone || session.buffered == 0) {
      buffered_ -= session.buffered;
      each = sessions_.erase(each);
      continue;
    }
    while (session.can_start()) {
      Request request = session.waiting.pop_front();
      if (!request.result) session.caller.call(std::exchange(request.body, {}));
      session.started.push_back(std::move(request));
    }
    session.collect_results();
    ++each;
  }
  base::check(!sessions_.empty() || buffered_ == 0, "only sessions hold buffers");
}

bool ZmqSessions::flush(const Send& send) {
  bool replies_left = false;
  Frames frames;
  for (auto& [client, session] : sessions_) {
    while (!session.gone && !session.done.empty()) {
      const Request& request = session.done.front();
      const cluster::Outcome outcome = request.result->outcome;
      frames.assign(request.envelope.begin(), request.envelope.end());
      if (outcome != cluster::Outcome::Replied) {
        frames.emplace_back("error");
        frames.emplace_back(outcome == cluster::Outcome::Unknown ? "unknown" : "not-executed");
      }
      frames.emplace_back(request.result->text);
      const Sent sent = send(client, frames);
      session.gone = sent == Sent::Gone;
      replies_left |= sent == Sent::Later;
      if (sent != Sent::Yes) break;
      session.buffered -= request.bytes;
      buffered_ -= request.bytes;
      session.done.pop_front();
    }
  }
  return replies_left;
}

}  // namespace ovid::gateways
