#include "replication/config/json.hpp"

#include <iterator>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "replication/config/json_mistake.hpp"

namespace ovid::config {
namespace {

/// Reads the file for the parser and counts its lines. The parser copies it, so the count is kept
/// outside.
class CountingIterator {
 public:
  using iterator_category = std::input_iterator_tag;
  using value_type = char;
  using difference_type = std::ptrdiff_t;
  using pointer = const char*;
  using reference = const char&;

  CountingIterator(const char* at, int& line) : at_(at), line_(&line) {}

  reference operator*() const { return *at_; }
  /// A line's end belongs to the line: the parser reads one character beyond a number.
  CountingIterator& operator++() {
    if (after_line_) ++*line_;
    after_line_ = *at_++ == '\n';
    return *this;
  }
  CountingIterator operator++(int) {
    const CountingIterator before = *this;
    ++*this;
    return before;
  }
  bool operator==(const CountingIterator& other) const { return at_ == other.at_; }

 private:
  const char* at_;
  int* line_;
  bool after_line_ = false;
};

/// Takes what the parser finds. The functions' names are the parser's; false ends the parsing.
class Builder : public nlohmann::json_sax<nlohmann::json> {
 public:
  Builder(std::string_view file, const int& line) : file_(file), line_(line) {}

  bool null() override { return add(Json::Kind::Null, "null"); }
  bool boolean(bool value) override { return add(Json::Kind::Flag, value ? "true" : "false"); }
  bool number_integer(number_integer_t value) override {
    return add(Json::Kind::Number, std::to_string(value), value);
  }
  bool number_unsigned(number_unsigned_t value) override {
    const bool fits = std::in_range<std::int64_t>(value);
    return add(Json::Kind::Number, std::to_string(value),
               fits ? std::optional(static_cast<std::int64_t>(value)) : std::nullopt);
  }
  bool number_float(number_float_t value, const string_t& text) override {
    return add(Json::Kind::Number, text, std::nullopt, value);
  }
  bool string(string_t& text) override { return add(Json::Kind::Text, std::move(text)); }
  bool binary(binary_t&) override { return false; }  // never in text
  bool start_object(std::size_t) override { return open(Json::Kind::Object); }
  bool end_object() override { return close(); }
  bool start_array(std::size_t) override { return open(Json::Kind::List); }
  bool end_array() override { return close(); }
  bool key(string_t& text) override {
    key_ = std::move(text);
    key_line_ = line_;
    return true;
  }
  bool parse_error(std::size_t bytes_read, const std::string&,
                   const nlohmann::json::exception&) override {
    mistake_ = json_mistake(file_, bytes_read - 1);
    return false;
  }

  std::variant<Json, Mistake> result() && {
    if (mistake_) return *std::move(mistake_);
    return std::move(root_);
  }

 private:
  bool add(Json::Kind kind, std::string text, std::optional<std::int64_t> whole = std::nullopt,
           std::optional<double> real = std::nullopt) {
    if (++values_ > kJsonValuesMax)
      return refuse(fmt::format("there are more than {} values", kJsonValuesMax));
    Json value{kind, line_, {}, std::move(text), whole, {}, real};
    if (open_.empty()) {
      root_ = std::move(value);
      return true;
    }
    if (open_.back()->kind == Json::Kind::Object) {
      value.key = std::move(key_);
      value.line = key_line_;
    }
    open_.back()->items.push_back(std::move(value));
    return true;
  }
  /// A value in `open_` stays where it is: only the last one grows.
  bool open(Json::Kind kind) {
    if (open_.size() == kJsonDepthMax)
      return refuse(fmt::format("there are more than {} levels of nesting", kJsonDepthMax));
    if (!add(kind, {})) return false;
    open_.push_back(open_.empty() ? &root_ : &open_.back()->items.back());
    return true;
  }
  bool close() {
    open_.pop_back();
    return true;
  }
  bool refuse(std::string what) {
    mistake_ = Mistake{line_, {}, {}, std::move(what), "a configuration"};
    return false;
  }

  std::string_view file_;
  const int& line_;
  Json root_;
  std::vector<Json*> open_;  // from the root to the innermost object or list
  std::size_t values_ = 0;
  std::string key_;
  int key_line_ = 0;
  std::optional<Mistake> mistake_;
};

}  // namespace

std::variant<Json, Mistake> read_json(std::string_view file) {
  // The parser takes a byte 0 for the end of the text.
  if (const std::size_t zero = file.find('\0'); zero != std::string_view::npos)
    return json_mistake(file, zero);
  int line = 1;
  Builder builder(file, line);
  nlohmann::json::sax_parse(CountingIterator(file.data(), line),
                            CountingIterator(file.data() + file.size(), line), &builder);
  return std::move(builder).result();
}

}  // namespace ovid::config
