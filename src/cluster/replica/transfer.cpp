#include "cluster/replica/transfer.hpp"

#include <algorithm>
#include <chrono>

namespace ovid::cluster {
namespace {

constexpr int kChunksAhead = 4;
constexpr base::Duration kTransferTimeout = std::chrono::seconds(4);

}  // namespace

std::string Chunker::next(std::size_t bytes) {
  base::FieldWriter chunk;
  while (bytes > 0 && at_ < values_.size()) {
    base::Bytes& value = values_[at_];
    const std::size_t size = std::min(bytes, value.size());
    const bool complete = size == value.size();
    chunk.word(complete ? "=" : "+").string(value.view().substr(0, size));
    value = complete ? base::Bytes() : value.without_first(size);
    at_ += complete ? 1 : 0;
    bytes -= std::min(bytes, size + 4);
  }
  if (at_ == values_.size()) {
    chunk.word("end");
    ++at_;
  }
  return chunk.take();
}

std::optional<base::Rope> Assembler::add(std::string_view chunk) {
  for (base::FieldReader from(chunk); from.more();) {
    const std::string_view mark = from.word();
    if (mark == "end") return std::move(values_);
    partial_ += from.string();
    if (mark == "=") values_.push_back(base::Bytes::of(std::exchange(partial_, {})));
  }
  return std::nullopt;
}

Download::Download(Context& box, BoxNumber from, Fetch first)
    : box_(box), from_(from), fetch_(first), progress_at_(box.now()) {
  fetch_.transfer = box.next();
  for (int i = 0; i < kChunksAhead; ++i) ask();
}

void Download::ask() {
  box_.post(from_, tagged(fetch_));
  ++fetch_.index;
}

std::optional<base::Rope> Download::receive(const Chunk& chunk) {
  if (chunk.transfer != fetch_.transfer || chunk.index != received_) return std::nullopt;
  ++received_;
  progress_at_ = box_.now();
  auto values = assembler_.add(chunk.bytes);
  if (!values) ask();
  if (values && received_ > 1) box_.count_state("state transferred in chunks");
  return values;
}

bool Download::failed() const {
  return !box_.up.contains(from_) || box_.now() > progress_at_ + kTransferTimeout;
}

void Uploads::open(BoxNumber to, const Fetch& fetch, base::Rope values) {
  uploads_.insert_or_assign({to, fetch.receiver},
                            Upload{fetch.transfer, Chunker(std::move(values)), box_.now()});
}

void Uploads::serve(BoxNumber to, const Fetch& fetch) {
  const auto found = uploads_.find({to, fetch.receiver});
  if (found == uploads_.end() || found->second.transfer != fetch.transfer) return;
  Upload& upload = found->second;
  upload.asked_at = box_.now();
  // Small enough to arrive within the timeout on a slow link.
  const std::string bytes = upload.chunker.next(box_.settings.tuning.chunk_bytes / 4);
  box_.post(to, tagged(Chunk{fetch.receiver, fetch.transfer, upload.sent++, bytes}));
  if (upload.chunker.done()) uploads_.erase(found);
}

void Uploads::expire() {
  std::erase_if(uploads_, [&](const auto& each) {
    return box_.now() > each.second.asked_at + kTransferTimeout;
  });
}

}  // namespace ovid::cluster
