#include "replication/cluster/replica/transfer.hpp"

#include <algorithm>

#include "core/base/check.hpp"
#include "core/base/text_hash.hpp"

namespace ovid::cluster {
namespace {

constexpr std::size_t kValueOverheadBytes = 4;

}  // namespace

std::uint64_t Chunker::remaining(std::size_t bytes) const {
  return done() ? 0 : unsent_bytes() / bytes + 1;
}

std::string Chunker::next(std::size_t bytes) {
  base::FieldWriter chunk;
  const auto has_more = [this] { return split_.size() > 0 || !values_.empty(); };
  while (bytes > 0 && has_more()) {
    const base::Bytes value = split_.size() > 0 ? split_ : values_.take();
    const std::size_t size = std::min(bytes, value.size());
    const bool complete = size == value.size();
    chunk.word(complete ? "=" : "+").string(value.view().substr(0, size));
    split_ = complete ? base::Bytes() : value.without_first(size);
    bytes -= std::min(bytes, size + kValueOverheadBytes);
  }
  done_ = !has_more();
  if (done_) chunk.word("end");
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
    : box_(box), from_(from), fetch_(first) {
  fetch_.transfer = box.next();
  ticket_ = box.transfers.open(from, fetch_);
}

std::optional<base::Rope> Download::receive(const Chunk& chunk) {
  if (chunk.transfer != fetch_.transfer || failed()) return std::nullopt;
  checksum_ = base::text_hash(chunk.bytes, checksum_);
  if (chunk.bytes.empty() || chunk.index != received_++ || chunk.checksum != checksum_) {
    box_.transfers.close(ticket_);
    return std::nullopt;
  }
  auto values = assembler_.add(chunk.bytes);
  is_complete_ = values.has_value();
  if (values && received_ > 1) box_.count_state("state transferred in chunks");
  return values;
}

void Download::check_invariants() const {
  using Priority = TransferBudget::Priority;
  const bool is_log = fetch_.log_end > 0;
  base::check(fetch_.index == 0 && (!is_log || fetch_.log_first < fetch_.log_end),
              "a download begins at the first chunk, and asks for no empty range of slots");
  base::check((ticket_.first == Priority::Move) == (fetch_.move > 0) &&
                  (ticket_.first == Priority::Log) == is_log,
              "a download is of one kind, and has its priority");
  base::check(received_ > 0 || assembler_.empty(), "a download has only what it has received");
  base::check(received_ > 0 || checksum_ == 0 || !box_.transfers.is_open(ticket_),
              "a rejected chunk closes a download");
  base::check(!is_complete_, "a download ends with its last chunk");
}

void Uploads::open(BoxNumber to, const Fetch& fetch, base::PieceStream values) {
  const Key key{to, fetch.receiver, fetch.move > 0};
  if (uploads_.contains(key)) box_.garbage.append(uploads_.at(key).chunker.take_rest());
  uploads_.insert_or_assign(key, Upload{fetch.transfer, Chunker(std::move(values))});
}

void Uploads::serve(BoxNumber to, const Fetch& fetch) {
  const auto found = uploads_.find({to, fetch.receiver, fetch.move > 0});
  if (found == uploads_.end() || found->second.transfer != fetch.transfer)
    return box_.post(to, refusal_of(fetch));
  Upload& upload = found->second;
  // Small enough not to delay other messages much on a slow link.
  const std::size_t size = box_.settings.tuning.chunk_bytes / 4;
  const std::string bytes = upload.chunker.next(size);
  upload.checksum = base::text_hash(bytes, upload.checksum);
  box_.post(to, tagged(Chunk{fetch.receiver, fetch.transfer, upload.sent++, bytes,
                             upload.chunker.remaining(size), upload.checksum}));
  if (upload.chunker.done()) uploads_.erase(found);
}

void Uploads::expire() {
  const auto is_abandoned = [&](const auto& each) {
    return !box_.transfers.is_requesting(std::get<BoxNumber>(each.first), box_.now());
  };
  for (auto& each : uploads_)
    if (is_abandoned(each)) box_.garbage.append(each.second.chunker.take_rest());
  std::erase_if(uploads_, is_abandoned);
}

std::size_t Uploads::unsent_bytes() const {
  std::size_t bytes = 0;
  for (const auto& [key, upload] : uploads_) bytes = std::max(bytes, upload.chunker.unsent_bytes());
  return bytes;
}

void Uploads::close_all() {
  for (auto& [key, upload] : std::exchange(uploads_, {}))
    box_.garbage.append(upload.chunker.take_rest());
}

}  // namespace ovid::cluster
