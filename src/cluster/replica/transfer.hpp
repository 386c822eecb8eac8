#pragma once

// Moves a list of values, such as a snapshot, to a disk or to another box in chunks of bounded
// size.
//
//   chunk = *("+ " string " " / "= " string " ") ["end"]   ; "+": the value continues

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cluster/replica/context.hpp"

namespace ovid::cluster {

class Chunker {
 public:
  explicit Chunker(base::Rope values) : values_(std::move(values)) {}
  bool done() const { return at_ > values_.size(); }
  /// Releases the values that it has consumed.
  std::string next(std::size_t bytes);

 private:
  base::Rope values_;
  std::size_t at_ = 0;
};

class Assembler {
 public:
  /// The values, after the last chunk.
  std::optional<base::Rope> add(std::string_view chunk);

 private:
  base::Rope values_;
  std::string partial_;
};

/// The receiver asks for each chunk, a few ahead, so a transfer never floods a link.
class Download {
 public:
  Download(Context& box, BoxNumber from, Fetch first);
  std::optional<base::Rope> receive(const Chunk& chunk);
  bool failed() const;
  Version move() const { return fetch_.move; }

 private:
  void ask();

  Context& box_;
  BoxNumber from_;
  Fetch fetch_;
  std::uint64_t received_ = 0;
  base::Time progress_at_;
  Assembler assembler_;
};

class Uploads {
 public:
  explicit Uploads(Context& box) : box_(box) {}
  void open(BoxNumber to, const Fetch& fetch, base::Rope values);
  void serve(BoxNumber to, const Fetch& fetch);
  void expire();

 private:
  struct Upload {
    std::uint64_t transfer;
    Chunker chunker;
    base::Time asked_at;
    std::uint64_t sent = 0;
  };
  Context& box_;
  std::map<std::pair<BoxNumber, GroupId>, Upload> uploads_;  // by receiver
};

}  // namespace ovid::cluster
