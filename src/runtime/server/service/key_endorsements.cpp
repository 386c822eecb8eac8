#include "runtime/server/service/key_endorsements.hpp"

#include <utility>

#include "replication/cluster/layout/codec.hpp"

namespace ovid::app {

KeyEndorsements::KeyEndorsements(Parts parts) : parts_(std::move(parts)) {
  parts_.loop.on_request(std::bind_front(&KeyEndorsements::serve, this), net::Topic::Members);
}

void KeyEndorsements::follow(const std::vector<config::Configuration>& applied, KeySet trusted) {
  // A change may still be aborted, so the keys of its file do not count as applied yet.
  if (!applied.empty()) once_applied_.merge(box_keys_of(applied.front()));
  offered_ = std::move(trusted);
  for (const std::string& key : once_applied_) offered_.erase(key);
  const std::string latest = applied.empty() ? "" : file_fingerprint(applied.back());
  if (std::exchange(fingerprint_, latest) == latest) return;
  received_.clear();
  ask_one_of({});
}

KeySet KeyEndorsements::received() const {
  KeySet all;
  for (const auto& [box, keys] : received_) all.insert(keys.begin(), keys.end());
  return all;
}

void KeyEndorsements::ask_one_of(const std::vector<net::Member>& members) try {
  if (members.empty()) {
    inquiries_.reset();
    awaits_reply_ = false;
  } else if (!awaits_reply_) {
    if (!inquiries_)
      inquiries_.emplace(parts_.loop, parts_.context, parts_.key,
                         std::bind_front(&KeyEndorsements::hear, this));
    inquiries_->close_idle_connections();
    inquiries_->ask(members[requests_++ % members.size()], fingerprint_, net::Topic::Members);
    awaits_reply_ = true;
  }
} catch (const base::CannotStart& error) {
  MemberDiscovery::warn(parts_.loop, error);
}

void KeyEndorsements::serve(const net::OperatorRequest& request) const {
  const bool agrees = !fingerprint_.empty() && request.body == fingerprint_;
  parts_.loop.respond(request.reply_to, agrees ? cluster::encode(offered_) : std::string());
}

void KeyEndorsements::hear(const rpc::Delivery& delivery) {
  awaits_reply_ = false;
  const std::optional<KeySet> keys = cluster::decode<KeySet>(delivery.body);
  if (keys && std::exchange(received_[delivery.box], *keys) != *keys)
    parts_.on_change(delivery.box);
}

}  // namespace ovid::app
