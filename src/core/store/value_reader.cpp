#include "core/store/value_reader.hpp"

namespace ovid::store {

std::optional<ValueReader::Read> ValueReader::next() {
  const std::optional<ValueHeader> header = decode_value(file_, position_);
  if (!header || header->kind == Kind::Closed ||
      header->before != low_half(incomplete_.value_or(last_.checksum)) ||
      header->transaction != low_half(last_.transaction + 1))
    return {};
  const std::uint64_t begin = position_.offset + kValueHeaderBytes;
  const std::string_view value = file_.substr(begin, header->bytes);
  if (value.size() != header->bytes || checksum_of(value) != header->contents) return {};
  const std::uint64_t checksum = checksum_at(file_, position_.offset);
  position_.offset += bytes_on_disk(header->bytes);
  incomplete_ = checksum;
  if (header->last) {
    incomplete_.reset();
    last_ = {last_.transaction + 1, checksum};
    end_ = position_.offset;
  }
  return Read{*header, value};
}

}  // namespace ovid::store
