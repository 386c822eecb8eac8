#include "runtime/gateways/protocol/resp_server.hpp"

#include <algorithm>
#include <utility>

#include "runtime/gateways/protocol/resp_session.hpp"

namespace ovid::gateways {

RespServer::RespServer(cluster::Calls& to_store, Settings given)
    : calls(to_store),
      settings(std::move(given)),
      feed(calls, settings.agent, [this](const cluster::Notice& notice) { receive(notice); }),
      subscriptions(calls, settings.agent, settings.box + " " + settings.gateway, clients, feed) {}

std::unique_ptr<StreamSession> RespServer::open(std::uint64_t id, std::function<void()> on_output,
                                                std::string address) {
  return std::make_unique<RespSession>(*this, id, std::move(on_output), std::move(address));
}

std::string RespServer::refuse_connection() {
  ++counters.rejected_connections;
  return resp::error("ERR max number of clients reached");
}

void RespServer::set_passwords(std::vector<std::string> passwords) {
  settings.passwords = std::move(passwords);
}

void RespServer::begin_turn(base::Time now) {
  now_ = now;
  if (!std::exchange(has_begun_, true)) {
    started_ = now;
    if (isolated_at_) isolated_at_ = now;  // the first view can precede the first turn
    leader_watch_.restart(now);
  }
  waiters.run_timers(now);
  if (now < review_at_) return;
  review_at_ = is_isolated() ? now + base::Duration(kIsolationGrace) / 4 : base::kNever;
  for (const auto& [id, client] : clients) client->review_isolation();
}

void RespServer::end_turn() {
  is_retired_ ? subscriptions.release() : subscriptions.flush(now_);
}

void RespServer::show_members(Sentinel::View view) {
  view.is_connected = leader_watch_.update(view, !is_isolated(), now_);
  if (view.is_connected == is_isolated()) {
    isolated_at_ = view.is_connected ? std::nullopt : std::optional(now_);
    review_at_ = now_;
  }
  for (const Sentinel::Event& event : sentinel.update(std::move(view)))
    subscriptions.deliver(resp::command({event.channel, event.message}));
}

base::Time RespServer::deadline() const {
  return std::min(
      {waiters.deadline(), is_retired_ ? base::kNever : subscriptions.deadline(), review_at_});
}

void RespServer::receive(const cluster::Notice& notice) {
  if (notice.kind == cluster::Notice::Kind::NewLeader) return;
  if (notice.kind != cluster::Notice::Kind::Text) {
    waiters.wake_all(notice);
    if (!notice.concerns(Subscriptions::kSlot)) return;
    subscriptions.drop_all(notice.kind == cluster::Notice::Kind::Start);
  } else if (agents::redis::is_message_notice(notice.text)) {
    subscriptions.deliver(notice.text);
  } else if (notice.text == "*") {  // SWAPDB, FLUSHDB
    waiters.wake_all(notice);
  } else if (notice.text.starts_with('x')) {
    waiters.wake_readers(notice.text);
  } else if (!subscriptions.take_marker(notice.text)) {
    waiters.wake(notice.text);
  }
}

}  // namespace ovid::gateways
