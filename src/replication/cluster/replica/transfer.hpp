#pragma once

// Moves a list of values, such as a snapshot, to another box in chunks of bounded size.
//
//   chunk = *("+ " string " " / "= " string " ") ["end"]   ; "+": the value continues

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "replication/cluster/replica/context.hpp"

namespace ovid::cluster {

class Chunker {
 public:
  explicit Chunker(base::PieceStream values) : values_(std::move(values)) {}
  bool done() const { return done_; }
  /// Releases the values that it has consumed.
  std::string next(std::size_t bytes);
  /// About how many more chunks of this size there are; 0 only if it is done.
  std::uint64_t remaining(std::size_t bytes) const;
  std::size_t unsent_bytes() const { return values_.bytes() + split_.size(); }
  base::PieceStream take_rest() { return std::exchange(values_, {}); }

 private:
  base::PieceStream values_;
  base::Bytes split_;  // The rest of a value that the last chunk has begun.
  bool done_ = false;
};

class Assembler {
 public:
  /// The values, after the last chunk.
  std::optional<base::Rope> add(std::string_view chunk);
  base::Rope take_values() { return std::exchange(values_, {}); }
  bool empty() const { return values_.empty() && partial_.empty(); }

 private:
  base::Rope values_;
  std::string partial_;
};

/// The receiver asks for each chunk, within the budget of its box.
class Download {
 public:
  Download(Context& box, BoxNumber from, Fetch first);
  ~Download() { box_.transfers.close(ticket_); }
  Download(const Download&) = delete;
  Download& operator=(const Download&) = delete;

  /// Returns the values after the last chunk. The owner must then destroy the download.
  std::optional<base::Rope> receive(const Chunk& chunk);
  /// Removes the values that have arrived so far, which receive() then leaves out.
  base::Rope take_values() { return assembler_.take_values(); }
  void set_paused(bool is_paused) { box_.transfers.set_paused(ticket_, is_paused); }
  bool failed() const { return !box_.up.contains(from_) || !box_.transfers.is_open(ticket_); }
  Version move() const { return fetch_.move; }
  BoxNumber source() const { return from_; }
  const Fetch& request() const { return fetch_; }
  void check_invariants() const;

 private:
  Context& box_;
  BoxNumber from_;
  Fetch fetch_;
  TransferBudget::Ticket ticket_;
  std::uint64_t received_ = 0;
  std::uint64_t checksum_ = 0;
  Assembler assembler_;
  bool is_complete_ = false;
};

inline std::string refusal_of(const Fetch& fetch) {
  return tagged(Chunk{fetch.receiver, fetch.transfer, fetch.index});
}

class Uploads {
 public:
  explicit Uploads(Context& box) : box_(box) {}
  void open(BoxNumber to, const Fetch& fetch, base::PieceStream values);
  /// Always replies.
  void serve(BoxNumber to, const Fetch& fetch);
  void expire();
  void close_all();
  /// Returns the most that one upload has left. That stays in memory even if it is overwritten.
  std::size_t unsent_bytes() const;

 private:
  struct Upload {
    std::uint64_t transfer;
    Chunker chunker;
    std::uint64_t checksum = 0;
    std::uint64_t sent = 0;
  };
  Context& box_;
  /// The receiver, and whether it is a move: a relay also catches up on its own.
  using Key = std::tuple<BoxNumber, GroupId, bool>;
  std::map<Key, Upload> uploads_;
};

}  // namespace ovid::cluster
