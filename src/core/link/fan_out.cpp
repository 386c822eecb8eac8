#include "core/link/fan_out.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace ovid::link {

/// A batch counts towards the limit until all of it is acknowledged, so several must fit.
FanOut::FanOut(const Config& config, std::vector<Link>& links)
    : bytes_max_(config.unacked_bytes_max),
      batch_bytes_(std::max(config.long_bodies ? bytes_max_ / 8 : 0, wire::kBodyBytesFull)),
      links_(links),
      writer_(config.self) {}

void FanOut::join(base::NodeId peer) {
  seal();
  peers_.insert(peer);
}

void FanOut::leave(base::NodeId peer) {
  seal();
  peers_.erase(peer);
}

void FanOut::send(base::NodeId to, std::string_view contents) {
  if (!peers_.contains(to)) return;
  if (whom_.size() != 1 || !whom_.contains(to)) {
    seal();
    whom_.insert(to);
    begin();
  }
  add(contents);
}

void FanOut::send(const base::NodeSet& to, std::string_view contents) {
  if (to.empty()) return;
  address(to);
  add(contents);
}

void FanOut::send(const base::NodeSet& to, wire::BodyWriter records) {
  if (to.empty()) return;
  if (writer_.size() + records.size() > wire::kBodyBytesMax) seal();
  address(to);
  writer_.append(std::move(records));
  if (writer_.full()) seal();
}

void FanOut::address(const base::NodeSet& to) {
  if (whom_ == to) return;
  seal();
  whom_ = to;
  begin();
}

void FanOut::broadcast(std::string_view contents) {
  if (peers_.empty()) return;
  if (whom_.size() != peers_.size()) {
    seal();
    whom_ = peers_;
    begin();
  }
  add(contents);
}

void FanOut::begin() {
  room_ = bytes_max_;
  for (const base::NodeId peer : whom_)
    room_ = std::min(room_, bytes_max_ - std::min(bytes_max_, links_[peer.value].unacked_bytes()));
}

/// While a batch waits, acknowledgements make room, and nothing takes any.
bool FanOut::congests() const {
  const std::size_t bytes = unsealed_bytes();
  if (bytes == 0 || bytes < room_) return false;
  return std::any_of(whom_.begin(), whom_.end(), [&](base::NodeId peer) {
    return links_[peer.value].unacked_bytes() + bytes >= bytes_max_;
  });
}

bool FanOut::seal_if_it_leaves() {
  for (const base::NodeId peer : whom_) {
    if (!links_[peer.value].takes(writer_.size())) continue;
    seal();
    return true;
  }
  return false;
}

/// A long message may fill several batches.
void FanOut::add(std::string_view contents) {
  const auto add_piece = [this](const wire::Record& record) {
    if (writer_.size() >= batch_bytes_) {
      give();
      begin();
    }
    writer_.add(record);
  };
  if (contents.size() <= wire::kPieceBytesMax) [[likely]] {
    writer_.add({contents});
  } else {
    writer_.reserve(std::min(contents.size(), batch_bytes_ + wire::kPieceBytesMax));
    wire::for_each_piece(contents, add_piece);
  }
  if (writer_.full()) seal();
}

void FanOut::seal() {
  if (writer_.count() > 0) give();
  whom_.clear();
}

void FanOut::give() {
  const std::uint32_t count = writer_.count();
  const std::uint32_t messages = writer_.messages();
  const Batch batch{writer_.take(), count, messages};
  for (const base::NodeId peer : whom_) links_[peer.value].push(batch);
}

}  // namespace ovid::link
